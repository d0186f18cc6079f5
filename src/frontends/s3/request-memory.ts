/**
 * Admission control for S3 and the web console. A request reserves the memory that it needs besides the shared buffers for
 * chunks, and keeps it until its response has ended. If none is free, it waits for a bounded time in a bounded queue, and is then
 * refused. While requests wait, responses whose clients have stopped reading are ended to make room for them.
 */

import { Semaphore, type SlotRequest } from "../../core/base/concurrency/semaphore.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { limitToBudget } from "../../core/base/memory/memory-budget.ts";
import { metric } from "../../core/base/metrics/exposition.ts";
import { KIB, MIB, REQUEST_MEMORY_WAIT_MS } from "../../core/limits.ts";
import type { Timers } from "../../core/ports.ts";

/** The limit even with a larger budget. It is enough for 50,000 downloads. */
const REQUESTS_BYTES_MAX = 4096 * MIB;
/** Waiting requests take some memory too, above all for the start of a body. Together they may take as much as the limit. */
const WAITING_BYTES = { withBody: 256 * KIB, withoutBody: 24 * KIB } as const;
/** A response gives way to waiting requests if its client has accepted nothing for this long. */
export const GIVE_WAY_MS = 20_000;
const SWEEP_MS = 1_000;
/** Memory is plentiful while at most this part of the limit is in use. */
const PLENTIFUL_PART = 1 / 8;

/** The connection of a request. */
export interface RequestConnection {
  readonly hasBody: boolean;
  /** How long the response has waited for the client to accept more of it. 0 if it is not waiting for the client. */
  stalledMs(): number;
  close(): void;
}

/** The memory of one request. */
export interface Reservation {
  /** Reserves more. Calls must not overlap. @throws QdfsError OVERLOADED, which S3 clients see as SlowDown */
  add(sizeBytes: number): Promise<void>;
  /** Reserves more at once, but only while little of the limit is in use. Returns whether it did. */
  addIfPlentiful(sizeBytes: number): boolean;
  /**
   * Takes free memory until another request needs it, which calls `onReclaimed`. Returns false if too little is free. A request
   * may borrow only once.
   */
  borrow(sizeBytes: number, onReclaimed: () => void): boolean;
  /** Gives everything back, and ends a wait. It may be called more than once. */
  release(): void;
}

export class RequestMemory {
  readonly bytesMax: number;
  readonly #bytes: Semaphore;
  /** The connections that hold memory, each with the function that releases it. */
  readonly #holders = new Map<RequestConnection, () => void>();
  /** The functions that reclaim borrowed memory, the oldest loan first. There are none while requests wait. */
  readonly #loans = new Set<() => void>();
  #waitingBytes = 0;
  #isSweeping = false;
  #refusals = 0;
  #stalledCount = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
    this.#bytes = new Semaphore(bytesMax);
  }

  get usedBytes(): number {
    return this.#bytes.used;
  }

  metrics(): string {
    return (
      metric("qdfs_s3_request_memory_bytes", "Memory that requests in progress have reserved.", [["", this.usedBytes]]) +
      metric("qdfs_s3_request_memory_limit_bytes", "The part of the memory budget that requests can reserve.", [
        ["", this.bytesMax],
      ]) +
      metric("qdfs_s3_memory_refusals_total", "Requests that got SlowDown because they could not reserve memory.", [
        ["", this.#refusals],
      ]) +
      metric(
        "qdfs_s3_stalled_responses_total",
        "Downloads that were closed because the client had stopped reading while memory was short.",
        [["", this.#stalledCount]],
      )
    );
  }

  /** Begins an empty reservation. */
  reserve(timers: Timers, connection?: RequestConnection): Reservation {
    let heldBytes = 0;
    let isReleased = false;
    let waiting: SlotRequest | undefined;
    let reclaim: (() => void) | undefined;
    const release = (): void => {
      isReleased = true;
      waiting?.cancel();
      reclaim?.();
      if (connection !== undefined) this.#holders.delete(connection);
      this.#bytes.give(heldBytes);
      heldBytes = 0;
    };
    const add = async (wantedBytes: number): Promise<void> => {
      // One request counts as at most half of the limit, so that even the largest can run beside others.
      const sizeBytes = Math.min(wantedBytes, Math.floor(this.bytesMax / 2) - heldBytes);
      if (sizeBytes > 0 && !this.#take(sizeBytes)) {
        waiting = isReleased ? undefined : this.#enqueue(sizeBytes, connection?.hasBody ?? false, timers);
        if (!(await waiting?.granted)) {
          if (!isReleased) this.#refusals += 1;
          throw new QdfsError("OVERLOADED", "the server's memory budget (--memory) is in use by other requests. Try again later");
        }
      }
      heldBytes += sizeBytes;
      if (isReleased) release();
      else if (connection !== undefined && heldBytes > 0) this.#holders.set(connection, release);
    };
    const addIfPlentiful = (sizeBytes: number): boolean => {
      if (isReleased || this.usedBytes + sizeBytes > PLENTIFUL_PART * this.bytesMax || !this.#bytes.take(sizeBytes)) return false;
      heldBytes += sizeBytes;
      return true;
    };
    const borrow = (sizeBytes: number, onReclaimed: () => void): boolean => {
      if (isReleased || sizeBytes > this.#bytes.free || !this.#bytes.take(sizeBytes)) return false;
      const endLoan = (): void => {
        if (!this.#loans.delete(endLoan)) return;
        onReclaimed();
        this.#bytes.give(sizeBytes);
      };
      this.#loans.add(endLoan);
      reclaim = endLoan;
      return true;
    };
    return { add, addIfPlentiful, borrow, release };
  }

  /** Takes memory without waiting, and reclaims as many loans as that needs. */
  #take(sizeBytes: number): boolean {
    for (const reclaim of this.#loans) {
      if (this.#bytes.free >= sizeBytes) break;
      reclaim();
    }
    return this.#bytes.take(sizeBytes);
  }

  /** Returns undefined if the queue is full. */
  #enqueue(sizeBytes: number, hasBody: boolean, timers: Timers): SlotRequest | undefined {
    if (this.#waitingBytes >= this.bytesMax) return undefined;
    const ownBytes = hasBody ? WAITING_BYTES.withBody : WAITING_BYTES.withoutBody;
    const place = this.#bytes.request(sizeBytes, timers, REQUEST_MEMORY_WAIT_MS);
    this.#waitingBytes += ownBytes;
    void place.granted.then(() => {
      this.#waitingBytes -= ownBytes;
    });
    if (!this.#isSweeping) this.#sweep(timers);
    return place;
  }

  /** Ends as many stalled responses as the waiting requests need, the longest stalled first. Repeats while requests wait. */
  #sweep(timers: Timers): void {
    this.#isSweeping = this.#bytes.waiting > 0;
    if (!this.#isSweeping) return;
    timers.after(SWEEP_MS, () => this.#sweep(timers));
    const holders = [...this.#holders].map(([connection, release]) => ({ connection, release, ms: connection.stalledMs() }));
    for (const { connection, release, ms } of holders.sort((a, b) => b.ms - a.ms)) {
      if (ms < GIVE_WAY_MS || this.#bytes.waiting === 0) return;
      this.#stalledCount += 1;
      connection.close();
      release();
    }
  }
}

let shared: RequestMemory | undefined;

/** The one limit of this process. */
export function requestMemory(): RequestMemory {
  shared ??= new RequestMemory(limitToBudget("requests", REQUESTS_BYTES_MAX));
  return shared;
}
