import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { hasMajorityWithout, type IsEnough } from "../../../src/client/files/answering.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { withHealth } from "../../../src/core/cluster/health/health.ts";
import { firstAssignment } from "../../../src/core/cluster/map/placement.ts";
import { Health } from "../../../src/frontends/s3/health.ts";

const clock = { monotonicMs: () => 0, wallMs: () => 0 };

function healthWith(sets: readonly object[], answering: readonly number[], asked = () => {}, said = {}): Health {
  const health = new Map(answering.map((node) => [node, { full: false, unreached: [], lacksShards: false, ...said[node] }]));
  const nodes = answering.map((number) => ({ number }));
  const map = withHealth({ nodes, partitions: sets.length === 0 ? [] : [{ sets }] }, health);
  const untilAnswering = async (isEnough: IsEnough) => {
    asked();
    return isEnough(map, new Set(answering));
  };
  return new Health({ untilAnswering, hasSuperNode: async () => true }, clock, false);
}

const majority = { nodes: [1, 2, 3], w: 2, r: 2 };

test.each([
  ["a majority answers", [majority], [1, 3], [200, 200, 200]],
  ["a minority answers", [majority], [2, 4], [200, 503, 503]],
  ["nobody answers", [majority], [], [503, 503, 503]],
  ["writes need all replicas", [{ ...majority, w: 3, r: 1 }], [1, 2], [200, 503, 200]],
  ["only the old replicas of a move answer", [majority, { ...majority, nodes: [1, 4, 5] }], [1, 2, 3], [200, 503, 503]],
  ["the cluster waits for its DataNodes", [], [1], [200, 503, 503]],
])("ready, cluster and cluster/read are true when %s", async (_, sets, answering, statuses) => {
  const health = healthWith(sets, answering);
  const answers = ["live", "ready", "cluster", "cluster/read"].map((route) =>
    health.answer("GET", `/minio/health/${route}`, undefined),
  );
  expect((await Promise.all(answers)).map((answer) => answer?.status)).toEqual([200, ...statuses]);
});

test.each([
  ["one disk is full", { 1: { full: true } }, [200, 200]],
  ["two disks are full", { 1: { full: true }, 2: { full: true } }, [503, 200]],
  ["one DataNode is cut off", { 1: { unreached: [2, 3] }, 2: { unreached: [1] }, 3: { unreached: [1] } }, [200, 200]],
  ["no DataNode reaches another", { 1: { unreached: [2, 3] }, 2: { unreached: [1, 3] }, 3: { unreached: [1, 2] } }, [503, 200]],
  ["a chunk has too few shards", { 2: { lacksShards: true } }, [503, 503]],
  ["a chunk has too few shards without a fourth one", { 2: { lacksShards: true, outOfReach: [4] } }, [503, 503]],
  ["one has counted the shards before another had started", { 2: { lacksShards: true, outOfReach: [3, 4] } }, [200, 200]],
  [
    "one lacks shards, and has long not reached another",
    { 2: { lacksShards: true, outOfReach: [3], unreached: [3] } },
    [503, 503],
  ],
])("cluster and cluster/read are true when all DataNodes answer, but %s", async (_, said, statuses) => {
  const health = healthWith([majority], [1, 2, 3], undefined, said);
  const answers = ["cluster", "cluster/read"].map((route) => health.answer("GET", `/minio/health/${route}`, undefined));
  expect((await Promise.all(answers)).map((answer) => answer?.status)).toEqual(statuses);
});

test.each([
  ["all DataNodes answer", [1, 2, 3], 200, [1, 2, 3]],
  ["only its own DataNode is down", [2, 3], 200, [2, 3]],
  ["another machine is down", [1, 2], 412, [1, 2]],
  ["only the SuperNode of another machine is down", [1, 2, 3], 412, [1, 3]],
])("a machine says whether it may stop for maintenance when %s", async (_, answering, status, superNodes) => {
  const nodes = [1, 2, 3].map((number) => ({ number, grpc: `node${number}:7101` }));
  const map = withHealth({ nodes, partitions: [{ sets: [majority] }] }, new Map());
  const members = [1, 2, 3].map((number) => ({ number, address: `node${number}:7000` }));
  const server = (address) => ({
    getMap: async () =>
      superNodes.includes(Number(address[4])) ? { map } : Promise.reject(new QdfsError("CLUSTER_UNREACHABLE", "down")),
  });
  const ports = { holder: { map: { members, voters: [{ numbers: [1, 2, 3] }] }, server }, runtime: new FakeRuntime() };
  const probes = {
    untilAnswering: async (isEnough) => isEnough(map, new Set(answering)),
    hasMajorityWithout: (host) => hasMajorityWithout(ports, host),
  };
  const health = new Health(probes, clock, false, "node1");
  const answers = ["", "?maintenance=true"].map((query) => health.answer("GET", `/minio/health/cluster${query}`, undefined));
  expect((await Promise.all(answers)).map((answer) => answer?.status)).toEqual([200, status]);
});

test.each([
  ["two disks of different machines are dead", 3, [2, 4, 5, 6], 200],
  ["a machine and a disk are dead", 3, [4, 5, 6], 200],
  ["the gateway's machine is cut off", 3, [1, 2], 503],
  ["two machines of five are cut off", 5, [1, 2, 3, 4], 503],
])("the check for load balancers says whether a gateway is still useful when %s", async (_, machines, answering, status) => {
  const nodes = Array.from({ length: 2 * machines }, (_, at) => ({ number: at + 1, zone: "", weight: 1, hostId: `m${at >> 1}` }));
  const map = { nodes, partitions: firstAssignment(nodes, { n: 3, w: 2, r: 2 }, 64) };
  const health = new Health({ untilAnswering: async (isEnough) => isEnough(map, new Set(answering)) }, clock, false);
  const answers = ["", "?partial=true"].map((query) => health.answer("GET", `/minio/health/cluster/read${query}`, undefined));
  expect((await Promise.all(answers)).map((answer) => answer?.status)).toEqual([503, status]);
});

test("many checks at once ask the DataNodes once", async () => {
  let times = 0;
  const health = healthWith([majority], [1, 2], () => times++);
  await Promise.all([1, 2, 3].map(() => health.answer("GET", "/minio/health/cluster", undefined)));
  expect(times).toBe(1);
});

test("S3 clients can use a bucket called minio", () => {
  const health = healthWith([majority], [1, 2]);
  expect(health.answer("GET", "/minio/health/live", "AWS4-HMAC-SHA256 Credential=…")).toBeUndefined();
  expect(health.answer("GET", "/minio/health/live?X-Amz-Signature=1", undefined)).toBeUndefined();
  expect(health.answer("PUT", "/minio/health/live", undefined)).toBeUndefined();
});

test.each([
  [true, true, [200, 200]],
  [true, false, [503, 503]],
  [false, false, [200, 503]],
])(
  "the check of reads needs a SuperNode, and so does that of a single machine (single: %p, one answers: %p)",
  async (isSingle, answers, statuses) => {
    const health = new Health({ untilAnswering: async () => true, hasSuperNode: async () => answers }, clock, isSingle);
    const replies = ["cluster", "cluster/read"].map((route) => health.answer("GET", `/minio/health/${route}`, undefined));
    expect((await Promise.all(replies)).map((reply) => reply?.status)).toEqual(statuses);
  },
);

test("a machine may not stop if large files would have too few shards without it", async () => {
  const nodes = [1, 2, 3, 4, 5].map((number) => ({ number, grpc: `node${number}:7101` }));
  const partitions = [{ sets: [{ nodes: [1, 2, 3, 4, 5], w: 3, r: 3 }] }];
  const map = withHealth({ nodes, partitions, storage: { k: 2, m: 1, holders: [1, 2, 3] } }, new Map());
  const statusOf = async (machine: string) => {
    const probes = {
      untilAnswering: async (isEnough) => isEnough(map, new Set([1, 3, 4, 5])),
      hasMajorityWithout: async () => true,
    };
    return (await new Health(probes, clock, false, machine).answer("GET", "/minio/health/cluster?maintenance=true", undefined))
      .status;
  };
  expect([await statusOf("node1"), await statusOf("node4")]).toEqual([412, 200]);
});
