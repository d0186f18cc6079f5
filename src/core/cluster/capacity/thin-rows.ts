/** Reads from a map which inline content the replicas reduce to one shard each, and with which code (P75). Pure. */

import type { NodeNumber, Path } from "../../base/ids.ts";
import { fileOf, isUpload } from "../../base/register-name.ts";
import { formatMany, formatRoundSize } from "../../base/units.ts";
import type { ClusterMap, Configuration, Policy } from "../../wire/generated/messages.ts";
import { deadOf, placeable } from "../map/standing.ts";
import { ADAPTIVE } from "../quorum/quorum-spec.ts";
import { countDomains, mostReplicasIn, whyCodeDoesNotFit } from "./domains.ts";

type Layout = Pick<ClusterMap, "storage" | "policy" | "nodes">;

/** A shard has a header, so it would not be shorter than tiny content. */
const THIN_BYTES_MIN = 32;
/** Content below the inline limit divided by this stays whole. That is 8 KiB: smaller rows share their pages anyway. */
const INLINE_LIMIT_SHARE = 8;

/**
 * How many pieces give the content in a set of `n` replicas. 1 means whole copies.
 *
 * Thin rows survive the loss of W-1 replicas, as every acknowledged write does, so they are used only if the code of chunks
 * promises no more. k is at most W, so that the replicas which a migration has verified (P65), or which had a write before a
 * snapshot (P39), are enough. Apart from 1, k must depend only on the set: replicas with different maps of one configuration
 * would otherwise make shards that do not fit together. An adaptive quorum would convert all rows with each of its changes.
 */
function piecesWith(map: Layout, n: number, w: number): number {
  const { storage, policy } = map;
  if (!storage?.codesSmallFiles || storage.m >= w || policy.name === ADAPTIVE) return 1;
  const k = Math.min(n - w + 1, w);
  return lostWithDomain(map, n) > n - k ? 1 : k;
}

/** The results of `lostWithDomain`, which every read and put of a small file needs. */
const LOST_WITH_DOMAIN = new WeakMap<Layout, Map<number, number>>();

/**
 * How many of `n` replicas fail with a zone or a host whose loss the stripes survive, such as three of five in one of two zones.
 * A code that does not fit the DataNodes makes no such promise.
 */
function lostWithDomain(map: Layout, n: number): number {
  const compute = (): number => {
    if (!map.storage || whyCodeDoesNotFit(map, map.storage) !== undefined) return 0;
    const most = mostReplicasIn(placeable(map), n);
    return Math.max(...(["zone", "host"] as const).map((domain) => (countDomains(map, domain) > 1 ? most[domain] : 0)));
  };
  return LOST_WITH_DOMAIN.getOrInsertComputed(map, () => new Map()).getOrInsertComputed(n, compute);
}

/** The k of thin rows once the quorum of the policy is in force, or 1 if small files stay whole copies. */
export function thinPiecesOf(map: Layout): number {
  return piecesWith(map, map.policy.n, map.policy.w);
}

/**
 * The most that rows of `rowBytes` grow on a replica when `target` gives them a smaller k. Nobody counts the thin rows, so all
 * are taken to be thin.
 */
export function thickeningBytes(map: Layout, target: Layout, rowBytes: number): number {
  return rowBytes * Math.max(0, thinPiecesOf(map) / thinPiecesOf(target) - 1);
}

/** The k that the rows of a partition should have, or 1. While its replicas change, that is the k of the new set. */
export function thinPiecesIn(map: Layout, { sets }: Configuration): number {
  const set = sets.at(-1);
  return set === undefined ? 1 : piecesWith(map, set.nodes.length, set.w);
}

/** Says which thin rows have too few shards if these DataNodes never return. Empty if there are none. */
export function smallFileLossWithout(map: ClusterMap, lost: readonly NodeNumber[]): string {
  const dead = new Set([...deadOf(map), ...lost]);
  const short = map.partitions.filter(({ sets: [from] }) => {
    if (!from?.nodes.some((node) => lost.includes(node))) return false;
    const k = piecesWith(map, from.nodes.length, from.w);
    return k > 1 && from.nodes.filter((node) => !dead.has(node)).length < k;
  });
  if (short.length === 0) return "";
  const from = formatRoundSize(thinBytesMin(map.policy));
  return `in ${formatMany(short.length, "partition")}, small files from ${from} on have too few shards left, however old they are`;
}

export function thinBytesMin({ inlineLimitBytes }: Policy): number {
  return Math.max(THIN_BYTES_MIN, inlineLimitBytes / INLINE_LIMIT_SHARE);
}

/**
 * Whether a register holds the content of a user's file: the file itself, an archived version, or a part that `isBytesOfPart`.
 * DataNodes read settings, users and the records of uploads from their own disk, so these stay whole.
 */
export function holdsUserContent(register: Path, isBytesOfPart: boolean): boolean {
  return isUpload(register) ? isBytesOfPart : fileOf(register).startsWith("/");
}

/** The place of a replica's shards, of `places`. Undefined if another replica of the set has the same, so that both keep all. */
export function thinPlaceOf(node: NodeNumber, replicas: readonly NodeNumber[], places: number): number | undefined {
  const placeOf = (number: NodeNumber): number => (number - 1) % places;
  return replicas.some((other) => other !== node && placeOf(other) === placeOf(node)) ? undefined : placeOf(node);
}

/** The space that inline content of this size ends up taking on each of its replicas. */
export function inlineBytesPerReplica(map: Layout, sizeBytes: number): number {
  return sizeBytes < thinBytesMin(map.policy) ? sizeBytes : Math.ceil(sizeBytes / thinPiecesOf(map));
}
