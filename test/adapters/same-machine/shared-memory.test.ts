/** Chunks that reach a real HTTP server and real files through shared memory. */
import { describe, expect, test } from "bun:test";
import { randomBytes, randomUUID } from "node:crypto";
import { closeSync, existsSync, openSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { mappedBuffers } from "../../../src/adapters/same-machine/shared-memory-files.ts";
import { PAUSED_BODIES, SharedBodies } from "../../../src/adapters/same-machine/shared-memory-route.ts";
import { DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { KEY_BYTES, SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import { CHECKSUM_HEADER, chunkTarget, OWNER_HEADER, SHARED_HEADER } from "../../../src/adapters/transport/http/bulk-wire.ts";
import { HttpConnections, type HttpRequest } from "../../../src/adapters/transport/http/connections.ts";
import { startHttpServer } from "../../../src/adapters/transport/http/server.ts";
import { sharedBodyOf } from "../../../src/adapters/transport/http/shared-memory-body.ts";
import { openLink } from "../../../src/adapters/transport/links.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { BufferPool, newBytes } from "../../../src/core/base/memory/buffer-pool.ts";
import { CHUNK_BYTES_MAX, MIB } from "../../../src/core/limits.ts";
import type { BulkHandler } from "../../../src/core/ports.ts";
import { LONG } from "../../support/long.ts";
import { until } from "../../support/patience.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporary = temporaryDirs();
const BYTES = randomBytes(300_001);
const SHARED_LINE = new RegExp(`${SHARED_HEADER}: (.*)\r\n`);

/** Changes the fields of the shared header on their way. Without fields, the header is dropped. */
type Change = (fields: string[]) => unknown[];

function started(key?: SealingKey) {
  const files = DiskChunkFiles.open(temporary(), key);
  const bulk: BulkHandler = {
    putChunk: async (chunk, _, body, checksum) => {
      return { chunk, diskId: "disk", checksum, sizeBytes: await files.write(chunk, body, checksum, CHUNK_BYTES_MAX, false) };
    },
    openChunk: async () => undefined,
    reportChunk: async () => {},
  };
  const server = startHttpServer(realRuntime("quiet"), { host: "127.0.0.1", port: 0, bulk, metrics: () => "" });
  const connections = new HttpConnections();
  let onIdle = () => {};
  const after = (_: number, run: () => void) => {
    onIdle = run;
    return () => {};
  };
  const bodies = new SharedBodies({ after, soon: () => {} }, 2 * MIB);
  const secrets = new Set<string>();
  /** Stores and verifies a chunk. Returns for each request how its body was accepted, or the error. */
  const put = async (body = BYTES, change: Change = (fields) => fields) => {
    const chunk = `${randomBytes(8).toString("hex")}-0`;
    const outcomes: string[] = [];
    const send = async (request: HttpRequest) => {
      const headers = request.headers.replace(SHARED_LINE, (_, value) => {
        secrets.add(value.split(" ")[2]);
        const changed = change(value.split(" ")).join(" ");
        return changed && `${SHARED_HEADER}: ${changed}\r\n`;
      });
      const { signal } = new AbortController();
      const reply = await connections.send(
        openLink(server.address),
        { ...request, headers },
        (_, size) => newBytes(size),
        signal,
      );
      outcomes.push(reply.status !== 200 ? Buffer.from(reply.body).toString() : request.body?.length ? "socket" : "memory");
      return reply;
    };
    const headers = `${OWNER_HEADER}: %2Fa\r\n${CHECKSUM_HEADER}: ${checksumOf(body)}\r\n`;
    await bodies.put(server.address, { target: chunkTarget(chunk), headers, body }, send);
    expect(body.equals(await files.read(chunk))).toBe(true);
    return outcomes;
  };
  const openFiles = () =>
    readdirSync("/proc/self/fd")
      .map((name) => `/proc/self/fd/${name}`)
      .filter((path) => existsSync(path) && [...secrets].some((secret) => readlinkSync(path).includes(secret))).length;
  return {
    ...{ put, bodies, secrets, openFiles, http: server.address, becomeIdle: () => onIdle() },
    [Symbol.dispose]: () => {
      onIdle();
      connections.close();
      server.stop();
    },
  };
}

describe.if(process.platform === "linux")("shared bodies", () => {
  test.each([false, true])("reuse their memory, and release it when idle (encrypted directory: %p)", async (isEncrypted) => {
    using node = started(isEncrypted ? new SealingKey(randomBytes(KEY_BYTES)) : undefined);
    for (const body of [randomBytes(MIB), BYTES]) expect(await node.put(body)).toEqual(["memory"]);
    expect(await node.put(randomBytes(1000))).toEqual(["socket"]);
    expect([node.secrets.size, node.openFiles()]).toEqual([1, 1]);
    node.becomeIdle();
    expect(node.openFiles()).toBe(0);
  });

  test("are copied once for all replicas", async () => {
    using node = started();
    expect((await Promise.all([node.put(), node.put(), node.put()])).flat()).toEqual(["memory", "memory", "memory"]);
    expect([node.secrets.size, node.openFiles()]).toEqual([1, 1]);
  });

  test("stay readable for the other replicas if one request fails, and are not reused then", async () => {
    using node = started();
    const failing = node.put(BYTES, () => {
      throw new Error("aborted");
    });
    expect(await Promise.all([failing.catch(String), node.put()])).toEqual(["Error: aborted", ["memory"]]);
    expect([node.secrets.size, node.openFiles()]).toEqual([1, 0]);
  });

  test("stay within their limit, and idle files make room for a larger one", async () => {
    using node = started();
    const outcomes = await Promise.all([1, 2, 3].map(() => node.put(randomBytes(BYTES.length))));
    expect(outcomes.flat()).toEqual(["memory", "memory", "socket"]);
    expect(await node.put(randomBytes(2 * MIB))).toEqual(["memory"]);
    expect(node.openFiles()).toBe(1);
  });

  test.each<[string, string, Change]>([
    ["does not know the header", "damaged in transit", () => []],
    ["gets a wrong secret", "cannot be read", (fields) => fields.with(2, randomUUID())],
    ["cannot see the process", "cannot be read", (fields) => fields.with(0, "0")],
    ["finds too few bytes", "cannot be read", (fields) => fields.with(3, "400000")],
    ["finds another checksum", "damaged in transit", (fields) => fields.with(3, "300000")],
    ["gets a size beyond the limit", "malformed", (fields) => fields.with(3, "9999999999")],
    ["gets no process ID", "malformed", (fields) => fields.with(0, "self")],
  ])("use the socket for a while if the DataNode %s", async (_, message, change) => {
    using node = started();
    expect(await node.put(BYTES, change)).toEqual([expect.stringContaining(message), "socket"]);
    const echo = async ({ body }: HttpRequest) => ({ status: 200, body });
    for (let count = 0; count < PAUSED_BODIES; count += 1)
      expect((await node.bodies.put(node.http, { target: "", headers: "", body: BYTES }, echo)).body).toBe(BYTES);
    expect(await node.put()).toEqual(["memory"]);
    expect(node.openFiles()).toBe(1);
  });

  test("are never read from an ordinary file, even if it has the right bytes", async () => {
    using node = started();
    const path = join(temporary(), "file");
    writeFileSync(path, BYTES);
    const file = openSync(path, "r");
    expect(await node.put(BYTES, (fields) => fields.with(1, `${file}`))).toEqual([
      expect.stringContaining("cannot be read"),
      "socket",
    ]);
    closeSync(file);
  });

  test("keep their bytes for a DataNode that still reads them after the request was aborted", async () => {
    using node = started();
    let piece: Uint8Array;
    let pieces: Generator<Uint8Array>;
    const aborted = node.put(BYTES, (fields) => {
      const headers = { [SHARED_HEADER]: fields.join(" "), "content-length": "0" };
      pieces = sharedBodyOf(new Request(`http://${node.http}`, { headers })).pieces();
      piece = pieces.next().value;
      throw new Error("aborted");
    });
    await expect(aborted).rejects.toThrow("aborted");
    expect(await node.put(randomBytes(2 * MIB))).toEqual(["memory"]);
    expect(BYTES.equals(piece)).toBe(true);
    pieces.return(undefined);
    expect(node.openFiles()).toBe(1);
  });
});

describe.if(process.platform === "linux")("mapped buffers", () => {
  function pooled(sizeBytes = MIB) {
    const pool = new BufferPool(4 * MIB);
    pool.source = mappedBuffers;
    const taken = pool.take(sizeBytes);
    taken.set(randomBytes(sizeBytes));
    return { pool, body: Buffer.from(taken.buffer, 0, sizeBytes), secret: mappedBuffers.fileOf(taken)?.secret };
  }
  const isMapped = (secret) => readFileSync("/proc/self/maps", "utf8").includes(secret);

  test("are sent without a copy, whole and in parts, also when they are filled again", async () => {
    using node = started();
    const { pool, body, secret } = pooled();
    for (const part of [body, body.subarray(MIB / 2), body.subarray(1, 1_000)]) {
      body.set(randomBytes(MIB));
      expect(await node.put(part)).toEqual(["memory"]);
    }
    expect([...node.secrets]).toEqual([secret]);
    pool.give(body);
    expect(pool.take(MIB).buffer).toBe(body.buffer);
    pool.give(body);
    pool.clear();
    expect(node.openFiles()).toBe(0);
    if (LONG) await until(() => !isMapped(secret), "the DataNode has ended its mapping");
  });

  test("free their memory when they leave the pool, also for a DataNode that has them mapped, unless they may still be read", () => {
    const holdsBytesAfter = (leave) => {
      const { pool, body } = pooled();
      const mapped = Bun.mmap(`/proc/self/fd/${mappedBuffers.fileOf(body).descriptor}`);
      leave(pool, body);
      return mapped.some(Boolean);
    };
    const shrink = (pool, body) => [pool.give(body), pool.clear()];
    expect([holdsBytesAfter(shrink), holdsBytesAfter((pool, body) => pool.abandon(body))]).toEqual([false, true]);
  });

  test("are unmapped at once when a full pool drops them", () => {
    const { pool, body, secret } = pooled(4 * MIB);
    const other = pool.take(4 * MIB);
    for (const buffer of [body, other]) pool.give(buffer);
    expect(isMapped(secret)).toBe(false);
    pool.clear();
  });

  test("are not reused after a failed request, because its DataNode may still read them", async () => {
    using node = started();
    const { pool, body } = pooled();
    const failing = node.put(body, () => {
      throw new Error("no answer");
    });
    await expect(failing).rejects.toThrow("no answer");
    pool.give(body);
    const next = pool.take(MIB);
    expect([next.buffer === body.buffer, node.openFiles()]).toEqual([false, 0]);
    pool.abandon(next);
  });

  test("reach a DataNode of a release that refuses their start through the socket", async () => {
    using node = started();
    const { pool, body } = pooled();
    const refuseStart = (fields) => (fields.length > 4 ? ["malformed"] : fields);
    expect(await node.put(body, refuseStart)).toEqual(["memory"]);
    expect(await node.put(body.subarray(4_096), refuseStart)).toEqual([expect.stringContaining("malformed"), "socket"]);
    pool.abandon(body);
  });

  test("need a bounded number of descriptors, and come from the heap beyond it", () => {
    const pool = new BufferPool(0);
    pool.source = mappedBuffers;
    const taken = Array.from({ length: 200 }, () => pool.take(MIB / 4));
    expect(taken.filter((bytes) => mappedBuffers.fileOf(bytes)).length).toBeWithin(1, 97);
    for (const bytes of taken) pool.abandon(bytes);
    expect(taken.filter((bytes) => mappedBuffers.fileOf(bytes))).toEqual([]);
  });
});
