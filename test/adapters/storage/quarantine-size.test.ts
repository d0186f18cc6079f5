import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { FolderSize } from "../../../src/adapters/storage/files/folder-size.ts";
import { scratch, until } from "../../support/harness.ts";

test("a DataNode reports the size of its quarantine", async () => {
  const directory = mkdtempSync(join(tmpdir(), "qdfs-quarantine-"));
  using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) };
  const files = DiskChunkFiles.open(directory);
  for (const name of ["a", "a.1"]) writeFileSync(join(directory, "quarantine", name), new Uint8Array(5_000));
  expect(await until(() => files.fileSystem()?.quarantinedBytes, "the files are counted")).toBe(10_000);
});

test("what others write to the volume starts a count only if there are files that the owner may have deleted", async () => {
  using directory = scratch();
  const file = join(directory.path, "a");
  let [nowMs, usedBytes] = [0, 0];
  const size = new FolderSize(directory.path, { monotonicMs: () => nowMs });
  const later = (changes) => {
    nowMs += 10_000;
    usedBytes += 1;
    return size.bytes(changes, usedBytes);
  };
  writeFileSync(file, "abc");
  await until(() => later(0) === 3, "the file is counted");
  rmSync(file);
  await until(() => later(0) === 0, "the deletion is noticed");
  // The clock is only read when a count is wanted.
  let looks = 0;
  const empty = new FolderSize(directory.path, { monotonicMs: () => ++looks });
  empty.bytes(0, 1);
  await until(() => looks === 3, "the first count has ended");
  empty.bytes(0, 2);
  expect(looks).toBe(3);
  empty.bytes(1, 2);
  expect(looks).toBe(4);
});
