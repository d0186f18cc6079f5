/** The table of chunks on a DataNode's disk, and their stripes. Its writes return how many bytes the copies have grown by. */

import type { ChunkId, Path } from "../../../core/base/ids.ts";
import type { ChunkRow, StripeRow } from "../../../core/datanode-ports.ts";
import type { OwnedChunk } from "../../../core/wire/owned-chunk.ts";
import { parseRowName } from "../../../core/wire/owned-chunk.ts";
import type { NodeStatements } from "./node-schema.ts";
import type { StripeTables } from "./stripe-tables.ts";
import { isNearlyEqual } from "./typed-rows.ts";

export class ChunkIndex {
  readonly #sql: NodeStatements;
  readonly #stripes: StripeTables;

  constructor(sql: NodeStatements, stripes: StripeTables) {
    this.#sql = sql;
    this.#stripes = stripes;
  }

  rowsOf(chunk: ChunkId, limit = -1, from?: Path): readonly ChunkRow[] {
    const rows =
      from === undefined ? this.#sql.rowsOfChunk.rows(chunk, limit) : this.#sql.rowsOfChunkFrom.rows(chunk, from, limit);
    return rows.map(([owner, sizeBytes, checksum]) => ({ chunk, owner, sizeBytes, checksum }));
  }

  after(after: string, limit: number): readonly ChunkRow[] {
    const { chunk: from, owner: fromOwner } = parseRowName(after);
    return this.#sql.chunksAfter
      .rows(from, fromOwner, limit)
      .map(([chunk, owner, sizeBytes, checksum]) => ({ chunk, owner, sizeBytes, checksum }));
  }

  /** A row with a flipped bit in its ID keeps its place in the table, next to the other rows of its chunk. */
  mayHideOwner({ chunk, checksum }: ChunkRow): boolean {
    const near = [...this.#sql.chunkBefore.rows(chunk), ...this.#sql.chunksFrom.rows(chunk)];
    const owners = near.flatMap(([id, owner]) => (id === chunk ? [owner] : []));
    return near.some(([id, owner, sum]) => sum === checksum && !owners.includes(owner) && isNearlyEqual(chunk, id));
  }

  put({ chunk, owner, sizeBytes, checksum }: ChunkRow): number {
    return this.#growth(chunk, () => this.#sql.putChunk.run(chunk, owner, sizeBytes, checksum));
  }

  /** Removes a chunk's row for one owner, and its deletion mark. With the chunk's last row, its stripe is removed too. */
  drop({ chunk, owner }: OwnedChunk): number {
    return this.#growth(chunk, () => {
      this.#sql.dropChunk.run(chunk, owner);
      this.#sql.spare.run(chunk, owner);
      if (this.#sql.rowsOfChunk.row(chunk, 1) === undefined) this.#stripes.dropStripe(chunk);
    });
  }

  putStripe(row: StripeRow): number {
    return this.rowsOf(row.chunk, 1).length === 0 ? 0 : this.#growth(row.chunk, () => this.#stripes.putStripe(row));
  }

  dropStripe(chunk: ChunkId): number {
    return this.#growth(chunk, () => this.#stripes.dropStripe(chunk));
  }

  #growth(chunk: ChunkId, write: () => void): number {
    const before = this.#copyBytes(chunk);
    write();
    return this.#copyBytes(chunk) - before;
  }

  #copyBytes(chunk: ChunkId): number {
    const sizeBytes = this.#sql.chunkSize.row(chunk)?.[0] ?? 0;
    return sizeBytes > 0 && this.#stripes.hasCopy(chunk) ? sizeBytes : 0;
  }
}
