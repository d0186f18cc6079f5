/**
 * Sends pages of the page cache straight to the socket of a response. The runtime does not know of these bytes, so they
 * are sent only while it holds back none of its own.
 */
import type { ServerResponse } from "node:http";
import { QdfsError } from "../../core/base/errors.ts";
import { isLoopback } from "../../core/base/units.ts";
import { KIB, MIB } from "../../core/limits.ts";
import type { Timers, ZeroCopyBytes, ZeroCopyFiles, ZeroCopySource } from "../../core/ports.ts";
import {
  descriptorOf,
  hasTransmittedAll,
  limitSocketBuffer,
  sendQueueOf,
  unlimitSocketBuffer,
  useReno,
} from "../transport/descriptors.ts";

/** The runtime collects smaller writes, and calls back before it has passed them to the kernel. */
const FLUSHING_BYTES = 32 * KIB;
/** Up to this size, a copy is as fast. */
const COPIED_BYTES_MAX = MIB;
/**
 * The kernel cannot evict pages while a socket has not sent them, and a few bytes hold a whole huge page. So only this many
 * connections at a time may hold such pages, or stalled readers could fill the memory.
 */
export const ZERO_COPY_CONNECTIONS_MAX = 32;
const POLL_MS_MAX = 1000;
/** The end of a zero-copy body is copied. It is larger than the 64 KiB that the kernel puts into one segment. */
export const TAIL_BYTES: number = 72 * KIB;

/** A connection whose pipes or socket may hold such pages. */
interface Slot {
  /** The last bytes that were put into pipes for it. */
  readonly pages: ZeroCopyBytes;
  /** A position in the connection's stream that lies behind them. It is set once they have left the pipes. */
  endByte?: number;
}

/**
 * Decides which responses may send chunks by zero copy. A connection keeps its slot until the peer has acknowledged those
 * bytes, which can be long before or after the end of the response. The kernel is asked about that only when a slot is needed.
 */
export class ZeroCopyResponses {
  readonly #load: () => ZeroCopySource | undefined;
  #zeroCopy: ZeroCopySource | "not loaded" | undefined = "not loaded";
  readonly #slots = new Map<object, Slot>();

  /** `load` is called when the first chunk is to be sent in this way. */
  constructor(load: () => ZeroCopySource | undefined) {
    this.#load = load;
  }

  sourceFor(response: ServerResponse): ZeroCopySource {
    return (chunk, start, end) => {
      const { socket } = response;
      if (end - start < COPIED_BYTES_MAX || socket === null || plainDescriptorOf(response) === undefined) return undefined;
      if (!this.#slots.has(socket) && !this.#hasRoom()) return undefined;
      if (this.#zeroCopy === "not loaded") this.#zeroCopy = this.#load();
      const pages = this.#zeroCopy?.(chunk, start, end);
      if (pages === undefined) return undefined;
      // BBR would set a timer for each such segment, which costs more than a copy. Within one machine, nothing is congested.
      if (!this.#slots.has(socket) && isLoopback(socket.remoteAddress ?? "")) useReno(socket);
      this.#slots.set(socket, { pages });
      return pages;
    };
  }

  /**
   * Call this before the end of a response. If that will close the connection, it waits until the pages have left. The
   * kernel would keep them for minutes in a closed socket, where they cannot be counted.
   */
  async beforeEnd({ socket, req }: ServerResponse, timers: Timers): Promise<void> {
    if (socket === null) return;
    if (!socket.readableEnded && req.httpVersion !== "1.0" && !/close/i.test(req.headers.connection ?? "")) return;
    for (let pauseMs = 1; this.#holdsPages(socket); pauseMs = Math.min(2 * pauseMs, POLL_MS_MAX))
      await new Promise<void>((resolve) => timers.after(pauseMs, resolve));
  }

  #hasRoom(): boolean {
    if (this.#slots.size < ZERO_COPY_CONNECTIONS_MAX) return true;
    for (const socket of this.#slots.keys()) if (!this.#holdsPages(socket)) this.#slots.delete(socket);
    return this.#slots.size < ZERO_COPY_CONNECTIONS_MAX;
  }

  #holdsPages(socket: object): boolean {
    const slot = this.#slots.get(socket);
    const queue = slot && sendQueueOf(socket);
    if (slot === undefined || queue === undefined) return false;
    if (slot.pages.leftBytes > 0) return true;
    slot.endByte ??= queue.acknowledgedBytes + queue.queuedBytes;
    return queue.queuedBytes > 0 && queue.acknowledgedBytes < slot.endByte;
  }
}

/** Resolves when `bytes` may be overwritten. */
export function write(response: ServerResponse, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => response.write(bytes, (error) => (error ? reject(error) : resolve())));
}

/**
 * Sends the body of a response. Zero-copy bytes change if another program truncates or overwrites their file. So a body with
 * such bytes is completed only after they have been transmitted, and their files have been found unchanged.
 */
export class BodySender {
  readonly #response: ServerResponse;
  readonly #onSent: (sizeBytes: number, isZeroCopy: boolean) => void;
  /** The bytes of the body that have been neither sent nor put into the tail. */
  #leftBytes: number;
  /** The zero-copy pieces whose files have not been checked, each with the number of bytes that follow it. */
  #unchecked: { readonly files: ZeroCopyFiles; readonly followingBytes: number }[] = [];
  #tail: Uint8Array | undefined;

  /** `onSent` is told of all bytes, and whether they were sent without a copy. */
  constructor(response: ServerResponse, sizeBytes: number, onSent: (sizeBytes: number, isZeroCopy: boolean) => void) {
    this.#response = response;
    this.#leftBytes = sizeBytes;
    this.#onSent = onSent;
  }

  /** Closes the files of the pieces that were not checked. Call it when the body has been sent, or will not be. */
  close(): void {
    for (const { files } of this.#unchecked.splice(0)) files.close();
  }

  /** Resolves when `bytes` may be overwritten. @throws QdfsError CORRUPT if the file of an earlier piece has changed */
  sendCopy(bytes: Uint8Array): Promise<void> {
    this.#checkAcknowledged();
    return this.#copy(bytes);
  }

  #copy(bytes: Uint8Array): Promise<void> {
    const now = this.#unchecked.length === 0 ? bytes : bytes.subarray(0, this.#bytesBeforeTail);
    this.#leftBytes -= now.length;
    if (now.length < bytes.length) {
      this.#roomInTail().set(bytes.subarray(now.length));
      this.#leftBytes -= bytes.length - now.length;
    }
    return this.#write(now);
  }

  /**
   * Each turn begins with a small copy that the runtime writes. That flushes the headers and earlier pieces, and waits until the
   * socket has room, which only the runtime can do.
   * @throws QdfsError CORRUPT if the file of an earlier piece has changed
   */
  async sendPages(pages: ZeroCopyBytes): Promise<void> {
    const response = this.#response;
    this.#checkAcknowledged();
    this.#unchecked.push({ files: pages.takeFiles(), followingBytes: this.#leftBytes - pages.leftBytes });
    const buffer = Buffer.allocUnsafeSlow(FLUSHING_BYTES);
    while (pages.leftBytes > 0 && this.#bytesBeforeTail > 0 && !response.destroyed) {
      await this.#copy(pages.copyTo(buffer));
      const descriptor = plainDescriptorOf(response);
      if (descriptor === undefined || response.writableLength > 0 || this.#bytesBeforeTail === 0) continue;
      const sentBytes = pages.sendTo(descriptor, this.#bytesBeforeTail);
      this.#leftBytes -= sentBytes;
      this.#onSent(sentBytes, true);
    }
    if (pages.leftBytes > 0 && !response.destroyed) this.#leftBytes -= pages.copyTo(this.#roomInTail()).length;
  }

  /**
   * Sends what was held back. It does not wait for acknowledgements, which would add a round trip to every response.
   * @throws QdfsError CORRUPT if the file of a zero-copy piece has changed
   */
  async finish(): Promise<void> {
    const { socket } = this.#response;
    const tail = this.#tail?.subarray(0, TAIL_BYTES - this.#leftBytes);
    if (tail === undefined || socket === null) return;
    const earlyBytes = this.#response.writableLength === 0 && hasTransmittedAll(socket) ? 0 : tail.length - 1;
    if (earlyBytes > 0) {
      // With this limit, the kernel begins a new segment only when it has transmitted all earlier ones.
      limitSocketBuffer(socket, "unsent", 1);
      await this.#write(tail.subarray(0, earlyBytes));
      unlimitSocketBuffer(socket, "unsent");
    }
    this.#check(0);
    await this.#write(tail.subarray(earlyBytes));
  }

  #roomInTail(): Uint8Array {
    this.#tail ??= Buffer.allocUnsafeSlow(TAIL_BYTES);
    return this.#tail.subarray(TAIL_BYTES - this.#leftBytes);
  }

  get #bytesBeforeTail(): number {
    return Math.max(0, this.#leftBytes - TAIL_BYTES);
  }

  #checkAcknowledged(): void {
    const { socket } = this.#response;
    if (this.#unchecked.length === 0 || socket === null || this.#tail !== undefined) return;
    this.#check((sendQueueOf(socket)?.queuedBytes ?? Infinity) + FLUSHING_BYTES);
  }

  /** Checks and forgets the pieces that lie before the last `queuedBytes`. */
  #check(queuedBytes: number): void {
    this.#unchecked = this.#unchecked.filter(({ files, followingBytes }) => {
      if (followingBytes - this.#leftBytes < queuedBytes) return true;
      if (files.haveChanged()) throw new QdfsError("CORRUPT", "the file of a chunk was changed while it was sent");
      files.close();
      return false;
    });
  }

  async #write(bytes: Uint8Array): Promise<void> {
    if (bytes.length === 0 || this.#response.destroyed) return;
    this.#onSent(bytes.length, false);
    await write(this.#response, bytes);
  }
}

/**
 * Undefined with TLS, and while a pipelined response waits for its turn. Use the result at once, because the descriptor of a
 * closed connection soon belongs to another one.
 */
function plainDescriptorOf({ socket, destroyed }: ServerResponse): number | undefined {
  return socket === null || destroyed || Reflect.get(socket, "encrypted") ? undefined : descriptorOf(socket);
}
