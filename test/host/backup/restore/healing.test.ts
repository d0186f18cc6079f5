/** Records and content that no replica has: who names them, and what a restore brings back. In memory. */
import { expect, test } from "bun:test";
import { sumBy } from "../../../../src/core/base/arithmetic.ts";
import { archivedName } from "../../../../src/core/base/register-name.ts";
import { headline } from "../../../../src/core/doctor/headline.ts";
import { recordFindings } from "../../../../src/core/doctor/records.ts";
import { chunksOf, storedSizeOf } from "../../../../src/core/wire/extents.ts";
import { isShardName } from "../../../../src/core/wire/stripe.ts";
import { restoreStore } from "../../../../src/host/backup/restore/restore.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { openSite } from "../save/site.ts";

const [ONE, THREE] = [{ n: 1 }, { n: 3, w: 2, r: 2 }];
const PATH = "/docs/a";
const HELD = { headers: () => ({ "x-amz-object-lock-legal-hold": "ON" }) };
/** Even versions have chunks, and odd ones are inline. */
const textOf = (version: number) => `${version};`.repeat(version % 2 === 0 ? 1_000 : 1);

/** A saved store with one file. Of 17 versions, the first ten are archived. */
async function savedSite(versionCount: number, shape = ONE, options = {}) {
  const site = await openSite({ shape });
  const { cluster, client, runtime, until, backup } = site;
  await until(site.buckets.create("docs", "", true));
  // If all versions were locked, the coordinator would keep them in the head for a while.
  const optionsOf = (version: number) => (version === 5 ? {} : options);
  for (let version = 1; version <= versionCount; version++) await site.put(PATH, textOf(version), optionsOf(version));
  const { generation } = await site.save();
  const versions = async () => (await until(client.versions(PATH))).toReversed();
  return {
    ...site,
    versions,
    all: Array.from({ length: versionCount }, (_, index) => textOf(index + 1)),
    /** The DataNodes restart, so that no cache hides the damage. */
    damage(change) {
      runtime.advance(2_000);
      const { members } = cluster;
      for (const { number } of members) cluster.crash(number);
      for (const member of members) change(member.store.rows, member);
      for (const { number } of members) cluster.restart(number);
      runtime.advance(5_000);
    },
    async texts() {
      const read = async ({ version }) => Buffer.from((await client.read(PATH, { version })).bytes).toString();
      return await until(Promise.all((await versions()).map(read)));
    },
    async restore(flags = {}, from = generation) {
      const failures: string[] = [];
      const events = { fail: (_name, { code, message }) => failures.push(`${code} ${message}`), warn() {} };
      return {
        ...(await until(restoreStore({ client, runtime, by: "" }, { backup, generation: from }, flags, events))),
        failures,
      };
    },
    findings: async () => recordFindings(await until(client.examine(100))).map(({ kind, examples }) => `${kind} ${examples}`),
  };
}

test.each([ONE, THREE])("a damaged record is named, and replaced only on request, with $n replicas", async (shape) => {
  const site = await savedSite(17, shape);
  site.damage((rows) => [PATH, archivedName(PATH, 10), archivedName(PATH, 3)].map((name) => rows.damageHead(name)));
  expect(await site.findings()).toEqual([expect.stringContaining(`damaged-records ${PATH}`)]);
  expect(await codeFrom(site.until(site.client.repair(PATH)))).toBe("CORRUPT");
  expect((await site.restore()).failures).toEqual([expect.stringContaining("--replace-damaged")]);
  expect(await site.restore({ replaceDamaged: true, dryRun: true })).toMatchObject({ files: 1 });
  expect(await codeFrom(site.put(PATH, "new"))).toBe("CORRUPT");
  expect(await site.restore({ replaceDamaged: true })).toMatchObject({ files: 1, versions: 9, failures: [] });
  expect([await site.texts(), await site.findings(), site.cluster.fatal]).toEqual([site.all, [], []]);
});

test.each([ONE, THREE])("old versions return to their places with their IDs and locks, with $n replicas", async (shape) => {
  const site = await savedSite(17, shape, HELD);
  await site.put(PATH, "newer");
  const before = await site.versions();
  site.damage((rows, { files }) => {
    for (const version of [1, 2]) rows.loseFile(archivedName(PATH, version));
    rows.flipBit(archivedName(PATH, 3), before[2].operation.random, 0);
    rows.loseContent(PATH, before[14].operation.random);
    for (const { chunk } of [...chunksOf(before[3]), ...chunksOf(before[15])]) files.flipBit(chunk, 0);
  });
  expect(await site.restore()).toMatchObject({ versions: 6, skippedVersions: 0, failures: [expect.stringContaining("differs")] });
  expect(await site.texts()).toEqual([...site.all, "newer"]);
  const identity = ({ version, operation, writtenAtMs, headers }) => [version, operation.random, writtenAtMs, headers];
  expect((await site.versions()).map(identity)).toEqual(before.map(identity));
  expect(await site.restore()).toMatchObject({ versions: 0 });
});

test("without versioning, a file that has become older is healed, and one that is newer stays", async () => {
  const site = await savedSite(0);
  const paths = ["/plain/older", "/plain/newer"];
  for (const text of ["first", "saved"]) for (const path of paths) await site.put(path, text);
  const { generation } = await site.save();
  await site.put("/plain/newer", "newer");
  site.damage((rows) => rows.loseAccepted("/plain/older"));
  expect(await site.restore({}, generation)).toMatchObject({ files: 1, differing: 1 });
  const read = async (path) => Buffer.from((await site.client.read(path)).bytes).toString();
  expect(await site.until(Promise.all(paths.map(read)))).toEqual(["saved", "newer"]);
});

test("versions that were discarded are not taken for lost ones", async () => {
  const site = await savedSite(17);
  for (const { version, operation } of await site.versions())
    if ([2, 15, 17].includes(version)) await site.until(site.client.removeVersion(PATH, { version, random: operation.random }));
  expect(await site.restore()).toMatchObject({ versions: 0, differing: 1 });
});

test("the content of a version is replaced neither by other content, nor while it is locked and intact", async () => {
  const { client, until, versions } = await savedSite(2, ONE, HELD);
  const [, stored] = await versions();
  const offer = (version: number) => codeFrom(until(client.records.reinstate(PATH, stored, Buffer.from(textOf(version)))));
  expect([await offer(4), await offer(2)]).toEqual(["VERSION_DIFFERS", "NOT_ALLOWED"]);
});

test("a record is not given up while a replica is silent, or has it intact", async () => {
  const { cluster, client, runtime, until, texts, all } = await savedSite(1, THREE);
  cluster.crash(3);
  for (const number of [1, 2]) cluster.disk(number).store.rows.damageHead(PATH);
  expect(await codeFrom(until(client.read(PATH)))).toBe("QUORUM_UNAVAILABLE");
  expect(await codeFrom(until(cluster.member(1).node.giveUp({ path: PATH })))).toBe("QUORUM_UNAVAILABLE");
  cluster.restart(3);
  runtime.advance(1_000);
  expect(await until(client.records.giveUp(PATH))).toEqual({ changed: false, version: 1 });
  expect(await texts()).toEqual(all);
});

test.each([
  ["loseFile", "missing-records"],
  ["damageHead", "damaged-records"],
])("after %s, a backup keeps the last good copy, and is incomplete until the record is given up", async (fault, kind) => {
  const site = await savedSite(1);
  await site.put(PATH, "unsaved");
  site.damage((rows) => rows[fault](PATH));
  expect(await site.findings()).toEqual([`${kind} ${PATH}`]);
  expect((await site.save()).generation.problems).toMatchObject([{ path: PATH }]);
  expect((await site.contents())[PATH]).toEqual(site.all);
  expect(await site.until(site.client.records.giveUp(PATH))).toEqual({ changed: true, version: 0 });
  expect([(await site.save()).generation.problems, await site.findings()]).toEqual([[], []]);
  await site.put(PATH, "new");
  expect(await site.texts()).toEqual(["new"]);
});

test("a file whose only version is discarded during a backup raises no alarm", async () => {
  const site = await savedSite(0);
  const version = await site.put(PATH, "a");
  const undo = site.intercept("get", async (get, path, ...rest) => {
    if (path === PATH && undo()) await site.client.removeVersion(PATH, version);
    return await get(path, ...rest);
  });
  expect([(await site.save()).generation.problems, (await site.contents())[PATH]]).toEqual([[], undefined]);
});

test("a new catalogue lists a damaged record, and becomes complete", async () => {
  const site = await savedSite(1);
  site.damage((rows) => rows.damageHead(PATH));
  site.cluster.recoverSuperNode();
  site.runtime.advance(20_000);
  expect(await site.until(site.client.names(PATH))).toMatchObject({ incomplete: "", entries: [{ name: PATH }] });
  expect(await site.restore({ replaceDamaged: true })).toMatchObject({ files: 1, failures: [] });
  expect((await site.until(site.client.names(PATH))).entries).toMatchObject([{ sizeBytes: 2 }]);
});

test.each(["head", "content"])("a bucket whose settings have a damaged %s gets the saved ones on request", async (part) => {
  const site = await savedSite(3);
  const [name, settings] = ["bucket /docs", () => site.until(site.buckets.readSettings("docs"))];
  const before = await settings();
  expect(await site.until(site.client.records.giveUp(name))).toMatchObject({ changed: false });
  site.damage((rows) => (part === "head" ? rows.damageHead(name) : rows.flipBit(name, rows.accepted(name).operationId, 0)));
  expect(await site.until(site.client.records.giveUp(name))).toEqual({ changed: true, version: 0 });
  expect(await codeFrom(site.restore())).toBe("WRONG_STATE");
  expect(await site.restore({ settings: true })).toMatchObject({ buckets: 1, unchanged: 1, failures: [] });
  expect(await settings()).toMatchObject({ versioned: before.versioned, objectLock: before.objectLock });
});

test("saved settings do not publish a bucket that was closed since, unless that is accepted", async () => {
  const site = await savedSite(1);
  const setPublic = (publicRead) => site.until(site.buckets.change("docs", () => ({ publicRead }), ""));
  await setPublic(true);
  const { generation } = await site.save();
  await setPublic(false);
  expect(await codeFrom(site.restore({ settings: true }, generation))).toBe("WRONG_STATE");
  expect(await site.restore({ settings: true, acceptWiderAccess: true }, generation)).toMatchObject({ buckets: 1 });
});

test.each([ONE, THREE])("giving up passes over an archived version whose chunks are lost, with $n replicas", async (shape) => {
  const site = await savedSite(17, shape);
  const before = await site.versions();
  site.damage((rows, { files }) => {
    rows.damageHead(PATH);
    for (const { chunk } of chunksOf(before[9])) files.flipBit(chunk, 0);
  });
  await site.until(site.client.repair(archivedName(PATH, 10)));
  expect(await site.until(site.client.records.giveUp(PATH))).toEqual({ changed: true, version: 9 });
  expect(await site.restore()).toMatchObject({ failures: [] });
  expect(await site.texts()).toEqual(site.all);
});

test("chunks on a DataNode that is only down do not count as lost", async () => {
  const site = await savedSite(0, { n: 1, nodes: 2 });
  const { client, cluster, until } = site;
  const text = "a".repeat(100_000);
  for (let count = 0; count < 17; count++) await site.put(PATH, count === 9 ? text : "b", count === 9 ? HELD : {});
  const stored = (await site.versions())[9];
  const { number } = cluster.members.find(({ store }) => store.register(PATH));
  cluster.crash(3 - number);
  const offer = { path: PATH, version: stored, content: new Uint8Array() };
  expect(await codeFrom(until(cluster.member(number).node.reinstate(offer)))).toBe("NOT_ALLOWED");
  cluster.restart(3 - number);
  site.damage((rows, member) => member.number === number && rows.damageHead(PATH));
  cluster.crash(3 - number);
  expect(await codeFrom(until(cluster.member(number).node.giveUp({ path: PATH })))).toBe("CHUNKS_MISSING");
  cluster.restart(3 - number);
  site.runtime.advance(5_000);
  expect(await until(client.records.giveUp(PATH))).toEqual({ changed: true, version: 10 });
});

test("giving up a record that is lost makes the archived versions readable again", async () => {
  const site = await savedSite(17);
  site.damage((rows) => rows.loseFile(PATH));
  expect(await site.until(site.client.records.giveUp(PATH))).toEqual({ changed: true, version: 10 });
  expect(await site.texts()).toEqual(site.all.slice(0, 10));
  expect(await site.until(site.client.records.giveUp("/docs/never"))).toEqual({ changed: false, version: 0 });
  expect(await site.restore()).toMatchObject({ versions: 7, failures: [] });
  expect(await site.until(site.client.records.giveUp(PATH))).toEqual({ changed: false, version: 17 });
});

test("giving up a record keeps what compression saves of its archived versions", async () => {
  const site = await savedSite(0, { ...ONE, compress: true });
  for (let count = 0; count < 17; count++) await site.put(PATH, `${count} `.repeat(1_000));
  site.damage((rows) => rows.damageHead(PATH));
  await site.until(site.client.records.giveUp(PATH));
  site.runtime.advance(1_000);
  const versions = await site.versions();
  expect(versions.length).toBeGreaterThan(1);
  expect((await site.until(site.client.usage(PATH))).storedBytes).toBe(sumBy(versions, storedSizeOf));
});

test.each(["loseFile", "damageHead"])("after %s, the doctor's first line does not call all files readable", async (fault) => {
  const site = await savedSite(1);
  site.damage((rows) => rows[fault](PATH));
  const { map, status, files } = await site.until(site.client.examine(100));
  expect(headline(map, new Set([1]), status, { files })).toMatchObject({ severity: "critical", short: "Records damaged" });
});

test("the alarms end soon after a locked, erasure-coded old version is healed", async () => {
  const site = await savedSite(0, THREE);
  const { client, runtime, until } = site;
  await until(client.setStorage({ k: 2, m: 1, dropCopiesAfterMs: 0, acceptRisk: true }));
  const texts = ["a".repeat(4_096), "newer"];
  for (const text of texts) await site.put(PATH, text, HELD);
  const { generation } = await site.save();
  runtime.advance(60_000);
  site.damage((_rows, { files }) => {
    expect(files.names().map(isShardName)).toEqual([true]);
    files.flipBit(files.names()[0], 0);
  });
  expect(await site.restore({}, generation)).toMatchObject({ versions: 1, failures: [] });
  runtime.advance(60_000);
  expect(await until(client.status())).toMatchObject({ raised: [], storage: { unreadable: 0 } });
  expect(await site.texts()).toEqual(texts);
});

test("a bucket with damaged settings does not hide the names of the buckets", async () => {
  const site = await savedSite(1);
  await site.until(site.buckets.create("other", "", false));
  site.damage((rows) => rows.damageHead("bucket /docs"));
  expect(await site.until(site.buckets.list({ namesOnly: true }))).toMatchObject([{ name: "docs" }, { name: "other" }]);
  expect(await codeFrom(site.until(site.buckets.list()))).toBe("CORRUPT");
  const { details } = await site.restore({ replaceDamaged: true, settings: true }).catch((error) => error);
  expect(details.hint).toContain("qdfs repair --give-up 'bucket /docs'");
});

test("a damaged record with a missing chunk does not stop the start of a restored directory", async () => {
  const site = await savedSite(2);
  site.damage((rows) => rows.damageHead(PATH));
  const { files, node } = site.cluster.member(1);
  await site.until(files.remove(files.names()[0]));
  expect(await site.until(node.reportMissingContent())).toBeUndefined();
});

test("the doctor advises a restore of the damaged files only, or says that deleted files return", () => {
  const backups = [{ target: "/backup", successAtMs: 1, ageMs: 1 }];
  const advice = (damagedRecords) =>
    recordFindings({ damagedRecords, backups })[0].fix.filter((line) => line.includes("restore-backup"));
  expect(advice(["/docs/a b", archivedName("/docs/a b", 1)])).toEqual([expect.stringMatching(/-damaged '\/docs\/a b'$/)]);
  expect(advice([PATH, "users"])).toEqual([expect.stringContaining("deleted after the backup")]);
});
