/** The client of Files behind a proxy that answers HTTP/1 itself, and ends streams in the ways that HTTP/2 allows. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { constants, createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo, Server, Socket } from "node:net";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { peekingServer } from "../../../src/adapters/transport/first-bytes.ts";
import { REVISION_KEY } from "../../../src/adapters/transport/grpc/files.ts";
import { STORE_LEVEL } from "../../../src/core/cluster/levels/store-level.ts";
import { MIB } from "../../../src/core/limits.ts";
import type { Timers } from "../../../src/core/ports.ts";
import { Connection } from "../../../src/frontends/files-service/client/connection.ts";
import { ATTEMPTS_MAX } from "../../../src/frontends/files-service/client/repeatable-stream.ts";
import { codeFrom } from "../../support/refusal.ts";

type Fault = (stream: ServerHttp2Stream) => void;

const { NGHTTP2_NO_ERROR, NGHTTP2_REFUSED_STREAM, NGHTTP2_INTERNAL_ERROR } = constants;
const runtime = realRuntime("quiet");
const withoutPauses: Timers = {
  soon: (run) => runtime.timers.soon(run),
  after: (delayMs, run) => runtime.timers.after(delayMs < 1_000 ? 0 : delayMs, run),
};
let proxy: Server;
let socket: Socket;
let connection: Connection;
/** What happens to the next calls. Further calls succeed, and their requests are added to `processed`. */
let faults: Fault[];
let processed: Buffer[];

function endWith(stream: ServerHttp2Stream, trailers: Record<string, string | number>): void {
  stream.resume().respond({ ":status": 200, ...trailers }, { endStream: true });
}

function succeed(stream: ServerHttp2Stream): void {
  const pieces: Buffer[] = [];
  stream.on("data", (piece: Buffer) => pieces.push(piece));
  stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
  stream.on("end", () => {
    processed.push(Buffer.concat(pieces));
    stream.respond({ ":status": 200 }, { waitForTrailers: true });
    stream.end(frame(Buffer.of()));
  });
}

function frame(message: Buffer): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

/** Writes the frame by hand, so that no reset of a stream comes with it. */
function goAway(lastStreamId: number, code = NGHTTP2_NO_ERROR): void {
  socket.write(Buffer.of(0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, lastStreamId, 0, 0, 0, code));
}

const refuseStream: Fault = (stream) => stream.close(NGHTTP2_REFUSED_STREAM);
const goAwayBefore: Fault = ({ id = 0 }) => goAway(id - 2);

function goAwayAfter({ id = 0 }: ServerHttp2Stream, code: number): void {
  goAway(id, code);
  socket.end();
}

beforeEach(async () => {
  [faults, processed] = [[], []];
  const http2 = createServer().on("stream", (stream: ServerHttp2Stream, headers) => {
    stream.on("error", () => {});
    if (headers[":path"]?.endsWith("/Stat"))
      endWith(stream, { "grpc-status": "3", "qdfs-error": "BAD_REQUEST", [REVISION_KEY]: STORE_LEVEL });
    else (faults.shift() ?? succeed)(stream);
  });
  proxy = peekingServer((accepted, first) => {
    if (first.toString().startsWith("HEAD")) return void accepted.end("HTTP/1.1 415 Unsupported Media Type\r\n\r\n");
    socket = accepted.setTimeout(0).pause();
    http2.emit("connection", socket);
    socket.unshift(first);
    socket.resume();
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const { port } = proxy.address() as AddressInfo;
  connection = await Connection.open({ ...runtime, timers: withoutPauses }, [`127.0.0.1:${port}`]);
});
afterEach(() => {
  connection.close();
  proxy.close();
});

async function put(messages: readonly Buffer[] = [Buffer.of(1)]): Promise<void> {
  using call = await connection.start("PutStream", { path: "/a" });
  for (const message of messages.slice(0, -1)) await call.send(message);
  call.finish(messages.at(-1));
  await call.reply();
}

test.each([
  [1, 10],
  [3, 10],
  [12, MIB / 4],
])("%d refused messages of %d bytes arrive once and in order", async (length, size) => {
  const messages = Array.from({ length }, () => randomBytes(size));
  faults = [goAwayBefore, refuseStream, goAwayBefore];
  await put(messages);
  expect(processed).toEqual([Buffer.concat(messages.map(frame))]);
});

test.each<[string, Fault]>([
  ["a GOAWAY that includes it", (stream) => goAwayAfter(stream, NGHTTP2_NO_ERROR)],
  ["such a GOAWAY with the code REFUSED_STREAM", (stream) => goAwayAfter(stream, NGHTTP2_REFUSED_STREAM)],
  ["another reset", (stream) => stream.close(NGHTTP2_INTERNAL_ERROR)],
  ["a lost connection", () => socket.destroy()],
  ["a 502", (stream) => endWith(stream, { ":status": 502 })],
  ["the text of a refusal", (stream) => endWith(stream, { "grpc-status": "14", "grpc-message": "Stream refused by server" })],
])("a change is not repeated after %s", async (_, fault) => {
  faults = [fault];
  expect(await codeFrom(put())).toBe("OUTCOME_UNKNOWN");
  expect(processed).toEqual([]);
});

test("concurrent uploads have a connection each, which later uploads reuse", async () => {
  const sessions = new Set<unknown>();
  faults = Array(4).fill((stream: ServerHttp2Stream) => {
    sessions.add(stream.session);
    succeed(stream);
  });
  await Promise.all(faults.map(() => put()));
  expect(sessions.size).toBe(2);
});

test("repeats have a limit", async () => {
  faults = Array(ATTEMPTS_MAX).fill(refuseStream);
  expect(await put().catch(String)).toContain(`refused the call ${ATTEMPTS_MAX} times; nothing was done`);
});

test("an upload whose beginning is no longer kept is not repeated", async () => {
  faults = [refuseStream];
  expect(await put([Buffer.alloc(3 * MIB), Buffer.of()]).catch(String)).toContain("too late to repeat it; nothing was done");
});

test("a change that a stopping proxy has refused is known not to be done", async () => {
  await put();
  proxy.close();
  faults = [goAwayBefore];
  expect(await put().catch(String)).toMatch(/no server answers.*nothing was done/);
});
