import { expect, test } from "bun:test";
import { chmodSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { DIRECTORY_STAMP_FILE } from "../../../src/adapters/storage/files/directory-stamp.ts";
import { writeIdentity } from "../../../src/adapters/storage/files/identity.ts";
import { watchRemoval } from "../../../src/adapters/storage/files/removed-directory.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const DISK_ID = "0123456789abcdef";

function serverDirectory(path: string = newDir(), diskId: string = DISK_ID): string {
  writeIdentity(path, { role: "datanode", clusterId: "c1", node: 1, diskId });
  writeFileSync(join(path, DIRECTORY_STAMP_FILE), "");
  return path;
}

test("a directory counts as removed if it is gone, empty or another server's", () => {
  const [path, other] = [serverDirectory(), serverDirectory(newDir(), "f".repeat(16))];
  const isRemoved = watchRemoval(path);
  rmSync(path, { recursive: true });
  expect(isRemoved()).toBeTrue();
  mkdirSync(path);
  expect(isRemoved()).toBeTrue();
  renameSync(other, path);
  expect(isRemoved()).toBeTrue();
});

test("a change to the identity file alone does not count as a removal", () => {
  const path = serverDirectory();
  const file = join(path, "identity.json");
  const isRemoved = watchRemoval(path);
  for (const change of [
    () => chmodSync(file, 0o600),
    () => serverDirectory(path),
    () => writeFileSync(file, "{"),
    () => rmSync(file),
  ]) {
    change();
    expect(isRemoved()).toBeFalse();
  }
});

test("measuring the space of a removed directory is an expected error", () => {
  const path = newDir();
  const files = DiskChunkFiles.open(path, undefined, DISK_ID);
  rmSync(path, { recursive: true });
  expect(() => files.freeBytes()).toThrow("was removed");
  expect(() => files.inodes()).toThrow("was removed");
});
