/** Finds the objects below one of MinIO's directories. An object is a directory with the file `xl.meta` or `xl.json`. */
import { type Dirent, readdirSync, statSync } from "node:fs";
import { basename } from "node:path";
import { systemCode } from "../../core/base/errors.ts";
import { markerOf } from "../../core/base/register-name.ts";
import { compareUtf8 } from "../../core/base/utf8-order.ts";
import { isVolumeEntry } from "../../core/base/volume-entries.ts";
import { type Drives, driveAlone, hasQuorum } from "./drives.ts";
import { hasXlJson, XL_JSON, XL_META } from "./metadata-file.ts";
import { SYSTEM } from "./migration-record.ts";
import { asReadFailure, isAbsent, reasonOf } from "./unreadable.ts";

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
 * Yields each object that any drive has, in the order of the keys. Only the entries of the directories above the current one are
 * in memory.
 * @throws QdfsError LOCAL_FILE: a permission is missing
 */
export function* walkDrives(drives: Drives, path: string): Generator<FoundPath> {
  yield* below(drives, path, (yield* look(drives, path)).subdirectories);
}

/** As `walkDrives`, for the files of one drive. */
export function walk(root: string, path: string): Generator<FoundPath> {
  return walkDrives(driveAlone(root), path);
}

/** As `walkDrives`, but a missing directory has no objects. */
export function walkIfThere(drives: Drives, path: string): Iterable<FoundPath> {
  return drives.roots.every((root) => isAbsent(`${root}/${path}`)) ? [] : walkDrives(drives, path);
}

function* below(drives: Drives, parent: string, names: string[]): Generator<FoundPath> {
  names.sort((a, b) => compareUtf8(withSlash(a), withSlash(b)));
  // What is below `a` must wait for `a.txt`, which sorts between `a` and `a/b`. The last entry is always due first.
  const waiting: { readonly name: string; readonly subdirectories: string[] }[] = [];
  function* due(before?: string): Generator<FoundPath> {
    for (let last = waiting.at(-1); last !== undefined; last = waiting.at(-1)) {
      if (before !== undefined && compareUtf8(markerOf(withSlash(last.name)), before) >= 0) return;
      waiting.pop();
      yield* below(drives, `${parent}/${last.name}`, last.subdirectories);
    }
  }
  for (const name of names) {
    if (waiting.length > 0) yield* due(withSlash(name));
    const path = `${parent}/${name}`;
    const { isObject, subdirectories } = yield* look(drives, path);
    if (isObject) yield { kind: "object", path };
    if (subdirectories.length > 0) waiting.push({ name, subdirectories });
  }
  yield* due();
}

/** Reads one directory on all drives, and yields what is neither an object nor a directory. */
function* look(drives: Drives, path: string): Generator<FoundPath, { isObject: boolean; subdirectories: string[] }> {
  const [subdirectories, links, strays] = [new Set<string>(), new Set<string>(), new Set<string>()];
  let isObject = false;
  const why = readEntries(drives, path, (entry, directory) => {
    if (entry.isDirectory()) subdirectories.add(entry.name);
    else if (entry.isSymbolicLink()) links.add(entry.name);
    else if (entry.name === XL_META && entry.isFile()) isObject = true;
    else if (entry.name === XL_JSON && hasXlJson(directory)) isObject = true;
    else if (!OWN_FILE.test(entry.name)) strays.add(entry.name);
  });
  if (why !== undefined) yield { kind: "unreadable", path, why };
  for (const name of links) yield { kind: "unreadable", path: `${path}/${name}`, why: "it is a symbolic link" };
  for (const name of strays) yield { kind: "stray", path: `${path}/${name}` };
  return { isObject: isObject && why === undefined, subdirectories: [...subdirectories].filter((name) => !links.has(name)) };
}

/**
 * Whether an unreadable directory inside a bucket is a NAS's own. Its name is not enough, because keys may contain such names. It
 * must also be closed to everybody but root, on a drive that MinIO has written as another user.
 */
function isClosedNasFolder(root: string, path: string): boolean {
  if (!isVolumeEntry(basename(path)) || !path.includes("/")) return false;
  try {
    const { uid, gid, mode } = statSync(`${root}/${path}`);
    const minio = statSync(`${root}/${SYSTEM}/format.json`);
    return uid === 0 && minio.uid !== 0 && (mode & (gid === minio.gid ? 0o044 : 0o004)) === 0;
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return false;
  }
}

/** Returns a reason if so many drives have failed that entries may be missing. */
function readEntries(
  { roots, sets, isLive }: Drives,
  path: string,
  onEntry: (entry: Dirent, directory: string) => void,
): string | undefined {
  const failedRoots: string[] = [];
  let wasRead = false;
  let why: string | undefined;
  for (const root of roots)
    try {
      for (const entry of readdirSync(`${root}/${path}`, { withFileTypes: true })) onEntry(entry, `${root}/${path}`);
      wasRead = true;
    } catch (error) {
      if (systemCode(error) === "EACCES" && isClosedNasFolder(root, path)) {
        wasRead = true;
        continue;
      }
      const hasFailed = systemCode(error) !== "ENOENT";
      if (hasFailed || why === undefined) why = reasonOf(asReadFailure(error, `${root}/${path}`));
      if (hasFailed) failedRoots.push(root);
    }
  // A name that is not valid UTF-8 cannot be opened, although it exists.
  if (isLive && failedRoots.length === 0 && !path.includes("\ufffd")) return undefined;
  return wasRead && (failedRoots.length === 0 || sets.every((set) => hasQuorum(set, failedRoots))) ? undefined : why;
}
