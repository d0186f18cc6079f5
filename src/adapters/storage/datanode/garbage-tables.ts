/**
 * The tables of node.db for erased tombstones (P14) and chunks marked for deletion (P22). node-schema.ts defines their format.
 */
import { NO_BYTES } from "../../../core/base/bytes.ts";
import type { Path } from "../../../core/base/ids.ts";
import type { Erasure, NodeWrites, StoredChange } from "../../../core/datanode-ports.ts";
import { ERASED_KEPT_MAX } from "../../../core/limits.ts";
import type { Ballot } from "../../../core/wire/generated/messages.ts";
import type { OwnedChunk } from "../../../core/wire/owned-chunk.ts";
import type { Database } from "../sqlite/sqlite.ts";
import { storedBallot, storedCount } from "../stored-values.ts";
import type { KnownDamage } from "./known-damage.ts";
import type { ErasedRow, NodeStatements } from "./node-schema.ts";

export class GarbageTables {
  readonly #database: Database;
  readonly #sql: NodeStatements;
  /** Number of rows in `erased`, or slightly more. */
  #erased: number;

  constructor(database: Database, sql: NodeStatements, damage: KnownDamage) {
    this.#database = database;
    this.#sql = sql;
    this.#erased = damage.attempt("tables", () => sql.erasedCount.row()?.[0]) ?? 0;
  }

  /** Runs within a transaction, like the other writes here. */
  write({ erasures = [], doomed = [], spared = [] }: NodeWrites): void {
    for (const { partition, floor, forgotten } of erasures)
      this.#sql.putErasure.run(partition, floor.configuration, floor.counter, floor.node, forgotten);
    for (const { chunk, owner } of spared) this.#sql.spare.run(chunk, owner);
    for (const { chunk, owner } of doomed) this.#sql.doom.run(chunk, owner);
  }

  /** Adds an entry to the change log. If there are too many, the older half is deleted. */
  erase(sequence: number, path: Path, { configuration, counter, node }: Ballot): void {
    this.#sql.erase.run(sequence, path, configuration, counter, node);
    this.#erased += 1;
    if (this.#erased <= 2 * ERASED_KEPT_MAX) return;
    this.#sql.forgetErased.run(this.#erased - ERASED_KEPT_MAX);
    this.#erased = this.#sql.erasedCount.row()?.[0] ?? 0;
  }

  erasedAfter(after: number, through: number, limit: number): readonly StoredChange[] {
    return this.#sql.erasedAfter.rows(after, through, limit).map((row) => this.#change(row));
  }

  /** The entry with exactly this sequence, if there is one. */
  erasedAt(sequence: number): readonly StoredChange[] {
    const row = this.#sql.erasedAt.row(sequence);
    return row === undefined ? [] : [this.#change(row)];
  }

  erasures(): ReadonlyMap<number, Erasure> {
    const { path } = this.#database;
    return new Map(
      this.#sql.erasures.rows().map(([partition, configuration, counter, node, forgotten]) => {
        const floor = storedBallot(configuration, counter, node, path);
        return [partition, { floor, forgotten: storedCount(forgotten, "forgotten stamp", path) }];
      }),
    );
  }

  doomed(): readonly OwnedChunk[] {
    return this.#sql.doomed.rows().map(([chunk, owner]) => ({ chunk, owner }));
  }

  #change([sequence, path, configuration, counter, node]: ErasedRow): StoredChange {
    const ballot = storedBallot(configuration, counter, node, this.#database.path);
    return { sequence, path, ballot, head: NO_BYTES, chosen: true, erased: true };
  }
}
