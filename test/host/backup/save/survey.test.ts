/** What a run notices about its target, and how that reaches the doctor. */
import { expect, test } from "bun:test";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { needsAttention } from "../../../../src/core/cluster/health/backup-status.ts";
import { backupFindings } from "../../../../src/core/doctor/store-backups.ts";
import { backupRuns, recordBackupRun } from "../../../../src/frontends/buckets/backup-runs.ts";
import { readBackups } from "../../../../src/frontends/buckets/backup-status.ts";
import { ArchivedFile } from "../../../../src/host/backup/target/target.ts";
import { openSite } from "./site.ts";

async function savedSite() {
  const site = await openSite();
  await site.put("/a", "a");
  expect((await site.save()).findings).toEqual([]);
  return { ...site, kinds: async () => (await site.save()).findings.map(({ kind }) => kind) };
}

test.each(["packs/", "lists/", "generations/"])("damage in %s is reported until its generation is gone", async (folder) => {
  const { target, kinds } = await savedSite();
  const [name] = target.names(folder);
  if (folder === "packs/") await target.delete(name);
  else target.files.get(name).bytes.fill(7);
  for (let night = 0; night < 2; night++) expect(await kinds()).toContain("backup-damaged");
  await target.delete(target.names("generations/")[0]);
  expect([await kinds(), target.names("damaged/")]).toEqual([[], []]);
});

test("packs of an archive class are reported only if they cannot be read, and are not uploaded again", async () => {
  const { target, kinds } = await savedSite();
  const [pack] = target.names("packs/");
  target.files.get(pack).mayBeArchived = true;
  expect(await kinds()).toEqual([]);
  const refusal = new ArchivedFile("NOT_ALLOWED", "archived");
  target.around = async (what, operation) => (what === `get ${pack}` ? Promise.reject(refusal) : operation());
  expect([await kinds(), target.names("packs/")]).toEqual([["backup-archived"], [pack]]);
});

test("a bucket that keeps versions frees nothing", async () => {
  const { target, save } = await savedSite();
  target.rules = async () => ({ keepsVersions: true, deletesByAge: true });
  await target.put(`packs/${"0".repeat(32)}`, "unused");
  const findings = [{ kind: "backup-versioned" }, { kind: "backup-lifecycle" }];
  expect(await save()).toMatchObject({ freedBytes: 0, retainedBytes: 6, findings });
});

test("unknown rules are notes, but a suspected expiry needs attention", async () => {
  const { target, save } = await savedSite();
  target.rules = async () => ({ keepsVersions: "unknown", deletesByAge: "unknown" });
  await target.put(`packs/${"0".repeat(32)}`, "unused");
  const { findings, retainedBytes } = await save();
  expect([findings.map(needsAttention), retainedBytes]).toEqual([[false, false], 0]);
  target.rules = async () => ({ keepsVersions: false, deletesByAge: "suspected" });
  expect((await save()).findings.map(needsAttention)).toEqual([true]);
});

test("the key is as new as the newest generation", async () => {
  const { target, save } = await savedSite();
  const header = await target.get("qdfs-backup.json");
  target.nowMs = 1_000;
  await save();
  const headers = target.names("qdfs-backup").map((name) => target.files.get(name));
  expect(headers).toEqual(Array(2).fill({ bytes: header, modifiedAtMs: 1_000 }));
});

test("a store that is too large is refused before any upload", async () => {
  const site = await openSite();
  await site.put("/a", "a");
  site.intercept("usage", async (original, ...args) => ({ ...(await original(...args)), sizeBytes: 40 * 2 ** 40 }));
  expect(await site.save().catch(String)).toContain("at most 35");
  expect(site.target.names("packs/")).toEqual([]);
});

test("the doctor keeps findings across a failed run, and tells vanished generations from another disk", async () => {
  const { client, runtime, until } = await openSite();
  const after = async (run) => {
    await until(recordBackupRun(client, runtime, { target: "/mnt/usb", startedAtMs: runtime.clock.wallMs(), ...run }));
    return backupFindings({ backups: await until(readBackups(client, runtime.clock.wallMs())) }).map(({ kind }) => kind);
  };
  await after({ newest: { backupId: "a", number: 5 }, findings: [{ kind: "backup-archived", what: "archived" }] });
  expect(await after({ problem: "down" })).toEqual(["backup-failed", "backup-archived"]);
  expect(await after({ newest: { backupId: "b", number: 3 } })).toEqual([]);
  expect(await after({ newest: { backupId: "b", number: 3 } })).toEqual(["backup-damaged"]);
});

test("the doctor shows unknown rules, also those that an old record has in its notes, until a run finds none", async () => {
  const { client, runtime, until } = await openSite();
  const [unknown, nowMs] = [[{ kind: "backup-rules-unknown", what: "unknown" }], runtime.clock.wallMs()];
  await until(backupRuns(client).update(() => [{ target: "s3://safe", ranAtMs: nowMs, successAtMs: nowMs, notes: unknown }]));
  expect(await until(readBackups(client, nowMs))).toMatchObject([{ findings: unknown }]);
  for (const [number, findings] of [[], unknown, []].entries()) {
    const [startedAtMs, newest] = [runtime.clock.wallMs(), { backupId: "a", number: number + 1 }];
    await until(recordBackupRun(client, runtime, { target: "s3://safe", startedAtMs, newest, findings }));
    expect(await until(readBackups(client, startedAtMs))).toMatchObject([{ findings }]);
  }
});

/** Generation 1 is pinned, and the next run looks there for the content of a new file. */
async function pinnedSite() {
  const site = await savedSite();
  await site.until(site.client.remove("/a"));
  await site.save();
  await site.put("/new", "new");
  return site;
}

test("a damaged list of a pinned generation is reported once a run has read it", async () => {
  const { target, kinds } = await pinnedSite();
  target.files.get(target.names("lists/00000001")[0]).bytes.fill(7);
  expect([await kinds(), await kinds()]).toEqual([["backup-damaged"], ["backup-damaged"]]);
});

test.each([
  ["generations/00000001", ["backup-expiry-failed", "backup-archived"], new ArchivedFile("NOT_ALLOWED", "archived")],
  ["lists/00000001", ["backup-unchecked"], new QdfsError("LOCAL_FILE", "the disk reports an error")],
  ["lists/00000000", [], new ArchivedFile("NOT_ALLOWED", "archived")],
])("a run saves new files although it cannot read %s", async (prefix, expected, refusal) => {
  const { target, backup, kinds, contents } = await pinnedSite();
  await backup.writeText(`lists/00000000-${"0".repeat(16)}/00000000`, Buffer.from("[]"));
  target.around = async (what, operation) => (what.startsWith(`get ${prefix}`) ? Promise.reject(refusal) : operation());
  expect([await kinds(), await contents()]).toEqual([expected, { "/new": ["new"] }]);
});
