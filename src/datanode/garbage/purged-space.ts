/**
 * The space of purged candidates whose chunks or shards are still on this disk (P60). It counts as free when automatic purging
 * decides how much more to take. Otherwise each delay of the deletion, as in a network outage, would cost more of the trash.
 */
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { FREEING_WAIT_MS } from "../../core/limits.ts";
import { ownedIn } from "../../core/register/holdings.ts";
import { chunkOfShard } from "../../core/wire/stripe.ts";
import { type Candidate, isStored, ownersAt, replicaToAsk, type ScanParts } from "./candidate-scan.ts";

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
const CHECKS_AT_ONCE = 16;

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
  #leaving: Leaving[] = [];

  constructor(parts: ScanParts) {
    this.#parts = parts;
  }

  get #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }

  /** `afterMs` is what is left of the grace for downloads. */
  add(candidate: Candidate, state: "purged" | "unsure", afterMs: number): void {
    const dueMs = this.#nowMs + afterMs;
    this.#leaving = this.#leaving.filter((one) => one.candidate.key !== candidate.key);
    this.#leaving.push({ candidate, state, dueMs, checkAtMs: dueMs + (state === "purged" ? RELEASE_MS : COLLECT_MS) });
  }

  has(state: "unsure" | "overdue"): boolean {
    return this.#leaving.some((one) => one.state === state);
  }

  /** The sizes of the candidates that are known to be deleted by this time (monotonic). */
  sizesFreedBy(limitMs: number): number[] {
    return this.#leaving.flatMap(({ candidate, state, dueMs }) =>
      state === "purged" && dueMs <= limitMs ? [candidate.sizeBytes] : [],
    );
  }

  /** The candidates whose space counts as free. `isTight` says whether chunks have to wait, or are refused. */
  counted({ isTight }: { readonly isTight: boolean }): Candidate[] {
    this.#leaving = this.#leaving.filter(
      ({ candidate, state, dueMs }) =>
        state !== "needed" && this.#nowMs < dueMs + OVERDUE_MS_MAX && isStored(this.#parts, candidate),
    );
    const late = this.#leaving.filter(
      ({ state, dueMs }) => dueMs > this.#nowMs + FREEING_WAIT_MS || (isTight && state === "overdue"),
    );
    const replaced = late.sort((a, b) => b.candidate.sizeBytes - a.candidate.sizeBytes).slice(0, LATE_REPLACED_MAX);
    return this.#leaving.filter((one) => !replaced.includes(one)).map(({ candidate }) => candidate);
  }

  /** Finds the overdue space that will not become free, for example because a client has copied the version just in time. */
  async checkOverdue(): Promise<void> {
    const overdue = this.#leaving.filter(
      ({ candidate, checkAtMs }) => this.#nowMs >= checkAtMs && isStored(this.#parts, candidate),
    );
    let hasFailed = false; // the other checks would probably wait for the same timeout
    await forEachConcurrently(overdue, CHECKS_AT_ONCE, async (leaving) => {
      const isNeeded = hasFailed ? undefined : await this.#isNeeded(leaving.candidate).catch(ignoreFailure);
      hasFailed ||= isNeeded === undefined;
      leaving.state = isNeeded ? "needed" : "overdue";
      leaving.checkAtMs = this.#nowMs + RELEASE_MS;
    });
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
