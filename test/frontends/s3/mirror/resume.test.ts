/** A mirror goes on after its source was restored or moved, and after a failback. */
import { expect, test } from "bun:test";
import { HEADERS_BYTES_MAX } from "../../../../src/core/limits.ts";
import { ownOrigin } from "../../../../src/frontends/s3/import/matching.ts";
import { OwnCopy } from "../../../../src/frontends/s3/mirror/ancestry.ts";
import {
  formatOrigin,
  ORIGINS,
  originHeaders,
  originsIn,
  parseOrigins,
} from "../../../../src/frontends/s3-protocol/attributes.ts";
import { md5 } from "../mock-bucket.ts";
import { BUCKET, openSite } from "./site.ts";

const idsOf = ({ headers }) => originsIn(headers).map(({ versionId }) => versionId);

async function putHere(site, key: string, content: string) {
  await site.until(site.client.put(`/${BUCKET}/${key}`, Buffer.from(content), { headers: () => ({ etag: md5(content) }) }));
  site.wait(10);
}

/** Replaces the source with a cluster that has mirrored these keys from the site. Its clock is off by `skewMs`. */
async function restoreSource(site, keys: readonly string[], { skewMs = 0, tellsOrigins = true, isEnded = true } = {}) {
  const { source, client, runtime } = site;
  for (const key of keys) {
    const contents = await site.contents(key);
    const versions = (await site.versions(key)).map((stored, at) => ({
      id: `new${at}`,
      atMs: stored.writtenAtMs + skewMs,
      content: contents[at],
      headers: tellsOrigins ? { [ORIGINS]: [ownOrigin(stored), ...originsIn(stored.headers)].map(formatOrigin).join(",") } : {},
    }));
    source.objects.set(key, source.hasVersions ? versions : versions.slice(-1));
  }
  const ancestors = [{ clusterId: client.map.clusterId, bucket: BUCKET }];
  const mirror = { ancestors, completeAtMs: runtime.clock.wallMs(), isEnded };
  Object.assign(source, { identity: { clusterId: "new" }, mirror, reads: 0 }).restart();
  site.wait(10);
}

async function outcomeOf(site, options = {}) {
  const mirror = await site.start(options);
  site.wait(3_000);
  return mirror.outcome;
}

for (const how of [{ skewMs: -5_000 }, { skewMs: 5_000 }, { tellsOrigins: false }])
  test(`a source that was restored from the copy is not copied again, and all IDs are kept (${JSON.stringify(how)})`, async () => {
    const site = await openSite();
    for (const content of ["one", undefined, "one", "two"]) {
      site.source.write("a", content);
      site.wait(10);
    }
    const mirror = await site.start();
    await site.caughtUp();
    site.source.discard("a", 3);
    await site.caughtUp();
    mirror.stop();
    site.wait(6_000);
    await restoreSource(site, ["a"], how);
    site.source.write("a", "three");
    await site.start({ accepts: true });
    await site.caughtUp();
    expect(await site.contents("a")).toStrictEqual(["one", undefined, "one", "two", "one", "three"]);
    expect([site.source.reads, await site.differences()]).toEqual([1, {}]);
    expect(idsOf((await site.versions("a"))[2])).toEqual(expect.arrayContaining(["new2", "id3"]));
  });

for (const hasVersions of [true, false])
  test(`after a failback, the old copy follows again, but gives up later writes only with --accept (versions: ${hasVersions})`, async () => {
    const site = await openSite({ hasVersions });
    site.source.write("a", "first");
    await site.start();
    await site.caughtUp();
    await site.until(site.mirrors.end(BUCKET, ""));
    for (const key of ["b", "c"]) await putHere(site, key, "failover");
    await restoreSource(site, ["a", "b", "c"]);
    site.source.write("c", "failback");
    await putHere(site, "late", "only here");
    expect((await outcomeOf(site, { beginsAgain: true }))?.message ?? "").toContain('"/photos/late" was written after');
    await site.start({ beginsAgain: true, accepts: true });
    await site.caughtUp();
    const expected = { a: ["first"], b: ["failover"], c: ["failover", "failback"], late: ["only here", undefined] };
    for (const [key, contents] of Object.entries(expected)) expect(await site.contents(key)).toStrictEqual(contents);
    expect(await site.differences()).toEqual({});
    // A service manager starts the same command again after the next failover.
    await site.until(site.mirrors.end(BUCKET, ""));
    expect((await outcomeOf(site, { beginsAgain: true, accepts: true }))?.message ?? "").toContain("its mirror has ended");
  });

test("a bucket becomes a copy of its former copy only if that mirror has ended, and the bucket is named", async () => {
  const site = await openSite({ hasVersions: false });
  await putHere(site, "a", "original");
  await restoreSource(site, ["a"], { isEnded: false });
  const { mirror } = site.source;
  expect(await outcomeOf(site, { beginsAgain: true, accepts: true })).toBeInstanceOf(OwnCopy);
  site.source.mirror = undefined; // as with release 0.3.0
  expect(await outcomeOf(site, { beginsAgain: true })).toBeInstanceOf(OwnCopy);
  site.source.mirror = { ...mirror, isEnded: true };
  expect(await outcomeOf(site)).toBeInstanceOf(OwnCopy);
  await site.start({ beginsAgain: true });
  await site.caughtUp();
  // The source now follows a third site, which follows this one.
  site.source.mirror = { ...mirror, ancestors: [{ clusterId: "third", bucket: BUCKET }, ...mirror.ancestors] };
  site.source.write("a", "in a loop");
  site.wait(7_000); // a problem is stored when the lease is next renewed
  expect([await site.contents("a"), (await site.status()).problem]).toStrictEqual([
    ["original"],
    expect.stringContaining("is a copy of"),
  ]);
});

test("a repair fetches a version that has reached the source after a newer one, and only once", async () => {
  const site = await openSite();
  site.source.write("a", "newer");
  await site.start();
  await site.caughtUp();
  site.source.objects.get("a").unshift({ id: "late", atMs: 1_000, content: "earlier", headers: {} });
  expect(await site.differences()).toEqual({ a: "the copy lacks 1 earlier version" });
  for (let round = 0; round < 2; round += 1) {
    await site.until(site.mirrors.repair(BUCKET, ""));
    site.wait(8_000);
    expect([await site.contents("a"), await site.differences()]).toStrictEqual([["newer", "earlier", "newer"], {}]);
  }
});

test("the recorded origins are bounded, and the writer's ID is the last to be dropped", () => {
  const earlier = parseOrigins(`malformed,${Array.from({ length: 20 }, (_, at) => `${at} 2020-01-01T00:00:00Z`)}`);
  const kept = (freeBytes: number) =>
    idsOf({ headers: originHeaders({ versionId: "near" }, earlier, { a: "a".repeat(HEADERS_BYTES_MAX - freeBytes) }) }).join(" ");
  expect([kept(1_000), kept(90), kept(40)]).toEqual(["near 0 1 2 3 4 5 6 19", "near 19", "near"]);
});
