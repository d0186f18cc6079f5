/** The JSON result of an upload or a download. Fields that are undefined are left out. */

import type { GetResult, PutResult } from "../../client/types.ts";
import { roundedMs } from "../../core/base/units.ts";

export type PutRow = Pick<PutResult, "path" | "version" | "sizeBytes" | "checksum" | "guarantee" | "acks" | "elapsedMs">;

export function putRow({ path, version, sizeBytes, checksum, guarantee, acks, elapsedMs }: PutResult): PutRow {
  return { path, version, sizeBytes, checksum, guarantee, acks, elapsedMs: roundedMs(elapsedMs) };
}

export function getRow({ path, version, guarantee, ageMs }: GetResult, elapsedMs?: number): object {
  const { sizeBytes, checksum } = version;
  return {
    path,
    version: version.version,
    sizeBytes,
    checksum,
    guarantee,
    ageMs,
    elapsedMs: elapsedMs === undefined ? undefined : roundedMs(elapsedMs),
  };
}
