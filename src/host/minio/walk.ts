/** Finds the objects below one of MinIO's directories. An object is a directory with the file `xl.meta`. */
import { type Dirent, readdirSync } from "node:fs";
import { markerOf } from "../../core/base/register-name.ts";
import { compareUtf8 } from "../../core/base/utf8-order.ts";
import { asReadFailure, reasonOf } from "./unreadable.ts";

export const XL_META = "xl.meta";
/** Stands for the slash at the end of a key. */
const SLASH = "__XLDIR__";
/** Files that belong to an object, or that MinIO left behind when it replaced one. */
const OWN_FILE = /^(xl\.meta(\.bkp)?|part\.\d+)$/;

/** `path` is relative to MinIO's directory. A stray file is one that MinIO has not written and does not serve. */
export type FoundPath =
  | { readonly kind: "object" | "stray"; readonly path: string }
  | { readonly kind: "unreadable"; readonly path: string; readonly why: string };

/** The key of the object at `BUCKET/…`. */
export function keyAt(path: string): string {
  return withSlash(path.slice(path.indexOf("/") + 1));
}

function withSlash(name: string): string {
  return name.endsWith(SLASH) ? `${name.slice(0, -SLASH.length)}/` : name;
}

/**
 * Yields the objects in the order of their keys. Only the entries of the directories above the current one are in memory.
 * @throws QdfsError LOCAL_FILE: a permission is missing
 */
export function* walk(root: string, path: string): Generator<FoundPath> {
  yield* below(root, path, (yield* look(root, path)).subdirectories);
}

function* below(root: string, parent: string, names: string[]): Generator<FoundPath> {
  names.sort((a, b) => compareUtf8(withSlash(a), withSlash(b)));
  // What is below `a` must wait for `a.txt`, which sorts between `a` and `a/b`. The last entry is always due first.
  const waiting: { readonly name: string; readonly subdirectories: string[] }[] = [];
  function* due(before?: string): Generator<FoundPath> {
    for (let last = waiting.at(-1); last !== undefined; last = waiting.at(-1)) {
      if (before !== undefined && compareUtf8(markerOf(withSlash(last.name)), before) >= 0) return;
      waiting.pop();
      yield* below(root, `${parent}/${last.name}`, last.subdirectories);
    }
  }
  for (const name of names) {
    if (waiting.length > 0) yield* due(withSlash(name));
    const path = `${parent}/${name}`;
    const { isObject, subdirectories } = yield* look(root, path);
    if (isObject) yield { kind: "object", path };
    if (subdirectories.length > 0) waiting.push({ name, subdirectories });
  }
  yield* due();
}

/** Reads one directory, and yields what is neither an object nor a directory. */
function* look(root: string, path: string): Generator<FoundPath, { isObject: boolean; subdirectories: string[] }> {
  const found = { isObject: false, subdirectories: [] as string[] };
  let entries: readonly Dirent[] = [];
  try {
    entries = readdirSync(`${root}/${path}`, { withFileTypes: true });
  } catch (error) {
    yield { kind: "unreadable", path, why: reasonOf(asReadFailure(error, `${root}/${path}`)) };
  }
  for (const entry of entries) {
    const { name } = entry;
    if (entry.isDirectory()) found.subdirectories.push(name);
    else if (entry.isSymbolicLink()) yield { kind: "unreadable", path: `${path}/${name}`, why: "it is a symbolic link" };
    else if (name === XL_META && entry.isFile()) found.isObject = true;
    else if (!OWN_FILE.test(name)) yield { kind: "stray", path: `${path}/${name}` };
  }
  return found;
}
