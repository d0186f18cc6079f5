/**
 * Decides when to read requests from /dev/fuse. Bun's event loop cannot watch the device, so a worker thread polls it and wakes
 * the main thread. That wake-up takes longer than most requests. A program's next call usually follows immediately, so when no
 * request is in progress, the main thread first polls the device briefly itself.
 */
import { readdirSync, readlinkSync } from "node:fs";
import { Intake } from "./intake.ts";
import { makeNonBlocking, pollDevice, readInto } from "./libc.ts";
import { startThread } from "./threads.ts";

const LINGER_MS = 1;
/** After this many requests, the reader yields to the event loop. */
const REQUESTS_PER_BATCH = 16;
/**
 * While the intake is full, new requests queue in the kernel, one per blocked thread. But a request in progress may depend on a
 * queued one, as a cache invalidation waits for a READ. So if none finishes for this long, one more is admitted.
 */
const STALLED_MS = 100;

export class Reader {
  /** Resolves when the file system has been unmounted. */
  readonly gone: Promise<void>;
  readonly #gone = Promise.withResolvers<void>();
  readonly #device: number;
  readonly #intake: Intake;
  readonly #eventLoop = eventLoopDescriptor();
  readonly #waker = startThread("wake-worker.ts");
  #isWakerWaiting = false;
  #isScheduled = false;
  #stalled: Timer | undefined;

  constructor(device: number, serve: (request: Buffer) => Promise<void>) {
    makeNonBlocking(device);
    this.gone = this.#gone.promise;
    this.#device = device;
    this.#intake = new Intake(
      (buffer) => readInto(device, buffer),
      serve,
      () => (this.#intake.isIdle || this.#stalled !== undefined) && this.#schedule(),
    );
    this.#waker.onmessage = () => {
      this.#isWakerWaiting = false;
      if (!this.#isScheduled) this.#readBatch();
    };
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      this.#readBatch();
    });
  }

  #readBatch(): void {
    const intake = this.#intake;
    clearTimeout(this.#stalled);
    this.#stalled = undefined;
    let taken = 0;
    for (; taken < REQUESTS_PER_BATCH && !intake.isFull; taken++) {
      const state = intake.isIdle ? pollDevice(this.#device, LINGER_MS, this.#eventLoop) : pollDevice(this.#device, 0);
      if (state === "gone") {
        this.#gone.resolve();
        return;
      }
      if (state === "nothing") break;
      intake.take();
    }
    if (intake.isFull) this.#stalled = setTimeout(() => this.#takeOneMore(), STALLED_MS);
    else if (taken > 0) this.#schedule();
    else this.#sleep();
  }

  #takeOneMore(): void {
    this.#intake.take();
    this.#readBatch();
  }

  #sleep(): void {
    if (!this.#isWakerWaiting) this.#waker.postMessage(this.#device);
    this.#isWakerWaiting = true;
  }
}

/**
 * The main thread's epoll descriptor (the first that the process created), or -1 if not found. It becomes readable on network
 * activity, which ends the main thread's brief poll of the device.
 */
function eventLoopDescriptor(): number {
  const isEpoll = (descriptor: number) => {
    try {
      return readlinkSync(`/proc/self/fd/${descriptor}`) === "anon_inode:[eventpoll]";
    } catch {
      return false; // the descriptor that readdirSync used, now closed
    }
  };
  const descriptors = readdirSync("/proc/self/fd").map(Number);
  return descriptors.sort((a, b) => a - b).find(isEpoll) ?? -1;
}
