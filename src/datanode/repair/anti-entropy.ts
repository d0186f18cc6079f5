/**
 * Anti-entropy: this node compares its data with each peer that it shares partitions with, and repairs what is missing here
 * (anti-entropy-repair.ts). After a start it does so quickly, then slowly for ever. A peer that came to share partitions through
 * a later change is compared slowly from the beginning, because the migration has just copied that data (partition-migration.ts).
 * Anti-entropy finds what the change logs cannot show: rows that the disk lost, and the bytes of earlier versions and chunks that
 * this node missed while it was slow or away.
 *
 * The comparison goes through all names in order. The peer sends a digest of its next COMPARE_PAGE files. If ours over the same
 * range of names differs, the range is compared again in COMPARE_FAN_OUT parts, and so on down to single files. Equal data costs
 * about 50 bytes per COMPARE_PAGE files. A difference costs log16(4096) answers of about sixteen ranges. Only the differences of
 * one page are kept in memory. Chunks are compared in the same way.
 *
 * Both sides read while others write, so differences are checked again after COMPARE_AGAIN_MS. By then this node has the peer's
 * value or a newer one, or the value is really missing. If a chosen value is missing although this node has read the peer's log
 * past it, this disk has lost it. That should never happen, so it raises an alarm, even if the value was restored. All other
 * differences are data that a slow or absent replica lacks.
 *
 * The position is kept for each peer, so an interrupted comparison continues where it stopped. After a restart everything is
 * compared again, because the restart itself may have lost data.
 *
 * On an idle store, the slow comparison runs faster, but only in the daily maintenance (daily-maintenance.ts). It rests after one
 * whole round with all peers, or after as many names as the steady rate covers in a day.
 *
 * The slow comparison takes hours or days, so urgent ones interrupt it: the first one after a start, if its peer did not answer
 * at once, and a quick comparison of the chunks alone, if this node may have missed some (missed-chunks.ts). Items with an
 * alarm are also compared again, so that the alarm ends soon after their repair, and so are items whose repair has failed.
 *
 * A file is compared by its ballot, its head and which inline bytes are there, and a chunk by its row. The bytes themselves are
 * the scrub's task. The quick comparison covers up to 20,000 files a second. The slow one uses small ranges, so that an idle
 * cluster has no bursts of CPU time. A failed repair is retried up to ten times, and then with each whole comparison.
 */

import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { DAY_MS } from "../../core/base/units.ts";
import { nodeOf } from "../../core/cluster/map/map.ts";
import type { NodeStore } from "../../core/datanode-ports.ts";
import { CONTROL_CALL_MS, MIB } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { ABSENT, ballotIn } from "../../core/register/ballot.ts";
import type { Compared, HeldRange } from "../../core/wire/generated/messages.ts";
import { parseRowName } from "../../core/wire/owned-chunk.ts";
import { RateLimit } from "../../core/workers/rate-limit.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";
import type { Alarms } from "../health/alarms.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import type { AntiEntropyRepair, Comparison, RepairOutcome } from "../reconciler/anti-entropy-repair.ts";
import { Findings } from "./anti-entropy-findings.ts";
import type { MissedChunks } from "./missed-chunks.ts";
import type { Range, RangeDigests } from "./range-digests.ts";

/** Files or chunks in the ranges that are compared first, and the number of parts that a differing range is split into. */
export const COMPARE_PAGE = 4_096;
export const COMPARE_FAN_OUT = 16;
/** Names per second that a DataNode compares: RETURN once with its peers after a restart, then STEADY while it is in use. */
const COMPARE_RETURN_PER_SEC = 20_000;
export const COMPARE_STEADY_PER_SEC = 25;
/** The rate on an idle store, and the most names of one maintenance run. */
const COMPARE_IDLE_PER_SEC = 500;
const COMPARE_DAILY_NAMES = (COMPARE_STEADY_PER_SEC * DAY_MS) / 1000;
/** The share of the RETURN rate while clients are active. The STEADY rate is so low that clients do not notice it. */
const COMPARE_BUSY_SHARE = 1 / 40;
/** At the STEADY rate, a question covers only this many names, because a whole page would cause a burst of CPU time. */
const COMPARE_STEADY_NAMES = 256;
/** A difference is checked again after this long, because the file may just have been written. */
export const COMPARE_AGAIN_MS = 2_000;
/** Differences examined at a time, and bytes per second that are fetched to repair them. */
const COMPARE_REPAIRS_IN_FLIGHT = 8;
const COMPARE_BYTES_PER_SEC = 32 * MIB;
/** Pause between two comparisons with all peers, and before an interrupted comparison continues. */
export const COMPARE_PAUSE_MS = 30_000;
const COMPARE_RETRY_MS = 5_000;
/** While the cluster rests, a comparison with all peers begins at most this often. */
const COMPARE_RESTING_MS = 300_000;
/** Damaged items that are compared again ahead of their turn. The alarms of further ones end with a whole comparison. */
const RECHECKED_MAX = 64;
/** How many failed repairs are retried ahead of their turn, and how often. The others wait for the next whole comparison. */
const RETRIED_MAX = 1_024;
export const REPAIR_RETRIES_MAX = 10;

export interface AntiEntropyParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly maps: Pick<AdoptedMap, "map" | "self">;
  readonly peers: Pick<Peers, "call">;
  readonly ranges: RangeDigests;
  readonly repair: Pick<AntiEntropyRepair, "file" | "chunk">;
  readonly missedChunks: Pick<MissedChunks, "take">;
  readonly alarms: Alarms;
  readonly workers: Workers;
}

/** The position of a comparison with a peer. Files come first, then chunks; everything up to `after` is done. */
interface Position {
  chunks: boolean;
  after: string;
}

/** A file or chunk that the peer holds and this node lacks, or holds differently. */
interface Difference {
  readonly range: HeldRange;
  /** The range in which the peer holds only this name. */
  readonly within: Range;
  /** Whether this node has read the peer's change log past this entry, so that it should already hold the value. */
  readonly followed: boolean;
  /** How often its repair has failed. */
  readonly failures: number;
}

export class AntiEntropy {
  readonly #parts: AntiEntropyParts;
  readonly #runtime: Runtime;
  readonly #positions = new Map<NodeNumber, Position>();
  /**
   * Peers that this node shared data with when it started, and has not compared with since. Data may have changed or been lost in
   * the meantime.
   */
  readonly #returnedTo = new Set<NodeNumber>();
  /** The unfinished quick comparisons of chunks alone. */
  readonly #chunkPositions = new Map<NodeNumber, Position>();
  /** Where the items with an alarm were found, by their description. */
  readonly #damaged = new Map<string, { readonly peer: NodeNumber; readonly within: Range }>();
  /** The differences whose repair has failed, by name. Both sides may change meanwhile, so they are compared again first. */
  readonly #failed = new Map<string, { readonly peer: NodeNumber; readonly difference: Difference }>();
  /** The monotonic time from which urgent comparisons may interrupt the slow one again. */
  #urgentAtMs = 0;
  readonly #quick: RateLimit;
  readonly #slow: RateLimit;
  readonly #bytes: RateLimit;
  readonly findings: Findings;
  readonly worker: Worker;
  /** Whether a comparison of the last round failed, so that the next round begins sooner. */
  #wasInterrupted = false;
  /** When the last round began, monotonic. */
  #beganMs = Number.NEGATIVE_INFINITY;
  /** The unfinished round: the maintenance run in which it began, and the peers that it has dealt with. */
  #current: { readonly day: number; readonly peers: Set<NodeNumber> } | undefined;
  /** The last maintenance run, and the count of compared names at which its work is done. */
  #maintenance = { number: Number.NaN, doneAt: 0 };

  constructor(parts: AntiEntropyParts) {
    this.#parts = parts;
    const { runtime } = parts;
    this.#runtime = runtime;
    this.worker = parts.workers.add({
      name: "anti-entropy",
      unit: "names",
      step: () => this.#round(),
      intervalMs: () => (this.#wasInterrupted ? COMPARE_RETRY_MS : COMPARE_PAUSE_MS) * (0.5 + runtime.random.unit()),
      busyShare: () => COMPARE_BUSY_SHARE,
    });
    this.#quick = new RateLimit(this.worker, COMPARE_RETURN_PER_SEC);
    this.#slow = new RateLimit(this.worker, COMPARE_IDLE_PER_SEC, () =>
      parts.workers.maintenance.isIdle && !this.worker.hasClients ? 1 : COMPARE_STEADY_PER_SEC / COMPARE_IDLE_PER_SEC,
    );
    this.#bytes = new RateLimit(this.worker, COMPARE_BYTES_PER_SEC, () => 1); // repairs do not yield to clients
    this.findings = new Findings(runtime.log, parts.alarms);
  }

  /** Begins the first round of comparisons. Call this once. */
  begin(): void {
    if (this.worker.isStopped) return;
    const { store, maps, ranges } = this.#parts;
    for (const { number } of store.sequence === 0 ? [] : maps.map.nodes)
      if (number !== maps.self && ranges.sharesWith(number)) this.#returnedTo.add(number);
    this.worker.wake();
  }

  /**
   * Compares everything with one peer, beginning where the last comparison was interrupted. It ends early if the disk may sleep.
   * @throws QdfsError if it is interrupted again
   */
  async with(peer: NodeNumber): Promise<void> {
    const position = this.#positions.get(peer) ?? { chunks: false, after: "" };
    this.#positions.set(peer, position);
    if (!(await this.#compare(peer, position, this.#returnedTo.has(peer)))) return;
    this.#positions.delete(peer);
    this.#returnedTo.delete(peer);
  }

  /** Compares from `position` on, and advances it. True if it has reached the end. @throws QdfsError if it is interrupted */
  async #compare(peer: NodeNumber, position: Position, isQuick: boolean): Promise<boolean> {
    const rate = isQuick ? this.#quick : this.#slow;
    const comparison = this.#newComparison(peer);
    while (!this.worker.isStopped) {
      if (!isQuick) await this.#compareUrgent();
      if (!isQuick && this.#mayRest()) return false;
      const through = isQuick ? "" : await this.#parts.ranges.nameAhead(position, COMPARE_STEADY_NAMES);
      const { ranges, end } = await this.#ask(peer, { ...position, through }, COMPARE_PAGE);
      for (const range of ranges) {
        const found = await this.#differences(peer, { ...position, through: range.through }, range, COMPARE_PAGE);
        if (found.length > 0) await this.#repairAll(peer, found, comparison);
        if (this.worker.isStopped) return false;
        this.findings.compared += range.count;
        position.after = range.through;
        this.worker.advance(range.count);
        await rate.spend(range.count);
        if (this.worker.isStopped) return false;
      }
      if (!end || through !== "") continue;
      position.after = "";
      if (position.chunks) break;
      position.chunks = true;
    }
    return !this.worker.isStopped;
  }

  /** Whether the store is idle, and the work of the last maintenance run is done. */
  #mayRest(): boolean {
    const { number, isIdle } = this.#parts.workers.maintenance;
    if (number !== this.#maintenance.number) this.#maintenance = { number, doneAt: this.findings.compared + COMPARE_DAILY_NAMES };
    return isIdle && this.findings.compared >= this.#maintenance.doneAt;
  }

  /** Whether a whole round has run recently during the present rest of the cluster, in which no file changes (P71). */
  #hasComparedAtRest(): boolean {
    const { clock, rest } = this.#runtime;
    if (this.#current !== undefined || this.#wasInterrupted || !rest.hasRestedSince(this.#beganMs)) return false;
    return clock.monotonicMs() - this.#beganMs < COMPARE_RESTING_MS;
  }

  /** Runs the quick comparisons that are due. */
  async #compareUrgent(): Promise<void> {
    const { clock } = this.#runtime;
    if (clock.monotonicMs() < this.#urgentAtMs) return;
    if (this.#parts.missedChunks.take())
      for (const peer of this.#peers()) this.#chunkPositions.set(peer, { chunks: true, after: "" });
    for (const [name, { peer }] of this.#failed) if (!this.#parts.ranges.sharesWith(peer)) this.#failed.delete(name);
    if (this.#returnedTo.size + this.#chunkPositions.size + this.#damaged.size + this.#failed.size === 0) return;
    for (const peer of this.#peers()) {
      await this.#attempt(peer, async () => {
        await this.#retryFailed(peer);
        const position = this.#chunkPositions.get(peer);
        if (position !== undefined) await this.#compare(peer, position, true);
        this.#chunkPositions.delete(peer);
        if (this.#returnedTo.has(peer)) await this.with(peer);
        await this.#recheckDamaged(peer);
      });
    }
    this.#urgentAtMs = clock.monotonicMs() + COMPARE_PAUSE_MS;
  }

  /** @throws QdfsError if the peer does not answer; the repairs stay due then */
  async #retryFailed(peer: NodeNumber): Promise<void> {
    const due = [...this.#failed].filter(([, failed]) => failed.peer === peer);
    const found: Difference[] = [];
    for (const [, { difference }] of due) {
      const { within, failures } = difference;
      found.push(...(await this.#differencesInParts(peer, within, 1)).map((one) => ({ ...one, failures })));
    }
    for (const [name] of due) this.#failed.delete(name);
    if (found.length > 0) await this.#repairAll(peer, found, this.#newComparison(peer));
  }

  /** Ends the alarms of the items about which this node and the peer agree now. */
  async #recheckDamaged(peer: NodeNumber): Promise<void> {
    for (const [what, { peer: foundWith, within }] of this.#damaged) {
      if (foundWith !== peer || this.worker.isStopped) continue;
      const { ranges, end } = await this.#ask(peer, within, COMPARE_PAGE);
      const [range, further] = ranges;
      if (!end || range === undefined || further !== undefined) continue;
      if (!(await this.#parts.ranges.sum(peer, within, range.count)).equals(range)) continue;
      this.#damaged.delete(what);
      this.findings.agrees(what);
    }
  }

  async #round(): Promise<void> {
    if (this.#mayRest() || this.#hasComparedAtRest()) return await this.#compareUrgent();
    if (this.#current === undefined) {
      this.#wasInterrupted = false;
      this.#beganMs = this.#runtime.clock.monotonicMs();
    }
    this.#current ??= { day: this.#maintenance.number, peers: new Set() };
    const { day, peers } = this.#current;
    for (const peer of this.#peers()) {
      if (peers.has(peer)) continue;
      if (!(await this.#attempt(peer, () => this.with(peer)))) this.#wasInterrupted = true;
      else if (this.#positions.has(peer)) return; // the round continues when the disk wakes
      peers.add(peer);
    }
    this.#current = undefined;
    if (this.#wasInterrupted) return;
    this.findings.roundEnded();
    if (day === this.#maintenance.number) this.#maintenance.doneAt = 0;
  }

  /** The peers that share a partition with this node. */
  *#peers(): Generator<NodeNumber, undefined> {
    const { maps, ranges } = this.#parts;
    for (const { number } of maps.map.nodes)
      if (!this.worker.isStopped && number !== maps.self && ranges.sharesWith(number)) yield number;
  }

  /** Returns false if the comparison was interrupted. */
  async #attempt(peer: NodeNumber, compare: () => Promise<void>): Promise<boolean> {
    try {
      await compare();
      return true;
    } catch (error) {
      this.worker.recordOrThrow(error);
      this.#runtime.log.debug("comparison interrupted", { with: nodeName(peer), why: messageOf(error) });
      return false;
    }
  }

  async #ask(peer: NodeNumber, range: Range, size: number): Promise<Compared> {
    const { maps, peers } = this.#parts;
    const { generation, version } = maps.map;
    const request = { compare: { node: maps.self, generation, version, ...range, size } };
    const { compared } = await peers.call(peer, 0, request, CONTROL_CALL_MS);
    if (!compared || (compared.ranges.length === 0 && !compared.end))
      throw new QdfsError("BAD_REQUEST", `${nodeName(peer)} sent an empty answer to a comparison`);
    return compared;
  }

  /** The names in a range that differ from the peer's. `size`: the range size that was asked for. */
  async #differences(peer: NodeNumber, within: Range, range: HeldRange, size: number): Promise<readonly Difference[]> {
    const own = await this.#parts.ranges.sum(peer, within, range.count);
    if (own.equals(range)) return [];
    if (size === 1) return range.count === 0 ? [] : [this.#difference(peer, within, range)];
    return await this.#differencesInParts(peer, within, Math.max(1, Math.floor(size / COMPARE_FAN_OUT)));
  }

  /** Asks the peer for a range in parts of `parts` names each, and returns the names that differ. */
  async #differencesInParts(peer: NodeNumber, within: Range, parts: number): Promise<readonly Difference[]> {
    const found: Difference[] = [];
    let after = within.after;
    for (let end = false; !end && !this.worker.isStopped;) {
      const compared = await this.#ask(peer, { ...within, after }, parts);
      for (const part of compared.ranges) {
        found.push(...(await this.#differences(peer, { ...within, after, through: part.through }, part, parts)));
        after = part.through;
      }
      end = compared.end;
    }
    return found;
  }

  #difference(peer: NodeNumber, within: Range, range: HeldRange): Difference {
    const { store, maps } = this.#parts;
    const cursor = store.cursor(nodeOf(maps.map, peer).diskId);
    return { range, within, followed: (range.sequence ?? 0) <= cursor, failures: 0 };
  }

  #newComparison(peer: NodeNumber): Comparison {
    const fetched = (outcome: RepairOutcome): Promise<void> => {
      this.findings.found(outcome, peer);
      return this.#bytes.spend(outcome.sizeBytes);
    };
    return { worker: this.worker, largeFiles: new Map(), fetched };
  }

  async #repairAll(peer: NodeNumber, found: readonly Difference[], comparison: Comparison): Promise<void> {
    await this.worker.pause(COMPARE_AGAIN_MS);
    await forEachConcurrently(found, COMPARE_REPAIRS_IN_FLIGHT, async (one) => {
      if (this.worker.isStopped) return;
      try {
        const repaired = await this.worker.slice.run(() => this.#repairOne(peer, one, comparison));
        if (repaired.kind === "damaged" && this.#damaged.size < RECHECKED_MAX)
          this.#damaged.set(repaired.what, { peer, within: one.within });
        await comparison.fetched(repaired);
      } catch (error) {
        this.worker.recordOrThrow(error);
        this.findings.failed(one.range.through, messageOf(error));
        if (one.failures < REPAIR_RETRIES_MAX && this.#failed.size < RETRIED_MAX)
          this.#failed.set(one.range.through, { peer, difference: { ...one, failures: one.failures + 1 } });
      }
    });
  }

  #repairOne(peer: NodeNumber, { range, within, followed }: Difference, comparison: Comparison): Promise<RepairOutcome> {
    const { repair } = this.#parts;
    const { through, ballot, chosen = false, owner = "", checksum = "" } = range;
    if (within.chunks) return repair.chunk({ chunk: parseRowName(through).chunk, peer, owner, checksum }, comparison);
    return repair.file({ path: through, peer, ballot: ballotIn(ballot ?? ABSENT), chosen, followed });
  }
}
