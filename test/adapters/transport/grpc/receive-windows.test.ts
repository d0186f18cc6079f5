import { afterEach, beforeEach, expect, test } from "bun:test";
import { once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect, createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { WINDOW_BYTES, widenUploadWindows } from "../../../../src/adapters/transport/grpc/receive-windows.ts";
import { KIB, MIB } from "../../../../src/core/limits.ts";
import { until } from "../../../support/patience.ts";

const CONTENT = Buffer.alloc(4 * MIB);
let cleanup: DisposableStack;
let port: number;
let waiting: ServerHttp2Stream[];
let readBytes: number;

beforeEach(async () => {
  [cleanup, waiting, readBytes] = [new DisposableStack(), [], 0];
  const server = createServer().on("stream", (stream: ServerHttp2Stream, headers) => {
    stream.on("error", () => {});
    stream.on("data", (bytes) => {
      // Bytes that were still on their way at the end of a test must not count for the next one.
      if (server.listening) readBytes += bytes.length;
    });
    if (headers.mode === "wait") waiting.push(stream.pause());
  });
  widenUploadWindows(server, 2 * WINDOW_BYTES);
  await once(server.listen(0, "127.0.0.1"), "listening");
  cleanup.defer(() => void server.close());
  ({ port } = server.address() as AddressInfo);
});
afterEach(() => cleanup.dispose());

function openSession(): ClientHttp2Session {
  return cleanup.adopt(connect(`http://127.0.0.1:${port}`, { maxSessionMemory: 1_000 }), (session) => session.destroy());
}

function upload(session: ClientHttp2Session, mode: "read" | "wait", sizeBytes: number, headers = {}): ClientHttp2Stream {
  const stream = session.request({ ":method": "POST", ":path": "/qdfs.v1.Files/PutStream", mode, ...headers });
  stream.on("error", () => {}).write(CONTENT.subarray(0, sizeBytes));
  return stream;
}

const windowOf = (session: ClientHttp2Session) => session.remoteSettings?.initialWindowSize;

test("uploads get wide windows while the budget lasts, and a lost connection gives its window back", async () => {
  const sessions = [openSession(), openSession(), openSession()];
  const streams: ClientHttp2Stream[] = [];
  for (const session of sessions) {
    streams.push(upload(session, "read", MIB));
    await until(() => readBytes === streams.length * MIB);
  }
  expect(sessions.map(windowOf)).toEqual([WINDOW_BYTES, WINDOW_BYTES, 65_535]);
  sessions[0].destroy();
  streams[2].write(CONTENT);
  await until(() => windowOf(sessions[2]) === WINDOW_BYTES);
  streams[1].end();
  await until(() => windowOf(sessions[1]) === 65_535);
});

test.each([
  [{ "user-agent": "grpc-node-js/1.14.0", "x-forwarded-for": "192.0.2.1" }, 65_535],
  [{ "user-agent": "Go-http-client/2.0" }, 65_535],
  [{ "user-agent": "grpc-go-connect/1.18.1 (go1.24.0)" }, 65_535],
  [{ "user-agent": "grpc-go/1.70.0" }, WINDOW_BYTES],
])("a sender gets a wide window only if it can be narrowed again: %j", async (headers, windowBytes) => {
  const session = openSession();
  upload(session, "read", MIB, headers);
  await until(() => readBytes === MIB);
  expect(windowOf(session)).toBe(windowBytes);
});

test.each([400, 1_000])("calls that wait beside an upload of %d KiB take little memory, and nothing stalls", async (kib) => {
  const session = openSession();
  const first = upload(session, "read", kib * KIB);
  await until(() => readBytes === kib * KIB && windowOf(session) === WINDOW_BYTES);
  for (let count = 0; count < 10; count++) upload(session, "wait", MIB);
  await until(() => windowOf(session) === 65_535);
  first.write(CONTENT);
  await until(() => readBytes === kib * KIB + CONTENT.length);
  expect(waiting.reduce((sum, stream) => sum + stream.readableLength, 0)).toBeLessThan(2 * WINDOW_BYTES + 10 * 128 * KIB);
  for (const stream of waiting) stream.resume();
  await until(() => readBytes === kib * KIB + CONTENT.length + 10 * MIB);
});
