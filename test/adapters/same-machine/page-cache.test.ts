/** A client that copies chunks from the page cache of its machine, against a real HTTP server and real files. */

import { describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { appendFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { residentReader } from "../../../src/adapters/same-machine/page-cache-read.ts";
import { PageCacheRoute } from "../../../src/adapters/same-machine/page-cache-route.ts";
import { RoutedConnections } from "../../../src/adapters/same-machine/route.ts";
import { chunkPath, DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { HttpBulkClient } from "../../../src/adapters/transport/http/bulk-client.ts";
import { startHttpServer } from "../../../src/adapters/transport/http/server.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import type { CachedFile, ChunkRequest, ReadResident } from "../../../src/core/ports.ts";
import { evictFromCache } from "../../../src/tools/bench/machine.ts";
import { codeFrom } from "../../support/refusal.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporary = temporaryDirs();
const runtime = realRuntime("quiet");
const BYTES = randomBytes(300_001);
const CHUNK = "0123456789abcdef-0";
const read: ReadResident = residentReader() ?? (() => false);
const otherFile = join(temporary(), "other");
writeFileSync(otherFile, randomBytes(BYTES.length));

function started() {
  const directory = temporary();
  const files = DiskChunkFiles.open(directory);
  const path = chunkPath(directory, CHUNK);
  writeFileSync(path, BYTES, { flush: true });
  const prefetch = (start: number, length: number) => files.prefetch(CHUNK, start, length);
  const state = { isLocal: true, isAllowed: true, prefetch, copied: [] as number[] };
  const openChunk = async () => {
    if (!state.isAllowed) throw new QdfsError("ACCESS_DENIED", "refused");
    return { blob: files.blob(CHUNK), owners: [], checksum: "", sizeBytes: BYTES.length, prefetch: state.prefetch };
  };
  const server = startHttpServer(runtime, { host: "127.0.0.1", port: 0, bulk: { openChunk }, metrics: () => "" });
  const noted: ReadResident = (file, start, target) => {
    const isRead = read(file, start, target);
    if (isRead && target.length > 1) state.copied.push(target.length);
    return isRead;
  };
  const client = new HttpBulkClient(runtime, undefined, new RoutedConnections([new PageCacheRoute(() => state.isLocal, noted)]));
  return Object.assign(state, {
    path,
    evict: () => evictFromCache(join(path, "..")),
    cachedShard: (name: string, start: number) => client.cachedShard(server.address, name, start),
    get: (request?: ChunkRequest) => client.getChunk(server.address, CHUNK, request),
    [Symbol.dispose]: () => {
      client.close();
      server.stop();
    },
  });
}

describe.if(read(otherFile, 0, new Uint8Array(1)))("with openat2 and RWF_NOWAIT", () => {
  test("chunks and ranges are copied from the page cache, but only with the DataNode's permission", async () => {
    using node = started();
    expect(BYTES.equals(await node.get())).toBe(true);
    expect(BYTES.subarray(5000, 299_000).equals(await node.get({ range: { start: 5000, end: 298_999 } }))).toBe(true);
    node.isAllowed = false;
    expect(await codeFrom(node.get())).toBe("ACCESS_DENIED");
    expect(node.copied).toEqual([BYTES.length, 294_000]);
  });

  test("a deferred copy neither updates the access time nor loads evicted bytes", async () => {
    using node = started();
    const files: CachedFile[] = [];
    expect(await node.get({ onCached: (file) => files.push(file) })).toHaveLength(0);
    expect(files.map(({ path }) => path)).toEqual([node.path]);
    utimesSync(node.path, 1, 1);
    const target = new Uint8Array(BYTES.length);
    expect([files[0].read(target), BYTES.equals(target), statSync(node.path).atimeMs]).toEqual([true, true, 1000]);
    node.evict();
    const { fsRead } = process.resourceUsage();
    expect([files[0].read(target), process.resourceUsage().fsRead]).toEqual([false, fsRead]);
  });

  test("once a holder has named its directory, its cached shards need no request, but copies and evicted shards do", async () => {
    using node = started();
    const shard = `${CHUNK}-${"a".repeat(32)}-${"b".repeat(16)}`;
    writeFileSync(join(node.path, "..", shard), BYTES, { flush: true });
    expect(node.cachedShard(shard, 0)).toBeUndefined();
    await node.get();
    const target = new Uint8Array(1_000);
    expect(node.cachedShard(shard, 5_000).read(target)).toBe(true);
    expect(BYTES.subarray(5_000, 6_000).equals(target)).toBe(true);
    expect(node.cachedShard(CHUNK, 0)).toBeUndefined();
    node.evict();
    expect(node.cachedShard(shard, 0)).toBeUndefined();
    // Of a new shard, only the end is cached. Its holder must be asked, so that it reads ahead.
    appendFileSync(join(node.path, "..", shard), new Uint8Array(5_000));
    expect(node.cachedShard(shard, 0)).toBeUndefined();
  });

  test("the socket is used for another machine, and if the DataNode names an evicted file, a wrong one or none", async () => {
    using node = started();
    node.evict();
    for (const path of [node.path, otherFile, `/missing/${CHUNK}`, undefined]) {
      node.prefetch = async () => path;
      expect(BYTES.equals(await node.get())).toBe(true);
    }
    node.prefetch = async () => node.path;
    node.isLocal = false;
    expect([BYTES.equals(await node.get()), node.copied]).toEqual([true, []]);
  });
});
