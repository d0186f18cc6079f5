/**
 * The total size of a DataNode's chunks and shards. Summing a large index takes minutes on a cold hard disk, so each transaction
 * that changes the totals also stores them.
 * If none are stored, they are counted in steps, while the DataNode serves requests.
 */
import type { Database } from "../sqlite/sqlite.ts";
import { isCount } from "../stored-values.ts";
import type { NodeStatements } from "./node-schema.ts";

const META_NAME = "totals";
/** The rows of each table that one step counts. They take about ten pages. */
const STEP_ROWS = 1_024;
/** Sorts after the name of every chunk and shard. */
const END = "~";

export interface ChunkTotals {
  /** The totals cover the chunks and shards up to this name. So they are too low until the count is complete, never too high. */
  readonly countedThrough: string;
  readonly chunkBytes: number;
  readonly shards: number;
  readonly shardBytes: number;
}

export const UNCOUNTED: ChunkTotals = { countedThrough: "", chunkBytes: 0, shards: 0, shardBytes: 0 };

export function isFullyCounted({ countedThrough }: ChunkTotals): boolean {
  return countedThrough === END;
}

/** What a commit has added to the totals for one chunk or shard. */
export interface Growth extends Partial<Omit<ChunkTotals, "countedThrough">> {
  readonly name: string;
}

/** Adds the growth of the chunks and shards that the count has reached. */
export function withGrowth(totals: ChunkTotals, growth: readonly Growth[]): ChunkTotals {
  let { countedThrough, chunkBytes, shards, shardBytes } = totals;
  for (const one of growth) {
    if (one.name > countedThrough) continue;
    chunkBytes += one.chunkBytes ?? 0;
    shards += one.shards ?? 0;
    shardBytes += one.shardBytes ?? 0;
  }
  return { countedThrough, chunkBytes, shards, shardBytes };
}

function statements(database: Database) {
  return {
    chunkAt: database.prepare<[string]>("SELECT chunk FROM chunks WHERE chunk > ? ORDER BY chunk LIMIT 1 OFFSET ?"),
    shardAt: database.prepare<[string]>("SELECT shard FROM shards WHERE shard > ? ORDER BY shard LIMIT 1 OFFSET ?"),
    chunkBytes: database.prepare<[number]>(
      `SELECT coalesce(sum(size), 0)
       FROM (SELECT chunk, max(size) AS size FROM chunks WHERE chunk > ? AND chunk <= ? GROUP BY chunk)
       LEFT JOIN stripes USING (chunk) WHERE copy IS NOT 0`,
    ),
    shards: database.prepare<[number, number]>(
      "SELECT count(*), coalesce(sum(size), 0) FROM shards WHERE shard > ? AND shard <= ?",
    ),
  };
}

export class ChunkCounter {
  readonly #sql: ReturnType<typeof statements> & Pick<NodeStatements, "meta" | "putMeta">;

  constructor(database: Database, { meta, putMeta }: NodeStatements) {
    this.#sql = { ...statements(database), meta, putMeta };
  }

  /** The stored totals, unless they are damaged or missing. */
  load(): ChunkTotals {
    const [countedThrough = "", ...counts] = String(this.#sql.meta.row(META_NAME)?.[0]).split(" ");
    const [chunkBytes = -1, shards = -1, shardBytes = -1] = counts.map(Number);
    if (!isCount(chunkBytes) || !isCount(shards) || !isCount(shardBytes)) return UNCOUNTED;
    return { countedThrough, chunkBytes, shards, shardBytes };
  }

  /** Must run within a transaction. */
  save({ countedThrough, chunkBytes, shards, shardBytes }: ChunkTotals): void {
    this.#sql.putMeta.run(META_NAME, [countedThrough, chunkBytes, shards, shardBytes].join(" "));
  }

  /** Adds the next rows to the totals. */
  countMore(totals: ChunkTotals): ChunkTotals {
    const after = totals.countedThrough;
    const ends = [this.#sql.chunkAt, this.#sql.shardAt].map((query) => query.row(after, STEP_ROWS)?.[0] ?? END);
    const [countedThrough = END] = [...ends, END].filter((end) => end > after).sort();
    const [shards, shardBytes] = this.#sql.shards.row(after, countedThrough) ?? [0, 0];
    return {
      countedThrough,
      chunkBytes: totals.chunkBytes + (this.#sql.chunkBytes.row(after, countedThrough)?.[0] ?? 0),
      shards: totals.shards + shards,
      shardBytes: totals.shardBytes + shardBytes,
    };
  }
}
