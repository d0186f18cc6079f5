import { expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { DirectorySync } from "../../../src/adapters/storage/files/directory-sync.ts";
import { KEY_BYTES, SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import { MemoryChunkFiles } from "../../../src/adapters/storage/memory/memory-chunk-files.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { codeFrom } from "../../support/refusal.ts";
import { onSmallDisk } from "../../support/small-disk.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { CHUNK, chunkFilesConformance, inPieces, randomBytes } from "../conformance/chunk-files.ts";

const temporary = temporaryDirs();
const KEY = new SealingKey(Buffer.alloc(KEY_BYTES, 7));

chunkFilesConformance("a directory", () => ({ files: DiskChunkFiles.open(temporary()), dispose: () => {} }));
chunkFilesConformance("an encrypted directory", () => ({ files: DiskChunkFiles.open(temporary(), KEY), dispose: () => {} }));
chunkFilesConformance("memory", () => ({ files: new MemoryChunkFiles(), dispose: () => {} }));

test("after a restart, partly written chunks are gone and complete ones are not", async () => {
  const directory = temporary();
  const bytes = randomBytes(5000);
  await DiskChunkFiles.open(directory).write(CHUNK, inPieces(bytes, 900), checksumOf(bytes), 5000, false);
  const leftover = join(directory, "chunks", "incoming", `${CHUNK}.7`);
  writeFileSync(leftover, "half");
  const files = DiskChunkFiles.open(directory);
  expect(existsSync(leftover)).toBe(false);
  expect((await files.read(CHUNK))?.length).toBe(5000);
});

test("a body that goes on after the bytes with the expected checksum is refused", async () => {
  const files = DiskChunkFiles.open(temporary());
  const bytes = randomBytes(900);
  const twice = inPieces(Buffer.concat([bytes, bytes]), 900);
  expect(await codeFrom(files.write(CHUNK, twice, checksumOf(bytes), 5000, false))).toBe("CORRUPT");
  expect(await files.read(CHUNK)).toBeUndefined();
});

test("a failed write leaves no bytes behind", async () => {
  const directory = temporary();
  const files = DiskChunkFiles.open(directory);
  await codeFrom(files.write(CHUNK, inPieces(randomBytes(5000), 900, 3), "xxh3:0", 5000, false));
  await codeFrom(files.write(CHUNK, inPieces(randomBytes(5000), 900), "xxh3:0", 5000, false));
  expect(readdirSync(join(directory, "chunks", "incoming"))).toEqual([]);
  expect(readdirSync(join(directory, "chunks", "01"))).toEqual([]);
});

test("a full disk is reported, and writing continues once there is room", () =>
  onSmallDisk(2 << 20, async ({ path: directory }) => {
    const files = DiskChunkFiles.open(directory);
    const bytes = randomBytes(1_500_000);
    const write = (chunk: string) =>
      codeFrom(files.write(chunk, inPieces(bytes, 100_000), checksumOf(bytes), bytes.length, false));
    expect(await write("0000000000000000-1")).toBeUndefined();
    expect(await write("0000000000000000-2")).toBe("STORAGE_FULL");
    expect(await files.read("0000000000000000-2")).toBeUndefined();
    await files.remove("0000000000000000-1");
    expect(await write("0000000000000000-2")).toBeUndefined();
  }));

test("writers of one directory share an fsync, but none relies on one that began before it asked", async () => {
  const begun: (() => void)[] = [];
  const sync = new DirectorySync(() => new Promise((done) => begun.push(done)));
  const ended: string[] = [];
  const wait = (name: string) => sync.durable("/d").then(() => ended.push(name));
  const turn = () => new Promise((done) => setTimeout(done, 1));
  const all = [wait("first")];
  await turn();
  all.push(wait("second"), wait("third"));
  await turn();
  expect(begun.length).toBe(1);
  begun[0]?.();
  await turn();
  expect([ended, begun.length]).toEqual([["first"], 2]);
  begun[1]?.();
  await Promise.all(all);
  expect(ended).toEqual(["first", "second", "third"]);
});

test("an encrypted chunk that was changed, cut, or put in the place of another one is damaged, and never wrong", async () => {
  const directory = temporary();
  const files = DiskChunkFiles.open(directory, KEY);
  const [one, other] = ["0000000000000000-1", "0000000000000000-2"];
  const pathOf = (chunk: string) => join(directory, "chunks", "00", chunk);
  for (const [chunk, fill] of [
    [one, 1],
    [other, 2],
  ] as const) {
    const bytes = new Uint8Array(3_000_000).fill(fill);
    await files.write(chunk, inPieces(bytes, 1_700_000), checksumOf(bytes), bytes.length, false);
  }
  const good = readFileSync(pathOf(one));
  const changed = (at: number) => {
    const bytes = Buffer.from(good);
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    return bytes;
  };
  const bad = [
    ...[0, 1_048_576, 2_999_999, 3_000_000, good.length - 1].map(changed),
    readFileSync(pathOf(other)),
    good.subarray(0, -1),
    good.subarray(1),
    Buffer.concat([good.subarray(0, 1_048_576), good.subarray(-32)]),
    good.subarray(0, 31),
    Buffer.alloc(0),
  ];
  for (const bytes of bad) {
    writeFileSync(pathOf(one), bytes);
    expect(await codeFrom(files.read(one))).toBe("CORRUPT");
    const blob = files.blob(one);
    expect(blob instanceof Blob).toBe(false);
    expect(blob?.size).toBeGreaterThanOrEqual(0);
    if (blob !== undefined && !(blob instanceof Blob)) expect(await codeFrom(blob.open())).toBe("CORRUPT");
  }
  writeFileSync(pathOf(one), good);
  expect(await files.read(one)).toEqual(Buffer.alloc(3_000_000, 1));
  expect(await codeFrom(DiskChunkFiles.open(directory, new SealingKey(Buffer.alloc(KEY_BYTES, 8))).read(one))).toBe("CORRUPT");
});
