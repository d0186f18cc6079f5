/** Renames. The client moves files and directories so that one mount wins, and a crash leaves both names, never none. */
import { assert, codeOf, messageOf, QdfsError } from "../base/errors.ts";
import type { Path } from "../base/ids.ts";
import { several } from "../base/parallel.ts";
import { joinPath } from "../base/path.ts";
import { markerOf } from "../base/register-name.ts";
import { checkBucketRename } from "../buckets/bucket-rename.ts";
import { isLostToRival } from "../client/files/one-winner.ts";
import type { ObjectMoveOptions } from "../client/objects.ts";
import type { ChangeResult } from "../client/types.ts";
import { FILES_IN_FLIGHT, OVERTAKEN_TRIES_MAX } from "../limits.ts";
import { fileIdOf } from "../register/file-id.ts";
import { chunksOf } from "../wire/extents.ts";
import type { Version } from "../wire/messages.ts";
import { bucketOf } from "./bucket-rules.ts";
import { commit } from "./commit.ts";
import type { Entries } from "./entries.ts";
import { MountError } from "./errors.ts";
import { inherit } from "./inherit.ts";
import type { Node } from "./node.ts";
import { discardTemporary, isTemporary } from "./temporary-names.ts";
import type { Tree } from "./tree.ts";

/** A directory with more gets EXDEV. `mv` then copies it file by file. */
const MOVED_ENTRIES_MAX = 10_000;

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
  tree.touched(from.parent);
  tree.touched(to.parent);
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
        await this.#requireBucketsAllow(node);
        if (node.type === "directory") return await this.#moveDirectory(node);
        if (node.isExclusive && this.#mayReplace) await inherit(tree, node, replaced);
        if (await this.#moveFile(node)) return await this.#retain(node);
        if (tries === OVERTAKEN_TRIES_MAX) throw new MountError("EBUSY", `${this.#fromPath} keeps changing while it is renamed`);
      } finally {
        tree.release(node);
      }
    }
  }

  /**
   * With EXDEV, `mv` copies the files instead, and then the quota and the default retention of the target apply to each.
   * @throws MountError EXDEV; QdfsError NOT_ALLOWED
   */
  async #requireBucketsAllow({ type }: Node): Promise<void> {
    const { buckets, ports } = this.#tree;
    const isDirectory = type === "directory";
    const warning = isDirectory ? await checkBucketRename(ports.client, this.#fromPath) : undefined;
    const [from, to] = isDirectory ? [markerOf(this.#fromPath), markerOf(this.#toPath)] : [this.#fromPath, this.#toPath];
    const isEntering = bucketOf(from) !== bucketOf(to);
    const { quotaBytes, objectLock } = ((isEntering || isDirectory) && (await buckets.of(to))) || {};
    if ((isEntering && quotaBytes !== undefined) || (isDirectory && objectLock?.mode !== undefined))
      throw new MountError("EXDEV");
    if (warning !== undefined) ports.runtime.log.warn(warning);
  }

  /** The copy under the new name has no lock yet. */
  async #retain(node: Node): Promise<void> {
    if (node.stored !== undefined) this.#tree.retention.made(node, node.stored);
    await this.#tree.retention.closed(node);
  }

  /** A bucket with versioning keeps even what was to stay out of the trash. The rename has happened, so this must not fail. */
  async #discardTemporary(node: Node, moved: Version): Promise<void> {
    const { buckets, retention, ports } = this.#tree;
    retention.forget(node);
    try {
      if ((await buckets.of(this.#fromPath))?.versioned.length) await discardTemporary(ports.client, this.#fromPath, moved);
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      ports.runtime.log.warn("the versions of a temporary name may stay", { path: this.#fromPath, why: messageOf(error) });
    }
  }

  /** False: the source has a newer version, which is to be moved. */
  async #moveFile(node: Node): Promise<boolean> {
    const { client, clock, by } = this.#tree.ports;
    const source = node.stored;
    assert(source !== undefined, "a file is committed before it is moved");
    try {
      const options = { source, by, trash: !isTemporary(node, clock) };
      const { version, random } = await this.#move(options);
      this.#moved(node);
      const moved = { ...source, version, operation: { stamp: 0, random }, fileId: fileIdOf(source) };
      this.#tree.rebase(node, { version: moved, inline: node.file?.draft.inline });
      if (!options.trash) await this.#discardTemporary(node, source);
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

  /** A name that is new may go to a directory at the same time (P55). */
  async #move(options: ObjectMoveOptions): Promise<ChangeResult> {
    const { client } = this.#tree.ports;
    const isNewName = !this.#mayReplace || this.#to.parent.children?.get(this.#to.name)?.stored === undefined;
    try {
      return await client.move(this.#fromPath, this.#toPath, { ...options, isNewName });
    } catch (error) {
      if (codeOf(error) !== "ALREADY_EXISTS" || !this.#mayReplace) throw error;
      if (isLostToRival(error)) throw new MountError("EISDIR");
      return await client.move(this.#fromPath, this.#toPath, options);
    }
  }

  async #moveDirectory(node: Node): Promise<void> {
    const { client, by } = this.#tree.ports;
    if (this.#tree.dirtyWithin(this.#toPath).length > 0) throw new MountError("ENOTEMPTY");
    try {
      await client.moveDirectory(this.#fromPath, this.#toPath, { by, entriesMax: MOVED_ENTRIES_MAX, isRename: true });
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
   * writer's, and a default retention would miss it. The rename has happened, so this must not fail.
   */
  async #catchUp(node: Node): Promise<void> {
    const { stored, file } = node;
    if (stored === undefined || file?.failure !== undefined) return;
    const copy = await this.#tree.ports.client.head(node.path).catch((error: unknown) => {
      if (codeOf(error) === undefined) throw error;
    });
    this.#tree.rebase(node, { version: copy && isCopy(copy, stored) ? copy : stored, inline: file?.draft.inline });
  }
}

function isCopy(copy: Version, source: Version): boolean {
  const chunks = (version: Version): string => Array.from(chunksOf(version), ({ chunk }) => chunk).join();
  return fileIdOf(copy) === fileIdOf(source) && copy.checksum === source.checksum && chunks(copy) === chunks(source);
}
