import type { Path } from "../../base/ids.ts";
import type { Client } from "../../client/connect.ts";
import type { WatchEvent } from "../../client/types.ts";

/** Reports when something below a directory has changed. Until then, nobody has to list it again. */
export class Changes {
  readonly #client: Client;
  readonly #directory: Path;
  #events: AsyncIterator<WatchEvent> | undefined;

  constructor(client: Client, directory: Path) {
    this.#client = client;
    this.#directory = directory;
  }

  /** Starts to watch for changes. @throws QdfsError ACCESS_DENIED */
  async begin(): Promise<void> {
    const over = new AbortController();
    const watching = this.#client.watch(this.#directory, { signal: over.signal, onTrouble: () => over.abort() });
    this.#events = watching[Symbol.asyncIterator]();
    await this.#events.next(); // the first event is only a position; none comes if no server can tell
  }

  /** Resolves when there is something new, and also if no server can tell: the next listing finds out why. */
  async next(): Promise<void> {
    for (;;) {
      const next = await this.#events?.next();
      if (next?.value?.kind !== "position") return;
    }
  }
}
