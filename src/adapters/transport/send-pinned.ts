/**
 * Sends pinned pages of the page cache straight to the socket of a response. The runtime does not know of these bytes, so they
 * are sent only while it holds back none of its own.
 */
import type { ServerResponse } from "node:http";
import { KIB, MIB } from "../../core/limits.ts";
import type { PinChunk, PinnedBytes, Timers } from "../../core/ports.ts";
import { descriptorOf, sendQueueOf } from "./descriptors.ts";

/** The runtime collects smaller writes, and calls back before it has passed them to the kernel. */
const FLUSHING_BYTES = 32 * KIB;
/** Up to this size, a copy is as fast. */
const COPIED_BYTES_MAX = MIB;
/**
 * The kernel cannot evict pages while a socket has not sent them, and a few bytes hold a whole huge page. So only this many
 * connections at a time may hold pinned bytes, or stalled readers could fill the memory.
 */
export const PINNING_CONNECTIONS_MAX = 32;
const POLL_MS_MAX = 1000;

/** A connection whose pipes or socket may hold pinned bytes. */
interface Slot {
  /** The last bytes that were pinned for it. */
  readonly pinned: PinnedBytes;
  /** A position in the connection's stream that lies behind them. It is set once they have left the pipes. */
  endByte?: number;
}

/**
 * Decides which responses may pin chunks. A connection keeps its slot until the peer has acknowledged the pinned bytes, which can
 * be long before or after the end of the response. The kernel is asked about that only when a slot is needed.
 */
export class PinningResponses {
  readonly #load: () => PinChunk | undefined;
  #pin: PinChunk | "not loaded" | undefined = "not loaded";
  readonly #slots = new Map<object, Slot>();

  /** `load` is called when the first chunk is to be pinned. */
  constructor(load: () => PinChunk | undefined) {
    this.#load = load;
  }

  pinFor(response: ServerResponse): PinChunk {
    return (chunk, start, end) => {
      const { socket } = response;
      if (end - start < COPIED_BYTES_MAX || socket === null || plainDescriptorOf(response) === undefined) return undefined;
      if (!this.#slots.has(socket) && !this.#hasRoom()) return undefined;
      if (this.#pin === "not loaded") this.#pin = this.#load();
      const pinned = this.#pin?.(chunk, start, end);
      if (pinned !== undefined) this.#slots.set(socket, { pinned });
      return pinned;
    };
  }

  /**
   * Call this before the end of a response. If that will close the connection, it waits until the pinned bytes have left. The
   * kernel would keep them for minutes in a closed socket, where they cannot be counted.
   */
  async beforeEnd({ socket, req }: ServerResponse, timers: Timers): Promise<void> {
    if (socket === null || (req.httpVersion !== "1.0" && !/close/i.test(req.headers.connection ?? ""))) return;
    for (let pauseMs = 1; this.#holdsPages(socket); pauseMs = Math.min(2 * pauseMs, POLL_MS_MAX))
      await new Promise<void>((resolve) => timers.after(pauseMs, resolve));
  }

  #hasRoom(): boolean {
    if (this.#slots.size < PINNING_CONNECTIONS_MAX) return true;
    for (const socket of this.#slots.keys()) if (!this.#holdsPages(socket)) this.#slots.delete(socket);
    return this.#slots.size < PINNING_CONNECTIONS_MAX;
  }

  #holdsPages(socket: object): boolean {
    const slot = this.#slots.get(socket);
    const queue = slot && sendQueueOf(socket);
    if (slot === undefined || queue === undefined) return false;
    if (slot.pinned.leftBytes > 0) return true;
    slot.endByte ??= queue.acknowledgedBytes + queue.queuedBytes;
    return queue.queuedBytes > 0 && queue.acknowledgedBytes < slot.endByte;
  }
}

/** Resolves when `bytes` may be overwritten. */
export function write(response: ServerResponse, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => response.write(bytes, (error) => (error ? reject(error) : resolve())));
}

/**
 * Each turn begins with a small copy that the runtime writes. That flushes the headers and earlier pieces, and waits until the
 * socket has room, which only the runtime can do. `onSent` is told of all bytes, and whether they were sent without a copy.
 */
export async function sendPinned(
  response: ServerResponse,
  pinned: PinnedBytes,
  onSent: (sizeBytes: number, isZeroCopy: boolean) => void,
): Promise<void> {
  const buffer = Buffer.allocUnsafeSlow(FLUSHING_BYTES);
  while (pinned.leftBytes > 0 && !response.destroyed) {
    const copy = pinned.copyTo(buffer);
    onSent(copy.length, false);
    await write(response, copy);
    const descriptor = plainDescriptorOf(response);
    if (descriptor !== undefined && response.writableLength === 0) onSent(pinned.sendTo(descriptor), true);
  }
}

/**
 * Undefined with TLS, and while a pipelined response waits for its turn. Use the result at once, because the descriptor of a
 * closed connection soon belongs to another one.
 */
function plainDescriptorOf({ socket, destroyed }: ServerResponse): number | undefined {
  return socket === null || destroyed || Reflect.get(socket, "encrypted") ? undefined : descriptorOf(socket);
}
