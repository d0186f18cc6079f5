/** A client that uses the chunk files of its DataNode, against a real HTTP server and real files. */

import { expect, test } from "bun:test";
import { randomBytes, randomUUID } from "node:crypto";
import { readdirSync, readFileSync, rmSync, truncateSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { localChunkFiles } from "../../../src/adapters/same-machine/own-files.ts";
import { OwnFilesRoute } from "../../../src/adapters/same-machine/own-files-route.ts";
import { RoutedConnections } from "../../../src/adapters/same-machine/route.ts";
import { chunkPath, DiskChunkFiles, stagingDirectory } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { CachedReader } from "../../../src/adapters/storage/files/cached-read.ts";
import { KEY_BYTES, SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import { HttpBulkClient } from "../../../src/adapters/transport/http/bulk-client.ts";
import { chunkTarget } from "../../../src/adapters/transport/http/bulk-wire.ts";
import { startHttpServer } from "../../../src/adapters/transport/http/server.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { CHUNK_BYTES_MAX } from "../../../src/core/limits.ts";
import type { BulkHandler, CachedFile, LocalChunkFiles } from "../../../src/core/ports.ts";
import { evictFromCache } from "../../../src/tools/bench/machine.ts";
import { until } from "../../support/patience.ts";
import { codeFrom } from "../../support/refusal.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporary = temporaryDirs();
const runtime = realRuntime("quiet");
const BYTES = randomBytes(300_001);
const SUM = checksumOf(BYTES);
const DISK = "disk-1";
const idOf = (index: number) => `0123456789abcdef-${index}`;

/** A DataNode's files behind a server, and a client that has stored chunk 0. `change` injects faults into the client's files. */
async function started(change: (real: LocalChunkFiles) => Partial<LocalChunkFiles> = () => ({}), key?: SealingKey) {
  const directory = temporary();
  const files = DiskChunkFiles.open(directory, key, DISK);
  /** How the bytes of each request arrived, and the results of reads from files. */
  const seen = { puts: [] as string[], reads: [] as boolean[], refusal: undefined as QdfsError | undefined };
  const bulk: BulkHandler = {
    putChunk: async (chunk, _, body, checksum) => {
      seen.puts.push(body.staged ? "file" : "socket");
      if (seen.refusal) throw seen.refusal;
      return { chunk, diskId: DISK, checksum, sizeBytes: await files.write(chunk, body, checksum, CHUNK_BYTES_MAX, false) };
    },
    openChunk: async (chunk) => {
      if (seen.refusal) throw seen.refusal;
      const blob = files.blob(chunk);
      return blob && { blob, owners: ["/a"], checksum: SUM, sizeBytes: blob.size };
    },
    reportChunk: async () => {},
  };
  const server = startHttpServer(runtime, { host: "127.0.0.1", port: 0, bulk, metrics: () => "" });
  const find = (): LocalChunkFiles | undefined => {
    const real = localChunkFiles(directory, DISK, runtime, { key });
    if (real === undefined) return undefined;
    const { read, ...others } = { ...real, ...change(real) };
    const noted = async (chunk: string, target: Uint8Array, start?: number, isUncached?: boolean) => {
      seen.reads.push(await read(chunk, target, start, isUncached));
      return seen.reads.at(-1) === true;
    };
    return { ...others, read: noted };
  };
  const client = new HttpBulkClient(runtime, undefined, new RoutedConnections([new OwnFilesRoute(find)]));
  const put = (index: number, checksum = SUM, signal?: AbortSignal) =>
    client.putChunk(server.address, idOf(index), "/a", BYTES, checksum, signal);
  await put(0);
  const staging = stagingDirectory(directory, DISK, key);
  return {
    ...{ directory, staging, seen, put, client, find, http: server.address },
    isWhole: async (index: number) => BYTES.equals(await client.getChunk(server.address, idOf(index))),
    emptied: () => until(() => readdirSync(staging).length === 0),
    [Symbol.dispose]: () => {
      client.close();
      server.stop();
    },
  };
}

test("after the first receipt, bytes go through files in both directions, also for ranges", async () => {
  using node = await started();
  expect(await node.put(1)).toEqual({ chunk: idOf(1), diskId: DISK, sizeBytes: BYTES.length, checksum: SUM });
  expect(BYTES.equals(readFileSync(chunkPath(node.directory, idOf(1))))).toBe(true);
  expect(await node.isWhole(1)).toBe(true);
  const range = await node.client.getChunk(node.http, idOf(1), { range: { start: 1, end: 299_000 } });
  expect(BYTES.subarray(1, 299_001).equals(range)).toBe(true);
  expect(node.seen).toMatchObject({ puts: ["socket", "file"], reads: [true, true] });
  expect(readdirSync(node.staging)).toEqual([]);
});

test("chunks that are sent together with the first one wait for its receipt, and are staged only if it comes", async () => {
  using node = await started();
  const routesOf = async (indexes: number[]): Promise<string[]> => {
    const client = new HttpBulkClient(runtime, undefined, new RoutedConnections([new OwnFilesRoute(node.find)]));
    node.seen.puts.length = 0;
    await Promise.allSettled(indexes.map((index) => client.putChunk(node.http, idOf(index), "/a", BYTES, SUM)));
    client.close();
    return node.seen.puts;
  };
  expect(await routesOf([1, 2, 3])).toEqual(["socket", "file", "file"]);
  node.seen.refusal = new QdfsError("STORAGE_FULL", "refused");
  expect(await routesOf([4, 5, 6])).toEqual(["socket", "socket", "socket"]);
});

test("a chunk in the page cache is left to be read later, but only with the DataNode's permission", async () => {
  let isCached = true;
  using node = await started((real) => ({
    isCached: () => isCached,
    cachedFile: (chunk, start) => ({ ...real.cachedFile(chunk, start), read: (target) => BYTES.copy(target, 0, start) > 0 }),
  }));
  const files: CachedFile[] = [];
  const get = () => node.client.getChunk(node.http, idOf(0), { onCached: (file) => files.push(file) });
  expect(await get()).toHaveLength(0);
  const target = new Uint8Array(BYTES.length);
  expect([files[0]?.read(target), BYTES.equals(target)]).toEqual([true, true]);
  node.seen.refusal = new QdfsError("ACCESS_DENIED", "refused");
  expect(await codeFrom(get())).toBe("ACCESS_DENIED");
  node.seen.refusal = undefined;
  isCached = false;
  expect(BYTES.equals(await get())).toBe(true);
  expect(files.map(({ path }) => path)).toEqual([chunkPath(node.directory, idOf(0))]);
});

const probe = join(temporary(), "probe");
writeFileSync(probe, "x");
const canTell = new CachedReader().read(probe, 0, new Uint8Array(1));

test.if(canTell)("only the second read of a chunk fills the page cache (needs RWF_NOWAIT)", async () => {
  using node = await started(() => ({ isCached: () => false }));
  const [path, bytes] = [chunkPath(node.directory, idOf(7)), randomBytes(2 ** 22 + 5)];
  writeFileSync(path, bytes, { flush: true });
  evictFromCache(join(path, ".."));
  const readsDisk = async (): Promise<boolean> => {
    const { fsRead } = process.resourceUsage();
    expect(bytes.equals(await node.client.getChunk(node.http, idOf(7), { onCached: () => {} }))).toBe(true);
    return (process.resourceUsage().fsRead - fsRead) * 512 > bytes.length / 2;
  };
  expect([await readsDisk(), await readsDisk(), await readsDisk()]).toEqual([true, true, false]);
});

test.if(canTell)("a chunk that is copied anyway fills the page cache sooner on a slow disk (needs RWF_NOWAIT)", async () => {
  using node = await started();
  const bytes = randomBytes(2 ** 22);
  const diskReadsOf = async (chunk: string, readMs: number): Promise<number> => {
    let nowMs = 0;
    const clock = { ...runtime.clock, monotonicMs: () => (nowMs += readMs) };
    const files = localChunkFiles(node.directory, DISK, { log: runtime.log, clock }, { noZeroCopy: true });
    writeFileSync(chunkPath(node.directory, chunk), bytes, { flush: true });
    evictFromCache(join(chunkPath(node.directory, chunk), ".."));
    const [{ fsRead }, target] = [process.resourceUsage(), new Uint8Array(bytes.length)];
    for (let read = 0; read < 8; read++) await files.read(chunk, target, 0, true);
    expect(bytes.equals(target)).toBe(true);
    return Math.round(((process.resourceUsage().fsRead - fsRead) * 512) / bytes.length);
  };
  expect([await diskReadsOf(idOf(20), 30), await diskReadsOf(idOf(21), 3)]).toEqual([2, 5]);
});

test.each(["STORAGE_FULL", "ACCESS_DENIED"] as const)("%s holds, and nothing is staged until the next receipt", async (code) => {
  using node = await started();
  node.seen.refusal = new QdfsError(code, "refused");
  expect([await codeFrom(node.put(1)), await codeFrom(node.put(2)), await codeFrom(node.isWhole(0))]).toEqual([code, code, code]);
  await node.emptied();
  node.seen.refusal = undefined;
  await node.put(3);
  await node.put(4);
  expect(node.seen).toMatchObject({ puts: ["socket", "file", "socket", "socket", "socket", "file"], reads: [] });
  expect(readdirSync(join(node.directory, "chunks", "01")).sort()).toEqual([0, 3, 4].map(idOf));
});

test.each([
  ["removed", (path: string) => rmSync(path)],
  ["truncated", (path: string) => truncateSync(path, 4096)],
])("if a staged file is %s, the bytes are sent instead", async (_, damage) => {
  let staging = "";
  using node = await started((real) => ({
    stage: async (bytes, chunk) => {
      const file = await real.stage(bytes, chunk);
      damage(join(staging, file?.name ?? ""));
      return file;
    },
  }));
  staging = node.staging;
  await node.put(1);
  expect(node.seen.puts).toEqual(["socket", "file", "socket"]);
  expect(await node.isWhole(1)).toBe(true);
  expect(readdirSync(join(node.directory, "chunks", "incoming"), { recursive: true })).toHaveLength(1);
});

test("if files cannot be written or read, the bytes go through the socket", async () => {
  using node = await started((real) => ({ read: (_, target) => real.read(idOf(9), target) }));
  rmSync(node.staging, { recursive: true });
  writeFileSync(node.staging, "not a directory");
  await node.put(1);
  expect(await node.isWhole(1)).toBe(true);
  writeFileSync(chunkPath(node.directory, idOf(9)), "too short");
  expect(await node.isWhole(1)).toBe(true);
  expect(node.seen).toMatchObject({ puts: ["socket", "socket"], reads: [false, false] });
});

test("bytes that do not match their checksum are not stored", async () => {
  using node = await started();
  expect(await codeFrom(node.put(1, "xxh3:0000000000000000"))).toBe("CORRUPT");
  expect(node.seen.puts).toEqual(["socket", "file", "socket"]);
  expect(await codeFrom(node.isWhole(1))).toBe("NOT_FOUND");
});

test("a put can be cancelled while the disk hangs, and its file is removed later", async () => {
  const [written, disk] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  using node = await started((real) => ({
    stage: async (bytes, chunk) => {
      const file = await real.stage(bytes, chunk);
      written.resolve();
      await disk.promise;
      return file;
    },
  }));
  const abort = new AbortController();
  const ended = codeFrom(node.put(1, SUM, abort.signal));
  await written.promise;
  abort.abort();
  expect(await ended).toBe("NODE_SILENT");
  expect(readdirSync(node.staging)).toHaveLength(1);
  disk.resolve();
  await node.emptied();
});

test("files that a dead gateway has left are removed when they are old, and at a restart", async () => {
  using node = await started();
  for (const name of ["old", "new"]) writeFileSync(join(node.staging, name), "half");
  utimesSync(join(node.staging, "old"), 1000, 1000);
  await node.put(1);
  expect(readdirSync(node.staging)).toEqual(["new"]);
  DiskChunkFiles.open(node.directory, undefined, DISK);
  expect(readdirSync(node.staging)).toEqual([]);
});

const [KEY, OTHER_KEY] = [7, 8].map((byte) => new SealingKey(Buffer.alloc(KEY_BYTES, byte)));

test("files are never used with another key than the DataNode's, or with another disk ID", async () => {
  using node = await started(undefined, KEY);
  using plain = await started();
  for (const key of [undefined, OTHER_KEY]) expect(localChunkFiles(node.directory, DISK, runtime, { key })).toBeUndefined();
  expect(localChunkFiles(plain.directory, DISK, runtime, { key: KEY })).toBeUndefined();
  expect(localChunkFiles(plain.directory, "disk-2", runtime)).toBeUndefined();
});

test("with the key, whole chunks go through encrypted files, and the DataNode reads the ranges", async () => {
  using node = await started(undefined, KEY);
  expect((await node.put(1)).sizeBytes).toBe(BYTES.length);
  expect(KEY.open(`chunk ${idOf(1)}`, readFileSync(chunkPath(node.directory, idOf(1))))).toEqual(BYTES);
  expect([await node.isWhole(0), await node.isWhole(1)]).toEqual([true, true]);
  const range = await node.client.getChunk(node.http, idOf(1), { range: { start: 1, end: 299_000 } });
  expect(BYTES.subarray(1, 299_001).equals(range)).toBe(true);
  expect(node.seen).toMatchObject({ puts: ["socket", "file"], reads: [true, true] });
});

test("an encrypted file that was changed or swapped is not read, and the pages of none are offered for sending", async () => {
  using node = await started(undefined, KEY);
  const sealed = readFileSync(chunkPath(node.directory, idOf(0)));
  writeFileSync(chunkPath(node.directory, idOf(1)), sealed);
  await node.put(2);
  const changed = readFileSync(chunkPath(node.directory, idOf(2)));
  changed[1000] ^= 1;
  writeFileSync(chunkPath(node.directory, idOf(2)), changed);
  expect([await codeFrom(node.isWhole(1)), await codeFrom(node.isWhole(2))]).toEqual(["CORRUPT", "CORRUPT"]);
  expect(node.seen.reads).toEqual([false, false]);
  const [intact, ...damaged] = [0, 1, 2].map((index) => node.find().cachedFile(idOf(index), 0));
  const target = Buffer.alloc(BYTES.length);
  expect(damaged.map((file) => file.read(target))).toEqual([false, false]);
  expect([intact.path, intact.read(target), target.equals(BYTES)]).toEqual([undefined, canTell, canTell]);
});

test("a request can name only a file in the staging directory, and cannot have a body as well", async () => {
  using node = await started();
  const codeFor = async (name: string, body = "") => {
    const headers = { "x-qdfs-owner": "%2Fa", "x-qdfs-checksum": SUM, "x-qdfs-staged": `${name} ${BYTES.length} ${SUM}` };
    const reply = await fetch(`http://${node.http}${chunkTarget(idOf(1))}`, { method: "PUT", headers, body, proxy: false });
    return (await reply.json()).code;
  };
  expect(await codeFor(`../../01/${idOf(0)}`)).toBe("BAD_REQUEST");
  expect(await codeFor(randomUUID(), "body")).toBe("BAD_REQUEST");
  expect(await codeFor(randomUUID())).toBe("NOT_FOUND");
  expect(await node.isWhole(0)).toBe(true);
});
