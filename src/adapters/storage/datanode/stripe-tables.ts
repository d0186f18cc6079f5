/** The tables of node.db for erasure coding. node-schema.ts defines their format. */
import { isOperatingFailure } from "../../../core/base/errors.ts";
import type { ChunkId } from "../../../core/base/ids.ts";
import type { ShardRow, StripeRow } from "../../../core/datanode-ports.ts";
import { codecOf } from "../../../core/wire/codec.ts";
import { isValidStripe, type ShardName } from "../../../core/wire/stripe.ts";
import type { Database } from "../sqlite/sqlite.ts";
import { typedQuery } from "./typed-rows.ts";

const stripeCodec = codecOf("Stripe");

type Stored = readonly [chunk: ChunkId, copy: number, recorded: number, stripe: Buffer];

function statements(database: Database) {
  return {
    stripe: typedQuery<Stored>(database, "SELECT * FROM stripes WHERE chunk = ?", "tiib"),
    stripesAfter: typedQuery<Stored>(database, "SELECT * FROM stripes WHERE chunk > ? ORDER BY chunk LIMIT ?", "tiib", 1),
    hasCopy: database.prepare<[number]>("SELECT copy FROM stripes WHERE chunk = ?"),
    putStripe: database.prepare<[]>("INSERT OR REPLACE INTO stripes VALUES (?, ?, ?, ?)"),
    dropStripe: database.prepare<[]>("DELETE FROM stripes WHERE chunk = ?"),
    shard: typedQuery<[number]>(database, "SELECT size FROM shards WHERE shard = ?", "i"),
    shardsAfter: typedQuery<[string, number]>(database, "SELECT * FROM shards WHERE shard > ? ORDER BY shard LIMIT ?", "ti", 1),
    putShard: database.prepare<[]>("INSERT OR REPLACE INTO shards VALUES (?, ?)"),
    dropShard: database.prepare<[]>("DELETE FROM shards WHERE shard = ?"),
  };
}

export class StripeTables {
  readonly #sql: ReturnType<typeof statements>;

  constructor(database: Database) {
    this.#sql = statements(database);
  }

  stripeOf(chunk: ChunkId): StripeRow | undefined {
    const stored = this.#sql.stripe.row(chunk);
    return stored && decoded(stored);
  }

  stripesAfter(after: ChunkId, limit: number): readonly StripeRow[] {
    const stored = this.#sql.stripesAfter.rows(after, limit);
    const rows = stored.flatMap((one) => decoded(one) ?? []);
    const last = stored.at(-1);
    return rows.length === 0 && last !== undefined ? this.stripesAfter(last[0], limit) : rows;
  }

  /** Whether a chunk with rows has its file here. */
  hasCopy(chunk: ChunkId): boolean {
    return this.#sql.hasCopy.row(chunk)?.[0] !== 0;
  }

  putStripe({ chunk, hasCopy, recordedAtMs, stripe }: StripeRow): void {
    this.#sql.putStripe.run(chunk, Number(hasCopy), Math.round(recordedAtMs), stripeCodec.encode(stripe));
  }

  dropStripe(chunk: ChunkId): void {
    this.#sql.dropStripe.run(chunk);
  }

  shardBytes(shard: ShardName): number | undefined {
    return this.#sql.shard.row(shard)?.[0];
  }

  shardsAfter(after: ShardName, limit: number): readonly ShardRow[] {
    return this.#sql.shardsAfter.rows(after, limit).map(([shard, sizeBytes]) => ({ shard, sizeBytes }));
  }

  putShard({ shard, sizeBytes }: ShardRow): void {
    this.#sql.putShard.run(shard, sizeBytes);
  }

  dropShard(shard: ShardName): void {
    this.#sql.dropShard.run(shard);
  }
}

/** Decodes a stripe row. Undefined if it is damaged: the chunk then appears missing, and is repaired from another replica. */
function decoded([chunk, copy, recordedAtMs, bytes]: Stored): StripeRow | undefined {
  try {
    const stripe = stripeCodec.decode(bytes);
    return isValidStripe(stripe) ? { chunk, stripe, hasCopy: copy !== 0, recordedAtMs } : undefined;
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return undefined;
  }
}
