/** Reads the rows of `accepted`, compares them with their checksums, and records the damage that it finds. */
import type { Path } from "../../../core/base/ids.ts";
import { DAMAGED_HEAD } from "../../../core/datanode-ports.ts";
import type { Ballot } from "../../../core/wire/generated/messages.ts";
import type { Database, Statement } from "../sqlite/sqlite.ts";
import { storedBallot } from "../stored-values.ts";
import { type KnownDamage, showsDamage } from "./known-damage.ts";
import { judge, pathSum, type SummedRow } from "./row-sums.ts";
import type { SumTable } from "./sum-table.ts";

/** After an unreadable page, a scan tries this many sequences one by one. Then it doubles its steps. */
const SINGLE_STEPS_MAX = 1_024;

/** How much of a row is read. With "vote", its head is not valid. */
type Depth = "vote" | "head" | "content";

export interface VerifiedRow {
  readonly sequence: number;
  readonly path: Path;
  readonly ballot: Ballot;
  readonly operationId: string;
  /** DAMAGED_HEAD if it is wrong. */
  readonly head: Uint8Array;
  readonly content: Uint8Array | null;
  readonly hasSums: boolean;
}

export function summedRow({ sequence, path, ballot, operationId, head }: Omit<VerifiedRow, "content" | "hasSums">): SummedRow {
  return [sequence, path, ballot.configuration, ballot.counter, ballot.node, operationId, head];
}

function statements(database: Database, condition: string): Record<Depth, Statement<SummedRow>> {
  const select = (more: string): Statement<SummedRow> =>
    database.prepare(`SELECT sequence, path, configuration, counter, node, random${more} FROM accepted WHERE ${condition}`);
  return { vote: select(""), head: select(", head"), content: select(", head, content") };
}

export class VerifiedRows {
  readonly #database: Database;
  readonly #sums: SumTable;
  readonly #damage: KnownDamage;
  readonly #at: ReturnType<typeof statements>;
  readonly #after: ReturnType<typeof statements>;
  /** How often a scan has passed over damage. */
  #skipCount = 0;

  constructor(database: Database, sums: SumTable, damage: KnownDamage) {
    this.#database = database;
    this.#sums = sums;
    this.#damage = damage;
    this.#at = statements(database, "sequence = ?");
    // With `>`, the search for the first row of a page would begin in the page before it, which may be unreadable.
    this.#after = statements(database, "sequence >= ? ORDER BY sequence");
  }

  /** The accepted value of a file, to which the index leads. @throws QdfsError DATA_DIR_UNUSABLE */
  accepted(path: Path, sequence: number, depth: "head" | "content"): VerifiedRow {
    const row = this.indexed(path, sequence, depth);
    if (row === undefined) throw this.#damage.refusal(`the record of ${path} is unreadable`);
    if (row.head === DAMAGED_HEAD) this.noteHead(row);
    return row;
  }

  /** The row to which an entry of the index leads. Undefined if one of the two is damaged. */
  indexed(path: Path, sequence: number, depth: Depth): VerifiedRow | undefined {
    const row = this.at(sequence, depth);
    if (typeof row === "object" && row.path === path) return row;
    const owner = this.#sums.of(sequence)?.[0];
    // Only checksums can show that the entry is wrong, and not the row.
    const isEntryWrong = owner === undefined ? row === "absent" && this.#isSummed(sequence) : owner !== pathSum(path);
    if (isEntryWrong) this.#damage.note("paths", `the entry of ${path} does not lead to its record`);
    else this.#damage.noteRow(sequence, { isLost: true, pathSum: pathSum(path), why: `a record of ${path} is unreadable` });
    return undefined;
  }

  /** Whether the checksums show that a row belongs to another file. */
  hasOtherPath(sequence: number, path: Path): boolean {
    const owner = this.#sums.of(sequence)?.[0];
    return owner !== undefined && owner !== pathSum(path);
  }

  #isSummed(sequence: number): boolean {
    return sequence <= this.#sums.through && !this.#damage.has("tables");
  }

  /** Looks up a row, and records nothing about it. */
  at(sequence: number, depth: Depth): VerifiedRow | "absent" | "lost" {
    try {
      const stored = this.#database.reading(() => this.#at[depth].row(sequence));
      return stored === undefined ? "absent" : (this.#verified(stored) ?? "lost");
    } catch (error) {
      if (!showsDamage(error)) throw error;
      return "lost";
    }
  }

  /** Returns the row, or records its loss if its checksums are stored. */
  expect(sequence: number): VerifiedRow | undefined {
    const row = this.at(sequence, "vote");
    if (typeof row === "object") return row;
    const sums = this.#sums.stored(sequence);
    if (sums) this.#damage.noteRow(sequence, { isLost: true, pathSum: sums[0], why: `record ${sequence} is unreadable` });
    return undefined;
  }

  noteHead({ sequence, path }: VerifiedRow): void {
    const why = `the record of ${path} does not match its checksum`;
    this.#damage.noteRow(sequence, { isLost: false, pathSum: pathSum(path), path, why });
  }

  /** The readable rows above `after` and up to `through`, in order. Nothing can be written until the iterator is closed. */
  *scan(after: number, through: number, depth: Depth): Generator<VerifiedRow, undefined> {
    const position = { after };
    for (let failures = 0; position.after < through; failures += 1) {
      const rows = this.#scanFrom(position, through, depth);
      try {
        for (let next = this.#next(rows); next !== undefined; next = this.#next(rows)) {
          if (next.done) return;
          failures = 0;
          yield next.value;
        }
      } finally {
        rows.return(undefined);
      }
      this.#skipCount += 1;
      position.after = position.after < 0 ? 0 : position.after + 2 ** Math.max(0, failures - SINGLE_STEPS_MAX);
    }
  }

  #next(rows: Iterator<VerifiedRow>): IteratorResult<VerifiedRow> | undefined {
    return this.#damage.attempt("records", () => rows.next());
  }

  *#scanFrom(position: { after: number }, through: number, depth: Depth): Generator<VerifiedRow, undefined> {
    let isBeyond = false;
    for (const stored of this.#after[depth].iterate(position.after + 1)) {
      // One row beyond the end may only have a damaged sequence, so the next one has to confirm it.
      if (isBeyond && stored[0] > through) return;
      if (isBeyond) this.#damage.note("records", "the records are out of order");
      isBeyond = stored[0] > through;
      if (isBeyond) continue;
      const row = stored[0] > position.after ? this.#verified(stored) : undefined;
      if (row === undefined) {
        this.#damage.note("records", `a record after number ${Math.max(0, position.after)} is unreadable`);
        this.#skipCount += 1;
        this.expect(stored[0]);
        continue;
      }
      position.after = row.sequence;
      yield row;
    }
  }

  /** The rows that the table `paths` does not have yet. Only their checksums can tell which files have lost one of them. */
  young(after: number, last: number): readonly VerifiedRow[] {
    const summed = this.#damage.has("tables") ? after : Math.max(after, Math.min(this.#sums.through, last));
    const rows = [...this.scan(after, summed, "vote")];
    const skipCount = this.#skipCount;
    for (const row of this.scan(summed, last, "vote")) rows.push(row);
    const found = new Set(rows.map(({ sequence }) => sequence));
    for (const sequence of this.#sums.sequencesAfter(after)) {
      const skipped = sequence <= after || found.has(sequence) ? undefined : this.expect(sequence);
      if (skipped !== undefined) rows.push(skipped);
    }
    if (this.#skipCount > skipCount)
      this.#damage.note("paths", "recent records are unreadable, and nothing tells which files they belong to");
    return rows;
  }

  #verified(stored: SummedRow): VerifiedRow | undefined {
    const [sequence, path, configuration, counter, node, operationId, head, content] = stored;
    const sums = this.#sums.of(sequence);
    const verdict = judge(stored, sums);
    if (verdict === "vote") return undefined;
    return {
      sequence,
      path,
      ballot: storedBallot(configuration, counter, node, this.#database.path),
      operationId,
      head: verdict === "head" ? DAMAGED_HEAD : head,
      content: content instanceof Uint8Array ? content : null,
      hasSums: sums !== undefined,
    };
  }
}
