/**
 * Delivers the audit entries of one process to one collector, at least once each and in no fixed order. Requests never wait for
 * it: if the queue is full, entries are dropped and counted.
 */

import { withTimeout } from "../../../../core/base/concurrency/timeout.ts";
import { messageOf } from "../../../../core/base/errors.ts";
import { MIB } from "../../../../core/limits.ts";
import type { Cancel, Runtime } from "../../../../core/ports.ts";
import type { LineSpool, SpooledLines } from "./line-spool.ts";
import type { AuditWebhookOptions } from "./options.ts";
import type { Failure, Post } from "./post.ts";

/** How long a batch that is not full waits for further entries. */
const GATHER_MS = 20;
/** One POST at a time would limit the gateway's entries to one for each round trip. */
const POSTS_MAX = 16;
const BATCH_CHARS = MIB / 2;
const QUEUED_CHARS_MAX = 64 * MIB;
/** A server that stops waits this long for a slow collector, and gives one that fails a few quick attempts. */
const STOP = { waitMs: 4_000, retryMs: 250, pausesMax: 3 };
const FILE_ENTRIES = 1_000;
/** How often the spool is checked for the files of other processes. */
const SPOOL_CHECK_MS = 5_000;

interface Entry {
  readonly line: string;
  /** It is in a file of the spool, too. */
  isSaved: boolean;
  attempts: number;
  /** Its batch was refused, so it is sent alone. */
  isSuspect: boolean;
  /** How many entries the collector had accepted when it last refused this one alone. */
  refusedAt?: number;
}

export interface DeliveryParts {
  readonly options: Pick<AuditWebhookOptions, "name" | "batchSize" | "queueSize" | "attemptsMax" | "retryMs">;
  readonly runtime: Pick<Runtime, "timers" | "log">;
  readonly post: Post;
  /** Takes the entries that wait during a failure, when the queue fills up, and at the stop. */
  readonly spool?: LineSpool | undefined;
  /** Only one of the processes that share a spool delivers its files. */
  readonly readsSpool?: boolean;
  /** Called when `dropped` or `problem` may have changed. */
  readonly onChange: () => void;
}

export class Delivery {
  sent = 0;
  dropped = 0;
  readonly #parts: DeliveryParts;
  readonly #abort = new AbortController();
  #queue: Entry[] = [];
  /** The entries that are queued, being sent or being saved. */
  #count = 0;
  #chars = 0;
  readonly #posts = new Set<Promise<void>>();
  #failure: string | undefined;
  #failuresInRow = 0;
  #cancelGather: Cancel | undefined;
  #cancelPause: Cancel | undefined;
  #cancelCheck: Cancel | undefined;
  /** The file of the spool whose entries are in memory, and how many of them are left. */
  #file: { readonly spooled: SpooledLines; left: number } | undefined;
  /** The spool does one thing at a time. */
  #spooling: Promise<void> | undefined;
  #cancelSpoolPause: Cancel | undefined;
  #spoolFailure: string | undefined;
  #stop: { pauses: number; readonly done: () => void } | undefined;

  constructor(parts: DeliveryParts) {
    this.#parts = parts;
    this.#load();
  }

  /** The entries in memory. */
  get waiting(): number {
    return this.#count;
  }

  /** Why entries wait, if the collector or the spool fails. */
  get problem(): string | undefined {
    return this.#spoolFailure ?? (this.#count > 0 ? this.#failure : undefined);
  }

  /** Entries of unauthenticated clients may fill only half of the queue, so that a flood of them does not push out the others. */
  add(line: string, isOfStranger: boolean): void {
    if (this.#abort.signal.aborted) this.#drop(1, "the server stops");
    else if (this.#fullness() >= (isOfStranger ? 0.5 : 1)) this.#drop(1, "the queue is full");
    else this.#enqueue(line, false);
    if (this.#fullness() >= 0.25) this.#save();
    this.#send(false);
  }

  /** Delivers what waits, for a limited time. The rest goes into the spool, or is dropped. Never rejects. */
  async stop(withinMs: number = STOP.waitMs): Promise<void> {
    const { runtime, spool } = this.#parts;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#stop = { pauses: 0, done: resolve };
    this.#cancelCheck?.();
    this.#resume();
    await withTimeout(runtime.timers, Math.min(withinMs, STOP.waitMs), promise);
    this.#abort.abort();
    await Promise.all([...this.#posts, this.#spooling]);
    if (spool !== undefined) await withTimeout(runtime.timers, STOP.waitMs, this.#saveQueue(spool).catch(this.#spoolFailed));
    for (const cancel of [this.#cancelGather, this.#cancelPause, this.#cancelSpoolPause]) cancel?.();
    const lost = this.#count - (this.#file?.left ?? 0);
    if (lost === 0) return;
    this.dropped += lost;
    runtime.log.warn("audit entries are lost, because they could not be delivered before the stop", {
      webhook: this.#parts.options.name,
      entries: lost,
    });
  }

  #fullness(): number {
    // The file that is being delivered does not count, because it could take all the room of a small queue.
    const count = this.#count - (this.#file?.left ?? 0);
    return Math.max(count / this.#parts.options.queueSize, this.#chars / QUEUED_CHARS_MAX);
  }

  #enqueue(line: string, isSaved: boolean): void {
    this.#queue.push({ line, isSaved, attempts: 0, isSuspect: false });
    this.#count += 1;
    this.#chars += line.length;
  }

  /** The entries have been delivered, saved or dropped. */
  #forget(entries: readonly Entry[]): void {
    for (const { line, isSaved } of entries) {
      this.#count -= 1;
      this.#chars -= line.length;
      if (isSaved && this.#file !== undefined) this.#file.left -= 1;
    }
    if (this.#count === 0 && this.#failure !== undefined) this.#parts.onChange();
  }

  #drop(count: number, why: string): void {
    const { runtime, options, onChange } = this.#parts;
    // A warning at each power of two keeps a flood out of the log.
    if (Math.clz32(this.dropped + count) < Math.clz32(this.dropped))
      runtime.log.warn("audit entries are dropped", { webhook: options.name, why, dropped: this.dropped + count });
    this.dropped += count;
    onChange();
  }

  /** `isDue`: a batch leaves even if it is not full. */
  #send(isDue: boolean): void {
    const { options, runtime } = this.#parts;
    if (this.#cancelPause !== undefined || this.#abort.signal.aborted) return;
    const enough = isDue || this.#stop !== undefined ? 1 : options.batchSize;
    while (this.#queue.length >= enough && this.#posts.size < POSTS_MAX) {
      const posted = this.#post(this.#nextBatch()).then(() => {
        this.#posts.delete(posted);
        if (this.#file?.left === 0) this.#load();
        this.#send(false);
      });
      this.#posts.add(posted);
    }
    if (this.#count === 0) this.#stop?.done();
    if (this.#queue.length === 0 || this.#posts.size === POSTS_MAX) return;
    this.#cancelGather ??= runtime.timers.after(GATHER_MS, () => {
      this.#cancelGather = undefined;
      this.#send(true);
    });
  }

  #nextBatch(): Entry[] {
    const batch: Entry[] = [];
    let chars = 0;
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      const isFull = batch.length === this.#parts.options.batchSize || chars + next.line.length > BATCH_CHARS;
      if (batch.length > 0 && (isFull || next.isSuspect || batch[0]?.isSuspect)) break;
      batch.push(next);
      chars += next.line.length;
      this.#queue.shift();
    }
    return batch;
  }

  async #post(batch: readonly Entry[]): Promise<void> {
    const { post, runtime, options, onChange } = this.#parts;
    const failure = await post(batch.map(({ line }) => line).join(""), this.#abort.signal);
    if (failure !== undefined && this.#abort.signal.aborted) this.#queue.push(...batch);
    else if (failure !== undefined) this.#failed(batch, failure);
    else {
      this.sent += batch.length;
      this.#failuresInRow = 0;
      this.#forget(batch);
      if (this.#failure === undefined) return;
      this.#failure = undefined;
      runtime.log.info("an audit webhook works again", { webhook: options.name });
      onChange();
    }
  }

  /**
   * An entry that a collector never takes must not block the others. It is given up only if it is refused alone twice, and the
   * collector has accepted others in between. A collector that refuses everything is misconfigured, and loses nothing.
   */
  #failed(batch: readonly Entry[], { why, isRefusal }: Failure): void {
    const { attemptsMax } = this.#parts.options;
    const kept: Entry[] = [];
    for (const entry of batch) {
      const isRefusedAlone = isRefusal && batch.length === 1;
      const isUnwanted = isRefusedAlone && (entry.refusedAt ?? this.sent) < this.sent;
      if (isRefusedAlone) entry.refusedAt = this.sent;
      if (isRefusedAlone || !isRefusal) entry.attempts += 1;
      entry.isSuspect = isRefusal;
      if (isUnwanted || (attemptsMax > 0 && entry.attempts >= attemptsMax)) {
        this.#forget([entry]);
        this.#drop(1, `the collector ${why}`);
      } else kept.push(entry);
    }
    if (isRefusal) this.#queue.push(...kept);
    else this.#queue.unshift(...kept);
    this.#failuresInRow += 1;
    if (!isRefusal || this.#failuresInRow > 1) this.#pause(`the collector ${why}`);
  }

  #pause(why: string): void {
    const { runtime, options, onChange } = this.#parts;
    if (this.#failure === undefined) runtime.log.warn("an audit webhook fails; retrying", { webhook: options.name, why });
    this.#failure = why;
    onChange();
    if (this.#cancelPause !== undefined) return;
    this.#cancelPause = runtime.timers.after(this.#stop === undefined ? options.retryMs : STOP.retryMs, () => this.#resume());
    this.#save();
    if (this.#stop !== undefined && ++this.#stop.pauses === STOP.pausesMax) this.#stop.done();
  }

  #resume(): void {
    this.#cancelPause?.();
    this.#cancelPause = undefined;
    this.#load();
    this.#send(true);
  }

  #save(): void {
    if (this.#cancelSpoolPause === undefined) this.#useSpool((spool) => this.#saveQueue(spool));
  }

  /** Moves the queued entries into the spool, as far as it has room. */
  async #saveQueue(spool: LineSpool): Promise<void> {
    let room = this.#parts.options.queueSize - (await spool.count());
    // Entries that arrive meanwhile wait for the next time, or each would get a file of its own.
    for (let left = this.#queue.filter(({ isSaved }) => !isSaved).length; left > 0; left -= FILE_ENTRIES) {
      if (room <= 0) return this.#pauseSpool();
      const taken = new Set(this.#queue.filter(({ isSaved }) => !isSaved).slice(0, Math.min(room, FILE_ENTRIES)));
      if (taken.size === 0) return;
      this.#queue = this.#queue.filter((entry) => !taken.has(entry));
      await spool.add([...taken].map(({ line }) => line)).catch((error: unknown) => {
        this.#queue.unshift(...taken);
        throw error;
      });
      this.#spoolFailure = undefined;
      this.#forget([...taken]);
      room -= taken.size;
    }
  }

  /** Removes the file whose entries are all done, and queues those of the next. */
  #load(): void {
    const { runtime, readsSpool, spool } = this.#parts;
    if (spool === undefined || !readsSpool) return;
    this.#cancelCheck?.();
    if (this.#stop === undefined) this.#cancelCheck = runtime.timers.after(SPOOL_CHECK_MS, () => this.#load());
    if ((this.#file?.left ?? 0) > 0) return;
    this.#useSpool(async () => {
      await this.#file?.spooled.remove();
      this.#file = undefined;
      const spooled = this.#stop === undefined ? await spool.oldest() : undefined;
      if (this.#spoolFailure !== undefined && this.#count === 0) {
        this.#spoolFailure = undefined;
        this.#parts.onChange();
      }
      if (spooled === undefined) return;
      if (spooled.missing > 0) this.#drop(spooled.missing, "a file in the queue's directory is incomplete");
      this.#file = { spooled, left: spooled.lines.length };
      for (const line of spooled.lines) this.#enqueue(line, true);
    });
  }

  #useSpool(work: (spool: LineSpool) => Promise<void>): void {
    const { spool } = this.#parts;
    if (spool === undefined || this.#spooling !== undefined || this.#abort.signal.aborted) return;
    this.#spooling = work(spool)
      .catch(this.#spoolFailed)
      .then(() => {
        this.#spooling = undefined;
        this.#send(true);
      });
  }

  readonly #spoolFailed = (error: unknown): void => {
    const { runtime, options, onChange } = this.#parts;
    const why = `the queue's directory cannot be used: ${messageOf(error)}`;
    if (this.#spoolFailure === undefined) runtime.log.warn("audit entries wait only in memory", { webhook: options.name, why });
    this.#spoolFailure = why;
    onChange();
    this.#pauseSpool();
  };

  /** A spool that is full or broken is not tried again for each entry. */
  #pauseSpool(): void {
    if (this.#stop !== undefined) return;
    this.#cancelSpoolPause ??= this.#parts.runtime.timers.after(SPOOL_CHECK_MS, () => {
      this.#cancelSpoolPause = undefined;
    });
  }
}
