/**
 * The next promise (P7). An accept of ballot b may also ask the replica to promise a higher ballot, b2, of the same coordinator.
 * Once W replicas of each set have taken the accept, the coordinator may propose one value at b2 without a phase 1. It builds on
 * the value that they took, which is chosen. Writers of one file queue at its home, so each of them costs one round trip, and no
 * round waits for the home's own disk.
 *
 * Why this is phase 1 of b2. Phase 1 has to show the highest ballot below b2 at which a value was or can still be chosen. That is
 * b, unless some ballot between b and b2 completes a phase 1. Suppose one does, here or between any other such pair, and let x be
 * the lowest. There are two ways to complete it:
 * * By R promises, in full or folded (P24). One of them comes from a replica that took b and promised b2 in one step. If it
 *   promised b2 first, it refused x. If it promised x first, it refused b.
 * * By a next promise of its own, with an accept of some p. An accept promises one ballot, so p is not b. If p is above b, then p
 *   lies between b and b2 and is lower than x. If p is below b, then b lies between p and x and is lower than x. But x is the
 *   lowest.
 *
 * Two sets of W replicas need not meet for this. The model checks the rule together with P24, changes of configurations and
 * erasing.
 *
 * What it relies on:
 * * The promise counts like any other. It is part of the floor (P2), and the durable ceiling is above it before the accept is
 *   answered (P3).
 * * It serves one value. If its accept is refused or not answered, the ballot is never used for another value.
 * * It cannot be used to answer a refusal, which needs R promises of its own (P8).
 * * It is handed to the next proposal in the file's queue and to no other, so it cannot become stale.
 */
import type { Ballot, Head } from "../wire/generated/messages.ts";

export interface NextPromise {
  /** W replicas of each set of this configuration promised it with the accept of `head`. */
  readonly ballot: Ballot;
  readonly head: Head;
}
