/** Programs of different store levels refuse each other on real sockets (P45). */
import { afterEach, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { GrpcServer } from "../../../src/adapters/transport/grpc/server.ts";
import { HttpBulkClient } from "../../../src/adapters/transport/http/bulk-client.ts";
import { HttpControlDialer } from "../../../src/adapters/transport/http/control.ts";
import { type HttpServerOptions, startHttpServer } from "../../../src/adapters/transport/http/server.ts";
import { WebSocketSessionDialer } from "../../../src/adapters/transport/http/web-socket-session.ts";
import { messageOf } from "../../../src/core/base/errors.ts";
import { otherLevelIn, STORE_LEVEL } from "../../../src/core/cluster/levels/store-level.ts";
import { askMachine } from "../../../src/host/supervisor/machines/machine-port.ts";
import { until } from "../../support/patience.ts";
import { MAP } from "../conformance/sample-map.ts";
import { readOf, serviceOf, TestCounter } from "../conformance/session.ts";
import { StandardClient } from "./standard-client.ts";

const [OLDER, NEWER] = [STORE_LEVEL - 1, STORE_LEVEL + 1];
const CHUNK = "0123456789abcdef-0";
const runtime = realRuntime("quiet");
const closing: (() => void)[] = [];
/** The requests that have reached a handler. */
const handled: string[] = [];
afterEach(() => {
  for (const close of closing.splice(0).reverse()) close();
  expect(handled.splice(0)).toEqual([]);
});

const handler = (name: string) => async () => void handled.push(name);

function controlOf(storeLevel: number) {
  const map = { ...MAP, storeLevel };
  return {
    getMap: async () => ({ map, loads: [], counter: 0, wallMs: 0, version: "" }),
    join: handler("join"),
    leave: handler("leave"),
    status: handler("status"),
  };
}

function start(options: Partial<HttpServerOptions>): string {
  const server = startHttpServer(runtime, { host: "127.0.0.1", port: 0, metrics: () => "", ...options });
  closing.push(() => server.stop());
  return server.address;
}

async function refusalOf(address: string, method: string, path: string): Promise<readonly string[]> {
  const { code, message } = await (await fetch(`http://${address}${path}`, { method })).json();
  return [code, /older|newer/.exec(message)?.[0]];
}

test.each([
  [OLDER, STORE_LEVEL, "runs a newer qdfs"],
  [STORE_LEVEL, OLDER, "runs an older qdfs"],
])(
  "a session of level %d sends nothing to a server of level %d, and logs once what to upgrade",
  async (caller, server, words) => {
    let greeted = 0;
    const service = serviceOf({ hello: () => void greeted++, request: handler("request") });
    const address = start({ sessions: { ...service, storeLevel: server } });
    const warnings: string[] = [];
    const own = { ...runtime, storeLevel: caller, log: { ...runtime.log, warn: (line: string) => void warnings.push(line) } };
    const dialer = new WebSocketSessionDialer(own, new TestCounter(1), () => ({ clusterId: "here", node: 0, version: "" }));
    closing.push(() => dialer.close());
    const error = await dialer
      .session(address)
      .call(0, readOf("/a"), 60_000)
      .catch((error) => error);
    expect([error.code, otherLevelIn(error)]).toEqual(["NODE_UNREACHABLE", server]);
    await until(() => greeted > 2);
    expect(warnings).toEqual([expect.stringContaining(`${address} ${words}`)]);
  },
);

test("a session sends nothing to an older server that lets it in", async () => {
  const service = serviceOf({ request: handler("request") });
  const levels = [STORE_LEVEL]; // for its check, and then the older one for its hello
  const address = start({
    sessions: Object.defineProperty({ ...service }, "storeLevel", { get: () => levels.shift() ?? OLDER }),
  });
  const dialer = new WebSocketSessionDialer(runtime, new TestCounter(1), () => ({ clusterId: "here", node: 0, version: "" }));
  closing.push(() => dialer.close());
  expect(await dialer.session(address).call(0, readOf("/a"), 60_000).catch(otherLevelIn)).toBe(OLDER);
});

test.each([
  ["", "newer"],
  [`/level-${OLDER}`, "newer"],
  [`/level-${NEWER}`, "older"],
])("control calls and chunks with the suffix '%s' are refused", async (suffix, age) => {
  const bulk = { putChunk: handler("put"), openChunk: handler("open"), reportChunk: handler("report") };
  const address = start({ control: controlOf(STORE_LEVEL), bulk });
  for (const call of ["Join", "Leave"])
    expect(await refusalOf(address, "POST", `/qdfs.v1.SuperNode/${call}${suffix}`)).toEqual(["CLUSTER_UNREACHABLE", age]);
  for (const [method, about] of [
    ["PUT", ""],
    ["GET", ""],
    ["GET", "/sha256"],
    ["POST", "/report"],
  ])
    expect(await refusalOf(address, method, `/chunks/${CHUNK}${about}${suffix}`)).toEqual(["NODE_UNREACHABLE", age]);
});

test("an older client is told to stop only once the map has the new level", async () => {
  const codeAt = async (level: number) =>
    (await refusalOf(start({ control: controlOf(level) }), "POST", "/qdfs.v1.Cluster/GetMap"))[0];
  expect([await codeAt(OLDER), await codeAt(STORE_LEVEL)]).toEqual(["CLUSTER_UNREACHABLE", "CLIENT_TOO_OLD"]);
});

test("a SuperNode that tells no level learns that this one has not ended", async () => {
  const address = start({ control: controlOf(STORE_LEVEL) });
  expect(await refusalOf(address, "POST", "/qdfs.v1.SuperNode/Status")).toEqual(["SUPERSEDED", "newer"]);
  expect(await refusalOf(address, "POST", `/qdfs.v1.SuperNode/Status/level-${NEWER}`)).toEqual(["CLUSTER_UNREACHABLE", "older"]);
});

test("a server that does not know the path counts as older, and its chunks do not count as missing", async () => {
  using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) => {
      const { pathname } = new URL(url);
      if (pathname.startsWith("/machine"))
        return new Response("this port is for the machines of a qdfs cluster\n", { status: 404 });
      return Response.json({ code: "NOT_FOUND", message: `unknown request: ${pathname}` }, { status: 404 });
    },
  });
  const address = `127.0.0.1:${server.port}`;
  const [control, bulk] = [new HttpControlDialer(runtime).connect(address), new HttpBulkClient(runtime)];
  closing.push(
    () => control.close(),
    () => bulk.close(),
  );
  const errors = await Promise.all([control.getMap(), bulk.getChunk(address, CHUNK)].map((call) => call.catch((error) => error)));
  expect(errors.map(({ code }) => code)).toEqual(["CLUSTER_UNREACHABLE", "NODE_UNREACHABLE"]);
  for (const error of errors) expect(messageOf(error)).toStartWith(`the server at ${address} runs an older qdfs`);
  expect(await askMachine(address, "key")).toBe("other-level");
});

test("over gRPC, any program may ask for the map, but no server can join", async () => {
  const server = new GrpcServer(runtime, { host: "127.0.0.1", port: 0, control: controlOf(STORE_LEVEL) });
  const client = new StandardClient(await server.start());
  closing.push(
    () => server.stop(),
    () => client.close(),
  );
  expect((await client.unary("/qdfs.v1.Cluster/GetMap", Buffer.of())).length).toBeGreaterThan(0);
  expect(await client.unary("/qdfs.v1.SuperNode/Join", Buffer.of()).catch(messageOf)).toContain("runs a newer qdfs");
});
