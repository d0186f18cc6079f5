/**
 * What a session has yet to send. Calls made in one turn of the event loop go out in one batch. While the connection is
 * congested, they collect into larger batches. Hints that are not urgent wait a moment, so that they can share a batch with a
 * call.
 */
import { BATCH_BYTES_MAX } from "../../../core/limits.ts";
import type { Timers } from "../../../core/ports.ts";
import type { Chosen, Request } from "../../../core/wire/generated/messages.ts";
import type { SessionConnection } from "./connection.ts";
import type { PendingCall } from "./pending-calls.ts";

/** Hints about chosen values that wait for a batch. Further ones are dropped, which at worst makes a read slower. */
const HINTS_MAX = 4_096;
/** How long hints about chosen values wait for a batch. */
export const HINT_DELAY_MS = 20;

export class SessionOutbox {
  readonly #timers: Timers;
  #connection: SessionConnection | undefined;
  #calls: PendingCall[] = [];
  #sizeBytes = 0;
  #hints: Chosen[] = [];
  #isFlushScheduled = false;
  #areHintsScheduled = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Sends over this connection from now on. */
  attach(connection: SessionConnection): void {
    this.#connection = connection;
    this.#flushSoon();
  }

  /** Calls wait for the next connection. Hints are dropped, because they only save time. */
  detach(): void {
    this.#connection = undefined;
    this.#hints = [];
  }

  clear(): void {
    this.#calls = [];
    this.#sizeBytes = 0;
  }

  add(call: PendingCall): void {
    this.#calls.push(call);
    this.#sizeBytes += call.sizeBytes;
    this.#flushSoon();
  }

  hint(chosen: Chosen, isUrgent = false): void {
    if (this.#connection === undefined || this.#hints.length >= HINTS_MAX) return;
    this.#hints.push(chosen);
    if (isUrgent) this.#flushSoon();
    if (isUrgent || this.#areHintsScheduled) return;
    this.#areHintsScheduled = true;
    this.#timers.after(HINT_DELAY_MS, () => {
      this.#areHintsScheduled = false;
      if (this.#hints.length > 0) this.flush();
    });
  }

  /** Sends an empty batch. */
  ping(): void {
    this.#writable?.write({});
  }

  /** Sends as much as the connection takes. */
  flush(): void {
    while (this.#writable !== undefined && this.#calls.length + this.#hints.length > 0) this.#sendBatch(this.#writable);
  }

  get #writable(): SessionConnection | undefined {
    return this.#connection?.isCongested ? undefined : this.#connection;
  }

  #flushSoon(): void {
    if (this.#isFlushScheduled || this.#writable === undefined) return;
    this.#isFlushScheduled = true;
    this.#timers.soon(() => {
      this.#isFlushScheduled = false;
      this.flush();
    });
  }

  #sendBatch(connection: SessionConnection): void {
    const requests: Request[] = [];
    let batchBytes = 0;
    let taken = 0;
    for (const call of this.#calls) {
      if (batchBytes >= BATCH_BYTES_MAX) break;
      taken += 1;
      this.#sizeBytes -= call.sizeBytes;
      if (call.done) continue; // the caller was told that this request was not sent
      call.sent = true;
      batchBytes += call.sizeBytes;
      requests.push(call.request);
    }
    this.#calls = this.#calls.slice(taken);
    const chosen = this.#hints;
    if (chosen.length > 0) this.#hints = [];
    if (requests.length + chosen.length > 0) connection.write({ requests, chosen }, batchBytes);
  }
}
