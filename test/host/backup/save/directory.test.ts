/** Targets that are full, mistyped, or owned by another user. */
import { expect, test } from "bun:test";
import { chownSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { locateTarget } from "../../../../src/cli/transfers/backup-target.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { Backup } from "../../../../src/host/backup/format/backup.ts";
import { DAMAGED, HEADER_FILE } from "../../../../src/host/backup/format/records.ts";
import { BackupLock } from "../../../../src/host/backup/save/lock.ts";
import { DirectoryTarget } from "../../../../src/host/backup/target/directory-target.ts";
import { asLocalFailure } from "../../../../src/host/local/local-failure.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { MemoryTarget, openSite } from "./site.ts";

const temporary = temporaryDirs();

test.if(process.geteuid() === 0)("root reads the backup of another user, but adds nothing to it (needs root)", async () => {
  const dir = temporary();
  chownSync(dir, 1000, 1000);
  await Backup.create(new DirectoryTarget(dir), undefined);
  await new DirectoryTarget(dir).put("own", Buffer.from("x"));
  chownSync(join(dir, HEADER_FILE), 1000, 1000);
  const { target } = await Backup.open(new DirectoryTarget(dir), undefined);
  await expect(target.put("lists/a/b", Buffer.from("x"))).rejects.toThrow("belongs to user 1000");
  expect(readdirSync(dir).sort()).toEqual([HEADER_FILE, "own"].sort());
});

test("a disk without a free block can be locked, by one run at a time", async () => {
  const target = new MemoryTarget();
  const put = target.put.bind(target);
  const full = asLocalFailure(Object.assign(new Error(), { code: "ENOSPC" }), "lock");
  target.put = (name, bytes) => (bytes.length > 0 ? Promise.reject(full) : put(name, bytes));
  const [first, second] = [1, 2].map(() => new BackupLock(target, { after: () => () => {}, soon() {} }));
  await first.holding(async () => {
    await expect(second.holding(async () => {})).rejects.toThrow("another backup is writing");
    await first.confirm();
  });
});

test("a missing permission is not reported as damage, nor unmarked damage as recorded", async () => {
  const site = await openSite();
  await site.put("/photos/a", "a");
  await site.save();
  const denied = new QdfsError("LOCAL_FILE", "permission denied", { denied: true });
  site.target.around = async (what, operation) => (what.startsWith("get packs/") ? Promise.reject(denied) : operation());
  await expect(site.verify()).rejects.toThrow("permission denied");
  expect(site.target.names(DAMAGED)).toEqual([]);
  site.target.files.get(site.target.names("packs/")[0]).bytes.fill(7);
  site.target.around = async (what, operation) => (what.startsWith("put ") ? Promise.reject(denied) : operation());
  expect(await site.verify()).toMatchObject({ isRecorded: false, found: [{ path: "/photos/a" }] });
});

test("the remote addresses of other programs do not become local directories", async () => {
  const locate = (typed: string) => locateTarget(typed, { endpointUrl: undefined, profile: undefined }, undefined);
  for (const typed of ["me@nas:backup", "s3:bucket", "b2:bucket:path"]) await expect(locate(typed)).rejects.toThrow("remote");
  for (const typed of ["./nas:backup", "/mnt/03:00", "backup"]) expect(await locate(typed)).toBeInstanceOf(DirectoryTarget);
});
