/** Runs guarded-child.ts. The guards of a database end their process, so they cannot be tested within the test's own. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";

export function guardedProcess(directory: string, ...options: readonly string[]) {
  const child = spawn(process.execPath, [join(import.meta.dir, "guarded-child.ts"), directory, ...options]);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const ended = once(child, "close");
  child.stdin.on("error", () => undefined); // it may have ended
  return {
    ended,
    signal: (signal: NodeJS.Signals) => child.kill(signal),
    /** Resolves to "ok", a result, or the error with which the process ends. */
    ask: async (command: string): Promise<string> => {
      child.stdin.write(`${command}\n`);
      return (await lines.next()).value ?? "";
    },
    [Symbol.asyncDispose]: async () => {
      child.kill("SIGKILL");
      await ended;
    },
  };
}

/** The number of rows that a new process finds. */
export async function rowsIn(directory: string): Promise<number> {
  await using next = guardedProcess(directory);
  const answer = await next.ask("count");
  if (!/^\d+$/.test(answer)) throw new Error(`the rows cannot be counted: ${answer}`);
  return Number(answer);
}
