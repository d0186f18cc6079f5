/** Chunks that are written at the same time are durable when they are acknowledged, in each order that their flushes can have. */
import { describe, expect, spyOn, test } from "bun:test";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { chunkPath, DiskChunkFiles, stagingDirectory } from "../../src/adapters/storage/datanode/chunk-files.ts";
import { syncDirectoryNow } from "../../src/adapters/storage/files/directory-sync.ts";
import { NewFile } from "../../src/adapters/storage/files/new-file.ts";
import { once } from "../../src/core/base/bytes.ts";
import { checksumOf } from "../../src/core/base/checksum.ts";
import { codeOf } from "../../src/core/base/errors.ts";
import { canLosePower, PowerDisks } from "./power-disks.ts";

const BYTES = Buffer.alloc(10_000, "chunk");
const CHECKSUM = checksumOf(BYTES);
const idOf = (digit: string, index = 0): string => `${digit.repeat(16)}-${index}`;
/** A test spoils the flushes of the chunks that begin with "b", or of their directory. */
const CHUNKS = [idOf("a"), idOf("b"), idOf("b", 1), idOf("c"), idOf("c", 1)];
const SPOILED = CHUNKS.filter((chunk) => chunk.startsWith("b"));

const ORDERS = [
  { name: "on a fast disk", flushMs: 0, writesOut: false, indexed: false },
  { name: "in rounds, the file before its directory", flushMs: 5, writesOut: false, indexed: false },
  { name: "in rounds, the file together with its directory", flushMs: 5, writesOut: true, indexed: false },
  { name: "in rounds, for chunks that have index rows", flushMs: 5, writesOut: true, indexed: true },
] as const;

/** Writes all chunks at once, and cuts the power. Returns those that were refused, and those that were acknowledged and lost. */
async function writeAll(disks: PowerDisks, data: string, { flushMs, writesOut, indexed }: (typeof ORDERS)[number]) {
  using _ = spyOn(NewFile.prototype, "writeOut").mockResolvedValue(writesOut);
  const files = DiskChunkFiles.open(data, undefined, "id", () => flushMs);
  const refused: string[] = [];
  const writing = CHUNKS.map(async (chunk) => {
    const staged = chunk.endsWith("-1") ? { name: chunk, sizeBytes: BYTES.length, checksum: CHECKSUM } : undefined;
    if (staged) writeFileSync(join(stagingDirectory(data, "id"), chunk), BYTES);
    await files.write(chunk, Object.assign(once(BYTES), staged && { staged }), CHECKSUM, BYTES.length, indexed).catch((error) => {
      expect(codeOf(error)).toBe("DATA_DIR_UNUSABLE");
      refused.push(chunk);
    });
  });
  await Promise.all(writing);
  disks.losePower("disk", null);
  const isIntact = (path: string): boolean => existsSync(path) && readFileSync(path).equals(BYTES);
  const result = {
    refused: refused.sort(),
    lost: CHUNKS.filter((chunk) => !refused.includes(chunk) && !isIntact(chunkPath(data, chunk))),
  };
  // The next call uses this disk again, which saves creating its 256 directories.
  disks.flushes(/./, "works");
  for (const path of CHUNKS.map((chunk) => chunkPath(data, chunk))) {
    rmSync(path, { force: true });
    syncDirectoryNow(join(path, ".."));
  }
  return result;
}

describe.skipIf(!canLosePower)("chunks need both of their flushes, and a failed flush refuses only its own chunks", () => {
  for (const order of ORDERS) {
    test(order.name, async () => {
      await using disks = new PowerDisks();
      const data = disks.add("disk");
      expect(await writeAll(disks, data, order)).toEqual({ refused: [], lost: [] });
      for (const path of [/b{16}-/, /chunks\/bb$/]) {
        disks.flushes(path, "lies");
        expect(await writeAll(disks, data, order)).toEqual({ refused: [], lost: SPOILED });
        disks.flushes(path, "fails");
        expect(await writeAll(disks, data, order)).toEqual({ refused: SPOILED, lost: [] });
      }
    });
  }
});
