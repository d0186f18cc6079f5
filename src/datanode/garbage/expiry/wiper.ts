/**
 * Decides when this node's database overwrites what removals have left in it, and paces that work. A purge begins a wipe at once,
 * and waits for it. Any other removal is noticed by the store, and wiped a little later, together with those that follow it.
 */

import { ignoreFailure, messageOf } from "../../../core/base/errors.ts";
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
/** While clients are active, a wipe takes this share of the time, including its waits for the disk. */
const BUSY_SHARE = { routine: 0.02, purge: 0.1 } as const;
/** How often the store is asked whether it has remains. */
const CHECK_MS = 10_000;
/** How long remains wait for their wipe. A quiet node wipes before its disk falls asleep. */
const WAIT_MS = { quiet: 20_000, busy: 5 * 60_000 } as const;
/** How long a regular stop goes on wiping. */
const STOP_MS = 3_000;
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
  /** Whether a purge has ended whose wipe has not. */
  #isForPurge = false;
  /** Since when the store has had remains, and no wipe was running. What an earlier process has left does not wait. */
  #waitingSinceMs: number | undefined;
  /** The files that a running search has yet to examine. */
  #search: AsyncGenerator<readonly Path[], undefined> | undefined;
  /** The files whose values were not known to be chosen at the last check. */
  #unchosen: ReadonlySet<Path> = new Set();
  #checkedAtMs = Number.NEGATIVE_INFINITY;
  #isSettling = false;

  constructor(parts: PurgeParts, workers: Workers) {
    this.#parts = parts;
    if (parts.store.remains?.exist) this.#waitingSinceMs = Number.NEGATIVE_INFINITY;
    this.worker = workers.add({
      name: "wipe",
      unit: "steps",
      step: () => this.#step(),
      ...(parts.store.remains && { intervalMs: () => CHECK_MS }),
      busyShare: () => (this.#isForPurge ? BUSY_SHARE.purge : BUSY_SHARE.routine),
    });
  }

  /** Call this before a purge deletes anything, and the result once when the purge has ended or was abandoned. */
  announce(prefix: Path): Wipe {
    const beginWipe = this.#parts.store.wipeAfter?.();
    return async (isAwaited) => {
      const { worker } = this;
      this.#trimming += 1;
      this.#isForPurge = true;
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

  /** Wipes for a short time, at most until `endMs`. Call it at a regular stop, after the last commit. */
  async finish(endMs: number): Promise<void> {
    const { replica, runtime, store } = this.#parts;
    const { remains } = store;
    if (remains === undefined) return;
    remains.needsSearch ||= this.#search !== undefined || this.#trimming > 0 || replica.untrimmed().length > 0;
    remains.beginWipe({ isClosing: true });
    const untilMs = Math.min(endMs, runtime.clock.monotonicMs() + STOP_MS);
    while (runtime.clock.monotonicMs() < untilMs) {
      const progress = await replica.readBetweenCommits(() => store.wipeStep?.());
      if (progress === "done" || progress === "waiting") return;
    }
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
    const { worker } = this;
    for await (const names of prefix === "/" ? this.#changedFiles() : this.#filesBelow(prefix))
      await worker.pause(worker.restMs(await this.#examineFiles(names)));
    if (worker.isStopped) return;
    await this.#trim(prefix);
    this.#hasExaminedAll ||= prefix === "/";
  }

  /** Returns how long it has taken. */
  #examineFiles(names: readonly Path[]): Promise<number> {
    const { replica, store, runtime } = this.#parts;
    return replica.readBetweenCommits(() => {
      const startMs = runtime.clock.monotonicMs();
      for (const file of names.map((name) => store.held(name))) {
        if (file === undefined) continue;
        replica.found(file.path, file.head, file.contents);
        store.remains?.search(file.path);
      }
      return runtime.clock.monotonicMs() - startMs;
    });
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
    const { clock } = this.#parts.runtime;
    const startMs = clock.monotonicMs();
    if (startMs - this.#checkedAtMs >= CHECK_MS / 2) await this.#check(startMs);
    const hasSearched = await this.#searchStep();
    if (!((await this.#wipeStep()) || hasSearched)) return false;
    this.worker.advance();
    await this.worker.pause(this.worker.restMs(clock.monotonicMs() - startMs));
    return true;
  }

  /** Begins the work that is due. If there is none, it does not touch the disk. */
  async #check(nowMs: number): Promise<void> {
    const { replica, store } = this.#parts;
    const { remains } = store;
    if (remains === undefined) return;
    this.#checkedAtMs = nowMs;
    this.#settleUnchosen();
    if (replica.hasTrims) await replica.flush().catch(ignoreFailure);
    // A purge waits until no wipe is left, so no further one may begin meanwhile.
    if (this.#isForPurge || !(remains.exist || remains.needsSearch)) {
      this.#waitingSinceMs = undefined;
      return;
    }
    this.#waitingSinceMs ??= nowMs;
    if (nowMs - this.#waitingSinceMs < (this.worker.hasClients ? WAIT_MS.busy : WAIT_MS.quiet)) return;
    this.#waitingSinceMs = undefined;
    remains.beginWipe({ isClosing: false });
    if (!remains.needsSearch || this.#search !== undefined) return;
    remains.needsSearch = false;
    this.#search = this.#changedFiles();
  }

  /** The hint that a value is chosen can get lost, and the bytes that the value has dropped would then stay (P23). */
  #settleUnchosen(): void {
    const { coordinator, replica } = this.#parts;
    const before = this.#unchosen;
    this.#unchosen = new Set(replica.untrimmed());
    if (this.#isSettling) return;
    const settle = async (): Promise<void> => {
      this.#isSettling = true;
      for (const path of before.intersection(this.#unchosen)) {
        if (this.worker.isStopped) break;
        const startMs = this.#parts.runtime.clock.monotonicMs();
        const settled = await coordinator.settle(path, CONTROL_CALL_MS).catch(ignoreFailure);
        if (settled === undefined) continue;
        replica.chosen({ path, ballot: settled.ballot });
        await this.worker.pause(this.worker.restMs(this.#parts.runtime.clock.monotonicMs() - startMs));
      }
      this.#isSettling = false;
    };
    this.worker.track(settle());
  }

  /** Examines the next files of a running search, and returns whether there were any. */
  async #searchStep(): Promise<boolean> {
    const { remains } = this.#parts.store;
    if (this.#search === undefined || remains === undefined) return false;
    try {
      const { done, value } = await this.#search.next();
      if (!done) await this.#examineFiles(value);
      else if (!this.worker.isStopped) this.#search = undefined;
      return !done;
    } catch (error) {
      this.worker.recordOrThrow(error);
      [this.#search, remains.needsSearch] = [undefined, true];
      return false;
    }
  }

  /** Returns whether the wipe has advanced. */
  async #wipeStep(): Promise<boolean> {
    const { replica, store } = this.#parts;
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
      this.worker.schedule(this.#isForPurge ? RETRY_MS : CHECK_MS);
    }
    if (progress === "left-damage") this.#counts.damagedPasses += 1;
    if (progress === "done" && isLast && this.#trimming === 0) {
      this.#counts.ends += 1;
      if (this.#isForPurge) this.worker.endPauses();
      this.#isForPurge = false;
    }
    return progress !== "waiting" && progress !== "done";
  }
}
