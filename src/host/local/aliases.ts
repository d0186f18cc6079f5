/**
 * Many file systems treat different names as equal: they ignore case, the Unicode form, or trailing dots. An alias is a name that
 * opens a file which is listed under another name. This can differ between directories, so each name is checked.
 */
import { lstatSync, readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { systemCode } from "../../core/base/errors.ts";
import { oneLine } from "../../core/base/text.ts";
import { asLocalFailure, isMissing, localFailure } from "./local-failure.ts";
import { storedName } from "./local-source.ts";

/** Normalizes a name or path, so that names which some file system treats as equal give the same result. */
export function foldName(name: string): string {
  return name
    .normalize("NFD")
    .toLowerCase()
    .toUpperCase()
    .replace(/(?<![. ])[. ]+(?=\/|$)/g, "");
}

export function aliasFailure(file: string, other: string) {
  return localFailure(file, `left out, because this disk cannot tell its name from ${oneLine(other)}`);
}

/** A path's directory, with a "/" at its end unless it is empty, and its last part. */
export function splitName(name: string): readonly [directory: string, last: string] {
  const start = name.lastIndexOf("/") + 1;
  return [name.slice(0, start), name.slice(start)];
}

interface Listing {
  readonly directory: string;
  /** The names in the directory, or undefined if it may not be listed. */
  readonly names: ReadonlySet<string> | undefined;
  /** The same names, keyed by `foldName`. Built on first use. */
  byFolded?: ReadonlyMap<string, string>;
}

/** The aliases in a local tree. Names are paths below its root. It is quickest if they come in order. */
export class Aliases {
  readonly #root: string;
  /** Cached listings of the most recently read directory (last) and of its ancestors. */
  #listings: Listing[] = [];

  constructor(root: string) {
    this.#root = root;
  }

  /** Whether any part of the name is an alias. @throws QdfsError LOCAL_FILE */
  has(name: string): boolean {
    for (let end = name.indexOf("/"); end !== -1; end = name.indexOf("/", end + 1))
      if (this.listedAs(name.slice(0, end)) !== undefined) return true;
    return this.listedAs(name) !== undefined;
  }

  /**
   * The name under which the file system lists the last segment of `name`, or undefined if that segment is not an alias. @throws
   * QdfsError LOCAL_FILE: it is an alias of no similar name, as with the short name PROGRA~1
   */
  listedAs(name: string): string | undefined {
    const [directory, last] = splitName(name);
    const file = join(this.#root, name);
    // The second pass reads the directory again, to find names that have appeared since it was cached.
    for (const isFresh of [false, true]) {
      const listing =
        (isFresh ? undefined : this.#listings.findLast((one) => one.directory === directory)) ?? this.#read(directory);
      if (listing.names === undefined || listing.names.has(last) || !exists(file)) return undefined;
      listing.byFolded ??= new Map([...listing.names].map((listed) => [foldName(listed), listed]));
      const listed = listing.byFolded.get(foldName(last));
      if (listed !== undefined) return listed;
    }
    throw aliasFailure(file, "that of another file");
  }

  /** Renames the file listed as `listed` to its alias `name`. @throws QdfsError LOCAL_FILE */
  rename(name: string, listed: string): void {
    const [directory] = splitName(name);
    const [from, to] = [join(this.#root, directory, listed), join(this.#root, name)];
    // Rename through a temporary name: some file systems ignore a rename between aliases. This also proves that they are aliases.
    const detour = join(this.#root, directory, `qdfs-renamed-${crypto.randomUUID()}`);
    try {
      renameSync(from, detour);
      renameSync(detour, exists(to) ? from : to);
    } catch (error) {
      throw asLocalFailure(error, exists(detour) ? detour : from);
    }
  }

  /** Clears the cached listings. Call it after files have been renamed. */
  forget(): void {
    this.#listings = [];
  }

  #read(directory: string): Listing {
    const listing = { directory, names: namesIn(join(this.#root, directory)) };
    const above = this.#listings.findLastIndex((one) => one.directory !== directory && directory.startsWith(one.directory));
    this.#listings.splice(above + 1, Number.POSITIVE_INFINITY, listing);
    return listing;
  }
}

function namesIn(directory: string): Listing["names"] {
  try {
    return new Set(readdirSync(directory).map(storedName));
  } catch (error) {
    if (isMissing(error)) return new Set();
    if (systemCode(error) === "EACCES") return undefined;
    throw asLocalFailure(error, directory);
  }
}

/** Whether a file exists. Errors are not reported here, because writing the file will report them. */
function exists(file: string): boolean {
  try {
    return lstatSync(file, { throwIfNoEntry: false }) !== undefined;
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return false;
  }
}

/** Keeps files that the user has named one by one from replacing each other in a local directory. */
export class TakenNames {
  readonly #directory: string;
  readonly #taken = new Map<string, readonly { readonly name: string; readonly written: Promise<unknown> }[]>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Runs `write`, unless an earlier file has this name or an alias of it. @throws QdfsError LOCAL_FILE */
  async take(name: string, write: () => Promise<void>): Promise<void> {
    const earlier = this.#taken.get(foldName(name)) ?? [];
    const file = join(this.#directory, name);
    if (earlier.some((other) => other.name === name)) throw localFailure(file, "another of these files has the same name");
    const written = Promise.allSettled(earlier.map((other) => other.written)).then(() => {
      const aliases = new Aliases(this.#directory);
      const same = earlier.find((other) => {
        const listed = aliases.listedAs(name) ?? name;
        return listed === (aliases.listedAs(other.name) ?? other.name);
      });
      if (same !== undefined) throw aliasFailure(file, same.name);
      return write();
    });
    this.#taken.set(foldName(name), [...earlier, { name, written }]);
    await written;
  }
}
