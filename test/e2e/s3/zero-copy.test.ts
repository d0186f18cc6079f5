/** Downloads that the executable sends from the page cache without a copy. */
import { describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { closeSync, mkdirSync, openSync, readdirSync, readFileSync } from "node:fs";
import { get } from "node:http";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { PIPES_MAX } from "../../../src/adapters/same-machine/zero-copy-pipes.ts";
import { loadIsResident } from "../../../src/adapters/storage/files/cached-read.ts";
import { CHUNK_BYTES_DEFAULT, MIB } from "../../../src/core/limits.ts";
import { evictFromCache } from "../../../src/tools/bench/machine.ts";
import { freePorts } from "../../support/free-ports.ts";
import { builtBinary, scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { flipBit, HAS_ZERO_COPY, openCount } from "../../support/zero-copy.ts";

const BYTES = randomBytes(3 * CHUNK_BYTES_DEFAULT);
const OBJECT = "/photos/a";
/** An offset in the last chunk. */
const FLIPPED = 2 * CHUNK_BYTES_DEFAULT + MIB;
const RANGE = { start: MIB + 1, end: BYTES.length - 2 };

/** A server with the object in its page cache. */
async function started(disks: number, flags: readonly string[] = []) {
  await using cleanup = new AsyncDisposableStack();
  const { path: root } = cleanup.use(scratch());
  const env = { HOME: join(root, "home") };
  for (let disk = 1; disk <= disks; disk += 1) mkdirSync(join(root, `disk${disk}`));
  const list = join(root, disks === 1 ? "disk1" : `disk{1...${disks}}`);
  const ports = disks === 1 ? [] : ["--port", String(await freePorts())];
  const server = cleanup.use(await launch(list, ["--bucket", "photos", ...ports, ...flags], builtBinary(), env));
  await server.ready;
  const s3 = new S3Caller(server);
  expect((await s3.send("PUT", OBJECT, { body: BYTES })).status).toBe(200);
  const metric = async (name: string): Promise<number> => {
    const text = await (await fetch(`${server.endpoint}/.metrics`)).text();
    return Number(new RegExp(`^qdfs_${name} (\\S+)$`, "m").exec(text)?.[1]);
  };
  /** All bytes that arrive, even if the response is cut off. */
  const download = (range?: typeof RANGE): Promise<Buffer> => {
    const headers = s3.sign("GET", OBJECT, { headers: range && { range: `bytes=${range.start}-${range.end}` } });
    return new Promise((resolve, reject) => {
      get(server.endpoint + OBJECT, { headers, agent: false }, (response) => {
        const pieces: Buffer[] = [];
        response.on("data", (piece) => pieces.push(piece)).on("error", () => {});
        response.on("close", () => resolve(Buffer.concat(pieces)));
      }).on("error", reject);
    });
  };
  /** Downloads until most of the last chunk, too, is sent without a copy. */
  const untilZeroCopy = (): Promise<unknown> =>
    until(async () => {
      const before = await metric("s3_zero_copy_bytes_total");
      expect((await download()).equals(BYTES)).toBe(true);
      return (await metric("s3_zero_copy_bytes_total")) - before > BYTES.length - CHUNK_BYTES_DEFAULT / 2;
    }, "a download is sent without a copy");
  /** The copies of the last chunk, or its last data shard. */
  const filesOfLastChunk = (): string[] =>
    readdirSync(root, { recursive: true, encoding: "utf8" })
      .filter((path) => /chunks\/[0-9a-f]{2}\/[0-9a-f]{16}-\d/.test(path))
      .map((path) => join(root, path))
      .filter((path) => readFileSync(path).subarray(-16).equals(BYTES.subarray(-16)));
  const kept = cleanup.move();
  return {
    server,
    s3,
    metric,
    download,
    untilZeroCopy,
    filesOfLastChunk,
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

describe.if(HAS_ZERO_COPY)("on Linux", () => {
  test.each(["download", "range"])("a %s is counted, and ends before a flipped bit in the page cache", async (kind) => {
    const range = kind === "range" ? RANGE : undefined;
    using logs = scratch();
    const log = join(logs.path, "access.log");
    await using store = await started(1, ["--access-log", log, "--memory", "240MiB"]);
    await store.untilZeroCopy();
    const { start, end } = range ?? { start: 0, end: BYTES.length - 1 };
    const counted = () => Promise.all(["sent_bytes_total", "s3_zero_copy_bytes_total"].map(store.metric));
    const before = await counted();
    expect((await store.download(range)).equals(BYTES.subarray(start, end + 1))).toBe(true);
    const [sentBytes, zeroCopyBytes] = (await counted()).map((value, at) => value - before[at]);
    expect([sentBytes, zeroCopyBytes > 0]).toEqual([end + 1 - start, true]);
    await until(() => readFileSync(log, "utf8").trim().split("\n").at(-1).includes(`${sentBytes}`), "the bytes are logged");

    flipBit(store.filesOfLastChunk()[0], FLIPPED % CHUNK_BYTES_DEFAULT);
    const received = await store.download(range);
    expect(start + received.length).toBeWithin(start + 1, FLIPPED);
    expect(received.equals(BYTES.subarray(start, start + received.length))).toBe(true);
  });

  test("with --no-zero-copy, no gateway sends from the page cache", async () => {
    await using store = await started(1, ["--no-zero-copy", "--gateways", "2"]);
    for (let count = 0; count < 8; count += 1) expect((await store.download()).equals(BYTES)).toBe(true);
    expect(await store.metric("s3_zero_copy_bytes_total")).toBe(0);
  });

  test("a client that closes its sending side after the request gets the whole download", async () => {
    await using store = await started(1);
    await store.untilZeroCopy();
    const { hostname, port } = new URL(store.server.endpoint);
    const headers = Object.entries(store.s3.sign("GET", OBJECT)).map(([name, value]) => `${name}: ${value}\r\n`);
    const socket = connect({ host: hostname, port: Number(port), allowHalfOpen: true });
    const answer = Buffer.concat(await socket.end(`GET ${OBJECT} HTTP/1.1\r\n${headers.join("")}\r\n`).toArray());
    expect(answer.subarray(answer.indexOf("\r\n\r\n") + 4).equals(BYTES)).toBe(true);
  });

  test.if(LONG).each(["copies", "2+2"])(
    "on four disks with %s, other disks make up for a flipped bit in the page cache",
    async (code) => {
      await using store = await started(4, ["--storage", code]);
      if (code !== "copies") {
        // The object is one large chunk, and a last one of the ordinary size.
        expect(store.filesOfLastChunk().map((path) => readFileSync(path).length)).toEqual([CHUNK_BYTES_DEFAULT / 2]);
      }
      await store.untilZeroCopy();
      const files = store.filesOfLastChunk();
      const isResident = loadIsResident();
      const isCached = (path: string): boolean => {
        const file = openSync(path, "r");
        using _ = { [Symbol.dispose]: () => closeSync(file) };
        return isResident(file, 0, MIB);
      };
      const fileInUse = await until(async () => {
        for (const path of files) evictFromCache(dirname(path));
        await store.untilZeroCopy();
        const cached = files.filter(isCached);
        return cached.length === 1 && cached[0];
      }, "the gateway reads one of the files");
      flipBit(fileInUse, FLIPPED % CHUNK_BYTES_DEFAULT);
      const [range, whole] = await Promise.all([store.download(RANGE), store.download()]);
      expect([range.equals(BYTES.subarray(RANGE.start, RANGE.end + 1)), whole.equals(BYTES)]).toEqual([true, true]);
    },
  );

  test.if(LONG).each(["240MiB", "2GiB"])("a thousand readers that stall and vanish starve nobody in %s", async (memory) => {
    await using store = await started(1, ["--memory", memory]);
    await store.untilZeroCopy();
    const { pid, endpoint } = store.server;
    const [pipes, sockets] = [openCount("pipe", pid), openCount("socket", pid)];
    const headers = Object.entries(store.s3.sign("GET", OBJECT)).map(([name, value]) => `${name}: ${value}\r\n`);
    const peak = { pipes: 0, residentBytes: 0 };
    const observe = (): void => {
      const residentKib = /RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))[1];
      peak.pipes = Math.max(peak.pipes, openCount("pipe", pid) - pipes);
      peak.residentBytes = Math.max(peak.residentBytes, Number(residentKib) * 1024);
    };
    const stall = () =>
      new Promise((resolve) => {
        const socket = connect(Number(new URL(endpoint).port), "127.0.0.1").on("error", () => resolve(socket));
        socket.once("data", () => resolve(socket.pause())).write(`GET ${OBJECT} HTTP/1.1\r\n${headers.join("")}\r\n`);
      });
    // The smallest budget admits only a part of them at a time, so the others vanish earlier.
    const stalledMax = memory === "240MiB" ? 200 : 1_000;
    const stalled = [];
    for (let count = 0; count < 1_000; count += 50) {
      for (const socket of stalled.splice(0, stalled.length + 50 - stalledMax)) socket.resetAndDestroy();
      stalled.push(...(await Promise.all(Array.from({ length: 50 }, stall))));
      observe();
      expect((await store.download()).equals(BYTES)).toBe(true);
    }
    await until(() => openCount("pipe", pid) === pipes, "stalled readers hold no pipes");
    expect((await store.s3.send("PUT", "/photos/b", { body: BYTES })).status).toBe(200);
    for (const socket of stalled) socket.destroy();
    await until(async () => (await store.metric("s3_request_memory_bytes")) === 0, "all requests have ended");
    await until(() => openCount("socket", pid) < sockets + 100, "their sockets are closed");
    await store.untilZeroCopy();
    // One more pipe may be being filled, with both of its ends open.
    expect(peak.pipes).toBeLessThanOrEqual(PIPES_MAX + 1);
    expect(peak.residentBytes).toBeLessThan((memory === "240MiB" ? 136 : 400) * MIB);
  });
});
