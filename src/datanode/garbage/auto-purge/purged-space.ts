/**
 * The space of purged candidates whose chunks or shards are still on this disk (P60). It counts as free when automatic purging
 * decides how much more to take. Otherwise each delay of the deletion, as in a network outage, would cost more of the trash.
 */

import { inParallel } from "../../../core/base/concurrency/parallel.ts";
import { ignoreFailure } from "../../../core/base/errors.ts";
import { FREEING_WAIT_MS } from "../../../core/limits.ts";
import { ownedIn } from "../../../core/register/holdings.ts";
import { chunkOfShard } from "../../../core/wire/stripe.ts";
import { FILES_AT_ONCE } from "../chunks/file-window.ts";
import { type Candidate, isStored, ownersAt, replicaToAsk, type ScanParts } from "./file-candidates.ts";

/** The time in which the stores usually delete released chunks, and their holders the shards. */
export const COLLECT_MS = 1_500;
/** Space is overdue this long after it was due. It is then checked at this interval whether a version needs it after all. */
const RELEASE_MS = 15_000;
/** Space that is still taken this long after it was due no longer counts. */
const OVERDUE_MS_MAX = 600_000;
/**
 * If a purged version stays longer than a writer waits, another one is purged in its place. This is done for only so many,
 * because the others may stay just as long, and the whole trash would then be purged in vain.
 */
const LATE_REPLACED_MAX = 2;
/** Purging does not run further ahead of the deletion of chunks than this, which would free nothing sooner. */
const LEAVING_MAX = 16_384;
/** How many candidates one call looks up on disk. They take turns. */
const LOOKUPS_MAX = 512;

/** Its times are monotonic. */
interface Leaving {
  readonly candidate: Candidate;
  /** When the grace for its downloads ends. */
  readonly dueMs: number;
  checkAtMs: number;
  /** "unsure": its coordinator had nothing to drop, probably because another DataNode has asked first. */
  state: "purged" | "unsure" | "overdue" | "needed";
}

export class PurgedSpace {
  readonly #parts: ScanParts;
  /** By the key of the candidate. */
  readonly #leaving = new Map<string, Leaving>();

  constructor(parts: ScanParts) {
    this.#parts = parts;
  }

  get #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }

  /** `afterMs` is what is left of the grace for downloads. */
  add(candidate: Candidate, state: "purged" | "unsure", afterMs: number): void {
    const dueMs = this.#nowMs + afterMs;
    this.#leaving.set(candidate.key, {
      candidate,
      state,
      dueMs,
      checkAtMs: dueMs + (state === "purged" ? RELEASE_MS : COLLECT_MS),
    });
  }

  get isFull(): boolean {
    return this.#leaving.size >= LEAVING_MAX;
  }

  has(state: "unsure" | "overdue"): boolean {
    return this.#leaving.values().some((one) => one.state === state);
  }

  /** The sizes of the candidates that are known to be deleted by this time (monotonic). */
  sizesFreedBy(limitMs: number): Iterable<number> {
    return this.#leaving
      .values()
      .flatMap(({ candidate, state, dueMs }) => (state === "purged" && dueMs <= limitMs ? [candidate.sizeBytes] : []));
  }

  /** The candidates whose space counts as free. `isTight` says whether chunks have to wait, or are refused. */
  counted({ isTight }: { readonly isTight: boolean }): Candidate[] {
    const nowMs = this.#nowMs;
    for (const [key, one] of [...this.#leaving.entries().take(LOOKUPS_MAX)]) {
      const stays = one.state !== "needed" && nowMs < one.dueMs + OVERDUE_MS_MAX && isStored(this.#parts, one.candidate);
      this.#leaving.delete(key);
      if (stays) this.#leaving.set(key, one);
    }
    const all = [...this.#leaving.values()];
    const late = all.filter(({ state, dueMs }) => dueMs > nowMs + FREEING_WAIT_MS || (isTight && state === "overdue"));
    const replaced = late.sort((a, b) => b.candidate.sizeBytes - a.candidate.sizeBytes).slice(0, LATE_REPLACED_MAX);
    return all.filter((one) => !replaced.includes(one)).map(({ candidate }) => candidate);
  }

  /** Finds the overdue space that will not become free, for example because a client has copied the version just in time. */
  async checkOverdue(): Promise<void> {
    const nowMs = this.#nowMs;
    const due = this.#leaving.values().filter(({ checkAtMs }) => nowMs >= checkAtMs);
    const overdue = [...due.take(LOOKUPS_MAX)].filter(({ candidate }) => isStored(this.#parts, candidate));
    let hasFailed = false; // the other checks would probably wait for the same timeout
    await inParallel(
      overdue,
      FILES_AT_ONCE,
      ({ candidate }) => candidate.headBytes,
      async (leaving) => {
        const isNeeded = hasFailed ? undefined : await this.#isNeeded(leaving.candidate).catch(ignoreFailure);
        hasFailed ||= isNeeded === undefined;
        leaving.state = isNeeded ? "needed" : "overdue";
        leaving.checkAtMs = this.#nowMs + RELEASE_MS;
      },
    );
  }

  /** The heads are settled, because this replica may have missed the purge. Undefined if the owners are unknown. */
  async #isNeeded({ sample = "" }: Candidate): Promise<boolean | undefined> {
    const { coordinator, store } = this.#parts;
    const isShard = store.shardBytes(sample) !== undefined;
    const chunk = isShard ? chunkOfShard(sample) : sample;
    const rows = isShard ? await ownersAt(this.#parts, replicaToAsk(this.#parts, chunk), [chunk]) : store.rowsOfChunk(chunk);
    if (rows === undefined) return undefined;
    for (const { owner } of rows) if (ownedIn(owner, await coordinator.settledHead(owner, "settle"))(chunk)) return true;
    return false;
  }
}
