import { createInterface } from "node:readline";
import { Writable } from "node:stream";

/** Reads a line from the terminal on standard input, without showing it. After Ctrl-D, the line is empty. */
export async function askSecret(prompt: string): Promise<string> {
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input: process.stdin, output: nowhere, terminal: true });
  process.stderr.write(prompt);
  // While readline has the terminal, Ctrl-C is a key and sends no signal.
  lines.on("SIGINT", () => process.kill(process.pid, "SIGINT"));
  const line = await new Promise<string>((resolve) => lines.once("line", resolve).once("close", () => resolve("")));
  lines.close();
  process.stderr.write("\n");
  return line.trim();
}
