/** The client of Files, against a real server in this process whose messages a test can damage, hold back or cut off. */

import { afterAll, afterEach, beforeAll, beforeEach, expect, spyOn, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import type { FilesCall, FilesFrontEnd, FilesMethod } from "../../../src/adapters/transport/grpc/files.ts";
import { GrpcServer } from "../../../src/adapters/transport/grpc/server.ts";
import { SuperNodes } from "../../../src/client/cluster/super-node.ts";
import type { Client } from "../../../src/client/connect.ts";
import type { FileAccess } from "../../../src/client/file-access.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { INLINE_BYTES_MAX, MIB, PATH_BYTES_MAX, SCRUB_PERIOD_MS } from "../../../src/core/limits.ts";
import type { Timers } from "../../../src/core/ports.ts";
import { codecOf } from "../../../src/core/wire/codec.ts";
import { Kind } from "../../../src/core/wire/generated/messages.ts";
import { serveDataNode } from "../../../src/datanode/serve.ts";
import { STALL_MS } from "../../../src/frontends/files-service/client/call.ts";
import type { FilesClient } from "../../../src/frontends/files-service/client/files-client.ts";
import { HEARTBEAT_MS } from "../../../src/frontends/files-service/client/upload.ts";
import { connectFiles } from "../../../src/frontends/files-service/connect.ts";
import { openFiles } from "../../../src/frontends/files-service/serve.ts";
import { isDirectory } from "../../../src/host/sync/existence.ts";
import { serveSuperNode } from "../../../src/supernode/serve.ts";
import { until } from "../../support/patience.ts";
import { patientClient } from "../../support/patient-client.ts";
import { codeFrom } from "../../support/refusal.ts";

type Stream = FilesCall["stream"];

const runtime = realRuntime("quiet");
const [small, large] = [randomBytes(4_000), randomBytes(MIB + 1)];
const cleanup = new AsyncDisposableStack();
let direct: Client;
let frontEnd: FilesFrontEnd;
let server: GrpcServer;
let address: string;
let files: FilesClient;
let calls: FilesMethod[];
let running = 0;
let tamper: (stream: Stream, method: FilesMethod) => Partial<Stream>;

/** The client's timers that have not been cancelled, so that a test can let one expire early. */
const pending = new Set<{ readonly delayMs: number; readonly run: () => void }>();
const timers: Timers = {
  soon: (run) => runtime.timers.soon(run),
  after: (delayMs, run) => {
    const [timer, cancel] = [{ delayMs, run }, runtime.timers.after(delayMs, run)];
    pending.add(timer);
    return () => {
      pending.delete(timer);
      cancel();
    };
  },
};

function expire(delayMs: number): void {
  for (const timer of [...pending]) if (timer.delayMs === delayMs) timer.run();
}

async function answer(call: FilesCall): Promise<void> {
  const { stream, method } = call;
  const intact: Stream = { signal: stream.signal, receive: () => stream.receive(), send: (...parts) => stream.send(...parts) };
  calls.push(method);
  running += 1;
  await frontEnd.answer({ ...call, stream: { ...intact, ...tamper(stream, method) } }).finally(() => running--);
}

async function listen(port: number): Promise<void> {
  server = new GrpcServer(runtime, {
    host: "127.0.0.1",
    port,
    http: ":1",
    files: async () => ({ answer, close: async () => {} }),
  });
  address = await server.start();
}

beforeAll(async () => {
  const root = mkdtempSync(join(tmpdir(), "qdfs-files-client-"));
  cleanup.defer(() => rmSync(root, { recursive: true, force: true }));
  const common = { host: "127.0.0.1", port: 0, httpPort: 0, runtime };
  const superNode = await serveSuperNode({ ...common, dataDir: join(root, "sn"), quorum: { n: 1, w: 1, r: 1, name: "custom" } });
  const disk = { supernodes: [superNode.grpc], zone: "", weight: 1, capacityBytes: 0, scrubPeriodMs: SCRUB_PERIOD_MS };
  const node = await serveDataNode({ ...common, ...disk, dataDir: join(root, "dn") });
  for (const one of [superNode, node]) cleanup.defer(() => one.drain());
  direct = await patientClient({ addresses: [superNode.grpc] });
  frontEnd = await openFiles({ runtime, http: superNode.http, credentials: undefined });
  for (const one of [direct, frontEnd]) cleanup.defer(() => one.close());
  await direct.put("/small", small);
  await direct.put("/large", large);
});
afterAll(() => cleanup.disposeAsync());

beforeEach(async () => {
  tamper = () => ({});
  calls = [];
  await listen(0);
  files = await connectFiles({ addresses: [address], runtime: { ...runtime, timers } });
  calls = [];
});
afterEach(async () => {
  await files.close();
  server.stop();
});

const read = async (path: string, range?: { start: number; end: number }, from: FileAccess = files) =>
  Buffer.concat(await Array.fromAsync((await from.get(path, { range })).body));
const untilIdle = () => until(() => running === 0);

/** A pipe that has delivered some bytes, and stays silent until `end` is called. */
function silentPipe() {
  const [silent, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  async function* pieces() {
    yield large;
    silent.resolve();
    await ended.promise;
  }
  return { content: pieces(), silent: silent.promise, end: ended.resolve, fail: ended.reject };
}

function flipped<Bytes extends Buffer | undefined>(message: Bytes): Bytes {
  if (message !== undefined && message.length > small.length) message[2_000] ^= 1;
  return message;
}

test.each([0, 1, INLINE_BYTES_MAX, INLINE_BYTES_MAX + 1, 5 * MIB])("%d bytes come back with their attributes", async (size) => {
  const [path, content, progress] = [`/sizes/${size}`, randomBytes(size), [] as number[]];
  const attributes = { mode: 0o640, modifiedAtMs: 0, modifiedNs: 7, by: "me", contentType: "a/b", metadata: { k: "v" } };
  const put = await files.put(path, content, { ...attributes, ack: 1, onProgress: (bytes) => progress.push(bytes) });
  expect(put).toMatchObject({ path, version: 1, sizeBytes: size, acks: 1, node: "dn-1", guarantee: "linearizable" });
  expect(progress.at(-1)).toBe(size);
  expect((await read(path)).equals(content)).toBe(true);
  const { version } = await files.get(path);
  expect(version).toMatchObject(attributes);
  expect(await direct.head(path)).toMatchObject(version);
});

test("ranges before, across and after the first reply have the right bytes", async () => {
  for (const [start, end] of [
    [1, 5],
    [9, 200_000],
    [INLINE_BYTES_MAX, 2 * MIB],
    [MIB, MIB],
  ])
    expect((await read("/large", { start, end })).equals(large.subarray(start, end + 1))).toBe(true);
});

test("a passing download frees each piece when the next one is requested, and copies stay intact", async () => {
  const pieces: Uint8Array[] = [];
  const copies: Uint8Array[] = [];
  for await (const piece of (await files.get("/large")).passingBody) {
    pieces.push(piece);
    copies.push(piece.slice());
  }
  expect(large.equals(Buffer.concat(copies))).toBe(true);
  expect(pieces.slice(1).map(({ length }) => length)).toEqual([0, 0, 0, 0]);
});

test("links, versions and listings of several pages are as on the direct path", async () => {
  await files.put("/many/link", Buffer.from("0"), { kind: "link" });
  expect(await files.head("/many/link")).toMatchObject({ kind: Kind.LINK });
  await files.remove("/many/link", { by: "me" });
  expect(await files.head("/many/link")).toBeUndefined();
  expect(await files.head("/many/link", { version: 1 })).toMatchObject({ version: 1 });
  expect(await files.head("/small", { version: 2 })).toBeUndefined();
  expect(await direct.versions("/many/link")).toMatchObject([...(await files.versions("/many/link"))]);
  await Promise.all(Array.from({ length: 1_010 }, (_, at) => (at < 300 ? files : direct).put(`/many/${at}`, Buffer.of())));
  for (const options of [{}, { limit: 1_003 }, { after: "/many/5", limit: 2 }])
    expect(await Array.fromAsync(direct.list("/many", options))).toMatchObject(
      await Array.fromAsync(files.list("/many", options)),
    );
  expect(await files.describeCluster()).toMatchObject({ n: 1, datanodes: ["dn-1"] });
});

test.each<[string, (one: FileAccess) => Promise<unknown>]>([
  ["a missing file", (one) => one.get("/missing")],
  ["a missing version", (one) => one.get("/small", { version: 9 })],
  ["a bad range", (one) => one.get("/small", { range: { start: MIB, end: MIB } })],
  ["an existing file", (one) => one.put("/small", small, { ifAbsent: true })],
  ["a stream for another version", (one) => one.put("/small", Buffer.alloc(20 * MIB), { ifVersion: { version: 9 } })],
  ["a removal of another version", (one) => one.remove("/small", { ifVersion: { version: 9 } })],
  ["too many acks", (one) => one.put("/small", large, { ack: 2 })],
])("%s gives the error of the direct path", async (_, attempt) => {
  const errorOf = (one: FileAccess) =>
    attempt(one).then(
      () => undefined,
      ({ code, message, details }: QdfsError) => ({ code, message, details }),
    );
  const expected = await errorOf(direct);
  expect(expected).toBeDefined();
  expect(await errorOf(files)).toEqual(expected);
});

test("content that is damaged on its way is neither stored nor delivered as complete", async () => {
  tamper = (stream) => ({
    receive: () => stream.receive().then(flipped),
    send: (...parts) => stream.send(flipped(Buffer.concat(parts))),
  });
  for (const content of [small, large]) expect(await codeFrom(files.put("/damaged", content))).toBe("CORRUPT");
  expect(await direct.head("/damaged")).toBeUndefined();
  for (const path of ["/small", "/large"]) expect(await codeFrom(read(path))).toBe("CORRUPT");
});

test.each<[FilesMethod, (path: string) => Promise<unknown>]>([
  ["Put", (path) => files.put(path, small)],
  ["PutStream", (path) => files.put(path, large)],
  ["Delete", (path) => files.remove(path)],
])("a %s whose reply is lost has an unknown outcome, and is not sent again", async (method, change) => {
  const path = `/lost/${method}`;
  await direct.put(path, small);
  tamper = () => ({ send: async () => server.stop() });
  const details = { hint: `\`qdfs versions --grpc ${path}\` shows whether it was done` };
  expect(await change(path).catch((error: unknown) => error)).toMatchObject({ code: "OUTCOME_UNKNOWN", details });
  expect(await codeFrom(files.head(path))).toBe("CLUSTER_UNREACHABLE");
  expect(await codeFrom(change(path))).toBe("CLUSTER_UNREACHABLE");
  tamper = () => ({});
  await listen(Number(address.split(":")[1]));
  expect((await files.versions(path))[0]?.version).toBe(2);
  expect(calls.filter((one) => one === method)).toHaveLength(1);
});

test.each(["INTERRUPTED", "DEADLINE", "CLUSTER_UNREACHABLE", "LOCAL_FILE"] as const)(
  "an upload that ends with %s stores nothing",
  async (code) => {
    const [pipe, stop, timeoutMs] = [silentPipe(), new AbortController(), 777_000];
    const put = codeFrom(files.put("/half", pipe.content, { signal: stop.signal, timeoutMs }));
    await pipe.silent;
    if (code === "INTERRUPTED") stop.abort();
    if (code === "DEADLINE") expire(timeoutMs);
    if (code === "CLUSTER_UNREACHABLE") server.stop();
    if (code === "LOCAL_FILE") pipe.fail(new QdfsError(code, "the file has changed"));
    expect(await put).toBe(code);
    await untilIdle();
    expect(await direct.head("/half")).toBeUndefined();
  },
);

test("a silent pipe sends empty pieces, and does not count as a stalled server", async () => {
  let heartbeats = 0;
  tamper = (stream) => ({
    receive: async () => {
      const message = await stream.receive();
      const piece = message && codecOf("PutFilePiece").decode(message);
      if (piece?.file === null && piece.content.length === 0) heartbeats += 1;
      return message;
    },
  });
  const pipe = silentPipe();
  const put = files.put("/pipe", pipe.content);
  await pipe.silent;
  expire(STALL_MS);
  expire(HEARTBEAT_MS);
  await until(() => heartbeats > 0);
  pipe.end();
  await put;
  tamper = () => ({});
  expect((await read("/pipe")).equals(large)).toBe(true);
});

test("an unknown outcome that the server reports advises only a command that works through one port", async () => {
  const told = new QdfsError("OUTCOME_UNKNOWN", 'no answer. Check with "qdfs stat /a": it was changed if …');
  tamper = () => ({ receive: () => Promise.reject(told) });
  const details = { hint: expect.stringContaining("qdfs versions --grpc /a") };
  expect(await files.remove("/a").catch((error: unknown) => error)).toMatchObject({
    code: told.code,
    message: "no answer",
    details,
  });
});

test("a stalled server fails a read, leaves a change unknown, and stops an upload from reading its source", async () => {
  tamper = ({ signal }) => ({
    receive: () => new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason))),
  });
  let pieces = 0;
  async function* source() {
    for (; pieces < 100; pieces++) yield large;
  }
  const codes = Promise.all([files.get("/small"), files.remove("/small"), files.put("/half", source())].map(codeFrom));
  await until(() => calls.length === 3);
  expire(STALL_MS);
  expect(await codes).toEqual(["DEADLINE", "OUTCOME_UNKNOWN", "DEADLINE"]);
  expect(pieces).toBeLessThan(3);
});

test.each([
  [1, undefined],
  [0, "DEADLINE"],
])("a download whose streams break after %d replies ends with the error %p", async (replies, code) => {
  tamper = (stream, method) => {
    let left = method === "GetStream" ? replies : 1;
    return { send: (...parts) => (left-- > 0 ? stream.send(...parts) : Promise.reject(new QdfsError("DEADLINE", "too slow"))) };
  };
  expect(await codeFrom(read("/large").then((bytes) => expect(bytes.equals(large)).toBe(true)))).toBe(code);
});

test("a download keeps to its version, and opens no stream before it is read", async () => {
  await direct.put("/replaced", large);
  const { body } = await files.get("/replaced");
  await direct.put("/replaced", randomBytes(large.length));
  expect(calls).toEqual(["Get"]);
  expect(Buffer.concat(await Array.fromAsync(body)).equals(large)).toBe(true);
});

test("a paused download holds the server back but not other calls, and ends there when it is given up", async () => {
  await direct.put("/paused", Buffer.alloc(16 * MIB, 1));
  const pieces = (await files.get("/paused")).body[Symbol.asyncIterator]();
  await pieces.next();
  await pieces.next();
  expect(await read("/paused")).toHaveLength(16 * MIB);
  expect(running).toBe(1);
  await pieces.return?.();
  await untilIdle();
});

test("a path of the greatest length is no directory, so that a put can store a file there", async () => {
  const longest = "/".padEnd(PATH_BYTES_MAX, "a");
  await direct.makeDirectory(longest.slice(0, -1));
  expect(await isDirectory(files, longest.slice(0, -1))).toBe(true);
  expect(await isDirectory(files, longest)).toBe(false);
  expect(await files.put(longest, small)).toMatchObject({ version: 1 });
});

test("an incomplete listing fails, unless the caller allows it", async () => {
  const { call } = SuperNodes.prototype;
  using _ = spyOn(SuperNodes.prototype, "call").mockImplementation(async function (...args) {
    return { ...(await call.apply(this, args)), incomplete: "dn-2 does not answer" };
  });
  const known: string[] = [];
  expect(await codeFrom(Array.fromAsync(files.list("/"), ({ path }) => known.push(path)))).toBe("LISTING_INCOMPLETE");
  expect(known).toContain("/small");
  // Other clients do not set `allow_incomplete`.
  const codec = codecOf("ListFilesRequest");
  const plain = codec.encode({ ...codec.decode(new Uint8Array()), path: "/" });
  tamper = (stream) => ({ receive: async () => (await stream.receive()) && Buffer.from(plain) });
  expect(await codeFrom(Array.fromAsync(files.list("/", { allowIncomplete: true })))).toBe("LISTING_INCOMPLETE");
});
