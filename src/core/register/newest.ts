import type { NodeNumber } from "../base/ids.ts";
import type { Ballot } from "../wire/generated/messages.ts";
import { ABSENT, compareBallots, isAbsent, sameBallot } from "./ballot.ts";

/** What a replica says about the value that it has accepted. */
interface Shown {
  readonly ballot: Ballot;
  /** True if the replica knows that the value is chosen. */
  readonly chosen: boolean;
  /** If the replica has no value for the file: the newest stamp that was erased there (P14). */
  readonly forgotten?: number;
}

/** What the answers of several replicas show together. */
export interface NewestBallot {
  /** The highest ballot among them. */
  readonly ballot: Ballot;
  /** The replicas that hold exactly this ballot. */
  readonly holders: ReadonlySet<NodeNumber>;
  /** True if a holder knows that the value is chosen, or if all replicas say that the file is absent. */
  readonly isMarked: boolean;
  /** The highest `forgotten` of those that hold nothing; 0: none of them has erased anything. */
  readonly forgottenByAbsent: number;
}

export function newestIn<Answer>(answers: ReadonlyMap<NodeNumber, Answer>, shownIn: (answer: Answer) => Shown): NewestBallot {
  let ballot: Ballot = ABSENT;
  let forgottenByAbsent = 0;
  for (const answer of answers.values()) {
    const shown = shownIn(answer);
    if (compareBallots(shown.ballot, ballot) > 0) ballot = shown.ballot;
    if (isAbsent(shown.ballot)) forgottenByAbsent = Math.max(forgottenByAbsent, shown.forgotten ?? 0);
  }
  const holders = new Set<NodeNumber>();
  let isMarked = isAbsent(ballot);
  for (const [node, answer] of answers) {
    const shown = shownIn(answer);
    if (!sameBallot(shown.ballot, ballot)) continue;
    holders.add(node);
    isMarked ||= shown.chosen;
  }
  return { ballot, holders, isMarked, forgottenByAbsent };
}
