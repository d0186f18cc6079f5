/** Renames. The client moves files and directories so that one mount wins, and a crash leaves both names, never none. */

import { isLostToRival } from "../../client/files/one-winner.ts";
import type { ObjectMoveOptions } from "../../client/objects.ts";
import type { ChangeResult } from "../../client/types.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { again, backoff, deadline, retry } from "../../core/base/concurrency/retry.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import { assert, codeOf, ignoreFailure, isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { joinPath } from "../../core/base/path.ts";
import { markerOf } from "../../core/base/register-name.ts";
import { ownKeepMs } from "../../core/cluster/retention/mirror-keep.ts";
import { FILES_IN_FLIGHT, RACE_ATTEMPTS_MAX } from "../../core/limits.ts";
import { fileIdOf } from "../../core/register/file-id.ts";
import { chunksOf } from "../../core/wire/extents.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { bucketOf } from "../buckets/bucket-name.ts";
import { checkBucketRename } from "../buckets/bucket-rename.ts";
import { refuseWiderMove } from "../iam/reach/wider-copy.ts";
import { commit } from "./commit.ts";
import type { Entries } from "./entries.ts";
import { MountError, mountErrorOf } from "./errors.ts";
import { inherit } from "./inherit.ts";
import type { Node } from "./node.ts";
import { discardTemporary, isTemporary } from "./temporary-names.ts";
import type { Tree } from "./tree.ts";

/** Renaming a directory with more entries than this fails with EXDEV. `mv` then copies it file by file. */
const MOVED_ENTRIES_MAX = 10_000;
/** The longest pause before another attempt to move a file that somebody else is writing. */
const CONTENDED_MAX_MS = 50;

export interface Name {
  readonly parent: Node;
  readonly name: string;
}

export async function rename(tree: Tree, entries: Entries, from: Name, to: Name, mayReplace: boolean): Promise<void> {
  tree.writable(from.parent);
  tree.writable(to.parent);
  for (const { parent, name } of [from, to]) await tree.buckets.requireStorable(parent.pathOf(name));
  if (from.parent !== to.parent) await entries.keep(from.parent);
  const paths = (): readonly Path[] => [from, to].map(({ parent, name }) => joinPath(parent.path, name));
  const known = from.parent.children?.get(from.name);
  const isDirectory = known === undefined || known.type === "directory";
  await tree.locks.run(paths, () => new Renaming(tree, entries, from, to, mayReplace).run(isDirectory), isDirectory);
  tree.touched(from.parent);
  tree.touched(to.parent);
}

/** One rename. The caller must hold the locks on both paths. */
class Renaming {
  readonly #tree: Tree;
  readonly #entries: Entries;
  readonly #from: Name;
  readonly #to: Name;
  readonly #fromPath: Path;
  readonly #toPath: Path;
  #mayReplace: boolean;
  /** An attempt has copied the file to the target, but could not remove the source. */
  #hasCopied = false;

  constructor(tree: Tree, entries: Entries, from: Name, to: Name, mayReplace: boolean) {
    this.#tree = tree;
    this.#entries = entries;
    this.#from = from;
    this.#to = to;
    this.#fromPath = from.parent.pathOf(from.name);
    this.#toPath = to.parent.pathOf(to.name);
    this.#mayReplace = mayReplace;
  }

  /** `hasAllBelow`: the caller also holds the locks on the subtrees of both paths. */
  async run(hasAllBelow: boolean): Promise<void> {
    const tree = this.#tree;
    if (this.#to.parent.standing !== "named") throw new MountError("ESTALE");
    if (this.#fromPath === this.#toPath) return;
    const replaced = this.#to.parent.children?.get(this.#to.name);
    if (replaced !== undefined) tree.writable(replaced);
    // Commit open files first, because the chunks that they have already uploaded belong to the old path.
    await forEachConcurrently(tree.dirtyWithin(this.#fromPath), FILES_IN_FLIGHT, (node) => commit(tree, node));

    try {
      await this.#moveUntilDone(replaced, hasAllBelow);
    } catch (error) {
      if (!this.#hasCopied) throw error;
      // POSIX lets a failed rename affect its target only with EIO.
      const { errno, message } = mountErrorOf(error);
      throw new MountError("EIO", `${this.#fromPath} was copied to ${this.#toPath}, but not renamed: ${message || errno}`);
    }
  }

  /** A file that another machine is writing, such as a log, can only be moved between two of its commits. */
  async #moveUntilDone(replaced: Node | undefined, hasAllBelow: boolean): Promise<void> {
    const tree = this.#tree;
    const { runtime, clock, options } = tree.ports;
    const { parent, name } = this.#from;
    const isLate = deadline(clock, options.timeoutMs);
    const limit = (tries: number): boolean => tries >= RACE_ATTEMPTS_MAX && isLate();
    const pause = backoff(runtime, 1, CONTENDED_MAX_MS);
    const between = async (tries: number): Promise<void> => (tries < RACE_ATTEMPTS_MAX ? undefined : await pause(tries));
    await retry({ limit, between }, async (tries) => {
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
        return again(new MountError("EBUSY", `${this.#fromPath} keeps changing while it is renamed`));
      } finally {
        tree.release(node);
      }
    });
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
    if (isDirectory) await refuseWiderMove(ports.client, ports.runtime, from, to);
    const isEntering = bucketOf(from) !== bucketOf(to);
    const { quotaBytes, objectLock, versioned = [] } = ((isEntering || isDirectory) && (await buckets.of(to))) || {};
    if ((quotaBytes !== undefined && (isEntering || versioned.length > 0)) || (isDirectory && objectLock?.mode !== undefined))
      throw new MountError("EXDEV");
    if (warning !== undefined) ports.runtime.log.warn(warning);
  }

  /** Applies the bucket's default retention to the copy under the new name, which has no object lock yet. */
  async #retain(node: Node): Promise<void> {
    if (node.stored !== undefined) this.#tree.retention.made(node, node.stored);
    await this.#tree.retention.lockAfterClose(node);
  }

  /** Deletes the versions of a temporary name, which a versioned bucket would keep. Only logs failures: the rename is done. */
  async #discardTemporary(node: Node, moved: Version): Promise<void> {
    const { buckets, retention, ports } = this.#tree;
    retention.forget(node);
    try {
      const { versioned = [], keep } = (await buckets.of(this.#fromPath)) ?? {};
      // With --keep, the temporary name belongs to the bucket's past.
      if (versioned.length > 0 && ownKeepMs(keep) === undefined) await discardTemporary(ports.client, this.#fromPath, moved);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      ports.runtime.log.warn("the versions of a temporary name may stay", { path: this.#fromPath, why: messageOf(error) });
    }
  }

  /** Returns false if the source has a newer version, in which case the move must be retried. */
  async #moveFile(node: Node): Promise<boolean> {
    const { client, clock, by } = this.#tree.ports;
    const source = node.stored;
    assert(source !== undefined, "a file is committed before it is moved");
    try {
      const options = { source, by, trash: !isTemporary(node, clock) };
      // The versions of a temporary name are discarded, so that rename needs no room.
      if (options.trash) await this.#tree.quotas.reserveForRename(this.#toPath, source.sizeBytes);
      const { version, random } = await this.#move(options);
      this.#moved(node);
      const moved = { ...source, version, operation: { stamp: 0, random }, fileId: fileIdOf(source) };
      this.#tree.rebase(node, { version: moved, inline: node.file?.draft.inline });
      if (!options.trash) await this.#discardTemporary(node, source);
      return true;
    } catch (error) {
      if (codeOf(error) !== "VERSION_DIFFERS" && codeOf(error) !== "NOT_FOUND") throw error;
      if (detailsOf(error, "VERSION_DIFFERS").to === undefined) return false;
      // The target has the old version. If another writer has changed the source since, that version must be moved too.
      this.#hasCopied = true;
      const current = await client.head(this.#fromPath);
      this.#mayReplace = true;
      if (current !== undefined && fileIdOf(current) === fileIdOf(source)) return false;
      this.#moved(node);
      await this.#catchUp(node);
      return true;
    }
  }

  /** Moves the file. If the target name is new, a directory may be created with that name concurrently (P55). */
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
      throw detailsOf(error, "BAD_USAGE").entries !== undefined ? new MountError("EXDEV") : error;
    }
    this.#moved(node);
    // Refresh the open files below the directory. Other nodes are refreshed when they are next used.
    await forEachConcurrently(this.#tree.openWithin(this.#toPath), FILES_IN_FLIGHT, (one) => this.#catchUp(one));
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
   * Rebases an open file onto the copy of its version under the new name. Otherwise its next commit would mistake the copy for
   * another writer's version, and default retention would miss it. The rename is done, so this must not fail.
   */
  async #catchUp(node: Node): Promise<void> {
    const { stored, file } = node;
    if (stored === undefined || file?.failure !== undefined) return;
    const copy = await this.#tree.ports.client.head(node.path).catch(ignoreFailure);
    this.#tree.rebase(node, { version: copy && isCopy(copy, stored) ? copy : stored, inline: file?.draft.inline });
  }
}

function isCopy(copy: Version, source: Version): boolean {
  const chunks = (version: Version): string => Array.from(chunksOf(version), ({ chunk }) => chunk).join();
  return fileIdOf(copy) === fileIdOf(source) && copy.checksum === source.checksum && chunks(copy) === chunks(source);
}
