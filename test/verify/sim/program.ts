import { join } from "node:path";

/** The executable needs no time to warm up, but is not worth building for one file of tests. */
const PROGRAM = process.env.QDFS_BIN ? [process.env.QDFS_BIN] : [process.execPath, join(import.meta.dir, "../../../src/main.ts")];

/** Runs `qdfs sim` in a process of its own, and returns its standard output. Throws everything that it printed if it fails. */
export async function sim(flags: Record<string, string | number>, ...switches: string[]): Promise<string> {
  const args = ["sim", ...Object.entries(flags).flatMap(([name, value]) => [`--${name}`, `${value}`]), ...switches];
  const child = Bun.spawn([...PROGRAM, ...args], { stdout: "pipe", stderr: "pipe" });
  const [stdout, stderr] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
  if ((await child.exited) !== 0) throw new Error(`qdfs ${args.join(" ")}\n${stdout}\n${stderr}`);
  return stdout;
}
