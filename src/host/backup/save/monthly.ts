/** Chooses the monthly generations: the last one of each of the latest calendar months that have one, in UTC. Pure. */
import type { Generation } from "../format/records.ts";
import type { Retention } from "../format/retention.ts";

/** "former" is the last generation of a month that is no longer kept. */
type MonthlyRole = "monthly" | "former" | "none";

interface Month {
  readonly isKept: boolean;
  readonly hasComplete: boolean;
  /** The time of the generation that was chosen last. */
  readonly chosenAtMs: number;
}

export class MonthlyGenerations {
  readonly #count: number;
  readonly #months = new Map<number, Month>();
  #newestMs: number | undefined;

  constructor(keepMonthly: Retention["keepMonthly"] = 0) {
    this.#count = keepMonthly === "lost" ? Number.POSITIVE_INFINITY : keepMonthly;
  }

  /** Takes all generations, newest first. If a month ends with an incomplete one, its last complete one is monthly, too. */
  add({ startedAtMs, problemCount }: Pick<Generation, "startedAtMs" | "problemCount">): MonthlyRole {
    this.#newestMs ??= startedAtMs;
    const month = monthOf(startedAtMs);
    const seen = this.#months.get(month);
    // If a later run has an earlier time, one of the two dates is wrong, so both generations stay.
    const isSuperseded = seen !== undefined && startedAtMs <= seen.chosenAtMs && (seen.hasComplete || problemCount > 0);
    if (this.#count === 0 || isSuperseded) return "none";
    // A run with a wrong date adds a month, which must not displace a real one.
    const isKept = seen?.isKept ?? (this.#months.size < this.#count || !this.hasPassed(startedAtMs, this.#newestMs));
    this.#months.set(month, { isKept, hasComplete: problemCount === 0, chosenAtMs: startedAtMs });
    return isKept ? "monthly" : "former";
  }

  /** Whether as many months as are kept have begun between these times. */
  hasPassed(fromMs: number, toMs: number): boolean {
    return monthOf(toMs) - monthOf(fromMs) >= this.#count;
  }
}

function monthOf(atMs: number): number {
  const date = new Date(atMs);
  return 12 * date.getUTCFullYear() + date.getUTCMonth();
}
