/**
 * Checks rows of the chunk index that their owner does not name, but that nothing has released (P66). A restart or a lost message
 * leaves such rows. So does one flipped bit in the row's owner, in the index of paths or in the head, and then the chunk may be
 * the only copy of a live file. The rows are gathered, so that one search of all heads serves many of them.
 *
 * The search comes before the steps of P22, because their settle would write an empty head over a file that is only hidden.
 */

import { codeOf, isOperatingFailure } from "../../../core/base/errors.ts";
import type { ChunkId } from "../../../core/base/ids.ts";
import type { ChunkRow, NodeStore } from "../../../core/datanode-ports.ts";
import { versionsOf } from "../../../core/register/holdings.ts";
import { readNeed } from "../../../core/register/quorum.ts";
import { chunkIn, partsOfId } from "../../../core/wire/extents.ts";
import type { Head } from "../../../core/wire/generated/messages.ts";
import { rowName } from "../../../core/wire/owned-chunk.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import { rowOfOwner } from "../../chunks/chunk-owners.ts";
import type { ChunkStore } from "../../chunks/chunk-store.ts";
import { requireUndamaged } from "../../health/database-damage.ts";
import type { ChunkRepair } from "../../reconciler/chunk-repair.ts";
import { UPLOADS_AT_ONCE } from "./orphan-list.ts";
import { type OwnedRows, uploadOf } from "./owned-rows.ts";
import { OwnerSearch, type OwnerSearchParts } from "./owner-search.ts";

/** A search begins when this many rows, or UPLOADS_AT_ONCE uploads, are waiting. */
const ROWS_AT_ONCE = 65_536;
/** A search is repeated if replicas have changed meanwhile. */
const SEARCH_TRIES_MAX = 3;

export interface UnreleasedRowsParts extends OwnerSearchParts {
  readonly store: NodeStore;
  readonly chunks: ChunkStore;
  readonly chunkRepair: ChunkRepair;
  readonly worker: Worker;
  /** For how long this store has heard nothing of the row's put. */
  readonly quietMs: (row: ChunkRow) => number;
}

export interface SearchOutcomes {
  /** Gets the rows that no file needs. */
  readonly collect: (groups: readonly OwnedRows[]) => Promise<void>;
  /** Gets the reason for which all rows of a search stay. */
  readonly onKept: (error: unknown) => void;
}

interface Waiting extends OwnedRows {
  /** Monotonic. */
  readonly sinceMs: number;
}

export class UnreleasedRows {
  readonly #parts: UnreleasedRowsParts;
  readonly #outcomes: SearchOutcomes;
  readonly #waiting: Waiting[] = [];
  readonly #uploads = new Set<string>();
  #rowCount = 0;
  #running: Promise<void> = Promise.resolve();

  constructor(parts: UnreleasedRowsParts, outcomes: SearchOutcomes) {
    this.#parts = parts;
    this.#outcomes = outcomes;
  }

  /** Adds rows that `head`, the head of their owner, does not name. */
  async add({ owner, rows: all }: OwnedRows, head: Head): Promise<void> {
    if (all.length === 0) return;
    const { chunks, worker } = this.#parts;
    const isMisspelled = misspelledIn(head);
    const rows = all.filter((row) => !isMisspelled(row) || chunks.bad.has(row.chunk));
    if (rows.length < all.length) worker.recordFailure(`the record of ${owner} seems to be damaged, so its chunks are kept`);
    if (rows.length === 0) return;
    this.#waiting.push({ owner, rows, sinceMs: worker.runtime.clock.monotonicMs() });
    this.#rowCount += rows.length;
    for (const row of rows) this.#uploads.add(uploadOf(row));
    if (this.#rowCount >= ROWS_AT_ONCE || this.#uploads.size >= UPLOADS_AT_ONCE) await this.flush();
    else await this.#running; // this bounds the rows in memory
  }

  /** Searches for the rows that are waiting, and collects those that no file needs. */
  flush(): Promise<void> {
    const groups = this.#waiting.splice(0);
    this.#uploads.clear();
    this.#rowCount = 0;
    if (groups.length > 0) this.#running = this.#running.then(() => this.#searchAndCollect(groups));
    return this.#running;
  }

  async #searchAndCollect(groups: readonly Waiting[], triesLeft = SEARCH_TRIES_MAX): Promise<void> {
    const { chunks, quietMs, worker } = this.#parts;
    try {
      const all = groups.flatMap(({ rows }) => rows);
      const needed = await this.#neededChunks(all);
      await chunks.spare(all.filter(({ chunk }) => needed.has(chunk)));
      const nowMs = worker.runtime.clock.monotonicMs();
      // A put may have continued during the search.
      const unneeded = groups.map(({ owner, rows, sinceMs }) => ({
        owner,
        rows: rows.filter((row) => !needed.has(row.chunk) && quietMs(row) >= nowMs - sinceMs),
      }));
      await this.#outcomes.collect(unneeded);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      if (codeOf(error) === "CONFIGURATION_STALE" && triesLeft > 1) await this.#searchAndCollect(groups, triesLeft - 1);
      else this.#outcomes.onKept(error);
    }
  }

  /** The chunks for which some file depends on one of these rows. A file that lacks a row of its own gets one. */
  async #neededChunks(suspects: readonly ChunkRow[]): Promise<ReadonlySet<ChunkId>> {
    const { store, worker } = this.#parts;
    requireUndamaged(store);
    const names = new Set(suspects.map(rowName));
    const needed = new Set<ChunkId>();
    const search = new OwnerSearch(this.#parts, worker, readNeed);
    for await (const row of search.rowsFor(new Set(suspects.map(({ chunk }) => chunk)))) {
      const hasRow = rowOfOwner(store, row) !== undefined || (await this.#restore(row));
      if (!hasRow || names.has(rowName(row))) needed.add(row.chunk);
      await worker.yieldIfDue();
    }
    requireUndamaged(store);
    return needed;
  }

  async #restore(row: ChunkRow): Promise<boolean> {
    await this.#parts.chunkRepair.adopt([row]);
    return this.#parts.chunks.rowOf(row) !== undefined;
  }
}

/**
 * Tells whether the head names a row's bytes under an upload ID that differs in one character. IDs are random, so one of the two
 * is damaged. An old head has no checksum that would show that.
 */
function misspelledIn(head: Head): (row: ChunkRow) => boolean {
  const extents = versionsOf(head).flatMap((version) => version.extents);
  const byStart = Map.groupBy(extents, ({ upload }) => upload.slice(0, upload.length >> 1));
  const byEnd = Map.groupBy(extents, ({ upload }) => upload.slice(upload.length >> 1));
  return ({ chunk, checksum }) => {
    const { upload, index } = partsOfId(chunk);
    const middle = upload.length >> 1;
    const similar = [...(byStart.get(upload.slice(0, middle)) ?? []), ...(byEnd.get(upload.slice(middle)) ?? [])];
    const differsInOne = (other: string): boolean => [...upload].filter((digit, at) => digit !== other[at]).length === 1;
    return similar.some(
      (extent) => extent.upload !== upload && differsInOne(extent.upload) && chunkIn(extent, index)?.checksum === checksum,
    );
  };
}
