/** What a backup says after common mistakes, and whether its advice can be followed. */
import { expect, test } from "bun:test";
import { execFileSync } from "node:child_process";
import { parseBackupPeriod } from "../../../../src/cli/flags/backup-flags.ts";
import { listGenerations } from "../../../../src/cli/transfers/backup-inspect.ts";
import { runRestore } from "../../../../src/cli/transfers/restore-store.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { targetWords } from "../../../../src/core/cluster/health/backup-status.ts";
import { backupFindings } from "../../../../src/core/doctor/store-backups.ts";
import { recordBackupRun } from "../../../../src/frontends/buckets/backup-runs.ts";
import { readBackups } from "../../../../src/frontends/buckets/backup-status.ts";
import { initBackup } from "../../../../src/host/backup/save/init.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { openSite } from "./site.ts";

const temporary = temporaryDirs();

test("a period that means months in other programs gets a warning", () => {
  const warnings = [];
  const periods = ["6m", "6min", "1h6m", "6mo"].map((typed) =>
    parseBackupPeriod(typed, { warning: (text) => warnings.push(text) }),
  );
  expect(periods.map((ms) => ms / 60_000)).toEqual([6, 6, 66, 259_200]);
  expect(warnings).toEqual([expect.stringContaining("Write 6mo for months")]);
});

test("--list explains a period of 0, and a restore names the moment that the generation holds", async () => {
  const { client, runtime, backup, put, save, until } = await openSite();
  await put("/a", "a");
  const generation = { ...(await save({ keepMs: 0 })).generation, startedAtMs: 1_000, finishedAtMs: 3_600_000 };
  const lines = [];
  const print = (text) => lines.push(text);
  const output = { options: { quiet: true }, text: print, notice: print, warning: print, row() {} };
  await listGenerations(output, backup);
  await until(runRestore({ client, runtime }, { backup, generation }, { dryRun: true }, output));
  expect(lines).toContain("only the last 7 complete generations and pinned ones are kept");
  expect(lines).toContain("generation 1, saved at 1970-01-01 00:00:01Z");
});

test("--init says that it cannot take its key from a pipe", async () => {
  const { client, runtime, target, until } = await openSite();
  const pipe = `${temporary()}/key`;
  execFileSync("mkfifo", [pipe]);
  target.files.clear();
  expect(await until(initBackup(client, runtime, target, pipe)).catch(String)).toContain("is a pipe");
  expect(target.names("")).toEqual([]);
});

test("a key that may not delete is told so, and does not take its own lock for another backup", async () => {
  const { client, runtime, target, until, save } = await openSite();
  target.files.clear();
  target.delete = () => Promise.reject(new QdfsError("NOT_ALLOWED", "Access Denied."));
  const refusal = { code: "NOT_ALLOWED", details: { hint: expect.stringContaining("s3:DeleteObject") } };
  expect(await until(initBackup(client, runtime, target, undefined)).catch((error) => error)).toMatchObject(refusal);
  target.nowMs += 86_400_000;
  expect(await save().catch((error) => error)).toMatchObject(refusal);
  delete target.delete;
  target.nowMs += 86_400_000;
  expect((await save()).generation.problemCount).toBe(0);
});

test("a mistyped exemption and a shortened period get a warning, and their harmless twins get none", async () => {
  const { save, put, warnings } = await openSite();
  await put("/cache/a", "a");
  await save({ exempts: ["/cache/"], keepMs: 3_600_000 });
  await save({ keepMs: 7_200_000 });
  expect(warnings).toEqual([]);
  await save({ exempts: ["/cahce/"], keepMs: 360_000 });
  expect(warnings).toEqual([expect.stringMatching(/cahce.*has no files/), expect.stringMatching(/from 2 h to 6 min/)]);
});

test("a pinned generation whose file was deleted is no longer offered for a restore", async () => {
  const { save, put, until, client, target, warnings } = await openSite();
  await put("/b/a", "a");
  await save();
  await until(client.remove("/b/a"));
  const [pin] = (await save()).generation.pins;
  await target.delete(`generations/${pin.generation}`);
  expect((await save()).generation.pins).toEqual([]);
  expect(warnings).toEqual([expect.stringContaining("generation 1 was pinned, but")]);
});

test("the doctor's commands name the service and the profile with which the target was last reached", async () => {
  const { client, runtime, until } = await openSite();
  const record = (run) => until(recordBackupRun(client, runtime, { target: "s3://b", startedAtMs: 0, ...run }));
  const targetFlags = ["--endpoint-url", "https://s3.test", "--profile", "far away"];
  const findings = [{ kind: "backup-damaged", what: "damaged" }];
  await record({ targetFlags, newest: { backupId: "a", number: 1 }, findings, pinned: "lost", heldBack: "copied" });
  await record({ targetFlags: [], problem: "no such bucket" });
  const commands = backupFindings({ backups: await until(readBackups(client, runtime.clock.wallMs())) }).flatMap(
    ({ fix }) => fix,
  );
  expect(commands).toEqual(Array(7).fill(expect.stringContaining("s3://b --endpoint-url https://s3.test --profile 'far away' ")));
});

test("a run with --keep says once that it has replaced a lost file `retention`", async () => {
  const { save, put, target, warnings } = await openSite();
  await put("/cache/a", "a");
  await save({ exempts: ["/cache/"] });
  target.files.delete("retention");
  expect((await save({ keepMs: 0 })).heldBack).toBeNull();
  await save({ keepMs: 0 });
  expect(warnings).toEqual([expect.stringMatching(/`retention` was lost.*--exempt/)]);
});

test("one s3:// name at two services has two records, and a schedule keeps the name", async () => {
  const { client, runtime, until } = await openSite();
  const record = async (host, run) => {
    const place = { target: "s3://b", address: `https://${host}/b`, targetFlags: ["--endpoint-url", `https://${host}`] };
    await until(recordBackupRun(client, runtime, { ...place, startedAtMs: runtime.clock.wallMs(), ...run }));
    const backups = await until(readBackups(client, runtime.clock.wallMs()));
    return Object.fromEntries(backups.map((one) => [targetWords(one).join(" "), one.problem ?? one.pinned]));
  };
  const saved = (backupId, number, pinned = null) => ({ newest: { backupId, number }, pinned });
  const [named, two] = ["s3://b --endpoint-url https://", "https://two.test/b"];
  await record("typo.test", { problem: "unreachable" });
  await record("alias-of-one.test", saved("1", 1));
  expect(await record("one.test", saved("1", 2, "lost"))).toEqual({ [`${named}one.test`]: "lost" });
  expect(await record("two.test", saved("2", 1))).toEqual({ [`${named}one.test`]: "lost", [two]: null });
  expect(await record("two.test", { problem: "full" })).toEqual({ [`${named}one.test`]: "lost", [two]: "full" });
  const scheduled = await record("two.test", { ...saved("2", 2), isScheduled: true });
  expect(scheduled).toEqual({ "https://one.test/b": "lost", [`${named}two.test`]: null });
});
