/** The clients that listen to buckets at this gateway (listen.ts), and the reads that wait to be reported to them. */
import type { FileVersion, WatchEvent } from "../../client/types.ts";
import type { Timers } from "../../ports.ts";
import { S3Error } from "../s3-error.ts";

/** Each listener keeps one request open at a SuperNode. */
const LISTENERS_MAX = 256;
/** Queue limit per listener. Further read events are dropped, and the listener is told about the gap. */
const READS_MAX = 1_000;

/** A GetObject or HeadObject that this gateway has answered. */
export interface Read {
  readonly kind: "read";
  readonly how: "Get" | "Head";
  readonly path: string;
  /** Undefined: the request named no version. */
  readonly versionId: string | undefined;
  readonly stored: FileVersion;
  readonly by: string;
  readonly atMs: number;
}

export class Listeners {
  readonly #timers: Timers;
  /** For each listener, the bucket whose reads it wants. */
  readonly #all = new Map<Listener, string | undefined>();
  #isClosed = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Registers a listener, which the caller must close. @throws S3Error SlowDown, ServiceUnavailable */
  add(bucket: string, wantsReads: boolean): Listener {
    if (this.#isClosed) throw new S3Error("ServiceUnavailable", "This gateway is shutting down.");
    if (this.#all.size >= LISTENERS_MAX) throw new S3Error("SlowDown", `A gateway serves at most ${LISTENERS_MAX} listeners.`);
    const listener = new Listener(this.#timers);
    this.#all.set(listener, wantsReads ? bucket : undefined);
    listener.signal.addEventListener("abort", () => this.#all.delete(listener));
    return listener;
  }

  noteRead(bucket: string, read: Read): void {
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
  readonly #waiting: (WatchEvent | Read)[] = [];
  #wake = (): void => {};

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  noteRead(read: Read): void {
    if (this.#waiting.length < READS_MAX) this.#waiting.push(read);
    else if (this.#waiting.at(-1)?.kind !== "gap")
      this.#waiting.push({ kind: "gap", gap: "the listener is too slow", position: "" });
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
  async *merged(changes: AsyncIterator<WatchEvent>, pingMs: number): AsyncGenerator<WatchEvent | Read | undefined, undefined> {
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
