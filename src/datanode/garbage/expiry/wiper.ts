/** After a purge, removes from this node's disk what the database still has of the purged files. */

import type { Path } from "../../../core/base/ids.ts";
import { fileOf, isAtOrBelow, markerOf } from "../../../core/base/register-name.ts";
import { CONTROL_CALL_MS } from "../../../core/limits.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import type { Workers } from "../../../core/workers/workers.ts";
import { pathPages } from "../../replica/store-pages.ts";
import type { PurgeParts } from "./purge.ts";

/** A purge waits this long for its wipe, which is enough for a small database. */
const AWAITED_MS = 2_000;
/** How long the wipe pauses if the store cannot be wiped now. */
const RETRY_MS = 1_000;
const BUSY_SHARE = 0.1;
const FILES_PER_PAGE = 64;

export class Wiper {
  readonly worker: Worker;
  readonly #parts: PurgeParts;
  /** The purges that have ended, and whose files are still being examined. */
  #trimming = 0;
  /** Whether all files have been examined since this process began. */
  #hasExaminedAll = false;

  constructor(parts: PurgeParts, workers: Workers) {
    this.#parts = parts;
    this.worker = workers.add({ name: "wipe", unit: "steps", step: () => this.#step(), busyShare: () => BUSY_SHARE });
  }

  /** Call this before a purge deletes anything, and the result once when the purge has ended or was abandoned. */
  announce(prefix: Path): () => Promise<void> {
    const beginWipe = this.#parts.store.wipeAfter?.();
    return async () => {
      const record = (error: unknown): undefined => this.worker.recordOrThrow(error);
      this.#trimming += 1;
      await this.#trim(prefix).catch(record);
      const examined = this.#examine(prefix).catch(record);
      const ended = this.worker.pause(AWAITED_MS);
      this.worker.track(
        examined.then(() => {
          this.#trimming -= 1;
          beginWipe?.();
          this.worker.wake();
        }),
      );
      await ended;
    };
  }

  /** A replica deletes the bytes of dropped versions only when it knows that the new head is chosen (P23). */
  async #trim(prefix: Path): Promise<void> {
    const { coordinator, replica } = this.#parts;
    await replica.flush();
    for (const path of replica.untrimmed()) {
      if (this.worker.isStopped) return;
      if (isAtOrBelow(fileOf(path), prefix))
        replica.chosen({ path, ballot: (await coordinator.settle(path, CONTROL_CALL_MS)).ballot });
    }
    await replica.flush();
  }

  /** A restart makes the replica forget which bytes it had yet to delete. */
  async #examine(prefix: Path): Promise<void> {
    if (this.#hasExaminedAll) return;
    const { replica, store, runtime } = this.#parts;
    const { worker } = this;
    const examine = (names: readonly Path[]): Promise<number> =>
      replica.readBetweenCommits(() => {
        const startMs = runtime.clock.monotonicMs();
        for (const file of names.map((name) => store.held(name)))
          if (file !== undefined) replica.found(file.path, file.head, file.contents);
        return runtime.clock.monotonicMs() - startMs;
      });
    for await (const names of prefix === "/" ? this.#changedFiles() : this.#filesBelow(prefix))
      await worker.pause(worker.restMs(await examine(names)));
    if (worker.isStopped) return;
    await this.#trim(prefix);
    this.#hasExaminedAll ||= prefix === "/";
  }

  async *#filesBelow(prefix: Path): AsyncGenerator<readonly Path[], undefined> {
    yield [prefix];
    yield* pathPages(this.#parts, { prefix: markerOf(prefix), pageRows: FILES_PER_PAGE, isStopped: () => this.worker.isStopped });
  }

  /** The files that have had several versions, in their order on disk, which avoids a random read for each. */
  async *#changedFiles(): AsyncGenerator<readonly Path[], undefined> {
    const { replica, store } = this.#parts;
    for (let after = 0, last = store.sequence; after < last && !this.worker.isStopped; ) {
      const rows = await replica.readBetweenCommits(() => store.headsAfter(after, FILES_PER_PAGE));
      after = Math.max(after + 1, rows.at(-1)?.sequence ?? last);
      yield rows.filter(({ head }) => readableHead(head)?.current.version !== 1).map(({ path }) => path);
    }
  }

  async #step(): Promise<boolean> {
    const { replica, runtime, store } = this.#parts;
    const startMs = runtime.clock.monotonicMs();
    const progress = (await replica.readBetweenCommits(() => (this.worker.isStopped ? undefined : store.wipeStep?.()))) ?? "done";
    if (progress === "waiting") this.worker.schedule(RETRY_MS);
    if (progress === "done" && this.#trimming === 0) this.worker.endPauses();
    if (progress !== "advanced") return false;
    this.worker.advance();
    await this.worker.pause(this.worker.restMs(runtime.clock.monotonicMs() - startMs));
    return true;
  }
}
