/** Targets that are full, mistyped, unmounted or owned by another user, and what a directory keeps when a file changes. */
import { expect, test } from "bun:test";
import {
  chownSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { locateTarget } from "../../../../src/cli/transfers/backup-target.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { Backup } from "../../../../src/host/backup/format/backup.ts";
import { DAMAGED, HEADER_FILE } from "../../../../src/host/backup/format/records.ts";
import { BackupLock } from "../../../../src/host/backup/save/lock.ts";
import { DirectoryTarget } from "../../../../src/host/backup/target/directory-target.ts";
import { asLocalFailure } from "../../../../src/host/local/local-failure.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { MemoryTarget, NO_TIMERS } from "./memory-target.ts";
import { openSite } from "./site.ts";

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

test("a put that fails leaves the file as it was", async () => {
  const [dir, name] = [temporary(), "x".repeat(250)]; // the name of the temporary file is too long
  writeFileSync(join(dir, name), "old");
  const code = await codeFrom(new DirectoryTarget(dir).put(name, Buffer.from("new")));
  expect([code, readdirSync(dir)]).toEqual(["LOCAL_FILE", [name]]);
  expect(readFileSync(join(dir, name), "utf8")).toBe("old");
});

test("a deletion removes the folder of a generation's lists once it is empty, and never a top folder", async () => {
  const target = new DirectoryTarget(temporary());
  const names = ["lists/a/1", "lists/a/2", "lists/b/1", "locks/1"];
  for (const name of names) await target.put(name, Buffer.from("x"));
  for (const name of names.slice(1)) await target.delete(name);
  expect(readdirSync(target.address, { recursive: true }).sort()).toEqual(["lists", "lists/a", "lists/a/1", "locks"]);
});

test("no caller can delete the header of a backup", async () => {
  const { target } = await Backup.create(new DirectoryTarget(temporary()), undefined);
  expect([await codeFrom(target.delete(HEADER_FILE)), readdirSync(target.address)]).toEqual([
    expect.stringContaining("only files in the folders"),
    [HEADER_FILE],
  ]);
});

const OTHER_DISK = "/dev/shm";
const hasOtherDisk = existsSync(OTHER_DISK) && statSync(OTHER_DISK).dev !== statSync(tmpdir()).dev;

test.if(hasOtherDisk)("nothing is written once the path leads to another disk (needs /dev/shm)", async () => {
  const [path, other] = [join(temporary(), "backup"), mkdtempSync(join(OTHER_DISK, "qdfs-"))];
  try {
    const target = new DirectoryTarget(path);
    await target.create();
    await Backup.create(target, undefined);
    rmSync(path, { recursive: true });
    symlinkSync(other, path);
    expect([await codeFrom(target.put("a", Buffer.from("x"))), readdirSync(other)]).toEqual(["LOCAL_FILE", []]);
  } finally {
    rmSync(other, { recursive: true });
  }
});

test("a disk without a free block can be locked, by one run at a time", async () => {
  const target = new MemoryTarget();
  const put = target.put.bind(target);
  const full = asLocalFailure(Object.assign(new Error(), { code: "ENOSPC" }), "lock");
  target.put = (name, bytes) => (bytes.length > 0 ? Promise.reject(full) : put(name, bytes));
  const [first, second] = [1, 2].map(() => new BackupLock(target, NO_TIMERS));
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
