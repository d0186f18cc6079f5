/** Replicas whose commits take seconds are waited for. Dead replicas, and a hung disk that is not needed, are not. */
import { beforeAll, expect, test } from "bun:test";
import type { Client } from "../../src/client/client.ts";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { QUORUM_TIMEOUT_MS, UNAVAILABLE_TIMEOUT_MS } from "../../src/core/limits.ts";
import { codeFrom } from "../support/refusal.ts";
import { MemoryCluster } from "./memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

const SMALL = new Uint8Array(10).fill(1);
const LARGE = new Uint8Array(3_000).fill(2);
const PATHS = ["/a", "/b", "/c", "/d"];

/** A cluster with the file /large, in which each commit of these DataNodes then takes between half and all of `commitMs`. */
async function slowCluster(numbers: readonly number[], commitMs: number) {
  const cluster = new MemoryCluster(undefined, 1, "comparing");
  const { timers, random, clock } = cluster.runtime;
  const client = await cluster.client();
  await cluster.until(Promise.all([client.put("/large", LARGE), ...PATHS.map((path) => client.put(path, SMALL))]));
  cluster.runtime.advance(500);
  for (const { store } of numbers.map((number) => cluster.disk(number))) {
    const commit = store.commit.bind(store);
    store.commit = (writes) => sleep(timers, (commitMs * (1 + random.unit())) / 2).then(() => commit(writes));
  }
  const beganMs = clock.monotonicMs();
  return { cluster, client, elapsedMs: () => clock.monotonicMs() - beganMs };
}

test("puts, copies and reads succeed while commits take up to four seconds", async () => {
  const { cluster, client } = await slowCluster([1, 2, 3], 4_000);
  const use = async (path: string): Promise<void> => {
    expect((await client.put(path, SMALL)).version).toBe(2);
    expect([...(await client.read(path)).bytes]).toEqual([...SMALL]);
    await client.copy("/large", `${path}.copy`);
    expect((await client.read(`${path}.copy`)).bytes.length).toBe(LARGE.length);
  };
  await cluster.until(Promise.all(PATHS.map(use)));
  expect(cluster.fatal).toEqual([]);
});

test("one hung disk does not hold up copies, or writers that compete for a file", async () => {
  const { cluster, client, elapsedMs } = await slowCluster([3], 3_600_000);
  const other = await cluster.client("other");
  cluster.network.setCut("other", "dn-1:1", true);
  const writes = PATHS.flatMap((path) => [
    client.put(path, SMALL),
    other.put(path, SMALL),
    client.copy("/large", `${path}.copy`),
  ]);
  await cluster.until(Promise.all(writes));
  expect(elapsedMs()).toBeLessThan(4 * QUORUM_TIMEOUT_MS);
});

test("slow replicas that die get no extra time", async () => {
  const { cluster, client, elapsedMs } = await slowCluster([1, 2, 3], 4_000);
  const put = codeFrom(client.put("/a", SMALL));
  cluster.runtime.advance(200);
  for (const dead of ["dn-2:1", "dn-3:1"]) for (const other of ["client", "dn-1:1"]) cluster.network.setCut(dead, other, true);
  expect(await cluster.until(Promise.all([put, codeFrom(client.read("/b"))]))).toEqual(["OUTCOME_UNKNOWN", "QUORUM_UNAVAILABLE"]);
  expect(elapsedMs()).toBeLessThan(UNAVAILABLE_TIMEOUT_MS + 2 * QUORUM_TIMEOUT_MS + 200);
});

test("after a slow transfer, requests outlast seconds of silence from all replicas", async () => {
  const { cluster, client } = await slowCluster([], 0);
  for (const number of [1, 2, 3]) cluster.disk(number).slowness = 3_000;
  await cluster.until(client.put("/slow", new Uint8Array(12_000).fill(3)));
  const silence = (isSilent: boolean): void => {
    for (const number of [1, 2, 3]) {
      cluster.disk(number).slowness = 1;
      cluster.network.setCut("client", `dn-${number}:1`, isSilent);
    }
  };
  silence(true);
  const outcomes = Promise.all([codeFrom(client.put("/new", LARGE)), codeFrom(client.read("/a"))]);
  cluster.runtime.advance(7_000);
  silence(false);
  expect(await cluster.until(outcomes)).toEqual([undefined, undefined]);
});

test("after a slow transfer, a quorum that refuses connections is reported as soon as ever", async () => {
  const requests: readonly ((client: Client) => Promise<unknown>)[] = [
    (client) => client.put("/new", new Uint8Array(12_000).fill(4)),
    (client) => client.put("/a", SMALL),
    (client) => client.read("/a"),
  ];
  for (const request of requests) {
    const { cluster, client, elapsedMs } = await slowCluster([], 0);
    for (const number of [1, 2, 3]) cluster.disk(number).slowness = 3_000;
    await cluster.until(client.put("/slow", new Uint8Array(12_000).fill(3)));
    cluster.disk(1).slowness = 1;
    for (const number of [2, 3]) cluster.crash(number);
    const crashedMs = elapsedMs();
    expect(await cluster.until(codeFrom(request(client)))).toMatch(/QUORUM_UNAVAILABLE|OUTCOME_UNKNOWN/);
    expect(elapsedMs() - crashedMs).toBeLessThan(UNAVAILABLE_TIMEOUT_MS + 2 * QUORUM_TIMEOUT_MS);
  }
});
