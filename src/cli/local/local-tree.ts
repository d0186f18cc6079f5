/** Creates the directories of a local tree. No name or symbolic link can make it write outside the tree. */
import { chmodSync, lstatSync, statSync } from "node:fs";
import { chmod, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { QdfsError } from "../../base/errors.ts";
import { directoriesAbove } from "../../base/register-name.ts";
import { asLocalFailure, fileInTheWay, isMissing, systemCodeOf } from "./local-failure.ts";
import type { LocalFacts } from "./local-source.ts";
import { restoreFacts, type TreePlace } from "./local-target.ts";

const OWNER_WRITES = 0o200;

/** Whether a file can have this name without leading out of its tree, as `../a` would. Empty: the tree's own directory. */
export function isLocalName(name: string): boolean {
  if (name === "") return true;
  return name.split("/").every((segment) => !["", ".", ".."].includes(segment)) && !name.includes("\0");
}

/** The place of a name below a local directory. @throws QdfsError BAD_PATH: isLocalName is false */
export function placeBelow(root: string, name: string): string {
  if (!isLocalName(name)) throw new QdfsError("BAD_PATH", `no local file can be called ${JSON.stringify(name)}`, { name });
  return join(root, name);
}

/** Creates the directories of a tree, each once, and never through a symbolic link. */
export class LocalTree {
  readonly #root: string;
  /** For each directory, whether it is new. */
  readonly #made = new Map<string, Promise<boolean>>();
  readonly #facts = new Map<string, LocalFacts>();
  /** The names of the directories that `unlockAbove` has seen. */
  readonly #seen = new Set<string>();
  /** The directories that it has made writable, and their previous modes. */
  readonly #unlocked = new Map<string, number>();

  constructor(root: string) {
    this.#root = root;
  }

  /**
   * Returns the place for a file of the tree, and creates its directory.
   * @param name the path below the root
   * @throws QdfsError BAD_PATH: no local file can have this name; LOCAL_FILE
   */
  async prepare(name: string): Promise<TreePlace> {
    const file = placeBelow(this.#root, name);
    let inNewDirectory = await this.#makeRoot();
    for (let end = name.indexOf("/"); end !== -1; end = name.indexOf("/", end + 1))
      inNewDirectory = await this.#directory(join(this.#root, name.slice(0, end)));
    return { file, inNewDirectory };
  }

  /**
   * Creates a directory of the tree. `finish` sets its mode and time, because the mode may forbid writing, and writing changes
   * the time. Restrictions for other users apply at once: an interruption must not leave a private directory open.
   */
  async addDirectory(name: string, facts: LocalFacts): Promise<void> {
    const { file } = await this.prepare(name);
    const isNew = name === "" ? await this.#makeRoot() : await this.#directory(file);
    if (isNew && facts.mode !== 0)
      await chmod(file, (facts.mode & 0o777) | 0o700).catch((error: unknown) => {
        throw asLocalFailure(error, file);
      });
    this.#facts.set(file, facts);
  }

  /** Makes read-only directories above this name writable until `finish`. An earlier copy may have set such modes. */
  unlockAbove(name: string): void {
    for (const above of name === "" ? [] : ["", ...directoriesAbove(name)]) {
      if (this.#seen.has(above)) continue;
      const directory = placeBelow(this.#root, above);
      try {
        const found = above === "" ? statSync(directory) : lstatSync(directory);
        if (!found.isDirectory()) return;
        this.#seen.add(above);
        if ((found.mode & OWNER_WRITES) !== 0) continue;
        chmodSync(directory, found.mode | OWNER_WRITES);
        this.#unlocked.set(directory, found.mode);
      } catch (error) {
        // It is missing, or belongs to somebody else. If that matters, the write says so.
        if (systemCodeOf(error) === undefined) throw error;
      }
    }
  }

  /** Restores the modes and times of the directories, deepest first. One that somebody else owns does not stop the rest. */
  async finish(failed: (directory: string, failure: QdfsError) => void): Promise<void> {
    for (const [directory, mode] of this.#unlocked) {
      try {
        if (directory === placeBelow(this.#root, "") || lstatSync(directory).isDirectory()) chmodSync(directory, mode);
      } catch (error) {
        if (!isMissing(error)) failed(directory, asLocalFailure(error, directory));
      }
    }
    for (const [directory, facts] of [...this.#facts].sort(([a], [b]) => b.length - a.length)) {
      try {
        await restoreFacts(directory, facts, true);
      } catch (error) {
        failed(directory, asLocalFailure(error, directory));
      }
    }
  }

  /** The user chose the root, so it may be a symbolic link. */
  #makeRoot(): Promise<boolean> {
    return this.#once(this.#root, async () => (await mkdir(this.#root, { recursive: true })) !== undefined);
  }

  #directory(directory: string): Promise<boolean> {
    return this.#once(directory, async () => {
      try {
        await mkdir(directory);
        return true;
      } catch (error) {
        if (systemCodeOf(error) !== "EEXIST") throw error;
        if (!lstatSync(directory).isDirectory()) throw fileInTheWay(directory);
        return false;
      }
    });
  }

  #once(directory: string, make: () => Promise<boolean>): Promise<boolean> {
    const made = this.#made.get(directory);
    if (made !== undefined) return made;
    const making = make().catch((error: unknown) => {
      throw asLocalFailure(error, directory);
    });
    this.#made.set(directory, making);
    return making;
  }
}
