/**
 * The change function (CASPaxos, Rystsov 2018). From the head that R promises showed, it computes the head to propose, or the
 * outcome to answer without a proposal. It is pure. This file has the rules that mutations share, and mutations.ts has the rest.
 *
 * An operation is applied once. The chosen heads form one chain. An operation is applied only if its id is not in the list of the
 * head before, and its stamp is above `forgotten`. Once an id has left the list, `forgotten` is at least its stamp. So an
 * operation that was applied can never qualify again.
 */

import type { ErrorCode } from "../base/errors.ts";
import { isArchivedName } from "../base/register-name.ts";
import type { Head, Mutate, Outcome, Precondition, Version } from "../wire/generated/messages.ts";
import { attributesChecksum } from "./file-attributes.ts";
import { isLive, newestStamp, sameOperation } from "./head.ts";
import { passesFence } from "./leases.ts";
import { type ContentOrigin, type ExternalLookups, mutationOf, storedContent, type Terms } from "./mutations.ts";

/** Operation ids that a head remembers (P12). With more concurrent writers of ONE file, some must send their operation again. */
export const WINDOW_OPERATIONS = 32;

export type Decision =
  /** The operation is in the list of recent operations, with this outcome (P12). */
  | { readonly kind: "recorded"; readonly outcome: Outcome; readonly version: Version | null }
  /** The operation is older than what the list has forgotten, so it may have been applied before (P12). Nothing is proposed. */
  | { readonly kind: "stale" }
  /** A precondition does not hold. On a later attempt, `head` is proposed to record the refusal (P13). */
  | { readonly kind: "refused"; readonly outcome: Outcome; readonly head: Head; readonly content: ContentOrigin }
  /** The head changes without a new version: leases, attributes, a claim or a mark change, or a version is discarded. */
  | { readonly kind: "revised"; readonly outcome: Outcome; readonly head: Head; readonly content: ContentOrigin }
  | {
      readonly kind: "changed";
      readonly outcome: Outcome;
      readonly version: Version;
      readonly head: Head;
      readonly content: ContentOrigin;
    };

/** Decides a mutation against `base`, which is known to be chosen. The id is looked up before any precondition (P12). */
export function decide(base: Head, mutate: Mutate, terms: Terms, lookups: ExternalLookups = {}): Decision {
  const recorded = base.window.find((outcome) => sameOperation(outcome.operation, mutate.operation));
  if (recorded !== undefined) {
    return { kind: "recorded", outcome: recorded, version: recorded.refusal === "" ? (madeBy(base, recorded) ?? null) : null };
  }
  if (mutate.operation.stamp <= base.forgotten) return { kind: "stale" };

  const mutation = mutationOf({ base, mutate, terms, lookups });
  const refusal = checkWriter(base, mutate) ?? checkExpectations(base, mutate) ?? mutation.check();
  if (refusal !== undefined) {
    const outcome: Outcome = { operation: mutate.operation, refusal, version: base.current.version };
    return { kind: "refused", outcome, head: { ...base, ...recordOutcome(base, outcome) }, content: storedContent(base.current) };
  }

  const { kind, head: applied, versionNumber, content } = mutation.apply();
  const outcome: Outcome = { operation: mutate.operation, refusal: "", version: versionNumber };
  const head: Head = { ...applied, ...recordOutcome(base, outcome) };
  return kind === "changed" ? { kind, outcome, version: head.current, head, content } : { kind, outcome, head, content };
}

function madeBy(head: Head, outcome: Outcome): Version | undefined {
  return [head.current, ...head.history].find((version) => sameOperation(version.operation, outcome.operation));
}

/** Refuses a writer that another one has overtaken: a coordinator with an older head, or a mount that has lost its lease. */
function checkWriter(base: Head, mutate: Mutate): ErrorCode | undefined {
  // P37: of two coordinators, the one that has read the newer head decides what is in the archive.
  if (isArchivedName(mutate.path) && !mutate.amend && mutate.operation.stamp <= newestStamp(base)) return "VERSION_DIFFERS";
  if (!passesFence(base, mutate)) return "WRONG_STATE";
  return undefined;
}

/** Refuses a mutation whose sender expects the file to be in another state. */
function checkExpectations(base: Head, mutate: Mutate): ErrorCode | undefined {
  // A lease does not depend on the version of the file.
  if (mutate.lease) return undefined;
  // A claim of a missing file is answered with NOT_FOUND even if its precondition fails, too.
  if (mutate.claim && !isLive(base)) return "NOT_FOUND";
  // P62: the current version of a left-out object is unknown, so only its fetch may add a version under a condition.
  const isConditional = mutate.precondition?.absent || mutate.precondition?.version;
  if (base.leftOut && isConditional && !mutate.leftOut && (mutate.put || mutate.remove || mutate.restore)) return "WRONG_STATE";
  const refusal = mutate.precondition ? checkPrecondition(base, mutate.precondition) : undefined;
  if (refusal !== undefined) return refusal;
  if (mutate.leftOut?.expected && mutate.leftOut.expected !== base.leftOut) return "VERSION_DIFFERS";
  return undefined;
}

function checkPrecondition(base: Head, precondition: Precondition): ErrorCode | undefined {
  if (precondition.absent && isLive(base)) return "ALREADY_EXISTS";
  if (precondition.version > 0) {
    const same = base.current.version === precondition.version;
    const sameMaker = precondition.random === "" || base.current.operation.random === precondition.random;
    if (!same || !sameMaker) return "VERSION_DIFFERS";
    if (precondition.attributes && precondition.attributes !== attributesChecksum(base.current)) return "VERSION_DIFFERS";
  }
  return undefined;
}

/**
 * Adds an outcome to the list of recent operations. If it is full, the smallest stamp goes, and `forgotten` rises to it (P12).
 */
function recordOutcome(base: Head, outcome: Outcome): Pick<Head, "window" | "forgotten"> {
  const window = [...base.window, outcome];
  let { forgotten } = base;
  while (window.length > WINDOW_OPERATIONS) {
    let oldest = 0;
    for (let i = 1; i < window.length; i += 1) {
      if ((window[i]?.operation.stamp ?? 0) < (window[oldest]?.operation.stamp ?? 0)) oldest = i;
    }
    const [evicted] = window.splice(oldest, 1);
    forgotten = Math.max(forgotten, evicted?.operation.stamp ?? 0);
  }
  return { window, forgotten };
}
