import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Calls `build` to fill an empty `directory`, unless a build from the same `inputs` has finished there. */
export async function buildOnce(directory: string, inputs: readonly string[], build: () => Promise<unknown>): Promise<void> {
  const stamp = join(directory, "built-from");
  const hash = String(Bun.hash(JSON.stringify(inputs)));
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === hash) return;
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  await build();
  writeFileSync(stamp, hash);
}
