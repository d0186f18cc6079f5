/** The sole voter is lost after the DataNodes have promised to follow its new incarnation, and before its first map (P32). */
import { expect, test } from "bun:test";
import { renumberedIncarnation } from "../../src/core/cluster/map/generation.ts";
import { gapIn } from "../../src/core/cluster/map/votes.ts";
import { SuperNodeFront } from "../../src/supernode/front.ts";
import { withNewIncarnation } from "../../src/supernode/membership/incarnations.ts";
import { withIncarnationAfter } from "../../src/supernode/recovery/interrupted-start.ts";
import { MembersCluster } from "./members-cluster.ts";
import { refusal } from "./scripted-cluster.ts";

async function afterPromisesTo(supernode: string) {
  const cluster = await MembersCluster.of(2);
  const [voter, standby] = cluster.members;
  const { map } = voter.superNode;
  const begun = withNewIncarnation(map, "interrupted");
  cluster.kill(voter, standby);
  const { clusterId, generation, lives } = begun;
  for (const { node } of cluster.dataNodes)
    await cluster.until(node.follow({ clusterId, generation, lives, life: "interrupted", supernode }));
  return { cluster, voter, standby, map, unheard: renumberedIncarnation(begun, false) };
}

test("the standby continues alone, above the numbers that the voter may have used", async () => {
  const { cluster, voter, standby, unheard } = await afterPromisesTo("s1:1");
  const { map } = await cluster.start(standby, { withoutOthers: true });
  expect(map.partitions[0].number).toBeGreaterThan(unheard.partitions[0].number);
  expect(map.nextNode).toBeGreaterThan(unheard.nextNode);
  cluster.runtime.advance(3_000);
  for (const { node } of cluster.dataNodes) expect((await cluster.until(node.getMap())).map.supernodes).toEqual(["s2:1"]);
  voter.maps.map = unheard;
  expect(await refusal(cluster.start(voter))).toContain("refused");
  expect([cluster.leaders, cluster.failures]).toEqual([[standby], []]);
});

test("a map that the voter has issued does not count as known", async () => {
  const { map } = await afterPromisesTo("s1:1");
  expect(gapIn(withIncarnationAfter(map, ["interrupted"], "next"), withNewIncarnation(map, "interrupted"))).toBe("older");
});

test("a promise to a SuperNode at another address still refuses the standby", async () => {
  const { cluster, standby } = await afterPromisesTo("copy:1");
  expect(await refusal(cluster.start(standby, { withoutOthers: true }))).toContain("a copy or an old backup");
});

test("a voter that is still starting is not given up", async () => {
  const { cluster, voter, standby } = await afterPromisesTo("s1:1");
  cluster.network.listen("s1:1", { control: new SuperNodeFront(cluster.runtime, { diskId: voter.diskId }).calls });
  expect(await refusal(cluster.start(standby, { withoutOthers: true }))).toContain("is still running at s1:1");
  expect(standby.maps.map.members).toHaveLength(2);
});

test("the standby does not report the voter as a copy of itself", async () => {
  const { cluster, standby } = await afterPromisesTo("s1:1");
  await cluster.start(standby);
  cluster.runtime.advance(5_000);
  const { alarms } = await cluster.until(cluster.at(standby).status({ eventual: true }));
  expect(alarms.join("\n")).not.toContain("follows another SuperNode");
});
