/**
 * The SuperNodes of a cluster, as its map has them. Each *member* can list. One of them *leads*: it alone changes the map. The
 * *voters* choose each map by a majority (votes.ts). Their number is odd, so of two or four members one only lists. Pure.
 */
import type { ClusterMap, StatusReply, SuperNodeMember } from "../../wire/generated/messages.ts";

export const SUPERNODES_MAX = 5;
/** The SuperNode that founds a cluster, or recovers it. */
export const FIRST_SUPERNODE = 1;
/** Exceeds the number of SuperNodes that join without one of the other members hearing of it. */
const MEMBERS_UNHEARD_MAX = 16;

type Members = Pick<ClusterMap, "members">;
/** A predicate on a SuperNode, given its member number. */
type Test = (number: number) => boolean;

/** How many SuperNodes keep a majority without as many disks as this number of replicas does, as far as that is possible. */
export function superNodesFor(replicas: number): number {
  return replicas === 1 ? 1 : replicas < SUPERNODES_MAX ? 3 : SUPERNODES_MAX;
}

export function superNodeName(number: number): string {
  return `sn-${number}`;
}

/** The number in `sn-2`, or undefined. */
export function parseSuperNodeName(name: string): number | undefined {
  const digits = /^sn-([1-9]\d{0,6})$/.exec(name)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

export function hasSeveral({ members = [] }: Members): boolean {
  return members.length > 1;
}

/** True if the status comes from a standby SuperNode, and therefore has no data from heartbeats. */
export function isLeaderless({ supernodes = [] }: Pick<StatusReply, "supernodes">): boolean {
  return supernodes.length > 0 && !supernodes.some(({ leads }) => leads);
}

/** The members, by number. A SuperNode that never had others is in the map with its address alone. */
export function superNodesOf(map: ClusterMap): readonly Pick<SuperNodeMember, "number" | "address" | "leaving">[] {
  return map.members?.length ? map.members : map.supernodes.map((address) => ({ number: FIRST_SUPERNODE, address }));
}

export function memberWith({ members = [] }: Members, diskId: string): SuperNodeMember | undefined {
  return members.find((member) => member.diskId === diskId);
}

/** The number of the SuperNode that has issued the map. Another one may lead by now. */
export function leaderOf({ leader }: ClusterMap): number {
  return leader?.number ?? FIRST_SUPERNODE;
}

export function nextMemberOf({ nextMember }: ClusterMap): number {
  return nextMember || FIRST_SUPERNODE + 1;
}

/** The sets of voters: one set, or two (old and new) while the voters change. */
export function votersOf({ voters = [] }: ClusterMap): readonly (readonly number[])[] {
  return voters.length === 0 ? [[FIRST_SUPERNODE]] : voters.map(({ numbers }) => numbers);
}

export function isVoter(map: ClusterMap, number: number): boolean {
  return votersOf(map).some((set) => set.includes(number));
}

/** True if the SuperNode with this disk needs nobody else to change the map. */
export function isSoleVoter(map: ClusterMap, diskId: string): boolean {
  const own = map.members?.length ? memberWith(map, diskId)?.number : FIRST_SUPERNODE;
  return votersOf(map).every((set) => set.every((number) => number === own));
}

/** How many voters that satisfy `counts` there are beyond a majority, in the tightest set. Negative if they are no majority. */
function marginOf(map: ClusterMap, counts: Test): number {
  return Math.min(...votersOf(map).map((set) => set.filter(counts).length - Math.floor(set.length / 2) - 1));
}

/** True if the members that satisfy `counts` are a majority of each set of voters. */
export function isMajority(map: ClusterMap, counts: Test): boolean {
  return marginOf(map, counts) >= 0;
}

/** How many more voters may fail while the map can still change. */
export function mayFail(map: ClusterMap, isUp: Test): number {
  return Math.max(0, marginOf(map, isUp));
}

/** The map with these members. Programs that know nothing of members try the addresses in their order, so the leader is first. */
export function withMembers(map: ClusterMap, members: readonly SuperNodeMember[]): ClusterMap {
  const leader = leaderOf(map);
  const ordered = members.toSorted((a, b) => Number(b.number === leader) - Number(a.number === leader));
  return { ...map, members, supernodes: ordered.map(({ address }) => address) };
}

/** The map as this member issues it in this round. */
export function withLeader(map: ClusterMap, number: number, round: number): ClusterMap {
  return withMembers({ ...map, leader: { number, round } }, map.members ?? []);
}

/**
 * The voters that the members should have: as many as possible, but an odd number. Those that answer come first, then the leader,
 * then those that vote already.
 */
export function wantedVoters(map: ClusterMap, answers: Test): readonly number[] {
  const staying = superNodesOf(map).flatMap(({ number, leaving }) => (leaving ? [] : [number]));
  const rank = (number: number): number =>
    4 * Number(answers(number)) + 2 * Number(number === leaderOf(map)) + Number(isVoter(map, number));
  const count = staying.length - 1 + (staying.length % 2);
  return staying
    .toSorted((a, b) => rank(b) - rank(a))
    .slice(0, count)
    .sort((a, b) => a - b);
}

/**
 * The next step towards the wanted voters (P29): from the old set to both, or from both to the new one. The same map if there is
 * none. A change begins only if all who would begin to vote answer, and a majority of the new set, because it is never taken
 * back.
 */
export function withNextVoters(map: ClusterMap, answers: Test): ClusterMap {
  const [old = [], next] = votersOf(map);
  if (next !== undefined) return withoutLeavers({ ...map, voters: [{ numbers: next }] });
  const wanted = wantedVoters(map, answers);
  const joint = { ...map, voters: [{ numbers: old }, { numbers: wanted }] };
  const mayBegin = wanted.every((number) => answers(number) || old.includes(number)) && isMajority(joint, answers);
  return mayBegin && wanted.join() !== old.join() ? joint : withoutLeavers(map);
}

function withoutLeavers(map: ClusterMap): ClusterMap {
  const { members = [] } = map;
  const staying = members.filter(({ number, leaving }) => !leaving || isVoter(map, number));
  return staying.length === members.length ? map : withMembers(map, staying);
}

/**
 * The map in which this member is the only one (P32). It may not know all the others. So their numbers are skipped, too, and
 * count as removed.
 */
export function withoutOthers(map: ClusterMap, member: SuperNodeMember): ClusterMap {
  const { number } = member;
  const nextMember = nextMemberOf(map) + MEMBERS_UNHEARD_MAX;
  const leader = { number, round: map.leader?.round ?? 0 };
  return withMembers({ ...map, leader, voters: [{ numbers: [number] }], nextMember }, [{ ...member, leaving: false }]);
}

/** True if the map shows that the SuperNode with this number and disk is a member no more. */
export function isRemovedMember(map: ClusterMap, { number, diskId }: Pick<SuperNodeMember, "number" | "diskId">): boolean {
  return number < nextMemberOf(map) && memberWith(map, diskId)?.number !== number;
}

/** How a SuperNode answers until it serves. The doctor recognizes this text. */
export const STILL_STARTING = "this SuperNode is still starting, or recovering its map";
