/** What every route of a chunk must do, against a real HTTP server and real files. The socket is the model. */
import { describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { localChunkFiles } from "../../../src/adapters/same-machine/own-files.ts";
import { OwnFilesRoute } from "../../../src/adapters/same-machine/own-files-route.ts";
import { residentReader } from "../../../src/adapters/same-machine/page-cache-read.ts";
import { PageCacheRoute } from "../../../src/adapters/same-machine/page-cache-route.ts";
import { type ChunkRoute, RoutedConnections, type Send } from "../../../src/adapters/same-machine/route.ts";
import { mappedBuffers } from "../../../src/adapters/same-machine/shared-memory-files.ts";
import { SharedBodies, sharedMemoryRoute } from "../../../src/adapters/same-machine/shared-memory-route.ts";
import { chunkPath, DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { HttpBulkClient } from "../../../src/adapters/transport/http/bulk-client.ts";
import { FILE_STATUS, SHARED_HEADER, STAGED_HEADER } from "../../../src/adapters/transport/http/bulk-wire.ts";
import { startHttpServer } from "../../../src/adapters/transport/http/server.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { CHUNK_BYTES_MAX, MIB } from "../../../src/core/limits.ts";
import type { BulkHandler, CachedFile, ChunkRequest } from "../../../src/core/ports.ts";
import { evictFromCache } from "../../../src/tools/bench/machine.ts";
import { codeFrom } from "../../support/refusal.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporary = temporaryDirs();
const runtime = realRuntime("quiet");
const BYTES = randomBytes(300_001);
const DISK = "disk-1";
const IS_LINUX = process.platform === "linux";
/** All tests share it, because its 256 subdirectories take long to make and to remove. */
const directory = temporary();

const read = residentReader();
const probe = join(temporary(), "probe");
writeFileSync(probe, "x");
const CAN_READ_CACHE = read?.(probe, 0, new Uint8Array(1)) === true;

interface Case {
  readonly name: string;
  readonly create: (isLocal: () => boolean) => ChunkRoute;
  /** Whether the bytes of a large chunk bypass the socket on this system. */
  readonly shortens: { readonly put: boolean; readonly get: boolean };
  readonly isMapped?: boolean;
}

const sharedMemory: Case["create"] = (isLocal) => sharedMemoryRoute(isLocal, new SharedBodies(runtime.timers));
const CASES: readonly Case[] = [
  { name: "the socket", create: () => ({ carry: () => undefined }), shortens: { put: false, get: false } },
  {
    name: "own files",
    create: (isLocal) => new OwnFilesRoute(() => (isLocal() ? localChunkFiles(directory, DISK, runtime) : undefined)),
    shortens: { put: true, get: true },
  },
  { name: "a copy in shared memory", create: sharedMemory, shortens: { put: IS_LINUX, get: false } },
  { name: "a mapped buffer", create: sharedMemory, shortens: { put: IS_LINUX, get: false }, isMapped: true },
  {
    name: "the page cache",
    create: (isLocal) => new PageCacheRoute(isLocal, read),
    shortens: { put: false, get: CAN_READ_CACHE },
  },
];

/** A DataNode's files behind a server, and a client that has stored chunk 0. */
async function started({ create, isMapped }: Case) {
  const upload = randomBytes(8).toString("hex");
  const idOf = (index: number): string => `${upload}-${index}`;
  const files = DiskChunkFiles.open(directory, undefined, DISK);
  const state = { isLocal: true, isAllowed: true, isBroken: false, socketBytes: 0 };
  const bulk: BulkHandler = {
    putChunk: async (chunk, _, body, checksum) => {
      if (!state.isAllowed) throw new QdfsError("ACCESS_DENIED", "refused");
      return { chunk, diskId: DISK, checksum, sizeBytes: await files.write(chunk, body, checksum, CHUNK_BYTES_MAX, false) };
    },
    openChunk: async (chunk) => {
      if (!state.isAllowed) throw new QdfsError("ACCESS_DENIED", "refused");
      const blob = existsSync(chunkPath(directory, chunk)) ? files.blob(chunk) : undefined;
      const prefetch = (start: number, length: number) => files.prefetch(chunk, start, length);
      return blob && { blob, owners: ["/a"], checksum: "", sizeBytes: blob.size, prefetch };
    },
    reportChunk: async () => {},
  };
  const server = startHttpServer(runtime, { host: "127.0.0.1", port: 0, bulk, metrics: () => "" });
  /** Counts the bytes of chunks in the socket. While `isBroken`, it garbles the names of files and of memory. */
  const watched =
    (send: Send): Send =>
    async (request) => {
      const names = new RegExp(`(${STAGED_HEADER}|${SHARED_HEADER}): \\w`);
      const reply = await send(state.isBroken ? { ...request, headers: request.headers.replace(names, "$1: x") } : request);
      if (reply.status === FILE_STATUS) return state.isBroken ? { ...reply, body: Buffer.from("garbled") } : reply;
      state.socketBytes += (request.body ?? reply.body).length;
      return reply;
    };
  const route = create(() => state.isLocal);
  const connections = new RoutedConnections([
    { carry: (transfer) => route.carry({ ...transfer, send: watched(transfer.send) }) },
    { carry: ({ request, send }) => watched(send)(request) },
  ]);
  const client = new HttpBulkClient(runtime, undefined, connections);
  const mapped = isMapped ? mappedBuffers.allocate(2 * MIB) : undefined;
  const put = (index: number, bytes: Uint8Array = BYTES, checksum = checksumOf(bytes)) => {
    const body = mapped ? new Uint8Array(mapped, 0, bytes.length) : new Uint8Array(bytes.length);
    body.set(bytes);
    return client.putChunk(server.address, idOf(index), "/a", body, checksum);
  };
  await put(0);
  state.socketBytes = 0;
  return Object.assign(state, {
    put,
    get: (index: number, request?: ChunkRequest) => client.getChunk(server.address, idOf(index), request),
    pathOf: (index: number) => chunkPath(directory, idOf(index)),
    [Symbol.dispose]: () => {
      client.close();
      server.stop();
      if (mapped) mappedBuffers.release(mapped, true);
    },
  });
}

describe.each(CASES)("$name", (route) => {
  test("stores and returns chunks of any size, and their ranges", async () => {
    using node = await started(route);
    for (const [at, sizeBytes] of [1, 65_536, 262_144, MIB + 1].entries()) {
      const bytes = randomBytes(sizeBytes);
      expect(await node.put(at + 1, bytes)).toMatchObject({ sizeBytes, checksum: checksumOf(bytes) });
      expect(bytes.equals(readFileSync(node.pathOf(at + 1)))).toBe(true);
      expect(bytes.equals(await node.get(at + 1))).toBe(true);
    }
    expect(BYTES.subarray(7, 299_001).equals(await node.get(0, { range: { start: 7, end: 299_000 } }))).toBe(true);
  });

  test("keeps the bytes out of the socket in the directions that it serves", async () => {
    using node = await started(route);
    await node.put(1);
    expect(node.socketBytes).toBe(route.shortens.put ? 0 : BYTES.length);
    node.socketBytes = 0;
    // After a direct write, only the file's last page is cached, and the DataNode takes that as a sign that all of them are.
    if (IS_LINUX) evictFromCache(dirname(node.pathOf(1)));
    await node.get(1);
    expect(node.socketBytes).toBe(route.shortens.get ? 0 : BYTES.length);
  });

  test("gives a reader that can wait either the bytes, or a cached file that has them", async () => {
    using node = await started(route);
    const cached: CachedFile[] = [];
    const body = await node.get(0, { onCached: (file) => cached.push(file) });
    const target = new Uint8Array(BYTES.length);
    expect(BYTES.equals(cached[0]?.read(target) ? target : body)).toBe(true);
  });

  test.each([
    ["for a DataNode on another machine", { isLocal: false }],
    ["if the short way fails", { isBroken: true }],
  ])("uses the socket %s", async (_, change) => {
    using node = Object.assign(await started(route), change);
    await node.put(1);
    expect(BYTES.equals(await node.get(1))).toBe(true);
    expect(node.socketBytes).toBe(2 * BYTES.length);
  });

  test("neither stores nor reads without the DataNode's permission", async () => {
    using node = await started(route);
    node.isAllowed = false;
    expect(await codeFrom(node.put(1))).toBe("ACCESS_DENIED");
    expect(await codeFrom(node.get(0))).toBe("ACCESS_DENIED");
    expect(existsSync(node.pathOf(1))).toBe(false);
  });

  test("does not store bytes that differ from their checksum", async () => {
    using node = await started(route);
    expect(await codeFrom(node.put(1, BYTES, checksumOf(BYTES.subarray(1))))).toBe("CORRUPT");
    expect(await codeFrom(node.get(1))).toBe("NOT_FOUND");
  });
});
