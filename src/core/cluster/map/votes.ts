/**
 * How the SuperNodes choose maps (P25, P26). It is Paxos, with the whole map as its value. A *term* is a ballot: one try of one
 * member to lead. A leader proposes many maps in its term, each after the one before is in force, so they are ordered by term
 * and then by version. Each map names its term. Pure.
 *
 * A map in force stays (P25, P26, P29). The argument is that of a chosen value, with terms for ballots. The voters that promise
 * to a new leader must intersect the majority that accepted the map. The voters of two neighbouring maps share a set, and a
 * leader proposes other voters only when a map of its own term is in force. So a base with older voters leads to a voter with a
 * later map, and is not the base after all.
 */
import type { ClusterMap, StoredVote, Term } from "../../wire/generated/messages.ts";
import { type LineageError, validateLineage } from "./lineage.ts";
import { areOfTwoRestores } from "./snapshot.ts";
import { votersOf } from "./supernodes.ts";

export const NO_VOTE: StoredVote = { promised: null, accepted: null };

export function termOf({ generation, leader, lives }: ClusterMap): Term {
  return { generation, round: leader?.round ?? 0, incarnation: lives?.at(-1)?.id ?? "" };
}

/** Negative if `a` is lower. Each try draws a new incarnation, so two tries never have the same term. */
export function compareTerms(a: Term, b: Term): number {
  const byIncarnation = Number(a.incarnation > b.incarnation) - Number(a.incarnation < b.incarnation);
  return a.generation - b.generation || a.round - b.round || byIncarnation;
}

/** Negative if `a` was proposed earlier. By version alone, a map that was never chosen could displace a chosen one. */
export function compareProposals(a: ClusterMap, b: ClusterMap): number {
  return compareTerms(termOf(a), termOf(b)) || a.version - b.version;
}

/** True if `later` was made from `earlier`, directly or in several steps. Its incarnations show that (P36). */
export function continues(later: ClusterMap, earlier: ClusterMap): boolean {
  if (later.generation !== earlier.generation || later.version <= earlier.version) return false;
  return gapIn(later, earlier) === undefined;
}

/** Whether several SuperNodes have voted on this map. */
export function isVotedOn(map: ClusterMap): boolean {
  return votersOf(map).some((voters) => voters.length > 1);
}

/** Why the history of `map` does not include `other`. "older" means that it was continued from a state before `other`. */
export function gapIn(map: ClusterMap, other: ClusterMap): LineageError | undefined {
  return validateLineage({ run: termOf(other).incarnation, commits: other.version }, map.lives ?? []);
}

/** Whether majorities have chosen both maps, although neither continues the other. Some voter has then lost its votes (P26). */
export function areForked(a: ClusterMap, b: ClusterMap): boolean {
  if (a.generation !== b.generation || areOfTwoRestores(a, b) || !isVotedOn(a) || !isVotedOn(b)) return false;
  return gapIn(a, b) !== undefined && gapIn(b, a) !== undefined;
}

/**
 * The map from which a new leader must go on: the one that was proposed last. A proposal that does not continue the map in force
 * was never chosen, whatever its term is.
 */
export function baseOf(inForce: ClusterMap, ...proposals: readonly (ClusterMap | null | undefined)[]): ClusterMap {
  let base = inForce;
  for (const map of proposals) if (map && continues(map, inForce) && compareProposals(map, base) > 0) base = map;
  return base;
}

/** The term below which a voter accepts nothing. `inForce`: the newest map that it knows to be in force. */
export function promisedBy({ promised, accepted }: StoredVote, inForce: ClusterMap): Term {
  const terms = [promised, accepted && termOf(accepted)];
  return terms.reduce<Term>((highest, term) => (term && compareTerms(term, highest) > 0 ? term : highest), termOf(inForce));
}

/** Returns the vote after promising this term, or undefined if the promise is refused. */
export function withPromise(vote: StoredVote, inForce: ClusterMap, term: Term): StoredVote | undefined {
  return compareTerms(term, promisedBy(vote, inForce)) > 0 ? { ...vote, promised: term } : undefined;
}

/** Returns the vote after accepting this map (the same object if it was already accepted), or undefined if it is refused. */
export function withAccepted(vote: StoredVote, inForce: ClusterMap, map: ClusterMap): StoredVote | undefined {
  if (compareTerms(termOf(map), promisedBy(vote, inForce)) < 0) return undefined;
  const order = vote.accepted ? compareProposals(map, vote.accepted) : 1;
  if (order === 0) return vote;
  return order > 0 && continues(map, inForce) ? { ...vote, accepted: map } : undefined;
}
