import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../repository.ts";

export interface Source {
  /** Path relative to the top of the repository. */
  readonly file: string;
  readonly text: string;
}

/** The source of the executable, sorted by name. */
export function productSources(): readonly Source[] {
  const files = [...new Bun.Glob("src/**/*.ts").scanSync({ cwd: ROOT })].filter((file) => !file.startsWith("src/tools/"));
  return files.sort().map((file) => ({ file, text: readFileSync(join(ROOT, file), "utf8") }));
}
