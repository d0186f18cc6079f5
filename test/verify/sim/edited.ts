/** Applies the edits of a planted bug. They still fit after code was formatted, commented, or moved to another file. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Mistake } from "./planted-bug.ts";

const ROOT = join(import.meta.dir, "..", "..", "..");

/** What may stand between two tokens: space and comments. A comma before a closing bracket comes and goes with line breaks. */
const GAP = String.raw`(?:\s|//.*\n|/\*[^*]*\*/|,(?=\s*[)\]}]))*`;

function patternOf(find: string): RegExp {
  const tokens = find.replace(/,(?=\s*[)\]}])/g, "").match(/\w+|\S/g) ?? [];
  return new RegExp(tokens.map(RegExp.escape).join(GAP));
}

/** The file that the edit names, or else the sources to which the code has moved. */
function pathsWith(pattern: RegExp, file: string, textOf: (path: string) => string): readonly string[] {
  const named = join(ROOT, file);
  if (existsSync(named) && pattern.test(textOf(named))) return [named];
  return [...new Bun.Glob("src/**/*.ts").scanSync({ cwd: ROOT, absolute: true })].filter((path) => pattern.test(textOf(path)));
}

/** The changed texts of the sources, by path. @throws Error if an edit does not fit exactly one place */
export function edited({ name, edits }: Mistake): ReadonlyMap<string, string> {
  const files = new Map<string, string>();
  const textOf = (path: string): string => files.get(path) ?? readFileSync(path, "utf8");
  for (const { file, find, replace } of edits) {
    const pattern = patternOf(find);
    const [path, ...more] = pathsWith(pattern, file, textOf);
    const pieces = path === undefined ? [] : textOf(path).split(pattern);
    if (path === undefined || more.length > 0 || pieces.length !== 2)
      throw new Error(`${name}: ${path === undefined ? "no source" : "more than one place"} has this code of ${file}: ${find}`);
    files.set(path, pieces.join(replace));
  }
  return files;
}
