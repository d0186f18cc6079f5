/**
 * The chunks whose copy on this node is damaged, missing or unreadable. Such a copy is never served (I10), and does not count
 * until it proves intact or is replaced (reconciler/chunk-repair.ts).
 *
 * Each bad copy has the rows of the owners that lack it. They may not be in the index, because a chunk that never arrived has no
 * rows there. The new copy is stored for all of them.
 */

import { messageOf } from "../../core/base/errors.ts";
import type { ChunkId } from "../../core/base/ids.ts";
import { chunkPartitionOf } from "../../core/cluster/map/map.ts";
import type { ChunkFiles, ChunkRow, NodeStore } from "../../core/datanode-ports.ts";
import type { Runtime } from "../../core/ports.ts";
import type { OwnedChunk } from "../../core/wire/owned-chunk.ts";
import type { CopyFault, CopyFaults } from "../health/copy-faults.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import { findRow } from "./chunk-owners.ts";
import type { FileChecks, FileFault } from "./file-checks.ts";

export interface BadCopiesParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly files: ChunkFiles;
  readonly checks: FileChecks;
  readonly maps: AdoptedMap;
  readonly copyFaults: CopyFaults;
  /** Whether a row of the chunk index is marked for deletion. The file that owns such a row needs no new copy. */
  readonly isDoomed: (row: OwnedChunk) => boolean;
}

export class BadCopies {
  readonly #parts: BadCopiesParts;
  /** For each bad chunk, the index rows of the files that need it. */
  readonly #lacking = new Map<ChunkId, readonly ChunkRow[]>();
  /** The bad chunks that have failed a check. The others have only not arrived yet. */
  readonly #damaged = new Set<ChunkId>();
  readonly #givenUp = new Set<ChunkId>();
  /** Counts how often a repair was given up, or taken up again. */
  changes = 0;
  #onNeeded: (chunk: ChunkId) => void = () => undefined;
  #onReplaced: (chunk: ChunkId) => void = () => undefined;

  constructor(parts: BadCopiesParts) {
    this.#parts = parts;
  }

  /** `run` is called when a copy that is needed here has to be replaced. */
  onNeeded(run: (chunk: ChunkId) => void): void {
    this.#onNeeded = run;
  }

  /** `run` is called when a bad copy has been replaced, or has proved intact. */
  onReplaced(run: (chunk: ChunkId) => void): void {
    this.#onReplaced = run;
  }

  /** Resumes the repair of the copies that were quarantined before this process started, and have not been replaced. */
  resume(): void {
    const { files, store } = this.#parts;
    for (const chunk of files.quarantined()) {
      const [row] = this.has(chunk) ? [] : store.rowsOfChunk(chunk, 1);
      const lacksCopy = row !== undefined && files.blob(chunk) === undefined && store.stripeOf(chunk)?.hasCopy !== false;
      if (lacksCopy) this.add(row, "it was found damaged before the last start");
    }
  }

  has(chunk: ChunkId): boolean {
    return this.#lacking.has(chunk);
  }

  isDamaged(chunk: ChunkId): boolean {
    return this.#damaged.has(chunk);
  }

  /** Whether the copy is bad and no file needs it, so that it only waits for garbage collection. */
  isGivenUp(chunk: ChunkId): boolean {
    return this.#givenUp.has(chunk);
  }

  /**
   * Marks the local copy as bad until it is replaced, which gives every file that lacked it its index row. `isExpected` means
   * that another node may still deliver the chunk, so the fault is not reported yet.
   */
  add(row: ChunkRow, why: string, { isExpected = false } = {}): void {
    const others = this.#rowsLacking(row.chunk).filter(({ owner }) => owner !== row.owner);
    this.#lacking.set(row.chunk, [row, ...others]);
    if (!isExpected) this.#damaged.add(row.chunk);
    if (this.neededRow(row.chunk) === undefined) return;
    this.#setGivenUp(row.chunk, false);
    if (!isExpected) this.#parts.copyFaults.damaged({ ...faultOf(row), why });
    this.#onNeeded(row.chunk);
  }

  /**
   * Marks a copy as bad, and quarantines it unless it is only unreadable. Its index rows stay until a good copy replaces it, so
   * the gap is found again after a restart.
   */
  async setAside(row: ChunkRow, fault: FileFault): Promise<void> {
    const wasBad = this.has(row.chunk);
    if (!wasBad) this.add(row, fault.why);
    const isNeeded = this.neededRow(row.chunk) !== undefined && !this.isGivenUp(row.chunk);
    this.#parts.checks.note(row.chunk, isNeeded ? fault : undefined);
    if (fault.kind === "unreadable" || (wasBad && fault.kind === "missing")) return;
    await this.#parts.files.quarantine(row.chunk).catch((error) => {
      this.#parts.runtime.log.warn("a damaged copy could not be set aside", { chunk: row.chunk, why: messageOf(error) });
    });
  }

  /**
   * The index row of a bad copy that has to be replaced. Undefined if the copy is good, if the chunk's partition has left this
   * node, or if all rows of the chunk are marked for deletion.
   */
  neededRow(chunk: ChunkId): ChunkRow | undefined {
    const { isDoomed, maps } = this.#parts;
    if (!this.has(chunk) || maps.numberOfPartition(chunkPartitionOf(maps.map, chunk)) === undefined) return undefined;
    return this.#findRow(chunk, (row) => !isDoomed(row));
  }

  /** Ends the repair of a copy that no file needs any more. If the chunk still has index rows, it stays marked as bad. */
  giveUp(chunk: ChunkId): void {
    const lacking = this.#rowsLacking(chunk);
    if (this.#parts.store.rowsOfChunk(chunk, 1).length === 0) this.#forget(chunk);
    this.#setGivenUp(chunk, this.has(chunk));
    this.#parts.checks.note(chunk);
    for (const row of lacking) this.#parts.copyFaults.obsolete(faultOf(row));
  }

  /** Call this when the deletion of a chunk was cancelled. If its copy is bad, it has to be replaced after all. */
  spare(chunk: ChunkId): void {
    for (const row of this.#rowsLacking(chunk))
      this.add(row, "it was already damaged when its deletion was cancelled", { isExpected: !this.isDamaged(chunk) });
  }

  /** Whether bytes with this checksum may replace the bad copy. */
  canReplace(chunk: ChunkId, checksum: string): boolean {
    return this.#findRow(chunk, (row) => row.checksum === checksum) !== undefined;
  }

  /** The index rows of the other files that lack this chunk, and expect the same checksum. */
  othersLacking({ chunk, owner, checksum }: ChunkRow): readonly ChunkRow[] {
    return this.#rowsLacking(chunk).filter((other) => other.owner !== owner && other.checksum === checksum);
  }

  /** Call this when a good copy has been stored for the files that own these rows. */
  replaced(chunk: ChunkId, rows: readonly ChunkRow[]): void {
    for (const row of rows) this.#parts.copyFaults.repaired(faultOf(row));
    const wasBad = this.has(chunk);
    this.#forget(chunk);
    this.#setGivenUp(chunk, false);
    this.#parts.checks.note(chunk);
    if (wasBad) this.#onReplaced(chunk);
  }

  #forget(chunk: ChunkId): void {
    this.#lacking.delete(chunk);
    this.#damaged.delete(chunk);
  }

  #setGivenUp(chunk: ChunkId, isGivenUp: boolean): void {
    if (isGivenUp !== this.#givenUp.has(chunk)) this.changes += 1;
    if (isGivenUp) this.#givenUp.add(chunk);
    else this.#givenUp.delete(chunk);
  }

  #rowsLacking(chunk: ChunkId): readonly ChunkRow[] {
    return this.#lacking.get(chunk) ?? [];
  }

  /** Searches the rows of the owners that lack the chunk, and then the rows in the index. */
  #findRow(chunk: ChunkId, isWanted: (row: ChunkRow) => boolean): ChunkRow | undefined {
    return this.#rowsLacking(chunk).find(isWanted) ?? findRow(this.#parts.store, chunk, isWanted);
  }
}

export function faultOf({ chunk, owner }: ChunkRow): Pick<CopyFault, "what" | "path" | "name"> {
  return { what: "chunk", path: owner, name: chunk };
}
