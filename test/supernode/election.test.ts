/** Whose promises a take-over needs (P26). The other members are scripted. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { Election } from "../../src/supernode/voting/election.ts";

const members = [1, 2, 3, 4, 5].map((number) => ({ number, address: `sn-${number}:1`, diskId: `disk-${number}` }));
const promised = { generation: 1, round: 1, incarnation: "old" };

function mapWith(version: number, ...sets: number[][]) {
  const voters = sets.map((numbers) => ({ numbers }));
  return { generation: 1, version, lives: [{ id: "old", from: 0 }], leader: { number: 3, round: 1 }, members, voters };
}

/** sn-1 knows the voters 1 to 3. sn-2 has accepted a map with 1 to 5 as well. Returns the first map of the new term. */
function electedBy(answering: readonly number[], atDataNodes = mapWith(7, [1, 2, 3])) {
  const runtime = new FakeRuntime(1);
  const both = mapWith(8, [1, 2, 3], [1, 2, 3, 4, 5]);
  const replyOf = (number: number) => ({ granted: true, promised, accepted: number === 2 ? both : null });
  const known = { map: mapWith(7, [1, 2, 3]) };
  let first: ReturnType<typeof mapWith> | undefined;
  new Election({
    runtime,
    known,
    voter: { promised, accepted: null, promise: async () => true },
    peers: {
      ...members[0],
      others: () => members.slice(1),
      call: async ({ number }) => (answering.includes(number) ? replyOf(number) : undefined),
    },
    askDataNodes: async () => {
      known.map = atDataNodes;
    },
    onSilence: () => {},
    onElected: (map) => {
      first = map;
    },
  }).tryAfter(0);
  runtime.advance(3_000);
  return first;
}

test("a majority of the voters that a member knows is not enough, if one of them has a map with other voters", () => {
  expect(electedBy([2])).toBeUndefined();
});

test("a map in force that only the DataNodes have counts, too", () => {
  expect(electedBy([3], mapWith(12, [1, 2, 3]))?.version).toBe(13);
});

test("with a majority of each set of that map, it goes on from that map and keeps both sets", () => {
  const first = electedBy([2, 5]);
  expect(first).toMatchObject({ version: 9, leader: { number: 1, round: 2 } });
  expect(first?.voters).toEqual([{ numbers: [1, 2, 3] }, { numbers: [1, 2, 3, 4, 5] }]);
});
