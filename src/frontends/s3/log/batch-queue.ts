/** Writes log entries in batches, in the background. Requests never wait for a log: if the queue is full, entries are dropped. */

import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import { messageOf } from "../../../core/base/errors.ts";
import { MIB } from "../../../core/limits.ts";
import type { Cancel, Runtime } from "../../../core/ports.ts";

const GATHER_MS = 50;
const RETRY_MS = 2_000;
/** How long a server that stops waits for its logs. */
const FLUSH_MS = 2_000;
const QUEUED_CHARS_MAX = 8 * MIB;
/** At three bytes for each character, a batch still fits into a call of the control plane. */
const BATCH_CHARS = MIB / 8;

export class BatchQueue<Entry> {
  readonly #runtime: Runtime;
  readonly #name: string;
  readonly #write: (entries: readonly Entry[], dropped: number) => Promise<void>;
  readonly #batches: { readonly entries: Entry[]; chars: number; isClosed: boolean }[] = [];
  #chars = 0;
  #dropped = 0;
  #reported = 0;
  #cancel: Cancel | undefined;
  #writing: Promise<void> | undefined;
  #isFailing = false;

  /** `write` is also told how many entries were dropped since its last success. If it rejects, the batch is retried. */
  constructor(runtime: Runtime, name: string, write: (entries: readonly Entry[], dropped: number) => Promise<void>) {
    this.#runtime = runtime;
    this.#name = name;
    this.#write = write;
  }

  get dropped(): number {
    return this.#dropped;
  }

  /** `chars`: the size of the entry. Entries of strangers may fill only a part of the queue, which leaves room for the others. */
  add(entry: Entry, chars: number, isOfStranger: boolean): void {
    if (this.#chars >= (isOfStranger ? QUEUED_CHARS_MAX / 4 : QUEUED_CHARS_MAX)) {
      this.drop();
      return;
    }
    const last = this.#batches.at(-1);
    if (last === undefined || last.isClosed || last.chars >= BATCH_CHARS)
      this.#batches.push({ entries: [entry], chars, isClosed: false });
    else {
      last.entries.push(entry);
      last.chars += chars;
    }
    this.#chars += chars;
    this.#schedule();
  }

  /** Counts an entry that is not written. */
  drop(): void {
    this.#dropped += 1;
    this.#schedule();
  }

  /** Tries to write what is queued, for a limited time. Never rejects. */
  async flush(): Promise<void> {
    const written = Promise.resolve(this.#writing).then(() => this.#start());
    await withTimeout(this.#runtime.timers, FLUSH_MS, written);
    this.#unschedule();
  }

  #schedule(): void {
    if (this.#writing !== undefined) return;
    this.#cancel ??= this.#runtime.timers.after(this.#isFailing ? RETRY_MS : GATHER_MS, () => void this.#start());
  }

  #unschedule(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #start(): Promise<void> {
    this.#unschedule();
    this.#writing ??= this.#writeQueued().then(() => {
      this.#writing = undefined;
      if (this.#batches.length > 0 || this.#dropped > this.#reported) this.#schedule();
    });
    return this.#writing;
  }

  async #writeQueued(): Promise<void> {
    if (this.#batches.length === 0 && this.#dropped > this.#reported)
      this.#batches.push({ entries: [], chars: 0, isClosed: true });
    try {
      for (const batch of [...this.#batches]) {
        const dropped = this.#dropped;
        batch.isClosed = true;
        await this.#write(batch.entries, dropped - this.#reported);
        this.#reported = dropped;
        this.#batches.shift();
        this.#chars -= batch.chars;
      }
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing) this.#runtime.log.warn(`the ${this.#name} cannot be written; retrying`, { why: messageOf(error) });
      this.#isFailing = true;
    }
  }
}
