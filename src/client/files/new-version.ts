import { Kind, type Version } from "../../core/wire/generated/messages.ts";
import type { PutOptions } from "../types.ts";

type VersionAttributes = PutOptions & Partial<Pick<Version, "headers" | "fileId">>;

/** The version that a put proposes. The coordinator fills in its number and its operation. */
export function newVersion(
  { sizeBytes, checksum, extents }: Pick<Version, "sizeBytes" | "checksum" | "extents">,
  {
    modifiedAtMs,
    contentType = "",
    metadata = {},
    mode = 0,
    by = "",
    kind = "file",
    modifiedNs = 0,
    headers = {},
    owner,
    fileId,
  }: VersionAttributes,
  nowMs: number,
): Version {
  return {
    version: 0,
    tombstone: false,
    operation: { stamp: 0, random: "" },
    sizeBytes,
    checksum,
    extents,
    modifiedAtMs: Math.round(modifiedAtMs ?? nowMs),
    writtenAtMs: nowMs,
    contentType,
    metadata,
    mode,
    by,
    kind: kind === "link" ? Kind.LINK : Kind.FILE,
    modifiedNs,
    headers,
    ...(owner && { owner: { uid: owner.uid, gid: owner.gid } }),
    ...(fileId && { fileId }),
  };
}
