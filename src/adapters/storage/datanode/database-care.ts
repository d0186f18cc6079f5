/**
 * Decides when the steps of database-check.ts run. A damaged `paths` is rebuilt at once. Known damage is checked again from time
 * to time, so that it ends by itself. Rows without checksums get them in the remaining time.
 */
import { type CheckedStore, DatabaseCheck, type Steps } from "./database-check.ts";
import { STEP_ROWS } from "./typed-rows.ts";

/** How long one call of `maintain` works. A rebuild gets more, because requests fail until it ends. */
const WORK_MS = 20;
const REBUILD_MS = 200;
/** The pause before damage is checked again doubles between these bounds, so that a failing disk is spared. */
const RECHECK_MS_MIN = 5_000;
const RECHECK_MS_MAX = 3_600_000;
/** The steps with which each start verifies `paths`. The rest of a larger index is left to the scrub. */
const OPENING_STEPS_MAX = 1_024;

export class DatabaseCare {
  readonly #store: CheckedStore;
  readonly #check: DatabaseCheck;
  readonly #nowMs: () => number;
  readonly #opening: Iterator<undefined>;
  #rebuild: Steps | undefined;
  /** False after a rebuild has failed, until the next check has ended. */
  #mayRebuild = true;
  #checking: Steps | undefined;
  /** Whether the last call of `maintain` has added checksums, and has left rows without them. */
  #isSumming = false;
  #recheck: { readonly dueMs: number; readonly pauseMs: number } | undefined;

  constructor(store: CheckedStore, nowMs: () => number = () => performance.now()) {
    this.#store = store;
    this.#check = new DatabaseCheck(store);
    this.#nowMs = nowMs;
    // Without checksums, each entry would cost a random read of its row.
    this.#opening = this.#check.entries().take(store.tables.sums.through > 0 ? OPENING_STEPS_MAX : 0);
  }

  /** Writes nothing. Returns whether more is left, like the other steps here. */
  openingStep(): boolean {
    return !this.#opening.next().done;
  }

  beginCheck(): void {
    this.#checking = this.#check.allFromDisk();
  }

  checkStep(): boolean {
    if (this.#rebuildStep()) return true;
    if (this.#checking === undefined) return false;
    if (!this.#checking.next().done) return true;
    this.#checking = undefined;
    this.#mayRebuild = true;
    if (this.#recheck !== undefined) this.#pause(Math.min(RECHECK_MS_MAX, 2 * this.#recheck.pauseMs));
    return true;
  }

  /** A rebuild has to outrun the writers, and a busy store may never get to `maintain`. */
  beforeCommit(accepts: number): void {
    for (let rows = 0; rows <= 2 * accepts && this.#rebuildStep();) rows += STEP_ROWS;
  }

  rebuild(): void {
    repeat(REBUILD_MS, () => this.#rebuildStep());
  }

  maintain(hasRoom: boolean): void {
    this.rebuild();
    if (this.#store.tables.damage.isEmpty) this.#recheck = undefined;
    else if (this.#recheck === undefined) this.#pause(RECHECK_MS_MIN);
    else if (this.#nowMs() >= this.#recheck.dueMs) {
      this.#checking ??= this.#check.all();
      repeat(WORK_MS, () => this.checkStep());
    }
    const { sums } = this.#store.tables;
    const before = sums.through;
    if (hasRoom) repeat(WORK_MS, () => this.#sumStep());
    this.#isSumming = sums.through > before && sums.through < this.#store.sequence();
  }

  get hasWorkLeft(): boolean {
    return this.#rebuild !== undefined || this.#checking !== undefined || this.#isSumming;
  }

  #pause(pauseMs: number): void {
    this.#recheck = { dueMs: this.#nowMs() + pauseMs, pauseMs };
  }

  #sumStep(): boolean {
    const { damage, sums } = this.#store.tables;
    if (sums.through >= this.#store.sequence() || !damage.isEmpty) return false;
    this.#check.rowsAfter(sums.through, this.#store.sequence());
    return !sums.isWorthSaving;
  }

  #rebuildStep(): boolean {
    const { damage } = this.#store.tables;
    if (this.#mayRebuild && damage.has("paths")) this.#rebuild ??= this.#check.rebuildPaths();
    if (this.#rebuild === undefined) return false;
    if (!this.#rebuild.next().done) return true;
    this.#rebuild = undefined;
    this.#mayRebuild = !damage.has("paths");
    return false;
  }
}

function repeat(forMs: number, step: () => boolean): void {
  const endMs = performance.now() + forMs;
  while (step() && performance.now() < endMs);
}
