/** Synchronizes a file's content with its locks (P54): locking loads the newest version, and unlocking commits the changes. */

import { createAlone } from "../../client/files/one-winner.ts";
import { codeOf } from "../../core/base/errors.ts";
import { fileIdOf } from "../../core/register/file-id.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { commit, giveUp } from "./commit.ts";
import { MountError } from "./errors.ts";
import { isSharedMemory, protectedNames } from "./locks/sqlite-files.ts";
import type { Node } from "./node.ts";
import { attributesOf, inodeOf } from "./stat.ts";
import type { Tree } from "./tree.ts";

export class LockedContent {
  readonly #tree: Tree;
  /** For each node, the cache generation at which the kernel's pages were last invalidated. */
  readonly #shown = new WeakMap<Node, number>();

  constructor(tree: Tree) {
    this.#tree = tree;
  }

  /** Returns the open nodes of a file. There can be several, if one was displaced while it had uncommitted changes. */
  nodesOf(fileId: string): readonly Node[] {
    return [...this.#tree.open].filter(({ stored }) => stored !== undefined && fileIdOf(stored) === fileId);
  }

  /** Returns the open files that a lock on this file also protects, such as the journal of an SQLite database. */
  protectedBy({ parent, name }: Node): readonly Node[] {
    const open = [...this.#tree.open].filter((node) => node.parent === parent && node.standing !== "unlinked");
    return protectedNames(name).flatMap((other) => open.filter((node) => node.name === other));
  }

  /**
   * Gives a newly created file its first version, so that all mounts agree on which file they lock. If another mount has created
   * it at the same time, the node becomes that file.
   */
  async establish(node: Node): Promise<void> {
    const nodes = isSharedMemory(node.name) ? [node, ...this.protectedBy(node)] : [node];
    for (const one of nodes) {
      if (one.stored === undefined) await this.#tree.locked(one, () => this.#create(one));
      if (one.file !== undefined) one.file.followsLocks = true;
    }
  }

  async #create(node: Node): Promise<void> {
    const tree = this.#tree;
    const { file, parent, name } = node;
    if (node.stored !== undefined || node.standing === "unlinked" || file === undefined || file.failure !== undefined) return;
    // SQLite refuses to write to a database whose inode number has changed.
    file.keptInode = inodeOf(node);
    if (file.draft.sizeBytes === 0) return await file.asCreatedOnly(() => commit(tree, node, "close"));
    // Store an empty version, because written data must stay invisible until the file is closed, synced or unlocked.
    const put = () => tree.putSmall(node.register, attributesOf(node));
    try {
      node.stored = await createAlone(tree.ports.client, tree.ports.runtime, node.register, put, (made) => made);
      file.reserved(node.stored);
    } catch (error) {
      if (codeOf(error) !== "ALREADY_EXISTS") throw error;
      const found = await parent?.view.find(parent, name, { was: "file" });
      if (found?.type !== "file" || file.edit.kind !== "replaced") return await commit(tree, node, "close");
      node.stored = found.version;
    }
  }

  /** Updates the node and the kernel's cache to the newest version. Pass `newest` if that version was just read. */
  async show(node: Node, newest?: Version): Promise<void> {
    const tree = this.#tree;
    const { kernel } = tree.ports;
    const wasDisplaced = node.standing === "displaced";
    const isCurrent = !wasDisplaced && newest?.operation.random === node.stored?.operation.random;
    const knownBytes = node.cache.hasCurrentAttributes ? (node.file?.draft.sizeBytes ?? 0) : 0;
    if (!isCurrent) await tree.locked(node, () => this.#catchUp(node));
    // Notifications wait for pending kernel requests, which may need the path lock. Send them without it to avoid a deadlock.
    const { generation } = node.cache;
    const isDisplaced = wasDisplaced || node.standing === "displaced";
    if (isDisplaced || generation > (this.#shown.get(node) ?? 0)) {
      await kernel.invalidate(node.id, true);
      await this.#showGrowth(node, knownBytes);
    }
    this.#shown.set(node, generation);
    // A program may check with `stat` that the name still belongs to the file that it has locked.
    if (isDisplaced && node.parent !== undefined) await kernel.invalidateName(node.parent.id, node.name);
  }

  /**
   * Updates the kernel's cached size after the file has grown. With a stale size, an RWF_APPEND write would overwrite what
   * another mount has appended, and accessing new pages of a mapping would raise SIGBUS. Only a notification that carries data
   * changes the cached size, so this sends the file's last byte.
   */
  async #showGrowth(node: Node, knownBytes: number): Promise<void> {
    const { kernel } = this.#tree.ports;
    const { file } = node;
    if (kernel.store === undefined || file === undefined) return;
    const last = await this.#tree.locked(node, async () => {
      if (node.file !== file || file.failure !== undefined || file.draft.sizeBytes <= knownBytes) return undefined;
      const offset = file.draft.sizeBytes - 1;
      return { offset, bytes: Buffer.concat(await file.draft.read(offset, 1)) };
    });
    if (last === undefined) return;
    node.cache.sizeSent(last.offset + last.bytes.length);
    await kernel.store(node.id, last.offset, last.bytes);
    // A program without the lock may have written to that page meanwhile.
    await kernel.invalidate(node.id, true);
  }

  async #catchUp(node: Node): Promise<void> {
    const tree = this.#tree;
    const { parent, name, file, stored } = node;
    if (parent === undefined || file === undefined || stored === undefined) return;
    if (file.failure !== undefined || file.hasConflict || node.standing === "unlinked") return;
    const found = await parent.view.find(parent, name, { was: "file", withContent: true });
    const version = found?.type === "file" ? found.version : undefined;
    if (version === undefined || fileIdOf(version) !== fileIdOf(stored)) return tree.detach(node, "displaced");
    if (node.standing === "displaced" && parent.children?.get(name)?.file === undefined) tree.attach(node, parent, name);
    if (version.operation.random === stored.operation.random) return;
    if (!node.isDirty) tree.adopt(node, { version, inline: found?.inline });
    // The program truncated the file before locking it, as `exec 9>file` does, so it intends to overwrite any version.
    else if (file.edit.kind === "replaced") node.stored = version;
    else await commit(tree, node, "close");
  }

  /** Like `show`, but for the files that a lock on this file also protects. */
  async showProtected(node: Node): Promise<void> {
    const { parent } = node;
    for (const other of this.protectedBy(node)) await this.show(other);
    for (const name of protectedNames(node.name)) {
      const known = parent?.children?.get(name);
      if (parent !== undefined && known !== undefined && known.file === undefined)
        await this.#tree.ports.kernel.invalidateName(parent.id, name);
    }
  }

  /**
   * A protected file has two nodes if another mount changed it between two opens on this one. Nodes share no pages, so programs
   * see each other's writes only through the cluster, like programs on different mounts.
   */
  async alignSplitProtected(node: Node): Promise<void> {
    const byName = Map.groupBy(this.protectedBy(node), ({ name }) => name);
    for (const nodes of byName.values().filter(({ length }) => length > 1)) {
      for (const one of nodes) await this.store(one);
      for (const one of nodes) await this.show(one);
    }
  }

  /** Makes the kernel write back pages that were changed through memory mappings, and drop its cached pages of the file. */
  async fetchMappedPages({ id, file }: Node): Promise<void> {
    if (file?.handles.values().some(({ writes }) => writes)) await this.#tree.ports.kernel.invalidate(id, true);
  }

  async store(node: Node): Promise<void> {
    const tree = this.#tree;
    if (node.isDirty) await tree.locked(node, () => commit(tree, node, "close"));
  }

  /** Makes all further calls on the node's descriptors fail. Uncommitted changes go into a rescue file. */
  async fail(node: Node, error: unknown): Promise<void> {
    const tree = this.#tree;
    await tree.locked(node, async () => {
      const { file } = node;
      if (file === undefined || file.failure !== undefined) return;
      if (node.isDirty) return void (await giveUp(tree, node, file, error));
      tree.detach(node, "displaced");
      file.fail(new MountError("EIO"));
    });
    await tree.ports.kernel.invalidate(node.id, true);
  }
}
