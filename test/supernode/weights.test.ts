/** Who sets the weights in the map, and when. */
import { expect, test } from "bun:test";
import { setWeights } from "../../src/cli/administration/set-weights.ts";
import { weightOfSize } from "../../src/core/cluster/capacity/weights.ts";
import { heartbeat, refusal, ScriptedCluster } from "./scripted-cluster.ts";

const GIB = 2 ** 30;
const weights = (cluster) => cluster.superNode.map.nodes.map(({ weight }) => weight);

function report(cluster, sizesGib) {
  const beats = sizesGib.map((size, at) => cluster.superNode.heartbeat(heartbeat(at + 1, { capacityBytes: size * GIB })));
  return cluster.until(Promise.all(beats));
}

test("weights change only on request, survive restarts, and follow the size of a DataNode that joins later", async () => {
  const cluster = await ScriptedCluster.of(3);
  const set = (bySize, dryRun) => cluster.until(cluster.superNode.setWeights({ bySize, dryRun }));
  expect(await refusal(set(true, false))).toContain("size is unknown: dn-1, dn-2 and dn-3 do not answer");
  await report(cluster, [100, 200, 300]);
  const bySize = [100, 200, 300].map((size) => weightOfSize(size * GIB));
  const before = cluster.superNode.map;
  expect((await set(true, true)).nodes.map(({ weight }) => weight)).toEqual(bySize);
  expect(cluster.superNode.map).toBe(before);
  expect(weights(cluster)).toEqual([1, 1, 1]);

  expect(await set(true, false)).toMatchObject({ limiting: 1, partitions: 0 });
  expect(weights(cluster)).toEqual(bySize);
  cluster.restart();
  await cluster.join(cluster.node(1), { weight: 7, capacityBytes: 900 * GIB });
  await cluster.join(cluster.addNode(), { capacityBytes: 400 * GIB });
  expect(weights(cluster)).toEqual([...bySize, weightOfSize(400 * GIB)]);

  await report(cluster, [100, 200, 300, 400]);
  await set(false, false);
  await cluster.join(cluster.node(1), { weight: 7 });
  expect(weights(cluster)).toEqual([7, 1, 1, 1]);
});

test("`qdfs weights size` plans again if a disk joins after its plan, and has not reported its size yet", async () => {
  const cluster = await ScriptedCluster.of(3);
  await report(cluster, [100, 200, 300]);
  const dryRuns = [];
  const client = {
    refreshMap: async () => cluster.superNode.map,
    map: cluster.superNode.map,
    status: (request) => cluster.until(cluster.superNode.status(request)),
    async setWeights(request) {
      dryRuns.push(request.dryRun);
      if (dryRuns.length === 2) await cluster.join(cluster.addNode());
      if (dryRuns.length === 3) await report(cluster, [100, 200, 300, 300]);
      return await cluster.until(cluster.superNode.setWeights(request));
    },
  };
  const { nodes } = await setWeights(client, { warning() {} }, { bySize: true, dryRun: false }, { onlyWarn: false });
  expect(dryRuns).toEqual([true, false, true, false]);
  expect([cluster.superNode.map.weightsBySize, nodes.length]).toEqual([true, 4]);
  expect(weights(cluster)).toEqual(nodes.map(({ weight }) => weight));
});
