/** Chunks that are not in the page cache are read in the thread pool before they are sent. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { chunkPath, DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { CachedReader } from "../../../src/adapters/storage/files/cached-read.ts";
import { prefetch } from "../../../src/adapters/storage/files/prefetch.ts";
import { HttpBulkClient } from "../../../src/adapters/transport/http/bulk-client.ts";
import { startHttpServer } from "../../../src/adapters/transport/http/server.ts";
import { evictFromCache } from "../../../src/tools/bench/machine.ts";
import { codeFrom } from "../../support/refusal.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporary = temporaryDirs();
const CHUNK = "0123456789abcdef-0";
const cached = new CachedReader();
const probe = join(temporary(), "probe");
writeFileSync(probe, "x");
const canTell = cached.read(probe, 0, new Uint8Array(1));

test.if(canTell)("a cold file is loaded whole, and a cached one is not read (needs RWF_NOWAIT)", async () => {
  const [directory, bytes] = [temporary(), Buffer.alloc(6 * 2 ** 20, 1)];
  const path = join(directory, "file");
  writeFileSync(path, bytes, { flush: true });
  evictFromCache(directory);
  // A real probe starts a read, which a fast disk may finish before the probe returns.
  await prefetch({ read: () => false, isSupported: true }, path, 0, bytes.length);
  expect([cached.read(path, 0, bytes), await prefetch(cached, path, 0, bytes.length)]).toEqual([true, false]);
});

test.if(canTell)("a chunk that is deleted before its range is loaded is answered as missing", async () => {
  const [directory, runtime, ranges] = [temporary(), realRuntime("quiet"), []];
  const files = DiskChunkFiles.open(directory);
  writeFileSync(chunkPath(directory, CHUNK), "0123456789");
  const deleting = async (start: number, length: number) => {
    ranges.push([start, length]);
    await files.remove(CHUNK);
    await files.prefetch(CHUNK, start, length);
  };
  const openChunk = async () => ({ blob: files.blob(CHUNK), owners: [], checksum: "", sizeBytes: 10, prefetch: deleting });
  const server = startHttpServer(runtime, { host: "127.0.0.1", port: 0, bulk: { openChunk }, metrics: () => "" });
  const client = new HttpBulkClient(runtime);
  const code = await codeFrom(client.getChunk(server.address, CHUNK, { range: { start: 2, end: 5 } }));
  client.close();
  server.stop();
  expect([code, ranges]).toEqual(["NOT_FOUND", [[2, 4]]]);
});
