/** When a mirror stops, and how it reports what it has not copied: rules 7 and 8 of docs/internals/mirror.md. */
import { expect, test } from "bun:test";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { mirrorFindings } from "../../../../src/core/doctor/mirrors.ts";
import { formatMirror } from "../../../../src/core/views/mirrors.ts";
import { LossWindow } from "../../../../src/frontends/s3/mirror/losses.ts";
import { mirrorMetrics } from "../../../../src/frontends/s3/mirror/metrics.ts";
import { runMirrors } from "../../../../src/frontends/s3/mirror/run.ts";
import { verifyCopy } from "../../../../src/frontends/s3/mirror/verify.ts";
import { BUCKET, EVERY_MS, openSite } from "./site.ts";

const HOUR_MS = 3_600_000;
const keysUpTo = (count: number) => Array.from({ length: count }, (_, index) => `key-${index}`);
const kindsOf = (mirrors) => mirrorFindings({ mirrors }).map(({ kind }) => kind);

async function following(count: number, source = {}, options = {}) {
  const site = await openSite({ hasVersions: false });
  Object.assign(site.source, source);
  for (const key of keysUpTo(count)) site.source.write(key, "old");
  const mirror = await site.start(options);
  await site.caughtUp();
  return { ...site, mirror };
}

for (const hasFeed of [true, false])
  test(`objects that are overwritten and then renamed in small steps stop the mirror, despite restarts (feed: ${hasFeed})`, async () => {
    const options = { lossMax: 0.4 };
    const site = await following(24, { hasFeed }, options);
    let { mirror } = site;
    for (const from of [0, 8, 16]) {
      mirror.stop();
      mirror = await site.start(options);
      const keys = keysUpTo(24).slice(from, from + 8);
      for (const key of keys) site.source.write(key, "encrypted");
      await site.caughtUp();
      for (const key of keys) {
        site.source.write(`${key}.locked`, "encrypted");
        site.source.write(key);
      }
      site.wait(2 * EVERY_MS);
    }
    expect(mirror.outcome?.message ?? "").toMatch(/2\d of 24 objects were deleted or set back/);
    expect(await site.contents("key-23")).toStrictEqual(["old", "encrypted"]);
    await site.start({ accepts: true });
    await site.caughtUp();
    site.source.write("key-0.locked");
    await site.caughtUp();
    expect(await site.differences()).toEqual({});
  });

test("only the objects of a baseline count as its losses, for an hour or twelve passes", () => {
  const stops = (nowMs: number, arrivalMs: number, everyMs?: number, lossMax = 0.1) => {
    const window = new LossWindow([{ atMs: 10, count: 100, lost: 50 }], everyMs, nowMs);
    window.count = 100;
    return window.whyStop([arrivalMs], lossMax, "keys") !== undefined;
  };
  expect([stops(HOUR_MS, 5), stops(11 * HOUR_MS, 5, HOUR_MS)]).toEqual([true, true]);
  expect([stops(HOUR_MS, 20), stops(2 * HOUR_MS, 5), stops(HOUR_MS, 5, undefined, 0.6)]).toEqual([false, false, false]);
});

const RESTORES = {
  "between two requests": [{}, { restoreId: "new" }, "changes"],
  "during a pass": [{}, { restoreId: "new" }, "list"],
  "and upgraded from release 0.3.0": [{ restoreId: undefined }, { restoreId: "new" }, "changes"],
  "to release 0.3.0": [{}, { restoreId: undefined }, "changes"],
  "to a release without a feed": [{}, { hasFeed: false }, "changes"],
};

for (const [when, [before, after, request]] of Object.entries(RESTORES))
  test(`a source that is restored ${when} stops the mirror before a single deletion`, async () => {
    const site = await following(2, before, { lossMax: 1 });
    const { source } = site;
    source.restart();
    source.onRequest = async (what) => {
      if (what !== request || !source.objects.delete("key-1")) return;
      Object.assign(source, after).restart();
    };
    site.wait(2 * EVERY_MS);
    expect(site.mirror.outcome?.message ?? "").toContain("restored from a snapshot");
    expect(await site.contents("key-1")).toStrictEqual(["old"]);
    await site.start({ accepts: true });
    await site.caughtUp();
    source.write("key-0");
    source.restart();
    await site.caughtUp();
    expect(await site.differences()).toEqual({});
  });

test("a restore from before the upgrade of the source does not stop the mirror", async () => {
  const site = await following(2, { restoreId: undefined });
  Object.assign(site.source, { restoreId: "long ago" }).restart();
  await site.caughtUp();
  site.source.write("key-0");
  await site.caughtUp();
  expect(await site.contents("key-0")).toStrictEqual(["old", undefined]);
});

test("what the key may not read shows in status, doctor, the metrics and verify, and is copied once it may", async () => {
  const site = await openSite();
  const { source } = site;
  const setting = source.setting.bind(source);
  const denied = new QdfsError("NOT_ALLOWED", "Access Denied", { status: 403, s3Code: "AccessDenied" });
  source.setting = (name) => (name === "object-lock" ? Promise.reject(denied) : setting(name));
  source.deniedLockActions = async () => ["s3:GetObjectRetention"];
  source.hidesTags = async () => true;
  source.write("a", "text");
  const mirror = await site.start();
  await site.caughtUp();
  const status = await site.status();
  expect(formatMirror(status, 10)).toMatch(/except for what the key may not read.*locks of objects \(s3:GetObjectRetention\)/s);
  expect(kindsOf([status])).toEqual(["mirror-unreadable"]);
  expect(mirrorMetrics([status], 0)).toContain('qdfs_mirror_unreadable{bucket="photos"} 3');
  const verified = await site.until(verifyCopy({ ...site, bucket: BUCKET, signal: new AbortController().signal }, () => {}));
  expect(verified.unreadable).toEqual([expect.stringContaining("locks"), expect.stringContaining("tags")]);
  mirror.stop();
  Object.assign(source, { setting, hidesTags: undefined }).amend("a", 0, { "x-amz-tagging": "was=hidden" }, false);
  await site.start();
  await site.caughtUp();
  expect([(await site.status()).unreadable, await site.differences()]).toEqual([[], {}]);
});

test("a source that cannot be listed and a bucket that cannot become a copy are shown until the mirror begins", async () => {
  const site = await openSite({ hasVersions: false });
  const { client, runtime, source } = site;
  await site.until(client.put(`/${BUCKET}/own`, Buffer.from("own")));
  const buckets = () => source.has("").then(() => [BUCKET]);
  const parts = { client, runtime, signal: new AbortController().signal };
  const shown = async () => {
    site.wait(8_000);
    return await site.until(site.mirrors.list());
  };
  source.isCut = true;
  void runMirrors(
    parts,
    { address: "http://source.test", buckets, open: () => source },
    { everyMs: EVERY_MS, lossMax: 1, say() {} },
  );
  expect(await shown()).toMatchObject([{ bucket: "*", state: "cannot begin", problem: "the link is cut" }]);
  source.isCut = false;
  const refused = await shown();
  expect(refused).toMatchObject([{ bucket: BUCKET, problem: expect.stringContaining("/photos/own") }]);
  expect(kindsOf(refused)).toEqual(["mirror-cannot-begin"]);
  expect(mirrorMetrics(refused, 0)).toContain('qdfs_mirror_cannot_begin{bucket="photos"} 1');
  await site.until(client.remove(`/${BUCKET}/own`));
  await site.caughtUp();
  expect(await shown()).toMatchObject([{ bucket: BUCKET, state: "running" }]);
});

test("a mirror of all buckets reports one whose mirror has ended, and takes it over when it has begun again", async () => {
  const site = await openSite();
  const { client, runtime, source, mirrors } = site;
  const service = { address: "http://source.test", buckets: async () => [BUCKET], open: () => source };
  void runMirrors({ client, runtime, signal: new AbortController().signal }, service, {
    everyMs: EVERY_MS,
    lossMax: 1,
    say() {},
  });
  await site.caughtUp();
  await site.until(mirrors.end(BUCKET, "test"));
  site.wait(12_000);
  expect(JSON.stringify(mirrorFindings({ mirrors: await site.until(mirrors.list()) }))).toContain("no longer copied");
  const byHand = await site.start({ beginsAgain: true });
  await site.caughtUp();
  byHand.stop();
  site.wait(20_000);
  await site.caughtUp();
  expect(await site.until(mirrors.list())).toMatchObject([{ state: "running" }]);
});

test("the log and verify name the failed keys for which the status has no room", async () => {
  const site = await openSite();
  const [keys, said] = [keysUpTo(23), []];
  for (const key of keys) site.source.unreadable.add(key);
  for (const key of keys) site.source.write(key, "new");
  await site.start({ say: (text) => said.push(text) });
  site.wait(12_000);
  expect(said).toEqual(expect.arrayContaining(keys.map((key) => `"${key}" cannot be copied: Access Denied`)));
  expect(formatMirror(await site.status(), 10)).toMatch(/and 3 more.*qdfs mirror verify photos/s);
  expect(Object.keys(await site.differences())).toHaveLength(23);
});
