/**
 * Sends pinned pages of the page cache straight to the socket of a response. The runtime does not know of these bytes, so they
 * are sent only while it holds back none of its own.
 */
import type { ServerResponse } from "node:http";
import { KIB, MIB } from "../../core/limits.ts";
import type { PinChunk, PinnedBytes } from "../../core/ports.ts";
import { descriptorOf } from "./descriptors.ts";

/** The runtime collects smaller writes, and calls back before it has passed them to the kernel. */
const FLUSHING_BYTES = 32 * KIB;
/** Up to this size, a copy is as fast. */
const COPIED_BYTES_MAX = MIB;
/**
 * The kernel cannot evict pages while a socket has not sent them, and a few bytes hold a whole huge page. So only this many
 * responses at a time may use pinned bytes, or stalled readers could fill the memory.
 */
export const PINNING_RESPONSES_MAX = 32;

/** Decides which responses may pin chunks. */
export class PinningResponses {
  readonly #load: () => PinChunk | undefined;
  #pin: PinChunk | "not loaded" | undefined = "not loaded";
  readonly #responses = new Set<ServerResponse>();

  /** `load` is called when the first chunk is to be pinned. */
  constructor(load: () => PinChunk | undefined) {
    this.#load = load;
  }

  pinFor(response: ServerResponse): PinChunk {
    return (chunk, start, end) => {
      const isKnown = this.#responses.has(response);
      const isRefused = !isKnown && this.#responses.size >= PINNING_RESPONSES_MAX;
      if (end - start < COPIED_BYTES_MAX || isRefused || plainDescriptorOf(response) === undefined) return undefined;
      if (this.#pin === "not loaded") this.#pin = this.#load();
      const pinned = this.#pin?.(chunk, start, end);
      if (pinned !== undefined && !isKnown) this.#responses.add(response.once("close", () => this.#responses.delete(response)));
      return pinned;
    };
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
