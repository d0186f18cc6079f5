/** The bulk plane over HTTP and in memory. One suite covers both, and then come tests of HTTP alone. */

import { afterAll, describe, expect, test } from "bun:test";
import { connect, createServer } from "node:net";
import { FakeRuntime } from "../../../../src/adapters/runtime/fake-runtime.ts";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { BODIES_WHOLE_BYTES_MAX } from "../../../../src/adapters/transport/http/bodies.ts";
import { HttpBulkClient } from "../../../../src/adapters/transport/http/bulk-client.ts";
import { chunkTarget } from "../../../../src/adapters/transport/http/bulk-wire.ts";
import { startHttpServer } from "../../../../src/adapters/transport/http/server.ts";
import { MemoryBulkClient } from "../../../../src/adapters/transport/memory/bulk.ts";
import { MemoryNetwork } from "../../../../src/adapters/transport/memory/network.ts";
import { checksumOf } from "../../../../src/core/base/checksum.ts";
import { codeOf, QdfsError } from "../../../../src/core/base/errors.ts";
import { encodeStripe } from "../../../../src/core/erasure/encode-stripe.ts";
import { CHUNK_BYTES_MAX, CHUNK_STALL_MS } from "../../../../src/core/limits.ts";
import type { BulkClient, BulkHandler } from "../../../../src/core/ports.ts";
import { digestOfTicket, shardName } from "../../../../src/core/wire/stripe.ts";
import { freePort } from "../../../../src/tools/free-port.ts";
import { until } from "../../../support/patience.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { SecureCluster } from "../secure-cluster.ts";

const CHUNK = "0123456789abcdef-0";
const OTHER = "0123456789abcdef-12";
const BYTES = Buffer.from(Array.from({ length: 300_000 }, (_, index) => index % 251));
const SUM = checksumOf(BYTES);
const CODED = "0123456789abcdef-77";
const STRIPE = {
  ...encodeStripe(BYTES, { k: 2, m: 1 }).stripe,
  holders: [3, 0, 1],
  unchecked: false,
  chunkDigest: "",
  parityChecked: false,
  sectionBytes: 0,
  sectionChecksums: Buffer.alloc(0),
  trusted: false,
};

class Shelf implements BulkHandler {
  readonly chunks = new Map<string, { bytes: Buffer; owner: string }>();
  readonly reported: string[] = [];
  /** The number of pieces in which the body of the last put arrived. */
  pieces = 0;
  puts = 0;
  /** The error with which the body of the last put ended. */
  bodyError: unknown;

  async putChunk(chunk: string, owner: string, body: AsyncIterable<Uint8Array>, checksum: string) {
    this.puts += 1;
    if (owner === "/full") throw new QdfsError("STORAGE_FULL", "no room", { freeBytes: 1 });
    const parts: Uint8Array[] = [];
    try {
      for await (const part of body) parts.push(Buffer.from(part));
    } catch (error) {
      this.bodyError = error;
      throw error;
    }
    const bytes = Buffer.concat(parts);
    this.pieces = parts.length;
    if (checksumOf(bytes) !== checksum) throw new QdfsError("CORRUPT", "damaged on the way");
    this.chunks.set(chunk, { bytes, owner });
    return { chunk, diskId: "disk", sizeBytes: bytes.length, checksum, configuration: 7 };
  }

  async openChunk(chunk: string) {
    const stored = this.chunks.get(chunk);
    if (chunk.endsWith("-99")) throw new QdfsError("CORRUPT", "the copy is bad");
    if (stored === undefined) return undefined;
    const { bytes, owner } = stored;
    return {
      blob: new Blob([new Uint8Array(bytes)]),
      owners: [owner],
      checksum: checksumOf(bytes),
      sizeBytes: bytes.length,
      ...(chunk === CODED && { stripe: STRIPE }),
    };
  }

  async reportChunk(chunk: string): Promise<void> {
    this.reported.push(chunk);
  }

  clientBytes = 0;

  noteClientBytes(sizeBytes: number): void {
    this.clientBytes += sizeBytes;
  }
}

const runtime = realRuntime("quiet");
const metrics = () => "qdfs_up 1\n";
const shelf = new Shelf();
const server = startHttpServer(runtime, { host: "127.0.0.1", port: 0, bulk: shelf, metrics });
afterAll(() => server.stop());

test("the transfers of clients count as load, and those of DataNodes do not", async () => {
  const client = new HttpBulkClient(runtime);
  const http = server.address;
  const before = shelf.clientBytes;
  await client.putChunk(http, CHUNK, "/a", BYTES, SUM);
  await client.getChunk(http, CHUNK, { readStripe: async () => BYTES });
  expect(shelf.clientBytes - before).toBe(2 * BYTES.length);
  await client.putChunk(http, shardName(CODED, STRIPE, 0), "", BYTES, SUM);
  await client.getChunk(http, CHUNK);
  expect(shelf.clientBytes - before).toBe(2 * BYTES.length);
  client.close();
});

function bulkSuite(name: string, client: BulkClient, http: string, dead: string, handler: Shelf): void {
  describe(name, () => {
    test("a chunk comes back as it was put, in full and in part", async () => {
      const receipt = await client.putChunk(http, CHUNK, "/a b/ü?#%", BYTES, SUM);
      expect(receipt).toEqual({ chunk: CHUNK, diskId: "disk", sizeBytes: BYTES.length, checksum: SUM, configuration: 7 });
      expect(handler.chunks.get(CHUNK)?.owner).toBe("/a b/ü?#%");
      expect(Buffer.from(await client.getChunk(http, CHUNK)).equals(BYTES)).toBe(true);
      expect(Buffer.from(await client.getChunk(http, CHUNK, { range: { start: 10, end: 19 } }))).toEqual(BYTES.subarray(10, 20));
      expect(Buffer.from(await client.getChunk(http, CHUNK, { range: { start: 299_990, end: 999_999 } }))).toEqual(
        BYTES.subarray(299_990),
      );
    });

    test("a part of a larger buffer is put as that part", async () => {
      const part = BYTES.subarray(100, 1100);
      await client.putChunk(http, OTHER, "/a", part, checksumOf(part));
      expect(Buffer.from(await client.getChunk(http, OTHER)).equals(part)).toBe(true);
    });

    test("a replica without a copy sends its stripe only to those who accept one", async () => {
      await client.putChunk(http, CODED, "/a", BYTES, SUM);
      const stripes = [];
      const readStripe = async (stripe) => Uint8Array.of(stripes.push(stripe));
      expect(await client.getChunk(http, CODED, { readStripe })).toEqual(Uint8Array.of(1));
      expect(await client.getChunk(http, CODED)).toHaveLength(BYTES.length);
      expect(await client.getChunk(http, CODED, { readStripe, range: { start: 0, end: 9 } })).toHaveLength(10);
      expect(await client.getChunk(http, CHUNK, { readStripe })).toHaveLength(BYTES.length);
      expect(stripes).toEqual([STRIPE]);
    });

    test("a writer's shard is stored only under a name that its ticket gives", async () => {
      const ticket = "ab".repeat(32);
      const shard = `${CHUNK}-${digestOfTicket(ticket).slice(0, 32)}-${SUM.slice(-16)}`;
      const put = (name, given) => client.putChunk(http, name, "/a", BYTES, SUM, undefined, undefined, given);
      expect(await codeFrom(put(shard, "cd".repeat(32)))).toBe("ACCESS_DENIED");
      expect(await codeFrom(put(shard, "nonsense"))).toBe("ACCESS_DENIED");
      expect(await codeFrom(put(CHUNK, ticket))).toBe("ACCESS_DENIED");
      expect(await put(shard, ticket)).toMatchObject({ chunk: shard, sizeBytes: BYTES.length });
    });

    test("a chunk that exceeds the buffers of a socket arrives whole, and so does an early refusal", async () => {
      const large = Buffer.alloc(12 << 20, BYTES);
      await client.putChunk(http, OTHER, "/a", large, checksumOf(large));
      expect(Buffer.compare(await client.getChunk(http, OTHER), large)).toBe(0);
      expect(await codeFrom(client.putChunk(http, CHUNK, "/full", large, checksumOf(large)))).toBe("STORAGE_FULL");
    });

    test("errors arrive as they were thrown", async () => {
      expect(await codeFrom(client.putChunk(http, CHUNK, "/full", BYTES, SUM))).toBe("STORAGE_FULL");
      expect(await codeFrom(client.putChunk(http, CHUNK, "/a", BYTES, "xxh3:0000000000000000"))).toBe("CORRUPT");
      expect(await codeFrom(client.getChunk(http, "ffffffffffffffff-0"))).toBe("NOT_FOUND");
      expect(await codeFrom(client.getChunk(http, "ffffffffffffffff-99"))).toBe("CORRUPT");
      expect(await codeFrom(client.getChunk(http, CHUNK, { range: { start: 300_000, end: 300_001 } }))).toBe("BAD_REQUEST");
    });

    test("a report arrives, and one to an unreachable address does no harm", async () => {
      await client.reportChunk(http, CHUNK);
      expect(handler.reported).toEqual([CHUNK]);
      await client.reportChunk(dead, CHUNK);
    });

    test("a refused connection is NODE_UNREACHABLE at once", async () => {
      const startMs = performance.now();
      expect(await codeFrom(client.putChunk(dead, CHUNK, "/a", BYTES, SUM))).toBe("NODE_UNREACHABLE");
      expect(await codeFrom(client.getChunk(dead, CHUNK))).toBe("NODE_UNREACHABLE");
      expect(performance.now() - startMs).toBeLessThan(CHUNK_STALL_MS / 2);
    });
  });
}

bulkSuite("HTTP", new HttpBulkClient(runtime), server.address, `127.0.0.1:${await freePort()}`, shelf);

const secure = await SecureCluster.make();
const secureShelf = new Shelf();
const gate = await secure.gate("dn-1");
const secureServer = startHttpServer(runtime, { host: "127.0.0.1", port: 0, bulk: secureShelf, metrics, gate });
afterAll(() => secureServer.stop());
const overTls = new HttpBulkClient(runtime, secure.admit());
bulkSuite("HTTPS", overTls, secureServer.address, `127.0.0.1:${await freePort()}`, secureShelf);

const fake = new FakeRuntime();
const network = new MemoryNetwork(fake);
const memoryShelf = new Shelf();
network.listen("there", { bulk: memoryShelf });
const inMemory = new MemoryBulkClient(network, "here", fake);
/** Advances virtual time during the calls, because blobs are read by real I/O. */
const passing = setInterval(() => fake.advance(1), 1);
afterAll(() => clearInterval(passing));
bulkSuite("memory", inMemory, "there", "nowhere", memoryShelf);

describe("the HTTP listener", () => {
  const at = (path: string): string => `http://${server.address}${path}`;
  const headers = { "x-qdfs-owner": "/a", "x-qdfs-checksum": SUM };

  test("answers health checks and monitors", async () => {
    expect((await fetch(at("/healthz"))).status).toBe(200);
    expect(await (await fetch(at("/metrics"))).text()).toStartWith("qdfs_up 1\n# HELP ");
    const bare = startHttpServer(runtime, { host: "127.0.0.1", port: 0, metrics: () => "bare" });
    expect(await (await fetch(`http://${bare.address}/metrics`)).text()).toStartWith("bare");
    expect((await fetch(`http://${bare.address}/chunks/${CHUNK}`)).status).toBe(404);
    bare.stop();
  });

  test("counts the bytes of chunks in both directions", async () => {
    const counts = async () => {
      const text = await (await fetch(at("/metrics"))).text();
      return ["received", "sent"].map((way) => Number(new RegExp(`^qdfs_${way}_bytes_total (\\d+)$`, "m").exec(text)?.[1]));
    };
    const [received = 0, sent = 0] = await counts();
    expect((await fetch(at(chunkTarget(CHUNK)), { method: "PUT", headers, body: BYTES })).status).toBe(200);
    await fetch(at(chunkTarget(CHUNK)), { method: "HEAD" });
    await (await fetch(at(chunkTarget(CHUNK)))).bytes();
    await (await fetch(at(chunkTarget(CHUNK)), { headers: { range: "bytes=5-14" } })).bytes();
    expect(await counts()).toEqual([received + BYTES.length, sent + BYTES.length + 10]);
  });

  test("serves HEAD and ranges in every form, and reports what it cannot serve", async () => {
    await fetch(at(chunkTarget(CHUNK)), { method: "PUT", headers, body: BYTES });
    const head = await fetch(at(chunkTarget(CHUNK)), { method: "HEAD" });
    expect([head.status, head.headers.get("content-length"), head.headers.get("x-qdfs-checksum")]).toEqual([200, "300000", SUM]);
    const forms: [string, number, string | null, number][] = [
      ["bytes=0-0", 206, "bytes 0-0/300000", 1],
      ["bytes=299999-", 206, "bytes 299999-299999/300000", 1],
      ["bytes=-5", 206, "bytes 299995-299999/300000", 5],
      ["bytes=5-2", 200, null, 300_000],
      ["bytes=0-1,3-4", 200, null, 300_000],
      ["bytes=300000-", 416, "bytes */300000", -1],
      ["bytes=-0", 416, "bytes */300000", -1],
    ];
    for (const [range, status, contentRange, sizeBytes] of forms) {
      const response = await fetch(at(chunkTarget(CHUNK)), { headers: { range } });
      expect([range, response.status, response.headers.get("content-range")]).toEqual([range, status, contentRange]);
      const body = await response.arrayBuffer();
      if (sizeBytes >= 0) expect(body.byteLength).toBe(sizeBytes);
    }
  });

  test("refuses malformed requests with a reason in JSON", async () => {
    const requests: [string, RequestInit, number, string][] = [
      ["/chunks/nonsense", {}, 404, "NOT_FOUND"],
      [chunkTarget(CHUNK), { method: "DELETE" }, 400, "BAD_REQUEST"],
      [chunkTarget(CHUNK), { method: "PUT", body: "x" }, 400, "BAD_REQUEST"],
      [chunkTarget(CHUNK), { method: "PUT", body: "x", headers: { ...headers, "x-qdfs-owner": "%" } }, 400, "BAD_REQUEST"],
      [chunkTarget(CHUNK), { method: "PUT", body: "x", headers: { ...headers, "x-qdfs-owner": "a" } }, 400, "BAD_PATH"],
      [chunkTarget(CHUNK), { method: "PUT", body: "x", headers: { ...headers, "x-qdfs-owner": "/full" } }, 507, "STORAGE_FULL"],
      [chunkTarget(CHUNK), { method: "PUT", body: "x", headers }, 422, "CORRUPT"],
    ];
    for (const [path, init, status, code] of requests) {
      const response = await fetch(at(path), init);
      expect([path, response.status]).toEqual([path, status]);
      expect(await response.json()).toMatchObject({ code, message: expect.any(String) });
    }
  });

  test("refuses an invalid Host header, and continues to serve", async () => {
    const [host, port] = server.address.split(":");
    for (const bad of ["[", "", "a b", "x:99999999", "%%", "\xff\xfe"]) {
      const answer = await new Promise<string>((resolve) => {
        const socket = connect(Number(port), host, () =>
          socket.write(Buffer.from(`GET /healthz HTTP/1.1\r\nHost: ${bad}\r\n\r\n`, "latin1")),
        );
        socket.once("data", (bytes) => {
          resolve(bytes.toString());
          socket.destroy();
        });
      });
      expect([bad, answer.split("\r\n")[0]]).toEqual([bad, "HTTP/1.1 400 Bad Request"]);
    }
    expect((await fetch(at("/healthz"))).status).toBe(200);
  });

  test("refuses a body above the limit, and tells the handler if a sender breaks off", async () => {
    const response = await fetch(at(chunkTarget(CHUNK)), { method: "PUT", headers, body: Buffer.alloc(CHUNK_BYTES_MAX + 1) });
    expect(response.status).toBe(413);
    const [host, port] = server.address.split(":");
    const socket = connect(Number(port), host);
    const lines = [
      `PUT ${chunkTarget("0123456789abcdef-7")} HTTP/1.1`,
      "host: x",
      "content-length: 1000",
      "x-qdfs-owner: /a",
      `x-qdfs-checksum: ${SUM}`,
    ];
    const { puts } = shelf;
    socket.write(`${lines.join("\r\n")}\r\n\r\nhalf`);
    await until(() => shelf.puts > puts);
    socket.destroy();
    await until(() => shelf.bodyError !== undefined);
    expect(codeOf(shelf.bodyError)).toBe("BAD_REQUEST");
    expect(shelf.chunks.has("0123456789abcdef-7")).toBe(false);
  });

  test("buffers whole bodies while there is room, and then takes them in pieces", async () => {
    const body = Buffer.concat(Array.from({ length: 12 }, () => BYTES));
    const sum = { ...headers, "x-qdfs-checksum": checksumOf(body) };
    const piecesOfPut = async (): Promise<number> => {
      expect((await fetch(at(chunkTarget(CHUNK)), { method: "PUT", headers: sum, body })).status).toBe(200);
      return shelf.pieces;
    };
    expect(await piecesOfPut()).toBe(1);
    const [host, port] = server.address.split(":");
    const slow = connect(Number(port), host);
    const lines = [
      `PUT ${chunkTarget("0123456789abcdef-8")} HTTP/1.1`,
      "host: x",
      `content-length: ${BODIES_WHOLE_BYTES_MAX - body.length + 1}`,
      "x-qdfs-owner: /a",
      `x-qdfs-checksum: ${SUM}`,
    ];
    const { puts } = shelf;
    slow.write(`${lines.join("\r\n")}\r\n\r\nthe rest comes never`);
    await until(() => shelf.puts > puts); // now there is no room to buffer another put as a whole
    await until(async () => (await piecesOfPut()) > 1);
    slow.destroy();
    await until(async () => (await piecesOfPut()) === 1);
  });

  test("reports that its port is in use", () => {
    const port = Number(server.address.split(":")[1]);
    const start = () => startHttpServer(runtime, { host: "127.0.0.1", port, bulk: shelf, metrics });
    expect(start).toThrow(`port ${port} is in use`);
  });
});

describe("the HTTP client", () => {
  async function peer(behave: (send: (text: string) => void, end: () => void) => void) {
    const tcp = createServer((socket) => {
      socket.on("error", () => {});
      socket.once("data", () =>
        behave(
          (text) => void socket.write(text),
          () => void socket.destroy(),
        ),
      );
    }).listen(0, "127.0.0.1");
    await new Promise((resolve) => tcp.once("listening", resolve));
    const address = tcp.address();
    return { http: `127.0.0.1:${typeof address === "object" ? address?.port : 0}`, close: () => tcp.close() };
  }

  test("reports a broken connection as NODE_SILENT, before the answer and during it", async () => {
    const client = new HttpBulkClient(runtime);
    for (const said of ["", "HTTP/1.1 200 OK\r\ncontent-length: 1000\r\n\r\nabc"]) {
      const { http, close } = await peer((send, end) => {
        send(said);
        setTimeout(end, 20);
      });
      expect(await codeFrom(client.getChunk(http, CHUNK))).toBe("NODE_SILENT");
      expect(await codeFrom(client.putChunk(http, CHUNK, "/a", BYTES, SUM))).toBe("NODE_SILENT");
      close();
    }
  });

  test("gives up a peer without progress, and ends all requests when it is closed", async () => {
    const { http, close } = await peer(() => {});
    const soon = new HttpBulkClient({
      ...runtime,
      timers: { ...runtime.timers, after: (_, run) => runtime.timers.after(100, run) },
    });
    expect(await codeFrom(soon.getChunk(http, CHUNK))).toBe("NODE_SILENT");
    const asked = Promise.withResolvers<void>();
    const other = await peer(() => asked.resolve());
    const client = new HttpBulkClient(runtime);
    const call = codeFrom(client.getChunk(other.http, CHUNK));
    await asked.promise;
    client.close();
    expect(await call).toBe("NODE_SILENT");
    expect(await codeFrom(client.getChunk(other.http, CHUNK))).toBe("NODE_UNREACHABLE");
    other.close();
    close();
  });
});
