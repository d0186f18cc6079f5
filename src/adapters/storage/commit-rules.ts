/**
 * What a commit does to a DataNode's store. The store in SQLite and the one in memory both follow these rules, so the simulator
 * tests them. A file has one row for each version. The row with the highest sequence is its accepted value.
 */

import { assert } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { isRemembered, withMoved } from "../../core/cluster/map/lineage.ts";
import type {
  AcceptWrite,
  ContentWrite,
  DiskState,
  NodeWrites,
  StoredRegister,
  Trim,
  VersionBytes,
} from "../../core/datanode-ports.ts";
import { sameBallot } from "../../core/register/ballot.ts";
import type { Ballot } from "../../core/wire/generated/messages.ts";

export interface VersionRow {
  readonly sequence: number;
  /** The operation that created the version whose bytes the row holds. */
  readonly operationId: string;
}

export type NewRow = Omit<AcceptWrite, "earlier">;

/** The rows of all files, within a transaction. Reads show what it has written so far. */
export interface RowTransaction<Row extends VersionRow> {
  /** Returns the accepted value of a file that is about to change. Readers get the old one until the commit is durable (P1). */
  touch(path: Path): StoredRegister | undefined;
  of(path: Path): readonly Row[];
  find(path: Path, operationId: string): Row | undefined;
  contentOf(row: Row): Uint8Array | null;
  /** True if the row was accepted with a lower ballot. */
  isBelow(row: Row, ballot: Ballot): boolean;
  /** Adds a row to the change log, which makes it the accepted value. */
  append(row: NewRow, replaced: Row | undefined): void;
  /** Adds a row before all others, outside the change log. */
  prepend(path: Path, version: VersionBytes): void;
  rewrite(row: Row, version: VersionBytes): void;
  /** Removes a row that is not the accepted value. A crash may bring it back. */
  trim(path: Path, row: Row): void;
  /** Removes all rows of a file, if it has any. */
  drop(path: Path): void;
  logErasure(path: Path, ballot: Ballot): void;
}

export function writeRows<Row extends VersionRow>(table: RowTransaction<Row>, writes: NodeWrites): void {
  for (const path of writes.dropped ?? []) table.drop(path);
  for (const { path, ballot } of writes.erased ?? []) {
    table.drop(path);
    table.logErasure(path, ballot);
  }
  for (const write of writes.accepts) accept(table, write);
  for (const write of writes.contents ?? []) repair(table, write);
  for (const write of writes.trims) trim(table, write);
}

function accept<Row extends VersionRow>(table: RowTransaction<Row>, write: AcceptWrite): void {
  const { path, ballot, operationId, head, earlier = [] } = write;
  const before = table.touch(path);
  for (const version of earlier) table.append({ path, ballot, ...version, chosen: false }, table.find(path, version.operationId));
  const same = before && table.find(path, operationId);
  // A settle without bytes must keep the bytes that are already here.
  const content = write.content ?? (same === undefined ? null : table.contentOf(same));
  const chosen = write.chosen || (before?.chosen === true && sameBallot(before.ballot, ballot));
  table.append({ path, ballot, operationId, head, content, chosen }, same);
}

function repair<Row extends VersionRow>(table: RowTransaction<Row>, { path, thinsAt, ...version }: ContentWrite): void {
  const accepted = table.touch(path);
  if (accepted === undefined) return; // dropped meanwhile
  if (thinsAt !== undefined && !sameBallot(accepted.ballot, thinsAt)) return;
  const row = table.find(path, version.operationId);
  if (row === undefined) table.prepend(path, version);
  // The head of the accepted value is the register, which only an accept may change.
  else table.rewrite(row, row.sequence === accepted.sequence ? { ...version, head: accepted.head } : version);
}

/** Removes the rows of versions that a chosen head has dropped (P23). */
function trim<Row extends VersionRow>(table: RowTransaction<Row>, { path, ballot, keep }: Trim): void {
  const rows = table.of(path);
  const accepted = highestSequence(rows);
  for (const row of rows) {
    if (row.sequence !== accepted && !keep.includes(row.operationId) && table.isBelow(row, ballot)) table.trim(path, row);
  }
}

export function highestSequence(rows: readonly VersionRow[]): number | undefined {
  let highest: number | undefined;
  for (const { sequence } of rows) if (highest === undefined || sequence > highest) highest = sequence;
  return highest;
}

export function diskStateAfter(state: DiskState, writes: NodeWrites): DiskState {
  assert(writes.ceiling === undefined || writes.ceiling >= state.ceiling, "the stored ceiling only rises (P3)");
  return {
    ceiling: writes.ceiling ?? state.ceiling,
    map: writes.map ?? state.map,
    followed: writes.followed ?? state.followed,
    scrub: writes.scrub ?? state.scrub,
    purgedThroughMs: writes.purgedThroughMs ?? state.purgedThroughMs,
    spaceSamples: writes.spaceSamples ?? state.spaceSamples,
    unfinishedPuts: writes.unfinishedPuts ?? state.unfinishedPuts,
    unloggedCommits: state.unloggedCommits + (isRemembered(writes) ? 1 : 0),
    incarnations: writes.moved ? withMoved(state.incarnations) : state.incarnations,
    heard: writes.heard ?? state.heard,
    refused: (writes.refused ?? state.refused) || undefined,
    restoredAsOfMs: (writes.restoredAsOfMs ?? state.restoredAsOfMs) || undefined,
    writtenAtMs: writes.writtenAtMs ?? state.writtenAtMs,
    clockJumpMs: writes.clockJumpMs ?? state.clockJumpMs,
    clockSteps: writes.clockSteps ?? state.clockSteps,
  };
}
