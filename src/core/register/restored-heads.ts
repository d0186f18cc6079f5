/**
 * Selects the head that a restore keeps (P34). Pure.
 *
 * In a single history, the head at the highest ballot extends every chosen head. After a fork it need not, because a settle on
 * the rolled-back side gives an old head a high ballot. So a restore also compares the operations that the heads record (P12).
 *
 * Along a chain of heads, `forgotten` only rises, and each operation is either listed or at most `forgotten`. That also holds
 * across amendments, discards and erasures (P14), where version numbers stay, fall or begin again. So a head never lacks a change
 * of an ancestor, while an ancestor always lacks the latest change of its descendant, however many changes lie between them.
 *
 * A lower ballot wins only if the higher one lacks a change that was chosen. That is impossible without a fork. In particular, a
 * proposal that a settle has overruled stays overruled, because its chunks may have been collected (P22).
 */
import type { NodeNumber } from "../base/ids.ts";
import { readableHead } from "../wire/codec.ts";
import type { Head, Outcome, Promised, ReplicaSet } from "../wire/generated/messages.ts";
import { compareBallots, isAbsent, sameBallot } from "./ballot.ts";
import { sameOperation } from "./head.ts";
import { chosenNeed, writeNeed } from "./quorum.ts";

/**
 * * `proven`: the kept head has every change of the others.
 * * `assumed`: that is not certain, but the heads are also usual in a restore without a fork.
 * * `conflict`: an acknowledged change may be lost.
 */
const ORDERS = ["proven", "assumed", "conflict"] as const;
export type HeadOrder = (typeof ORDERS)[number];

interface Candidate {
  readonly promised: Promised;
  readonly head: Head;
  readonly isChosen: boolean;
}

interface Selection {
  readonly kept: Promised;
  readonly order: HeadOrder;
}

/**
 * Selects among the answers of all replicas. `set` has the quorums that apply outside the restore. Undefined if the highest
 * ballot can be used as in any other phase 1.
 */
export function selectRestored(promises: ReadonlyMap<NodeNumber, Promised>, set: ReplicaSet): Selection | undefined {
  const held = [...promises.values()]
    .filter(({ ballot }) => !isAbsent(ballot))
    .sort((a, b) => compareBallots(b.ballot, a.ballot));
  const votes = set.nodes.flatMap((node) => promises.get(node) ?? []);
  const [highest, ...lower] = candidatesOf(held, votes, set);
  // If every copy of the highest ballot is damaged, an older head must not hide that.
  if (highest === undefined || held.some(({ ballot }) => compareBallots(ballot, highest.promised.ballot) > 0)) return undefined;
  const kept = lower.reduce((best, other) => (overrides(other, best.head) ? other : best), highest);
  const orders = [highest, ...lower].map((other) => (other === kept ? "proven" : orderOf(kept.head, other, kept !== highest)));
  const order = ORDERS.findLast((one) => orders.includes(one)) ?? "proven";
  return kept === highest && order === "proven" ? undefined : { kept: kept.promised, order };
}

/**
 * A crash loses marks. So a value also counts as chosen if W replicas hold it, and too few are left to have overruled it. `votes`
 * has only the answers of `set`, because a replica that is leaving does not count towards its quorums.
 */
function candidatesOf(held: readonly Promised[], votes: readonly Promised[], set: ReplicaSet): readonly Candidate[] {
  const need = Math.max(writeNeed(set), chosenNeed(set));
  return held.flatMap((promised) => {
    const head = readableHead(promised.head);
    const copies = votes.filter(
      (one) => sameBallot(one.ballot, promised.ballot) && Buffer.compare(one.head, promised.head) === 0,
    );
    return head === undefined ? [] : [{ promised, head, isChosen: promised.chosen || copies.length >= need }];
  });
}

/**
 * Whether `lower` is kept in place of a head with a higher ballot. If each has changes of its own, the later version wins. So an
 * acknowledged write also wins over an earlier proposal that only a settle on the other side has completed.
 */
function overrides(lower: Candidate, higher: Head): boolean {
  return provesFork(lower, higher) && (!lacksChanges(lower.head, higher) || arrivedAtMs(lower.head) > arrivedAtMs(higher));
}

/** Whether `higher` lacks a chosen change. Even a head without the mark was built on a chosen one (P6, P38). */
function provesFork({ head, isChosen }: Candidate, higher: Head): boolean {
  return isChosen ? lacksChanges(higher, head) : missingChanges(higher, head).length > 1 + (head.combined ?? 0);
}

function orderOf(kept: Head, dropped: Candidate, hasForked: boolean): HeadOrder {
  if (!lacksChanges(kept, dropped.head)) {
    const last = dropped.head.window.at(-1);
    const isListed = last === undefined || lists(kept, last) || kept.forgotten === dropped.head.forgotten;
    if (isListed) return "proven";
    return hasForked ? "conflict" : "assumed";
  }
  // A direct successor without the mark is either a failed proposal, or an acknowledged write whose mark a crash has lost.
  const isSuccessor = !lacksChanges(dropped.head, kept);
  return hasForked || isSuccessor || provesFork(dropped, kept) ? "conflict" : "assumed";
}

/** Whether `head` cannot descend from `other`. Recorded refusals (P13) do not count, because they change nothing. */
function lacksChanges(head: Head, other: Head): boolean {
  return head.forgotten < other.forgotten || missingChanges(head, other).length > 0;
}

/** The changes of `other` that `head` does not list, and cannot have forgotten. */
function missingChanges(head: Head, other: Head): readonly Outcome[] {
  return other.window.filter((one) => one.refusal === "" && one.operation.stamp > head.forgotten && !lists(head, one));
}

function lists({ window }: Head, { operation, refusal }: Outcome): boolean {
  return window.some((one) => sameOperation(one.operation, operation) && one.refusal === refusal);
}

function arrivedAtMs({ current }: Head): number {
  return current.receivedAtMs || current.writtenAtMs;
}
