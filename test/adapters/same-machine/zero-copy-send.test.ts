/** Zero-copy bytes bypass the runtime's HTTP server. These tests check what that assumes of the runtime. */
import { describe, expect, test } from "bun:test";
import { createPublicKey, randomBytes } from "node:crypto";
import { once } from "node:events";
import { renameSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { connect } from "node:net";
import { loadLibc } from "../../../src/adapters/runtime/libc.ts";
import { zeroCopySource } from "../../../src/adapters/same-machine/zero-copy-pipes.ts";
import {
  BodySender,
  TAIL_BYTES,
  write,
  ZERO_COPY_CONNECTIONS_MAX,
  ZeroCopyResponses,
} from "../../../src/adapters/same-machine/zero-copy-send.ts";
import { descriptorOf, limitSocketBuffer, sendQueueOf, sinceLastSentMs } from "../../../src/adapters/transport/descriptors.ts";
import { makeCaCertificate, makeServerCertificate } from "../../../src/core/access/certificates.ts";
import { newTlsKey, pemOf } from "../../../src/core/access/keys.ts";
import { KIB, MIB } from "../../../src/core/limits.ts";
import { until } from "../../support/patience.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { cachedChunk, flipBit, HAS_ZERO_COPY } from "../../support/zero-copy.ts";

const BYTES = randomBytes(4 * MIB);
const temporary = temporaryDirs();
const CHUNK = cachedChunk(temporary(), BYTES);
const zeroCopy = zeroCopySource();
/** A body has zero-copy pieces that end at these offsets, each after a few bytes that the runtime writes. */
const ENDS = [100, 40 * KIB, 2 * MIB, 4 * MIB - TAIL_BYTES - 5, 4 * MIB - 100, 4 * MIB];
const WRITTEN_BYTES = 10;
const REQUEST = "GET / HTTP/1.1\r\nhost: a\r\n\r\n";

async function served({ tls = undefined, unsentBytesMax = 0 } = {}) {
  const seen = { sentBytes: 0, zeroCopyBytes: 0, sockets: [], ended: 0 };
  const onSent = (sizeBytes, isZeroCopy) => {
    seen.sentBytes += sizeBytes;
    if (isZeroCopy) seen.zeroCopyBytes += sizeBytes;
  };
  const answer = async (response) => {
    response.writeHead(200, { "content-length": BYTES.length });
    const sender = new BodySender(response, BYTES.length, onSent);
    using _ = { [Symbol.dispose]: () => sender.close() };
    for (const [index, end] of ENDS.entries()) {
      const start = ENDS[index - 1] ?? 0;
      await sender.sendCopy(BYTES.subarray(start, start + WRITTEN_BYTES));
      const pages = zeroCopy(CHUNK, start + WRITTEN_BYTES, end - 1);
      await sender.sendPages(pages).finally(() => pages.release());
    }
    await sender.finish();
    response.end();
  };
  const listener = async ({ socket }, response) => {
    seen.sockets.push(socket);
    if (unsentBytesMax > 0) limitSocketBuffer(socket, "unsent", unsentBytesMax);
    await answer(response).catch(() => socket.destroy());
    seen.ended += 1;
  };
  const server = tls ? createSecureServer(tls, listener) : createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { seen, port: server.address().port, [Symbol.dispose]: () => server.close().closeAllConnections() };
}

/** Two more open responses than there are slots, whose clients do not read. The first ones have taken all slots. */
async function crowded(request = REQUEST) {
  const [zeroCopyResponses, responses, clients] = [new ZeroCopyResponses(() => () => ({ leftBytes: MIB })), [], []];
  const server = createServer((_, response) => responses.push(response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const pagesFor = (at) => zeroCopyResponses.sourceFor(responses[at])(CHUNK, 0, MIB);
  for (let at = 0; at < ZERO_COPY_CONNECTIONS_MAX + 2; at += 1) {
    clients.push(connect(server.address().port, "127.0.0.1").pause());
    clients[at].on("error", () => {}).write(request);
    await once(server, "request");
    pagesFor(at);
  }
  /** Moves the zero-copy bytes of the first response to its socket, where some of them stay. */
  const stall = async () => {
    const [response] = responses;
    pagesFor(0).leftBytes = 0;
    while (sendQueueOf(response.socket).queuedBytes < 256 * KIB) await write(response, BYTES.subarray(0, 64 * KIB));
  };
  const close = () => {
    for (const client of clients) client.destroy();
    server.close().closeAllConnections();
  };
  return { zeroCopyResponses, responses, clients, pagesFor, stall, [Symbol.dispose]: close };
}

/** Reads one body from each of `count` responses. */
async function bodiesFrom(socket, count) {
  const pieces = [];
  let receivedBytes = 0;
  const collect = (piece) => {
    pieces.push(piece);
    receivedBytes += piece.length;
  };
  socket.on("data", collect);
  const headBytes = () => pieces[0].indexOf("\r\n\r\n") + 4;
  await until(() => socket.destroyed || (receivedBytes > 0 && receivedBytes >= count * (headBytes() + BYTES.length)));
  socket.off("data", collect);
  const [all, responseBytes] = [Buffer.concat(pieces), headBytes() + BYTES.length];
  expect([all.toString("latin1", 0, 12), all.length]).toEqual(["HTTP/1.1 200", count * responseBytes]);
  return Array.from({ length: count }, (_, at) => all.subarray(at * responseBytes + headBytes(), (at + 1) * responseBytes));
}

describe.if(HAS_ZERO_COPY)("on Linux", () => {
  test("a local connection with zero-copy bytes is not paced, and others keep the system's congestion control", async () => {
    using crowd = await crowded();
    const controlOf = ({ socket }) => {
      const name = Buffer.alloc(16);
      loadLibc(["getsockopt"]).getsockopt(descriptorOf(socket), 6, 13, name, Uint32Array.of(name.length));
      return name.toString("latin1", 0, name.indexOf(0));
    };
    expect(controlOf(crowd.responses[0])).toBe("reno");
    expect(controlOf(crowd.responses.at(-1))).toBe(controlOf({ socket: crowd.clients[0] }));
  });

  test.each([0, 8 * KIB])("bytes stay in order on a reused connection whose unsent bytes are limited to %i", async (limit) => {
    using server = await served({ unsentBytesMax: limit });
    const socket = connect(server.port, "127.0.0.1");
    for (let round = 0; round < 3; round += 1) {
      socket.write(REQUEST);
      expect((await bodiesFrom(socket, 1))[0].equals(BYTES)).toBe(true);
    }
    expect(server.seen.sentBytes).toBe(3 * BYTES.length);
    expect(server.seen.zeroCopyBytes).toBeGreaterThan(limit === 0 ? server.seen.sentBytes / 2 : 0);
  });

  test("the responses to pipelined requests do not mix", async () => {
    using server = await served();
    const socket = connect(server.port, "127.0.0.1");
    socket.write(REQUEST.repeat(3));
    expect((await bodiesFrom(socket, 3)).map((body) => body.equals(BYTES))).toEqual([true, true, true]);
  });

  test.each(["client", "server"])("a connection that the %s closes ends the transfer, and names no descriptor", async (who) => {
    using server = await served({ unsentBytesMax: 8 * KIB });
    const client = connect(server.port, "127.0.0.1").pause();
    client.on("error", () => {}).write(REQUEST);
    await until(() => server.seen.zeroCopyBytes > 0);
    const [socket] = server.seen.sockets;
    const handle = { _handle: socket._handle };
    expect([descriptorOf(handle) > 2, server.seen.ended]).toEqual([true, 0]);
    (who === "client" ? client : socket).destroy();
    await until(() => server.seen.ended === 1);
    // Even a handle that is still attached to its socket must not name the descriptor, which may have been reused.
    expect(descriptorOf(handle)).toBeUndefined();
    client.destroy();
  });

  test("only a limited number of connections may hold pages, and one that is done or closed makes room", async () => {
    using crowd = await crowded();
    const { pagesFor, responses, clients } = crowd;
    const refused = () => [...responses.keys()].filter((at) => pagesFor(at) === undefined);
    const lastTwo = [ZERO_COPY_CONNECTIONS_MAX, ZERO_COPY_CONNECTIONS_MAX + 1];
    expect([refused(), refused()]).toEqual([lastTwo, lastTwo]);
    expect(crowd.zeroCopyResponses.sourceFor(responses[0])(CHUNK, 0, MIB - 1)).toBeUndefined();
    const closed = Promise.all(responses.slice(0, 2).map((response) => once(response, "close")));
    pagesFor(0).leftBytes = 0;
    responses[0].end();
    clients[1].destroy();
    await closed;
    await until(() => refused().join() === "0,1");
  });

  test("a response that has ended keeps its slot until its bytes have left the socket", async () => {
    using crowd = await crowded();
    const { pagesFor, responses, clients, stall } = crowd;
    const closed = once(responses[0], "close");
    await stall();
    responses[0].end();
    await closed;
    expect(pagesFor(ZERO_COPY_CONNECTIONS_MAX)).toBeUndefined();
    clients[0].resume();
    await until(() => pagesFor(ZERO_COPY_CONNECTIONS_MAX));
  });

  test("a slow reader frees its slot once only copied bytes are left in its socket", async () => {
    using crowd = await crowded();
    const { pagesFor, responses, clients, stall } = crowd;
    await stall();
    expect(pagesFor(ZERO_COPY_CONNECTIONS_MAX)).toBeUndefined();
    const { socket } = responses[0];
    const { acknowledgedBytes, queuedBytes } = sendQueueOf(socket);
    responses[0].write(Buffer.alloc(64 * MIB));
    const [client] = clients;
    client.on("data", () => client.bytesRead > acknowledgedBytes + queuedBytes + MIB && client.pause()).resume();
    await until(() => client.isPaused() && sinceLastSentMs(socket) > 100);
    expect([sendQueueOf(socket).queuedBytes > 0, pagesFor(ZERO_COPY_CONNECTIONS_MAX) !== undefined]).toEqual([true, true]);
  });

  test.each(["reads on", "leaves"])("only a response that closes its connection waits until the client %s", async (what) => {
    const pauses = [];
    const timers = { after: (_, wake) => pauses.push(wake) };
    using kept = await crowded();
    await kept.stall();
    void kept.zeroCopyResponses.beforeEnd(kept.responses[0], timers);
    expect(pauses).toEqual([]);

    using closing = await crowded(REQUEST.replace("host", "connection: close\r\nhost"));
    await closing.stall();
    let hasEnded = false;
    void closing.zeroCopyResponses.beforeEnd(closing.responses[0], timers).then(() => (hasEnded = true));
    expect(pauses).toHaveLength(1);
    closing.clients[0][what === "leaves" ? "destroy" : "resume"]();
    await until(() => {
      pauses.pop()?.();
      return hasEnded;
    });
  });

  const replace = (path) => {
    writeFileSync(`${path}.new`, "other");
    renameSync(`${path}.new`, path);
  };
  const truncate = (path) => truncateSync(path, MIB / 2 + 100);
  const overwrite = (path) => flipBit(path, MIB / 2);
  const quarantine = (path) => renameSync(path, `${path}.aside`);
  test.each([
    ["truncated", "cut off", [truncate]],
    ["overwritten", "cut off", [overwrite]],
    ["truncated and quarantined", "cut off", [truncate, quarantine]],
    ["overwritten, quarantined and repaired", "cut off", [overwrite, quarantine, replace]],
    ["overwritten and replaced", "cut off", [overwrite, replace]],
    ["overwritten and deleted", "cut off", [overwrite, rmSync]],
    ["deleted", "complete", [rmSync]],
    ["replaced", "complete", [replace]],
  ])("if a file is %s while its pages wait in the socket, the response is %s", async (_, outcome, changes) => {
    const bytes = BYTES.subarray(0, MIB);
    const chunk = cachedChunk(temporary(), bytes);
    const server = createServer();
    await once(server.listen(0, "127.0.0.1"), "listening");
    using __ = { [Symbol.dispose]: () => server.close().closeAllConnections() };
    const client = connect(server.address().port, "127.0.0.1").pause();
    client.on("error", () => {}).write(REQUEST);
    const [{ socket }, response] = await once(server, "request");
    const sender = new BodySender(response.writeHead(200, { "content-length": MIB }), MIB, () => {});
    await sender.sendPages(zeroCopy(chunk, 0, MIB - 1));
    const finished = sender.finish().then(
      () => "complete",
      () => "cut off",
    );
    await until(() => sinceLastSentMs(socket) > 100);
    expect(sendQueueOf(socket).queuedBytes).toBeGreaterThan(256 * KIB);
    for (const change of changes) change(chunk.files[0].path);
    const pieces = [];
    client.on("data", (piece) => pieces.push(piece)).resume();
    expect(await finished).toBe(outcome);
    sender.close();
    socket.end();
    await once(client, "close");
    const all = Buffer.concat(pieces);
    const body = all.subarray(all.indexOf("\r\n\r\n") + 4);
    expect([body.length < MIB, body.equals(bytes)]).toEqual([outcome === "cut off", outcome === "complete"]);
  });

  test("a long response checks each piece once, as soon as it has left the socket", async () => {
    const checks = [];
    const server = createServer();
    await once(server.listen(0, "127.0.0.1"), "listening");
    using _ = { [Symbol.dispose]: () => server.close().closeAllConnections() };
    connect(server.address().port, "127.0.0.1")
      .on("error", () => {})
      .resume()
      .write(REQUEST);
    const [{ socket }, response] = await once(server, "request");
    const sender = new BodySender(response.writeHead(200, { "content-length": 4 * MIB }), 4 * MIB, () => {});
    for (const at of [0, 1, 2, 3]) {
      const pages = zeroCopy(CHUNK, 0, MIB - 1);
      const files = Object.assign(pages.takeFiles(), { haveChanged: () => checks.push(at) < 0 });
      await sender.sendPages(Object.assign(pages, { takeFiles: () => files }));
      await until(() => sendQueueOf(socket).queuedBytes === 0);
    }
    expect(checks).toEqual([0, 1]);
    await sender.finish();
    expect(checks).toEqual([0, 1, 2, 3]);
  });

  test("with TLS, every byte passes through the runtime", async () => {
    const [clusterKey, key] = [newTlsKey(), newTlsKey()];
    const ca = await makeCaCertificate(clusterKey);
    const cert = await makeServerCertificate({ clusterKey, ca, server: "dn-1", publicKey: createPublicKey(key), serial: "01" });
    using server = await served({ tls: { cert, key: pemOf(key) } });
    const read = fetch(`https://127.0.0.1:${server.port}`, { tls: { rejectUnauthorized: false } }).then((got) => got.bytes());
    expect([BYTES.equals(await read.catch(() => new Uint8Array())), server.seen.zeroCopyBytes]).toEqual([true, 0]);
  });
});
