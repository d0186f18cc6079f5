import { expect, spyOn, test } from "bun:test";
import { readdirSync, readFileSync, renameSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { ControlServers } from "../../src/client/cluster/control-servers.ts";
import type { MapCache } from "../../src/client/cluster/map-cache.ts";
import { FileMapCache } from "../../src/client/cluster/map-cache-files.ts";
import { MapHolder } from "../../src/client/cluster/map-holder.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { checkedMap } from "../../src/core/cluster/levels/check-map.ts";
import { STORE_LEVEL } from "../../src/core/cluster/levels/store-level.ts";
import { HEDGE_MS } from "../../src/core/limits.ts";
import { HeardCounter } from "../../src/core/register/heard-counter.ts";
import { type ClusterMap, SecurityMode } from "../../src/core/wire/generated/messages.ts";
import { codeFrom } from "../support/refusal.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";
import { testCluster, testMap, testNode } from "./fakes.ts";

const freshDirectory = temporaryDirs();

function memoryCache(map?: ClusterMap): MapCache & { kept: ClusterMap[] } {
  const kept = map === undefined ? [] : [map];
  return { kept, find: async () => kept.at(-1), keep: async (newer) => void kept.push(newer) };
}

test("any address leads to the cluster, and a silent one does not delay the others", async () => {
  const c = testCluster();
  c.control.maps.set("hung:1", () => new Promise<ClusterMap>(() => {}));
  const cache = memoryCache();
  const client = await c.client({ addresses: ["gone:1", "hung:1", "super:1"], cache });
  expect(client.map.clusterId).toBe("c1");
  await c.run(client.close());
  expect(cache.kept).toHaveLength(1);
});

test("an unreachable cluster is reported within five seconds, with the addresses and what to do", async () => {
  const c = testCluster();
  const startMs = c.runtime.clock.monotonicMs();
  const error = await c.failure(c.client({ addresses: ["gone:1", "away:2"] }));
  expect(error.code).toBe("CLUSTER_UNREACHABLE");
  for (const word of ["gone:1", "away:2", "QDFS_SUPERNODE"]) expect(error.message).toContain(word);
  expect(c.runtime.clock.monotonicMs() - startMs).toBeLessThan(5000);
});

test("the error says whether a cluster was ever reached at these addresses, because only then it is worth waiting for", async () => {
  const c = testCluster();
  const isKnown = async (cache: MapCache) => (await c.failure(c.client({ addresses: ["gone:1"], cache }))).details.isKnown;
  c.control.maps.clear();
  expect(await isKnown(memoryCache())).toBe(false);
  expect(await isKnown(memoryCache(testMap()))).toBe(true);
});

test("a server of another cluster at the address is reported, because the token is for another one", async () => {
  const c = testCluster();
  c.control.maps.set("super:1", () => {
    throw new QdfsError("CLUSTER_UNREACHABLE", "its certificate is not the expected one", { isUntrusted: true });
  });
  const error = await c.failure(c.client());
  expect([error.code, error.message]).toEqual(["ACCESS_DENIED", expect.stringContaining("super:1 does not belong")]);
});

test("a client learns at the next refresh that its token was revoked, and that it is valid again", async () => {
  let isRevoked = false;
  const c = testCluster(() => {
    if (isRevoked) throw new QdfsError("ACCESS_DENIED", "this cluster does not know the key");
    return testMap();
  });
  const client = await c.client();
  const refreshed = async () => {
    c.runtime.advance(60_000);
    await c.failure(client.read("/a"));
    return await c.failure(client.read("/a"));
  };
  isRevoked = true;
  expect((await refreshed()).code).toBe("ACCESS_DENIED");
  isRevoked = false;
  expect((await refreshed()).code).not.toBe("ACCESS_DENIED");
});

test("if no given address answers, the cached map lists other servers to ask", async () => {
  const c = testCluster();
  c.control.maps.delete("super:1");
  c.control.maps.set("n2:1", () => testMap({ version: 4 }));
  const client = await c.client({ addresses: ["gone:1"], cache: memoryCache(testMap({ version: 3 })) });
  expect(client.map.version).toBe(4);
});

test("a server of another cluster that has an address from the cached map is not used, and is reported once", async () => {
  const c = testCluster();
  c.control.maps.delete("super:1");
  c.control.maps.set("n2:1", () => testMap({ clusterId: "another", version: 4 }));
  using warn = spyOn(c.runtime.log, "warn");
  const connecting = c.client({ addresses: ["gone:1"], cache: memoryCache(testMap({ version: 3 })) });
  expect(await codeFrom(connecting)).toBe("CLUSTER_UNREACHABLE");
  expect(warn).toHaveBeenCalledTimes(1);
});

test("the cached map is not used while a given address answers", async () => {
  const c = testCluster();
  const client = await c.client({ cache: memoryCache(testMap({ clusterId: "older-cluster", version: 99 })) });
  expect(client.map.clusterId).toBe("c1");
  expect(c.control.asked).toEqual(["super:1"]);
});

test("a map is never replaced by an older one, nor by another cluster's", async () => {
  let map = testMap({ version: 5 });
  const c = testCluster(() => map);
  const client = await c.client();
  for (const other of [testMap({ version: 4 }), testMap({ clusterId: "c2", version: 9 })]) {
    map = other;
    c.runtime.advance(60_000);
    await c.failure(client.read("/f"));
    expect([client.map.clusterId, client.map.version]).toEqual(["c1", 5]);
  }
});

test("a client that is too old for the formats of its cluster says so, at once and later, but ignores other clusters", async () => {
  const newer = (changes: Partial<ClusterMap>) => checkedMap(testMap({ version: 2, storeLevel: STORE_LEVEL + 1, ...changes }));
  const late = testCluster(() => newer({}));
  const error = await late.failure(late.client());
  expect([error.code, error.message]).toEqual(["CLIENT_TOO_OLD", expect.stringContaining("Upgrade qdfs on this machine")]);

  let map = () => testMap();
  const c = testCluster(() => map());
  const client = await c.client();
  for (const [clusterId, code] of [
    ["c2", "QUORUM_UNAVAILABLE"],
    ["c1", "CLIENT_TOO_OLD"],
  ] as const) {
    map = () => newer({ clusterId });
    c.runtime.advance(60_000);
    await c.failure(client.read("/f")); // fetches the map in the background
    expect((await c.failure(client.read("/f"))).code).toBe(code);
  }
});

test("an old map is fetched again", async () => {
  let map = testMap();
  const c = testCluster(() => map);
  const client = await c.client();
  map = testMap({ version: 2, nodes: [testNode(1), testNode(2), testNode(3), testNode(4)] });
  c.runtime.advance(60_000);
  await c.failure(client.read("/f"));
  expect(client.map.version).toBe(2);
});

test("a newer map is found although a server with an old one answers first", async () => {
  const c = testCluster();
  c.control.maps.set("behind:1", () => testMap());
  const client = await c.client({ addresses: ["behind:1", "super:1"] });
  c.control.maps.set("super:1", async () => {
    await sleep(c.runtime.timers, 10);
    return testMap({ version: 2 });
  });
  c.runtime.advance(60_000);
  await c.failure(client.read("/f"));
  expect(client.map.version).toBe(2);
});

test("a cluster that has not assigned its partitions yet says what it waits for", async () => {
  const c = testCluster(() => testMap({ partitions: [], waitingFor: "2 more DataNodes" }));
  const client = await c.client();
  const error = await c.failure(client.read("/f"));
  expect(error.code).toBe("CLUSTER_WAITING");
  expect(error.message).toContain("2 more DataNodes");
});

test("a new client waits for the first DataNodes of a new cluster", async () => {
  let map = testMap({ partitions: [], waitingFor: "2 more DataNodes" });
  const c = testCluster(() => map);
  const client = await c.client();
  c.runtime.timers.after(5_000, () => {
    map = testMap({ version: 2 });
  });
  expect((await c.failure(client.read("/f"))).code).not.toBe("CLUSTER_WAITING");
  expect(client.map.version).toBe(2);
});

test("the cache on disk keeps the newest map of each cluster and finds it by each address at which it was verified", async () => {
  const directory = join(freshDirectory(), "made", "on", "demand");
  const cache = new FileMapCache(directory, new FakeRuntime().random);
  expect(await cache.find(["super:1"])).toBeUndefined();
  await cache.keep(testMap({ version: 2 }), ["alias:7000"]);
  await cache.keep(testMap({ version: 1 }), ["other:7000"]);
  for (const address of ["alias:7000", "other:7000"]) {
    expect((await cache.find([address]))?.version).toBe(2);
  }
  expect(await cache.find(["stranger:1"])).toBeUndefined();
  expect(await cache.find(["super:1"])).toBeUndefined(); // from here, an address in the map may lead elsewhere
  expect(readdirSync(directory)).toEqual(["c1.map.json"]);
});

test("a full cache on disk evicts the oldest maps, and no other file", async () => {
  const directory = freshDirectory();
  const cache = new FileMapCache(directory, new FakeRuntime().random, 2);
  writeFileSync(join(directory, "other"), "");
  utimesSync(join(directory, "other"), 1, 1);
  for (const [clusterId, seconds] of Object.entries({ a: 20, b: 10, c: 30 })) {
    await cache.keep({ ...testMap({}), clusterId }, []);
    utimesSync(join(directory, `${clusterId}.map.json`), seconds, seconds);
  }
  expect(readdirSync(directory).sort()).toEqual(["a.map.json", "c.map.json", "other"]);
});

test("a cache file of an older program counts only for addresses that its map confirms", async () => {
  const directory = freshDirectory();
  const cache = new FileMapCache(directory, new FakeRuntime().random);
  await cache.keep(testMap(), ["tunnel:7000", "n3:1"]);
  const file = join(directory, "c1.map.json");
  const { servers, verified: _, ...older } = JSON.parse(readFileSync(file, "utf8"));
  expect(servers).toContain("n3:1");
  writeFileSync(file, JSON.stringify(older));
  expect(await cache.find(["n3:1"])).toEqual(testMap());
  expect(await cache.find(["tunnel:7000"])).toBeUndefined();
  await cache.keep(testMap({ version: 2 }), ["super:1"]);
  expect(await cache.find(["tunnel:7000"])).toBeUndefined();
});

test("an old cache file of a secure cluster does not count for the addresses of others", async () => {
  const directory = freshDirectory();
  const cache = new FileMapCache(directory, new FakeRuntime().random);
  const map = testMap({ security: { mode: SecurityMode.SECURE, recovery: Buffer.of(1) } });
  await cache.keep(map, ["n3:1"]);
  const file = join(directory, "c1.map.json");
  const { servers: _, ...older } = JSON.parse(readFileSync(file, "utf8"));
  writeFileSync(file, JSON.stringify(older));
  expect((await cache.find(["n3:1"]))?.clusterId).toBe("c1");
  expect(await cache.find(["elsewhere:7000"])).toBeUndefined();
});

test("an address stands for the cluster that was last verified there, whichever map has changed last", async () => {
  const cache = new FileMapCache(freshDirectory(), new FakeRuntime().random);
  for (const clusterId of ["a", "b", "a"]) {
    await cache.keep(testMap({ clusterId }), ["shared:1", `${clusterId}:1`]);
    expect((await cache.find(["shared:1"]))?.clusterId).toBe(clusterId);
  }
  await cache.keep(testMap({ clusterId: "b", version: 2 }), []);
  expect((await cache.find(["shared:1"]))?.clusterId).toBe("a");
  expect((await cache.find(["b:1"]))?.clusterId).toBe("b");
});

test("a silent address is recorded only if the map lists it, and later maps record none", async () => {
  let map = testMap();
  const c = testCluster(() => map);
  const recorded: (readonly string[])[] = [];
  const cache: MapCache = { ...memoryCache(), keep: async (_, verifiedAt) => void recorded.push(verifiedAt) };
  const holder = new MapHolder(
    new ControlServers(c.control),
    ["gone:1", "super:1", "n1:1"],
    cache,
    new HeardCounter(),
    c.runtime,
  );
  await c.run(holder.start());
  map = testMap({ version: 2 });
  await c.run(holder.refresh());
  await holder.close();
  expect(recorded).toEqual([["super:1", "n1:1"], []]);
});

test("the cached cluster stands in for a silent address, but not for one that is slow, refuses or names another", async () => {
  const c = testCluster();
  const connect = () => c.client({ addresses: ["alias:1"], cache: memoryCache(testMap()) });
  c.control.maps.set("alias:1", () => sleep(c.runtime.timers, 4 * HEDGE_MS).then(() => testMap({ clusterId: "c2" })));
  expect((await connect()).map.clusterId).toBe("c2");
  c.control.maps.set("alias:1", () => Promise.reject(new QdfsError("ACCESS_DENIED", "this cluster is secure")));
  expect(await codeFrom(connect())).toBe("ACCESS_DENIED");
  c.control.maps.set("alias:1", () => new Promise<ClusterMap>(() => {}));
  expect((await connect()).map.clusterId).toBe("c1");
  Object.assign(c.control.others, { claimedCluster: "c1" });
  expect((await connect()).map.clusterId).toBe("c1");
  Object.assign(c.control.others, { claimedCluster: "c2" });
  expect(await codeFrom(connect())).toBe("CLUSTER_UNREACHABLE");
});

test("a damaged cache file is ignored", async () => {
  const directory = freshDirectory();
  for (const [name, text] of Object.entries({
    a: "",
    b: "{",
    c: "[1]",
    d: `{"format":1,"addresses":["x:1"],"map":"/////w=="}`,
  })) {
    writeFileSync(join(directory, `${name}.map.json`), text);
  }
  const cache = new FileMapCache(directory, new FakeRuntime().random);
  expect(await cache.find(["x:1"])).toBeUndefined();
  await cache.keep(testMap({ clusterId: "a" }), ["x:1"]);
  expect((await cache.find(["x:1"]))?.clusterId).toBe("a");
});

test("a cached map of another cluster is replaced, however new it is", async () => {
  const directory = freshDirectory();
  const cache = new FileMapCache(directory, new FakeRuntime().random);
  await cache.keep(testMap({ clusterId: "other", version: 99 }), ["x:1"]);
  renameSync(join(directory, "other.map.json"), join(directory, "c1.map.json"));
  await cache.keep(testMap({ version: 2 }), ["super:1"]);
  expect(await cache.find(["super:1"])).toEqual(testMap({ version: 2 }));
  expect(await cache.find(["x:1"])).toBeUndefined();
});

test("a cache that cannot be written is not needed", async () => {
  const cache = new FileMapCache("/proc/nowhere/qdfs", new FakeRuntime().random);
  await cache.keep(testMap(), ["x:1"]);
  expect(await cache.find(["x:1"])).toBeUndefined();
});

test("a server that calls our map stale is asked at once, even while a refresh waits for a SuperNode that is silent", async () => {
  const c = testCluster();
  let map = testMap();
  for (const { grpc } of map.nodes) c.control.maps.set(grpc, () => map);
  const holder = new MapHolder(new ControlServers(c.control), ["super:1"], memoryCache(), new HeardCounter(), c.runtime);
  await c.run(holder.start());
  c.control.maps.set("super:1", () => new Promise<ClusterMap>(() => {}));
  void holder.refresh();
  await c.run(sleep(c.runtime.timers, 2 * HEDGE_MS)); // the DataNodes have answered, with the map that we have

  map = { ...map, version: map.version + 1 };
  const refusedMs = c.runtime.clock.monotonicMs();
  await c.run(holder.refresh("n1:1"));
  expect(holder.map.version).toBe(map.version);
  expect(c.runtime.clock.monotonicMs() - refusedMs).toBeLessThan(2 * HEDGE_MS);
});
