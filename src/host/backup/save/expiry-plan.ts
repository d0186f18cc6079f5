/** Decides which generations of a backup expire, and which of its files are unused after that. Pure. */
import { assert } from "../../../core/base/errors.ts";
import { DAMAGED, GENERATION_NAME, GENERATIONS, type Generation, LIST_NAME, LISTS, PACK_ID, PACKS } from "../format/records.ts";
import { TEMPORARY_SUFFIX } from "../target/target.ts";
import { MonthlyGenerations } from "./monthly.ts";
import { agesAgree, type ExpiryRule, judgeAge, whyHeldBack } from "./period.ts";

/** This many complete generations stay, whatever the clock says. */
export const GENERATIONS_MIN = 7;

export interface ExpiryPlan {
  /** The generations to delete, oldest first. */
  readonly expired: readonly string[];
  /** The other files to delete, with their folders. */
  readonly unused: readonly string[];
  readonly unusedBytes: number;
  /** Why generations stay that may be too old. Null if none does. */
  readonly heldBack: string | null;
}

/**
 * Takes all generations, newest first, and then all files. It takes them one at a time, because each generation lists all of its
 * packs, and together they may not fit into memory.
 */
export class ExpiryPlanner {
  readonly #newest: Generation;
  readonly #rule: ExpiryRule;
  readonly #fileTimes: ReadonlyMap<string, number>;
  readonly #monthly: MonthlyGenerations;
  readonly #kept = new Set<string>();
  readonly #usedPacks = new Set<string>();
  readonly #expired: string[] = [];
  readonly #unused: string[] = [];
  #unusedBytes = 0;
  #completeCount = 0;
  #disputedCount = 0;

  /** `fileTimes` has the modification times of the generations' files, by the target's clock. */
  constructor(newest: Generation, rule: ExpiryRule, fileTimes: ReadonlyMap<string, number>) {
    this.#newest = newest;
    this.#rule = rule;
    this.#monthly = new MonthlyGenerations(rule.keepMonthly);
    this.#fileTimes = fileTimes;
  }

  addGeneration(name: string, { startedAtMs, finishedAtMs, problemCount, packs }: Generation): void {
    const newest = this.#newest;
    const isPinned = newest.pins.some(({ generation }) => generation === name);
    const role = this.#monthly.add({ startedAtMs, problemCount });
    if (this.#completeCount >= GENERATIONS_MIN && !isPinned && role !== "monthly") {
      const fileAgeMs = this.#fileTimeOf(newest.name) - this.#fileTimeOf(name);
      const recordedAgeMs = newest.finishedAtMs - finishedAtMs;
      const mayBeMonthly = role === "former" && !agesAgree(recordedAgeMs, fileAgeMs) && this.#isMonthlyByFileTime(name);
      const age = mayBeMonthly ? "disputed" : judgeAge(this.#rule, recordedAgeMs, fileAgeMs);
      if (age === "old") {
        this.#expired.push(name);
        return;
      }
      if (age === "disputed") this.#disputedCount += 1;
    }
    if (problemCount === 0) this.#completeCount += 1;
    this.#kept.add(name);
    for (const { id } of packs) this.#usedPacks.add(id);
  }

  addFile(folder: string, name: string, sizeBytes: number): void {
    if (!this.#isUnused(folder, name)) return;
    this.#unused.push(name);
    this.#unusedBytes += sizeBytes;
  }

  finish(): ExpiryPlan {
    const expired = this.#expired.toReversed();
    const unused = this.#unused;
    assert(this.#kept.has(this.#newest.name), "the newest generation never expires");
    const mayExpire = this.#completeCount >= GENERATIONS_MIN && typeof this.#rule.keepMs === "number";
    assert(mayExpire || expired.length === 0, "a generation expires only after a period, and if enough complete ones stay");
    const needed = new Set(Array.from(this.#kept, (name) => GENERATIONS + name));
    for (const id of this.#usedPacks) needed.add(PACKS + id);
    assert(!unused.some((name) => needed.has(name)), "no remaining generation and none of its packs counts as unused");
    return { expired, unused, unusedBytes: this.#unusedBytes, heldBack: whyHeldBack(this.#rule, this.#disputedCount) };
  }

  #isMonthlyByFileTime(name: string): boolean {
    return !this.#rule.ignoresFileTimes && !this.#monthly.hasPassed(this.#fileTimeOf(name), this.#fileTimeOf(this.#newest.name));
  }

  #fileTimeOf(generation: string): number {
    return this.#fileTimes.get(GENERATIONS + generation) ?? Number.NaN;
  }

  /** A file whose name no backup would have written is never unused. */
  #isUnused(folder: string, file: string): boolean {
    const name = file.replace(TEMPORARY_SUFFIX, "");
    const id = name.slice(folder.length);
    if (folder === GENERATIONS) return name !== file && GENERATION_NAME.test(id);
    if (folder === LISTS) return LIST_NAME.test(name) && !this.#kept.has(id.slice(0, id.indexOf("/")));
    if (folder === DAMAGED && GENERATION_NAME.test(id)) return !this.#kept.has(id);
    return PACK_ID.test(id) && !this.#usedPacks.has(id);
  }
}
