/** Replicas whose commits take seconds are waited for. Dead replicas, and a hung disk that is not needed, are not. */
import { beforeAll, expect, spyOn, test } from "bun:test";
import { MemoryBulkClient } from "../../src/adapters/transport/memory/bulk.ts";
import type { Client } from "../../src/client/client.ts";
import { MapHolder } from "../../src/client/cluster/map-holder.ts";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { QUORUM_TIMEOUT_MS, UNAVAILABLE_TIMEOUT_MS } from "../../src/core/limits.ts";
import { LONG } from "../support/long.ts";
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

test("after a slow transfer, requests outlast seconds of silence from replicas that still accept connections", async () => {
  const { cluster, client } = await slowCluster([], 0);
  for (const number of [1, 2, 3]) cluster.disk(number).slowness = 3_000;
  await cluster.until(client.put("/slow", new Uint8Array(12_000).fill(3)));
  const silence = (isSilent: boolean): void => {
    for (const number of [1, 2, 3]) {
      cluster.disk(number).slowness = 1;
      cluster.network[isSilent ? "hold" : "release"](`dn-${number}`);
    }
  };
  silence(true);
  const outcomes = Promise.all([codeFrom(client.put("/new", new Uint8Array(12_000).fill(4))), codeFrom(client.read("/a"))]);
  cluster.runtime.advance(7_000);
  expect(Bun.peek.status(outcomes)).toBe("pending");
  silence(false);
  expect(await cluster.until(outcomes)).toEqual([undefined, undefined]);
});

/** Each request calls `die` at the moment when the replicas fail. */
const REQUESTS: Readonly<Record<string, (client: Client, die: () => void) => Promise<unknown>>> = {
  "a large put": (client, die) => {
    async function* pieces(): AsyncIterable<Uint8Array> {
      yield new Uint8Array(40_000).fill(4);
      die();
      yield new Uint8Array(12_000).fill(5);
    }
    return client.put("/new", pieces());
  },
  "a small put": (client, die) => {
    die();
    return client.put("/a", SMALL);
  },
  "a read": (client, die) => {
    die();
    return client.read("/a");
  },
};

function unplug({ network }: MemoryCluster, number: number): void {
  for (const other of ["client", "dn-1:1"]) network.setCut(`dn-${number}:1`, other, true);
}

test.each([
  ...(LONG ? [["two processes have ended", [2, 3], (cluster: MemoryCluster, number: number) => cluster.crash(number)]] : []),
  ["two machines are dead", [2, 3], unplug],
  ...(LONG ? [["all machines are dead", [1, 2, 3], unplug]] : []),
])("a slow transfer does not delay the report that %s", async (_, dead, kill) => {
  for (const [name, request] of Object.entries(REQUESTS)) {
    const failsAfterMs = async (): Promise<number> => {
      const { cluster, client, elapsedMs } = await slowCluster([], 0);
      for (const number of [1, 2, 3]) cluster.disk(number).slowness = 3_000;
      await cluster.until(client.put("/slow", new Uint8Array(12_000).fill(3)));
      for (const number of [1, 2, 3]) cluster.disk(number).slowness = 1;
      let diedMs = 0;
      const die = (): void => {
        for (const number of dead) kill(cluster, number);
        diedMs = elapsedMs();
      };
      expect(await cluster.until(codeFrom(request(client, die)))).toMatch(/QUORUM_UNAVAILABLE|OUTCOME_UNKNOWN/);
      return elapsedMs() - diedMs;
    };
    const tookMs = await failsAfterMs();
    using unaware = spyOn(MapHolder.prototype, "noteSlow").mockReturnValue();
    expect(tookMs, name).toBeLessThanOrEqual(await failsAfterMs());
    expect(unaware).toHaveBeenCalled();
  }
});

test("repair waits for a hung disk once, and not for every chunk", async () => {
  const { cluster, client } = await slowCluster([], 0);
  const timeoutMs = 41_000;
  cluster.crash(3);
  await cluster.until(
    client.put(
      "/missed",
      Uint8Array.from({ length: 100 * 4096 }, (_, index) => index % 251),
    ),
  );
  const { getChunk } = MemoryBulkClient.prototype;
  const fetched = new Set<string>();
  let hung: string | undefined;
  using _ = spyOn(MemoryBulkClient.prototype, "getChunk").mockImplementation(async function (
    this: MemoryBulkClient,
    http,
    chunk,
  ) {
    hung ??= http;
    if (http === hung) {
      await sleep(cluster.runtime.timers, timeoutMs);
      throw new QdfsError("NODE_SILENT", "timed out");
    }
    fetched.add(chunk);
    return await getChunk.call(this, http, chunk);
  });
  cluster.restart(3);
  cluster.runtime.advanceUntil(() => fetched.size === 100, 2 * timeoutMs);
  expect(fetched.size).toBe(100);
});
