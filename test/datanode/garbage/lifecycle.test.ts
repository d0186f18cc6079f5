/** Lifecycle rules of buckets. */

import { expect, spyOn, test } from "bun:test";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { bucketName } from "../../../src/core/base/register-name.ts";
import type { LifecycleRule } from "../../../src/core/cluster/retention/lifecycle.ts";
import { LOCK } from "../../../src/core/cluster/retention/locks.ts";
import { SETTINGS_KNOWN_MS } from "../../../src/core/limits.ts";
import { RateLimit } from "../../../src/core/workers/rate-limit.ts";
import { Coordinator } from "../../../src/datanode/coordinator/coordinator.ts";
import { codeFrom } from "../../support/refusal.ts";
import { collectingCluster, HOUR_MS, interrupt } from "./collecting-cluster.ts";

const SECOND_MS = 1_000;
/** The day of a rule ends at the midnight after it. */
const A_DAY_LATER_MS = 49 * HOUR_MS;
const THREE_NODES = { n: 3, w: 2, r: 2, partitions: 64 };
const BYTES = new Uint8Array(3);

const RULES: readonly LifecycleRule[] = [
  { id: "temporary", prefix: "tmp/", tags: {}, expireAfterMs: 24 * HOUR_MS, expireMarkers: true },
  { id: "tagged", prefix: "", tags: { keep: "no" }, expireAfterMs: 24 * HOUR_MS },
  { id: "old", prefix: "doc/", tags: {}, discardAfterMs: 24 * HOUR_MS, keepOld: 2 },
  { id: "uploads", prefix: "", tags: {}, abortAfterMs: 24 * HOUR_MS },
  { id: "marker", prefix: "gone/", tags: {}, expireAfterMs: 24 * HOUR_MS },
  { id: "off", isOff: true, prefix: "", tags: {}, expireAfterMs: HOUR_MS },
];

test("a bucket's rules delete files, discard old versions that are not locked, and abort uploads in time", async () => {
  const { cluster, client, until, run } = await collectingCluster(THREE_NODES);
  const settings = { versioned: [{ fromMs: 0 }], lifecycle: RULES };
  await until(client.put(bucketName("/b"), new TextEncoder().encode(JSON.stringify(settings))));

  for (const path of ["/b/tmp/a", "/b/other", "/a/tmp/a", "/top"]) await until(client.put(path, BYTES));
  await until(client.put("/b/tagged", BYTES, { headers: () => ({ "x-amz-tagging": "keep=no&x=y" }) }));
  const held = { headers: () => ({ [LOCK.HOLD]: "ON" }) };
  for (let version = 1; version <= 30; version += 1)
    await until(client.put("/b/doc/d", BYTES, version === 7 || version === 25 ? held : {}));
  for (const path of ["/b/tmp/none", "/b/gone/none"]) await until(client.remove(path, { always: true }));
  const upload = await until(client.uploads.begin("/b/big", {}, ""));
  const found = async (path: string) => (await until(codeFrom(client.stat(path)))) !== "NOT_FOUND";
  const all = ["/b/tmp/a", "/b/tagged", "/b/other", "/a/tmp/a", "/top", "/b/doc/d"];

  await run("lifecycle");
  for (const path of all) expect([path, await found(path)]).toEqual([path, true]);
  expect(await until(client.versions("/b/doc/d"))).toHaveLength(30);
  expect(await until(codeFrom(client.versions("/b/tmp/none")))).toBe("NOT_FOUND");
  expect(await until(client.versions("/b/gone/none"))).toHaveLength(1);

  cluster.skewAllClocks(A_DAY_LATER_MS);
  await run("lifecycle");
  expect(await Promise.all(all.map(found))).toEqual([false, false, true, true, true, true]);
  expect((await until(client.versions("/b/doc/d"))).map(({ version }) => version)).toEqual([30, 29, 28, 25, 7]); // two are locked
  expect(await until(codeFrom(client.versions("/b/gone/none")))).toBe("NOT_FOUND");
  expect(await until(codeFrom(client.uploads.attributes(upload)))).toBe("NOT_FOUND");
});

/** One DataNode with the bucket /b, which has versioning and this rule. `runRound` sets the rules, which begins a round. */
async function bucketWith(...rules) {
  const { cluster, client, until } = await collectingCluster();
  const setRules = (lifecycle) =>
    client.put(bucketName("/b"), Buffer.from(JSON.stringify({ versioned: [{ fromMs: 0 }], lifecycle })));
  await until(setRules([]));
  /** `meanwhile` runs after the round has decided on its first deletion, and before it makes it. */
  const runRound = async (meanwhile = async () => {}) => {
    cluster.runtime.advance(5 * SECOND_MS);
    const { spend } = RateLimit.prototype;
    let interruption: Promise<void> | undefined;
    using _ = spyOn(RateLimit.prototype, "spend").mockImplementation(async function (cost) {
      interruption ??= meanwhile();
      await interruption;
      await spend.call(this, cost);
    });
    await until(setRules(rules.map((rule, index) => ({ id: `rule-${index}`, prefix: "", tags: {}, ...rule }))));
    cluster.runtime.advance(5 * SECOND_MS + SETTINGS_KNOWN_MS);
    expect(interruption).toBeDefined();
    await until(interruption);
  };
  const versionsOf = async (path) => (await until(client.versions(path))).map(({ version }) => version);
  return { cluster, client, until, setRules, runRound, versionsOf };
}

test("a rule aborts only the uploads under its prefix", async () => {
  // Without the second rule, the other upload would not even be examined.
  const { client, until, runRound } = await bucketWith({ prefix: "tmp/", abortAfterMs: SECOND_MS }, { expireMarkers: true });
  const inside = await until(client.uploads.begin("/b/tmp/a", {}, ""));
  const outside = await until(client.uploads.begin("/b/other", {}, ""));
  await runRound();
  const codes = await until(Promise.all([inside, outside].map((upload) => codeFrom(client.uploads.attributes(upload)))));
  expect(codes).toStrictEqual(["NOT_FOUND", undefined]);
});

test("a delete marker is not discarded while an older version is behind it", async () => {
  const { client, until, runRound, versionsOf } = await bucketWith({ expireMarkers: true });
  await until(client.put("/b/deleted", BYTES));
  for (const path of ["/b/deleted", "/b/none"]) await until(client.remove(path, { always: true }));
  await runRound();
  expect(await until(codeFrom(client.versions("/b/none")))).toBe("NOT_FOUND");
  expect(await versionsOf("/b/deleted")).toStrictEqual([2, 1]);
});

test("a file that is written after its previous version was found expired is not deleted", async () => {
  const { client, until, runRound, versionsOf } = await bucketWith({ expireAfterMs: SECOND_MS });
  for (const path of ["/b/a", "/b/b"]) await until(client.put(path, BYTES));
  await runRound(() => client.put("/b/a", BYTES));
  expect(await until(codeFrom(client.stat("/b/b")))).toBe("NOT_FOUND");
  expect(await versionsOf("/b/a")).toStrictEqual([2, 1]);
});

test("an old version stays if its rule is removed just before it would be discarded", async () => {
  const { cluster, client, until, setRules, runRound, versionsOf } = await bucketWith({ discardAfterMs: SECOND_MS });
  for (let version = 1; version <= 2; version += 1) await until(client.put("/b/f", BYTES));
  await runRound(async () => {
    await setRules([]);
    await sleep(cluster.runtime.timers, SETTINGS_KNOWN_MS);
  });
  expect(await versionsOf("/b/f")).toStrictEqual([2, 1]);
});

test("an old version that is current again is not discarded", async () => {
  const { cluster, client, until, skip, run } = await collectingCluster(THREE_NODES);
  const lifecycle = [{ id: "old", prefix: "", tags: {}, discardAfterMs: 24 * HOUR_MS }];
  await until(client.put(bucketName("/b"), new TextEncoder().encode(JSON.stringify({ versioned: [{ fromMs: 0 }], lifecycle }))));
  for (let version = 1; version <= 10; version += 1) await until(client.put("/b/f", BYTES));
  await until(client.remove("/b/f"));
  const [deletion] = await until(client.versions("/b/f"));
  using _ = interrupt(Coordinator, "discardOld", () =>
    client.removeVersion("/b/f", { version: 11, random: deletion?.operation.random ?? "" }),
  );
  cluster.skewAllClocks(A_DAY_LATER_MS);
  skip(0);
  await run("lifecycle");
  expect((await until(client.versions("/b/f"))).map(({ version }) => version)).toEqual([10]);
});

test("a file with the highest name in its bucket does not stop the search", async () => {
  const { cluster, client, until, run } = await collectingCluster();
  const lifecycle = [{ id: "all", prefix: "", tags: {}, expireAfterMs: HOUR_MS }];
  await until(client.put(bucketName("/c"), new TextEncoder().encode(JSON.stringify({ lifecycle }))));
  await until(client.put("/b/\u{10FFFF}x", BYTES));
  await until(client.put("/c/f", BYTES));
  cluster.skewClock(1, 2 * HOUR_MS);
  await until(client.confirmClock(cluster.runtime.clock.wallMs()));
  await run("lifecycle");
  expect(await until(codeFrom(client.stat("/c/f")))).toBe("NOT_FOUND");
});

test("a rule that was removed discards nothing more", async () => {
  const { cluster, client, until, wake, run } = await collectingCluster(THREE_NODES);
  const set = (lifecycle: readonly object[]) =>
    until(client.put(bucketName("/b"), new TextEncoder().encode(JSON.stringify({ versioned: [{ fromMs: 0 }], lifecycle }))));
  await set([{ id: "old", prefix: "", tags: {}, discardAfterMs: 24 * HOUR_MS }]);
  for (let version = 1; version <= 900; version += 1) await until(client.put("/b/f", BYTES));
  cluster.runtime.advance(1_000); // the last accepts arrive
  cluster.skewAllClocks(A_DAY_LATER_MS);
  const before = cluster.accepts.length;
  wake("lifecycle");
  cluster.runtime.advanceUntil(() => cluster.accepts.slice(before).some(({ path }) => path === "/b/f"), HOUR_MS);
  await set([]);
  cluster.runtime.advance(SETTINGS_KNOWN_MS);
  const kept = (await until(client.versions("/b/f"))).length;
  await run("lifecycle");
  expect([(await until(client.versions("/b/f"))).length, kept > 1]).toEqual([kept, true]);
});
