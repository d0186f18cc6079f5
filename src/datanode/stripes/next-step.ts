/** What a replica should do next with a chunk, so that it is stored as the map wants. Pure. */

import type { ChunkId, NodeNumber } from "../../base/ids.ts";
import { chunkPartitionOf } from "../../cluster/map.ts";
import { codeFor, isSameCode, shardHoldersOf } from "../../cluster/storage.ts";
import type { StripeRow } from "../../datanode-ports.ts";
import { roleForChunk } from "../../register/holdings.ts";
import type { ClusterMap } from "../../wire/messages.ts";
import { NO_HOLDER } from "../../wire/stripe.ts";

/** The most urgent first. */
export const STEPS = ["rebuild", "drop-copy", "move", "code", "restore-copy"] as const;
export type Step = (typeof STEPS)[number];

export interface Situation {
  readonly map: ClusterMap;
  readonly self: NodeNumber;
  readonly wallMs: number;
  readonly isUp: (node: NodeNumber) => boolean;
}

export interface NextStep {
  readonly step: Step;
  /** The places that get a shard. */
  readonly places: readonly number[];
  /** The holders that it needs and that are away or full; NO_HOLDER for a place that the map leaves empty. */
  readonly waitsFor: readonly NodeNumber[];
  /** How long it has to wait in any case. */
  readonly waitMs: number;
}

/** Undefined: the chunk is stored as it should be, as far as the map has holders. */
export function nextStep(
  situation: Situation,
  chunk: ChunkId,
  sizeBytes: number,
  row: StripeRow | undefined,
): NextStep | undefined {
  const { map, self, isUp, wallMs } = situation;
  const code = codeFor(map, sizeBytes);
  if (row !== undefined && !isSameCode(row.stripe, code)) return { step: "restore-copy", places: [], waitsFor: [], waitMs: 0 };
  if (code === undefined) return undefined;
  const wanted = shardHoldersOf(map, chunkPartitionOf(map, chunk));
  const takesShards = (node: NodeNumber): boolean => isUp(node) && !map.nodes.find(({ number }) => number === node)?.full;
  if (row === undefined) {
    // Holders with an older map do not ask a joining replica before they delete a shard (P42).
    if (roleForChunk(map, self, chunk) === "joining") return undefined;
    const waitsFor = wanted.length === 0 ? [NO_HOLDER] : wanted.filter((node) => !takesShards(node));
    return { step: "code", places: [...wanted.keys()], waitsFor, waitMs: 0 };
  }

  const { holders } = row.stripe;
  const wantedAt = (place: number): NodeNumber => wanted[place] ?? NO_HOLDER;
  const differing = [...holders.keys()].filter((place) => wantedAt(place) !== NO_HOLDER && wantedAt(place) !== holders[place]);
  if (differing.length > 0) {
    const lacking = differing.filter((place) => !isUp(holders[place] ?? NO_HOLDER));
    const waitsFor = differing.map(wantedAt).filter((node) => !takesShards(node));
    // Shards that are within reach move all at once. Otherwise two of them could share a domain for long (P43).
    if (waitsFor.length === 0) return { step: lacking.length > 0 ? "rebuild" : "move", places: differing, waitsFor, waitMs: 0 };
    const places = lacking.filter((place) => takesShards(wantedAt(place)));
    return places.length > 0
      ? { step: "rebuild", places, waitsFor: [], waitMs: 0 }
      : { step: "move", places, waitsFor, waitMs: 0 };
  }
  if (!row.hasCopy) return undefined;
  // If the clock was set back, the time since then counts.
  const waitMs = Math.max(0, (map.storage?.dropCopiesAfterMs ?? 0) - Math.abs(wallMs - row.recordedAtMs));
  return { step: "drop-copy", places: [], waitsFor: wanted.filter((node) => !isUp(node)), waitMs };
}
