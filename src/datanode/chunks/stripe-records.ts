/**
 * The stripes that this replica has recorded, and the answers to holders who ask whether it needs their shards (P42).
 *
 * A stripe is written only by an *attempt*, one at a time for each chunk. While it runs, the replica needs every shard of the
 * chunk. So a shard for which a holder has vouched stays until the stripe that names it is on disk. An attempt writes nothing if
 * the chunk's rows or its copy have changed meanwhile, or if this node has joined the chunk's partition anew.
 */
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import type { ChunkId, NodeNumber } from "../../core/base/ids.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../core/cluster/map/map.ts";
import type { ChunkFiles, NodeStore, NodeWrites, StripeRow } from "../../core/datanode-ports.ts";
import type { Needed, Needs, Stripe } from "../../core/wire/generated/messages.ts";
import { checksumOfShard, chunkOfShard, NO_HOLDER, type ShardName, shardName } from "../../core/wire/stripe.ts";
import { isDamaged } from "../health/database-damage.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Replica } from "../replica/replica.ts";
import type { Holders } from "./shard-holders.ts";

const CONFIRMATIONS_IN_FLIGHT = 16;

export interface StripeRecordsParts {
  readonly store: NodeStore;
  readonly files: ChunkFiles;
  readonly replica: Replica;
  readonly maps: AdoptedMap;
  readonly holders: Holders;
}

export interface Attempt {
  readonly chunk: ChunkId;
  /** Whether the chunk's index rows or its copy have changed since the attempt began, so that it must not write. */
  isVoid: boolean;
}

export class StripeRecords {
  readonly #parts: StripeRecordsParts;
  readonly #attempts = new Map<ChunkId, { readonly attempt: Attempt; readonly ended: Promise<void> }>();
  /** For each chunk, the number of changes of its index rows or its copy that are in progress. */
  readonly #changes = new Map<ChunkId, number>();
  /** The partitions that this node is joining with a map that is not adopted yet. */
  #joining: ReadonlySet<number> = new Set();
  #onRelease: (chunk: ChunkId) => void = () => undefined;

  constructor(parts: StripeRecordsParts) {
    this.#parts = parts;
  }

  /** `run` is called before a holder is told that a shard of the chunk is not needed. */
  onRelease(run: (chunk: ChunkId) => void): void {
    this.#onRelease = run;
  }

  /** Whether no stripe is recorded. */
  get isEmpty(): boolean {
    return this.#parts.store.stripesAfter("", 1).length === 0;
  }

  of(chunk: ChunkId): StripeRow | undefined {
    return this.#parts.store.stripeOf(chunk);
  }

  /** Runs `work` when no other attempt on the chunk is under way. */
  async attempt<T>(chunk: ChunkId, work: (attempt: Attempt) => Promise<T>): Promise<T> {
    while (this.#attempts.has(chunk)) await this.#attempts.get(chunk)?.ended;
    const attempt = { chunk, isVoid: this.#changes.has(chunk) || this.isJoining(chunk) };
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    this.#attempts.set(chunk, { attempt, ended });
    const before = this.of(chunk);
    try {
      return await work(attempt);
    } finally {
      this.#attempts.delete(chunk);
      resolve();
      if (before !== undefined) this.#release(chunk, before.stripe);
    }
  }

  /**
   * Commits the writes, unless the attempt has become void by the time they are executed. Returns true if they were committed.
   */
  async write(attempt: Attempt, writes: Partial<NodeWrites>): Promise<boolean> {
    let isWritten = false;
    await this.#parts.replica.write(() => {
      isWritten = !attempt.isVoid;
      return isWritten ? writes : {};
    });
    return isWritten;
  }

  /**
   * Runs a change of the index rows or the copies of these chunks, which may drop their stripes. Concurrent attempts become void.
   */
  async during<T>(chunks: readonly ChunkId[], change: () => Promise<T>): Promise<T> {
    const before = chunks.flatMap((chunk) => this.of(chunk) ?? []);
    for (const chunk of chunks) {
      this.#changes.set(chunk, (this.#changes.get(chunk) ?? 0) + 1);
      const running = this.#attempts.get(chunk);
      if (running !== undefined) running.attempt.isVoid = true;
    }
    try {
      return await change();
    } finally {
      for (const chunk of chunks) {
        const others = (this.#changes.get(chunk) ?? 1) - 1;
        if (others === 0) this.#changes.delete(chunk);
        else this.#changes.set(chunk, others);
      }
      for (const { chunk, stripe } of before) this.#release(chunk, stripe);
    }
  }

  /**
   * Runs the adoption of a map by which this node joins these partitions (P15). The node may have left them earlier without
   * knowing it, and then holders have deleted shards without asking it. So the adoption invalidates all stripe records of these
   * partitions, and all confirmations that holders have given for them.
   */
  async whileJoining(partitions: ReadonlySet<number>, adopt: () => Promise<void>): Promise<void> {
    this.#joining = partitions;
    for (const { attempt } of this.#attempts.values()) attempt.isVoid ||= this.isJoining(attempt.chunk);
    try {
      await adopt();
    } finally {
      this.#joining = new Set();
    }
  }

  isJoining(chunk: ChunkId): boolean {
    return this.#joining.size > 0 && this.#joining.has(chunkPartitionOf(this.#parts.maps.map, chunk));
  }

  /** Notifies the holders that the chunk's stripe no longer names, so that they can delete their shards. */
  #release(chunk: ChunkId, before: Stripe): void {
    const now = this.of(chunk)?.stripe;
    // The holder of an empty place may have a damaged shard, whose alarm ends with its deletion.
    const wanted = now === undefined && before.holders.includes(NO_HOLDER) ? this.#parts.holders.wantedFor(chunk, before) : [];
    for (const [place, named] of before.holders.entries()) {
      const node = named === NO_HOLDER ? (wanted[place] ?? NO_HOLDER) : named;
      const isStillNamed = now?.holders[place] === node && now.checksums[place] === before.checksums[place];
      if (node === NO_HOLDER || (isStillNamed && now.digest === before.digest)) continue;
      this.#parts.holders.hint(node, { chunks: [], shards: [shardName(chunk, before, place)] });
    }
  }

  /**
   * Answers a holder that asks which of its shards this replica needs (P42). It reads between two commits, because a crash could
   * undo a commit that is being flushed.
   */
  async needed({ holder, shards, configurations }: Needs): Promise<Needed> {
    const { maps, replica } = this.#parts;
    const doubted = shards.filter((shard) => this.#holdersOf(shard).length === 0 && this.#mayHaveLost(shard));
    const duplicates = await this.#duplicatesAmong(doubted);
    return await replica.readBetweenCommits(() => {
      let unsure = false;
      const unneeded = shards.flatMap((shard, index) => {
        const chunk = chunkOfShard(shard);
        const holders = this.#holdersOf(shard);
        if (holders.includes(holder)) return [];
        if (holders.length === 0 && !duplicates.has(shard) && this.#mayHaveLost(shard)) {
          unsure ||= this.of(chunk) !== undefined; // its holders may confirm the stripe later
          return [];
        }
        const isSameConfiguration = maps.numberOfPartition(chunkPartitionOf(maps.map, chunk)) === configurations[index];
        // An unassigned shard is kept wherever it is, because its holder may only have been unreachable. No hint is sent when
        // that ends.
        if (isSameConfiguration && !this.#attempts.has(chunk) && !holders.includes(NO_HOLDER)) return [index];
        unsure = true;
        return [];
      });
      if (isDamaged(this.#parts.store, "chunks")) return { unneeded: [], unsure: true };
      for (const index of unneeded) this.#onRelease(chunkOfShard(shards[index] ?? ""));
      return { unneeded, unsure };
    });
  }

  /**
   * Whether the only record of a stripe may have lost this shard through damage that nobody has noticed (P66). A chunk with a row
   * has a copy or a stripe, and a stripe with the shard's checksum should have its name, too.
   */
  #mayHaveLost(shard: ShardName): boolean {
    const { files, maps, store } = this.#parts;
    const chunk = chunkOfShard(shard);
    if (replicasOf(configurationOf(maps.map, chunkPartitionOf(maps.map, chunk))).length > 1) return false;
    if (store.rowsOfChunk(chunk, 1).length === 0 || files.blob(chunk) !== undefined) return false;
    return this.of(chunk)?.stripe.checksums.includes(checksumOfShard(shard)) ?? true;
  }

  /** Returns the shards that belong to another stripe, because the recorded stripe of their chunk leads to existing shards. */
  async #duplicatesAmong(shards: readonly ShardName[]): Promise<ReadonlySet<ShardName>> {
    const duplicates = new Set<ShardName>();
    await forEachConcurrently(shards, CONFIRMATIONS_IN_FLIGHT, async (shard) => {
      const row = this.of(chunkOfShard(shard));
      const answers = row && (await this.#parts.holders.vouchAll(row.chunk, row.stripe, row.stripe.holders));
      if (answers?.includes("held")) duplicates.add(shard);
    });
    return duplicates;
  }

  /** The DataNodes that the stripe names for this shard. Shards with equal bytes have the same name, so there may be several. */
  #holdersOf(shard: ShardName): readonly NodeNumber[] {
    const chunk = chunkOfShard(shard);
    const stripe = this.of(chunk)?.stripe;
    return stripe?.holders.filter((_, place) => shardName(chunk, stripe, place) === shard) ?? [];
  }
}
