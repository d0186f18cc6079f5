import { type Client, STEPS } from "./client.ts";

/** Compares the output of a client's program with what the matrix claims about the client, and describes each difference. */
export function problemsIn(stdout: string, { lacks = [], exceptions = {} }: Pick<Client, "lacks" | "exceptions">): string[] {
  const lines = stdout.split("\n");
  return STEPS.flatMap((step) => {
    const failure = lines.find((line) => line.startsWith(`fail ${step}:`));
    const hasRun = failure !== undefined || lines.includes(`ok ${step}`);
    if (lacks.includes(step)) return hasRun ? [`${step} ran, although the client is said to lack it`] : [];
    if (!hasRun) return [`${step} did not run`];
    if (step in exceptions) return failure ? [] : [`${step} passed, although it is listed as an exception`];
    return failure ? [failure] : [];
  });
}
