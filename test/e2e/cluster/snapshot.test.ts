/** All disks of a cluster are restored from a snapshot that was not taken at a single moment. */

import { expect, test } from "bun:test";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { ClusterStatus } from "../../../src/tools/local-cluster.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { putText, startCluster, textOf } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RegisterLoad } from "../register-load.ts";

useFewPartitions();

test.if(LONG)("a cluster whose disks were restored from a snapshot starts again, and says how old its data is", async () => {
  await using cluster = await startCluster();
  await putText(cluster, "/old", "kept");
  await using load = await RegisterLoad.begin([cluster.address]);
  const names = ["dn2", "super", "dn1", "dn3"];
  for (const name of names) {
    cpSync(join(cluster.dir, name), join(cluster.dir, `${name}-snapshot`), { recursive: true });
    await Bun.sleep(400); // meanwhile the other nodes keep writing
  }
  await load.end();
  await Promise.all([cluster.supernode, ...cluster.nodes].map((server) => server.stop()));
  for (const name of names) {
    rmSync(join(cluster.dir, name), { recursive: true });
    cpSync(join(cluster.dir, `${name}-snapshot`), join(cluster.dir, name), { recursive: true });
  }

  await cluster.supernode.start("--restored");
  for (const node of cluster.nodes) await node.start();
  await cluster.waitFor(({ state, rebalance }) => state === "ok" && rebalance === null, 180_000);
  expect(cluster.supernode.stderr()).toMatch(
    /all disks are back\. The data is as of \d{4}-.*the newest file of dn-2 was written/,
  );
  expect(await textOf(cluster, "/old")).toBe("kept");
  // From now on all clients get the same answer.
  await using after = await RegisterLoad.begin([cluster.address]);
  await after.moreWrites(20);
  await after.end();
  expect(after.wrong).toEqual([]);
  // Without the flag it restarts like any other cluster.
  await cluster.supernode.stop();
  await cluster.supernode.start();
  await cluster.waitFor(({ state }) => state === "ok");
});

test.if(LONG)(
  "a SuperNode from before a rebalance does not restore the cluster, and the advice brings back every file",
  async () => {
    await using cluster = await startCluster();
    const [directory, saved] = [join(cluster.dir, "super"), join(cluster.dir, "saved")];
    await cluster.supernode.stop();
    cpSync(directory, saved, { recursive: true });
    await cluster.supernode.start();
    await Promise.all([cluster.addNode(), cluster.addNode(), cluster.addNode()].map((node) => node.start()));
    const isSpread = ({ nodes, rebalance }: ClusterStatus) =>
      rebalance === null && nodes.every(({ partitions }) => partitions > 0);
    await cluster.waitFor(isSpread, 180_000);
    await putText(cluster, "/later", "kept");
    await Promise.all([cluster.supernode, ...cluster.nodes].map((server) => server.stop()));
    rmSync(directory, { recursive: true });
    cpSync(saved, directory, { recursive: true });

    await cluster.supernode.start("--restored");
    await expect(cluster.node(0).start()).rejects.toThrow("the directory of the SuperNode is too old");

    await cluster.supernode.stop();
    rmSync(directory, { recursive: true });
    await Promise.all(cluster.nodes.map((node) => node.start()));
    await cluster.supernode.start("--recover-from", cluster.node(0).ready.grpc);
    await cluster.waitFor(({ state }) => state === "ok");
    expect(await textOf(cluster, "/later")).toBe("kept");
  },
);
