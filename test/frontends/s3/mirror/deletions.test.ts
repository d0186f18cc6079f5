/** Guards of a mirror's deletions and overwrites that matter only on a rare path, or in a race. rules.test.ts has the others. */
import { expect, test } from "bun:test";
import { DAY_MS } from "../../../../src/core/base/units.ts";
import { mirrorRegister } from "../../../../src/frontends/buckets/mirrors.ts";
import { statusOf, storedId } from "../../../../src/frontends/buckets/versions.ts";
import { Windows } from "../../../../src/frontends/buckets/windows.ts";
import { MirrorLease } from "../../../../src/frontends/s3/mirror/lease.ts";
import { LossWindow } from "../../../../src/frontends/s3/mirror/losses.ts";
import { runMirrors } from "../../../../src/frontends/s3/mirror/run.ts";
import { MirrorTarget } from "../../../../src/frontends/s3/mirror/target.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { BUCKET, EVERY_MS, openSite } from "./site.ts";

const PATH = `/${BUCKET}/a`;

/** A site whose mirror has copied these keys, each with the content "old". */
async function following(keys = ["a"], options = {}) {
  const site = await openSite(options);
  for (const key of keys) site.source.write(key, "old");
  const mirror = await site.start();
  await site.caughtUp();
  const { client, runtime, source } = site;
  return { ...site, mirror, parts: { client, runtime, source, bucket: BUCKET, signal: new AbortController().signal } };
}

/** A site whose mirror no longer runs. `update` applies any change of the object "a", and resolves with the code of its error. */
async function paused() {
  const site = await following();
  site.mirror.stop();
  site.wait(100);
  const target = new MirrorTarget(site.parts, { hasVersions: true });
  const state = () => site.mirrors.state(BUCKET);
  const update = (versions?) =>
    site.until(codeFrom(target.update({ key: "a", versions }, { depth: "none", losses: "apply" }, state)));
  return { ...site, update };
}

test("an object that is written at the copy just before its deletion stays", async () => {
  const { source, client, update, contents } = await paused();
  source.discard("a", 0);
  source.onRequest = async (what) => void (what === "has" && (await client.put(PATH, Buffer.from("here"))));
  expect([await update(), await contents("a")]).toStrictEqual(["WRONG_STATE", ["old", "here"]]);
});

test("an object that is written at the copy between two copied versions stays current", async () => {
  const { source, client, update, contents } = await paused();
  for (const content of ["one", "two"]) source.write("a", content);
  let reads = 0;
  source.onRequest = async (what) => void (what === "get" && ++reads === 2 && (await client.put(PATH, Buffer.from("here"))));
  expect([await update(), await contents("a")]).toStrictEqual(["WRONG_STATE", ["old", "one", "here"]]);
});

test("a listing that lacks the current version does not set the copy back", async () => {
  const { source, update, until, contents } = await paused();
  source.write("a", "new");
  await update();
  const [old] = await until(source.versionsOf("a", true));
  expect([await update([{ ...old, isLatest: false }]), await contents("a")]).toStrictEqual([undefined, ["old", "new"]]);
});

test("a pass asks the source again before it applies a loss, because its listing may be old", async () => {
  const site = await following(["a"], { hasFeed: false });
  const { source } = site;
  const earlier = await site.until(source.versionsOf("a", true));
  source.write("a", "new");
  await site.caughtUp();
  source.list = async function* () {
    yield earlier;
  };
  await site.caughtUp();
  expect(await site.contents("a")).toStrictEqual(["old", "new"]);
});

test.each([
  [
    "a failed key is tried again",
    ({ source }) => {
      source.unreadable.add("a");
      source.write("a", "new");
    },
  ],
  [
    "a change at the copy is repaired",
    async ({ client, wait, until, versions }) => {
      wait(6_000); // by then, the mirror has read its own write in the feed of the copy
      await until(client.amend(PATH, storedId((await versions("a"))[0]), { "x-amz-tagging": "by=other" }));
    },
  ],
  [
    "the daily comparison has found a difference",
    ({ source, runtime }) => {
      source.amend("a", 0, { "x-amz-tagging": "is=new" }, false);
      runtime.wallSkewMs += DAY_MS;
    },
  ],
])("a source that is restored while %s stops the mirror before a deletion", async (_, cause) => {
  const site = await following();
  const { source } = site;
  source.onRequest = async (what) => {
    if (what === "versions" && source.objects.delete("a")) source.restoreId = "new";
  };
  await cause(site);
  site.wait(8_000);
  expect([site.mirror.outcome?.message, await site.contents("a")]).toStrictEqual([expect.stringContaining("restored"), ["old"]]);
});

test("losses that only the daily comparison finds are limited like those of a pass", async () => {
  const site = await following(["a", "b", "c"]);
  site.source.objects.clear();
  site.runtime.wallSkewMs += DAY_MS;
  site.wait(EVERY_MS);
  expect([site.mirror.outcome?.message, await site.contents("a")]).toStrictEqual([
    expect.stringContaining("3 of 3 objects"),
    ["old"],
  ]);
});

test("losses that a crash has kept out of the record still count, because the copy has shrunk", () => {
  const window = new LossWindow([{ atMs: 10, count: 100, lost: 0 }], undefined, 20);
  window.count = 50;
  expect(window.whyStop([5], 0.1, "keys")).toEqual(expect.stringContaining("51 of 100 objects"));
});

test("--accept for all buckets does not accept a later accident", async () => {
  const site = await following();
  const { source } = site;
  site.mirror.stop();
  const service = { address: "http://source.test", buckets: async () => [BUCKET], open: () => source };
  void runMirrors(site.parts, service, { everyMs: EVERY_MS, lossMax: 0.1, accepts: true, say() {} });
  await site.caughtUp();
  source.objects.clear();
  Object.assign(source, { identity: { clusterId: "new" } }).restart();
  site.wait(12_000);
  expect(await site.contents("a")).toStrictEqual(["old"]);
});

test.each([
  ["has ended", { endedAtMs: 1 }],
  ["has stopped", { stopped: "the source is empty" }],
  ["has another source", { source: "http://elsewhere.test/photos" }],
])("no process gets the lease of a mirror that %s", async (_, change) => {
  const { client, parts, until } = await paused();
  await until(mirrorRegister(client, BUCKET).update((state) => ({ ...state, ...change }), { by: "" }));
  const held = [];
  const work = async (lease) => void held.push(lease.state);
  await until(MirrorLease.hold(parts, () => {}, work));
  expect(held).toEqual([]);
});

test("the copy keeps its versioning and its object lock when the source has neither", async () => {
  const { source, buckets, until, caughtUp } = await following();
  await until(buckets.change(BUCKET, () => ({ objectLock: {} }), ""));
  source.hasVersions = false;
  await caughtUp();
  const { versioned, objectLock } = await until(buckets.requireCurrent(BUCKET));
  expect([statusOf(versioned), objectLock]).toEqual(["Enabled", {}]);
});

test("a bucket without a trash gets one when it becomes a copy", async () => {
  const { buckets, until, start, caughtUp } = await openSite({ hasVersions: false });
  await until(buckets.create(BUCKET, "", false, { hasNoTrash: true }));
  await start();
  await caughtUp();
  expect((await until(buckets.requireCurrent(BUCKET))).hasNoTrash).toBeUndefined();
});

test("a copy with --keep 0 gets its trash back if somebody turns that off", async () => {
  const { buckets, until, start, caughtUp } = await openSite({ hasVersions: false });
  const mirror = await start({ keepMs: 0 });
  await caughtUp();
  await until(buckets.change(BUCKET, () => ({ hasNoTrash: true }), ""));
  mirror.stop(); // a new process looks at the settings at once
  await start();
  await caughtUp();
  expect((await until(buckets.requireCurrent(BUCKET))).hasNoTrash).toBeUndefined();
});

test("a mirror does not shorten the bucket's own --keep", async () => {
  const { client, runtime, buckets, until, start, caughtUp, status } = await openSite({ hasVersions: false });
  await until(buckets.create(BUCKET, ""));
  await until(new Windows(client, runtime).setKeep(BUCKET, 5 * DAY_MS, ""));
  await start({ keepMs: DAY_MS });
  await caughtUp();
  expect((await status()).keepMs).toBe(5 * DAY_MS);
});
