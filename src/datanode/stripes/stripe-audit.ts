/**
 * Checks that the holders really have the shards that this replica's stripes name. A holder that lacks its shard is removed from
 * the stripe's record, and the stripe keeper then rebuilds the shard. Holders and readers report missing shards, but a holder
 * cannot notice a shard that was lost together with its index row. So all stripes are also audited after a start, when a DataNode
 * returns, with `qdfs scrub`, and every hour unless the disk may sleep (daily-maintenance.ts).
 */

import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import type { ChunkId, NodeNumber } from "../../core/base/ids.ts";
import { chunkPartitionOf } from "../../core/cluster/map/map.ts";
import type { NodeStore, StripeRow } from "../../core/datanode-ports.ts";
import { SHARDS_ASKED_MAX } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { shardName } from "../../core/wire/stripe.ts";
import { RateLimit } from "../../core/workers/rate-limit.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";
import type { Holders } from "../chunks/shard-holders.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Replica } from "../replica/replica.ts";
import type { StripeSteps } from "./stripe-steps.ts";
import type { StripeTiming } from "./stripe-timing.ts";

/** If more chunks than this are reported as suspect, all stripes are audited instead. */
const HINTS_MAX = 100_000;
const CHECKS_IN_FLIGHT = 32;

export interface StripeAuditParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly replica: Replica;
  readonly maps: AdoptedMap;
  readonly holders: Holders;
  readonly stripeSteps: StripeSteps;
  readonly workers: Workers;
  readonly stripeTiming: StripeTiming;
}

export class StripeAudit {
  readonly #parts: StripeAuditParts;
  readonly worker: Worker;
  readonly #rate: RateLimit;
  readonly #hinted = new Set<ChunkId>();
  /** When the next audit of all stripes is due for a reason, and when as a routine. Monotonic. */
  #dueMs = 0;
  #routineMs = 0;
  /** The cursor of the running audit of all stripes. Undefined if none is running. */
  #after: ChunkId | undefined;
  #forced: "due" | "running" | undefined;
  /** The number of suspect chunks that are being checked. */
  #checking = 0;

  constructor(parts: StripeAuditParts) {
    this.#parts = parts;
    this.worker = parts.workers.add({
      name: "stripe-audit",
      unit: "stripes",
      step: () => this.#step(),
      remaining: () => this.#hinted.size,
    });
    this.#rate = new RateLimit(this.worker, parts.stripeTiming.auditedStripesPerSec);
  }

  /** Queues these chunks for a check, because some of their shards may be missing. */
  hint(chunks: readonly ChunkId[]): void {
    if (this.#hinted.size >= HINTS_MAX) this.again();
    else for (const chunk of chunks) this.#hinted.add(chunk);
  }

  /** Audits all stripes, when the audit under way has ended. */
  again(afterMs = 0): void {
    this.#dueMs = Math.min(this.#dueMs, this.#parts.runtime.clock.monotonicMs() + afterMs);
  }

  /** Audits all stripes for `qdfs scrub`, which waits until nothing is `untried`. */
  force(): void {
    this.#forced = "due";
    this.again();
    this.worker.wake();
  }

  get untried(): number {
    return this.#hinted.size + this.#checking + (this.#forced === undefined ? 0 : 1);
  }

  /** Checks one batch of suspect chunks, or else one page of the audit of all stripes. Returns false if neither is due. */
  async #step(): Promise<boolean> {
    const { maps, replica, runtime, store, workers } = this.#parts;
    if (this.#hinted.size > 0) {
      const hinted = this.#hinted.values().take(SHARDS_ASKED_MAX).toArray();
      for (const chunk of hinted) this.#hinted.delete(chunk);
      this.#checking = hinted.length;
      await this.#check(hinted);
      this.#checking = 0;
      this.worker.advance(hinted.length);
      return true;
    }
    if (this.#after === undefined) {
      if (this.#forced === "running") this.#forced = undefined;
      const nowMs = runtime.clock.monotonicMs();
      if (nowMs < this.#dueMs && (nowMs < this.#routineMs || !workers.maintenance.isAwake)) return false;
      this.#dueMs = Number.POSITIVE_INFINITY;
      this.#routineMs = nowMs + this.#parts.stripeTiming.auditIntervalMs;
      const isEmpty = store.stripesAfter("", 1).length === 0;
      this.#forced &&= isEmpty ? undefined : "running";
      if (isEmpty) return false;
    }
    const page = await replica.readBetweenCommits(() => store.stripesAfter(this.#after ?? "", SHARDS_ASKED_MAX));
    this.#after = page.at(-1)?.chunk;
    const ours = page.filter(({ chunk }) => maps.numberOfPartition(chunkPartitionOf(maps.map, chunk)) !== undefined);
    await this.#check(await this.#incomplete(ours));
    this.worker.advance(page.length);
    await this.#rate.spend(page.length);
    return true;
  }

  /** The chunks of which a holder lacks a shard. Each holder is asked once. */
  async #incomplete(rows: readonly StripeRow[]): Promise<readonly ChunkId[]> {
    const { holders } = this.#parts;
    const places = rows.flatMap(({ chunk, stripe }) =>
      stripe.holders.map((node, place) => ({ chunk, node, shard: shardName(chunk, stripe, place) })),
    );
    const incomplete = new Set<ChunkId>();
    const ask = async ([node, all]: readonly [NodeNumber, typeof places]): Promise<void> => {
      const asked = all.slice(0, SHARDS_ASKED_MAX); // a node has more only while its places change
      const shards = asked.map(({ shard }) => shard);
      const answers = await holders.vouch(node, shards);
      if (answers.includes("silent")) this.again(this.#parts.stripeTiming.recheckMs);
      for (const [at, { chunk }] of all.entries()) if ((answers[at] ?? "missing") === "missing") incomplete.add(chunk);
    };
    const byNode = [...Map.groupBy(places, ({ node }) => node)];
    await Promise.all(byNode.filter(([node]) => holders.isUp(node)).map(ask));
    return [...incomplete];
  }

  async #check(chunks: readonly ChunkId[]): Promise<void> {
    await forEachConcurrently(chunks, CHECKS_IN_FLIGHT, async (chunk) => {
      try {
        if (!this.worker.isStopped) await this.#parts.stripeSteps.check(chunk, false);
      } catch (error) {
        this.worker.recordOrThrow(error);
        this.again(this.#parts.stripeTiming.recheckMs);
      }
    });
  }
}
