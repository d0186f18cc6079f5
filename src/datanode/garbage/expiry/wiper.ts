/** After a purge, removes from this node's disk what the database still has of the purged files. */

import { messageOf } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { fileOf, isAtOrBelow, markerOf } from "../../../core/base/register-name.ts";
import { CONTROL_CALL_MS } from "../../../core/limits.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import type { Workers } from "../../../core/workers/workers.ts";
import { pathPages } from "../../replica/store-pages.ts";
import type { PurgeParts } from "./purge.ts";

/** A purge stops waiting for a wipe that has been unable to continue this often. The wipe itself keeps trying. */
const BLOCKED_STEPS_MAX = 10;
/** How long the wipe pauses if the store cannot be wiped now. */
const RETRY_MS = 1_000;
const BUSY_SHARE = 0.1;
const FILES_PER_PAGE = 64;

/** Begins a wipe, and waits for its end as long as `isAwaited` is true. Resolves with the reason why content remains, if any. */
export type Wipe = (isAwaited: () => boolean) => Promise<string | undefined>;

export class Wiper {
  readonly worker: Worker;
  readonly #parts: PurgeParts;
  /** The purges that have ended, and whose files are still being examined. */
  #trimming = 0;
  /** Whether all files have been examined since this process began. */
  #hasExaminedAll = false;
  /** `ends` counts the times at which nothing was left to wipe. */
  readonly #counts = { ends: 0, blockedSteps: 0, damagedPasses: 0 };

  constructor(parts: PurgeParts, workers: Workers) {
    this.#parts = parts;
    this.worker = workers.add({ name: "wipe", unit: "steps", step: () => this.#step(), busyShare: () => BUSY_SHARE });
  }

  /** Call this before a purge deletes anything, and the result once when the purge has ended or was abandoned. */
  announce(prefix: Path): Wipe {
    const beginWipe = this.#parts.store.wipeAfter?.();
    return async (isAwaited) => {
      const { worker } = this;
      this.#trimming += 1;
      await this.#trim(prefix).catch((error: unknown) => worker.recordOrThrow(error));
      let untrimmed: string | undefined;
      const examined = this.#examine(prefix).catch((error: unknown) => {
        worker.recordOrThrow(error);
        untrimmed = messageOf(error);
      });
      worker.track(
        examined.then(() => {
          this.#trimming -= 1;
          beginWipe?.();
          worker.wake();
        }),
      );
      return (await this.#untilWiped(isAwaited)) ?? untrimmed;
    };
  }

  /** Waits until no wipe is left to do. Returns why content may remain, if it may. */
  async #untilWiped(isAwaited: () => boolean): Promise<string | undefined> {
    const [counts, before] = [this.#counts, { ...this.#counts }];
    while (counts.ends === before.ends && isAwaited() && !this.worker.isStopped) {
      if (counts.blockedSteps - before.blockedSteps >= BLOCKED_STEPS_MAX)
        return "its disk is full, or its database is damaged or is being copied";
      await this.worker.pause(RETRY_MS);
    }
    return counts.damagedPasses > before.damagedPasses ? "some pages of its database are damaged" : undefined;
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
    if (this.#hasExaminedAll) return await this.#trim(prefix);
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
    for (let after = 0, last = store.sequence; after < last && !this.worker.isStopped;) {
      const rows = await replica.readBetweenCommits(() => store.headsAfter(after, FILES_PER_PAGE));
      after = Math.max(after + 1, rows.at(-1)?.sequence ?? last);
      yield rows.filter(({ head }) => readableHead(head)?.current.version !== 1).map(({ path }) => path);
    }
  }

  async #step(): Promise<boolean> {
    const { replica, runtime, store } = this.#parts;
    const startMs = runtime.clock.monotonicMs();
    const isLast = this.#trimming === 0;
    const progress =
      (await replica
        .readBetweenCommits(() => (this.worker.isStopped ? undefined : store.wipeStep?.()))
        .catch((error: unknown) => {
          this.#counts.blockedSteps += 1;
          throw error;
        })) ?? "done";
    if (progress === "waiting") {
      this.#counts.blockedSteps += 1;
      this.worker.schedule(RETRY_MS);
    }
    if (progress === "left-damage") this.#counts.damagedPasses += 1;
    if (progress === "done" && isLast && this.#trimming === 0) {
      this.#counts.ends += 1;
      this.worker.endPauses();
    }
    if (progress === "waiting" || progress === "done") return false;
    this.worker.advance();
    await this.worker.pause(this.worker.restMs(runtime.clock.monotonicMs() - startMs));
    return true;
  }
}
