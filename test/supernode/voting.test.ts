/** Several SuperNodes: joining, taking over, removing, and going on without a majority (P25, P26, P29, P32). */
import { describe, expect, test } from "bun:test";
import { QdfsError } from "../../src/core/base/errors.ts";
import { continues } from "../../src/core/cluster/map/votes.ts";
import { LONG } from "../support/long.ts";
import { codeFrom, type Member, MembersCluster } from "./members-cluster.ts";
import { EVERYTHING, refusal } from "./scripted-cluster.ts";

const policyAt = ({ superNode }: Member) => superNode.map.policy;
const markAt = (member: Member) => policyAt(member).keepForMs ?? 0;
const namesAt = ({ superNode }: Member) => superNode.map.members.map(({ number }) => number);

async function statusAt(cluster: MembersCluster, member: Member) {
  const status = await cluster.until(cluster.at(member).status({ eventual: true }));
  const shown = status.supernodes.map(
    ({ number, leads, votes, up }) => `${number}${leads ? "L" : votes ? "v" : ""}${up ? "" : " down"}`,
  );
  return { ...status, shown: `${shown.join(", ")}; ${status.supernodesMayFail} may fail` };
}

function remove(cluster: MembersCluster, at: Member, number: number, dryRun = false) {
  return cluster.until(cluster.at(at).removeSuperNode({ number, dryRun }));
}

/** All maps that were signed form one chain, and the DataNodes have its end. */
function expectOneChain(cluster: MembersCluster): void {
  cluster.runtime.advance(2_000);
  const { map } = cluster.leader().superNode;
  const earlier = cluster.signed.filter(({ version }) => version !== map.version);
  expect(earlier.filter((one) => !continues(map, one))).toEqual([]);
  for (const { disk } of cluster.dataNodes) expect(disk.store.diskState.map.version).toBe(map.version);
  expect(cluster.failures).toEqual([]);
}

describe("joining", () => {
  test("a sole SuperNode has no members in its map, and no vote", async () => {
    const cluster = await MembersCluster.of(1);
    const [only] = cluster.members;
    await cluster.until(cluster.at(only).setQuorum({ n: 3, w: 3, r: 1, name: "custom", dryRun: false }));
    const { members = [] } = only.maps.map;
    expect([members, only.maps.vote]).toEqual([[], { promised: null, accepted: null }]);
    expect((await statusAt(cluster, only)).shown).toBe("1L; 0 may fail");
  });

  test("a directory that has founded a cluster by mistake does not pass for one that has joined", async () => {
    const cluster = await MembersCluster.of(1);
    const stray = cluster.addMember();
    await cluster.start(stray);
    cluster.kill(stray);
    const refused = await refusal(cluster.start(stray, { join: ["s1:1"] }));
    expect(refused).toStartWith("DATA_DIR_UNUSABLE: this data directory has founded a cluster of its own");
    expect((await cluster.start(stray)).leads).toBe(true);
  });

  test("a founder with DataNodes starts with --join, and is warned only while nobody has joined it", async () => {
    const cluster = await MembersCluster.of(1);
    const [first] = cluster.members;
    const warningsAfterRestart = async () => {
      cluster.kill(first);
      await cluster.start(first, { join: ["s2:1"] });
      return cluster.runtime.lines.filter((line) => line.includes("--join changes nothing")).length;
    };
    expect(await warningsAfterRestart()).toBe(1);
    await cluster.start(cluster.addMember(), { join: ["s1:1"] });
    expect(await warningsAfterRestart()).toBe(1);
  });

  test("the voters are always an odd number, and a sixth SuperNode is refused", async () => {
    const cluster = await MembersCluster.of(1);
    const shown = [];
    for (let count = 2; count <= 5; count++) {
      const last = cluster.members.at(-1);
      await cluster.start(cluster.addMember(), { join: ["nobody:1", `${last.host}:1`] });
      cluster.runtime.advance(2_000);
      shown.push((await statusAt(cluster, last)).shown);
    }
    expect(shown).toEqual([
      "1L, 2; 0 may fail",
      "1L, 2v, 3v; 1 may fail",
      "1L, 2v, 3v, 4; 1 may fail",
      "1L, 2v, 3v, 4v, 5v; 2 may fail",
    ]);
    expect(await refusal(cluster.start(cluster.addMember(), { join: ["s1:1"] }))).toStartWith(
      "WRONG_STATE: a cluster has at most 5",
    );
    const steps = [...new Set(cluster.signed.map(({ voters = [] }) => voters.map(({ numbers }) => numbers.join("")).join("+")))];
    expect(steps).toEqual(["", "1", "1+123", "123", "123+12345", "12345"]);
    expectOneChain(cluster);
  });

  test("a SuperNode that the leader cannot reach, or that names no cluster, does not join and founds none", async () => {
    const cluster = await MembersCluster.of(1);
    const joiner = cluster.addMember();
    const tried = (flags) => refusal(cluster.start(joiner, flags));
    expect(await tried({ join: ["s1:1"], advertise: "elsewhere:1" })).toContain("cannot reach the new SuperNode at elsewhere:1");
    expect(await tried({ join: ["s1:1"], advertise: "dn-1:1" })).toContain("another server answers there");
    expect(await tried({ join: ["s1:1"], advertise: "s1:1" })).toContain("an address of its own");
    expect(await tried({ join: ["dn-1:1"] })).toContain("is a DataNode");
    expect(await tried({ join: ["nobody:1"] })).toStartWith("CLUSTER_UNREACHABLE");
    expect([joiner.maps.map, cluster.members[0].maps.map.members ?? []]).toEqual([undefined, []]);
    expect((await cluster.start(joiner, { join: ["s1:1"] })).name).toBe("sn-2");
  });

  test("a SuperNode joins although the leader cannot reach it at first", async () => {
    const cluster = await MembersCluster.of(1);
    const { superNode } = cluster.members[0];
    const [join, refusals] = [superNode.joinSuperNode.bind(superNode), []];
    superNode.joinSuperNode = (request, caller) => {
      if (refusals.length >= 3) return join(request, caller);
      refusals.push(request);
      return join({ ...request, member: { ...request.member, address: "unresolved:1" } }, caller);
    };
    expect((await cluster.start(cluster.addMember(), { join: ["s1:1"] })).name).toBe("sn-2");
    expect(refusals).toHaveLength(3);
  });

  test("only encrypted SuperNodes join encrypted ones", async () => {
    const cluster = await MembersCluster.of(1);
    const [first] = cluster.members;
    cluster.kill(first);
    await cluster.start(first, { isEncrypted: true });
    const joiner = cluster.addMember();
    expect(await refusal(cluster.start(joiner, { join: ["s1:1"] }))).toContain("--encrypt");
    await cluster.start(joiner, { join: ["s1:1"], isEncrypted: true });
  });

  test("SuperNodes that were encrypted later refuse unencrypted ones, too", async () => {
    const cluster = await MembersCluster.of(3);
    for (const member of cluster.members) cluster.kill(member);
    await Promise.all(cluster.members.map((member) => cluster.start(member, { isEncrypted: true })));
    cluster.leader();
    cluster.runtime.advance(5_000);
    expect(await refusal(cluster.start(cluster.addMember(), { join: ["s1:1", "s2:1", "s3:1"] }))).toContain("--encrypt");
  });

  test("an empty directory at the address of a member takes its place, under a new name", async () => {
    const cluster = await MembersCluster.of(3);
    const [first, , third] = cluster.members;
    cluster.kill(third);
    await cluster.start(cluster.addMember("s3"), { join: ["s1:1"] });
    cluster.runtime.advance(2_000);
    expect([cluster.voters, namesAt(first), first.superNode.map.supernodes]).toEqual([
      "1,2,4",
      [1, 2, 4],
      ["s1:1", "s2:1", "s3:1"],
    ]);
  });

  test("one of several voters is refused at another address, and --join is ignored with a used directory", async () => {
    const cluster = await MembersCluster.of(3);
    const second = cluster.members[1];
    cluster.kill(second);
    expect(await refusal(cluster.start(second, { advertise: "s9:1" }))).toStartWith("WRONG_STATE: sn-2 belongs at s2:1");
    expect((await cluster.start(second, { join: ["nobody:1"] })).name).toBe("sn-2");
  });
});

describe("taking over", () => {
  test.each(["kill", "freeze"] as const)("after a %s of the leader, a command is answered within 3 s", async (how) => {
    const cluster = await MembersCluster.of(3);
    for (let round = 0; round < (LONG ? 10 : 2); round++) {
      const old = cluster.leader();
      const other = cluster.members.find((member) => member !== old);
      await cluster.until(cluster.mark(other, 100 + round));
      const { partitions } = other.superNode.map;
      cluster[how](old);
      const beganMs = cluster.runtime.clock.monotonicMs();
      const { incomplete } = await cluster.until(cluster.at(other).list(EVERYTHING));
      expect([incomplete, cluster.runtime.clock.monotonicMs() - beganMs < 300]).toEqual(["", true]);
      const next = cluster.leader(old);
      expect(markAt(next)).toBe(100 + round);
      expect([next.superNode.map.supernodes[0], next.superNode.map.partitions]).toEqual([`${next.host}:1`, partitions]);
      cluster.runtime.advance(10);
      await cluster.until(cluster.mark(other, 200 + round));
      expect(cluster.runtime.clock.monotonicMs() - beganMs).toBeLessThan(3_000);
      if (how === "kill") await cluster.start(old);
      else cluster.thaw(old);
      cluster.runtime.advance(1_000 + 77 * round);
      expect([cluster.leaders, markAt(old)]).toEqual([[next], 200 + round]);
    }
    expectOneChain(cluster);
  });

  test("a leader that stops hands over at once", async () => {
    const cluster = await MembersCluster.of(3);
    const [first] = cluster.members;
    const beganMs = cluster.runtime.clock.monotonicMs();
    await cluster.until(first.superNode.resign());
    cluster.leader(first);
    expect(cluster.runtime.clock.monotonicMs() - beganMs).toBeLessThan(400);
  });

  test("a leader without a majority changes nothing, refuses nothing, and stands by", async () => {
    const cluster = await MembersCluster.of(3);
    const [first] = cluster.members;
    cluster.cut(first, true, [...cluster.members, ...cluster.dataNodes]);
    const unknown = cluster.at(first).leave({ node: 9, step: 0, dryRun: false, acceptLoss: false });
    const codes = await Promise.all([codeFrom(unknown), codeFrom(cluster.until(cluster.mark(first, 1)))]);
    expect([codes.includes(undefined), codes.includes("NOT_FOUND")]).toEqual([false, false]);
    cluster.runtime.advance(2_000);
    expect([first.superNode.leads, cluster.signed.some(({ policy }) => policy.keepForMs === 1)]).toEqual([false, false]);
    const { shown, alarms } = await statusAt(cluster, first);
    expect([shown, alarms[0]]).toEqual(["1v, 2v down, 3v down; 0 may fail", expect.stringContaining("without sn-2 and sn-3")]);
    const next = cluster.leader();
    cluster.cut(first, false, [...cluster.members, ...cluster.dataNodes]);
    expectOneChain(cluster);
    expect(cluster.leaders).toEqual([next]);
  });

  test("a member that was cut off from the leader unseats nobody", async () => {
    const cluster = await MembersCluster.of(3);
    const [first, , third] = cluster.members;
    cluster.cut(third, true, [first]);
    cluster.runtime.advance(10_000);
    expect((await statusAt(cluster, first)).shown).toBe("1L, 2v, 3v down; 0 may fail");
    cluster.cut(third, false, [first]);
    cluster.runtime.advance(2_000);
    expect([cluster.leaders, first.superNode.map.leader.round]).toEqual([[first], 0]);
    const { events } = await cluster.until(cluster.at(third).events({ after: 0, sinceMs: 0, limit: 2 }));
    expect(events.map(({ words }) => words)).toEqual(["sn-3 is down", "sn-3 is up again"]);
  });

  test.each([
    ["nobody", []],
    ["only a member that has failed meanwhile", ["sn-3 is down"]],
  ])("a leader that was suspended with all other servers reports %s as down", async (_, expected) => {
    const cluster = await MembersCluster.of(3);
    const [first, second, third] = cluster.members;
    for (const machine of [...cluster.members, ...cluster.dataNodes]) cluster.freeze(machine);
    cluster.runtime.advance(8_000);
    if (expected.length > 0) cluster.kill(third);
    for (const machine of [first, second, third, ...cluster.dataNodes]) cluster.thaw(machine);
    cluster.runtime.advance(7_000);
    const { events } = await cluster.until(cluster.at(first).events({ after: 0, sinceMs: 0, limit: 0 }));
    expect(events.filter(({ kind }) => kind === "supernode-down").map(({ words }) => words)).toEqual(expected);
  });

  test("a map that was chosen survives, although only one voter of those that are left has seen it", async () => {
    const cluster = await MembersCluster.of(3);
    const [first, second, third] = cluster.members;
    cluster.cut(third, true, [first]);
    void codeFrom(cluster.mark(first, 1));
    cluster.runtime.advanceUntil(() => first.maps.map.policy.keepForMs === 1, 1_000);
    cluster.kill(first, second);
    await cluster.start(second);
    expect([markAt(second), markAt(third)]).toEqual([0, 0]);
    expect(markAt(cluster.leader())).toBe(1);
  });

  test("the DataNodes make up for a voter whose directory was put back", async () => {
    const cluster = await MembersCluster.of(3);
    const [first, second, third] = cluster.members;
    const { map, vote } = second.maps;
    cluster.kill(third);
    await cluster.until(cluster.mark(first, 1));
    cluster.runtime.advance(1_000);
    cluster.kill(first, second);
    Object.assign(second.maps, { map, vote });
    await cluster.start(second);
    await cluster.start(third);
    expect(markAt(cluster.leader())).toBe(1);
    expectOneChain(cluster);
  });

  test("a leader whose disk is full leaves the map to another one", async () => {
    const cluster = await MembersCluster.of(3);
    const [first] = cluster.members;
    first.maps.saveVote = () => Promise.reject(new QdfsError("STORAGE_FULL", "the disk is full"));
    expect(await codeFrom(cluster.until(cluster.mark(first, 1)))).toBe("SUPERSEDED");
    cluster.leader(first);
    cluster.runtime.advance(10);
    await cluster.until(cluster.mark(first, 2));
    expectOneChain(cluster);
  });

  test("a sole voter that died while others began to vote does not go on alone", async () => {
    const cluster = await MembersCluster.of(2);
    const [first, second] = cluster.members;
    const third = cluster.addMember();
    await cluster.start(third, { join: ["s1:1"] });
    cluster.runtime.advanceUntil(() => second.maps.vote.accepted?.voters.length === 2, 2_000);
    cluster.kill(first);
    const both = second.maps.vote.accepted;
    expect(first.maps.map.version).toBe(both.version - 1);
    expect((await cluster.start(first)).leads).toBe(false);
    expect(continues(cluster.leader().superNode.map, both)).toBe(true);
    expectOneChain(cluster);
  });

  test("of two members, the voter goes on without the other, and starts again without an election", async () => {
    const cluster = await MembersCluster.of(2);
    const [first, second] = cluster.members;
    cluster.kill(first);
    cluster.runtime.advance(5_000);
    expect((await statusAt(cluster, second)).shown).toBe("1v down, 2; 0 may fail");
    expect((await cluster.start(first)).leads).toBe(true);
    cluster.runtime.advance(600);
    await cluster.until(cluster.mark(second, 1));
    cluster.kill(second);
    await cluster.until(cluster.mark(first, 2));
    expectOneChain(cluster);
  });

  test("events outlive the leader, and flags for retention count at a start only", async () => {
    const cluster = await MembersCluster.of(3);
    const [first, second, third] = cluster.members;
    for (const [member, keepVersions] of [
      [second, 5],
      [third, 7],
    ] as const) {
      cluster.kill(member);
      await cluster.start(member, { retention: { keepVersions } });
      cluster.runtime.advance(1_500);
      expect(policyAt(first).keepVersions).toBe(keepVersions);
    }
    const all = { after: 0, sinceMs: 0, limit: 0 };
    const before = first.events.find(all);
    cluster.kill(first);
    const next = cluster.leader();
    cluster.runtime.advance(1_500);
    const { events } = await cluster.until(cluster.at(second).events(all));
    expect([events.slice(0, before.length), events[before.length].kind]).toEqual([before, "supernode-leads"]);
    expect([second.events.find(all), third.events.find(all), policyAt(next).keepVersions]).toEqual([events, events, 7]);
  });

  test.each([1, 3])("one of %d members warns of --keep-free only while automatic purging is off", async (count) => {
    const cluster = await MembersCluster.of(count);
    const member = cluster.members.at(-1);
    for (const autoPurge of [undefined, true, undefined]) {
      cluster.kill(member);
      await cluster.start(member, { retention: { keepFreePercent: 30, autoPurge } });
      cluster.runtime.advance(1_500);
      expect(cluster.runtime.lines.filter((line) => line.includes("--keep-free has no effect"))).toHaveLength(1);
    }
  });
});

describe("removing", () => {
  test("a member that is removed ends, and stays refused", async () => {
    const cluster = await MembersCluster.of(3);
    const [first, second, third] = cluster.members;
    expect(await remove(cluster, second, 3, true)).toMatchObject({ remaining: [{ number: 1 }, { number: 2 }], voters: [1] });
    expect(cluster.voters).toBe("1,2,3");
    await remove(cluster, second, 3);
    expect([cluster.voters, namesAt(second)]).toEqual(["1", [1, 2]]);
    for (const again of [false, true]) {
      if (again) await cluster.start(third);
      cluster.runtime.advance(2_000);
      expect(third.ended?.message ?? "it goes on").toStartWith("sn-3 was removed");
    }
    expect(await refusal(remove(cluster, first, 3))).toBe(
      "NOT_FOUND: there is no SuperNode sn-3; this cluster has sn-1 and sn-2",
    );
    expectOneChain(cluster);
  });

  test("the leader can be removed again and again, but not the last one", async () => {
    const cluster = await MembersCluster.of(4);
    for (let left = 3; left >= 1; left--) {
      const old = cluster.leader();
      const { remaining } = await remove(cluster, old, old.superNode.map.leader.number);
      cluster.leader(old);
      cluster.runtime.advance(1_500);
      expect([remaining.length, old.ended?.code]).toEqual([left, "SUPERSEDED"]);
      const events = cluster.leader().events.find({ after: 0, sinceMs: 0, limit: 0 });
      expect(events.filter(({ kind }) => kind === "supernode-removed")).toHaveLength(4 - left);
      expect(cluster.runtime.lines.join()).not.toContain("will be tried again");
      expect(old.ended?.message).toContain("was removed");
      expect(await refusal(cluster.start(old))).toContain("was removed");
    }
    const last = cluster.leader();
    expect(await refusal(remove(cluster, last, namesAt(last)[0]))).toContain("is the last SuperNode");
    cluster.kill(last);
    expect((await cluster.start(last)).leads).toBe(true);
    expectOneChain(cluster);
  });

  test("a member can be removed in favour of one that has joined a moment ago", async () => {
    const cluster = await MembersCluster.of(3);
    await cluster.start(cluster.addMember(), { join: ["s1:1"] });
    expect(await remove(cluster, cluster.leader(), 3)).toMatchObject({ voters: [1, 2, 4] });
    expectOneChain(cluster);
  });

  test("a member that is down can be removed, but not in favour of one that is down", async () => {
    const cluster = await MembersCluster.of(2);
    const [first, second] = cluster.members;
    cluster.kill(second);
    cluster.runtime.advance(2_000);
    expect(await refusal(remove(cluster, first, 1))).toStartWith("WRONG_STATE: without sn-1, the cluster needs sn-2");
    await remove(cluster, first, 2);
    expect(first.superNode.map.supernodes).toEqual(["s1:1"]);
  });

  test("a member that only lists takes the vote of one that is down", async () => {
    const cluster = await MembersCluster.of(4);
    cluster.kill(cluster.members[1]);
    cluster.runtime.advance(3_000);
    expect((await statusAt(cluster, cluster.members[0])).shown).toBe("1L, 2 down, 3v, 4v; 1 may fail");
  });
});

describe("a lost majority", () => {
  test("one that has stood by does not count the time under the leader as the silence of another", async () => {
    const cluster = await MembersCluster.of(3);
    const [first, second, third] = cluster.members;
    cluster.runtime.advance(30_000);
    cluster.kill(first, second);
    cluster.runtime.advance(4_000);
    const { supernodes } = await statusAt(cluster, third);
    expect(supernodes.map(({ silentMs }) => silentMs >= 4_000 && silentMs < 6_000)).toEqual([true, true, false]);
  });

  test("one member goes on with the newest map of the DataNodes, and the others are refused for ever", async () => {
    const cluster = await MembersCluster.of(3);
    const [first, second, third] = cluster.members;
    cluster.kill(third);
    expect(await refusal(cluster.start(third, { withoutOthers: true }))).toContain("is still running at s1:1");
    await cluster.until(cluster.mark(first, 1));
    cluster.runtime.advance(1_000);
    const before = first.superNode.map;
    cluster.kill(first, second);
    expect(await codeFrom(cluster.start(third, { withoutOthers: true }))).toBeUndefined();
    const { map, leads, name } = third.superNode;
    expect([leads, name, map.policy.keepForMs, map.supernodes]).toEqual([true, "sn-3", 1, ["s3:1"]]);
    expect(cluster.runtime.lines.join("\n")).toContain("s3: this SuperNode continues without sn-1 and sn-2");
    expect(map.partitions[0].number).toBeGreaterThan(before.partitions[0].number + 100);
    await cluster.until(cluster.mark(third, 2));
    cluster.runtime.advance(1_000);
    await cluster.start(first);
    await cluster.start(second);
    cluster.runtime.advance(3_000);
    expect([first.ended?.code, second.ended?.code, cluster.leaders]).toEqual(["SUPERSEDED", "SUPERSEDED", [third]]);
    expect(await refusal(cluster.start(first, { withoutOthers: true }))).toContain("sn-1 was removed");
    for (const host of ["s1", "s2"]) await cluster.start(cluster.addMember(host), { join: ["s3:1"] });
    expectOneChain(cluster);
    expect(cluster.voters).toBe("3,20,21");
  });

  test("a recovery leaves one member, and an earlier one ends", async () => {
    const cluster = await MembersCluster.of(3);
    const [, second] = cluster.members;
    cluster.kill(...cluster.members);
    const { map } = await cluster.start(cluster.addMember(), { recoverFrom: ["dn-1:1"] });
    expect([map.generation, map.members, map.supernodes]).toEqual([2, [], ["s4:1"]]);
    cluster.runtime.advance(1_000);
    await cluster.start(second);
    cluster.runtime.advance(2_000);
    expect(second.ended?.code).toBe("SUPERSEDED");
    expect((await cluster.start(cluster.addMember(), { join: ["s4:1"] })).name).toBe("sn-4");
  });
});

describe("a leader that sends heartbeats but accepts no calls", () => {
  test.each(LONG ? [1, 2, 3] : [1])("is replaced once (seed %d)", async (seed: number) => {
    const cluster = await MembersCluster.of(3, seed);
    const blocked = cluster.leader();
    blocked.listener.close();
    const next = cluster.leader(blocked);
    await cluster.until(cluster.mark(next, 7));
    expect(cluster.runtime.advanceUntil(() => !next.superNode.leads, 30_000)).toBe(false);
    expect(cluster.leaders.map(({ host }) => host)).toEqual([next.host]);
    expectOneChain(cluster);
  });

  test.if(LONG)("keeps leading if the others have no majority without it", async () => {
    const cluster = await MembersCluster.of(3);
    const blocked = cluster.leader();
    cluster.kill(cluster.members.find((member) => member !== blocked));
    blocked.listener.close();
    expect(cluster.runtime.advanceUntil(() => !blocked.superNode.leads, 30_000)).toBe(false);
  });
});
