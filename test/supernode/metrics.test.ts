import { expect, test } from "bun:test";
import { MembersCluster } from "./members-cluster.ts";

test("only the leader reports on the cluster, and says how many more SuperNodes may fail", async () => {
  const cluster = await MembersCluster.of(3);
  const first = cluster.leader();
  expect(first.superNode.metrics()).toContain("\nqdfs_supernode_failures_tolerated 1\n");
  const standby = cluster.members.find((member) => member !== first).superNode.metrics();
  expect(standby).toContain("\nqdfs_supernode_leads 0\n");
  expect(standby).not.toContain("qdfs_node_up");
  expect(standby).toContain('qdfs_worker_state{worker="catalogue-sweep"');
  expect(standby).not.toContain('worker="rebalancer"');
  cluster.kill(first);
  const metrics = cluster.leader(first).superNode.metrics();
  expect(metrics).toContain('qdfs_worker_state{worker="rebalancer"');
  for (const line of ["leads 1", "failures_tolerated 0", 'up{supernode="sn-1"} 0'])
    expect(metrics).toContain(`\nqdfs_supernode_${line}\n`);
});
