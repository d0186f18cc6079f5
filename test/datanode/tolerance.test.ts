/**
 * Every default layout survives as many failed disks and machines as it reports, and not one more. The cluster is simulated, and
 * its one SuperNode never fails. test/e2e/machines/tolerance.test.ts takes real disks away, together with their SuperNodes.
 */
import { afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Client } from "../../src/client/client.ts";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { isOperatingFailure } from "../../src/core/base/errors.ts";
import { ACCESS_KEYS, bucketName, policyName, USERS } from "../../src/core/base/register-name.ts";
import { planProtection } from "../../src/core/cluster/capacity/protection.ts";
import { partitionOf } from "../../src/core/cluster/map/map.ts";
import { statusHeadline } from "../../src/core/doctor/headline.ts";
import { statusTolerance } from "../../src/core/register/tolerance.ts";
import { Health } from "../../src/frontends/s3/health.ts";
import { LONG } from "../support/long.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const PARTITIONS = 8;
/** Inline, a chunk that is too small for a wide code, and coded chunks. */
const SIZES = [10, 1_000, 1_500, 9_000];
/** What an S3 request reads besides its object. The content is no valid settings, so the bucket has no files. */
const SETTINGS = [USERS, ACCESS_KEYS, bucketName("/other"), policyName("/other")];
/** Long enough for the SuperNode and the DataNodes to notice a failure. */
const NOTICE_MS = 8_000;

let cluster: MemoryCluster;
let client: Client;
let superNodes: number;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

const bytesOf = (sizeBytes: number) => Uint8Array.from({ length: sizeBytes }, (_, at) => (at * 7 + (at >> 8)) % 251);

async function start(machineCount: number, disksEach: number): Promise<void> {
  const machines = Array.from({ length: machineCount * disksEach }, (_, at) => `m${at % machineCount}`);
  const plan = planProtection(machines.map((hostId) => ({ hostId })));
  superNodes = plan.superNodes;
  cluster = new MemoryCluster({ ...plan.quorum, nodes: machines.length, machines, partitions: PARTITIONS, isOpen: true });
  const [code] = plan.codes;
  if (code) await cluster.until(cluster.superNode.setStorage({ ...code, directShards: true, dropCopiesAfterMs: 0 }));
  cluster.runtime.advance(2_000);
  client = await cluster.client("client", 2_000);
}

/** One file in each partition, with its size. */
function filesIn(directory: string): ReadonlyMap<string, number> {
  const names = Array.from({ length: 200 }, (_, at) => `${directory}/${at}`);
  const distinct = new Map(names.map((name) => [partitionOf(cluster.map, name), name]));
  expect(distinct.size).toBe(PARTITIONS);
  return new Map([...distinct.values()].map((name, at) => [name, SIZES[at % SIZES.length]]));
}

async function allSucceed(requests: readonly Promise<unknown>[]): Promise<boolean> {
  const failures = (await cluster.until(Promise.allSettled(requests))).filter(({ status }) => status === "rejected");
  expect(failures.filter(({ reason }) => !isOperatingFailure(reason))).toEqual([]);
  return failures.length === 0;
}

const writes = (files: ReadonlyMap<string, number>) =>
  allSucceed([...files].map(([name, size]) => client.put(name, bytesOf(size))));

function reads(files: ReadonlyMap<string, number>): Promise<boolean> {
  const read = async ([name, size]) => expect((await client.read(name)).bytes).toEqual(bytesOf(size));
  const list = async () => expect(await Array.fromAsync(client.list("/b"))).toHaveLength(PARTITIONS);
  return allSucceed([...[...files].map(read), list()]);
}

async function reports() {
  const status = await cluster.until(client.status({ eventual: true, partitions: true }));
  // The figures count the SuperNodes that the layout would run, each on another disk.
  const members = Array.from({ length: superNodes }, (_, at) => ({ number: at + 1, address: `s${at}:1` }));
  const health = new Health(client, cluster.runtime.clock, false);
  const passes = async (route: string) =>
    (await cluster.until(health.answer("GET", `/minio/health/${route}`, undefined))).status === 200;
  return {
    tolerance: statusTolerance({ ...cluster.map, members }, status),
    claims: {
      available: status.state !== "unavailable",
      headline: statusHeadline(cluster.map, status).sentence.startsWith("All files can be read and written"),
      readCheck: await passes("cluster/read"),
      writeCheck: await passes("cluster"),
    },
  };
}

/** The DataNodes of each disk or machine, in the order that hits one partition hardest. */
function worstOrder(unit: "disks" | "machines"): readonly (readonly number[])[] {
  const units = [...Map.groupBy(cluster.map.nodes, (node) => (unit === "disks" ? node.number : node.hostId)).values()];
  const replicas = cluster.map.partitions[partitionOf(cluster.map, USERS)].sets[0].nodes;
  const held = (nodes: readonly number[]) => nodes.filter((node) => replicas.includes(node)).length;
  return units.map((nodes) => nodes.map(({ number }) => number)).sort((a, b) => held(b) - held(a));
}

/** The machines, and the disks of each. */
const USUAL = [
  [1, 4],
  [3, 2],
];
const FURTHER = [...[2, 3, 5, 6, 7, 8, 9, 12, 16].map((disks) => [1, disks]), [2, 2], [3, 1], [3, 4], [4, 1], [4, 2], [5, 1]];

describe.each(LONG ? [...USUAL, ...FURTHER] : USUAL)("on %d machines with %d disks each", (machines, disks) => {
  test.each(machines > 1 ? ["disks", "machines"] : ["disks"])("as many %s may fail as reported, and no more", async (unit) => {
    await start(machines, disks);
    const stored = new Map([...filesIn("/b"), ...SETTINGS.map((name) => [name, 10] as const)]);
    await cluster.until(Promise.all([...stored].map(([name, size]) => client.put(name, bytesOf(size)))));
    cluster.runtime.advance(NOTICE_MS);
    const promised = (await reports()).tolerance[unit];
    const order = worstOrder(unit);
    for (let failed = 1; failed <= promised.reads + 1; failed++) {
      for (const node of order[failed - 1]) cluster.crash(node);
      cluster.runtime.advance(NOTICE_MS);
      const [canRead, canWrite] = [failed <= promised.reads, failed <= promised.writes];
      const { tolerance, claims } = await reports();
      expect({ failed, canWrite: await writes(filesIn(`/new-${failed}`)), canRead: await reads(stored) }).toEqual({
        failed,
        canWrite,
        canRead,
      });
      expect(claims).toEqual({ available: canWrite, headline: canWrite, readCheck: canRead, writeCheck: canWrite });
      expect(tolerance[unit]).toMatchObject({ reads: promised.reads - failed, writes: Math.max(-1, promised.writes - failed) });
    }
  });

  test("a write that has just been acknowledged survives as many lost disks as reported, and no more", async () => {
    await start(machines, disks);
    const { loss } = (await reports()).tolerance.disks;
    const { nodes, w } = cluster.map.partitions[partitionOf(cluster.map, "/f")].sets[0];
    for (const node of nodes.slice(w)) cluster.crash(node);
    await cluster.until(client.put("/f", bytesOf(10)));
    cluster.runtime.advance(1_000);
    const holders = cluster.map.nodes.filter(({ number }) => cluster.disk(number).store.usage().files > 0);
    expect(holders).toHaveLength(loss + 1);
    for (const { number } of holders.slice(0, loss)) cluster.crash(number);
    for (const node of nodes.slice(w)) cluster.restart(node);
    cluster.runtime.advance(NOTICE_MS);
    expect((await cluster.until(client.read("/f"))).bytes).toEqual(bytesOf(10));
  });
});
