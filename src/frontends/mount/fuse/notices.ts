/**
 * Sends cache invalidations to the kernel. Invalidating pages blocks until their pending reads and writes finish, and the main
 * thread must keep serving those. So blocking notifications use a dedicated thread. In the shared thread pool, they could take
 * the last thread that such a read needs, and deadlock.
 */
import { write } from "node:fs";
import type { Kernel, NodeId } from "../types.ts";
import { encodeInvalidation, encodeNameInvalidation, encodeStore } from "./replies.ts";
import { startThread } from "./threads.ts";

export class Notices implements Kernel {
  #device: number | undefined;
  #thread: Worker | undefined;
  /** The callbacks of pending notifications, in the order in which the thread completes them. */
  readonly #waiting: (() => void)[] = [];
  #last: Promise<void> | undefined;

  /** Sets the FUSE device. Earlier notifications are skipped, because the kernel has cached nothing yet. */
  sendTo(device: number): void {
    this.#device = device;
  }

  /**
   * Stops sending, and resolves when the thread is idle. The process cannot exit while the thread is blocked on a request that
   * the process has not answered.
   */
  async close(): Promise<void> {
    this.#device = undefined;
    await this.#last;
  }

  invalidate(node: NodeId, withPages: boolean): Promise<void> {
    const device = this.#device;
    if (device === undefined) return Promise.resolve();
    // Errors are ignored: the write fails only if the kernel has forgotten the node or the file system is unmounted.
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
