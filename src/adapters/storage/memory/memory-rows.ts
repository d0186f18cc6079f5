/** The rows and the change log of a node store in memory. Tests and the simulator can damage them, as a bad disk would. */
import { NO_BYTES } from "../../../core/base/bytes.ts";
import type { Path } from "../../../core/base/ids.ts";
import { DAMAGED_HEAD, type StoredChange, type VersionBytes } from "../../../core/datanode-ports.ts";
import { ABSENT, compareBallots, sameBallot } from "../../../core/register/ballot.ts";
import type { Ballot } from "../../../core/wire/generated/messages.ts";
import type { NewRow, RowTransaction } from "../commit-rules.ts";
import { earlierHead } from "../earlier-head.ts";
import { JournaledMap } from "../journaled-map.ts";

export interface MemoryRow extends NewRow {
  readonly sequence: number;
  head: Uint8Array;
  content: Uint8Array | null;
  chosen: boolean;
}

export class MemoryRows implements RowTransaction<MemoryRow> {
  /** The state before the last `begin`. It has the accepted values only of files that were touched since. */
  before = { sequence: 0, accepted: new Map<Path, MemoryRow | undefined>() };
  /** The highest sequence of any row or erasure. */
  sequence = 0;
  #lowestSequence = 0;
  /** The rows of each file, by rising sequence. No list is empty. */
  readonly #files = new JournaledMap<Path, readonly MemoryRow[]>();
  readonly #erased = new JournaledMap<Path, StoredChange>();
  /** Rows whose chosen mark would be lost in a crash. */
  #unsavedMarks: MemoryRow[] = [];
  /** The files whose heads were ever damaged. */
  #damaged = new Set<Path>();

  begin(): void {
    this.before = { sequence: this.sequence, accepted: new Map() };
    this.#files.begin();
    this.#erased.begin();
  }

  commit(): void {
    this.#files.commit();
    this.#erased.commit();
  }

  rollback(): void {
    this.sequence = this.before.sequence;
    this.#files.rollback();
    this.#erased.rollback();
  }

  copyFrom(other: MemoryRows): void {
    const saved = (row: MemoryRow): MemoryRow => ({ ...row, chosen: row.chosen && !other.#unsavedMarks.includes(row) });
    this.#files.copyFrom(other.#files, (rows) => rows.map(saved));
    this.#erased.copyFrom(other.#erased);
    this.#damaged = new Set(other.#damaged);
    this.sequence = other.sequence;
    this.#lowestSequence = other.#lowestSequence;
  }

  /** The stored files, in the order of their first acceptance. */
  paths(): Path[] {
    return [...this.#files.now.keys()];
  }

  all(): MemoryRow[] {
    return [...this.#files.now.values()].flat();
  }

  of(path: Path): readonly MemoryRow[] {
    return this.#files.now.get(path) ?? [];
  }

  accepted(path: Path): MemoryRow | undefined {
    return this.#files.now.get(path)?.at(-1);
  }

  find(path: Path, operationId: string): MemoryRow | undefined {
    return this.of(path).find((row) => row.operationId === operationId);
  }

  /** The operations for which inline bytes of a file are stored. */
  contents(path: Path): readonly string[] {
    return this.of(path)
      .filter(({ content }) => content !== null)
      .map(({ operationId }) => operationId);
  }

  changesAfter(sequence: number): StoredChange[] {
    if (sequence >= this.sequence) return [];
    const newest = Array.from(this.#files.now.values(), (rows) => rows.at(-1)).filter((row) => row !== undefined);
    const erased = this.#erased.now.values();
    return [...newest, ...erased].filter((change) => change.sequence > sequence).sort((a, b) => a.sequence - b.sequence);
  }

  contentOf(row: MemoryRow): Uint8Array | null {
    return row.content;
  }

  isBelow(row: MemoryRow, ballot: Ballot): boolean {
    return compareBallots(row.ballot, ballot) < 0;
  }

  touch(path: Path): MemoryRow | undefined {
    if (!this.before.accepted.has(path)) this.before.accepted.set(path, this.accepted(path));
    return this.accepted(path);
  }

  append(row: NewRow, replaced: MemoryRow | undefined): void {
    this.#files.set(row.path, [...this.#without(row.path, replaced), this.#written({ ...row, sequence: ++this.sequence })]);
  }

  prepend(path: Path, version: VersionBytes): void {
    const row = { path, ballot: ABSENT, ...version, chosen: false, sequence: --this.#lowestSequence };
    this.#files.set(path, [row, ...this.of(path)]);
  }

  rewrite(row: MemoryRow, version: VersionBytes): void {
    const rows = this.of(row.path).map((other) => (other === row ? this.#written({ ...row, ...version }) : other));
    this.#files.set(row.path, rows);
  }

  trim(path: Path, row: MemoryRow): void {
    this.#files.set(path, this.#without(path, row));
  }

  drop(path: Path): void {
    this.touch(path);
    this.#files.set(path, undefined);
  }

  logErasure(path: Path, ballot: Ballot): void {
    this.#erased.set(path, { sequence: ++this.sequence, path, ballot, head: NO_BYTES, chosen: true, erased: true });
  }

  mark(row: MemoryRow): void {
    if (!row.chosen) this.#unsavedMarks.push(row);
    row.chosen = true;
  }

  unmarkedSequences(): readonly number[] {
    return [...this.#files.now.values()]
      .flatMap((rows) => rows.slice(-1))
      .flatMap(({ chosen, sequence }) => (chosen ? [] : sequence));
  }

  saveMarks(): void {
    this.#unsavedMarks = [];
  }

  loseUnsavedMarks(): void {
    for (const row of this.#unsavedMarks.splice(0)) row.chosen = false;
  }

  /** Damages inline bytes. Returns false if there is no such byte. */
  flipBit(path: Path, operationId: string, index: number): boolean {
    const row = this.find(path, operationId);
    if (row?.content?.[index] === undefined) return false;
    row.content = row.content.map((byte, at) => (at === index ? byte ^ 1 : byte));
    return true;
  }

  /** Damages the head of a file's accepted value, so that it does not match its checksum. Returns false if there is none. */
  damageHead(path: Path): boolean {
    const row = this.accepted(path);
    if (row === undefined) return false;
    row.head = DAMAGED_HEAD;
    this.#damaged.add(path);
    return true;
  }

  /** A file whose accepted value still has a damaged head. */
  damagedPath(): Path | undefined {
    return this.#damaged.values().find((path) => this.accepted(path)?.head === DAMAGED_HEAD);
  }

  /** Restores the damaged heads of earlier rows. */
  restoreHeads(): void {
    for (const path of this.#damaged) {
      const accepted = this.accepted(path)?.head ?? DAMAGED_HEAD;
      for (const row of this.of(path))
        if (row.head === DAMAGED_HEAD) row.head = earlierHead(accepted, row.operationId) ?? DAMAGED_HEAD;
    }
  }

  /** Removes all rows of the last accept, as if it had never happened. The value before it shows again, if there is one. */
  loseAccepted(path: Path): void {
    const ballot = this.accepted(path)?.ballot ?? ABSENT;
    const rows = this.of(path).filter((row) => !sameBallot(row.ballot, ballot));
    this.#files.set(path, rows.length > 0 ? rows : undefined);
  }

  loseFile(path: Path): void {
    this.#files.set(path, undefined);
  }

  loseContent(path: Path, operationId: string): void {
    const row = this.find(path, operationId);
    if (row !== undefined) row.content = null;
  }

  #without(path: Path, row: MemoryRow | undefined): MemoryRow[] {
    return this.of(path).filter((other) => other !== row);
  }

  /** A commit does not save the chosen marks of its own rows. */
  #written(row: MemoryRow): MemoryRow {
    if (row.chosen) this.#unsavedMarks.push(row);
    return row;
  }
}
