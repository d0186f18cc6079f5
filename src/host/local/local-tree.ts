/** Creates the directories of a local tree. No name or symbolic link can make it write outside the tree. */
import { chmodSync, lstatSync, statSync } from "node:fs";
import { chmod, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { QdfsError, systemCode } from "../../core/base/errors.ts";
import { asLocalFailure, fileInTheWay, isMissing } from "./local-failure.ts";
import type { LocalAttributes } from "./local-source.ts";
import { restoreAttributes, type TreeTarget } from "./local-target.ts";

const OWNER_WRITES = 0o200;

/** Whether a file can have this name without leading out of its tree, as `../a` would. Empty: the tree's own directory. */
export function isLocalName(name: string): boolean {
  const enclosed = `/${name}/`;
  return name === "" || !["//", "/./", "/../", "\0"].some((part) => enclosed.includes(part));
}

/** The place of a name below a local directory. @throws QdfsError BAD_PATH: isLocalName is false */
export function locationBelow(root: string, name: string): string {
  if (!isLocalName(name)) throw new QdfsError("BAD_PATH", `no local file can be called ${JSON.stringify(name)}`, { name });
  return join(root, name);
}

/** The ancestors of a name below the deepest known one, from the top. So deep trees are not walked repeatedly. */
export function directoriesUpTo(name: string, isKnown: (directory: string) => boolean): readonly string[] {
  const found: string[] = [];
  for (let end = name.lastIndexOf("/"); end > 0 && !isKnown(name.slice(0, end)); end = name.lastIndexOf("/", end - 1))
    found.push(name.slice(0, end));
  return found.reverse();
}

/** Creates the directories of a tree, each once, and never through a symbolic link. */
export class LocalTree {
  readonly #root: string;
  /** For the name of each directory, whether it is new. */
  readonly #made = new Map<string, Promise<boolean>>();
  readonly #attributes = new Map<string, LocalAttributes>();
  /** The names of the directories that `unlockAbove` has seen. */
  readonly #seen = new Set<string>();
  /** The directories that `unlockAbove` has made writable, and their previous modes. */
  readonly #unlocked = new Map<string, number>();

  readonly #umask: number;

  /** `umask` has the permission bits that new directories below the root do not get. */
  constructor(root: string, umask: number = 0) {
    this.#umask = umask;
    this.#root = root;
  }

  /**
   * Returns the place for a file of the tree, and creates its directory.
   * @param name the path below the root
   * @throws QdfsError BAD_PATH: no local file can have this name; LOCAL_FILE
   */
  async prepare(name: string): Promise<TreeTarget> {
    const file = locationBelow(this.#root, name);
    return { file, inNewDirectory: await this.#directory(parentOf(name)) };
  }

  /**
   * Creates a directory of the tree. `finish` sets its mode and time, because the mode may forbid writing, and writing changes
   * the time. Restrictions for other users apply at once: an interruption must not leave a private directory open.
   */
  async addDirectory(name: string, attributes: LocalAttributes): Promise<void> {
    const file = locationBelow(this.#root, name);
    const isNew = await this.#directory(name);
    if (isNew && attributes.mode !== 0)
      await chmod(file, (attributes.mode & 0o777) | 0o700).catch((error: unknown) => {
        throw asLocalFailure(error, file);
      });
    else if (attributes.mode !== 0) restrict(file, attributes.mode);
    this.#attributes.set(file, attributes);
  }

  /** Makes read-only directories above this name writable until `finish`. An earlier copy may have set such modes. */
  unlockAbove(name: string): void {
    for (const above of name === "" ? [] : ["", ...directoriesUpTo(name, (known) => this.#seen.has(known))]) {
      if (this.#seen.has(above)) continue;
      const directory = locationBelow(this.#root, above);
      try {
        const found = above === "" ? statSync(directory) : lstatSync(directory);
        if (!found.isDirectory()) return;
        this.#seen.add(above);
        if ((found.mode & OWNER_WRITES) !== 0) continue;
        chmodSync(directory, found.mode | OWNER_WRITES);
        this.#unlocked.set(directory, found.mode);
      } catch (error) {
        // The directory is missing, or belongs to another user. If that matters, the later write reports it.
        if (systemCode(error) === "") throw error;
        if (isMissing(error)) return; // and so is everything below it
      }
    }
  }

  /** Restores the modes and times of the directories, deepest first. One that somebody else owns does not stop the rest. */
  async finish(failed: (directory: string, failure: QdfsError) => void): Promise<void> {
    for (const [directory, mode] of this.#unlocked) {
      try {
        if (directory === locationBelow(this.#root, "") || lstatSync(directory).isDirectory()) chmodSync(directory, mode);
      } catch (error) {
        if (!isMissing(error)) failed(directory, asLocalFailure(error, directory));
      }
    }
    for (const [directory, attributes] of [...this.#attributes].sort(([a], [b]) => b.length - a.length)) {
      try {
        await restoreAttributes(directory, attributes, true);
      } catch (error) {
        failed(directory, asLocalFailure(error, directory));
      }
    }
  }

  /** Resolves with whether the directory of this name is new. */
  #directory(name: string): Promise<boolean> {
    const made =
      this.#made.get(name) ??
      this.#make(name).catch((error: unknown) => {
        throw asLocalFailure(error, join(this.#root, name));
      });
    this.#made.set(name, made);
    return made;
  }

  async #make(name: string): Promise<boolean> {
    // The user chose the root, so it may be a symbolic link.
    if (name === "") return (await mkdir(this.#root, { recursive: true })) !== undefined;
    await this.#directory(parentOf(name));
    const directory = join(this.#root, name);
    try {
      await mkdir(directory, 0o777 & ~this.#umask);
      return true;
    } catch (error) {
      if (systemCode(error) !== "EEXIST") throw error;
      if (!lstatSync(directory).isDirectory()) throw fileInTheWay(directory);
      return false;
    }
  }
}

/** Takes from the group and from others what `mode` does not give them. If that fails, so does `finish`, which reports it. */
function restrict(directory: string, mode: number): void {
  try {
    const found = statSync(directory).mode & 0o7777;
    const excess = found & ~mode & 0o077;
    if (excess !== 0) chmodSync(directory, found & ~excess);
  } catch (error) {
    if (systemCode(error) === "") throw error;
  }
}

function parentOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf("/")));
}
