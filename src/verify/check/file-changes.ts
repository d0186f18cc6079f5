/** The changes of one file, indexed for checking listings. */
import { countWhile } from "../../core/base/count-while.ts";
import type { RecordedListing, RecordedOperation } from "./history.ts";
import type { CheckOptions } from "./linearizability.ts";
import { roleOf } from "./model.ts";

type Span = Pick<RecordedListing, "callNs" | "returnNs">;
type Options = Required<Pick<CheckOptions, "tombstonesErased" | "listsOnlyChosen">>;

export class FileChanges {
  /** Changes that were certainly done, in order of return. */
  readonly #done: RecordedOperation[] = [];
  /** For each of them, the one with the highest version so far. */
  readonly #highest: (RecordedOperation | undefined)[] = [];
  /** Changes that may have been done at any time after their calls. */
  readonly #open: RecordedOperation[] = [];
  /** Removals that were done or are open, in order of call. */
  readonly #removals: readonly RecordedOperation[];
  /** The highest version created by this removal or an earlier one. Infinite once one of them is open. */
  readonly #removedUpTo: readonly number[];
  readonly #byVersion = new Map<number, RecordedOperation[]>();
  /** Version numbers may restart, so they do not show the order. */
  readonly #restarts: boolean;
  /** Changes that were done, but whose version is unknown. */
  readonly #untold: readonly RecordedOperation[];
  readonly #listsOnlyChosen: boolean;

  private constructor(operations: readonly RecordedOperation[], { tombstonesErased, listsOnlyChosen }: Options) {
    this.#listsOnlyChosen = listsOnlyChosen;
    this.#restarts = tombstonesErased && operations.some(({ kind }) => kind === "rm");
    for (const operation of operations) {
      const role = roleOf(operation);
      if (role === "open") this.#open.push(operation);
      if (role === "change") this.#done.push(operation);
    }
    this.#done.sort((a, b) => (a.returnNs ?? 0) - (b.returnNs ?? 0));
    this.#untold = this.#done.filter(({ version }) => version === null);
    this.#removals = [...this.#done, ...this.#open].filter(({ kind }) => kind === "rm").sort((a, b) => a.callNs - b.callNs);
    let removed = 0;
    this.#removedUpTo = this.#removals.map((rm) => {
      removed = Math.max(removed, roleOf(rm) === "open" ? Number.POSITIVE_INFINITY : (rm.version ?? 0));
      return removed;
    });
    let highest: RecordedOperation | undefined;
    for (const change of this.#done) {
      const { version } = change;
      if (version !== null) {
        if (version > (highest?.version ?? 0)) highest = change;
        const makers = this.#byVersion.get(version);
        if (makers === undefined) this.#byVersion.set(version, [change]);
        else makers.push(change);
      }
      this.#highest.push(highest);
    }
  }

  /** Grouped by path. */
  static of(operations: readonly RecordedOperation[], options: Options): ReadonlyMap<string, FileChanges> {
    const changes = operations.filter(({ kind }) => kind !== "get");
    return new Map(
      [...Map.groupBy(changes, ({ path }) => path)].map(([path, ofFile]) => [path, new FileChanges(ofFile, options)]),
    );
  }

  /** The puts and restores that may have created this version before the listing ended. */
  makersOf(version: number, { callNs, returnNs }: Span): readonly RecordedOperation[] {
    const told = this.#byVersion.get(version) ?? [];
    const isMaker = (change: RecordedOperation) => change.kind !== "rm" && change.callNs <= returnNs;
    if (told.length === 0 || this.#restarts) return [...told, ...this.#untold, ...this.#open].filter(isMaker);
    // Until a change has returned with this number, an open change may have it, and be undone.
    const isTaken = this.#listsOnlyChosen || told.some((change) => (change.returnNs ?? 0) < callNs);
    return (isTaken ? told : [...told, ...this.#open]).filter(isMaker);
  }

  /** The change with the highest version that returned before the listing began, if that version is above `version`. */
  newerReturnedBefore(version: number, { callNs }: Span): RecordedOperation | undefined {
    if (this.#restarts) return undefined;
    const highest = this.#highest[this.#returnedBefore(callNs) - 1];
    return highest !== undefined && (highest.version ?? 0) > version ? highest : undefined;
  }

  /**
   * A removal that returned before the listing began, and that none of `makers` can have followed. Undefined if versions alone
   * show the order, because newerReturnedBefore covers that case.
   */
  removalAfterAll(makers: readonly RecordedOperation[], { callNs }: Span): RecordedOperation | undefined {
    if (this.#ordered) return undefined;
    return this.#removals.find(
      (rm) =>
        roleOf(rm) === "change" &&
        rm.returnNs !== null &&
        rm.returnNs < callNs &&
        !makers.some((maker) => this.#mayFollow(maker, rm)),
    );
  }

  /** A put or restore that returned before the listing began, and that no removal before the listing's end can have followed. */
  putThatMustBeListed({ callNs, returnNs }: Span): RecordedOperation | undefined {
    const returned = this.#returnedBefore(callNs);
    const called = countWhile(this.#removals, (rm) => rm.callNs <= returnNs);
    if (this.#ordered) {
      const highest = this.#highest[returned - 1];
      return (highest?.version ?? 0) > (this.#removedUpTo[called - 1] ?? 0) ? highest : undefined;
    }
    const removals = this.#removals.slice(0, called);
    const mustBe = (put: RecordedOperation) => put.kind !== "rm" && !removals.some((rm) => this.#mayFollow(rm, put));
    return this.#done.slice(0, returned).findLast(mustBe);
  }

  /** True if versions alone show the order of all completed changes. */
  get #ordered(): boolean {
    return !this.#restarts && this.#untold.length === 0;
  }

  /** How many changes in `#done` returned before this time. */
  #returnedBefore(momentNs: number): number {
    return countWhile(this.#done, ({ returnNs }) => (returnNs ?? 0) < momentNs);
  }

  /** True if `change` may have come after `other`. Compares the versions if both are known, otherwise the times. */
  #mayFollow(change: RecordedOperation, other: RecordedOperation): boolean {
    const told = roleOf(change) === "change" && change.version !== null && other.version !== null && !this.#restarts;
    if (told) return (change.version ?? 0) > (other.version ?? 0);
    return change.returnNs === null || roleOf(change) === "open" || change.returnNs >= other.callNs;
  }
}
