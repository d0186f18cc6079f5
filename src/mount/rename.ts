/** Renames. The client moves files and directories so that one mount wins, and a crash leaves both names, never none. */
import { assert, codeOf, messageOf, QdfsError } from "../base/errors.ts";
import type { Path } from "../base/ids.ts";
import { several } from "../base/parallel.ts";
import { joinPath } from "../base/path.ts";
import { FILES_IN_FLIGHT, OVERTAKEN_TRIES_MAX } from "../limits.ts";
import { fileIdOf } from "../register/file-id.ts";
import { chunksOf } from "../wire/extents.ts";
import type { Version } from "../wire/messages.ts";
import { commit } from "./commit.ts";
import type { Entries } from "./entries.ts";
import { MountError } from "./errors.ts";
import type { Node } from "./node.ts";
import type { Tree } from "./tree.ts";

/** A directory with more gets EXDEV. `mv` then copies it file by file. */
const MOVED_ENTRIES_MAX = 10_000;

/**
 * rsync and git create a file with O_EXCL, write it once, and rename it within this time. Such a temporary name stays out of the
 * trash. Every other name keeps its versions: an editor saves by renaming the old file away.
 */
const TEMPORARY_MS = 1_000;

export interface Name {
  readonly parent: Node;
  readonly name: string;
}

export async function rename(tree: Tree, entries: Entries, from: Name, to: Name, mayReplace: boolean): Promise<void> {
  tree.writable(from.parent);
  tree.writable(to.parent);
  if (from.parent !== to.parent) await entries.keep(from.parent);
  const paths = (): readonly Path[] => [from, to].map(({ parent, name }) => joinPath(parent.path, name));
  const known = from.parent.children?.get(from.name);
  const isDirectory = known === undefined || known.type === "directory";
  await tree.locks.run(paths, () => new Renaming(tree, entries, from, to, mayReplace).run(isDirectory), isDirectory);
  entries.touched(from.parent);
  entries.touched(to.parent);
}

/** It has the turns of both names. */
class Renaming {
  readonly #tree: Tree;
  readonly #entries: Entries;
  readonly #from: Name;
  readonly #to: Name;
  readonly #fromPath: Path;
  readonly #toPath: Path;
  #mayReplace: boolean;

  constructor(tree: Tree, entries: Entries, from: Name, to: Name, mayReplace: boolean) {
    this.#tree = tree;
    this.#entries = entries;
    this.#from = from;
    this.#to = to;
    this.#fromPath = from.parent.pathOf(from.name);
    this.#toPath = to.parent.pathOf(to.name);
    this.#mayReplace = mayReplace;
  }

  /** `hasAllBelow`: it also has the turns of everything below the names. */
  async run(hasAllBelow: boolean): Promise<void> {
    const tree = this.#tree;
    const { parent, name } = this.#from;
    if (this.#to.parent.standing !== "named") throw new MountError("ESTALE");
    if (this.#fromPath === this.#toPath) return;
    const replaced = this.#to.parent.children?.get(this.#to.name);
    if (replaced !== undefined) tree.writable(replaced);
    // Chunks that are uploaded early belong to the old name.
    await several(tree.dirtyWithin(this.#fromPath), FILES_IN_FLIGHT, (node) => commit(tree, node));

    for (let tries = 1; ; tries += 1) {
      const known = tries === 1 ? parent.children?.get(name) : undefined;
      if (known !== undefined) known.references += 1;
      const node = known ?? (await tree.find(parent, name));
      if (node === undefined) throw new MountError("ENOENT");
      try {
        tree.writable(node);
        if (node.type === "directory" && !hasAllBelow) throw new MountError("ESTALE");
        if (node.type === "directory") return await this.#moveDirectory(node);
        if (await this.#moveFile(node)) return;
        if (tries === OVERTAKEN_TRIES_MAX) throw new MountError("EBUSY", `${this.#fromPath} keeps changing while it is renamed`);
      } finally {
        tree.release(node);
      }
    }
  }

  /** False: the source has a newer version, which is to be moved. */
  async #moveFile(node: Node): Promise<boolean> {
    const { client, clock, by } = this.#tree.ports;
    const source = node.stored;
    assert(source !== undefined, "a file is committed before it is moved");
    try {
      const isWrittenOnce = node.isExclusive && node.commits <= 1 && node.cache.generation === 0;
      const isTemporary = isWrittenOnce && clock.monotonicMs() - node.committedMs < TEMPORARY_MS;
      const options = { source, by, ifAbsent: !this.#mayReplace, trash: !isTemporary };
      const { version, random } = await client.move(this.#fromPath, this.#toPath, options);
      this.#moved(node);
      const moved = { ...source, version, operation: { stamp: 0, random }, fileId: fileIdOf(source) };
      this.#tree.rebase(node, { version: moved, inline: node.file?.draft.inline });
      return true;
    } catch (error) {
      const code = codeOf(error);
      if (!(error instanceof QdfsError) || (code !== "VERSION_DIFFERS" && code !== "NOT_FOUND")) throw error;
      if (error.details.to === undefined) return false;
      // The target has the file as it was. If somebody has gone on writing it at the source, that must follow.
      const current = await client.head(this.#fromPath);
      this.#mayReplace = true;
      if (current !== undefined && fileIdOf(current) === fileIdOf(source)) return false;
      this.#moved(node);
      await this.#catchUp(node);
      return true;
    }
  }

  async #moveDirectory(node: Node): Promise<void> {
    const { client, by } = this.#tree.ports;
    if (this.#tree.dirtyWithin(this.#toPath).length > 0) throw new MountError("ENOTEMPTY");
    try {
      await client.moveDirectory(this.#fromPath, this.#toPath, { by, entriesMax: MOVED_ENTRIES_MAX });
    } catch (error) {
      if (codeOf(error) === "ALREADY_EXISTS") throw new MountError(this.#mayReplace ? "ENOTEMPTY" : "EEXIST");
      // Not ESTALE. The kernel would try again, and report a target that is not empty.
      if (codeOf(error) === "VERSION_DIFFERS") throw new MountError("EIO", messageOf(error));
      throw error instanceof QdfsError && error.details.entries !== undefined ? new MountError("EXDEV") : error;
    }
    this.#moved(node);
    // Other nodes below it follow when they are next used.
    await several(this.#tree.openWithin(this.#toPath), FILES_IN_FLIGHT, (one) => this.#catchUp(one));
  }

  #moved(node: Node): void {
    const { parent, name } = this.#to;
    const replaced = parent.children?.get(name);
    if (replaced !== undefined) this.#entries.unlinked(replaced);
    this.#tree.attach(node, parent, name);
    node.changedAtMs = this.#tree.ports.clock.wallMs();
    node.isExclusive = false;
  }

  /**
   * An open file goes on under its new name, with the copy of its version. Otherwise its next commit would take that for another
   * writer's. The rename has happened, so this must not fail.
   */
  async #catchUp(node: Node): Promise<void> {
    const { stored, file } = node;
    if (stored === undefined || file === undefined || file.failure !== undefined) return;
    const copy = await this.#tree.ports.client.head(node.path).catch((error: unknown) => {
      if (codeOf(error) === undefined) throw error;
    });
    this.#tree.rebase(node, { version: copy && isCopy(copy, stored) ? copy : stored, inline: file.draft.inline });
  }
}

function isCopy(copy: Version, source: Version): boolean {
  const chunks = (version: Version): string => Array.from(chunksOf(version), ({ chunk }) => chunk).join();
  return fileIdOf(copy) === fileIdOf(source) && copy.checksum === source.checksum && chunks(copy) === chunks(source);
}
