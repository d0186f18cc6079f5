/** The retention guarantee of `qdfs mirror --keep`. */
import { expect, spyOn, test } from "bun:test";
import { mirrorsIfAny } from "../../../../src/cli/administration/mirrors-if-any.ts";
import { DAY_MS } from "../../../../src/core/cluster/retention/lifecycle.ts";
import { exactnessAt, windowOf } from "../../../../src/core/cluster/retention/window.ts";
import { mirrorFindings } from "../../../../src/core/doctor/mirrors.ts";
import { Mirrors, mirrorRegister } from "../../../../src/frontends/buckets/mirrors.ts";
import { protectWindow, WRITE_RULES } from "../../../../src/frontends/buckets/object-writes.ts";
import { findPurges } from "../../../../src/frontends/buckets/purging-changes.ts";
import { Windows } from "../../../../src/frontends/buckets/windows.ts";
import { applyKeep } from "../../../../src/frontends/s3/mirror/keep.ts";
import { LONG } from "../../../support/long.ts";
import { BUCKET, openSite } from "./site.ts";

const DISCARD_ALL = [{ id: "all", prefix: "", tags: {}, discardAfterMs: 1 }];

async function open(options = {}) {
  const site = await openSite({ hasVersions: false, shape: { keepVersions: 1, autoPurge: true }, ...options });
  return {
    ...site,
    /** Writes the contents one by one, so that the mirror receives each. Undefined stands for a deletion. */
    async receive(key: string, contents: readonly (string | undefined)[]) {
      for (const content of contents) {
        site.source.write(key, content);
        await site.caughtUp();
      }
    },
    /** Moves the cluster time forward, and lets the lifecycle collector work. */
    async passDays(days: number) {
      site.runtime.wallSkewMs += days * DAY_MS;
      await site.until(site.client.confirmClock(site.runtime.clock.wallMs()));
      site.wait(11 * 60_000);
    },
    findings: async () => mirrorFindings({ mirrors: [await site.status()] }).map(({ kind }) => kind),
  };
}

test.if(LONG)("every content stays for 30 days, whatever the retention says, and then the usual retention applies", async () => {
  const site = await open({ shape: { keepVersions: 1, garbage: { tombstoneGraceMs: 20_000, orphanAgeMs: 0 } } });
  const contents = Array.from({ length: 14 }, (_, at) => `text ${at}`);
  await site.start();
  await site.receive("deleted", ["text", undefined]);
  const beforeMs = site.runtime.clock.wallMs() - 1;
  await site.receive("a", contents);
  await site.passDays(29);
  expect([await site.contents("a"), await site.contents("deleted")]).toStrictEqual([contents, ["text", undefined]]);
  expect(await site.until(site.client.versionAtTime(`/${BUCKET}/a`, beforeMs))).toEqual({ version: undefined, isDropped: false });
  expect(await site.status()).toMatchObject({ hasVersions: false, keepMs: 30 * DAY_MS });
  await site.passDays(2);
  expect([await site.contents("a"), await site.contents("deleted")]).toStrictEqual([contents.slice(-2), []]);
});

test.if(LONG)("lifecycle rules wait for --keep, which counts from the arrival of the next version", async () => {
  const site = await open({ hasVersions: true });
  const contents = Array.from({ length: 14 }, (_, at) => `text ${at}`);
  for (const content of contents) site.source.write("a", content);
  await site.passDays(100);
  await site.start({ keepMs: 3 * DAY_MS });
  await site.caughtUp();
  await site.until(site.buckets.change(BUCKET, () => ({ lifecycle: DISCARD_ALL }), ""));
  site.source.discard("a", 0);
  await site.passDays(2);
  expect(await site.contents("a")).toStrictEqual(contents);
  await site.passDays(2);
  expect(await site.contents("a")).toStrictEqual(contents.slice(-1));
});

test.if(LONG)("a copy with versioning keeps its versions beyond --keep", async () => {
  const site = await open({ hasVersions: true });
  await site.start();
  await site.receive("a", ["one", "two", undefined]);
  await site.until(site.mirrors.end(BUCKET, ""));
  await site.until(site.buckets.setVersioning(BUCKET, false, ""));
  await site.passDays(40);
  expect(await site.contents("a")).toStrictEqual(["one", "two", undefined]);
});

test.if(LONG)("the guarantee outlasts the end of the mirror, but does not cover later writes", async () => {
  const site = await open({ shape: { keepVersions: 1, garbage: { tombstoneGraceMs: 20_000, orphanAgeMs: 0 } } });
  const { client, buckets, until } = site;
  const codeOf = (work) => until(work).catch(({ code }) => code);
  await site.start();
  await site.receive("a", ["one", "two"]);
  await until(site.mirrors.end(BUCKET, ""));
  for (const content of ["three", "four"]) await until(client.put(`/${BUCKET}/a`, Buffer.from(content)));
  await until(client.remove(`/${BUCKET}/a`));
  await site.passDays(29);
  expect(await codeOf(buckets.change(BUCKET, () => ({ hasNoTrash: true }), ""))).toBe("InvalidBucketState");
  expect(await codeOf(buckets.remove(BUCKET, ""))).toBe("BucketNotEmpty");
  expect(await site.contents("a")).toStrictEqual(["one", "two", "four", undefined]);
  await site.passDays(2);
  site.wait(60_000);
  expect([await site.contents("a"), await codeOf(buckets.remove(BUCKET, ""))]).toStrictEqual([[], undefined]);
});

test("a full copy stops its mirror, drops nothing, and goes on when there is room", async () => {
  const site = await open();
  await site.start();
  await site.receive("a", ["one", "two", "three"]);
  const { files } = site.cluster.disk(1);
  const { bytesMax } = files;
  files.bytesMax = 1;
  site.wait(2_000);
  site.source.write("a", "four");
  site.wait(40_000);
  expect(await site.status()).toMatchObject({ state: "stopped", failedCount: 0, problem: expect.stringContaining("free space") });
  expect(await site.findings()).toEqual(["mirror-full"]);
  // `qdfs status` and `qdfs doctor` skip the mirrors during other outages.
  const status = await site.until(site.client.status());
  const ask = spyOn(Mirrors.prototype, "listIfPossible").mockResolvedValue([await site.status()]);
  const shown = await mirrorsIfAny(site.client, status).finally(() => ask.mockRestore());
  expect([status.state, shown]).toMatchObject(["unavailable", [{ bucket: BUCKET }]]);
  files.bytesMax = bytesMax;
  await site.caughtUp();
  site.wait(5_000);
  expect([await site.contents("a"), await site.findings()]).toStrictEqual([["one", "two", "three", "four"], []]);
});

test("a stored mirror without a period keeps its retention until --keep is set, which is remembered", async () => {
  const site = await open();
  const { address: source } = site.source;
  const state = { source, beganAtMs: 1, owner: "", beatAtMs: 0, reachedAtMs: 0, comparedAtMs: 0, failed: [] };
  await site.until(site.buckets.create(BUCKET, "", false, { copyOf: source }));
  await site.until(mirrorRegister(site.client, BUCKET).replace(undefined, state));
  await site.start();
  await site.receive("a", ["one", "two", "three"]);
  expect(await site.findings()).toEqual(["mirror-without-keep"]);
  for (const keepMs of [DAY_MS, undefined]) {
    await site.start({ keepMs });
    site.wait(3_000);
  }
  await site.receive("a", ["four"]);
  expect(await site.contents("a")).toStrictEqual(["two", "three", "four"]);
  expect([await site.findings(), (await site.status()).keepMs]).toEqual([[], DAY_MS]);
});

test.each([false, true])("a new bucket of a mirrored source gets the default --keep; named: %p", async (beginsAgain) => {
  const site = await open();
  await site.until(site.buckets.create("older", "", false, { copyOf: "http://source.test/older" }));
  await site.start({ beginsAgain });
  await site.caughtUp();
  expect((await site.status()).keepMs).toBe(30 * DAY_MS);
});

test("a shorter --keep that deletes history at once waits for --yes", async () => {
  const site = await open();
  await site.start();
  await site.receive(
    "a",
    Array.from({ length: 13 }, (_, index) => `version ${index}`),
  );
  for (const [yes, keepMs] of [
    [false, 30 * DAY_MS],
    [true, 1_000],
  ]) {
    site.wait(5_000);
    const parts = { client: site.client, runtime: site.runtime, bucket: BUCKET };
    expect(await site.until(applyKeep(parts, { keepMs: 1_000, yes, say: () => {} }))).toBe(keepMs);
  }
});

test("a shorter period of the bucket's own purges at once only if an old version has outlived it", async () => {
  const site = await open();
  await site.start();
  await site.receive("a", ["one", "two"]);
  site.wait(120_000);
  const settings = await site.until(site.buckets.readSettings(BUCKET));
  const purges = (forMs) => site.until(findPurges(site.client, BUCKET, settings, { keep: { forMs, isOwn: true } }));
  expect(await purges(DAY_MS)).toEqual([]);
  expect(await purges(60_000)).toMatchObject([["keep", expect.any(String)]]);
});

test("a copy that is deleted while its mirror runs gets its --keep again", async () => {
  const site = await open();
  await site.start({ keepMs: DAY_MS });
  await site.caughtUp();
  await site.until(site.buckets.remove(BUCKET, ""));
  site.wait(65_000);
  await site.receive("a", ["one", "two", "three"]);
  expect([await site.contents("a"), (await site.status()).keepMs]).toStrictEqual([["one", "two", "three"], DAY_MS]);
});

test("an overwrite that the source backdates does not change what the copy had at an earlier time", async () => {
  const site = await open();
  await site.start();
  await site.receive("a", ["good"]);
  const [{ atMs }] = site.source.objects.get("a");
  site.wait(10_000);
  const beforeMs = site.runtime.clock.wallMs() - 1;
  site.source.write("a", "bad");
  site.source.objects.get("a")[0].atMs = atMs + 1;
  await site.caughtUp();
  expect(await site.until(site.client.versionAt(`/${BUCKET}/a`, beforeMs))).toMatchObject({ version: 1 });
  expect([await site.contents("a"), await site.differences()]).toStrictEqual([["good", "bad"], {}]);
});

test.each([false, true])("a copy's window opens when it is complete, and outlasts the mirror; own: %p", async (isOwn) => {
  const site = await open();
  const { client, runtime, until } = site;
  const windows = new Windows(client, runtime, site.buckets);
  const facts = () => until(windows.facts(BUCKET));
  const beforeMs = runtime.clock.wallMs();
  await site.start();
  await site.receive("a", ["one", "two"]);
  const { fromMs, toMs } = windowOf(await facts());
  expect([fromMs > beforeMs, toMs <= (await site.status()).completeAtMs]).toEqual([true, true]);
  if (isOwn) await until(windows.setKeep(BUCKET, DAY_MS, ""));
  await until(site.mirrors.end(BUCKET, ""));
  const afterMs = runtime.clock.wallMs() - 100;
  expect([windowOf(await facts()).fromMs, exactnessAt(await facts(), afterMs).isExact]).toEqual([fromMs, isOwn]);
  const deletion = protectWindow(site, WRITE_RULES.s3, `/${BUCKET}/a`, (await site.versions("a"))[0]);
  const outcome = [await until(deletion).catch(({ code }) => code), windowOf(await facts())?.fromMs];
  expect(outcome).toEqual(isOwn ? ["AccessDenied", fromMs] : [undefined, undefined]);
});
