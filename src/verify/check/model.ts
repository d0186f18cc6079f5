/**
 * One file as promised to users: a versioned register that performs one operation at a time. This model does not depend on
 * how qdfs keeps the promise. It is used to check `register/decide.ts`.
 */
import { unreachable } from "../../core/base/errors.ts";
import type { RecordedOperation } from "./history.ts";

export interface FileState {
  /** Each change creates the next version, including removals. 0 if the file was never written, or erased since. */
  readonly version: number;
  /** The highest number so far. It is above `version` only if newer versions were discarded. */
  readonly last: number;
  readonly live: boolean;
  /** Null if the file does not exist, or the value is unknown. */
  readonly valueId: string | null;
  /** The version before. Null if there is none, or if it was discarded. */
  readonly before: FileState | null;
  /** The numbers have begun at 1 again, so a number may have belonged to another version before. */
  readonly restarted: boolean;
}

export const NEVER_WRITTEN: FileState = { version: 0, last: 0, live: false, valueId: null, before: null, restarted: false };
export const ERASED: FileState = { ...NEVER_WRITTEN, restarted: true };

/**
 * The role of an operation in the search. `change`: it took effect once. `open`: it may have taken effect once. `observation`: it
 * left the file unchanged, but its answer says something about it. `nothing`: it has neither an effect nor a relevant answer.
 */
export type OperationRole = "change" | "open" | "observation" | "nothing";

export function roleOf(operation: RecordedOperation): OperationRole {
  const { kind, outcome, guarantee, refusal } = operation;
  if (kind === "get") return outcome === "ok" && guarantee !== "eventual" ? "observation" : "nothing";
  switch (outcome) {
    case "unknown":
      return "open";
    case "ok":
      return guarantee === "early-ack" ? "open" : "change"; // an early answer's version is provisional (P9)
    case "fail":
      return refusal === undefined ? "nothing" : "observation";
    default:
      return unreachable(outcome);
  }
}

/** The file after a change to `state`. Undefined if the change is impossible there. Does not compare the answer. */
export function applyChange(state: FileState, operation: RecordedOperation): FileState | undefined {
  if (!conditionHolds(state, operation)) return undefined;
  const version = state.last + 1;
  const next = { version, last: version, restarted: state.restarted };
  switch (operation.kind) {
    case "put":
      return { ...next, live: true, valueId: operation.valueId, before: state };
    case "rm":
      return state.live ? { ...next, live: false, valueId: null, before: state } : undefined;
    case "restore": {
      const source = versionOf(state, operation.of ?? 0);
      return source?.live === true ? { ...next, live: true, valueId: source.valueId, before: state } : undefined;
    }
    case "discard": {
      const left = without(state, operation.of ?? 0);
      return left === undefined ? undefined : { ...left, last: state.last, restarted: state.restarted };
    }
    case "get":
      return undefined;
    default:
      return unreachable(operation.kind);
  }
}

/** The state with this version removed. Undefined if the version does not exist. */
function without(state: FileState, version: number): FileState | undefined {
  if (state.version === version && version > 0) return state.before ?? NEVER_WRITTEN;
  const before = state.before && without(state.before, version);
  return before ? { ...state, before: before.version === 0 ? null : before } : undefined;
}

/** True if a change that led to `after` can have given this answer. */
export function answers(after: FileState, { kind, version, valueId }: RecordedOperation): boolean {
  return sameVersion(after, version) && (kind === "put" || sameValue(after.valueId, valueId));
}

/** True if the observation would have given this answer in `state`. See CheckOptions for `keptVersions`. */
export function agrees(state: FileState, operation: RecordedOperation, keptVersions: number): boolean {
  if (operation.kind === "get") return readAgrees(state, operation, keptVersions);
  const { refusal, precondition, version } = operation;
  switch (refusal) {
    case "exists":
      return state.live && precondition !== undefined && "absent" in precondition && sameVersion(state, version);
    case "version-differs":
      // A discard names the operation that made the version. Only after an erase can the number belong to another one.
      if (operation.kind === "discard") return state.restarted && sameVersion(state, version);
      return !conditionHolds(state, operation) && !(precondition && "absent" in precondition) && sameVersion(state, version);
    case "not-found":
      if (!conditionHolds(state, operation)) return false;
      if (operation.kind === "discard") return versionOf(state, operation.of ?? 0) === undefined;
      return operation.kind === "restore" ? mayBeMissing(state, operation.of ?? 0, keptVersions) : !state.live;
    case undefined:
      return false;
    default:
      return unreachable(refusal);
  }
}

/** The state at this version. Undefined if it never existed, or was erased. */
export function versionOf(state: FileState, version: number): FileState | undefined {
  let found: FileState | null = state;
  while (found !== null && found.version > version) found = found.before;
  return found !== null && found.version === version && version > 0 ? found : undefined;
}

/** An unknown content matches any. */
function sameValue(a: string | null, b: string | null): boolean {
  return a === null || b === null || a === b;
}

/** A get that found nothing, or was refused, names no version. */
export function foundNothing({ kind, version, valueId }: RecordedOperation): boolean {
  return kind === "get" && version === null && valueId === null;
}

function readAgrees(state: FileState, operation: RecordedOperation, keptVersions: number): boolean {
  const { of, version, valueId } = operation;
  if (foundNothing(operation)) return of === undefined ? !state.live : mayBeMissing(state, of, keptVersions);
  const read = of === undefined ? state : versionOf(state, of);
  return read?.live === true && sameVersion(read, version) && sameValue(read.valueId, valueId);
}

/**
 * True if a read of this version may find nothing: it never existed, it is a removal, or it is older than what is certainly kept.
 */
function mayBeMissing(state: FileState, version: number, keptVersions: number): boolean {
  const source = versionOf(state, version);
  return source?.live !== true || state.last - version > keptVersions;
}

function conditionHolds(state: FileState, { precondition }: RecordedOperation): boolean {
  if (precondition === undefined) return true;
  return "absent" in precondition ? !state.live : state.version === precondition.version;
}

/** Null means unknown, which matches any version. */
function sameVersion(state: FileState, version: number | null): boolean {
  return version === null || state.version === version;
}
