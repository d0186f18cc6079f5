import { beforeAll, expect, test } from "bun:test";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { withNewIncarnation } from "../../src/supernode/membership/incarnations.ts";
import { ANYONE } from "../client/fakes.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

test("when a copy of the SuperNode wins half of the DataNodes and ends, the alarm leads to a recovery (P36)", async () => {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 4 });
  const client = await cluster.client();
  await cluster.until(client.put("/before", Buffer.from("a")));
  const alarms = async () => {
    cluster.runtime.advance(10_000);
    return (await cluster.until(cluster.superNode.status({ eventual: true }))).alarms;
  };
  expect(await alarms()).toEqual([]);

  // The copy ends before it has issued a map.
  const { clusterId, generation, lives } = withNewIncarnation(cluster.map, "c".repeat(16));
  const request = { clusterId, generation, lives, life: lives.at(-1).id, supernode: "copy:1" };
  for (const number of [1, 2]) await cluster.until(cluster.member(number).node.follow(request, ANYONE));
  const raised = (await alarms()).join("\n");
  for (const name of ["dn-1", "dn-2"]) expect(raised).toMatch(new RegExp(`${name}.*follows another SuperNode.*--recover-from`));

  cluster.recoverSuperNode();
  expect(await alarms()).toEqual([]);
  await cluster.until(client.put("/after", Buffer.from("b")));
  expect(await cluster.until(Array.fromAsync(client.list("/"), ({ path }) => path))).toEqual(["/after", "/before"]);
});
