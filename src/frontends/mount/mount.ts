/** Assembles the file system of a mount. */

import type { Client } from "../../client/client.ts";
import { DraftSpace } from "../../client/files/draft-space.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { ROOT } from "../../core/base/path.ts";
import type { Runtime, Spool } from "../../core/ports.ts";
import { getXattr, listXattrs, setAttributes, setXattr } from "./attributes.ts";
import { Catalogue } from "./catalogue.ts";
import { Entries } from "./entries.ts";
import { MountError, mountErrorOf } from "./errors.ts";
import { FilesView } from "./files-view.ts";
import { Listings } from "./listings.ts";
import { Locks } from "./lock-calls.ts";
import type { Node } from "./node.ts";
import { OpenFiles } from "./open-files.ts";
import { rename } from "./rename.ts";
import { SpaceMeter, withinQuota } from "./space.ts";
import { Tree } from "./tree.ts";
import { type FileSystem, type Kernel, type MountOptions, ROOT_NODE } from "./types.ts";
import { contentOf, type FoundEntry } from "./view.ts";

/** Maximum length of a symbolic link's target, as on Linux. */
const TARGET_BYTES_MAX = 4095;

export interface MountPorts {
  /** A client whose quorum timeout is the mount's `timeoutMs`, and that has a chunk cache. */
  readonly client: Client;
  readonly runtime: Runtime;
  readonly spool: Spool;
  readonly kernel: Kernel;
}

/** @throws QdfsError NOT_FOUND: there is no such directory; BAD_USAGE: it is a file; and as a read */
export async function mount(ports: MountPorts, options: MountOptions): Promise<FileSystem> {
  const { runtime, spool, kernel } = ports;
  const sharesLocks = options.sharesLocks === true && !options.isReadOnly;
  const client: Client = sharesLocks ? ports.client.fenced((path) => locks?.fenceOf(path)) : ports.client;
  const { clock } = runtime;
  const catalogue = new Catalogue(client, runtime, options.timeoutMs);
  const root = await findRoot(new FilesView(client, catalogue, options, runtime), options);
  const tree = new Tree(
    { client, runtime, clock, kernel, catalogue, options, spool, space: new DraftSpace(spool), by: options.by },
    root,
  );
  const files = new OpenFiles(tree);
  const entries = new Entries(tree, catalogue, files);
  const locks: Locks | undefined = sharesLocks ? new Locks(tree) : undefined;
  const listings = new Listings(tree);
  const meter = new SpaceMeter(client, clock);

  return {
    lookUp: withMountErrors(async (parent, name, caller) => {
      try {
        const node = await tree.lookUp(tree.node(parent), name);
        if (node === undefined) throw new MountError("ENOENT");
        files.lookedUp(node, caller);
        return tree.stat(node);
      } catch (error) {
        files.lookUpFailed(caller);
        throw error;
      }
    }),
    forget: (id, references) => tree.forget(id, references),
    stat: withMountErrors(async (id) => {
      const node = tree.node(id);
      await tree.freshen(node);
      return tree.stat(node);
    }),
    setAttributes: withMountErrors((id, changes, handle) => {
      const node = tree.writable(tree.node(id));
      const { sizeBytes } = changes;
      return tree.locked(node, async () => {
        await tree.buckets.requireWritable(node.register);
        const others = () => setAttributes(tree, node, changes);
        if (changes.modified !== undefined && sizeBytes === undefined) files.timeSet(node);
        await (sizeBytes === undefined ? others() : files.resize(node, sizeBytes, handle, others));
        return tree.stat(node);
      });
    }),

    open: withMountErrors((id, flags, caller) => files.open(tree.node(id), flags, caller)),
    create: withMountErrors((parent, name, mode, flags, caller) => entries.create(tree.node(parent), name, mode, flags, caller)),
    read: withMountErrors((handle, offset, sizeBytes) => files.read(handle, offset, sizeBytes)),
    write: withMountErrors((handle, offset, bytes, writer, appends) => files.write(handle, offset, bytes, writer, appends)),
    flush: withMountErrors((handle, closer) => files.flush(handle, closer)),
    sync: withMountErrors((handle) => files.sync(handle)),
    release: withMountErrors((handle) => files.release(handle)),

    makeLink: withMountErrors((parent, name, target, caller) => entries.makeLink(tree.node(parent), name, target, caller)),
    readLink: withMountErrors((id) => readLink(tree, tree.node(id))),
    makeDirectory: withMountErrors((parent, name, mode, caller) => entries.makeDirectory(tree.node(parent), name, mode, caller)),
    unlink: withMountErrors((parent, name) => entries.unlink(tree.node(parent), name)),
    removeDirectory: withMountErrors((parent, name) => entries.removeDirectory(tree.node(parent), name)),
    rename: withMountErrors((parent, name, newParent, newName, mayReplace) =>
      rename(tree, entries, { parent: tree.node(parent), name }, { parent: tree.node(newParent), name: newName }, mayReplace),
    ),

    openDirectory: (id) => listings.open(tree.node(id)),
    readDirectory: withMountErrors((handle, offset, take) => listings.read(handle, offset, take)),
    releaseDirectory: (handle) => listings.release(handle),

    listXattrs: withMountErrors((id) => listXattrs(tree, tree.node(id))),
    getXattr: withMountErrors((id, name) => getXattr(tree, tree.node(id), name)),
    setXattr: withMountErrors((id, name, value, only) => setXattr(tree, tree.node(id), name, value, only)),
    removeXattr: withMountErrors((id, name) => setXattr(tree, tree.node(id), name, null, "replace")),

    space: withMountErrors(async (id = ROOT_NODE) => {
      const [space, quota] = await Promise.all([meter.read(), tree.quotas.of(tree.node(id).register)]);
      return withinQuota(space, quota);
    }),
    locks,
    stop: () => files.stop().finally(() => locks?.stop()),
  };
}

async function findRoot(view: FilesView, { root, atMs }: MountOptions): Promise<FoundEntry> {
  const found: FoundEntry | undefined =
    root === ROOT ? { type: "directory", version: undefined, view } : await view.findPath(root, {});
  if (found?.type === "directory") return found;
  if (found !== undefined)
    throw new QdfsError("BAD_USAGE", `${root} is a file, and only directories can be mounted`, { path: root });
  throw new QdfsError("NOT_FOUND", `there ${atMs === undefined ? "is" : "was"} no directory ${root}`, { path: root });
}

async function readLink(tree: Tree, node: Node): Promise<Uint8Array> {
  if (node.type !== "link") throw new MountError("EINVAL");
  if (node.target !== undefined) return node.target;
  return await tree.locked(node, async () => {
    const inline = await tree.refresh(node, undefined, true);
    const { stored, standing, register } = node;
    if (stored === undefined || standing !== "named") throw new MountError("ESTALE");
    if (stored.sizeBytes > TARGET_BYTES_MAX) throw new MountError("ENAMETOOLONG");
    node.target = inline ?? (await contentOf(tree.ports.client, register, stored));
    return node.target;
  });
}

/** Wraps a call so that expected failures become MountErrors with an errno. */
function withMountErrors<Inputs extends readonly unknown[], Result>(
  call: (...inputs: Inputs) => Promise<Result>,
): (...inputs: Inputs) => Promise<Result> {
  return async (...inputs) => {
    try {
      return await call(...inputs);
    } catch (error) {
      throw mountErrorOf(error);
    }
  };
}
