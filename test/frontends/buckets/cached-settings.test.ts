/** When a change of settings may be answered without waiting for caches to expire (P64). All times are simulated. */
import { expect, test } from "bun:test";
import { CacheGroup } from "../../../src/client/cluster/cache-group.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { isKept } from "../../../src/core/cluster/retention/versioning.ts";
import { SETTINGS_KNOWN_MS } from "../../../src/core/limits.ts";
import { BucketSettings } from "../../../src/datanode/coordinator/bucket-settings.ts";
import { READER_COUNTS_MS } from "../../../src/datanode/coordinator/settings-readers.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { keptVersions } from "../../../src/frontends/buckets/versions.ts";
import { KnownUsers } from "../../../src/frontends/iam/known-users.ts";
import { NO_USERS } from "../../../src/frontends/iam/users/model.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";

const BYTES = Buffer.from("1");

/** Two gateways of one cache group, and the bucket `data`. */
async function start(nodes = 1) {
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1, nodes, keepVersions: 0 });
  const { runtime } = cluster;
  const gateway = async (name: string, group?: CacheGroup) => {
    const client = await cluster.client(name, undefined, undefined, group);
    return { client, group, buckets: new Buckets(client, runtime) };
  };
  const sibling = await gateway("sibling", new CacheGroup("port", runtime.timers));
  const own = await gateway("own", new CacheGroup("port", runtime.timers, () => sibling.group.drop()));
  const run = <Result>(work: Promise<Result>) => cluster.until(work);
  await run(own.buckets.create("data", ""));
  const waits = async (change: () => Promise<unknown> = () => own.buckets.setVersioning("data", true, "")) => {
    const beganMs = runtime.clock.monotonicMs();
    return (await run(change().then(() => runtime.clock.monotonicMs()))) - beganMs >= SETTINGS_KNOWN_MS;
  };
  return { cluster, runtime, gateway, own, sibling, run, waits };
}

test("versioning applies at once in the other gateway and in the DataNode, and so does its suspension", async () => {
  const { own, sibling, run, waits } = await start();
  const { client, buckets } = sibling;
  for (const _ of [1, 2]) await run(client.put("/data/early", BYTES));
  expect(await run(buckets.versioned("data"))).toEqual([]);
  expect(await waits()).toBe(false);
  expect(await run(buckets.versioned("data"))).toHaveLength(1);
  for (const _ of [1, 2, 3]) await run(client.put("/data/a", BYTES));
  expect(await run(keptVersions({ client }, "/data/a", { limit: 9 }))).toHaveLength(3);
  expect(await waits(() => own.buckets.setVersioning("data", false, ""))).toBe(false);
  await run(client.put("/data/b", BYTES));
  expect(isKept(await run(buckets.versioned("data")), (await run(client.head("/data/b"))).writtenAtMs)).toBe(false);
});

test("cached absences and markers are dropped, too", async () => {
  const { own, sibling, run, waits } = await start();
  await run(own.buckets.makeDirectory("plain"));
  await run(sibling.buckets.require("plain"));
  expect(await waits(() => own.buckets.remove("plain", ""))).toBe(false);
  expect(await run(sibling.buckets.require("plain").catch(({ code }) => code))).toBe("NoSuchBucket");
  expect(await waits(() => own.buckets.create("plain", "", true))).toBe(false);
  expect((await run(sibling.buckets.require("plain"))).objectLock).toEqual({});
});

test("a change waits after somebody else has read settings, but not after reads of objects", async () => {
  const { runtime, gateway, run, waits } = await start();
  for (const { client } of [await gateway("mount"), await gateway("separate", new CacheGroup("other", runtime.timers))])
    for (const name of ["bucket /data", "bucket /absent", "policy /data", "/data/", "users", "/data/a", "/data/d/"]) {
      runtime.advance(READER_COUNTS_MS);
      await run(client.head(name));
      expect([name, await waits()]).toEqual([name, !/^\/data\/./.test(name)]);
    }
});

test("no gateway lists a deleted bucket, and the deletion waits only for a listing outside the group", async () => {
  const { runtime, gateway, own, sibling, run, waits } = await start();
  for (const lister of [sibling, await gateway("separate", new CacheGroup("other", runtime.timers))]) {
    const names = async () => (await run(lister.buckets.list({ namesOnly: true }))).map(({ name }) => name);
    await run(own.buckets.create("gone", ""));
    runtime.advance(READER_COUNTS_MS);
    expect(await names()).toEqual(["data", "gone"]);
    expect(await waits(() => own.buckets.remove("gone", ""))).toBe(lister !== sibling);
    expect(await names()).toEqual(["data"]);
  }
});

test("a change waits just after a restart of the DataNode", async () => {
  const { cluster, runtime, waits } = await start();
  cluster.crash(1);
  cluster.restart(1);
  expect(await waits()).toBe(true);
  runtime.advance(READER_COUNTS_MS);
  expect(await waits()).toBe(false);
});

test("a change waits if there are several DataNodes", async () => {
  expect(await (await start(2)).waits()).toBe(true);
});

test("a change waits if the bucket keeps its past before or after it", async () => {
  const { own, waits } = await start();
  for (const keep of [{ forMs: 60_000 }, undefined])
    expect(await waits(() => own.buckets.changeEverywhere("data", () => ({ keep }), ""))).toBe(true);
});

test("a change waits for a gateway that does not confirm", async () => {
  const { sibling, waits } = await start();
  for (const answer of [Promise.resolve(false), new Promise<boolean>(() => {})]) {
    sibling.group.drop = () => answer;
    expect(await waits()).toBe(true);
  }
});

test("the second check of a deletion sees a write that was in progress", async () => {
  const { runtime, own, sibling, run } = await start();
  const release = sibling.group.hold();
  void sleep(runtime.timers, SETTINGS_KNOWN_MS / 2).then(() => sibling.client.put("/data/late", BYTES).then(release));
  expect(await run(own.buckets.remove("data", "").catch(({ code }) => code))).toBe("BucketNotEmpty");
});

test("reads that were in flight during a drop are repeated", async () => {
  const { runtime, own } = await start();
  const reads = { users: 0, settings: 0 };
  const users = new KnownUsers(
    { read: async () => ({ users: { ...NO_USERS, serial: ++reads.users } }) },
    runtime.clock,
    own.group,
  );
  await Promise.all([users.current(), own.group.drop(), users.current()]);
  const settler = { settledHead: async () => ({ current: { version: ++reads.settings, tombstone: true } }) };
  const settings = new BucketSettings(settler, { map: own.client.map, watch: () => {} }, undefined, runtime, () => 0);
  await Promise.all([settings.of("/data/a"), settings.uncache("port"), settings.of("/data/a")]);
  expect(reads).toEqual({ users: 2, settings: 2 });
});

test("a change can skip the write of equal settings", async () => {
  const { own, run } = await start();
  const versionAfter = async (publicRead: boolean, skipsSame: boolean) => {
    await run(own.buckets.change("data", () => ({ publicRead, exemptsWriters: undefined }), "", { skipsSame }));
    return (await run(own.client.head("bucket /data"))).version;
  };
  expect([await versionAfter(true, true), await versionAfter(true, true), await versionAfter(true, false)]).toEqual([2, 2, 3]);
});
