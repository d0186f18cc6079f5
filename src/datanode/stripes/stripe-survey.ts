/**
 * The statistics of how this replica's chunks are stored. A survey reads the whole index once, and judges every chunk by the map
 * and the node states of its beginning. A chunk that changes later is subtracted and added again, so the figures stay exact for
 * as long as that map and those states hold.
 */

import { type ChunkId, type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { EMPTY_PLACE } from "../../core/cluster/capacity/storage.ts";
import { chunkPartitionOf, configurationOf, isReplica } from "../../core/cluster/map/map.ts";
import { isGone } from "../../core/cluster/map/standing.ts";
import type { StripeRow } from "../../core/datanode-ports.ts";
import { type ClusterMap, NodeState, type StorageReport } from "../../core/wire/generated/messages.ts";
import { NO_HOLDER } from "../../core/wire/stripe.ts";
import { type ChunkState, type NextStep, nextStep } from "./next-step.ts";

/** What the index says about one chunk. */
export interface IndexedChunk {
  readonly chunk: ChunkId;
  readonly sizeBytes: number;
  readonly recorded: StripeRow | undefined;
}

/** Everything besides the index that decides the next step of a chunk. */
export interface Conditions extends ChunkState {
  /** Whether the disk has enough free space to turn stripes back into whole copies. */
  readonly hasRoomForCopies: boolean;
  /** Equal for two conditions that differ only in their time, or in `isLow`. No figure depends on these. */
  readonly fingerprint: string;
}

export interface Assessment {
  readonly next: NextStep | undefined;
  /** How many more shards the stripe can lose. It is negative if the stripe is unreadable, and undefined if a copy is here. */
  readonly spare: number | undefined;
  /** What blocks the next step, as text. */
  readonly waitsFor: readonly string[];
}

/** Returns undefined if this node is not a replica of the chunk. */
export function assess(conditions: Conditions, { chunk, sizeBytes, recorded }: IndexedChunk): Assessment | undefined {
  const { map, self, isUp, hasRoomForCopies } = conditions;
  if (map.partitions.length === 0 || !isReplica(configurationOf(map, chunkPartitionOf(map, chunk)), self)) return undefined;
  const next = nextStep(conditions, chunk, sizeBytes, recorded);
  const spare = recorded?.hasCopy === false ? recorded.stripe.holders.filter(isUp).length - recorded.stripe.k : undefined;
  const isWhole = spare !== undefined && spare === recorded?.stripe.m;
  if (next?.step === "restore-copy" && isWhole && !hasRoomForCopies) return { next, spare, waitsFor: ["room for copies"] };
  const waitsFor = next?.waitsFor.map((node) => (node === NO_HOLDER ? EMPTY_PLACE : nodeName(node)));
  return { next, spare, waitsFor: waitsFor ?? [] };
}

const NOTHING_COUNTED = {
  copyBytes: 0,
  waitingBytes: 0,
  encodableBytes: 0,
  droppingBytes: 0,
  codedBytes: 0,
  restoringBytes: 0,
  /** Chunks whose stripes have the map's parity, but another number of data shards. */
  widthBytes: 0,
  uncheckedBytes: 0,
  moving: 0,
  incomplete: 0,
  unreadable: 0,
  unanswered: 0,
};

const SAMPLE_MAX = 20;

export interface SurveyFigures
  extends Readonly<typeof NOTHING_COUNTED>,
    Pick<StorageReport, "mapVersion" | "spares" | "waitsFor"> {
  /** Some of the `incomplete` stripes, which have lost a shard or its holder. */
  readonly incompleteSample: readonly ChunkId[];
  /** The DataNodes whose shards were not counted. */
  readonly outOfReach: readonly NodeNumber[];
}

export class StripeSurvey {
  readonly conditions: Conditions;
  readonly #counts = { ...NOTHING_COUNTED };
  /** How many stripes can still lose 0, 1, 2, … shards. */
  readonly #spares: number[] = [];
  /** How many chunks wait for each obstacle. */
  readonly #waitsFor = new Map<string, number>();
  readonly #incompleteSample = new Set<ChunkId>();
  /** Whether the conditions have changed, or the survey has missed a change of the index. Another survey is then needed. */
  isOutdated = false;

  constructor(conditions: Conditions) {
    this.conditions = conditions;
  }

  get figures(): SurveyFigures {
    const levels = this.#spares.findLastIndex((stripes) => stripes > 0) + 1;
    return {
      ...this.#counts,
      incompleteSample: [...this.#incompleteSample],
      outOfReach: this.conditions.map.nodes.flatMap(({ number }) => (this.conditions.isUp(number) ? [] : [number])),
      mapVersion: this.conditions.map.version,
      spares: Array.from({ length: levels }, (_, spare) => this.#spares[spare] ?? 0),
      waitsFor: [...this.#waitsFor]
        .flatMap(([what, chunks]) => (chunks > 0 ? [what] : []))
        .sort()
        .join(", "),
    };
  }

  /** Adds a chunk to the figures, or subtracts it. */
  count(indexed: IndexedChunk, sign: 1 | -1, assessment = assess(this.conditions, indexed)): void {
    if (assessment === undefined) return;
    const { next, spare, waitsFor } = assessment;
    const { sizeBytes, recorded } = indexed;
    const add = (field: keyof typeof NOTHING_COUNTED, amount: number): void => {
      this.#counts[field] = this.#sum(this.#counts[field], sign * amount);
    };
    for (const what of waitsFor) this.#waitsFor.set(what, this.#sum(this.#waitsFor.get(what), sign));
    if (next?.step === "move" || next?.step === "rebuild") add("moving", 1);
    if (recorded?.stripe.holders.some((node) => !isPresent(this.conditions.map, node)))
      this.#countIncomplete(indexed.chunk, sign);
    if (recorded?.stripe.unchecked) add("uncheckedBytes", sizeBytes);
    if (recorded === undefined || spare === undefined) {
      add("copyBytes", sizeBytes);
      if (next !== undefined) add("waitingBytes", sizeBytes);
      if (next?.step === "code" && waitsFor.length === 0) add("encodableBytes", sizeBytes);
      if (next?.step === "drop-copy" && waitsFor.length === 0) add("droppingBytes", sizeBytes);
      return;
    }
    add("codedBytes", sizeBytes);
    if (next?.step === "recode" && recorded.stripe.m === this.conditions.map.storage?.m) add("widthBytes", sizeBytes);
    else if (next?.step === "recode" || next?.step === "restore-copy") add("restoringBytes", sizeBytes);
    if (spare >= 0) this.#spares[spare] = this.#sum(this.#spares[spare], sign);
    else add("unreadable", 1);
    if (spare < 0 && isReadableByMap(recorded, this.conditions)) add("unanswered", 1);
  }

  #countIncomplete(chunk: ChunkId, sign: 1 | -1): void {
    this.#counts.incomplete = this.#sum(this.#counts.incomplete, sign);
    if (sign < 0) this.#incompleteSample.delete(chunk);
    else if (this.#incompleteSample.size < SAMPLE_MAX) this.#incompleteSample.add(chunk);
  }

  /** A sum below zero shows that a row has changed without a commit, which means that it was damaged. */
  #sum(before: number | undefined, change: number): number {
    const sum = (before ?? 0) + change;
    this.isOutdated ||= sum < 0;
    return Math.max(0, sum);
  }
}

function isPresent({ nodes }: ClusterMap, holder: NodeNumber): boolean {
  return nodes.some((node) => node.number === holder && !(isGone(node) && node.state === NodeState.DOWN));
}

/** Whether k holders still send heartbeats. Under load, a holder may be slow to answer although nothing is wrong with it. */
function isReadableByMap({ stripe }: StripeRow, { map, isUp }: ChunkState): boolean {
  const isHeard = (node: NodeNumber): boolean =>
    map.nodes.some(({ number, state }) => number === node && state !== NodeState.DOWN);
  return stripe.holders.filter((node) => isUp(node) || isHeard(node)).length >= stripe.k;
}
