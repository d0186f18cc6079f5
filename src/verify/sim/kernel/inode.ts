/** What Linux keeps of a file or directory of a mount: its attributes, its pages, the names in it, and its lock. */
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import type { Stat } from "../../../frontends/mount/types.ts";

/** A name in a directory. It keeps a reference to its inode. */
export interface Dentry {
  readonly inode: Inode;
  validUntilMs: number;
}

/** An upper bound on concurrent holders of the shared lock. */
const READERS_MAX = 1 << 20;

export class Inode {
  /** The kernel's cached attributes. The kernel updates the size itself when it writes. */
  stat: Stat;
  validUntilMs = Number.NEGATIVE_INFINITY;
  /** A write outdates only the size and the times. The mode and the owner still serve to check permissions. */
  modeValidUntilMs = Number.NEGATIVE_INFINITY;
  /** The kernel's counter when the attributes last changed. The answer to a request from before then is ignored. */
  changedAt = 0;
  /** A write or a truncation is changing the size, so the attributes in answers are ignored. */
  isResizing = false;
  /** The references that `forget` must give back. */
  references = 0;
  /** References from names, open files and running calls. The kernel forgets the node when the last one is released. */
  holds = 0;
  readonly entries = new Map<string, Dentry>();
  /** Cached pages by index. Each is a whole page, with zeros after the end of the file. */
  readonly pages = new Map<number, Promise<Uint8Array>>();
  /** Reads and writes of pages that the mount has not answered yet. */
  readonly transfers = new Set<Promise<unknown>>();
  readonly #lock = new Semaphore(READERS_MAX);

  constructor(stat: Stat) {
    this.stat = stat;
  }

  get isDirectory(): boolean {
    return this.stat.type === "directory";
  }

  async locked<T>(how: "shared" | "exclusive", work: () => Promise<T>): Promise<T> {
    const count = how === "shared" ? 1 : READERS_MAX;
    await this.#lock.wait(count);
    try {
      return await work();
    } finally {
      this.#lock.give(count);
    }
  }

  async transfer<T>(request: Promise<T>): Promise<T> {
    this.transfers.add(request);
    try {
      return await request;
    } finally {
      this.transfers.delete(request);
    }
  }
}
