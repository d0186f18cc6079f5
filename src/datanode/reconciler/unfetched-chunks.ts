/**
 * Decides what it means that no peer could provide a chunk: an alarm, a missed write, or nothing, because no file needs the
 * chunk. That takes the head of the owning file, so the chunks of a large file are collected for a while and examined together.
 */

import { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { ChunkId, Path } from "../../core/base/ids.ts";
import type { ChunkRow } from "../../core/datanode-ports.ts";
import { hasManyChunks, ownedIn } from "../../core/register/holdings.ts";
import type { Head } from "../../core/wire/generated/messages.ts";
import type { Worker } from "../../core/workers/worker.ts";
import { faultOf } from "../chunks/bad-copies.ts";
import type { ChunkStore } from "../chunks/chunk-store.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import { anyHead } from "../coordinator/settler.ts";
import type { CopyFaults } from "../health/copy-faults.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";

/** The pause between two examinations of a large file. */
const COLLECT_MS = 30_000;

export interface UnfetchedChunksParts {
  readonly chunks: ChunkStore;
  readonly coordinator: Coordinator;
  readonly copyFaults: CopyFaults;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
}

export interface FailedFetch {
  readonly row: ChunkRow;
  /** All other replicas have answered, and none has an intact copy. */
  readonly isLost: boolean;
  /** A repair is never given up at its first attempt. */
  readonly isRetry: boolean;
}

export class UnfetchedChunks {
  readonly #parts: UnfetchedChunksParts;
  readonly #worker: Worker;
  /** The large files that were examined recently, with the fetches that have failed since. */
  readonly #collected = new Map<Path, Map<ChunkId, FailedFetch>>();
  /** Bounds the memory of decoded heads. */
  readonly #oneAtATime = new Semaphore(1);

  constructor(parts: UnfetchedChunksParts, worker: Worker) {
    this.#parts = parts;
    this.#worker = worker;
  }

  /** Reports the fault, or gives up the repair if no head names the chunk. Returns false if it is given up. */
  async report(failed: FailedFetch): Promise<boolean> {
    const { row, isRetry } = failed;
    const collected = this.#collected.get(row.owner);
    if (collected === undefined) return (await this.#examine(row.owner, [failed])) > 0;
    collected.set(row.chunk, failed);
    if (isRetry && this.#parts.chunks.bad.isGivenUp(row.chunk)) return false;
    this.#record(row, false);
    return true;
  }

  /**
   * A copy that has never arrived is an alarm only if no replica has it, and its file certainly still needs it. Only a head that
   * was settled after the fetch shows that, because the others may have deleted the chunk after a write that this node has
   * missed.
   * @returns how many of the chunks may still be needed
   */
  async #examine(owner: Path, all: readonly FailedFetch[]): Promise<number> {
    const { chunks, coordinator } = this.#parts;
    const isNamed = all.some(({ isRetry }) => isRetry) ? await this.#index(owner, await anyHead(this.#parts, owner)) : undefined;
    const needed: FailedFetch[] = [];
    for (const failed of all) {
      if (failed.isRetry && isNamed?.(failed.row.chunk) === false) chunks.bad.giveUp(failed.row.chunk);
      else needed.push(failed);
      await this.#worker.yieldIfDue();
    }
    const needsProof = needed.some(({ row, isLost }) => isLost && !chunks.bad.isDamaged(row.chunk));
    const settled = needsProof ? await coordinator.settledHead(owner, "settle").catch(ignoreFailure) : undefined;
    const isCertain = await this.#index(owner, settled);
    for (const { row, isLost } of needed)
      await this.#worker.slice.run(() => this.#record(row, isLost && isCertain?.(row.chunk) === true));
    return needed.length;
  }

  /** Indexes the chunks of a head. If it is large, the file's further failures wait for the next examination. */
  async #index(owner: Path, head: Head | undefined): Promise<((chunk: ChunkId) => boolean) | undefined> {
    if (head === undefined) return undefined;
    if (hasManyChunks(head) && !this.#collected.has(owner)) this.#collect(owner);
    return await this.#worker.slice.run(() => ownedIn(owner, head));
  }

  #collect(owner: Path): void {
    const collected = new Map<ChunkId, FailedFetch>();
    this.#collected.set(owner, collected);
    this.#worker.after(COLLECT_MS, () => {
      if (collected.size === 0) return void this.#collected.delete(owner);
      const examined = this.#oneAtATime.run(async () => {
        this.#collect(owner);
        if (!this.#worker.isStopped) await this.#examine(owner, [...collected.values()]);
      });
      this.#worker.track(examined.catch((error: unknown) => this.#worker.recordOrThrow(error)));
    });
  }

  #record(row: ChunkRow, isCertainlyLost: boolean): void {
    const { chunks, copyFaults } = this.#parts;
    if (chunks.bad.neededRow(row.chunk) === undefined) return;
    const fault = { ...faultOf(row), why: "no peer could provide an intact copy" };
    if (chunks.bad.isDamaged(row.chunk) || isCertainlyLost) copyFaults.damaged(fault);
    else copyFaults.missed(fault);
  }
}
