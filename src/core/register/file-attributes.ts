/** The attributes that a file keeps when its content is changed through a mount or by `patch`. */
import { checksumOf } from "../base/checksum.ts";
import type { Version } from "../wire/generated/messages.ts";

/** The headers that survive a change of content. The others describe the bytes of one version, lock it, or make it public. */
export const LASTING_HEADERS = [
  "cache-control",
  "content-disposition",
  "content-encoding",
  "content-language",
  "expires",
  "x-amz-tagging",
];

/** The version's headers that survive a change of content; undefined if it has none. */
export function lastingHeaders({ headers }: Version): Version["headers"] | undefined {
  const lasting = Object.entries(headers).filter(([name]) => LASTING_HEADERS.includes(name));
  return lasting.length === 0 ? undefined : Object.fromEntries(lasting);
}

/** A checksum of the attributes. They change in place, so the version number cannot show whether a writer saw the latest ones. */
export function attributesChecksum(version: Version): string {
  const { mode, owner, metadata } = version;
  const sorted = (texts: Version["headers"] = {}) => Object.entries(texts).sort(([a], [b]) => (a < b ? -1 : 1));
  return checksumOf(
    Buffer.from(JSON.stringify([mode, owner?.uid, owner?.gid, sorted(metadata), sorted(lastingHeaders(version))])),
  );
}
