/** Decides the next step that brings a chunk to the storage form (copies or shards) that the cluster map asks for. Pure. */

import type { ChunkId, NodeNumber } from "../../core/base/ids.ts";
import { codeAmong } from "../../core/cluster/capacity/narrow-code.ts";
import { type Code, codeFor, isSameCode, shardHoldersOf, shortestDropTimeMs } from "../../core/cluster/capacity/storage.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../core/cluster/map/map.ts";
import { standingOf } from "../../core/cluster/map/standing.ts";
import type { StripeRow } from "../../core/datanode-ports.ts";
import { roleForChunk } from "../../core/register/holdings.ts";
import { type ClusterMap, Standing } from "../../core/wire/generated/messages.ts";
import { NO_HOLDER } from "../../core/wire/stripe.ts";

/** The kinds of step, ordered from the most to the least urgent. */
export const STEPS = ["rebuild", "drop-copy", "move", "check", "code", "recode", "restore-copy"] as const;
export type Step = (typeof STEPS)[number];

/** Whether the step waits for a while, because a new chunk may soon be deleted. */
export function isDelayed(step: Step): boolean {
  return step === "code" || step === "check";
}

/** Whether the step makes a new stripe. */
export function encodes(step: Step): boolean {
  return step === "code" || step === "recode";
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
  /** The positions among the map's holders to which the step sends shards. A new stripe has exactly these holders. */
  readonly places: readonly number[];
  /**
   * The nodes that block the step because they are down or full. NO_HOLDER stands for a position that the map has not assigned.
   */
  readonly waitsFor: readonly NodeNumber[];
  /** The time until the step is due, even if no holder blocks it. */
  readonly waitMs: number;
}

const RESTORE_COPY: NextStep = { step: "restore-copy", places: [], waitsFor: [], waitMs: 0 };

/** Returns undefined if the chunk is stored as the map asks, apart from shards that the map has not assigned to a holder. */
export function nextStep(
  situation: ChunkState,
  chunk: ChunkId,
  sizeBytes: number,
  row: StripeRow | undefined,
): NextStep | undefined {
  const { map, isUp, isLow, wallMs } = situation;
  const code = codeFor(map, sizeBytes);
  if (code === undefined) return row && RESTORE_COPY;
  if (row === undefined) return encoding(situation, chunk, "code");
  if (!isSameCode(row.stripe, code)) return row.hasCopy ? RESTORE_COPY : recoding(situation, chunk, row.stripe.holders, code);

  const wanted = shardHoldersOf(map, chunkPartitionOf(map, chunk));
  const { holders } = row.stripe;
  const wantedAt = (place: number): NodeNumber => wanted[place] ?? NO_HOLDER;
  const differing = [...holders.keys()].filter((place) => wantedAt(place) !== NO_HOLDER && wantedAt(place) !== holders[place]);
  if (differing.length > 0) {
    const lacking = differing.filter((place) => !isUp(holders[place] ?? NO_HOLDER));
    const waitsFor = differing.map(wantedAt).filter((node) => !takesShards(situation, node));
    // Reachable shards move all at once. Otherwise two of them could share a failure domain for a long time (P43).
    if (waitsFor.length === 0) return { step: lacking.length > 0 ? "rebuild" : "move", places: differing, waitsFor, waitMs: 0 };
    const places = lacking.filter((place) => takesShards(situation, wantedAt(place)));
    return places.length > 0
      ? { step: "rebuild", places, waitsFor: [], waitMs: 0 }
      : { step: "move", places, waitsFor, waitMs: 0 };
  }
  if (row.stripe.unchecked) {
    const asked = new Set([...holders, ...replicasFor(map, chunk)]);
    return { step: "check", places: [], waitsFor: [...asked].filter((node) => !isUp(node)), waitMs: 0 };
  }
  if (!row.hasCopy) return undefined;
  const keptMs = isLow ? shortestDropTimeMs(map.storage) : (map.storage?.dropCopiesAfterMs ?? 0);
  // If the wall clock was set back, the size of that jump counts as elapsed time.
  const waitMs = Math.max(0, keptMs - Math.abs(wallMs - row.recordedAtMs));
  return { step: "drop-copy", places: [], waitsFor: wanted.filter((node) => !isUp(node)), waitMs };
}

/** The step that makes a stripe with the map's code (P40). Undefined for a joining replica, which holders may not ask (P42). */
function encoding(situation: ChunkState, chunk: ChunkId, step: "code" | "recode"): NextStep | undefined {
  const { map, self, isUp } = situation;
  if (roleForChunk(map, self, chunk) === "joining") return undefined;
  const wanted = shardHoldersOf(map, chunkPartitionOf(map, chunk));
  // A full holder decides itself whether it takes shards that will free the space of copies (health/repair-space.ts).
  const isReady = (node: NodeNumber): boolean => (step === "code" ? isUp(node) : takesShards(situation, node));
  const holders = wanted.length === 0 ? [NO_HOLDER] : wanted.filter((node) => !isReady(node));
  // Once direct shards have been used, every replica has to say that it has no writer's stripe (P58).
  const silent = map.storage?.directShards === undefined ? [] : replicasFor(map, chunk).filter((node) => !isUp(node));
  return { step, places: [...wanted.keys()], waitsFor: [...new Set([...holders, ...silent])], waitMs: 0 };
}

/**
 * The step for a stripe of another code than the map's (P78). It waits for all of the map's holders, unless it has lost a shard
 * or one of its holders leaves. It then becomes a narrow stripe at the others, or a copy if they are too few.
 */
function recoding(situation: ChunkState, chunk: ChunkId, holders: readonly NodeNumber[], code: Code): NextStep | undefined {
  const { map } = situation;
  const next = encoding(situation, chunk, "recode");
  const stays = (holder: NodeNumber): boolean =>
    map.nodes.some((node) => node.number === holder && standingOf(node) === Standing.MEMBER);
  if (next === undefined || next.waitsFor.length === 0 || holders.every(stays)) return next;
  const wanted = shardHoldersOf(map, chunkPartitionOf(map, chunk));
  const places = wanted.flatMap((node, place) => (stays(node) && takesShards(situation, node) ? [place] : []));
  const narrow = codeAmong(places.length, code.m, map.policy);
  return narrow !== undefined && narrow.k < code.k ? { ...next, places, waitsFor: [] } : RESTORE_COPY;
}

function takesShards({ map, isUp }: ChunkState, node: NodeNumber): boolean {
  return isUp(node) && !map.nodes.find(({ number }) => number === node)?.full;
}

function replicasFor(map: ClusterMap, chunk: ChunkId): readonly NodeNumber[] {
  return replicasOf(configurationOf(map, chunkPartitionOf(map, chunk)));
}
