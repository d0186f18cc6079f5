/** Modes, owners, times and extended attributes. They change in place, or with the commit of a file that is being written. */

import { endOfMs, TIME_SET_AFTER } from "../../client/files/directory-time.ts";
import type { VersionId } from "../../client/objects.ts";
import { textBytes } from "../../core/base/bytes.ts";
import { retry } from "../../core/base/concurrency/retry.ts";
import { codeOf, lostRace } from "../../core/base/errors.ts";
import { ROOT } from "../../core/base/path.ts";
import { DATE_MS_MAX, METADATA_BYTES_MAX, RACE_ATTEMPTS_MAX } from "../../core/limits.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { MountError } from "./errors.ts";
import type { Changes, Node } from "./node.ts";
import { attributesOf, metadataOf, NUMBERED_BY_PATH, ownerOf, storedMode } from "./stat.ts";
import type { Tree } from "./tree.ts";
import type { AttributeChanges, Time } from "./types.ts";

/** The only supported namespace of extended attributes. They are stored as the user metadata of a version. */
const USER = "user.";

/** Applies chmod, chown and utimes. The caller must hold the lock on the node's path. */
export async function setAttributes(tree: Tree, node: Node, { mode, uid, gid, modified }: AttributeChanges): Promise<void> {
  const { clock, options } = tree.ports;
  const owner = ownerOf(node) ?? options.owner;
  await change(tree, node, {
    ...(mode !== undefined && { mode }),
    ...((uid ?? gid) !== undefined && { owner: { uid: uid ?? owner.uid, gid: gid ?? owner.gid } }),
    ...(modified !== undefined && { modified: modified === "now" ? { ms: clock.wallMs(), ns: 0 } : clamped(modified) }),
  });
}

/** Clamps a time to the range that can be stored, as local file systems do. */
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

/** Sets an extended attribute, or removes it if `value` is null. */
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
    await tree.buckets.requireWritable(node.register);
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

/** Metadata must be UTF-8. Other values get ENOTSUP, which programs that copy attributes do not treat as a failure. */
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

/** Updates the attributes of the current version in the cluster. After a conflict, refreshes the node and retries. */
async function store(tree: Tree, node: Node, changes: Changes): Promise<void> {
  const { client, catalogue, by } = tree.ports;
  if (node.path === ROOT) {
    // The cluster's root has no directory marker to store attributes in. `rsync -a` and `cp -a` into it must work, so the change
    // is kept in memory until the mount ends.
    if (changes.modified !== undefined) node.entriesChangedAtUs = (await catalogue.changedUntilNowUs(ROOT)) ?? 0;
    node.pending = merged(node.pending, changes);
    return;
  }
  const { mode, owner, modified } = changes;
  const between = async (): Promise<void> => {
    await tree.refresh(node);
    if (node.standing !== "named") throw new MountError("ESTALE");
  };
  await retry({ limit: RACE_ATTEMPTS_MAX, on: lostRace, between }, async () => {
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
    } catch (error) {
      throw codeOf(error) === "BAD_USAGE" && changes.metadata !== undefined ? new MountError("ENOSPC") : error;
    }
  });
}

/**
 * Records in a directory marker that its mtime supersedes all changes to its entries so far, and returns that header. The
 * DataNodes' clocks may be ahead of ours, so the time of the latest change comes from a SuperNode.
 */
async function outdateEntries({ ports }: Tree, node: Node, marker: VersionId): Promise<Version["headers"]> {
  const changedAtUs = (await ports.catalogue.changedUntilNowUs(node.path)) ?? node.entriesChangedAtUs;
  const headers = { [TIME_SET_AFTER]: String(Math.max(changedAtUs, endOfMs(ports.clock.wallMs() - 1))) };
  await ports.client.amend(node.register, marker, headers, { by: ports.by });
  return headers;
}

/**
 * Creates the marker of an implicit directory. Its visible attributes stay the same, apart from `changes`.
 * @throws QdfsError ALREADY_EXISTS
 */
export async function putMarker(tree: Tree, node: Node, changes?: Changes): Promise<void> {
  if (node.standing !== "named") throw new MountError("ESTALE");
  node.pending = changes;
  const attributes = attributesOf(node);
  node.pending = undefined;
  const fileId = NUMBERED_BY_PATH + tree.ports.runtime.random.hex(16 - NUMBERED_BY_PATH.length);
  node.stored = await tree.putSmall(node.register, { ...attributes, fileId });
}
