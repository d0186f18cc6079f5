/** Runs a command line in the test's process, which costs a fraction of starting the executable. */
import { spyOn } from "bun:test";
import { Readable } from "node:stream";
import { runCommandLine } from "../../src/cli/entry/run.ts";

/** A command expects its process to end, so it never removes its listeners for these events. */
const EVENTS: readonly (readonly [NodeJS.EventEmitter, string])[] = [
  [process, "SIGINT"],
  [process, "SIGTERM"],
  [process.stdout, "error"],
];

function replaceProperty(owner: object, name: string, value: unknown): Disposable {
  const before: unknown = Reflect.get(owner, name);
  Object.assign(owner, { [name]: value });
  return { [Symbol.dispose]: () => void Object.assign(owner, { [name]: before }) };
}

/** This changes the state of the process while the command runs, so calls must not overlap. */
export async function runInProcess(
  args: readonly string[],
  cwd: string,
  env: Readonly<Record<string, string>>,
  stdin: string | Uint8Array = "",
): Promise<{ exit: number; output: string; stdout: string; stderr: string }> {
  const printed = { output: "", stdout: "", stderr: "" };
  const capture =
    (stream: "stdout" | "stderr") =>
    (written: string | Uint8Array, done?: unknown): boolean => {
      const text = Buffer.from(written).toString();
      printed.output += text;
      printed[stream] += text;
      if (typeof done === "function") done();
      return true;
    };
  const before = { cwd: process.cwd(), env: process.env, listeners: EVENTS.flatMap(([from, event]) => from.listeners(event)) };
  using _input = replaceProperty(process, "stdin", Readable.from([Buffer.from(stdin)]));
  using _output = replaceProperty(process.stdout, "isTTY", undefined);
  using _errors = replaceProperty(process.stderr, "isTTY", undefined);
  const spies = (["stdout", "stderr"] as const).map((name) => spyOn(process[name], "write").mockImplementation(capture(name)));
  try {
    process.chdir(cwd);
    process.env = { ...env };
    const exit = await runCommandLine(args);
    return { exit, ...printed };
  } finally {
    process.chdir(before.cwd);
    process.env = before.env;
    for (const spy of spies) spy.mockRestore();
    for (const [from, event] of EVENTS)
      for (const listener of from.listeners(event))
        if (!before.listeners.includes(listener)) from.off(event, listener as () => void);
  }
}
