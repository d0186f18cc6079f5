/** The rules of docs/internals/mirror.md, each with the cases in which a mirror without it would go wrong. */
import { expect, test } from "bun:test";
import { DAY_MS } from "../../../../src/core/base/units.ts";
import { rulesInForce } from "../../../../src/core/bucket-settings/settings.ts";
import { LOCK } from "../../../../src/core/cluster/retention/locks.ts";
import { mirrorFindings } from "../../../../src/core/doctor/mirrors.ts";
import { copyBucket } from "../../../../src/frontends/s3/import/copy-bucket.ts";
import { mirrorMetrics } from "../../../../src/frontends/s3/mirror/metrics.ts";
import { BUCKET, EVERY_MS, openSite } from "./site.ts";

const keysUpTo = (count: number) => Array.from({ length: count }, (_, index) => `key-${index}`);
const findingsOf = async (site) => mirrorFindings({ mirrors: [await site.status()] }).map(({ kind }) => kind);

/** A site whose mirror has copied these keys, each with the content "old". */
async function following(keys: readonly string[], options = {}) {
  const site = await openSite(options);
  for (const key of keys) site.source.write(key, "old");
  site.wait(10);
  const mirror = await site.start();
  await site.caughtUp();
  return { ...site, mirror };
}

async function importBucket({ client, source, runtime, until }, keep = {}, overwrites = false) {
  const report = { failed: 0, attempt: (_, work) => work() };
  const context = { output: { row() {}, notice() {} }, report, progress: { advance() {} }, by: "" };
  await until(
    copyBucket(
      client,
      { remote: source, bucket: BUCKET, prefix: "", runtime, directory: `/${BUCKET}`, keep, overwrites },
      context,
    ),
  );
}

test("versions and delete markers keep their order, times and tags", async () => {
  const site = await openSite();
  for (const content of ["one", undefined, undefined, "two"]) {
    site.source.write("a", content, { "x-amz-tagging": `is=${content}` });
    site.wait(1_000);
  }
  await site.start();
  await site.caughtUp();
  // These are more versions than one change of the feed has.
  site.source.write("a", "three");
  for (const content of [undefined, "four", "five"]) site.source.write("a", content);
  site.source.amend("a", -2, { "x-amz-tagging": "is=changed" });
  await site.caughtUp();
  expect(await site.contents("a")).toStrictEqual(["one", undefined, undefined, "two", "three", undefined, "four", "five"]);
  const versions = await site.versions("a");
  expect(versions.map(({ writtenAtMs }) => writtenAtMs)).toEqual(site.source.objects.get("a").map(({ atMs }) => atMs));
  expect(versions.flatMap(({ headers }) => headers["x-amz-tagging"] ?? [])).toEqual(["is=one", "is=two", "is=changed"]);
  expect([await site.differences(), await findingsOf(site)]).toEqual([{}, []]);
});

for (const hasFeed of [true, false])
  test(`1: a key that fails holds back the time, but not the other keys (feed: ${hasFeed})`, async () => {
    const site = await following(["a"], { hasFeed });
    const writtenAtMs = site.runtime.clock.wallMs();
    site.source.unreadable.add("bad");
    for (const key of ["bad", "good"]) site.source.write(key, "new");
    site.wait(15_000);
    const status = await site.status();
    expect(status).toMatchObject({ failedCount: 1, failed: [{ key: "bad", why: "Access Denied" }] });
    expect(status.completeAtMs).toBeLessThanOrEqual(writtenAtMs);
    expect([await site.contents("good"), await findingsOf(site)]).toStrictEqual([["new"], ["mirror-failing"]]);
    site.source.unreadable.clear();
    await site.caughtUp();
    expect(await site.contents("bad")).toStrictEqual(["new"]);
  });

test("1: failed keys for which the register has no room hold back the time, until a full pass has copied them", async () => {
  const site = await following([]);
  const writtenAtMs = site.runtime.clock.wallMs();
  const keys = keysUpTo(25);
  for (const key of keys) site.source.unreadable.add(key);
  for (const key of keys) site.source.write(key, "new");
  site.wait(8_000);
  for (const { key } of (await site.status()).failed) site.source.unreadable.delete(key);
  site.wait(15_000);
  expect(await site.status()).toMatchObject({ failedCount: 5 });
  expect((await site.status()).completeAtMs).toBeLessThanOrEqual(writtenAtMs);
  site.source.unreadable.clear();
  await site.caughtUp();
  expect(await site.differences()).toEqual({});
});

test("1: the time stands still while the feed may be incomplete, the link is cut, or no mirror runs", async () => {
  const site = await following(["a"]);
  const expectHeld = async (kind: string) => {
    const sinceMs = site.runtime.clock.wallMs();
    site.source.write("a", kind);
    site.wait(20_000);
    const status = await site.status();
    expect([status.completeAtMs <= sinceMs, await findingsOf(site)]).toEqual([true, [kind]]);
    expect(Number(/^qdfs_mirror_age_seconds\S+ (.*)$/m.exec(mirrorMetrics([status], 5_000))[1])).toBeGreaterThanOrEqual(25);
  };
  site.source.isComplete = false;
  await expectHeld("mirror-behind");
  Object.assign(site.source, { isComplete: true, isCut: true });
  await expectHeld("mirror-behind");
  site.mirror.kill();
  site.source.isCut = false;
  await expectHeld("mirror-not-running");
});

test("1: without a feed, the time is that at which the last pass began", async () => {
  const site = await following(keysUpTo(8), { hasFeed: false, hasVersions: false });
  let [pages, writtenAtMs] = [0, 0];
  site.source.onRequest = async (what) => {
    if (what === "changes" && writtenAtMs > 0) site.source.isCut = true;
    if (what !== "list" || ++pages !== 2) return;
    site.source.write("key-0", "behind the listing");
    writtenAtMs = site.runtime.clock.wallMs();
  };
  site.wait(3 * EVERY_MS);
  expect(await site.contents("key-0")).toStrictEqual(["old"]);
  expect((await site.status()).completeAtMs).toBeWithin(writtenAtMs - 1_000, writtenAtMs);
});

test("2: versions that the source discards stay, and locks only get stronger", async () => {
  const site = await following(["a", "b"]);
  const { source } = site;
  const lock = (mode: string, days: number, hold: string) => ({
    [LOCK.MODE]: mode,
    [LOCK.UNTIL]: new Date(1_700_000_000_000 + days * DAY_MS).toISOString(),
    [LOCK.HOLD]: hold,
  });
  source.write("a", "new");
  source.write("locked", "text", lock("GOVERNANCE", 5, "ON"));
  await site.caughtUp();
  source.discard("a", 1);
  source.discard("b", 0);
  source.amend("locked", 0, lock("GOVERNANCE", 1, "OFF"));
  await site.caughtUp();
  expect([await site.contents("a"), await site.contents("b")]).toStrictEqual([
    ["old", "new", "old"],
    ["old", undefined],
  ]);
  expect((await site.versions("locked"))[0].headers).toMatchObject(lock("GOVERNANCE", 5, "ON"));
  source.amend("locked", 0, lock("COMPLIANCE", 9, "OFF"));
  await site.caughtUp();
  expect((await site.versions("locked"))[0].headers).toMatchObject(lock("COMPLIANCE", 9, "ON"));
  expect(await site.differences()).toEqual({});
});

test("2: without versioning, a deleted object goes to the trash as of now; later versioning keeps every version", async () => {
  const site = await following(["a"], { hasVersions: false });
  const deletedAtMs = site.runtime.clock.wallMs();
  site.source.write("a");
  await site.caughtUp();
  expect(await site.contents("a")).toStrictEqual(["old", undefined]);
  expect((await site.versions("a"))[1].writtenAtMs).toBeGreaterThanOrEqual(deletedAtMs);
  site.source.hasVersions = true;
  for (const content of keysUpTo(15)) site.source.write("b", content);
  await site.caughtUp();
  expect(await site.contents("b")).toStrictEqual(keysUpTo(15));
});

test("2: a version that the source takes back counts as replaced now, so a rule for old versions does not discard it", async () => {
  const site = await following(["a"]);
  site.source.write("a", "wanted");
  await site.caughtUp();
  site.runtime.wallSkewMs += 100 * DAY_MS;
  await site.until(site.client.confirmClock(site.runtime.clock.wallMs()));
  const discardedAtMs = site.runtime.clock.wallMs();
  site.source.discard("a", 1);
  await site.caughtUp();
  expect(await site.contents("a")).toStrictEqual(["old", "wanted", "old"]);
  expect((await site.versions("a"))[2].writtenAtMs).toBeGreaterThanOrEqual(discardedAtMs);
  expect(await site.differences()).toEqual({});
});

test("2 and 3: the source's rules are disabled, no current object expires, and discarded versions stay away", async () => {
  const site = await openSite();
  const { source, buckets, client } = site;
  const discards = "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>";
  source.lifecycle = `<L><Rule><ID>theirs</ID><Prefix/><Status>Enabled</Status>${discards}</Rule></L>`;
  for (const [key, content] of [["a", "one"], ["a", "two"], ["a", "three"], ["b", "one"], ["b"]]) {
    source.write(key, content);
    site.wait(10);
  }
  await site.start();
  await site.caughtUp();
  expect((await site.until(buckets.requireCurrent(BUCKET))).lifecycle).toMatchObject([{ id: "theirs", isOff: true }]);
  const lifecycle = [{ id: "ours", prefix: "", tags: {}, expireAfterMs: 1, discardAfterMs: DAY_MS }];
  const settings = await site.until(buckets.change(BUCKET, () => ({ lifecycle }), ""));
  expect(rulesInForce(settings)).toEqual([{ id: "ours", prefix: "", tags: {}, discardAfterMs: DAY_MS }]);
  for (const key of ["a", "b"])
    for (const { version, operation } of (await site.versions(key)).slice(0, -1))
      await site.until(client.removeVersion(`/${BUCKET}/${key}`, { version, random: operation.random }));
  source.discard("a", 2);
  source.restart();
  await site.caughtUp();
  expect([await site.contents("a"), await site.contents("b")]).toStrictEqual([["three", "two"], [undefined]]);
  expect(await site.differences()).toEqual({});
});

test("4: an object that was written at the copy is reported, and neither overwritten nor deleted", async () => {
  const site = await following(["a", "b", "c"]);
  const putHere = (key: string) => site.client.put(`/${BUCKET}/${key}`, Buffer.from("here"));
  for (const key of ["a", "b"]) await site.until(putHere(key));
  // This one is written after the mirror has looked.
  site.source.onRequest = async (what) => void (what === "get" && (await putHere("c")));
  for (const [key, content] of [["a", "new"], ["b"], ["c", "new"]]) site.source.write(key, content);
  site.wait(8_000);
  expect((await site.status()).failed.map(({ key }) => key).sort()).toEqual(["a", "b", "c"]);
  for (const key of ["a", "b", "c"]) expect(await site.contents(key)).toStrictEqual(["old", "here"]);
  site.source.onRequest = async () => {};
  for (const key of ["a", "b", "c"]) await site.until(site.client.remove(`/${BUCKET}/${key}`));
  await site.caughtUp();
  expect(await site.differences()).toEqual({});
});

test("5: a mirror that wakes up after its end changes nothing, and does not begin again", async () => {
  const site = await following(["a", "b"]);
  site.source.onRequest = async (what) => {
    if (what !== "answer" || site.source.objects.get("a").length === 1) return;
    site.source.onRequest = async () => {};
    // The register changes first, and the mirror has not seen that yet.
    void site.mirrors.end(BUCKET, "");
    while ((await site.mirrors.state(BUCKET)).endedAtMs === undefined);
    await site.client.remove(`/${BUCKET}/a`);
  };
  site.source.write("a", "new");
  site.wait(10_000);
  expect([site.mirror.outcome, await site.contents("a")]).toStrictEqual(["ended", ["old", undefined]]);
  expect((await site.until(site.buckets.requireCurrent(BUCKET))).copyOf).toBeUndefined();
  const [inServer, byHand] = [await site.start(), await site.start({ beginsAgain: true })];
  site.wait(3_000);
  expect([inServer.outcome, byHand.outcome?.code]).toEqual(["ended", "WRONG_STATE"]);
});

test("5: of two mirrors one works, and the other takes over when it dies", async () => {
  const site = await following([]);
  await site.start();
  site.source.write("a", "one");
  await site.caughtUp();
  site.mirror.kill();
  site.source.write("a", "two");
  await site.caughtUp();
  expect([await site.contents("a"), site.source.reads]).toStrictEqual([["one", "two"], 2]);
});

test("6: a mirror begins in a bucket that an import has filled, but not beside other objects, and not in its source", async () => {
  const site = await openSite({ hasVersions: false });
  const { source, client } = site;
  const outcome = async (options = {}) => {
    const mirror = await site.start(options);
    site.wait(5_000);
    return mirror.outcome?.code;
  };
  source.write("a", "imported");
  source.identity = { clusterId: client.map.clusterId };
  expect(await outcome()).toBe("BAD_USAGE");
  source.identity = { clusterId: "other" };
  await importBucket(site);
  await site.until(client.put(`/${BUCKET}/own`, Buffer.from("own")));
  expect(await outcome()).toBe("WRONG_STATE");
  source.write("own", "other");
  expect([await outcome(), await site.status()]).toEqual(["WRONG_STATE", undefined]);
  await site.until(client.remove(`/${BUCKET}/own`));
  expect(await outcome()).toBeUndefined();
  expect([await site.contents("a"), await site.differences()]).toStrictEqual([["imported"], {}]);
  source.address = "http://elsewhere.test/photos";
  expect(await outcome()).toBe("WRONG_STATE");
});

test("6: a mirror does not begin in an imported bucket that clients have written to since", async () => {
  const site = await openSite({ hasVersions: false });
  for (const key of ["changed", "deleted"]) site.source.write(key, "imported");
  await importBucket(site, { times: true });
  await site.until(site.client.put(`/${BUCKET}/changed`, Buffer.from("here")));
  await site.until(site.client.remove(`/${BUCKET}/deleted`));
  const refused = await site.start();
  site.wait(5_000);
  expect([refused.outcome?.code, await site.contents("deleted")]).toStrictEqual(["WRONG_STATE", ["imported", undefined]]);
  // What the source has deleted since the import is no sign of a writer here.
  await site.until(site.client.remove(`/${BUCKET}/changed`));
  await importBucket(site, { times: true }, true);
  site.source.write("deleted");
  await site.start();
  await site.caughtUp();
  expect(await site.differences()).toEqual({});
});

test("an import with times replaces a newer file as of now, so that its earlier version is kept as long as any", async () => {
  const site = await openSite({ hasVersions: false });
  site.source.write("a", "imported");
  site.wait(1_000);
  await site.until(site.client.put(`/${BUCKET}/a`, Buffer.from("here")));
  site.wait(5_000);
  const beganMs = site.runtime.clock.wallMs();
  await importBucket(site, { times: true }, true);
  expect((await site.versions("a"))[1].writtenAtMs).toBeGreaterThanOrEqual(beganMs);
});

const ACCIDENTS = {
  "is another cluster": (source) => Object.assign(source, { identity: { ...source.identity, clusterId: "new" } }),
  "was created again": (source) => Object.assign(source, { identity: { ...source.identity, createdAt: "2021" } }),
  "is empty": (source) => source.objects.clear(),
  "was rolled back": (source) => keysUpTo(4).map((key) => source.discard(key, 1)),
};

for (const [what, happen] of Object.entries(ACCIDENTS))
  test(`7: the mirror stops if its source ${what}, until that is accepted`, async () => {
    const site = await following(keysUpTo(12));
    for (const key of keysUpTo(4)) site.source.write(key, "new");
    await site.caughtUp();
    happen(site.source);
    site.source.restart();
    site.wait(4_000);
    const again = await site.start();
    site.wait(2_000);
    expect([site.mirror.outcome?.code, again.outcome?.code, await findingsOf(site)]).toEqual([
      "WRONG_STATE",
      "WRONG_STATE",
      ["mirror-stopped"],
    ]);
    expect(await site.contents("key-0")).toStrictEqual(["old", "new"]);
    await site.start({ accepts: true });
    await site.caughtUp();
    expect([await site.differences(), (await site.until(site.mirrors.state(BUCKET))).isAccepted]).toEqual([{}, undefined]);
  });

test("7: the mirror stops if the feed reports that most objects are deleted", async () => {
  const keys = keysUpTo(44);
  const site = await following(keys, { hasVersions: false });
  for (const key of keys) site.source.write(key);
  site.wait(5_000);
  expect([site.mirror.outcome?.code, (await site.until(site.client.usage(`/${BUCKET}`))).files]).toEqual(["WRONG_STATE", 24]);
});

test("7: an object that the listing leaves out is not deleted", async () => {
  const site = await following(["a", "b"], { hasFeed: false, hasVersions: false });
  site.source.unlisted.add("a");
  site.wait(2 * EVERY_MS);
  expect([await site.contents("a"), (await site.status()).failedCount]).toStrictEqual([["old"], 1]);
});

for (const hasFeed of [true, false])
  test(`a change that no feed reports is found by verify, and by the daily comparison (feed: ${hasFeed})`, async () => {
    const site = await following(["a", "b"], { hasFeed });
    site.source.amend("a", 0, { "x-amz-tagging": "is=new" }, false);
    expect(await site.differences()).toEqual({ a: "its tags differ" });
    await site.until(site.mirrors.repair(BUCKET, ""));
    site.wait(8_000);
    expect(await site.differences()).toEqual({});
    site.source.amend("b", 0, { "x-amz-meta-is": "new" }, false);
    site.runtime.wallSkewMs += DAY_MS;
    site.wait(3 * EVERY_MS);
    expect((await site.versions("b")).at(-1).metadata).toEqual({ is: "new" });
    expect(site.runtime.clock.wallMs() - (await site.status()).comparedAtMs).toBeLessThan(4 * EVERY_MS);
  });

test("objects that MinIO hides below another object are no loss, and fail only if they have changed", async () => {
  const hidden = ["a/1", "a/2", "a/3/4"];
  const site = await following(hidden, { hasFeed: false, hasVersions: false });
  site.source.write("a", "hides the others");
  for (const key of hidden) site.source.unlisted.add(key);
  await site.caughtUp();
  expect(await site.differences()).toEqual({});
  site.source.write("a/1", "new");
  site.wait(2 * EVERY_MS);
  expect((await site.status()).failed).toMatchObject([{ key: "a/1", why: expect.stringContaining('below the object "a"') }]);
});

test("directory markers count neither as objects nor as losses", async () => {
  const site = await following(["a", "b", "c"], { hasFeed: false, hasVersions: false });
  for (const key of ["d/", "e/"]) site.source.write(key, "");
  await site.caughtUp();
  site.source.objects.clear();
  site.wait(2 * EVERY_MS);
  expect(JSON.stringify(await site.status())).toContain("3 of 3 objects are gone");
});

for (const [key, request] of [
  ["d/", 3],
  ["a/b", 1],
])
  test(`a deleted ${key} that is written again before existence check ${request} is copied by the same pass`, async () => {
    const site = await following(["a", key], { hasFeed: false, hasVersions: false });
    const { source } = site;
    let checks = 0;
    source.write(key);
    source.onRequest = async (what) => {
      if (what === "has" && ++checks === request) source.write(key, "old", { "x-amz-meta-is": "new" });
      if (what === "changes" && checks > 0) source.isCut = true;
    };
    site.wait(2 * EVERY_MS);
    expect((await site.versions(key)).at(-1).metadata).toEqual({ is: "new" });
  });

test("a marker is kept while the source answers for its directory without listing it", async () => {
  const site = await following(["d/"], { hasFeed: false, hasVersions: false });
  site.source.unlisted.add("d/");
  await site.caughtUp();
  expect([await site.contents("d/"), await site.differences()]).toStrictEqual([["old"], {}]);
});
