/** Writes a version of the past again. Its public ACL is not revived, because somebody may have withdrawn the file on purpose. */
import { isDeepStrictEqual } from "node:util";
import type { Client } from "../../client/client.ts";
import type { ObjectCopyOptions } from "../../client/objects.ts";
import type { RestoreResult } from "../../client/types.ts";
import type { Path } from "../../core/base/ids.ts";
import { privateHeaders } from "../../core/bucket-settings/public-acl.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { storedId } from "../buckets/versions.ts";
import { PUBLIC_ACL } from "../s3-protocol/attributes.ts";

export interface Reversal {
  readonly path: Path;
  readonly earlier: Version;
  /** The version or tombstone that `earlier` replaces. */
  readonly current: Version;
}

/** The options for a copy of this version that has no public ACL. */
export function privateCopyOf(source: Version): ObjectCopyOptions {
  const { version, contentType, metadata, modifiedAtMs, headers } = source;
  if (!headers[PUBLIC_ACL]) return { version };
  return { version, attributes: { contentType, metadata, modifiedAtMs, headers: privateHeaders(source) } };
}

export function losesPublicAcl({ earlier, current }: Reversal): boolean {
  return Boolean(earlier.headers[PUBLIC_ACL]) && earlier.headers[PUBLIC_ACL] !== current.headers[PUBLIC_ACL];
}

/** Equal keys mean equal content. Content that was assembled from parts has no checksum, but its copies share its chunks. */
export function contentKey({ sizeBytes, checksum, extents }: Pick<Version, "sizeBytes" | "checksum" | "extents">): string {
  return `${sizeBytes} ${checksum || JSON.stringify(extents)}`;
}

/** Whether `reverse` would change nothing but the version number. */
export function isReversed({ earlier, current }: Reversal): boolean {
  const facts = (version: Version): readonly unknown[] => {
    const { tombstone, kind, modifiedAtMs, contentType, metadata, mode, owner } = version;
    return [contentKey(version), tombstone, kind, modifiedAtMs, contentType, metadata, mode, owner, privateHeaders(version)];
  };
  const hasBecomePublic = Boolean(current.headers[PUBLIC_ACL]) && !earlier.headers[PUBLIC_ACL];
  return !hasBecomePublic && isDeepStrictEqual(facts(earlier), facts(current));
}

/** @throws QdfsError VERSION_DIFFERS: somebody has written the file since `current` was read */
export async function reverse(client: Client, reversal: Reversal, by: string): Promise<RestoreResult> {
  const { path, earlier, current } = reversal;
  const options = { by, ifVersion: storedId(current) };
  if (!losesPublicAcl(reversal)) return await client.restore(path, earlier.version, options);
  return { ...(await client.copy(path, path, { ...options, ...privateCopyOf(earlier) })), restored: earlier.version };
}
