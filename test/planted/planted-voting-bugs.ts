/** Mistakes in how several SuperNodes choose the map. The simulator finds those that most runs meet, unit tests the others. */
import type { PlantedBug, UnitTestBug } from "./planted-bug.ts";

const VOTES = "src/core/cluster/map/votes.ts";
const ELECTION = "src/supernode/voting/election.ts";
const VOTING = "src/supernode/voting/voting.ts";
const MAP_IN_FORCE = "src/supernode/membership/map-in-force.ts";
const BEGIN = "src/supernode/recovery/begin.ts";
const recipe = "supernodes";

export const VOTING_BUGS: readonly PlantedBug[] = [
  {
    name: "vote-forgotten-in-a-crash",
    wrong: "a voter answers although its vote is only in memory (P25)",
    edits: [
      { file: "src/supernode/voting/voter.ts", find: "if (next !== this.#vote) await this.#store.saveVote(next);", replace: "" },
    ],
    recipe,
    seed: 1,
  },
  {
    name: "signed-before-chosen",
    wrong: "the leader signs a map before a majority has accepted it (P25)",
    edits: [
      { file: MAP_IN_FORCE, find: "await voters.accept(proposed);", replace: "await voters.accept(this.#signed(proposed));" },
    ],
    recipe,
    seed: 1,
  },
  {
    name: "two-maps-of-one-version",
    wrong: "a leader gives up a map that finds no majority at once, and proposes another one in its place (P25)",
    edits: [
      {
        file: "src/supernode/voting/leadership.ts",
        find: "await this.#waitForMajority(proposed);",
        replace: `await withTimeout(this.#parts.runtime.timers, LEAD_MS, this.#waitForMajority(proposed), () => {
          throw new QdfsError("SUPERSEDED", "no majority");
        });`,
      },
    ],
    recipe,
    seed: 18,
  },
  {
    name: "voters-changed-at-once",
    wrong: "the new voters follow the old ones without a map that has both (P29)",
    edits: [
      {
        file: "src/core/cluster/map/supernodes.ts",
        find: "? joint : withoutLeavers(map);",
        replace: "? { ...map, voters: [{ numbers: wanted }] } : withoutLeavers(map);",
      },
    ],
    recipe,
    seed: 1,
  },
  {
    name: "alone-without-new-numbers",
    wrong: "a member that goes on alone starts as if nobody else could issue maps (P32)",
    edits: [{ file: BEGIN, find: "parts.alone && !strikesOff;", replace: "parts.alone;" }],
    recipe,
    seed: 11,
  },
];

export const VOTING_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  {
    name: "refused-by-an-old-map",
    wrong: "a leader that changes nothing answers without asking whether it still leads (P25)",
    edits: [{ file: MAP_IN_FORCE, find: "await majority.confirm();", replace: "await undefined;" }],
    test: "test/supernode/voting.test.ts",
  },
  {
    name: "datanodes-not-asked",
    wrong: "a take-over trusts the voters alone, although one has forgotten its votes (P26)",
    edits: [{ file: ELECTION, find: "withTimeout(runtime.timers, DATANODES_MS, askDataNodes())", replace: "undefined" }],
    test: "test/supernode/election.test.ts",
  },
  {
    name: "voters-changed-by-a-first-map",
    wrong: "a new leader that finds both sets of voters goes on to the new one with its first map (P29)",
    edits: [
      {
        file: ELECTION,
        find: "withNewIncarnation(base, term.incarnation)",
        replace: "withNewIncarnation({ ...base, voters: (base.voters ?? []).slice(-1) }, term.incarnation)",
      },
    ],
    test: "test/supernode/election.test.ts",
  },
  {
    name: "newest-by-version",
    wrong: "a new leader goes on from the vote with the highest version, whatever its term is (P26)",
    edits: [{ file: VOTES, find: "compareProposals(map, base) > 0", replace: "map.version > base.version" }],
    test: "test/core/cluster/votes.test.ts",
  },
  {
    name: "term-without-an-incarnation",
    wrong: "two tries in one round have the same term (P26)",
    edits: [{ file: VOTES, find: "a.round - b.round || byIncarnation;", replace: "a.round - b.round;" }],
    test: "test/core/cluster/votes.test.ts",
  },
  {
    name: "only-old-voters-asked",
    wrong: "a new leader needs a majority of the voters in its own map, although it has found a later one (P26)",
    edits: [{ file: ELECTION, find: "isMajority(base, agrees)", replace: "isMajority(known.map, agrees)" }],
    test: "test/supernode/election.test.ts",
  },
  {
    name: "good-leader-unseated",
    wrong: "voters that still hear the leader promise to a member that does not (P26)",
    edits: [{ file: VOTING, find: "&& !hasRecentHeartbeat &&", replace: "&&" }],
    test: "test/supernode/voting.test.ts",
  },
  {
    name: "sole-voter-by-an-old-map",
    wrong: "a sole voter leads from its start, although it had proposed other voters before it died (P26)",
    edits: [{ file: VOTING, find: "isSoleVoter(base, peers.diskId)", replace: "isSoleVoter(known.map, peers.diskId)" }],
    test: "test/supernode/voting.test.ts",
  },
  {
    name: "alone-from-its-own-map",
    wrong: "a member goes on alone without asking the DataNodes for newer maps (P32)",
    edits: [{ file: BEGIN, find: "if (isNewerMap(map, newest)) newest = map;", replace: "void map;" }],
    test: "test/supernode/voting.test.ts",
  },
  {
    name: "succeeds-any-start",
    wrong: "a member that continues alone takes over promises that were not given to the lost voter (P32)",
    edits: [{ file: "src/supernode/recovery/interrupted-start.ts", find: " || promisedTo !== voter.address", replace: "" }],
    test: "test/supernode/interrupted-start.test.ts",
  },
  {
    name: "struck-off-member-leads",
    wrong: "a member passes over a newer map that does not list it (P32)",
    edits: [{ file: "src/supernode/recovery/generation-guard.ts", find: "this.end(removed(own, self.number));", replace: "" }],
    test: "test/supernode/voting.test.ts",
  },
];
