/** A DataNode that has not heard of the map that others already use (P5). */
import { beforeAll, describe, expect, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { partitionOf } from "../../../src/core/cluster/map/map.ts";
import { mapCodec } from "../../../src/core/wire/codec.ts";
import { type Answer, type ClusterMap, type RequestBody, Want } from "../../../src/core/wire/generated/messages.ts";
import { MAP_WAIT_MS } from "../../../src/datanode/dispatcher.ts";
import { signed } from "../../../src/verify/sim/signed-maps.ts";
import { ANYONE } from "../../client/fakes.ts";
import { MemoryCluster } from "../memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

const PATH = "/f";

/** The next map of the cluster. In it, the configuration of PATH has the next number. */
function nextOf({ map }: MemoryCluster): { readonly map: ClusterMap; readonly number: number } {
  const partition = partitionOf(map, PATH);
  const number = (map.partitions[partition]?.number ?? 0) + 1;
  const partitions = map.partitions.map((configuration, at) => (at === partition ? { ...configuration, number } : configuration));
  return { map: signed({ ...map, version: map.version + 1, partitions }), number };
}

function ask(cluster: MemoryCluster, node: number, body: RequestBody, configuration: number) {
  const asked = new Promise<Omit<Answer, "id">>((resolve) => {
    cluster.member(node).node.request({ id: 1, configuration, ...body }, resolve, ANYONE);
  });
  return cluster.until(asked.then((answer) => ({ answer, atMs: cluster.runtime.clock.monotonicMs() })));
}

const READ: RequestBody = { read: { path: PATH, want: Want.HEAD, version: 0 } };

function cutOff(cluster: MemoryCluster, node: number): void {
  const { proc } = cluster.member(node);
  for (const place of ["super", ...cluster.members.map((member) => member.proc.endpoint)])
    if (place !== proc.endpoint) cluster.network.setCut(proc.endpoint, place, true);
}

describe("a request with a newer map", () => {
  test("is answered once that map has arrived from a peer", async () => {
    const cluster = new MemoryCluster();
    const { map, number } = nextOf(cluster);
    await cluster.until(cluster.member(2).node.adopt(map));
    const { answer } = await ask(cluster, 1, READ, number);
    expect(answer.failure).toBeFalsy();
    expect(answer.held).toBeDefined();
    expect((await cluster.member(1).node.getMap()).map.version).toBe(map.version);
  });

  test("is counted once", async () => {
    const cluster = new MemoryCluster();
    const { map, number } = nextOf(cluster);
    await cluster.until(cluster.member(2).node.adopt(map));
    const count = /^qdfs_requests_total\{kind="read"\} (\d+)$/m;
    const taken = (): number => Number(count.exec(cluster.member(1).node.metrics())?.[1]);
    const before = taken();
    expect(before).toBeGreaterThanOrEqual(0);
    await ask(cluster, 1, READ, number);
    expect(taken()).toBe(before + 1);
  });

  test("is refused if the map does not arrive for a while", async () => {
    const cluster = new MemoryCluster();
    const { number } = nextOf(cluster);
    cutOff(cluster, 1);
    const beganMs = cluster.runtime.clock.monotonicMs();
    const { answer, atMs } = await ask(cluster, 1, READ, number);
    expect(answer.failure?.code).toBe("CONFIGURATION_STALE");
    expect(atMs - beganMs).toBeCloseTo(MAP_WAIT_MS, 0);
  });
});

describe("a map that was handed over", () => {
  /** What a node answers that was handed the map and can ask no other node, and the version that it has then. */
  async function given(cluster: MemoryCluster, map: ClusterMap) {
    cutOff(cluster, 1);
    const { generation, version } = map;
    const { answer } = await ask(cluster, 1, { map: { generation, version, map: mapCodec.encode(map) } }, 0);
    return { answer, version: (await cluster.member(1).node.getMap()).map.version };
  }

  test("is adopted, even if no other node can be asked", async () => {
    const cluster = new MemoryCluster();
    const { map } = nextOf(cluster);
    const { answer, version } = await given(cluster, map);
    expect([answer.map?.version, version]).toEqual([map.version, map.version]);
  });

  test("is refused if the SuperNode has not signed it, or if it was changed since", async () => {
    const cluster = new MemoryCluster();
    const { version: before } = cluster.map;
    const { map } = nextOf(cluster);
    const supernodes = ["evil:1"];
    for (const forged of [
      { ...map, signature: null },
      { ...map, supernodes },
      { ...cluster.map, version: before + 1 },
    ]) {
      const { answer, version } = await given(cluster, forged);
      expect([answer.failure?.code, version]).toEqual(["BAD_REQUEST", before]);
    }
  });
});
