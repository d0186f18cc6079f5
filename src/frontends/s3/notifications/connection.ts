/** One sender, from its opening to its end. It keeps the promises of senders/sender.ts, whatever the kind's library does. */

import type { Message, Refusal, Sender, SenderContext } from "./senders/sender.ts";

type Open = (context: Pick<SenderContext, "signal" | "lost">) => Promise<Sender>;

export class Connection {
  readonly #closed = new AbortController();
  readonly #sender: Promise<Sender>;
  /** Fails each pending message. A library may never answer those of a connection that has broken. */
  readonly #pending = new Set<(error: unknown) => void>();

  constructor(open: Open) {
    this.#sender = Promise.try(open, { signal: this.#closed.signal, lost: (error) => this.close(error) });
    this.#sender.catch((error: unknown) => this.close(error));
  }

  get isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  /** `late` is for the sender. If `ended` is aborted before the connection is open, the message is not sent. */
  send(message: Message, late: AbortSignal, ended?: AbortSignal): Promise<Refusal | undefined> {
    const { promise, resolve, reject } = Promise.withResolvers<Refusal | undefined>();
    if (this.isClosed) return Promise.reject(this.#closed.signal.reason);
    this.#pending.add(reject);
    this.#sender
      .then((sender) => {
        this.#closed.signal.throwIfAborted();
        ended?.throwIfAborted();
        return sender.send(message, late);
      })
      .then(resolve, reject);
    return promise.finally(() => this.#pending.delete(reject));
  }

  /** Pending and later messages fail with `why`. */
  close(why: unknown): void {
    if (this.isClosed) return;
    this.#closed.abort(why);
    for (const reject of this.#pending) reject(why);
    // The messages have their error already, and nothing depends on how a broken connection ends.
    this.#sender.then((sender) => sender.close()).catch(() => {});
  }
}
