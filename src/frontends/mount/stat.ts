/** The attributes of a node: those of its version, with the changes that are not stored yet. */

import { NO_PERMISSIONS } from "../../client/check-options.ts";
import { hasNewerEntries, timeOfUs } from "../../client/files/directory-time.ts";
import type { ObjectPutOptions } from "../../client/objects.ts";
import { xxHash3 } from "../../core/base/xxhash.ts";
import { lastingHeaders } from "../../core/register/file-attributes.ts";
import { fileIdOf } from "../../core/register/file-id.ts";
import type { Node } from "./node.ts";
import type { FileType, Owner, Stat, Time } from "./types.ts";
import { VERSIONS_NAME } from "./versions-view.ts";
import { FILE_MODE } from "./view.ts";

/** Default modes for versions that were stored without one. */
const MODES: Readonly<Record<FileType, number>> = { file: FILE_MODE, directory: 0o755, link: 0o777 };

/**
 * Prefix of the file ID of a marker that a mount added to an existing directory. Such a directory keeps the inode number derived
 * from its path. If the marker stored that number, a rename would carry it along, and a new directory under the old name would
 * get the same number.
 */
export const NUMBERED_BY_PATH = "ffffd1d1";

/** `owner`: the default for a file that has no stored owner. */
export function statOf(node: Node, owner: Owner, validMs: number): Stat {
  const { uid, gid } = ownerOf(node) ?? owner;
  return {
    node: node.id,
    inode: inodeOf(node),
    type: node.type,
    mode: modeOf(node),
    links: node.standing === "named" ? 1 : 0,
    uid,
    gid,
    sizeBytes: node.type === "directory" ? 0 : (node.file?.draft.sizeBytes ?? node.stored?.sizeBytes ?? 0),
    modified: modifiedOf(node),
    changedAtMs: Math.max(node.changedAtMs, timeOfUs(node.entriesChangedAtUs).ms),
    validMs,
  };
}

export function inodeOf(node: Node): bigint {
  return node.file?.keptInode ?? BigInt(`0x${idOf(node)}`);
}

/** The node's file ID, 16 hex digits. Entries in `.versions` get their own, or `cp` would refuse to copy one over its file. */
export function idOf(node: Node): string {
  const { stored, newFileId } = node;
  const id = stored && fileIdOf(stored);
  if (id !== undefined && !isInVersions(node) && !(node.type === "directory" && id.startsWith(NUMBERED_BY_PATH))) return id;
  return newFileId ?? xxHash3(Buffer.from(node.path)).toString(16).padStart(16, "0");
}

function isInVersions({ view, name, parent }: Node): boolean {
  return !view.isWritable && parent !== undefined && (name === VERSIONS_NAME ? view !== parent.view : isInVersions(parent));
}

export function modeOf({ pending, stored, type }: Node): number {
  return type === "link" ? MODES.link : (pending?.mode ?? (stored?.mode || MODES[type]) & ~NO_PERMISSIONS);
}

/** Encodes a mode for storage, where 0 means unknown, so mode 000 needs a special value. */
export function storedMode(mode: number): number {
  return mode || NO_PERMISSIONS;
}

export function ownerOf({ pending, stored }: Node): Owner | undefined {
  return pending?.owner ?? stored?.owner ?? undefined;
}

function modifiedOf({ pending, stored, touchedAtMs, changedAtMs, entriesChangedAtUs }: Node): Time {
  if (pending?.modified !== undefined) return pending.modified;
  const entriesChanged = hasNewerEntries(stored, entriesChangedAtUs) ? timeOfUs(entriesChangedAtUs) : undefined;
  if (entriesChanged !== undefined && entriesChanged.ms > (touchedAtMs ?? 0)) return entriesChanged;
  if (touchedAtMs !== undefined || stored === undefined) return { ms: touchedAtMs ?? changedAtMs, ns: 0 };
  return { ms: stored.modifiedAtMs, ns: stored.modifiedNs };
}

export function metadataOf({ pending, stored }: Pick<Node, "pending" | "stored">): Readonly<Record<string, string>> {
  const all = Object.entries({ ...stored?.metadata, ...pending?.metadata });
  return Object.fromEntries(all.filter((entry): entry is [string, string] => entry[1] !== null));
}

/** The attributes to store with the node's next version. */
export function attributesOf(node: Node): ObjectPutOptions {
  const { pending, stored } = node;
  const { ms: modifiedAtMs, ns: modifiedNs } = modifiedOf(node);
  const owner = ownerOf(node);
  const headers = stored && lastingHeaders(stored);
  return {
    ...(headers && { headers: () => headers }),
    fileId: idOf(node),
    mode: pending?.mode === undefined ? (stored?.mode ?? 0) : storedMode(pending.mode),
    ...(owner !== undefined && { owner }),
    modifiedAtMs,
    modifiedNs,
    contentType: stored?.contentType ?? "",
    metadata: metadataOf(node),
  };
}
