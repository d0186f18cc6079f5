/** Decides the next step that brings a chunk to the storage form (copies or shards) that the cluster map asks for. Pure. */

import type { ChunkId, NodeNumber } from "../../core/base/ids.ts";
import { codeFor, isSameCode, shardHoldersOf, shortestDropTimeMs } from "../../core/cluster/capacity/storage.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../core/cluster/map/map.ts";
import type { StripeRow } from "../../core/datanode-ports.ts";
import { roleForChunk } from "../../core/register/holdings.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { NO_HOLDER } from "../../core/wire/stripe.ts";

/** The kinds of step, ordered from the most to the least urgent. */
export const STEPS = ["rebuild", "drop-copy", "move", "check", "code", "restore-copy"] as const;
export type Step = (typeof STEPS)[number];

/** Whether the step waits for a while, because a new chunk may soon be deleted. */
export function isDelayed(step: Step): boolean {
  return step === "code" || step === "check";
}

export interface ChunkState {
  readonly map: ClusterMap;
  readonly self: NodeNumber;
  readonly wallMs: number;
  readonly isUp: (node: NodeNumber) => boolean;
  /** Whether this node's disk is running low on space. */
  readonly isLow: boolean;
}

export interface NextStep {
  readonly step: Step;
  /** The positions in the stripe whose shards the step sends. */
  readonly places: readonly number[];
  /**
   * The nodes that block the step because they are down or full. NO_HOLDER stands for a position that the map has not assigned.
   */
  readonly waitsFor: readonly NodeNumber[];
  /** The time until the step is due, even if no holder blocks it. */
  readonly waitMs: number;
}

/** Returns undefined if the chunk is stored as the map asks, apart from shards that the map has not assigned to a holder. */
export function nextStep(
  situation: ChunkState,
  chunk: ChunkId,
  sizeBytes: number,
  row: StripeRow | undefined,
): NextStep | undefined {
  const { map, self, isUp, isLow, wallMs } = situation;
  const code = codeFor(map, sizeBytes);
  if (row !== undefined && !isSameCode(row.stripe, code)) return { step: "restore-copy", places: [], waitsFor: [], waitMs: 0 };
  if (code === undefined) return undefined;
  const wanted = shardHoldersOf(map, chunkPartitionOf(map, chunk));
  const takesShards = (node: NodeNumber): boolean => isUp(node) && !map.nodes.find(({ number }) => number === node)?.full;
  const replicas = (): readonly NodeNumber[] => replicasOf(configurationOf(map, chunkPartitionOf(map, chunk)));
  if (row === undefined) {
    // Holders with an older map do not ask a joining replica before they delete a shard (P42).
    if (roleForChunk(map, self, chunk) === "joining") return undefined;
    // A full holder is asked, too. It decides itself whether it takes shards that will free space (health/repair-space.ts).
    const holders = wanted.length === 0 ? [NO_HOLDER] : wanted.filter((node) => !isUp(node));
    // Once direct shards have been used, every replica has to say that it has no writer's stripe (P58).
    const silent = map.storage?.directShards === undefined ? [] : replicas().filter((node) => !isUp(node));
    return { step: "code", places: [...wanted.keys()], waitsFor: [...new Set([...holders, ...silent])], waitMs: 0 };
  }

  const { holders } = row.stripe;
  const wantedAt = (place: number): NodeNumber => wanted[place] ?? NO_HOLDER;
  const differing = [...holders.keys()].filter((place) => wantedAt(place) !== NO_HOLDER && wantedAt(place) !== holders[place]);
  if (differing.length > 0) {
    const lacking = differing.filter((place) => !isUp(holders[place] ?? NO_HOLDER));
    const waitsFor = differing.map(wantedAt).filter((node) => !takesShards(node));
    // Reachable shards move all at once. Otherwise two of them could share a failure domain for a long time (P43).
    if (waitsFor.length === 0) return { step: lacking.length > 0 ? "rebuild" : "move", places: differing, waitsFor, waitMs: 0 };
    const places = lacking.filter((place) => takesShards(wantedAt(place)));
    return places.length > 0
      ? { step: "rebuild", places, waitsFor: [], waitMs: 0 }
      : { step: "move", places, waitsFor, waitMs: 0 };
  }
  if (row.stripe.unchecked) {
    const asked = new Set([...holders, ...replicas()]);
    return { step: "check", places: [], waitsFor: [...asked].filter((node) => !isUp(node)), waitMs: 0 };
  }
  if (!row.hasCopy) return undefined;
  const keptMs = isLow ? shortestDropTimeMs(map.storage) : (map.storage?.dropCopiesAfterMs ?? 0);
  // If the wall clock was set back, the size of that jump counts as elapsed time.
  const waitMs = Math.max(0, keptMs - Math.abs(wallMs - row.recordedAtMs));
  return { step: "drop-copy", places: [], waitsFor: wanted.filter((node) => !isUp(node)), waitMs };
}
