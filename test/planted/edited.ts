/** Applies the edits of a planted bug. They still fit after code was formatted, commented, renamed, or moved to another file. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Edit, Mistake } from "./planted-bug.ts";

const ROOT = join(import.meta.dir, "..", "..");

/** What may stand between two tokens: space and comments. A comma before a closing bracket comes and goes with line breaks. */
const GAP = String.raw`(?:\s|//.*\n|/\*[^*]*\*/|,(?=\s*[)\]}]))*`;
const NAME = /[A-Za-z_]\w*/g;

/** Matches the code, whatever its layout. Each of the `renamed` names may be another one by now, but the same one everywhere. */
function patternOf(find: string, renamed: readonly string[] = []): RegExp {
  const tokens: string[] = find.replace(/,(?=\s*[)\]}])/g, "").match(/\w+|\S/g) ?? [];
  const parts = tokens.map((token, at) => {
    if (!renamed.includes(token)) return RegExp.escape(token);
    return tokens.indexOf(token) === at ? String.raw`\b(?<${token}>${NAME.source})\b` : String.raw`\k<${token}>\b`;
  });
  return new RegExp(parts.join(GAP), "g");
}

interface Place {
  readonly path: string;
  readonly match: RegExpExecArray;
}

/** Where an edit fits: in the file that it names, or else where the code has moved, or else in its file with other names. */
function placesOf({ file, find }: Edit, textOf: (path: string) => string): readonly Place[] {
  const search = (paths: readonly string[], pattern: RegExp): Place[] =>
    paths.flatMap((path) => [...textOf(path).matchAll(pattern)].map((match) => ({ path, match })));
  const named = [join(ROOT, file)].filter((path) => existsSync(path));
  const here = search(named, patternOf(find));
  if (here.length > 0) return here;
  const moved = search([...new Bun.Glob("src/**/*.ts").scanSync({ cwd: ROOT, absolute: true })], patternOf(find));
  if (moved.length > 0) return moved;
  // A name counts as renamed if the file's code no longer has it. At least half of the names must be left to find the place by.
  const code = named
    .map(textOf)
    .join("")
    .replace(/\/\/.*|\/\*[\s\S]*?\*\//g, "");
  const [wanted, present] = [new Set(find.match(NAME)), new Set(code.match(NAME))];
  const renamed = [...wanted.difference(present)];
  return 2 * renamed.length > wanted.size ? [] : search(named, patternOf(find, renamed));
}

/** The changed texts of the sources, by path. @throws Error if an edit does not fit exactly one place */
export function edited({ name, edits }: Mistake): ReadonlyMap<string, string> {
  const files = new Map<string, string>();
  const textOf = (path: string): string => files.get(path) ?? readFileSync(path, "utf8");
  for (const edit of edits) {
    const [place, ...more] = placesOf(edit, textOf);
    if (place === undefined || more.length > 0)
      throw new Error(`${name}: ${place ? "more than one place" : "no source"} has this code of ${edit.file}: ${edit.find}`);
    const { path, match } = place;
    const planted = edit.replace.replace(NAME, (old) => match.groups?.[old] ?? old);
    files.set(path, match.input.slice(0, match.index) + planted + match.input.slice(match.index + match[0].length));
  }
  return files;
}
