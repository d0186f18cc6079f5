/**
 * Decides whether the S3 requests on one key are linearizable. The method is that of `check/file-search.ts`, whose model and
 * shortcuts depend on version numbers. The shortcuts here depend on unique contents instead:
 * - A content never comes back, so it is not overwritten before all requests that need it are placed.
 * - Contents that no request has read or expected are interchangeable.
 * - A write that never returned can be postponed, so it is tried only where it makes another request possible.
 */
import type { SearchResult } from "../check/file-search.ts";
import { coreOf } from "../check/shrink.ts";
import { UnplacedOperations } from "../check/unplaced.ts";
import { fits, isChange, isRead, type S3Operation, type Value } from "./history.ts";

const SEARCH_STEPS_MAX = 200_000;
const SHRINK_STEPS_MAX = 10_000;
const UNSEEN = "unseen";

/** The key must have been absent before the first operation. */
export function searchKey(operations: readonly S3Operation[], stepsMax: number = SEARCH_STEPS_MAX): SearchResult["found"] {
  const effective = operations.filter(({ outcome }) => outcome !== "failed");
  return new KeySearch(effective, stepsMax).run();
}

/**
 * Reduces a history without a valid order to requests that contradict each other, whether or not the other writes took effect
 * while they ran. Adds the writes of the contents that these requests name. The result is in order of call.
 */
export function counterexample(operations: readonly S3Operation[]): readonly S3Operation[] {
  const core = coreOf<S3Operation>(
    operations.toSorted((a, b) => (a.returnNs ?? a.callNs) - (b.returnNs ?? b.callNs)),
    (history) => searchKey(history, SHRINK_STEPS_MAX) === "no order",
    (operation) => (isChange(operation) ? [{ ...operation, expected: undefined, outcome: "unknown" }] : []),
  );
  const named = new Set([...core].map(namedBy));
  return operations
    .filter((operation) => core.has(operation) || (!isRead(operation) && operation.value !== null && named.has(operation.value)))
    .sort((a, b) => a.callNs - b.callNs);
}

function namedBy(operation: S3Operation): Value | undefined {
  return isRead(operation) ? operation.value : operation.expected;
}

/** The content that the key certainly held when the operation took effect, if there is one. */
function neededBy(operation: S3Operation): string | undefined {
  return operation.outcome === "ok" && operation.kind !== "delete" ? (namedBy(operation) ?? undefined) : undefined;
}

type Candidate = readonly [index: number, operation: S3Operation];

class KeySearch {
  readonly #unplaced: UnplacedOperations<S3Operation>;
  /** The writes that never returned, in order of call. A bit mask says which of them have taken effect. */
  readonly #open: readonly S3Operation[];
  /** For each content, the number of unplaced operations that need it. */
  readonly #needs = new Map<Value, number>();
  /** For each position, the masks with which it was tried. */
  readonly #tried = new Map<string, readonly bigint[]>();
  #stepsLeft: number;

  constructor(operations: readonly S3Operation[], stepsMax: number) {
    const named = new Set([null, ...operations.map(namedBy)]);
    const merged = operations.map((operation) => (named.has(operation.value) ? operation : { ...operation, value: UNSEEN }));
    this.#unplaced = new UnplacedOperations(merged.filter(({ returnNs }) => returnNs !== null));
    this.#open = merged.filter(({ returnNs }) => returnNs === null).sort((a, b) => a.callNs - b.callNs);
    for (const operation of merged) this.#countNeed(operation, 1);
    this.#stepsLeft = stepsMax;
  }

  run(): SearchResult["found"] {
    if (this.#finish(null, 0n)) return "order";
    return this.#stepsLeft < 0 ? "gave up" : "no order";
  }

  /** Whether the unplaced operations have an order that starts from `current`. */
  #finish(current: Value, used: bigint): boolean {
    if (this.#unplaced.count === 0) return true;
    if (--this.#stepsLeft < 0) return false;
    const candidates = this.#candidates();
    const fitting = candidates.filter(([, operation]) => fits(operation, current));
    const observation = fitting.find(([, operation]) => !isChange(operation));
    if (observation !== undefined) return this.#place(observation, current, current, used);
    if (this.#wasTried(current, used)) return false;
    const [first] = candidates;
    // A write with an unknown outcome and a return time may expire without an effect.
    if (first?.[1].outcome === "unknown" && this.#place(first, current, current, used)) return true;
    if (distinct(fitting).some((write) => this.#place(write, current, write[1].value, used))) return true;
    return !this.#needs.get(current) && this.#placeOpen(candidates, current, used);
  }

  #place([index, operation]: Candidate, current: Value, next: Value, used: bigint): boolean {
    this.#unplaced.place(index);
    this.#countNeed(operation, -1);
    const found = (next === current || !this.#needs.get(current)) && this.#finish(next, used);
    this.#countNeed(operation, 1);
    this.#unplaced.unplace(index);
    return found;
  }

  #placeOpen(candidates: readonly Candidate[], current: Value, used: bigint): boolean {
    const horizonNs = this.#unplaced.horizonNs();
    const open = [...this.#open.entries()].filter(([index, { callNs }]) => callNs <= horizonNs && (used & bit(index)) === 0n);
    const blocked = [...candidates, ...open].filter(([, operation]) => !fits(operation, current));
    return distinct(open).some(
      ([index, write]) =>
        fits(write, current) &&
        blocked.some(([, operation]) => fits(operation, write.value)) &&
        this.#finish(write.value, used | bit(index)),
    );
  }

  /** The operations that may be placed next, in order of return. */
  #candidates(): readonly Candidate[] {
    const candidates: Candidate[] = [];
    for (let index = this.#unplaced.first(); index !== undefined; index = this.#unplaced.after(index)) {
      const operation = this.#unplaced.operations[index];
      if (operation !== undefined) candidates.push([index, operation]);
    }
    return candidates.sort(([, a], [, b]) => (a.returnNs ?? 0) - (b.returnNs ?? 0));
  }

  /** Whether this position was tried with at least the same open writes left. If not, it is remembered. */
  #wasTried(current: Value, used: bigint): boolean {
    const position = `${this.#unplaced.key()}|${current}`;
    const masks = this.#tried.get(position) ?? [];
    if (masks.some((mask) => (mask & used) === mask)) return true;
    this.#tried.set(position, [...masks, used]);
    return false;
  }

  #countNeed(operation: S3Operation, change: number): void {
    const value = neededBy(operation);
    if (value !== undefined) this.#needs.set(value, (this.#needs.get(value) ?? 0) + change);
  }
}

/** Keeps only the first of the writes that have the same effect and condition. */
function distinct(writes: readonly Candidate[]): readonly Candidate[] {
  const same = (a: S3Operation, b: S3Operation) => a.value === b.value && a.expected === b.expected && a.outcome === b.outcome;
  return writes.filter(([, write], at) => writes.findIndex(([, other]) => same(write, other)) === at);
}

function bit(index: number): bigint {
  return 1n << BigInt(index);
}
