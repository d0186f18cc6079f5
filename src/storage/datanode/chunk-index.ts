/** The table of chunks on a DataNode's disk. */

import type { ChunkId } from "../../base/ids.ts";
import type { ChunkRow } from "../../datanode-ports.ts";
import type { OwnedChunk } from "../../wire/owned-chunk.ts";
import { parseRowName } from "../../wire/owned-chunk.ts";
import type { NodeStatements } from "./node-schema.ts";

export class ChunkIndex {
  readonly #sql: NodeStatements;

  constructor(sql: NodeStatements) {
    this.#sql = sql;
  }

  /** Total size of all chunks, each counted once. Reads the whole table. */
  bytes(): number {
    return this.#sql.chunkBytes.row()?.[0] ?? 0;
  }

  rowsOf(chunk: ChunkId): readonly ChunkRow[] {
    return this.#sql.rowsOfChunk.rows(chunk).map(([owner, sizeBytes, checksum]) => ({ chunk, owner, sizeBytes, checksum }));
  }

  after(after: string, limit: number): readonly ChunkRow[] {
    const { chunk: from, owner: fromOwner } = parseRowName(after);
    return this.#sql.chunksAfter
      .rows(from, fromOwner, limit)
      .map(([chunk, owner, sizeBytes, checksum]) => ({ chunk, owner, sizeBytes, checksum }));
  }

  /** Returns the number of bytes added to the total. */
  put({ chunk, owner, sizeBytes, checksum }: ChunkRow): number {
    const before = this.#sizeOf(chunk);
    this.#sql.putChunk.run(chunk, owner, sizeBytes, checksum);
    return this.#sizeOf(chunk) - before;
  }

  /** Also removes its mark for deletion. Returns the number of bytes removed from the total. */
  drop({ chunk, owner }: OwnedChunk): number {
    const before = this.#sizeOf(chunk);
    this.#sql.dropChunk.run(chunk, owner);
    this.#sql.spare.run(chunk, owner);
    return before - this.#sizeOf(chunk);
  }

  #sizeOf(chunk: ChunkId): number {
    return this.#sql.rowsOfChunk.rows(chunk).reduce((most, [, sizeBytes]) => Math.max(most, sizeBytes), 0);
  }
}
