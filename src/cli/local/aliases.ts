/**
 * Many disks take different names for the same: they ignore case, the Unicode form, or dots at the end. An alias is a name under
 * which a disk finds a file that it lists under another. This can differ from directory to directory, so the disk is asked
 * about each name.
 */
import { lstatSync, readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { oneLine } from "../../base/text.ts";
import { asLocalFailure, isMissing, localFailure, systemCodeOf } from "./local-failure.ts";
import { storedName } from "./local-source.ts";

/** The same for all names, or paths, that some disk confuses. */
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
  /** Undefined: it may not be listed. */
  readonly names: ReadonlySet<string> | undefined;
  /** Made when it is first needed. */
  byFolded?: ReadonlyMap<string, string>;
}

/** The aliases in a local tree. Names are paths below its root. It is quickest if they come in order. */
export class Aliases {
  readonly #root: string;
  /** Of the directory that was last read, and before it those above it. */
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
   * What the disk lists instead of the last part of the name. Undefined: that part is no alias.
   * @throws QdfsError LOCAL_FILE: it is an alias of nothing that looks like it, such as the short name PROGRA~1
   */
  listedAs(name: string): string | undefined {
    const [directory, last] = splitName(name);
    const file = join(this.#root, name);
    // The second turn is for names that have appeared since the directory was read.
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

  /** Makes the disk list a file under its alias. @throws QdfsError LOCAL_FILE */
  rename(name: string, listed: string): void {
    const [directory] = splitName(name);
    const [from, to] = [join(this.#root, directory, listed), join(this.#root, name)];
    // Some disks do nothing if both names mean the same file. The detour also proves that they do.
    const detour = join(this.#root, directory, `qdfs-renamed-${crypto.randomUUID()}`);
    try {
      renameSync(from, detour);
      renameSync(detour, exists(to) ? from : to);
    } catch (error) {
      throw asLocalFailure(error, exists(detour) ? detour : from);
    }
  }

  /** Call it after files have been renamed. */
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
    if (systemCodeOf(error) === "EACCES") return undefined;
    throw asLocalFailure(error, directory);
  }
}

/** If nobody can tell, writing the file says why. */
function exists(file: string): boolean {
  try {
    return lstatSync(file, { throwIfNoEntry: false }) !== undefined;
  } catch (error) {
    if (systemCodeOf(error) === undefined) throw error;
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

  /** Runs `write`, unless an earlier file is in the place of this name. @throws QdfsError LOCAL_FILE */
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
