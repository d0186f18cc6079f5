import { expect, test } from "bun:test";
import { statSync } from "node:fs";
import { join } from "node:path";
import { DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { MIB } from "../../../src/core/limits.ts";
import { chunkId, ZEROS_INDEX } from "../../../src/core/wire/extents.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();

test.each([
  ["zeros takes no disk blocks", undefined, 0],
  ["zeros by its id keeps any other bytes that it has", 2 * MIB - 1, MIB],
])("a chunk of %s", async (_, oneAt, usedBytes) => {
  const directory = newDir();
  const files = DiskChunkFiles.open(directory);
  const chunk = chunkId("ab".repeat(8), ZEROS_INDEX);
  const bytes = Buffer.alloc(4 * MIB);
  if (oneAt !== undefined) bytes[oneAt] = 1;
  async function* pieces() {
    for (let at = 0; at < bytes.length; at += MIB) yield bytes.subarray(at, at + MIB);
  }
  await files.write(chunk, pieces(), checksumOf(bytes), bytes.length, false);
  expect(bytes.equals(await files.read(chunk))).toBe(true);
  expect(512 * statSync(join(directory, "chunks", "ab", chunk)).blocks).toBeLessThan(usedBytes + MIB / 2);
});
