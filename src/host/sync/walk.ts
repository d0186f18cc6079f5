/** Finds everything in a local directory. */
import { lstatSync, statSync } from "node:fs";
import { readdir, realpath } from "node:fs/promises";
import { basename, join } from "node:path";
import { QdfsError } from "../../core/base/errors.ts";
import { compareUtf8 } from "../../core/base/utf8-order.ts";
import { asLocalFailure, localFailure } from "../local/local-failure.ts";
import { attributesOf, isLocalDirectory, storedName } from "../local/local-source.ts";
import { isAbandoned } from "../local/replace-file.ts";
import type { IgnoreFilter } from "./ignored.ts";
import type { IrregularFiles } from "./irregular.ts";
import { keyOf, type OnFailure, type TreeItem } from "./side.ts";

export interface WalkOptions {
  /** Follow symbolic links. */
  readonly follow: boolean;
  readonly ignored: IgnoreFilter;
  readonly irregular: IrregularFiles;
  /** Also yield the temporary files that killed processes have left. */
  readonly withAbandoned?: boolean | undefined;
  /** Gets the names of what is ignored or irregular. */
  readonly leftOut?: (name: string) => void;
  readonly failed: OnFailure;
}

/** Yields the directory and everything below it, as TreeSide.items. @throws QdfsError LOCAL_FILE if it cannot be read itself */
export async function* walk(directory: string, options: WalkOptions): AsyncIterable<TreeItem> {
  let top: TreeItem;
  try {
    top = itemAt(directory, "", true);
    if (top.kind !== "directory") throw localFailure(directory, "it is a file, and not a directory");
  } catch (error) {
    throw asLocalFailure(error, directory);
  }
  yield* walkDirectory({ item: top, above: [] }, options);
}

/** Files and directories that the user has named one by one. */
export interface NamedLocations {
  readonly locations: readonly string[];
  /** Whether directories may be among them. */
  readonly recursive: boolean;
}

/** Like `walk`, but without a root: each named file or directory keeps its own name. */
export async function* walkNamed({ locations, recursive }: NamedLocations, options: WalkOptions): AsyncIterable<TreeItem> {
  const found: TreeItem[] = [];
  for (const location of locations) {
    try {
      const name = storedName(basename(location));
      if (["", ".", ".."].includes(name))
        throw localFailure(location, "it has no name to keep; write PATH without the trailing /");
      const item = itemAt(location, name, true);
      if (item.kind === "directory" && !recursive)
        throw localFailure(location, "it is a directory", "use -r to store a whole tree");
      found.push(item);
    } catch (error) {
      options.failed(location, asLocalFailure(error, location));
    }
  }
  yield* walkEntries(inOrder(found), [], options);
}

/** A directory that is being walked. */
interface Walked {
  readonly item: TreeItem;
  /** The directory's ancestors. With `follow` these are real paths, which are used to detect symbolic link loops. */
  readonly above: readonly string[];
}

async function* walkDirectory({ item, above }: Walked, options: WalkOptions): AsyncIterable<TreeItem> {
  const real = options.follow ? await realPath(item.location) : item.location;
  if (above.includes(real)) throw localFailure(item.location, "it is a symbolic link to a directory above it");
  const entries = await entriesOf(item, options);
  yield item;
  yield* walkEntries(entries, [...above, real], options);
}

async function realPath(location: string): Promise<string> {
  return await realpath(location).catch((error: unknown) => {
    throw asLocalFailure(error, location);
  });
}

async function* walkEntries(
  entries: readonly TreeItem[],
  above: readonly string[],
  options: WalkOptions,
): AsyncIterable<TreeItem> {
  let before = "";
  for (const entry of entries) {
    try {
      if (entry.name === before) {
        const why = `${entry.location}: something else has the same name`;
        throw new QdfsError("BAD_PATH", why, { file: entry.location });
      }
      before = entry.name;
      if (entry.inode !== undefined) options.irregular.file(entry.inode, entry.name);
      if (entry.kind === "directory") yield* walkDirectory({ item: entry, above }, options);
      else yield entry;
    } catch (error) {
      options.failed(entry.location, asLocalFailure(error, entry.location));
    }
  }
}

/** What is directly in the directory, in order. */
async function entriesOf(
  { location, name }: TreeItem,
  { follow, ignored, irregular, withAbandoned, leftOut, failed }: WalkOptions,
): Promise<readonly TreeItem[]> {
  const found: TreeItem[] = [];
  const entries = await readdir(location, { withFileTypes: true }).catch((error: unknown) => {
    throw asLocalFailure(error, location);
  });
  for (const entry of entries) {
    const file = join(location, entry.name);
    const below = (name === "" ? "" : `${name}/`) + storedName(entry.name);
    const isFollowed = follow && entry.isSymbolicLink();
    const isDirectory = entry.isDirectory() || (isFollowed && (await isLocalDirectory(file)));
    const isIgnored = ignored({ name: below, kind: isDirectory ? "directory" : "file" });
    if (isIgnored || (!(withAbandoned && isAbandoned(entry.name)) && irregular.leavesOut(entry, below))) {
      leftOut?.(below);
      continue;
    }
    try {
      found.push(itemAt(file, below, isFollowed));
    } catch (error) {
      const isDecoded = !entry.name.includes("\ufffd");
      failed(file, isDecoded ? asLocalFailure(error, file) : localFailure(file, "left out, because its name is not UTF-8"));
    }
  }
  return inOrder(found);
}

function inOrder(items: readonly TreeItem[]): readonly TreeItem[] {
  const keyed = items.map((item) => ({ item, key: keyOf(item) }));
  // The engine compares texts much faster than `compareUtf8`, and in the same order unless they have surrogates.
  const hasSurrogates = keyed.some(({ key }) => /[\ud800-\udfff]/.test(key));
  keyed.sort(hasSurrogates ? (a, b) => compareUtf8(a.key, b.key) : (a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
  return keyed.map(({ item }) => item);
}

/**
 * Describes the file at a local path. Synchronous, because a thread pool takes several times as long for many small files.
 * @throws a system error if nothing is there
 */
export function itemAt(location: string, name: string, follow: boolean): TreeItem {
  const found = follow ? statSync(location, { bigint: true }) : lstatSync(location, { bigint: true });
  const kind = found.isDirectory() ? "directory" : found.isSymbolicLink() ? "link" : "file";
  const inode = kind === "file" && found.nlink > 1n ? `${found.dev} ${found.ino}` : undefined;
  const { modifiedAtMs, mode } = attributesOf({ modifiedNs: found.mtimeNs, mode: Number(found.mode) });
  const changedNs = found.ctimeNs;
  return {
    name,
    kind,
    location,
    sizeBytes: Number(found.size),
    inode,
    modifiedAtMs,
    mode,
    changedNs,
    stamp: `${found.ino} ${changedNs}`,
  };
}
