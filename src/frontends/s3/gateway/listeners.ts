/**
 * The clients that listen to buckets at this gateway (listen.ts), and the reads that wait to be reported to them. Gateways that
 * share a port pass on the reads for which another one has a listener.
 */
import type { CacheGroup } from "../../../client/cluster/cache-group.ts";
import type { WatchEvent } from "../../../client/types.ts";
import type { Timers } from "../../../core/ports.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import type { ObjectRead } from "../notifications/notification.ts";

/** Each listener keeps one request open at a SuperNode. */
const LISTENERS_MAX = 256;
/** Queue limit per listener. Further read events are dropped, and the listener is told about the gap. */
const READS_MAX = 1_000;

export interface ReadEvent extends ObjectRead {
  readonly kind: "read";
  /** Undefined: the request named no version. */
  readonly versionId: string | undefined;
}

export type ListenerNews =
  /** The buckets whose reads the listeners of this gateway want. */
  | { readonly kind: "listening"; readonly gateway: number; readonly buckets: readonly string[] }
  | { readonly kind: "read"; readonly bucket: string; readonly read: ReadEvent }
  /** Reads were not passed on, because a gateway did not keep up. */
  | { readonly kind: "readsLost" };

/** The other gateways on this port. */
interface Others {
  /** The number of this gateway. */
  readonly number: number;
  tell(news: ListenerNews): Promise<void>;
}

export class Listeners {
  readonly #timers: Timers;
  /** For each listener, the bucket whose reads it wants. */
  readonly #all = new Map<Listener, string | undefined>();
  readonly #others: Others | undefined;
  /** For each other gateway with listeners, the buckets whose reads it wants. */
  readonly #wantedElsewhere = new Map<number, readonly string[]>();
  readonly #cacheGroup: CacheGroup | undefined;
  #isClosed = false;

  constructor(timers: Timers, others?: Others, cacheGroup?: CacheGroup) {
    this.#cacheGroup = cacheGroup;
    this.#timers = timers;
    this.#others = others;
  }

  /** Registers a listener, which the caller must close. @throws S3Error SlowDown, ServiceUnavailable */
  async add(bucket: string, wantsReads: boolean): Promise<Listener> {
    if (this.#isClosed) throw new S3Error("ServiceUnavailable", "This gateway is shutting down.");
    if (this.#all.size >= LISTENERS_MAX) throw new S3Error("SlowDown", `A gateway serves at most ${LISTENERS_MAX} listeners.`);
    const listener = new Listener(this.#timers);
    this.#all.set(listener, wantsReads ? bucket : undefined);
    // A stream checks its rights only at intervals, so a change of rights has to wait for the next check (P64).
    const release = this.#cacheGroup?.hold();
    listener.signal.addEventListener("abort", () => {
      release?.();
      this.#all.delete(listener);
      if (wantsReads) void this.#announce();
    });
    if (wantsReads) await this.#announce();
    return listener;
  }

  async #announce(): Promise<void> {
    const buckets = [...new Set(this.#all.values())].filter((bucket) => bucket !== undefined);
    await this.#others?.tell({ kind: "listening", gateway: this.#others.number, buckets });
  }

  noteRead(bucket: string, read: ReadEvent): void {
    this.#report(bucket, read);
    if (this.#wantedElsewhere.size > 0 && this.#wantedElsewhere.values().some((buckets) => buckets.includes(bucket)))
      void this.#others?.tell({ kind: "read", bucket, read });
  }

  hear(news: ListenerNews): void {
    if (news.kind === "read") this.#report(news.bucket, news.read);
    else if (news.kind === "readsLost") {
      for (const [listener, wanted] of this.#all) if (wanted !== undefined) listener.noteGap("a gateway is too slow");
    } else if (news.buckets.length > 0) this.#wantedElsewhere.set(news.gateway, news.buckets);
    else this.#wantedElsewhere.delete(news.gateway);
  }

  #report(bucket: string, read: ReadEvent): void {
    for (const [listener, wanted] of this.#all) if (wanted === bucket) listener.noteRead(read);
  }

  /** Ends the responses of all listeners, so that the gateway can shut down. */
  close(): void {
    this.#isClosed = true;
    for (const listener of [...this.#all.keys()]) listener.close();
  }
}

export class Listener {
  readonly #timers: Timers;
  readonly #closed = new AbortController();
  readonly signal = this.#closed.signal;
  readonly #waiting: (WatchEvent | ReadEvent)[] = [];
  #wake = (): void => {};

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  noteRead(read: ReadEvent): void {
    if (this.#waiting.length < READS_MAX) this.#waiting.push(read);
    else this.noteGap("the listener is too slow");
    this.#wake();
  }

  noteGap(gap: string): void {
    if (this.#waiting.at(-1)?.kind !== "gap") this.#waiting.push({ kind: "gap", gap, position: "" });
    this.#wake();
  }

  close(): void {
    this.#closed.abort();
    this.#wake();
  }

  /**
   * Yields changes and reads as they happen, and undefined every `pingMs`, until the listener is closed. The next change is
   * fetched only when the last one has been consumed. Rejects as `changes` does.
   */
  async *merged(
    changes: AsyncIterator<WatchEvent>,
    pingMs: number,
  ): AsyncGenerator<WatchEvent | ReadEvent | undefined, undefined> {
    let failure: { readonly error: unknown } | undefined;
    let fetched: WatchEvent | undefined;
    const fetchChange = (): void => {
      const take = ({ done, value }: IteratorResult<WatchEvent>): void => {
        fetched = done ? undefined : value;
        if (fetched === undefined) this.close();
        else this.#waiting.push(fetched);
      };
      const fail = (error: unknown): void => {
        failure = { error };
      };
      void changes
        .next()
        .then(take, fail)
        .finally(() => this.#wake());
    };
    let isPingDue = false;
    const armPing = () =>
      this.#timers.after(pingMs, () => {
        isPingDue = true;
        this.#wake();
      });
    let cancelPing = armPing();
    fetchChange();
    try {
      while (!this.signal.aborted) {
        if (failure !== undefined) throw failure.error;
        const next = isPingDue ? undefined : this.#waiting.shift();
        if (isPingDue) {
          isPingDue = false;
          cancelPing = armPing();
          yield undefined;
        } else if (next === undefined) {
          await new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
        } else {
          yield next;
          if (next === fetched) fetchChange();
        }
      }
    } finally {
      cancelPing();
    }
  }
}
