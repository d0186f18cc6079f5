/** Creating and removing the entries of directories. */

import { createAlone } from "../../client/files/one-winner.ts";
import { codeOf } from "../../core/base/errors.ts";
import { joinPath, ROOT } from "../../core/base/path.ts";
import { checkedName, markerOf } from "../../core/base/register-name.ts";
import { fileIdOf } from "../../core/register/file-id.ts";
import { refuseIfBucketStays } from "../buckets/emptied.ts";
import { putMarker } from "./attributes.ts";
import type { Catalogue } from "./catalogue.ts";
import { MountError } from "./errors.ts";
import type { Node } from "./node.ts";
import type { OpenFiles } from "./open-files.ts";
import { modeOf, ownerOf, storedMode } from "./stat.ts";
import type { Tree } from "./tree.ts";
import type { Caller, FileType, OpenedHandle, OpenFlags, Owner, Stat } from "./types.ts";

const SET_GROUP = 0o2000;

export class Entries {
  readonly #tree: Tree;
  readonly #catalogue: Catalogue;
  readonly #files: OpenFiles;

  constructor(tree: Tree, catalogue: Catalogue, files: OpenFiles) {
    this.#tree = tree;
    this.#catalogue = catalogue;
    this.#files = files;
  }

  /** Creates a file. With O_EXCL an empty version is stored at once, to decide races; otherwise the first commit creates it. */
  create(
    parent: Node,
    name: string,
    mode: number,
    flags: OpenFlags,
    caller: Caller,
  ): Promise<OpenedHandle & { readonly stat: Stat }> {
    const tree = this.#tree;
    return this.#adding(parent, name, async () => {
      const node = flags.isExclusive
        ? await this.#put(parent, name, "file", mode, caller)
        : this.#reserve(parent, name, mode, caller);
      node.isExclusive = flags.isExclusive ?? false;
      node.committedMs = tree.ports.clock.monotonicMs();
      node.references += 1;
      try {
        return { ...(await this.#files.created(node, flags, caller)), stat: tree.stat(node) };
      } catch (error) {
        tree.release(node);
        throw error;
      }
    });
  }

  makeDirectory(parent: Node, name: string, mode: number, caller: Caller): Promise<Stat> {
    const inherited = mode | (modeOf(parent) & SET_GROUP);
    return this.#adding(parent, name, async () =>
      this.#statAndCountLookup(await this.#put(parent, name, "directory", inherited, caller)),
    );
  }

  makeLink(parent: Node, name: string, target: Uint8Array, caller: Caller): Promise<Stat> {
    const copy = Uint8Array.from(target);
    return this.#adding(parent, name, async () => {
      const node = await this.#put(parent, name, "link", 0o777, caller, copy);
      await this.#tree.retention.lockAfterClose(node);
      return this.#statAndCountLookup(node);
    });
  }

  async unlink(parent: Node, name: string): Promise<void> {
    const { client, by } = this.#tree.ports;
    await this.keep(parent);
    await this.#changing(parent, name, async () => {
      const node = parent.children?.get(name);
      if (node === undefined || (await this.#isStored(node))) await client.remove(parent.pathOf(name), { by });
      if (node !== undefined) this.unlinked(node);
    });
  }

  /**
   * A file that was never committed is not in the cluster, and a file with its name there belongs to another writer. But a
   * write-back with an unknown outcome may have stored it.
   */
  async #isStored({ stored, file, path, newFileId }: Node): Promise<boolean> {
    if (stored !== undefined) return true;
    const current = file?.unconfirmed.length ? await this.#tree.ports.client.head(path) : undefined;
    return current !== undefined && fileIdOf(current) === newFileId;
  }

  /** Removes an empty directory. If another client adds a file concurrently, the directory continues to exist. */
  async removeDirectory(parent: Node, name: string): Promise<void> {
    const { client, by } = this.#tree.ports;
    await this.keep(parent);
    await this.#changing(parent, name, async () => {
      const path = parent.pathOf(name);
      const node = parent.children?.get(name);
      if (node !== undefined) this.#tree.writable(node);
      if (this.#tree.dirtyWithin(path).length > 0 || !(await this.#catalogue.isEmpty(path))) throw new MountError("ENOTEMPTY");
      await refuseIfBucketStays(client, markerOf(path));
      await client.remove(markerOf(path), { by });
      this.#catalogue.forget(parent);
      if (node !== undefined) this.unlinked(node);
    });
  }

  /** Call before removing an entry. A directory without a marker would vanish with its last entry, so this creates the marker. */
  async keep(directory: Node): Promise<void> {
    const tree = this.#tree;
    tree.writable(directory);
    if (directory.stored !== undefined || directory.standing !== "named" || directory.path === ROOT) return;
    if (((await this.#catalogue.count(directory.path, 2)) ?? 1) !== 1) return;
    try {
      await tree.locked(directory, async () => void (directory.stored ?? (await putMarker(tree, directory))));
    } catch (error) {
      if (codeOf(error) !== "ALREADY_EXISTS") throw error;
    }
  }

  unlinked(node: Node): void {
    this.#tree.detach(node, "unlinked");
    node.changedAtMs = this.#tree.ports.clock.wallMs();
  }

  #adding<T>(parent: Node, name: string, work: () => Promise<T>): Promise<T> {
    return this.#changing(parent, name, () => {
      // Another client has removed or renamed the directory. Adding an entry would recreate it.
      if (parent.standing !== "named") throw new MountError("ESTALE");
      return work();
    });
  }

  async #changing<T>(parent: Node, name: string, work: () => Promise<T>): Promise<T> {
    const { locks } = this.#tree;
    await this.#tree.buckets.requireWritable(this.#tree.writable(parent).pathOf(name));
    const done = await locks.run(() => [joinPath(parent.path, name)], work);
    this.#tree.touched(parent);
    return done;
  }

  /**
   * Stores a new empty file, directory or link.
   * @throws QdfsError ALREADY_EXISTS, also if a file and a directory race for the name
   */
  async #put(parent: Node, name: string, type: FileType, mode: number, caller: Caller, target?: Uint8Array): Promise<Node> {
    const path = parent.pathOf(name);
    const register = checkedName(type === "directory" ? markerOf(path) : path);
    const kind = type === "link" ? type : "file";
    const attributes = { kind, mode: storedMode(mode), owner: this.#ownerIn(parent, caller) } as const;
    const beganMs = this.#tree.ports.clock.monotonicMs();
    const { client, runtime } = this.#tree.ports;
    const put = () => this.#tree.putSmall(register, attributes, target);
    const version = await createAlone(client, runtime, register, put, (made) => made);
    const node = this.#tree.add(parent, name, { type, version, view: parent.view });
    node.checkedMs = beganMs;
    node.target = target;
    if (type !== "directory") this.#tree.retention.made(node, version);
    if (type === "directory") this.#catalogue.made(node);
    return node;
  }

  #reserve(parent: Node, name: string, mode: number, caller: Caller): Node {
    const { clock, random } = this.#tree.ports.runtime;
    const node = this.#tree.add(parent, name, { type: "file", version: undefined, view: parent.view });
    node.newFileId = random.hex(16);
    node.changedAtMs = clock.wallMs();
    node.pending = { mode, owner: this.#ownerIn(parent, caller), modified: { ms: node.changedAtMs, ns: 0 } };
    return node;
  }

  #ownerIn(parent: Node, { uid, gid }: Caller): Owner {
    return { uid, gid: modeOf(parent) & SET_GROUP ? (ownerOf(parent) ?? this.#tree.ports.options.owner).gid : gid };
  }

  #statAndCountLookup(node: Node): Stat {
    node.references += 1;
    return this.#tree.stat(node);
  }
}
