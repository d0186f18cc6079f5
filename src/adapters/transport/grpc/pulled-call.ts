/**
 * A gRPC call whose messages are received only when the handler asks for them. The streams of grpc-js read 16 messages ahead,
 * whatever their size, and it receives a unary request before the handler can authenticate the caller or reserve memory.
 */
import type { Metadata, ServerInterceptingCallInterface } from "@grpc/grpc-js";
import { QdfsError } from "../../../core/base/errors.ts";
import type { HeapCollector } from "../../../core/base/memory/heap-collector.ts";
import { formatDuration } from "../../../core/base/units.ts";
import type { Timers } from "../../../core/ports.ts";
import { sendUncopied } from "./internals.ts";
import type { Status } from "./status.ts";

/** How long a client may take to send or to read one message. */
export const MESSAGE_TIMEOUT_MS = 60_000;
/** How many buffers of its size a message leaves to the garbage collector. */
const COPIES = 2;

export class PulledCall {
  readonly metadata: Promise<Metadata>;
  readonly #call: ServerInterceptingCallInterface;
  readonly #timers: Timers;
  readonly #collector: HeapCollector;
  readonly #ended = new AbortController();
  #onMessage: (message: Buffer | undefined) => void = () => {};

  constructor(call: ServerInterceptingCallInterface, timers: Timers, collector: HeapCollector) {
    this.#collector = collector;
    this.#call = call;
    this.#timers = timers;
    this.metadata = new Promise((resolve) =>
      call.start({
        onReceiveMetadata: resolve,
        onReceiveMessage: (message: Buffer) => {
          collector.moved(COPIES * message.length);
          this.#onMessage(message);
        },
        onReceiveHalfClose: () => this.#onMessage(undefined),
        onCancel: () => this.#ended.abort(CANCELLED),
      }),
    );
  }

  /** Aborted when the call has ended, also by its deadline or the loss of its connection. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /**
   * Resolves with undefined after the last message. A lost connection can look the same.
   * @throws QdfsError INTERRUPTED, DEADLINE
   */
  receive(): Promise<Buffer | undefined> {
    return this.#wait("sent", (done) => {
      this.#onMessage = done;
      this.#call.startRead();
    });
  }

  /**
   * Resolves when flow control has let the message through. `rest` is the end of the message. It is not copied, so it must not
   * change until then, and must not be reused after a failure.
   * @throws QdfsError INTERRUPTED, DEADLINE
   */
  send(message: Buffer, rest?: Uint8Array): Promise<void> {
    // TLS makes a copy of its own.
    this.#collector.moved(COPIES * message.length + (rest?.length ?? 0));
    return this.#wait("read", (done) => {
      if (rest === undefined) this.#call.sendMessage(message, done);
      else sendUncopied(this.#call, message, rest, done);
    });
  }

  end(status: Status): void {
    this.#call.sendStatus(status);
  }

  async #wait<T>(verb: string, begin: (done: (value: T) => void) => void): Promise<T> {
    const { signal } = this;
    signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const onAbort = (): void => reject(signal.reason);
    const cancel = this.#timers.after(MESSAGE_TIMEOUT_MS, () =>
      reject(new QdfsError("DEADLINE", `the client has ${verb} no message for ${formatDuration(MESSAGE_TIMEOUT_MS)}`)),
    );
    signal.addEventListener("abort", onAbort);
    try {
      begin(resolve);
      return await promise;
    } finally {
      cancel();
      signal.removeEventListener("abort", onAbort);
    }
  }
}

const CANCELLED = new QdfsError("INTERRUPTED", "the call was cancelled");
