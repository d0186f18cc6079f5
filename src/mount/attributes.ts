/** Modes, owners, times and extended attributes. They change in place, or with the commit of a file that is being written. */
import { textBytes } from "../base/bytes.ts";
import { codeOf } from "../base/errors.ts";
import { ROOT } from "../base/path.ts";
import { endOfMs, TIME_SET_AFTER } from "../client/files/directory-time.ts";
import type { VersionId } from "../client/objects.ts";
import { DATE_MS_MAX, METADATA_BYTES_MAX, OVERTAKEN_TRIES_MAX } from "../limits.ts";
import type { Version } from "../wire/messages.ts";
import { MountError } from "./errors.ts";
import type { Changes, Node } from "./node.ts";
import { attributesOf, metadataOf, NUMBERED_BY_PATH, ownerOf, storedMode } from "./stat.ts";
import type { Tree } from "./tree.ts";
import type { AttributeChanges, Time } from "./types.ts";

/** The extended attributes with this prefix are the metadata of a version. There are no others. */
const USER = "user.";

/** The caller has the name's turn. */
export async function setAttributes(tree: Tree, node: Node, { mode, uid, gid, modified }: AttributeChanges): Promise<void> {
  const { clock, options } = tree.ports;
  const owner = ownerOf(node) ?? options.owner;
  await change(tree, node, {
    ...(mode !== undefined && { mode }),
    ...((uid ?? gid) !== undefined && { owner: { uid: uid ?? owner.uid, gid: gid ?? owner.gid } }),
    ...(modified !== undefined && { modified: modified === "now" ? { ms: clock.wallMs(), ns: 0 } : clamped(modified) }),
  });
}

/** As file systems on disks do with times that they cannot store. */
function clamped({ ms, ns }: Time): Time {
  return Math.abs(ms) <= DATE_MS_MAX ? { ms, ns } : { ms: Math.sign(ms) * DATE_MS_MAX, ns: 0 };
}

export async function listXattrs(tree: Tree, node: Node): Promise<readonly string[]> {
  await tree.freshen(node);
  const names = Object.keys(metadataOf(node)).map((key) => USER + key);
  return names.filter((name) => name !== USER && !name.includes("\0") && Buffer.byteLength(name) <= 255);
}

export async function getXattr(tree: Tree, node: Node, name: string): Promise<Uint8Array> {
  const key = keyOf(name);
  await tree.freshen(node);
  const metadata = metadataOf(node);
  if (!Object.hasOwn(metadata, key)) throw new MountError("ENODATA");
  return Buffer.from(metadata[key] ?? "");
}

/** Null removes it. */
export async function setXattr(
  tree: Tree,
  node: Node,
  name: string,
  value: Uint8Array | null,
  only?: "create" | "replace",
): Promise<void> {
  const key = keyOf(name);
  const changes = { metadata: Object.fromEntries([[key, value && textOf(value)]]) };
  await tree.locked(tree.writable(node), async () => {
    if (!node.isDirty) await tree.refresh(node);
    const metadata = metadataOf(node);
    const exists = Object.hasOwn(metadata, key);
    if (only !== undefined && exists === (only === "create")) throw new MountError(exists ? "EEXIST" : "ENODATA");
    const pending = merged(node.pending, changes);
    if (textBytes(metadataOf({ stored: node.stored, pending })) > METADATA_BYTES_MAX) throw new MountError("ENOSPC");
    await change(tree, node, changes);
  });
}

function keyOf(name: string): string {
  if (!name.startsWith(USER)) throw new MountError("ENOTSUP");
  if (name === USER) throw new MountError("EINVAL");
  return name.slice(USER.length);
}

/** Metadata is text. Programs that copy attributes take ENOTSUP for no failure. */
function textOf(value: Uint8Array): string {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(value);
  } catch {
    throw new MountError("ENOTSUP");
  }
}

function merged(before: Changes | undefined, changes: Changes): Changes {
  return { ...before, ...changes, metadata: { ...before?.metadata, ...changes.metadata } };
}

async function change(tree: Tree, node: Node, changes: Changes): Promise<void> {
  if (node.file?.failure !== undefined) throw node.file.failure;
  if (node.isDirty || node.standing === "unlinked") node.pending = merged(node.pending, changes);
  else if (Object.keys(changes).length > 0) await store(tree, node, changes);
  node.changedAtMs = tree.ports.clock.wallMs();
  if (changes.modified !== undefined) node.touchedAtMs = undefined;
}

/** Changes the current version. If that is a newer one of the same file, the node follows it first. */
async function store(tree: Tree, node: Node, changes: Changes): Promise<void> {
  const { client, catalogue, by } = tree.ports;
  if (node.path === ROOT) {
    // The root of the cluster has no marker. `rsync -a` and `cp -a` into it must work, so this lasts as long as the mount.
    if (changes.modified !== undefined) node.entriesChangedAtUs = (await catalogue.changedUntilNowUs(ROOT)) ?? 0;
    node.pending = merged(node.pending, changes);
    return;
  }
  const { mode, owner, modified } = changes;
  for (let tries = 1; ; tries += 1) {
    const { stored, register } = node;
    try {
      if (stored === undefined) return await putMarker(tree, node, changes);
      const version = { version: stored.version, random: stored.operation.random };
      const headers = node.type === "directory" && modified !== undefined ? await outdateEntries(tree, node, version) : {};
      await client.setAttributes(
        register,
        version,
        { ...changes, ...(mode !== undefined && { mode: storedMode(mode) }) },
        { by },
      );
      node.stored = {
        ...stored,
        ...(mode !== undefined && { mode: storedMode(mode) }),
        ...(owner && { owner }),
        ...(modified && { modifiedAtMs: modified.ms, modifiedNs: modified.ns }),
        metadata: metadataOf({ stored, pending: changes }),
        headers: { ...stored.headers, ...headers },
      };
      return;
    } catch (error) {
      const code = codeOf(error);
      if (code === "BAD_USAGE" && changes.metadata !== undefined) throw new MountError("ENOSPC");
      if ((code !== "VERSION_DIFFERS" && code !== "ALREADY_EXISTS") || tries === OVERTAKEN_TRIES_MAX) throw error;
      await tree.refresh(node);
      if (node.standing !== "named") throw new MountError("ESTALE");
    }
  }
}

/**
 * Records in a marker that its mtime is newer than all changes of its entries so far, and returns that header. The DataNodes'
 * clocks may be ahead of ours, so this asks a SuperNode for the latest change.
 */
async function outdateEntries({ ports }: Tree, node: Node, marker: VersionId): Promise<Version["headers"]> {
  const changedAtUs = (await ports.catalogue.changedUntilNowUs(node.path)) ?? node.entriesChangedAtUs;
  const headers = { [TIME_SET_AFTER]: String(Math.max(changedAtUs, endOfMs(ports.clock.wallMs() - 1))) };
  await ports.client.amend(node.register, marker, headers, { by: ports.by });
  return headers;
}

/** Gives a directory that has none a marker. Programs notice only the changes. @throws QdfsError ALREADY_EXISTS */
export async function putMarker(tree: Tree, node: Node, changes?: Changes): Promise<void> {
  if (node.standing !== "named") throw new MountError("ESTALE");
  node.pending = changes;
  const attributes = attributesOf(node);
  node.pending = undefined;
  const fileId = NUMBERED_BY_PATH + tree.ports.runtime.random.hex(16 - NUMBERED_BY_PATH.length);
  node.stored = await tree.putSmall(node.register, { ...attributes, fileId });
}
