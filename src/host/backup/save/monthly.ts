/** Chooses the monthly generations: the last one of each of the latest calendar months that have one, in UTC. Pure. */
import type { Generation } from "../format/records.ts";
import type { Retention } from "../format/retention.ts";

/** "former" is the last generation of a month that is no longer kept. */
type MonthlyRole = "monthly" | "former" | "none";

export class MonthlyGenerations {
  readonly #count: number;
  readonly #months = new Map<number, { readonly isKept: boolean; readonly hasComplete: boolean }>();
  #newestMs: number | undefined;

  constructor(keepMonthly: Retention["keepMonthly"] = 0) {
    this.#count = keepMonthly === "lost" ? Number.POSITIVE_INFINITY : keepMonthly;
  }

  /** Takes all generations, newest first. If a month ends with an incomplete one, its last complete one is monthly, too. */
  add({ startedAtMs, problemCount }: Pick<Generation, "startedAtMs" | "problemCount">): MonthlyRole {
    this.#newestMs ??= startedAtMs;
    const month = monthOf(startedAtMs);
    const seen = this.#months.get(month);
    if (this.#count === 0 || (seen !== undefined && (seen.hasComplete || problemCount > 0))) return "none";
    // A run with a wrong date adds a month, which must not displace a real one.
    const isKept = seen?.isKept ?? (this.#months.size < this.#count || !this.hasPassed(startedAtMs, this.#newestMs));
    this.#months.set(month, { isKept, hasComplete: problemCount === 0 });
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
