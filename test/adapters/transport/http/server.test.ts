/** How the HTTP port treats sessions and control calls of strangers, and the operator who stops it. */

import { afterEach, describe, expect, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { GrpcServer } from "../../../../src/adapters/transport/grpc/server.ts";
import { LARGE_BODIES_MAX, LARGE_BYTES_MIN } from "../../../../src/adapters/transport/http/bodies.ts";
import { type HttpServerOptions, portOf, startHttpServer } from "../../../../src/adapters/transport/http/server.ts";
import { WebSocketSessionDialer } from "../../../../src/adapters/transport/http/web-socket-session.ts";
import { withLevel } from "../../../../src/adapters/transport/level-path.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { parseAddress } from "../../../../src/core/base/units.ts";
import { STORE_LEVEL } from "../../../../src/core/cluster/levels/store-level.ts";
import { MESSAGE_BYTES_MAX } from "../../../../src/core/limits.ts";
import type { SessionHandler } from "../../../../src/core/ports.ts";
import { batchCodec } from "../../../../src/core/wire/codec.ts";
import { HANG_MS, until } from "../../../support/patience.ts";
import { rawSession } from "../../../support/raw-session.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { heldOf, readOf, serviceOf, TestCounter } from "../../conformance/session.ts";

const runtime = realRuntime("quiet");
const closing: (() => void)[] = [];
afterEach(() => {
  for (const close of closing.splice(0).reverse()) close();
});

const GET_MAP = withLevel("/qdfs.v1.Cluster/GetMap");
const HELLO = batchCodec.encode({ counter: 1, hello: { clusterId: "here", node: 0, version: "", storeLevel: STORE_LEVEL } });
/** 100 reads whose ids begin at `first`. */
const reads = (first: number) =>
  batchCodec.encode({
    counter: 1,
    requests: Array.from({ length: 100 }, (_, index) => ({ id: first + index, configuration: 0, ...readOf("/a") })),
  });

function start(options: Partial<HttpServerOptions> = {}) {
  const server = startHttpServer(runtime, {
    host: "127.0.0.1",
    port: 0,
    sessions: serviceOf({}),
    metrics: () => "",
    ...options,
  });
  closing.push(() => server.stop());
  return server;
}

function sessionTo(address: string) {
  const dialer = new WebSocketSessionDialer(runtime, new TestCounter(1), () => ({ clusterId: "here", node: 0, version: "" }));
  closing.push(() => dialer.close());
  return dialer.session(address);
}

/** The last words of the server and the code with which it closed a raw session, after these messages. */
async function endAfter(address: string, messages: readonly (string | Uint8Array)[], headers = {}): Promise<string> {
  const socket = new WebSocket(`ws://${address}/session`, { headers });
  let words = "";
  socket.onopen = () => {
    for (const message of messages) socket.send(message);
  };
  socket.onmessage = ({ data }: MessageEvent<unknown>) => {
    if (typeof data === "string") words = JSON.parse(data).code;
  };
  return await new Promise((resolve) => {
    socket.onclose = ({ code }) => resolve(words || `closed ${code}`);
  });
}

describe("a stranger's session", () => {
  test("is told what was wrong with it, and ends", async () => {
    const { address } = start();
    for (const messages of [[Buffer.from("garbage")], [HELLO, Buffer.alloc(999, 0xff)], [reads(1)], [Buffer.of()], ["text"]])
      expect(await endAfter(address, messages)).toBe("BAD_REQUEST");
    expect(await endAfter(address, [HELLO, Buffer.alloc(MESSAGE_BYTES_MAX + 1)])).toMatch(/^closed 10/);
    await sessionTo(address).call(1, readOf("/still served"), HANG_MS);
  });

  test("that never reads its answers makes the server keep a limited number of them, and others are served", async () => {
    let asked = 0;
    const request: SessionHandler["request"] = (_, answer) => {
      asked += 1;
      answer(heldOf(Buffer.alloc(64 * 1024)));
    };
    const { address } = start({ sessions: serviceOf({ request }) });
    const { socket, send } = await rawSession(address, "here");
    closing.push(() => socket.destroy());
    for (let index = 0; index < 100; index += 1) send(reads(1 + 100 * index));
    await until(() => asked > 100);
    await Bun.sleep(500); // time for requests that the server must not read
    expect(asked).toBeLessThan(2000);
    await sessionTo(address).call(1, readOf("/other"), HANG_MS);
  });
});

test("a web page in somebody's browser can neither open a session nor make a control call", async () => {
  const getMap = () => Promise.reject(new QdfsError("CLUSTER_WAITING", "asked"));
  const { address } = start({ control: { getMap } });
  const headers = { origin: "http://evil.example" };
  expect(await endAfter(address, [HELLO], headers)).toMatch(/^closed/);
  const call = (more: object) => fetch(`http://${address}${GET_MAP}`, { method: "POST", ...more });
  expect((await call({ headers })).status).toBe(404);
  expect(await (await call({})).json()).toMatchObject({ code: "CLUSTER_WAITING" });
});

test("a session without a valid address is refused as any other request, and not printed as a bug", async () => {
  const { host, port } = parseAddress(start().address);
  const socket = connect(port, host);
  closing.push(() => socket.destroy());
  socket.write("GET /session HTTP/1.1\r\nhost: [\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n");
  const [answer] = await once(socket, "data");
  expect(String(answer)).toStartWith("HTTP/1.1 400 ");
});

test("a client that leaves in the middle of a control request, or does not say how long it is, does no harm", async () => {
  let asked = 0;
  const getMap = () => {
    asked += 1;
    return Promise.reject(new QdfsError("CLUSTER_WAITING", "asked"));
  };
  const { address } = start({ control: { getMap } });
  const { host, port } = parseAddress(address);
  const head = `POST ${GET_MAP} HTTP/1.1\r\nhost: x\r\n`;
  const leaving = connect(port, host);
  leaving.write(`${head}content-length: 9\r\n\r\nabc`);
  await Bun.sleep(50);
  leaving.destroy();
  const endless = connect(port, host);
  closing.push(() => endless.destroy());
  endless.write(`${head}transfer-encoding: chunked\r\n\r\n3\r\nabc\r\n`);
  const [answer] = await once(endless, "data");
  expect(String(answer)).toInclude("BAD_REQUEST");
  expect((await fetch(`http://${address}${GET_MAP}`, { method: "POST" })).status).toBe(503);
  expect(asked).toBe(1);
});

test("large requests that arrive slowly leave slots for other addresses, and small requests need none", async () => {
  const getMap = () => Promise.reject(new QdfsError("CLUSTER_WAITING", "asked"));
  const { address } = start({ control: { getMap } });
  const { host, port } = parseAddress(address);
  const answers: string[] = [];
  const request = `POST ${GET_MAP} HTTP/1.1\r\nhost: x\r\ncontent-length: ${LARGE_BYTES_MIN}\r\n\r\nabc`;
  for (let index = 0; index <= LARGE_BODIES_MAX / 4; index += 1) {
    const socket = connect(port, host).on("data", (answer) => answers.push(String(answer)));
    closing.push(() => socket.destroy());
    socket.write(request);
  }
  await until(() => answers.length > 0);
  expect(answers).toEqual([expect.stringMatching(/OVERLOADED.*from 127.0.0.1/)]);
  const small = await fetch(`http://${address}${GET_MAP}`, { method: "POST", body: "" });
  expect(await small.json()).toMatchObject({ code: "CLUSTER_WAITING" });
});

test("whoever asks the gRPC port over HTTP/1 is sent to the HTTP port", async () => {
  const { address } = start();
  const host = "127.0.0.1";
  const location = async (http: string) => {
    const grpc = new GrpcServer(runtime, { host, port: 0, http });
    closing.push(() => grpc.stop());
    const response = await fetch(`http://${await grpc.start()}/metrics?all`, { redirect: "manual" });
    return [response.status, response.headers.get("location")];
  };
  expect(await location(portOf(address))).toEqual([307, `http://${address}/metrics?all`]);
  expect(await location("node1.example:80")).toEqual([307, "http://node1.example:80/metrics?all"]);
});

test("a drained server answers running requests, refuses new ones, and frees its port", async () => {
  const answers: (() => void)[] = [];
  const request: SessionHandler["request"] = (asked, answer) => {
    if (asked.read?.path === "/slow") answers.push(() => answer(heldOf(Buffer.from("done"))));
    else answer(heldOf(Buffer.of()));
  };
  const server = start({ sessions: serviceOf({ request }) });
  const session = sessionTo(server.address);
  const slow = session.call(1, readOf("/slow"), HANG_MS);
  await until(() => answers.length === 1);
  const drained = server.drain();
  await Bun.sleep(20);
  expect(await codeFrom(session.call(1, readOf("/new"), HANG_MS))).toBe("SHUTTING_DOWN");
  for (const answer of answers) answer();
  expect(Buffer.from((await slow).held?.content ?? []).toString()).toBe("done");
  await drained;
  start({ port: parseAddress(server.address).port });
});
