/** The socket of one request: the size of its buffers while memory is short, and whether its client still reads. */
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { limitSocketBuffer, sinceLastSentMs, unlimitSocketBuffer } from "../../adapters/transport/descriptors.ts";
import { MIB } from "../../core/limits.ts";
import type { Clock } from "../../core/ports.ts";
import type { RequestConnection, RequestMemory } from "./request-memory.ts";

/** Once requests have reserved this much memory, as 50 downloads do, the kernel buffers less for each further large one. */
const CROWDED_BYTES = 4 * MIB;
const UNSENT_BYTES_MAX = 64 * 1024;
/**
 * The runtime reads all that the kernel has received, so only a small socket buffer keeps an upload within its reservation. That
 * slows down distant clients, so it applies only once this part of the memory for requests is in use.
 */
const CROWDED_PART = 1 / 8;
const RECEIVED_BYTES_MAX = 96 * 1024;

export class RequestSocket implements RequestConnection {
  readonly hasBody: boolean;
  readonly #socket: Socket;
  readonly #memory: RequestMemory;
  readonly #clock: Clock;
  #limitsReceived: boolean;
  #limitsUnsent = false;
  /** When the write that is in progress began. */
  #writingSinceMs: number | undefined;

  constructor({ socket, headers }: IncomingMessage, memory: RequestMemory, clock: Clock) {
    this.#socket = socket;
    this.#memory = memory;
    this.#clock = clock;
    const bodyBytes = headers["transfer-encoding"] === undefined ? Number(headers["content-length"] ?? 0) : Infinity;
    this.hasBody = bodyBytes > 0;
    const isCrowded = memory.usedBytes > CROWDED_PART * memory.bytesMax;
    this.#limitsReceived = isCrowded && bodyBytes > 2 * MIB && limitSocketBuffer(socket, "received", RECEIVED_BYTES_MAX);
  }

  /** Called for each piece of the body, so that a long upload speeds up again when memory is no longer short. */
  received(): void {
    if (this.#limitsReceived && this.#memory.usedBytes < (CROWDED_PART / 2) * this.#memory.bytesMax) this.liftLimits();
  }

  /** Called before a body of this size is streamed to the client. */
  willSend(sizeBytes: number): void {
    if (sizeBytes > MIB && this.#memory.usedBytes > CROWDED_BYTES)
      this.#limitsUnsent = limitSocketBuffer(this.#socket, "unsent", UNSENT_BYTES_MAX);
  }

  /** Returns false if the receive buffer stays small. The connection should then not be used for another request. */
  liftLimits(): boolean {
    this.#limitsUnsent &&= !unlimitSocketBuffer(this.#socket, "unsent");
    this.#limitsReceived &&= !unlimitSocketBuffer(this.#socket, "received");
    return !this.#limitsReceived;
  }

  /** Sets whether the response is waiting for the client, as opposed to the cluster. */
  setWriting(isWriting: boolean): void {
    this.#writingSinceMs = isWriting ? this.#clock.monotonicMs() : undefined;
  }

  /** One write to a slow client can take long, so the kernel is asked whether data still flows. */
  stalledMs(): number {
    if (this.#writingSinceMs === undefined) return 0;
    return Math.min(this.#clock.monotonicMs() - this.#writingSinceMs, sinceLastSentMs(this.#socket) ?? Infinity);
  }

  close(): void {
    this.#socket.destroy();
  }
}
