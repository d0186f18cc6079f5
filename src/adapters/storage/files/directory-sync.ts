/** Makes renames in a directory durable. Writers that finish at the same time share one fsync. */
import { closeSync, openSync } from "node:fs";
import { flushFile, flushFileNow } from "../../runtime/flush.ts";

async function syncDirectory(path: string): Promise<void> {
  const directory = openSync(path, "r");
  try {
    await flushFile(directory);
  } finally {
    closeSync(directory);
  }
}

/** Flushes a directory with a blocking fsync. Meant for the start of a process, when nothing else is waiting. */
export function syncDirectoryNow(path: string): void {
  const directory = openSync(path, "r");
  try {
    flushFileNow(directory);
  } finally {
    closeSync(directory);
  }
}

export class DirectorySync {
  /** The next fsync of each directory. It has not started yet, so it covers everything renamed so far. */
  readonly #coming = new Map<string, Promise<void>>();
  readonly #running = new Map<string, Promise<void>>();
  readonly #sync: (path: string) => Promise<void>;

  constructor(sync: (path: string) => Promise<void> = syncDirectory) {
    this.#sync = sync;
  }

  /** Resolves when an fsync that started after this call has ended. */
  durable(path: string): Promise<void> {
    const coming = this.#coming.get(path);
    if (coming !== undefined) return coming;
    const next = this.#after(path);
    this.#coming.set(path, next);
    return next;
  }

  async #after(path: string): Promise<void> {
    // The previous fsync reports its failure to its own callers.
    await this.#running.get(path)?.catch(() => {});
    const sync = this.#sync(path);
    this.#coming.delete(path);
    this.#running.set(path, sync);
    try {
      await sync;
    } finally {
      if (this.#running.get(path) === sync) this.#running.delete(path);
    }
  }
}
