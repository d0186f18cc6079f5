/**
 * Decides when to read from the kernel. Bun's event loop cannot watch the device, so a thread sleeps on it and wakes the main
 * thread. That takes longer than most requests. A program's next call usually follows its last at once, so the main thread
 * itself lingers for it, unless a request is in progress.
 */
import { readdirSync, readlinkSync } from "node:fs";
import { Intake } from "./intake.ts";
import { makeNonBlocking, pollDevice, readInto } from "./libc.ts";
import { startThread } from "./threads.ts";

const LINGER_MS = 1;
/** After so many requests, the event loop gets a turn. */
const REQUESTS_PER_TURN = 16;
/**
 * While the intake is full, requests stay in the kernel, which has one for each waiting thread. But those in progress may be
 * waiting for one of them, as a notice waits for a READ. So if none ends for this long, one more is taken.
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
      if (!this.#isScheduled) this.#turn();
    };
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      this.#turn();
    });
  }

  #turn(): void {
    const intake = this.#intake;
    clearTimeout(this.#stalled);
    this.#stalled = undefined;
    let taken = 0;
    for (; taken < REQUESTS_PER_TURN && !intake.isFull; taken++) {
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
    this.#turn();
  }

  #sleep(): void {
    if (!this.#isWakerWaiting) this.#waker.postMessage(this.#device);
    this.#isWakerWaiting = true;
  }
}

/**
 * The epoll descriptor of the main thread, which is the first that the process has made. It is readable when the network has
 * something, and that ends the lingering. -1: it is not known.
 */
function eventLoopDescriptor(): number {
  const isEpoll = (descriptor: number) => {
    try {
      return readlinkSync(`/proc/self/fd/${descriptor}`) === "anon_inode:[eventpoll]";
    } catch {
      return false; // it was the descriptor of the listing
    }
  };
  const descriptors = readdirSync("/proc/self/fd").map(Number);
  return descriptors.sort((a, b) => a - b).find(isEpoll) ?? -1;
}
