/**
 * Tells the kernel what is outdated. Dropping pages waits for their reads and writes, which the main thread must go on serving.
 * So that has a thread of its own: in the common pool, it could take the last thread from the very read that it waits for.
 */
import { write } from "node:fs";
import type { Kernel, NodeId } from "../types.ts";
import { encodeInvalidation, encodeNameInvalidation, encodeStore } from "./replies.ts";
import { startThread } from "./threads.ts";

export class Notices implements Kernel {
  #device: number | undefined;
  #thread: Worker | undefined;
  /** In the order in which the thread answers. */
  readonly #waiting: (() => void)[] = [];
  #last: Promise<void> | undefined;

  /** Until this is called, the kernel has nothing that could be outdated. */
  sendTo(device: number): void {
    this.#device = device;
  }

  /** Sends no more, and resolves when the thread is idle. A process cannot end while the thread waits for one of its replies. */
  async close(): Promise<void> {
    this.#device = undefined;
    await this.#last;
  }

  invalidate(node: NodeId, withPages: boolean): Promise<void> {
    const device = this.#device;
    if (device === undefined) return Promise.resolve();
    // It fails only if the kernel has forgotten the node, or the mount is gone.
    if (!withPages) return new Promise((resolve) => write(device, encodeInvalidation(node, false), () => resolve()));
    return this.#sendFromThread(device, encodeInvalidation(node, true));
  }

  invalidateName(parent: NodeId, name: string): Promise<void> {
    const device = this.#device;
    return device === undefined ? Promise.resolve() : this.#sendFromThread(device, encodeNameInvalidation(parent, name));
  }

  store(node: NodeId, offset: number, bytes: Uint8Array): Promise<void> {
    const device = this.#device;
    return device === undefined ? Promise.resolve() : this.#sendFromThread(device, encodeStore(node, offset, bytes));
  }

  #sendFromThread(device: number, notice: Uint8Array): Promise<void> {
    this.#thread ??= this.#start();
    this.#thread.postMessage({ device, notice: Uint8Array.from(notice) });
    this.#last = new Promise((resolve) => this.#waiting.push(resolve));
    return this.#last;
  }

  #start(): Worker {
    const thread = startThread("notice-worker.ts");
    thread.onmessage = () => this.#waiting.shift()?.();
    return thread;
  }
}
