/**
 * The acceptor of one replica (P1-P5): pure decisions over a view of what is accepted. The caller (datanode/replica/replica.ts)
 * passes in the requests of one batch in order, and commits what they staged before it answers any of them. So the promise check
 * and the write are one step, and uncommitted data is never shown (P1).
 */
import type { Path } from "../base/ids.ts";
import type { Erasure } from "../datanode-ports.ts";
import type { Ballot } from "../wire/generated/messages.ts";
import { ABSENT, compareBallots, highestBallot, isAbsent } from "./ballot.ts";
import type { BallotCounter } from "./counter.ts";
import { NOTHING_ERASED } from "./erased.ts";
import { PromiseTable } from "./promises.ts";

/** The accepted value of a file, as far as the acceptor needs it. ABSENT if there is none. */
export interface AcceptedView {
  readonly ballot: Ballot;
}

export type AcceptorVerdict = { readonly kind: "ok" } | { readonly kind: "refused"; readonly floor: Ballot };

const OK: AcceptorVerdict = { kind: "ok" };

/** Sorts above every real node number. */
const ANY_NODE = 2 ** 32 - 1;

export class Acceptor {
  readonly #counter: BallotCounter;
  readonly #promises: PromiseTable;

  readonly #erasure: (path: Path) => Erasure;

  /** `erasure` returns what was erased in the partition of a file. */
  constructor(counter: BallotCounter, promises = new PromiseTable(), erasure: (path: Path) => Erasure = () => NOTHING_ERASED) {
    this.#counter = counter;
    this.#promises = promises;
    this.#erasure = erasure;
  }

  /**
   * The floor of P2: the highest of the ceiling at start, the promises of this process, the accepted ballot and the erased
   * ballot. None of them ever falls. The ceiling is a bare counter. The replica takes ballots of one configuration only (P5), so
   * the ceiling is compared as if it belonged to the configuration of the given ballot.
   */
  #floor(path: Path, accepted: AcceptedView, configuration: number): Ballot {
    const { ceilingAtStart } = this.#counter;
    const ceiling = ceilingAtStart === 0 ? ABSENT : { configuration, counter: ceilingAtStart - 1, node: ANY_NODE };
    const voted = highestBallot(this.#promises.floor(path, configuration), accepted.ballot);
    return highestBallot(highestBallot(ceiling, voted), this.#erasure(path).floor);
  }

  /**
   * `prepare(b)` needs b above the floor, and promises b. The caller must raise the durable ceiling above b's counter before it
   * sends the answer (P3).
   */
  prepare(path: Path, ballot: Ballot, accepted: AcceptedView): AcceptorVerdict {
    const floor = this.#floor(path, accepted, ballot.configuration);
    if (compareBallots(ballot, floor) <= 0) return { kind: "refused", floor };
    if (this.#counter.isLeap(ballot.counter)) return { kind: "refused", floor };
    this.#counter.observe(ballot.counter);
    this.#promises.promise(path, ballot);
    return OK;
  }

  /**
   * `accept(b)` needs b at or above the floor, and above the erased ballot: an accept of the erased ballot itself may still be on
   * its way (P14, I9). A counter leap is no reason to refuse an accept (P4).
   *
   * With `next`, the coordinator's ballot of that counter is promised in the same step (P7, next-promise.ts). It is above b
   * (check-request.ts), so it is above the floor. As with every promise, a leap is refused, and the durable ceiling must be above
   * `next` before the answer is sent (P3).
   */
  accept(path: Path, ballot: Ballot, accepted: AcceptedView, next = 0): AcceptorVerdict {
    const floor = this.#floor(path, accepted, ballot.configuration);
    const isBelow = compareBallots(ballot, floor) < 0 || !this.#isAboveErased(path, ballot);
    return isBelow || this.#counter.isLeap(next) ? { kind: "refused", floor } : this.#takes(path, ballot, next);
  }

  #takes(path: Path, ballot: Ballot, next: number): AcceptorVerdict {
    this.#counter.observe(Math.max(ballot.counter, next));
    if (next > 0) this.#promises.promise(path, { ...ballot, counter: next });
    return OK;
  }

  #isAboveErased(path: Path, ballot: Ballot): boolean {
    return compareBallots(ballot, this.#erasure(path).floor) > 0;
  }

  /**
   * An accept of b that also asks for the promise of b (P24, folded.ts), and of `next`. It is taken only if `prepare(b)` would
   * succeed and nothing above `base` is accepted here. The promise of b needs no entry in the table, because the accepted ballot
   * is a floor itself.
   *
   * An absent replica also refuses if the base has `forgotten` less than was erased here (P14). The operation may have been done,
   * and erased since.
   */
  acceptWithPrepare(path: Path, ballot: Ballot, base: Ballot, accepted: AcceptedView, forgotten = 0, next = 0): AcceptorVerdict {
    const floor = this.#floor(path, accepted, ballot.configuration);
    const wouldPromise = compareBallots(ballot, floor) > 0 && !this.#counter.isLeap(Math.max(ballot.counter, next));
    const remembersMore = isAbsent(accepted.ballot) && this.#erasure(path).forgotten > forgotten;
    const isNoBase = remembersMore || compareBallots(accepted.ballot, base) > 0;
    return !wouldPromise || isNoBase ? { kind: "refused", floor } : this.#takes(path, ballot, next);
  }

  /**
   * Whether the replica may learn a value that is known to be chosen at `ballot`. Promises do not matter, but the value accepted
   * here must be older. Learning is not a vote: W accepts chose the ballot before, so every later phase 1 meets it anyway, and
   * one more replica that reports it cannot lead to a wrong decision. Erased values are not learned again (I9).
   */
  learns(path: Path, ballot: Ballot, accepted: AcceptedView): boolean {
    return compareBallots(ballot, accepted.ballot) > 0 && this.#isAboveErased(path, ballot);
  }

  /** Call this when an accept is durable. The accepted ballot then replaces the in-memory promise. */
  accepted(path: Path, ballot: Ballot): void {
    this.#promises.covered(path, ballot);
  }
}
