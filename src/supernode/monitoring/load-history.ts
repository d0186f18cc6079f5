/**
 * How many reads and changes there were, and how long they took, in the last 15 minutes and in the last 24 hours. Kept in memory
 * only. A DataNode takes 40 KB, however much it does.
 *
 * Heartbeats bring counts since the start of each DataNode's process. The difference from the previous heartbeat belongs to the
 * current step. When a step ends, only its totals and quantiles are kept.
 */

import type { NodeNumber } from "../../core/base/ids.ts";
import { addCounts, BUCKETS, quantileOf, totalOf } from "../../core/base/metrics/histogram.ts";
import type { Clock } from "../../core/ports.ts";
import type { HeartbeatRequest, HistoryReply, HistoryRequest, Series } from "../../core/wire/generated/messages.ts";

const FINE = { stepMs: 5_000, stepsMax: 180 };
const COARSE = { stepMs: 60_000, stepsMax: 1_440 };
const US_PER_MS = 1_000;
/** The pseudo node number of the time series for the whole cluster. */
const ALL: NodeNumber = 0;

/** Counts by bucket (base/metrics/histogram.ts). */
interface Times {
  readonly reads: Float64Array;
  readonly writes: Float64Array;
}

const noTimes = (): Times => ({ reads: new Float64Array(BUCKETS), writes: new Float64Array(BUCKETS) });

/** One time series at one resolution. */
class Track {
  readonly #current = noTimes();
  readonly #ended: Readonly<Record<Exclude<keyof Series, "node">, Uint32Array>>;

  constructor(stepsMax: number) {
    const values = () => new Uint32Array(stepsMax);
    const quantiles = { readP50Us: values(), readP99Us: values(), writeP50Us: values(), writeP99Us: values() };
    this.#ended = { reads: values(), writes: values(), ...quantiles };
  }

  add({ reads, writes }: Times): void {
    addCounts(this.#current.reads, reads);
    addCounts(this.#current.writes, writes);
  }

  /** Stores the totals and quantiles of the current step at index `at`, and begins the next step. */
  end(at: number): void {
    const { reads, writes } = this.#current;
    const microseconds = (counts: Float64Array, share: number) => Math.ceil(quantileOf(counts, share) * US_PER_MS);
    this.#ended.reads[at] = totalOf(reads);
    this.#ended.writes[at] = totalOf(writes);
    this.#ended.readP50Us[at] = microseconds(reads, 0.5);
    this.#ended.readP99Us[at] = microseconds(reads, 0.99);
    this.#ended.writeP50Us[at] = microseconds(writes, 0.5);
    this.#ended.writeP99Us[at] = microseconds(writes, 0.99);
    reads.fill(0);
    writes.fill(0);
  }

  series(node: NodeNumber, slots: readonly number[]): Series {
    const of = (values: Uint32Array) => slots.map((slot) => values[slot] ?? 0);
    const { reads, writes, readP50Us, readP99Us, writeP50Us, writeP99Us } = this.#ended;
    return {
      node,
      reads: of(reads),
      writes: of(writes),
      readP50Us: of(readP50Us),
      readP99Us: of(readP99Us),
      writeP50Us: of(writeP50Us),
      writeP99Us: of(writeP99Us),
    };
  }
}

/** All time series at one resolution. Steps are numbered from the clock's zero. */
class Steps {
  readonly stepMs: number;
  readonly #stepsMax: number;
  readonly #first: number;
  /** The number of the current step. */
  #present: number;
  readonly #tracks = new Map<NodeNumber, Track>();

  constructor({ stepMs, stepsMax }: typeof FINE, nowMs: number) {
    this.stepMs = stepMs;
    this.#stepsMax = stepsMax;
    this.#first = Math.floor(nowMs / stepMs);
    this.#present = this.#first;
    this.#tracks.set(ALL, new Track(stepsMax));
  }

  advance(nowMs: number): void {
    const present = Math.floor(nowMs / this.stepMs);
    // After a long pause, every slot of the ring buffer is overwritten, but only once.
    for (let step = Math.max(this.#present, present - this.#stepsMax); step < present; step += 1)
      for (const track of this.#tracks.values()) track.end(step % this.#stepsMax);
    this.#present = present;
  }

  add(node: NodeNumber, times: Times): void {
    let track = this.#tracks.get(node);
    if (track === undefined) {
      track = new Track(this.#stepsMax);
      this.#tracks.set(node, track);
    }
    track.add(times);
    this.#tracks.get(ALL)?.add(times);
  }

  forget(node: NodeNumber): void {
    this.#tracks.delete(node);
  }

  /** The last steps that cover this span and have ended. The first one may have begun before this process did. */
  series(spanMs: number, nodes: boolean): readonly Series[] {
    const count = Math.min(Math.ceil(spanMs / this.stepMs), this.#stepsMax, this.#present - this.#first);
    const slots = Array.from({ length: count }, (_, at) => (this.#present - count + at) % this.#stepsMax);
    const wanted = [...this.#tracks].filter(([node]) => nodes || node === ALL);
    return wanted.toSorted(([a], [b]) => a - b).map(([node, track]) => track.series(node, slots));
  }

  /** How long ago the last step ended. */
  sinceMs(nowMs: number): number {
    return nowMs - this.#present * this.stepMs;
  }
}

type Reported = Pick<HeartbeatRequest, "run" | "readTimes" | "writeTimes">;

export class LoadHistory {
  readonly #clock: Clock;
  readonly #fine: Steps;
  readonly #coarse: Steps;
  readonly #last = new Map<NodeNumber, Reported>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#fine = new Steps(FINE, clock.monotonicMs());
    this.#coarse = new Steps(COARSE, clock.monotonicMs());
  }

  heard(node: NodeNumber, { run, readTimes = [], writeTimes = [] }: Reported): void {
    this.#advance();
    const before = this.#last.get(node);
    this.#last.set(node, { run, readTimes, writeTimes });
    if (before === undefined) return; // the first report is only a baseline, as its counts may be of any age
    const known = before.run === run ? before : undefined; // a new process has counted from 0
    const times = { reads: increase(known?.readTimes, readTimes), writes: increase(known?.writeTimes, writeTimes) };
    for (const steps of [this.#fine, this.#coarse]) steps.add(node, times);
  }

  /** Forgets DataNodes that are no longer members. */
  keep(members: ReadonlySet<NodeNumber>): void {
    for (const node of this.#last.keys()) {
      if (members.has(node)) continue;
      this.#last.delete(node);
      for (const steps of [this.#fine, this.#coarse]) steps.forget(node);
    }
  }

  reply({ spanMs, nodes }: HistoryRequest): HistoryReply {
    this.#advance();
    const steps = spanMs <= FINE.stepMs * FINE.stepsMax ? this.#fine : this.#coarse;
    const endMs = Math.round(this.#clock.wallMs() - steps.sinceMs(this.#clock.monotonicMs()));
    return { stepMs: steps.stepMs, endMs, series: steps.series(spanMs, nodes) };
  }

  #advance(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#fine.advance(nowMs);
    this.#coarse.advance(nowMs);
  }
}

/** The increase of each histogram bucket, never negative: heartbeats can arrive out of order. */
function increase(before: readonly number[] = [], after: readonly number[] = []): Float64Array {
  const increased = new Float64Array(BUCKETS);
  for (let bucket = 0; bucket < BUCKETS; bucket += 1)
    increased[bucket] = Math.max(0, (after[bucket] ?? 0) - (before[bucket] ?? 0));
  return increased;
}
