/** The files that a DataNode's chunk directory must keep, and the order in which it makes new ones durable. */
import { expect, spyOn, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { chunkPath, DiskChunkFiles, stagingDirectory } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { DirectorySync } from "../../../src/adapters/storage/files/directory-sync.ts";
import { NewFile } from "../../../src/adapters/storage/files/new-file.ts";
import { once } from "../../../src/core/base/bytes.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { idle } from "../../support/overlap.ts";
import { codeFrom } from "../../support/refusal.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporary = temporaryDirs();
const CHUNK = "0123456789abcdef-0";
const BYTES = Buffer.from("new bytes");
const CHECKSUM = checksumOf(BYTES);

const textAt = (path: string): string | undefined => (existsSync(path) ? readFileSync(path, "utf8") : undefined);

function open() {
  const directory = temporary();
  const files = DiskChunkFiles.open(directory, undefined, "disk-1");
  const write = ({ indexed = false, staged } = {}) =>
    codeFrom(files.write(CHUNK, Object.assign(once(BYTES), { staged }), CHECKSUM, BYTES.length, indexed));
  return { directory, files, write, path: chunkPath(directory, CHUNK) };
}

test("a failed flush of the directory removes a new copy, but not one that was acknowledged earlier", async () => {
  const { write, path } = open();
  const writeAndFail = async () => {
    const error = Object.assign(new Error("I/O error"), { code: "EIO", errno: -5, syscall: "fsync" });
    using _ = spyOn(DirectorySync.prototype, "durable").mockImplementation(() => Promise.reject(error));
    return [await write(), textAt(path)];
  };
  expect(await writeAndFail()).toEqual(["DATA_DIR_UNUSABLE", undefined]);
  await write();
  expect(await writeAndFail()).toEqual(["DATA_DIR_UNUSABLE", "new bytes"]);
});

test.each([
  { has: "an index row", indexed: true, old: undefined },
  { has: "a file", indexed: false, old: "old bytes" },
])("if a chunk has $has, new bytes get its name only after they are flushed", async ({ indexed, old }) => {
  const { write, path } = open();
  if (old !== undefined) writeFileSync(path, old);
  const duringFlush = [];
  using _ = spyOn(NewFile.prototype, "flush").mockImplementation(async () => void duringFlush.push(textAt(path)));
  await write({ indexed });
  expect([duringFlush, textAt(path)]).toStrictEqual([[old], "new bytes"]);
});

test("a new file that was not written out is flushed before its directory", async () => {
  const flushed = [];
  using _file = spyOn(NewFile.prototype, "flush").mockImplementation(() => idle().then(() => void flushed.push("file")));
  using _directory = spyOn(DirectorySync.prototype, "durable").mockImplementation(async () => void flushed.push("directory"));
  await open().write();
  expect(flushed).toEqual(["file", "directory"]);
});

test("a staged file with another size or checksum does not replace a copy", async () => {
  const { directory, write, path } = open();
  await write();
  for (const wrong of [{ sizeBytes: BYTES.length }, { checksum: checksumOf(Buffer.from("new")) }]) {
    writeFileSync(join(stagingDirectory(directory, "disk-1"), "staged"), "new");
    const staged = { name: "staged", sizeBytes: 3, checksum: CHECKSUM, ...wrong };
    expect([await write({ staged }), textAt(path)]).toEqual(["CORRUPT", "new bytes"]);
  }
});

test("the quarantine keeps every bad copy of a chunk", async () => {
  const { directory, files, path } = open();
  for (const text of ["first", "second"]) {
    writeFileSync(path, text);
    await files.quarantine(CHUNK);
  }
  await files.quarantine(CHUNK); // the file is missing this time
  expect([CHUNK, `${CHUNK}.1`].map((name) => textAt(join(directory, "quarantine", name)))).toEqual(["first", "second"]);
});

test("files that the DataNode cannot have written are not listed for garbage collection", async () => {
  const { files, path } = open();
  for (const name of [CHUNK, `${CHUNK}.bak`, "ffffffffffffffff-0"]) writeFileSync(join(path, "..", name), "");
  expect((await Array.fromAsync(files.list())).flat()).toEqual([CHUNK]);
});
