/**
 * Errors between two servers that have different maps (P5). The error says which side is behind. If the refusing server
 * is behind, it looks for the newer map itself, and the sender may ask other replicas. Otherwise the sender must look for
 * a newer map.
 */
import { type DetailsOf, detailsOf } from "../../base/error-details.ts";
import { codeOf, QdfsError } from "../../base/errors.ts";
import type { ClusterMap } from "../../wire/generated/messages.ts";

/** `map`: the map of the server that refuses. `behind`: this server has the older map. */
export function staleError(why: string, map: ClusterMap, behind: boolean): QdfsError {
  return new QdfsError("CONFIGURATION_STALE", why, {
    mapGeneration: map.generation,
    mapVersion: map.version,
    behind,
  } satisfies DetailsOf<"CONFIGURATION_STALE">);
}

/** True if the other side has a newer map. */
export function isStaleMapError(error: unknown): boolean {
  return codeOf(error) === "CONFIGURATION_STALE" && !isBehind(error);
}

/** True if the other side has an older map. */
export function isBehind(error: unknown): boolean {
  return detailsOf(error, "CONFIGURATION_STALE").behind === true;
}
