/**
 * A batch of changes of one file that are proposed together (P38): the change at the front of the file's queue, and those that
 * wait behind it. Each is applied to the head that results from the previous one. They become chosen together, or not at all.
 */

import { ignoreFailure } from "../../core/base/errors.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { KIB } from "../../core/limits.ts";
import { type Decision, WINDOW_OPERATIONS } from "../../core/register/decide.ts";
import { isInline } from "../../core/register/head.ts";
import type { ProposalOutcome } from "../../core/register/proposer.ts";
import type { Head } from "../../core/wire/generated/messages.ts";
import type { Attempt } from "./attempt.ts";

/** Inline bytes of combined changes (P38) in one accept, not counting those of the first. */
const COMBINED_BYTES_MAX = 256 * KIB;

/** A decision that requires a proposal of a new head. */
export type Change = Exclude<Decision, { kind: "recorded" | "stale" }>;
export type NewVersion = Extract<Change, { kind: "changed" }>;

/** A discard that has been looked up, and has had no effect yet. */
export interface PlannedDiscard {
  decide(head: Head): Decision;
  /** Deletes the version's register in the archive, if it has one. False if the head must be read again. */
  removeRegister(counter: number): Promise<boolean>;
}

/** A change that waits in its file's queue. An earlier change may include it in its own proposal. */
export interface WaitingChange {
  readonly attempt: Attempt;
  /** The inline bytes that the client sent. */
  readonly sentContent: Uint8Array;
  /** The new version on top of a head that is about to be proposed. Undefined if this change needs a proposal of its own. */
  joining(head: Head): NewVersion | undefined;
  /** Looks this change up if it discards an old version of `base`, without a condition. Otherwise it needs its own turn. */
  joiningDiscard(base: Head): Promise<PlannedDiscard> | undefined;
  /** Called when this change was proposed together with an earlier one, and W replicas have accepted both. */
  taken(decision: Change, acks: number, holders: Iterable<NodeNumber>): void;
}

type Waiting = readonly { readonly change: WaitingChange | undefined }[];

export interface Companion {
  readonly change: WaitingChange;
  readonly decision: Change;
}

export class CombinedChanges {
  readonly #attempt: Attempt;
  readonly #companions: readonly Companion[];
  /** The head that results from the last change. */
  readonly head: Head;
  /** The head that is sent to the replicas. It is `head` plus the number of new versions that joined the first one. */
  readonly proposedHead: Head;

  constructor(attempt: Attempt, first: Change, companions: readonly Companion[]) {
    this.#attempt = attempt;
    this.#companions = companions;
    this.head = (this.#companions.at(-1)?.decision ?? first).head;
    this.proposedHead = this.joined === 0 || first.kind !== "changed" ? this.head : { ...this.head, combined: this.joined };
  }

  /** How many changes joined the first. */
  get joined(): number {
    return this.#companions.length;
  }

  /** The inline contents to propose, newest first. `own` is the content of the first change, or null if it has none. */
  contents(own: Uint8Array | null): Uint8Array[] {
    const sent = this.#companions
      .filter(({ decision }) => decision.kind === "changed" && isInline(decision.version))
      .map(({ change }) => change.sentContent);
    return (own === null ? sent : [own, ...sent]).reverse();
  }

  /** Call this before the accept is sent. From then on, no writer may be told that nothing was done. */
  begin(): void {
    this.#attempt.mayChange();
    for (const { change } of this.#companions) change.attempt.mayChange();
  }

  /** W replicas took the accept. Answers the writers of the changes that joined the first. */
  chosen(acks: number, holders: Iterable<NodeNumber>): void {
    for (const { change, decision } of this.#companions) change.taken(decision, acks, holders);
  }

  /**
   * Called when the proposal has failed, so that each change is retried from the queue. If no replica took the accept, the
   * changes are known to have had no effect.
   */
  notChosen(proposed: Exclude<ProposalOutcome, { kind: "chosen" }>): void {
    const tookNothing = proposed.kind === "failed" || (proposed.kind === "refused" && !proposed.mayHaveTaken);
    if (!tookNothing) return;
    this.#attempt.changedNothing();
    for (const { change } of this.#companions) change.attempt.changedNothing();
  }
}

/**
 * The waiting discards that join the discard `first`. Those that would be refused, or cannot be looked up, are left for their
 * own turn. Nothing has an effect yet.
 */
export async function discardsJoining(
  first: Change,
  waiting: Waiting,
): Promise<readonly (Companion & { readonly planned: PlannedDiscard })[]> {
  const candidates = waiting.slice(0, WINDOW_OPERATIONS - 1);
  const plans = await Promise.all(candidates.map(({ change }) => change?.joiningDiscard(first.head)?.catch(ignoreFailure)));
  const companions = [];
  let { head } = first;
  let oldest = first.outcome.operation.stamp;
  for (const [at, { change }] of candidates.entries()) {
    const planned = plans[at];
    const decision = planned?.decide(head);
    if (change === undefined || planned === undefined || decision?.kind !== "revised") continue;
    oldest = Math.min(oldest, decision.outcome.operation.stamp);
    if (decision.head.forgotten >= oldest) break; // the final head must record every outcome (P12)
    companions.push({ change, decision, planned });
    head = decision.head;
  }
  return companions;
}

/** The waiting changes join the new version `first` in order, until one of them needs a proposal of its own. */
export function versionsJoining(first: NewVersion, waiting: Waiting): readonly Companion[] {
  const companions: Companion[] = [];
  let { head } = first;
  let oldest = first.outcome.operation.stamp;
  let sizeBytes = 0;
  for (const { change } of waiting) {
    const decision = change?.joining(head);
    if (change === undefined || decision === undefined) break;
    sizeBytes += decision.version.sizeBytes;
    // Every combined version must still be in the final head. Otherwise nobody could read it.
    const isKept = decision.head.history[companions.length] === first.version;
    // The final head must also record every outcome (P12). Otherwise a retry could not tell whether its change had taken effect.
    oldest = Math.min(oldest, decision.outcome.operation.stamp);
    const isListed = decision.head.forgotten < oldest;
    // A full disk refuses inline content but must still accept a deletion, so the two are not combined.
    const needsRoom = isInline(decision.version) && !isInline(first.version);
    if (!isKept || !isListed || needsRoom || sizeBytes > COMBINED_BYTES_MAX) break;
    companions.push({ change, decision });
    head = decision.head;
  }
  return companions;
}
