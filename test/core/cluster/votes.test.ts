/** The rules by which SuperNodes choose maps and change their voters (P25, P26, P29, P32). */
import { describe, expect, test } from "bun:test";
import { checkedMap } from "../../../src/core/cluster/levels/check-map.ts";
import {
  isMajority,
  isRemovedMember,
  mayFail,
  votersOf,
  withNextVoters,
  withoutOthers,
} from "../../../src/core/cluster/map/supernodes.ts";
import { baseOf, NO_VOTE, termOf, withAccepted, withPromise } from "../../../src/core/cluster/map/votes.ts";
import type { ClusterMap } from "../../../src/core/wire/generated/messages.ts";
import { testMap } from "../../client/fakes.ts";

const member = (number: number) => ({ number, address: `s${number}:1`, diskId: `disk-${number}` });

/** `members` and each set of voters are digits. sn-1 leads. */
function mapWith(members: string, ...voters: readonly string[]): ClusterMap {
  const numbers = (digits: string) => [...digits].map(Number);
  return testMap({
    members: numbers(members).map(member),
    voters: voters.map((set) => ({ numbers: numbers(set) })),
    leader: { number: 1, round: 0 },
    nextMember: 6,
    version: 5,
    lives: [{ id: "first", from: 0 }],
  });
}

const IN_FORCE = mapWith("123", "123");
const among = (digits: string) => (number: number) => digits.includes(String(number));

/** The map that a leader of this round proposes after `base`, and `more` maps later. */
function proposed(round: number, more = 0, base = IN_FORCE, id = `leader-${round}`): ClusterMap {
  return {
    ...base,
    version: base.version + 1 + more,
    leader: { number: 2, round },
    lives: [...base.lives, { id, from: base.version }],
  };
}

describe("a voter", () => {
  test("promises only terms above all that it has promised, accepted, or knows to be in force", () => {
    const promised = withPromise(NO_VOTE, IN_FORCE, termOf(proposed(2)));
    const accepted = withAccepted(NO_VOTE, IN_FORCE, proposed(2));
    for (const [vote, inForce] of [
      [promised, IN_FORCE],
      [accepted, IN_FORCE],
      [NO_VOTE, proposed(2)],
    ] as const)
      expect([1, 2, 3].map((round) => withPromise(vote, inForce, termOf(proposed(round))) !== undefined)).toEqual([
        false,
        false,
        true,
      ]);
    expect(withPromise(accepted, IN_FORCE, termOf(proposed(3))).accepted).toEqual(proposed(2));
  });

  test("of two tries in one round, takes the maps of only one after it has promised both", () => {
    const [low, high] = ["a", "b"].map((id) => proposed(1, 0, IN_FORCE, id));
    const vote = withPromise(withPromise(NO_VOTE, IN_FORCE, termOf(low)), IN_FORCE, termOf(high));
    expect(vote?.promised).toEqual(termOf(high));
    expect([withAccepted(vote, IN_FORCE, low), withAccepted(vote, IN_FORCE, high).accepted]).toEqual([undefined, high]);
  });

  test("accepts a map again without writing, no late one of the same term, and a lower version of a later term", () => {
    const vote = withAccepted(NO_VOTE, IN_FORCE, proposed(1, 3));
    expect(withAccepted(vote, IN_FORCE, proposed(1, 3))).toBe(vote);
    expect(withAccepted(vote, IN_FORCE, proposed(1, 2))).toBeUndefined();
    expect(withAccepted(vote, IN_FORCE, proposed(2)).accepted).toEqual(proposed(2));
  });

  test("accepts no map that lacks its map in force, whatever the term", () => {
    expect(withAccepted(NO_VOTE, { ...IN_FORCE, version: 6 }, proposed(9, 5))).toBeUndefined();
    expect(withAccepted(NO_VOTE, proposed(1), proposed(9, 5))).toBeUndefined();
  });
});

test("a new leader goes on from the highest term, then version, among the votes that continue the map in force", () => {
  expect(baseOf(IN_FORCE, null)).toBe(IN_FORCE);
  expect(baseOf(IN_FORCE, proposed(1, 7), proposed(2, 1), proposed(2))).toEqual(proposed(2, 1));
  expect(baseOf(proposed(1), proposed(9, 5))).toEqual(proposed(1));
});

describe("the voters", () => {
  const next = (map: ClusterMap, up: string) =>
    votersOf(withNextVoters(map, among(up)))
      .map((set) => set.join(""))
      .join("+");

  test("need a majority of both sets while they change", () => {
    const joint = mapWith("12345", "123", "345");
    expect(["123", "134", "1245", "345"].map((up) => isMajority(joint, among(up)))).toEqual([false, true, true, false]);
    expect(["12345", "1234", "1"].map((up) => mayFail(joint, among(up)))).toEqual([1, 0, 0]);
  });

  test("go from the old set to both, and then to the new one", () => {
    expect([next(mapWith("123", "1"), "123"), next(mapWith("123", "1", "123"), "12")]).toEqual(["1+123", "123"]);
  });

  test("grow only if all who would begin to vote answer, and stay if nothing is gained", () => {
    expect([next(mapWith("123", "1"), "12"), next(mapWith("12345", "123"), "1234")]).toEqual(["1", "123"]);
    for (const map of [mapWith("12", "1"), mapWith("1234", "134"), IN_FORCE])
      expect(withNextVoters(map, among("1234"))).toBe(map);
  });

  test("keep a member that leaves until it does not vote any more", () => {
    const leaving = { ...IN_FORCE, members: [member(1), member(2), { ...member(3), leaving: true }] };
    const joint = withNextVoters(leaving, among("12"));
    expect([joint.members.length, withNextVoters(joint, among("12")).supernodes]).toEqual([3, ["s1:1", "s2:1"]]);
  });
});

test("a member that goes on alone strikes off the others, also those that it never heard of", () => {
  const alone = withoutOthers(IN_FORCE, member(2));
  expect([1, 2, 3, 6].map((number) => isRemovedMember(alone, member(number)))).toEqual([true, false, true, true]);
  expect([isRemovedMember(IN_FORCE, member(6)), isRemovedMember(IN_FORCE, { number: 2, diskId: "another" })]).toEqual([
    false,
    true,
  ]);
});

test("a map whose members have no voters, or that counts a voter twice, is invalid", () => {
  expect(checkedMap(IN_FORCE)).toBe(IN_FORCE);
  for (const map of [mapWith("123"), mapWith("123", "112"), mapWith("113", "1"), mapWith("", "1"), mapWith("123", "1", "2", "3")])
    expect(() => checkedMap(map)).toThrow("its SuperNodes and their voters");
});
