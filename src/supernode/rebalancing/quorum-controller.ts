/**
 * The controller behind `--quorum adaptive`. It watches reads, writes and node states, and moves the cluster to the
 * quorum that fits best (cluster/quorum/adaptive-quorum.ts decides which).
 *
 * It is deliberately slow. A move that only suits the load must save ADAPTIVE_GAIN_MIN for ADAPTIVE_CONFIRM_MS without
 * interruption, and must come ADAPTIVE_DWELL_MS after the last move. The number of moves per hour is limited, too. Only
 * a setting that the present nodes cannot serve is left at once, as far as possible.
 *
 * States: resting → (a lasting reason) → changing → resting. Nothing is decided during a change.
 */

import { sum } from "../../core/base/arithmetic.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { HOUR_MS } from "../../core/base/units.ts";
import { isOpen } from "../../core/cluster/accounts.ts";
import { distinctSets } from "../../core/cluster/map/replica-sets.ts";
import { upIn } from "../../core/cluster/map/up-nodes.ts";
import {
  ADAPTIVE_CALM_MS,
  ADAPTIVE_DWELL_MS,
  costMs,
  type Load,
  type QuorumSize,
  safeQuorums,
} from "../../core/cluster/quorum/adaptive-quorum.ts";
import { isInForce } from "../../core/cluster/quorum/quorum-in-force.ts";
import { ADAPTIVE } from "../../core/cluster/quorum/quorum-spec.ts";
import type { Runtime } from "../../core/ports.ts";
import type { QuorumChangeEnd, QuorumChanger } from "../../core/supernode-ports.ts";
import type { AdaptiveStatus, ClusterMap, HeartbeatRequest } from "../../core/wire/generated/messages.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";

/** How often the controller checks the load, and the half-life of the shares of reads and writes that it uses. */
const ADAPTIVE_REVIEW_MS = 1_000;
const ADAPTIVE_MIX_HALF_LIFE_MS = 10_000;
/** Decayed count of operations below which the mix says nothing. */
const ADAPTIVE_OPERATIONS_MIN = 100;
/** A move must save at least this share of the current cost of an operation. */
const ADAPTIVE_GAIN_MIN = 0.05;
/** The saving must last for this long without interruption. */
export const ADAPTIVE_CONFIRM_MS = 5_000;
/** Moves per hour, and how many of them are reserved for failures of nodes. */
export const ADAPTIVE_MOVES_PER_HOUR_MAX = 12;
export const ADAPTIVE_MOVES_RESERVED = 4;

/** The controller's view of the cluster. */
export interface WatchedCluster {
  map(): ClusterMap;
  /** The latest heartbeat of a node; undefined: none yet. */
  heartbeat(number: NodeNumber): HeartbeatRequest | undefined;
}

/** How fast the controller reacts. Defaults: ADAPTIVE_CALM_MS and ADAPTIVE_DWELL_MS. */
export interface AdaptivePace {
  /** How long every replica must have been up before a setting that needs all of them is entered. */
  readonly calmMs?: number | undefined;
  /** Pause between a move or attempt and the next move that only suits the load. */
  readonly dwellMs?: number | undefined;
}

interface Wish {
  readonly to: QuorumSize;
  readonly reason: string;
  /** True if the change is required, because the current quorum cannot be served or is not safe. */
  readonly forced: boolean;
}

export class QuorumController {
  readonly #runtime: Runtime;
  readonly #watched: WatchedCluster;
  readonly #changer: QuorumChanger;
  readonly #calmMs: number;
  readonly #dwellMs: number;
  /** The counts of each node at the last review. */
  readonly #counted = new Map<NodeNumber, { readonly reads: number; readonly writes: number }>();
  #reads = 0;
  #writes = 0;
  #lastReviewMs: number;
  /** When a replica was last seen away. The start of this process counts, too, because nothing is known of the time before. */
  #troubledAtMs: number;
  #wish: Wish | undefined;
  #wishedSinceMs = 0;
  #reason = "nothing measured yet";
  #changing = false;
  /** No move before this time. */
  #restUntilMs = 0;
  #movedAtMs: number[] = [];
  #moves = 0;
  #failed = 0;
  readonly #worker: Worker;

  constructor(workers: Workers, watched: WatchedCluster, changer: QuorumChanger, { calmMs, dwellMs }: AdaptivePace = {}) {
    this.#calmMs = calmMs ?? ADAPTIVE_CALM_MS;
    this.#dwellMs = dwellMs ?? ADAPTIVE_DWELL_MS;
    this.#worker = workers.add({
      name: "adaptive-quorum",
      unit: "moves",
      step: () => this.#review(),
      intervalMs: () => ADAPTIVE_REVIEW_MS,
    });
    this.#runtime = this.#worker.runtime;
    this.#watched = watched;
    this.#changer = changer;
    this.#lastReviewMs = this.#runtime.clock.monotonicMs();
    this.#troubledAtMs = this.#lastReviewMs;
  }

  start(): void {
    this.#worker.start();
  }

  /** The state of the adaptive quorum for `qdfs status`; null if the quorum is fixed. */
  status(): AdaptiveStatus | null {
    if (!this.#isAdaptive()) return null;
    const { w, r } = this.#wish?.to ?? this.#watched.map().policy;
    const { readsPerSec, writesPerSec } = this.#load();
    const counts = { moves: this.#moves, failed: this.#failed };
    return { wantedW: w, wantedR: r, reason: this.#reason, readsPerSec, writesPerSec, ...counts };
  }

  #isAdaptive(): boolean {
    return this.#watched.map().policy.name === ADAPTIVE;
  }

  #review(): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    this.#count(nowMs);
    const map = this.#watched.map();
    if (!this.#isAdaptive()) {
      this.#wish = undefined;
      return;
    }
    if (this.#changing || map.partitions.length === 0) return;
    if (!isInForce(map)) {
      // A previous SuperNode began this change, or an operator made the quorum adaptive during another change. Complete it.
      void this.#finish(map.policy);
      return;
    }
    const before = this.#wish;
    const wish = this.#decide(map, nowMs);
    this.#wish = wish;
    if (wish === undefined) return;
    if (before === undefined || before.to.w !== wish.to.w || before.to.r !== wish.to.r) this.#wishedSinceMs = nowMs;
    if (this.#mayMove(wish, nowMs)) void this.#move(wish, map.policy, nowMs);
  }

  /** Adds the reads and writes since the last review, and decays the earlier counts exponentially. */
  #count(nowMs: number): void {
    const fading = 0.5 ** ((nowMs - this.#lastReviewMs) / ADAPTIVE_MIX_HALF_LIFE_MS);
    this.#lastReviewMs = nowMs;
    this.#reads *= fading;
    this.#writes *= fading;
    const map = this.#watched.map();
    const [reads, writes]: [number[], number[]] = [[], []];
    for (const { number } of map.nodes) {
      const heard = this.#watched.heartbeat(number);
      if (heard === undefined) continue;
      const last = this.#counted.get(number);
      this.#counted.set(number, { reads: heard.reads, writes: heard.writes });
      if (last === undefined) continue; // the period of this first count is unknown
      // A lower count means that the process was restarted.
      reads.push(heard.reads >= last.reads ? heard.reads - last.reads : heard.reads);
      writes.push(heard.writes >= last.writes ? heard.writes - last.writes : heard.writes);
    }
    const totalOf = isOpen(map) ? sum : sumWithoutOutlier;
    this.#reads += totalOf(reads);
    this.#writes += totalOf(writes);
  }

  /** The current request rates. The decayed counts equal those of a steady load over `spanSec`. */
  #load(): Load {
    const spanSec = ADAPTIVE_MIX_HALF_LIFE_MS / Math.LN2 / 1_000;
    return { readsPerSec: this.#reads / spanSec, writesPerSec: this.#writes / spanSec };
  }

  /** The setting to move to, and why; undefined: stay. */
  #decide(map: ClusterMap, nowMs: number): Wish | undefined {
    const { n, w, r } = map.policy;
    const up = upIn(map);
    const sets = distinctSets(map).map(({ nodes }) => nodes.filter((number) => up.has(number)));
    const present = Math.min(...sets.map(({ length }) => length));
    if (present < n) this.#troubledAtMs = nowMs;
    const safe = safeQuorums(n, present, nowMs - this.#troubledAtMs >= this.#calmMs);
    const stays = safe.some((quorum) => quorum.w === w && quorum.r === r);
    if (safe.length === 0) return this.#stay(`${present} of ${n} replicas are up: no quorum can be served`);
    const load = this.#load();
    const enough = this.#reads + this.#writes >= ADAPTIVE_OPERATIONS_MIN;
    const known = enough ? this.#costs(safe, load, sets) : [];
    const best = known[0];
    if (!stays) {
      const middle = safe.find((quorum) => quorum.w < n && quorum.r < n) ?? safe[0];
      const to = best?.to ?? middle;
      const reason = present < n ? `${present} of ${n} replicas are up` : "a replica was down recently";
      return to === undefined ? undefined : this.#want({ to, reason, forced: true });
    }
    if (best === undefined) return this.#stay(enough ? "nothing measured yet" : "too few reads and writes to decide");
    const now = known.find(({ to }) => to.w === w && to.r === r)?.ms ?? Number.POSITIVE_INFINITY;
    const words = `${Math.round((100 * load.readsPerSec) / (load.readsPerSec + load.writesPerSec))} % reads: w=${best.to.w},r=${best.to.r} costs ${best.ms.toFixed(2)} ms per operation`;
    if (best.to.w === w && best.to.r === r) return this.#stay(words);
    const compared = `${words}, w=${w},r=${r} ${now.toFixed(2)}`;
    if (best.ms > now * (1 - ADAPTIVE_GAIN_MIN)) return this.#stay(`${compared}: not worth a move`);
    return this.#want({ to: best.to, reason: compared, forced: false });
  }

  #stay(reason: string): undefined {
    this.#reason = reason;
  }

  #want(wish: Wish): Wish {
    this.#reason = wish.reason;
    return wish;
  }

  /** The settings with known costs, cheapest first. */
  #costs(safe: readonly QuorumSize[], load: Load, sets: readonly (readonly NodeNumber[])[]) {
    const seen = (by: NodeNumber, of: NodeNumber) => this.#watched.heartbeat(by)?.peers.find(({ number }) => number === of);
    const costs = safe.map((to) => ({ to, ms: costMs(to, load, sets, seen) }));
    return costs.flatMap(({ to, ms }) => (ms === undefined ? [] : [{ to, ms }])).sort((a, b) => a.ms - b.ms);
  }

  #mayMove({ forced }: Wish, nowMs: number): boolean {
    this.#movedAtMs = this.#movedAtMs.filter((atMs) => nowMs - atMs < HOUR_MS);
    const left = ADAPTIVE_MOVES_PER_HOUR_MAX - this.#movedAtMs.length - (forced ? 0 : ADAPTIVE_MOVES_RESERVED);
    if (left <= 0 || nowMs < this.#restUntilMs) return false;
    return forced || nowMs - this.#wishedSinceMs >= ADAPTIVE_CONFIRM_MS;
  }

  async #move({ to, reason, forced }: Wish, from: QuorumSize, nowMs: number): Promise<void> {
    const { log, clock } = this.#runtime;
    const fields = { from: `w=${from.w},r=${from.r}`, to: `w=${to.w},r=${to.r}`, reason };
    log.info("changing the quorum", fields);
    this.#changing = true;
    this.#movedAtMs.push(nowMs);
    const end = await this.#changer.change(to);
    this.#changing = false;
    this.#ended(end, fields);
    // If node failures require the change, try again soon. Otherwise there is time.
    const restMs = forced ? ADAPTIVE_CONFIRM_MS : this.#dwellMs;
    this.#restUntilMs = clock.monotonicMs() + restMs;
  }

  /** Completes the quorum change in progress, or rolls it back. */
  async #finish({ w, r }: QuorumSize): Promise<void> {
    this.#changing = true;
    this.#reason = `a change to w=${w},r=${r} is in progress`;
    const end = await this.#changer.change({ w, r });
    this.#changing = false;
    if (end.kind === "failed") this.#runtime.log.warn("the quorum could not be changed", { to: `w=${w},r=${r}`, why: end.why });
    this.#restUntilMs = this.#runtime.clock.monotonicMs() + ADAPTIVE_CONFIRM_MS;
  }

  #ended(end: QuorumChangeEnd, fields: Readonly<Record<string, string>>): void {
    const { log } = this.#runtime;
    switch (end.kind) {
      case "done":
        this.#moves += 1;
        this.#worker.advance();
        this.#wish = undefined;
        log.info("the quorum has changed", fields);
        return;
      case "failed":
        this.#failed += 1;
        this.#worker.recordFailure(end.why);
        log.warn("the quorum could not be changed", { ...fields, why: end.why });
    }
  }
}

/** Caps the busiest DataNode's count at the second highest, so that a compromised node cannot decide the quorum. */
function sumWithoutOutlier(counts: readonly number[]): number {
  const [, second = 0] = counts.toSorted((a, b) => b - a);
  return sum(counts.map((count) => Math.min(count, second)));
}
