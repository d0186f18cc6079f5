/**
 * What the answers say about single versions, over all operations on a file: which change created a version, what it contains,
 * and how many unplaced answers belong to the time when it was current. Only valid if version numbers never restart (no erased
 * tombstones). The search would discover all of this itself, but knowing it in advance saves nearly all the work.
 */
import type { RecordedOperation } from "./history.ts";

export class Claims {
  /**
   * True if two answers contradict each other about one version, if one value appears in two versions, or if a conditional change
   * did not follow the version in its condition. Then there is no order.
   */
  readonly contradictory: boolean;
  /** Index of the change that reported having created this version. */
  readonly #makers = new Map<number, number>();
  readonly #values = new Map<number, string>();
  /** The only version with this value. Empty if restores may repeat values. */
  readonly #versions = new Map<string, number>();
  readonly #owed = new Map<number, number>();
  readonly #restores: boolean;

  /** `required` are the completed changes and the observations, as in UnplacedOperations. */
  constructor(required: readonly RecordedOperation[], open: readonly RecordedOperation[]) {
    this.#restores = required.some(isRestore) || open.some(isRestore);
    let contradictory = false;
    for (const [index, operation] of required.entries()) {
      const { kind, version, valueId, of, outcome } = operation;
      this.#add(boundVersion(operation), 1);
      if (outcome !== "ok") continue;
      const told = kind === "get" ? (of ?? version) : version;
      if (told === null) continue;
      if (kind !== "get") {
        contradictory ||= this.#makers.has(told) || !follows(told, operation);
        this.#makers.set(told, index);
      }
      if (valueId !== null) contradictory ||= !this.#holds(told, valueId);
    }
    this.contradictory = contradictory;
  }

  makerOf(version: number): number | undefined {
    return this.#makers.get(version);
  }

  /** True if this version can have the content that an open change writes. */
  allows(version: number, { kind, valueId }: RecordedOperation): boolean {
    const value = this.#values.get(version);
    if (kind === "rm") return value === undefined;
    return kind === "restore" || valueId === null || value === undefined || value === valueId;
  }

  /** The only version that an open change can have created, because its value was read there. Undefined if it may be any. */
  onlyVersionOf({ kind, valueId }: RecordedOperation): number | undefined {
    return kind !== "put" || valueId === null ? undefined : this.#versions.get(valueId);
  }

  /** Number of unplaced answers that are only possible while this was the current version. */
  owedAt(version: number): number {
    return this.#owed.get(version) ?? 0;
  }

  placed(operation: RecordedOperation): void {
    this.#add(boundVersion(operation), -1);
  }

  unplaced(operation: RecordedOperation): void {
    this.#add(boundVersion(operation), 1);
  }

  #add(version: number | null, count: number): void {
    if (version !== null) this.#owed.set(version, (this.#owed.get(version) ?? 0) + count);
  }

  /** False if this version is known to have another value, or this value to be in another version. */
  #holds(version: number, valueId: string): boolean {
    const value = this.#values.get(version);
    if (value !== undefined && value !== valueId) return false;
    this.#values.set(version, valueId);
    if (this.#restores) return true;
    const only = this.#versions.get(valueId);
    if (only !== undefined && only !== version) return false;
    this.#versions.set(valueId, version);
    return true;
  }
}

function isRestore({ kind }: RecordedOperation): boolean {
  return kind === "restore";
}

/** Whether a change that required a version has created the next one. */
function follows(made: number, { precondition }: RecordedOperation): boolean {
  return precondition === undefined || !("version" in precondition) || made === precondition.version + 1;
}

/** The version that must have been current at this observation. Null if any may have been. */
function boundVersion({ kind, outcome, refusal, version, of }: RecordedOperation): number | null {
  if (kind === "get") return of === undefined ? version : null;
  return outcome === "fail" && refusal !== "not-found" ? version : null;
}
