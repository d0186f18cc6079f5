/** The files that let a server handle a large chunk in little memory: ranges of stored chunks, and spills of uploads. */
import { afterAll, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { chunkPath, DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import { diskSpills, SpillFile } from "../../../src/adapters/storage/files/spill-file.ts";
import { once } from "../../../src/core/base/bytes.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";

const root = mkdtempSync(join(tmpdir(), "qdfs-large-"));
afterAll(() => rmSync(root, { recursive: true }));
const BYTES = randomBytes(1_200_007);
const CHUNK = "0123456789abcdef-0";
const KEY = new SealingKey(randomBytes(32));

function flipBit(path: string, at: number) {
  const bytes = readFileSync(path);
  bytes[at] ^= 1;
  writeFileSync(path, bytes);
}

async function stored(key?: SealingKey) {
  const dir = mkdtempSync(join(root, "node-"));
  const files = DiskChunkFiles.open(dir, key);
  const write = () => files.write(CHUNK, once(BYTES), checksumOf(BYTES), BYTES.length, false);
  await write();
  const read = (start: number, sizeBytes: number, isBackground = false) => {
    const target = Buffer.alloc(sizeBytes);
    const isRight = () => target.equals(BYTES.subarray(start, start + sizeBytes));
    return files.readRange(CHUNK, start, target, isBackground).then(isRight, ({ code }) => code);
  };
  return { files, write, read, path: chunkPath(dir, CHUNK) };
}

test.each([
  ["a plain", undefined],
  ["an encrypted", KEY],
])("any range of %s chunk can be read", async (_, key) => {
  const { files, read } = await stored(key);
  const ranges = [read(0, 1), read(65_535, 2), read(17, 700_000), read(BYTES.length - 9, 9), read(4096, 600_000, true)];
  expect(await Promise.all(ranges)).toEqual([true, true, true, true, true]);
  expect(await read(BYTES.length - 9, 10)).toBe("CORRUPT");
  await files.remove(CHUNK);
  expect(await read(0, 1)).toBe("NOT_FOUND");
});

test("an encrypted chunk is authenticated whole for its first range, and block by block after that", async () => {
  const { write, read, path } = await stored(KEY);
  flipBit(path, 1_000_000);
  expect(await read(0, 10)).toBe("CORRUPT");
  await write();
  expect(await read(0, 10)).toBe(true);
  flipBit(path, 1_000_000);
  expect([await read(0, 10), await read(999_999, 10)]).toEqual([true, "CORRUPT"]);
});

test("a spill is encrypted, returns its bytes, and detects damage", async () => {
  const path = join(root, "spill");
  const spill = new SpillFile(await open(path, "w+"), root);
  for (const piece of [BYTES.subarray(0, 7), BYTES.subarray(7)]) expect(await spill.append(piece)).toBe(true);
  expect(readFileSync(path).includes(BYTES.subarray(100, 132))).toBe(false);
  const target = Buffer.alloc(BYTES.length);
  await spill.readInto(target);
  expect(target.equals(BYTES)).toBe(true);
  flipBit(path, 5);
  await expect(spill.readInto(target)).rejects.toThrow("damaged");
  spill.close();
});

test("a spill has no name, and the lack of a directory for it is logged once", async () => {
  const warnings = [];
  const log = { warn: (text) => warnings.push(text) };
  const nowhere = diskSpills([join(root, "missing")], log);
  expect([await nowhere(), await nowhere(), warnings.length]).toEqual([undefined, undefined, 1]);
  const dir = mkdtempSync(join(root, "spills-"));
  const spill = await diskSpills([join(root, "missing"), dir, "/var/tmp"], log)();
  expect([await spill.append(BYTES), readdirSync(dir)]).toEqual([true, []]);
  spill.close();
});
