/** Takes requests from the kernel, and bounds those in progress and their memory. */
import { BufferPool } from "../../../core/base/memory/buffer-pool.ts";
import { REQUEST_BYTES_MAX } from "./requests.ts";

/** A request up to this size is copied. A larger one, which is a WRITE, keeps the buffer that it was read into. */
const COPIED_BYTES_MAX = 64 * 1024;
export const REQUESTS_MAX = 512;
export const LARGE_REQUESTS_MAX = 32;
const SPARE_BUFFERS_MAX = 8;

export class Intake {
  readonly #read: (buffer: Uint8Array) => number;
  readonly #serve: (request: Buffer) => Promise<void>;
  readonly #onEnded: () => void;
  readonly #pool = new BufferPool(SPARE_BUFFERS_MAX * REQUEST_BYTES_MAX);
  #buffer = this.#pool.take(REQUEST_BYTES_MAX);
  #requests = 0;
  #largeRequests = 0;

  /** `read` returns the size of the request, or -1. `onEnded` is called after each request. */
  constructor(read: (buffer: Uint8Array) => number, serve: (request: Buffer) => Promise<void>, onEnded: () => void) {
    this.#read = read;
    this.#serve = serve;
    this.#onEnded = onEnded;
  }

  get isIdle(): boolean {
    return this.#requests === 0;
  }

  get isFull(): boolean {
    return this.#requests >= REQUESTS_MAX || this.#largeRequests >= LARGE_REQUESTS_MAX;
  }

  /** Reads the next request, if there is one, and begins to serve it. */
  take(): void {
    const buffer = this.#buffer;
    const sizeBytes = this.#read(buffer);
    if (sizeBytes <= 0) return;
    const isLarge = sizeBytes > COPIED_BYTES_MAX;
    this.#requests += 1;
    if (isLarge) {
      this.#largeRequests += 1;
      this.#buffer = this.#pool.take(REQUEST_BYTES_MAX);
    }
    const request = isLarge ? Buffer.from(buffer.buffer, 0, sizeBytes) : Buffer.from(buffer.subarray(0, sizeBytes));
    void this.#serve(request).then(() => {
      this.#requests -= 1;
      if (isLarge) {
        this.#largeRequests -= 1;
        this.#pool.give(buffer);
      }
      this.#onEnded();
    });
  }
}
