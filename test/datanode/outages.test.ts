/** The default layouts without as many disks as they allow, from the failure under load to the end of the replacement. */
import { beforeAll, expect, test } from "bun:test";
import { restored, untilReached } from "../../src/client/admin/goals.ts";
import { replaceNodes } from "../../src/client/admin/replace.ts";
import type { Client } from "../../src/client/client.ts";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { codeOf, ignoreFailure } from "../../src/core/base/errors.ts";
import { bucketName, policyName, USERS } from "../../src/core/base/register-name.ts";
import { planProtection } from "../../src/core/cluster/capacity/protection.ts";
import { configurationOf, partitionOf } from "../../src/core/cluster/map/map.ts";
import { Buckets } from "../../src/frontends/buckets/buckets.ts";
import { StoredValue } from "../../src/frontends/buckets/stored-value.ts";
import { forListing, keptVersions } from "../../src/frontends/buckets/versions.ts";
import { LONG } from "../support/long.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const bytesOf = (text: string, sizeBytes = text.length): Buffer => Buffer.alloc(sizeBytes, text);
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
/** An inline file, and one with several chunks. */
const SIZES = [100, 9_000];

beforeAll(() => warmUpChecksums(32));

async function storeOn(disks: number, failures = 2, seed = 1) {
  const { quorum, codes } = planProtection(
    Array.from({ length: disks }, () => ({})),
    { failures },
  );
  const { n, w, r } = quorum;
  const coding = { codes, isSetFirst: true, dropCopiesAfterMs: 0, speed: 1, isShort: true };
  const cluster = new MemoryCluster({ nodes: disks, partitions: 8, n, w, r, coding }, seed);
  await cluster.until(cluster.superNode.setStorage({ ...codes[0], dropCopiesAfterMs: 0, directShards: true, acceptRisk: true }));
  cluster.runtime.advance(1_000);
  return { cluster, client: await cluster.client() };
}

/** Cuts the power of all servers, and starts them again without the lost disks. */
function restartWithout(cluster: MemoryCluster, lost: readonly number[]): void {
  const numbers = cluster.map.nodes.map(({ number }) => number);
  cluster.crashSuperNode();
  for (const number of numbers) cluster.crash(number);
  cluster.restartSuperNode();
  for (const number of numbers) if (!lost.includes(number)) cluster.restart(number);
  cluster.runtime.advance(3_000);
}

async function listed(cluster: MemoryCluster, client: Client, prefix: string): Promise<Record<string, number>> {
  const { entries, incomplete } = await cluster.until(client.names(prefix));
  expect(incomplete).toBe("");
  return Object.fromEntries(entries.map(({ name, version }) => [name, version]));
}

function outcomeOf(cluster: MemoryCluster, work: Promise<unknown>): Promise<string | undefined> {
  return cluster.until(work.then(() => "done", codeOf));
}

/** Writes small and large files, and the users, until it is stopped. It remembers what was acknowledged. */
function startLoad(client: Client) {
  const load = { files: new Map<string, Buffer>(), users: 0, isStopped: false };
  const write = async (writer: number): Promise<void> => {
    for (let count = 0; !load.isStopped; count += 1) {
      const path = `/data/load/${writer}-${count}`;
      const bytes = bytesOf(path, SIZES[writer % 2]);
      await client.put(path, bytes);
      load.files.set(path, bytes);
    }
  };
  const changeUsers = async (): Promise<void> => {
    for (; !load.isStopped; load.users += 1) await client.put(USERS, bytesOf(`${load.users + 1}`));
  };
  for (const work of [write(0), write(1), write(2), changeUsers()]) work.catch(ignoreFailure);
  return load;
}

async function replace(cluster: MemoryCluster, lost: readonly number[]): Promise<void> {
  const { runtime, superNode } = cluster;
  runtime.advance(10_000);
  const failed = cluster.map.nodes.filter(({ number }) => lost.includes(number));
  const replacing = replaceNodes({ client: superNode, runtime }, failed, false);
  runtime.advance(1_000);
  for (const number of lost) {
    cluster.wipe(number);
    cluster.restart(number);
  }
  expect(await cluster.until(replacing)).toEqual({ losing: 0, shardLoss: "" });
  const status = () => superNode.status({ eventual: true });
  await cluster.until(untilReached(restored(lost), { status, runtime, onProgress: () => {}, onTrouble: () => {} }));
}

const PAIRS_OF_FOUR = [1, 2, 3].flatMap((first) => [2, 3, 4].filter((second) => second > first).map((second) => [first, second]));
const LARGER_STORES = [
  { disks: 5, lost: [1, 2], restarts: false },
  { disks: 6, lost: [1, 3, 5], restarts: true },
  { disks: 9, lost: [1, 2, 3, 4], restarts: true },
];

test.each([
  ...PAIRS_OF_FOUR.map((lost, at) => ({ disks: 4, lost, restarts: at % 2 === 0 })),
  { disks: 6, lost: [2, 3], restarts: true },
  ...(LONG ? LARGER_STORES : []),
])("$disks disks serve without $lost, and replace them without a loss", async ({ disks, lost, restarts }) => {
  const { cluster, client } = await storeOn(disks, lost.length, lost[0] + 10 * lost[1]);
  const canWrite = disks > 2 * lost.length;
  const old = new Map(SIZES.map((sizeBytes) => [`/data/old-${sizeBytes}`, bytesOf("old", sizeBytes)]));
  for (const [path, bytes] of old) await cluster.until(client.put(path, bytes));
  cluster.runtime.advance(3_000);
  const load = startLoad(await cluster.client("client-load"));
  cluster.runtime.advanceUntil(() => load.files.size >= 12, 10_000);
  load.isStopped = true;
  if (restarts) restartWithout(cluster, lost);
  else for (const number of lost) cluster.cutPower(number);
  cluster.runtime.advance(3_000);

  const reader = await cluster.client("client-reader");
  for (const path of old.keys()) {
    const bytes = bytesOf("new", 9_000);
    expect(await outcomeOf(cluster, reader.put(path, bytes))).toBe(canWrite ? "done" : "QUORUM_UNAVAILABLE");
    if (canWrite) old.set(path, bytes);
  }
  const expectWhole = async (files: ReadonlyMap<string, Buffer>): Promise<void> => {
    for (const [path, bytes] of files) expect(textOf((await cluster.until(reader.read(path))).bytes)).toBe(textOf(bytes));
    expect(Number(textOf((await cluster.until(reader.read(USERS))).bytes))).toBeGreaterThanOrEqual(load.users);
    expect(Object.keys(await listed(cluster, reader, "/data/"))).toContainValues([...old.keys(), ...load.files.keys()]);
  };
  await expectWhole(canWrite ? new Map([...old, ...load.files]) : old);

  await replace(cluster, lost);
  await expectWhole(new Map([...old, ...load.files]));
  expect(await outcomeOf(cluster, reader.put("/data/after", bytesOf("after", 9_000)))).toBe("done");
  expect(cluster.fatal).toEqual([]);
});

/** Four disks, of which two fail just after `change`, before the others have stored that it is chosen. */
async function inDoubtAfter(prepare: (client: Client) => Promise<unknown>, change: (client: Client) => Promise<unknown>) {
  const { cluster, client } = await storeOn(4);
  await cluster.until(prepare(client));
  cluster.runtime.advance(3_000);
  await cluster.until(change(client));
  restartWithout(cluster, [3, 4]);
  return { cluster, client: await cluster.client("client-later") };
}

const putAll = (client: Client, ...paths: string[]) => Promise.all(paths.map((path) => client.put(path, bytesOf(path))));

test("listings show the newest value of each file in doubt, which cannot be read until a third disk is back", async () => {
  const { cluster, client } = await inDoubtAfter(
    (first) => putAll(first, "/d/changed", "/d/deleted", "/d/quiet"),
    (first) => Promise.all([putAll(first, "/d/changed", "/d/new", "/d/below/new"), first.remove("/d/deleted")]),
  );
  const newest = { "/d/below/new": 1, "/d/changed": 2, "/d/new": 1, "/d/quiet": 1 };
  expect(await listed(cluster, client, "/d/")).toEqual(newest);
  const entries = await cluster.until(Array.fromAsync(client.list("/d")));
  expect(entries.map(({ path }) => path)).toEqual(["/d/below", "/d/changed", "/d/new", "/d/quiet"]);
  expect(await cluster.until(client.usage("/d"))).toMatchObject({ files: 4, incomplete: "" });
  expect(await cluster.until(keptVersions(forListing({ client }), "/d/changed", {}))).toHaveLength(2);
  expect(await outcomeOf(cluster, client.read("/d/changed"))).toBe("QUORUM_UNAVAILABLE");
  expect(await outcomeOf(cluster, client.read("/d/quiet"))).toBe("done");

  cluster.restart(3);
  expect(await outcomeOf(cluster, client.read("/d/changed"))).toBe("done");
  expect(await listed(cluster, client, "/d/")).toEqual(newest);
});

test("a value that listings have shown in doubt disappears from them if it is never chosen", async () => {
  const { cluster, client } = await storeOn(4);
  await cluster.until(client.put("/d/warm", bytesOf("warm")));
  for (const number of [3, 4]) cluster.cutPower(number);
  expect(await outcomeOf(cluster, client.put("/d/a", bytesOf("a"), { timeoutMs: 3_000 }))).toBe("OUTCOME_UNKNOWN");
  cluster.runtime.advance(5_000);
  expect(await listed(cluster, client, "/d/")).toEqual({ "/d/a": 1, "/d/warm": 1 });
  for (const number of [1, 2]) cluster.crash(number);
  for (const number of [3, 4]) cluster.restart(number);
  cluster.runtime.advance(10_000);
  expect(await outcomeOf(cluster, client.read("/d/a"))).toBe("NOT_FOUND");
  expect(await listed(cluster, client, "/d/")).toEqual({ "/d/warm": 1 });
});

test("settings in doubt are read, but do not count as stored when the same change is made again", async () => {
  const register = (client: Client) => new StoredValue(client, bucketName("/b"), { encode: bytesOf, decode: textOf });
  const { cluster, client } = await inDoubtAfter(
    (first) => register(first).update(() => "public"),
    (first) => register(first).update(() => "private"),
  );
  expect(await cluster.until(register(client).read(100).catch(codeOf))).toMatchObject({ value: "private" });
  expect(
    await outcomeOf(
      cluster,
      register(client).update(() => "private"),
    ),
  ).toBe("QUORUM_UNAVAILABLE");
});

test("buckets are found and listed if their marker is in doubt, or cannot be written", async () => {
  const { cluster, client } = await inDoubtAfter(
    (first) => putAll(first, "/marked/a", "/plain/a"),
    (first) => first.makeDirectory("/marked"),
  );
  const buckets = new Buckets(client, cluster.runtime);
  for (const name of ["marked", "plain"]) expect(await outcomeOf(cluster, buckets.require(name))).toBe("done");
  expect(await cluster.until(buckets.list())).toMatchObject([{ name: "marked" }, { name: "plain" }]);
});

test("a bucket is not deleted while the deletion of its last object is in doubt", async () => {
  const cluster = new MemoryCluster({ nodes: 8, partitions: 16, n: 4, w: 3, r: 2 });
  const first = await cluster.client();
  const replicasOf = (name: string) => configurationOf(cluster.map, partitionOf(cluster.map, name)).sets[0].nodes;
  // Two replicas of the object fail, but the bucket's own records keep their quorum.
  const own = [bucketName("/photos"), policyName("/photos"), "/photos/"].map(replicasOf);
  const [{ path, lost }] = Array.from({ length: 50 }, (_, at) => `/photos/${at}`)
    .flatMap((path) => [0, 1, 2].map((at) => ({ path, lost: replicasOf(path).slice(at, at + 2) })))
    .filter(({ lost }) => own.every((nodes) => !lost.every((number) => nodes.includes(number))));
  await cluster.until(first.makeDirectory("/photos"));
  await cluster.until(putAll(first, path));
  cluster.runtime.advance(3_000);
  await cluster.until(first.remove(path));
  restartWithout(cluster, lost);
  const client = await cluster.client("client-later");
  const remove = () => cluster.until(new Buckets(client, cluster.runtime).remove("photos", "test"));
  expect(Object.keys(await listed(cluster, client, "/photos/"))).not.toContain(path);
  await expect(remove()).rejects.toMatchObject({ code: "ServiceUnavailable" });

  for (const number of lost) cluster.restart(number);
  cluster.runtime.advance(10_000);
  await remove();
});

test("a settle that cannot succeed leaves the file readable", async () => {
  const { cluster, client } = await storeOn(4);
  await cluster.until(client.put("/a", bytesOf("a")));
  cluster.runtime.advance(100);
  for (const number of [3, 4]) cluster.crash(number);
  const settle = { path: "/a", budgetMs: 3_000, anew: true };
  const configuration = configurationOf(cluster.map, partitionOf(cluster.map, "/a")).number;
  const answer = new Promise((resolve) =>
    cluster.member(1).node.request({ configuration, settle }, resolve, { address: "", node: 2 }),
  );
  expect(await cluster.until(answer)).toMatchObject({ failure: { code: "QUORUM_UNAVAILABLE" } });
  expect(await outcomeOf(cluster, client.read("/a"))).toBe("done");
});

test("the first put after two idle machines have lost power leaves the old file readable", async () => {
  const { cluster, client } = await storeOn(4);
  await cluster.until(client.put("/a", bytesOf("old")));
  await cluster.until(client.read("/a"));
  cluster.runtime.advance(1_000);
  const [home, second, ...others] = (await cluster.until(client.stat("/a"))).replicas.map(({ node }) => Number(node.slice(3)));
  expect([home, second, ...others]).toHaveLength(4);
  for (const number of others) cluster.cutPower(number);
  cluster.runtime.advance(300);
  expect(await outcomeOf(cluster, client.put("/a", bytesOf("new")))).not.toBe("done");
  expect(await outcomeOf(cluster, client.read("/a"))).toBe("done");
});

test("marks that a crash has lost are restored while three of four disks are left", async () => {
  const { cluster, client } = await storeOn(4);
  await cluster.until(client.put(USERS, bytesOf("users"))); // no catalogue settles this register
  restartWithout(cluster, [4]);
  cluster.runtime.advance(6_000);
  cluster.crash(3);
  const later = await cluster.client("client-later");
  expect(await outcomeOf(cluster, later.read(USERS, { acceptsDoubt: false }))).toBe("done");
});
