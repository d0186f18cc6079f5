/**
 * Deletes the shards that no replica needs (P42). Replicas say when they give up a shard. In case such a hint is lost, all shards
 * are looked at from time to time.
 *
 * Why no stripe ever names a deleted shard. The shard is doomed first. Then every replica of the chunk answers, in this node's
 * configuration, that neither its stripe nor an attempt under way needs it. A stripe that names this node later comes from an
 * attempt that began later, at one of these replicas or at one that joins. That attempt has asked this node to vouch (P40). If it
 * asked before the deletion, it cancelled the doom. Otherwise it was told that the shard is missing. No clock is involved.
 *
 * A replica that this node's configuration lacks is not asked. But it records a stripe only after one that is asked has adopted a
 * newer configuration: it takes the stripe over from such a replica, or it has finished joining. That one does not say no.
 */

import { messageOf } from "../../core/base/errors.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../core/cluster/map/map.ts";
import { standingOf } from "../../core/cluster/map/standing.ts";
import { orphanAgeMs } from "../../core/cluster/retention/retention.ts";
import type { NodeStore } from "../../core/datanode-ports.ts";
import { CONTROL_CALL_MS, SHARDS_ASKED_MAX } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { type Configuration, Standing } from "../../core/wire/generated/messages.ts";
import { chunkOfShard, type ShardName } from "../../core/wire/stripe.ts";
import { RateLimit } from "../../core/workers/rate-limit.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import type { Replica } from "../replica/replica.ts";
import type { ShardStore } from "./shard-store.ts";
import type { StripeTiming } from "./stripe-timing.ts";

/** If more shards than this are reported as unneeded, all shards are scanned instead. */
const HINTS_MAX = 100_000;
const DRAIN_POLL_MS = 20;

export interface ShardCollectorParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly replica: Replica;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly shards: ShardStore;
  readonly workers: Workers;
  readonly stripeTiming: StripeTiming;
}

export class ShardCollector {
  readonly #parts: ShardCollectorParts;
  readonly worker: Worker;
  readonly #rate: RateLimit;
  readonly #hinted = new Set<ShardName>();
  /** Counts the batches of reported shards. */
  readonly #batches = { begun: 0, ended: 0 };
  /** Shards that a scan has found unneeded while their writers may still be at work, and when they are looked at again. */
  readonly #spared = new Set<ShardName>();
  #sparedUntilMs = 0;
  /** When the next scan of all shards is due for a reason, and when as a routine (monotonic). */
  #dueMs = 0;
  #routineMs = 0;
  /** The cursor of the running scan of all shards. Undefined if none is running. */
  #after: ShardName | undefined;
  collectedBytes = 0;
  /** The replicas that keep shards from being deleted, because they do not answer. */
  readonly waitsFor = new Set<NodeNumber>();

  constructor(parts: ShardCollectorParts) {
    this.#parts = parts;
    this.worker = parts.workers.add({
      name: "shard-collector",
      unit: "shards",
      step: () => this.#step(),
      remaining: () => this.#hinted.size,
    });
    this.#rate = new RateLimit(this.worker, parts.stripeTiming.collectedShardsPerSec);
  }

  /** Whether the collector is searching for shards to delete, or is about to. */
  get isBusy(): boolean {
    const isDue = this.#nextScanMs <= this.#parts.runtime.clock.monotonicMs() + this.#parts.stripeTiming.recheckMs;
    return isDue || this.#hinted.size + this.#spared.size + this.#parts.shards.inFlight > 0 || this.#after !== undefined;
  }

  get #nextScanMs(): number {
    return this.#parts.workers.maintenance.isAwake ? Math.min(this.#dueMs, this.#routineMs) : this.#dueMs;
  }

  /** Queues shards that a replica has reported as unneeded. They are deleted only if all replicas agree. */
  hint(shards: readonly ShardName[]): void {
    if (this.#hinted.size >= HINTS_MAX) this.lookAgain();
    else for (const shard of shards) this.#hinted.add(shard);
  }

  /** Resolves when the shards that were reported so far have been deleted, or must stay. Later reports do not delay it. */
  async drain(): Promise<void> {
    const goal = this.#batches.begun + Math.ceil(this.#hinted.size / SHARDS_ASKED_MAX);
    this.worker.wake();
    while (this.#batches.ended < goal && !this.worker.isStopped) await this.worker.pause(DRAIN_POLL_MS);
  }

  /** Schedules a scan of all shards soon, because reports may have been lost or the replicas have changed. */
  lookAgain(): void {
    this.#dueMs = Math.min(this.#dueMs, this.#parts.runtime.clock.monotonicMs() + this.#parts.stripeTiming.recheckMs);
  }

  /** Collects one batch of reported shards, or else one page of the scan of all shards. Returns false if neither is due. */
  async #step(): Promise<boolean> {
    const { maps, replica, runtime, store, stripeTiming } = this.#parts;
    const nowMs = runtime.clock.monotonicMs();
    if (this.#spared.size > 0 && nowMs >= this.#sparedUntilMs) {
      this.hint([...this.#spared]);
      this.#spared.clear();
    }
    if (this.#hinted.size > 0) {
      const hinted = this.#hinted.values().take(SHARDS_ASKED_MAX).toArray();
      for (const shard of hinted) this.#hinted.delete(shard);
      this.#batches.begun += 1;
      await this.#collect(hinted, (shards) => shards).finally(() => {
        this.#batches.ended += 1;
      });
      return true;
    }
    if (this.#after === undefined) {
      if (nowMs < this.#nextScanMs) return false;
      this.#dueMs = Number.POSITIVE_INFINITY;
      this.#routineMs = nowMs + Math.max(stripeTiming.recheckMs, orphanAgeMs(maps.map.policy) / stripeTiming.speed);
      this.waitsFor.clear();
      if (store.shardUsage().shards === 0) return false;
      // An operator waits for a drain, so a lost hint must not hold it up for long.
      if (maps.map.nodes.some((node) => node.number === maps.self && standingOf(node) === Standing.DRAINING)) this.lookAgain();
    }
    const page = await replica.readBetweenCommits(() => store.shardsAfter(this.#after ?? "", SHARDS_ASKED_MAX));
    this.#after = page.at(-1)?.shard;
    await this.#collect(
      page.map(({ shard }) => shard),
      (shards) => this.#spareRecent(shards),
    );
    await this.#rate.spend(page.length);
    return true;
  }

  /**
   * Returns the shards that no writer has stored recently, and postpones the others. No replica needs a writer's shard until the
   * last holder has stored its own, and the writer would have to send copies if one were deleted by then (P57).
   */
  #spareRecent(unneeded: readonly ShardName[]): readonly ShardName[] {
    const { runtime, shards, stripeTiming } = this.#parts;
    const nowMs = runtime.clock.monotonicMs();
    const recent = unneeded.filter((shard) => nowMs - shards.writtenAtMs(shard) < stripeTiming.writerGraceMs);
    for (const shard of recent) {
      this.#spared.add(shard);
      this.#sparedUntilMs = Math.max(this.#sparedUntilMs, shards.writtenAtMs(shard) + stripeTiming.writerGraceMs);
    }
    return unneeded.filter((shard) => !this.#spared.has(shard));
  }

  /** `choose` returns those of the unneeded shards that are deleted now. */
  async #collect(
    candidates: readonly ShardName[],
    choose: (unneeded: readonly ShardName[]) => readonly ShardName[],
  ): Promise<void> {
    try {
      const freedBytes = await this.#parts.shards.collect(candidates, (shards) => this.#findUnneeded(shards).then(choose));
      this.collectedBytes += freedBytes;
      this.worker.advance(candidates.length);
    } catch (error) {
      this.worker.recordOrThrow(error);
      this.#parts.runtime.log.warn("shards could not be deleted", { why: messageOf(error) });
      this.lookAgain();
    }
  }

  /** Whether a replica that answers now keeps one of these shards. None does if their deletion has begun. */
  async isAnyKept(shards: readonly ShardName[]): Promise<boolean> {
    const answers = await Promise.all([...this.#questionsAbout(shards)].map(([node, some]) => this.#keptFor(node, some)));
    return answers.some((kept) => kept !== undefined && kept.length > 0);
  }

  /** Whether an interrupted deletion explains that these shards have no files: most replicas answer, and none keeps one. */
  async areGivenUp(shards: readonly ShardName[]): Promise<boolean> {
    const answers = await Promise.all(
      [...this.#questionsAbout(shards)].map(async ([node, asked]) => ({ asked, kept: await this.#keptFor(node, asked) })),
    );
    if (answers.some(({ kept = [] }) => kept.length > 0)) return false;
    return shards.every((shard) => {
      const replicas = answers.filter(({ asked }) => asked.has(shard));
      return 2 * replicas.filter(({ kept }) => kept !== undefined).length > replicas.length;
    });
  }

  /** If a replica does not answer, all of its shards count as needed. */
  async #findUnneeded(shards: readonly ShardName[]): Promise<readonly ShardName[]> {
    const answers = await Promise.all(
      [...this.#questionsAbout(shards)].map(async ([node, some]) => (await this.#keptFor(node, some)) ?? [...some.keys()]),
    );
    const kept = new Set(answers.flat());
    return shards.filter((shard) => !kept.has(shard));
  }

  /** For each replica, the shards of its chunks. */
  #questionsAbout(shards: readonly ShardName[]): ReadonlyMap<NodeNumber, ReadonlyMap<ShardName, Configuration>> {
    const { map } = this.#parts.maps;
    const configurations = new Map(
      shards.map((shard) => [shard, configurationOf(map, chunkPartitionOf(map, chunkOfShard(shard)))]),
    );
    const asked = new Map<NodeNumber, Map<ShardName, Configuration>>();
    for (const [shard, configuration] of configurations) {
      for (const node of replicasOf(configuration)) asked.set(node, (asked.get(node) ?? new Map()).set(shard, configuration));
    }
    return asked;
  }

  /** Asks a replica which of the shards it needs. Undefined if it does not answer. */
  async #keptFor(node: NodeNumber, asked: ReadonlyMap<ShardName, Configuration>): Promise<readonly ShardName[] | undefined> {
    const { maps, peers } = this.#parts;
    const shards = [...asked.keys()];
    if (!peers.doubtful(node)) {
      try {
        const needs = { holder: maps.self, shards, configurations: [...asked.values()].map(({ number }) => number) };
        const { needed } = await peers.call(node, 0, { needs }, CONTROL_CALL_MS);
        if (needed) {
          if (needed.unsure) this.lookAgain();
          const unneeded = new Set(needed.unneeded);
          return shards.filter((_, index) => !unneeded.has(index));
        }
      } catch (error) {
        this.worker.recordOrThrow(error);
      }
      this.lookAgain();
    }
    this.waitsFor.add(node); // its return causes another look
    return undefined;
  }
}
