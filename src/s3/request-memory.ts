/**
 * Admission control for S3 and the web console. A request reserves the memory that it needs besides the shared buffers for
 * chunks, and keeps it until its response has ended. If none is free, it waits for a bounded time in a bounded queue, and is then
 * refused.
 */
import { QdfsError } from "../base/errors.ts";
import { metric } from "../base/exposition.ts";
import { budgeted } from "../base/memory-budget.ts";
import { Semaphore, type SlotRequest } from "../base/semaphore.ts";
import { KIB, MIB, REQUEST_MEMORY_WAIT_MS } from "../limits.ts";
import type { Timers } from "../ports.ts";

/** The limit even with a larger budget. It is enough for 50,000 downloads. */
const REQUESTS_BYTES_MAX = 4096 * MIB;
/** Waiting requests take some memory too. So the queue has one place for each such amount of the limit. */
const BYTES_PER_PLACE = 256 * KIB;

/** The memory of one request. */
export interface Reservation {
  /** Reserves more. Calls must not overlap. @throws QdfsError OVERLOADED, which S3 clients see as SlowDown */
  add(sizeBytes: number): Promise<void>;
  /** Gives everything back, and ends a wait. It may be called more than once. */
  release(): void;
}

export class RequestMemory {
  readonly bytesMax: number;
  readonly #bytes: Semaphore;
  #refusals = 0;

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
      ])
    );
  }

  /** Begins an empty reservation. */
  reserve(timers: Timers): Reservation {
    let heldBytes = 0;
    let isReleased = false;
    let waiting: SlotRequest | undefined;
    const release = (): void => {
      isReleased = true;
      waiting?.cancel();
      this.#bytes.give(heldBytes);
      heldBytes = 0;
    };
    const add = async (wantedBytes: number): Promise<void> => {
      // One request counts as at most half of the limit, so that even the largest can run beside others.
      const sizeBytes = Math.min(wantedBytes, Math.floor(this.bytesMax / 2) - heldBytes);
      if (sizeBytes > 0 && !this.#bytes.take(sizeBytes)) {
        const mayWait = !isReleased && this.#bytes.waiting < this.bytesMax / BYTES_PER_PLACE;
        waiting = mayWait ? this.#bytes.request(sizeBytes, timers, REQUEST_MEMORY_WAIT_MS) : undefined;
        if (!(await waiting?.granted)) {
          if (!isReleased) this.#refusals += 1;
          throw new QdfsError("OVERLOADED", "the server's memory budget (--memory) is in use by other requests. Try again later");
        }
      }
      heldBytes += sizeBytes;
      if (isReleased) release();
    };
    return { add, release };
  }
}

let shared: RequestMemory | undefined;

/** The one limit of this process. */
export function requestMemory(): RequestMemory {
  shared ??= new RequestMemory(budgeted("requests", REQUESTS_BYTES_MAX));
  return shared;
}
