import { lstatSync, statSync } from "node:fs";
import { readlink, rm, rmdir } from "node:fs/promises";
import { assert, systemCode } from "../../core/base/errors.ts";
import { directoriesAbove } from "../../core/base/register-name.ts";
import { INLINE_BYTES_MAX } from "../../core/limits.ts";
import { Aliases, aliasFailure, splitName } from "../local/aliases.ts";
import { refuseExisting, unlessExisting } from "../local/existing-file.ts";
import { asLocalFailure, directoryInTheWay, fileInTheWay, isMissing, localFailure } from "../local/local-failure.ts";
import { attributesAt, type FileAttributes, readWholeContent, withLocalFile } from "../local/local-source.ts";
import { restoreAttributes, writeLink, writeLocalFile, writeSmallFile } from "../local/local-target.ts";
import { directoriesUpTo, isLocalName, LocalTree, locationBelow } from "../local/local-tree.ts";
import type { IgnoreFilter } from "./ignored.ts";
import { IrregularFiles } from "./irregular.ts";
import { type ClaimOptions, NameClaims } from "./name-claims.ts";
import { keyOf, type Obstacle, type OnFailure, type ReadItem, type TreeItem, type TreeSide } from "./side.ts";
import { itemAt, type NamedLocations, walk, walkNamed } from "./walk.ts";

export interface LocalSideOptions {
  /** By default, nothing is ignored. */
  readonly ignored?: IgnoreFilter;
  readonly follow?: boolean;
  /** The temporary files that killed processes have left are items, too, so that `sync --delete` deletes them. */
  readonly withAbandoned?: boolean;
  /** If given, the tree consists of these items instead of the directory's contents. It is then read-only. */
  readonly named?: NamedLocations;
  /** A write fails instead of replacing a file. */
  readonly keepsExisting?: boolean;
  /** Chooses the mode and time that the root directory gets, if any. By default, it gets those of the source. */
  readonly rootAttributes?: (source: FileAttributes) => FileAttributes | undefined;
  /** The permission bits that nothing below the root gets. */
  readonly umask?: number;
}

/** A local directory. */
export class LocalSide implements TreeSide {
  readonly isLocal = true;
  readonly occupied = new Set<string>();
  readonly #root: string;
  readonly #options: LocalSideOptions;
  readonly #tree: LocalTree;
  readonly #aliases: Aliases;
  readonly #claims: NameClaims;
  readonly #irregular = new IrregularFiles();
  /** The last directory for which `#obstacleAbove` has found nothing, with a "/" at its end. */
  #unobstructed = "";
  /** The item for which `find` has just found a file or directory, so that nothing is in its way. */
  #found: TreeItem | undefined;
  /** The directory that `items` has listed. */
  #listed: string | undefined;

  constructor(root: string, options: LocalSideOptions = {}) {
    this.#root = root;
    this.#options = options;
    this.#tree = new LocalTree(root, options.umask);
    this.#aliases = new Aliases(root);
    this.#claims = new NameClaims({
      aliases: this.#aliases,
      locationOf: (name) => this.locationOf(name),
      rename: (name, listed) => this.#rename(name, listed),
    });
  }

  get irregular(): string {
    return this.#irregular.format();
  }

  locationOf(name: string): string {
    return locationBelow(this.#root, name);
  }

  async exists(): Promise<boolean> {
    return identityOf(this.#root) !== undefined;
  }

  items(failed: OnFailure): AsyncIterable<TreeItem> {
    const { named, withAbandoned, follow = false, ignored = () => false } = this.#options;
    const leftOut = (name: string): void => {
      for (const directory of directoriesAbove(name)) this.occupied.add(directory);
    };
    const options = { follow, ignored, irregular: this.#irregular, withAbandoned, leftOut, failed };
    if (named !== undefined) return walkNamed(named, options);
    this.#aliases.forget();
    this.#listed = identityOf(this.#root);
    return walk(this.#root, options);
  }

  async find(item: TreeItem): Promise<TreeItem | undefined> {
    const found = this.#itemNamed(item.name);
    if (item.name === "" && found?.kind === "file") throw localFailure(this.#root, "it exists and is not a directory");
    const isFound = found !== undefined && keyOf(found) === keyOf(item);
    this.#found = isFound && !this.#options.follow ? item : undefined;
    if (isFound) return found;
    // Fail if the whole directory has gone. Otherwise all files would look missing, and be deleted from the target.
    if (this.#listed !== undefined && identityOf(this.#root) !== this.#listed)
      throw localFailure(this.#root, "it was moved, replaced or unmounted meanwhile");
    return undefined;
  }

  #itemNamed(name: string): TreeItem | undefined {
    const { follow = false } = this.#options;
    const file = this.locationOf(name);
    if (!follow && this.#obstacleAbove(name) !== undefined) return undefined; // what is behind a link is not in this tree
    try {
      return itemAt(file, name, name === "" || follow);
    } catch (error) {
      if (isMissing(error)) return undefined;
      throw asLocalFailure(error, file);
    }
  }

  isAlias(name: string): boolean {
    return name !== "" && isLocalName(name) && this.#aliases.has(name);
  }

  async claim(name: string, options: ClaimOptions): Promise<void> {
    if (name !== "" && isLocalName(name)) await this.#claims.claim(name, options);
  }

  #rename(name: string, listed: string): void {
    if (this.#obstacleAbove(name) !== undefined) return; // a file or link is in the place of a parent directory
    const [directory] = splitName(name);
    const kind = this.#isOther(name, "directory") ? "file" : "directory";
    if (this.#options.ignored?.({ name: directory + listed, kind })) throw aliasFailure(this.locationOf(name), listed);
    this.#tree.unlockAbove(name);
    this.#aliases.rename(name, listed);
  }

  obstacle(item: TreeItem): Obstacle | undefined {
    if (item === this.#found) return undefined;
    const { name, kind } = item;
    const found = this.#obstacleAbove(name) ?? (name !== "" && this.#isOther(name, kind) ? name : undefined);
    if (found === undefined) return undefined;
    const failure = found === name && kind !== "directory" ? directoryInTheWay : fileInTheWay;
    return { name: found, failure: failure(this.locationOf(found)) };
  }

  /** The file or link that is in the place of a directory above this name. */
  #obstacleAbove(name: string): string | undefined {
    const [parent] = splitName(name);
    if (parent === this.#unobstructed) return undefined;
    const unknown = directoriesUpTo(name, (directory) => this.#unobstructed.startsWith(`${directory}/`));
    const obstacle = unknown.find((directory) => this.#isOther(directory, "directory"));
    if (obstacle === undefined) this.#unobstructed = parent;
    return obstacle;
  }

  /** Whether a directory exists where a file is wanted, or the reverse. Errors are left for `find` to report. */
  #isOther(name: string, kind: TreeItem["kind"]): boolean {
    try {
      const found = lstatSync(this.locationOf(name), { throwIfNoEntry: false });
      return found !== undefined && found.isDirectory() !== (kind === "directory");
    } catch (error) {
      if (systemCode(error) === "") throw error;
      return false;
    }
  }

  async read<Result>({ location, kind }: TreeItem, work: (read: ReadItem) => Promise<Result>): Promise<Result> {
    if (kind === "file") return await withLocalFile(location, (attributes, content) => work({ attributes, content }));
    const content = kind === "link" ? await targetOf(location) : new Uint8Array();
    return await work({
      attributes: { ...(await attributesAt(location, kind === "directory")), sizeBytes: content.length },
      content,
    });
  }

  async write({ name, kind }: TreeItem, { attributes: given, content, large }: ReadItem): Promise<undefined> {
    const attributes = given && this.#masked(given, kind);
    this.#tree.unlockAbove(name);
    if (kind === "directory") {
      const { rootAttributes } = this.#options;
      const wanted = name === "" && attributes && rootAttributes ? rootAttributes(attributes) : attributes;
      if (wanted !== undefined) await this.#tree.addDirectory(name, wanted);
      return;
    }
    await this.#writeFile(name, kind, { attributes, content, large });
  }

  /** If the source has no mode, only the owner gets rights, because the default ones could exceed the mask. */
  #masked(attributes: FileAttributes, kind: TreeItem["kind"]): FileAttributes {
    const { umask = 0 } = this.#options;
    if (umask === 0) return attributes;
    return { ...attributes, mode: attributes.mode & ~umask || (kind === "directory" ? 0o700 : 0o600) };
  }

  async #writeFile(name: string, kind: TreeItem["kind"], { attributes, content, large }: ReadItem): Promise<void> {
    if (attributes === undefined) throw localFailure(this.locationOf(name), "its size and time are unknown");
    const location = await this.#tree.prepare(name);
    const { keepsExisting } = this.#options;
    if (kind === "link" || content instanceof Uint8Array || attributes.sizeBytes <= INLINE_BYTES_MAX) {
      const bytes = await readWholeContent(content);
      if (keepsExisting) refuseExisting(location.file);
      if (kind === "link") await writeLink(location.file, bytes, attributes);
      else writeSmallFile(location, bytes, attributes);
      return;
    }
    const download = keepsExisting ? unlessExisting(location.file, { content, large }) : { content, large };
    await writeLocalFile(location.file, download.content, attributes, true, download.large);
  }

  async touch({ location, kind }: TreeItem, attributes: FileAttributes): Promise<void> {
    await restoreAttributes(location, this.#masked(attributes, kind)).catch((error: unknown) => {
      throw asLocalFailure(error, location); // the file may belong to somebody else
    });
  }

  async remove({ name, location, kind, sizeBytes, modifiedAtMs }: TreeItem): Promise<boolean> {
    assert(name !== "", "the root of a tree is never deleted");
    assert(this.#options.named === undefined, "a tree of named files is read-only");
    assert(this.#options.follow !== true, "nothing is deleted in a tree whose symbolic links may lead out of it");
    this.#tree.unlockAbove(name);
    try {
      const now = itemAt(location, name, false);
      if (kind !== "directory" && (now.sizeBytes !== sizeBytes || now.modifiedAtMs !== modifiedAtMs))
        throw localFailure(location, "it has changed since it was listed, and was not deleted");
      await (kind === "directory" ? rmdir(location) : rm(location));
    } catch (error) {
      if (systemCode(error) === "ENOTEMPTY") return false;
      if (!isMissing(error)) throw asLocalFailure(error, location);
    }
    return true;
  }

  async finish(failed: OnFailure): Promise<void> {
    await this.#tree.finish(failed);
  }
}

/** What a symbolic link leads to, as bytes: it need not be UTF-8. @throws QdfsError LOCAL_FILE */
async function targetOf(link: string): Promise<Uint8Array> {
  return await readlink(link, "buffer").catch((error: unknown) => {
    throw asLocalFailure(error, link);
  });
}

/** Identifies a directory, so that another one at the same place is noticed. Undefined: there is none. */
function identityOf(directory: string): string | undefined {
  try {
    const { dev, ino } = statSync(directory, { bigint: true });
    return `${dev} ${ino}`;
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return undefined;
  }
}
