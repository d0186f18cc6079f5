import { expect, test } from "bun:test";
import { createServer } from "node:net";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { senderTo } from "../../../src/adapters/transport/anchor-sender.ts";
import { HttpControlDialer } from "../../../src/adapters/transport/http/control.ts";
import { ask } from "../../../src/adapters/transport/links.ts";
import { MemoryControlDialer } from "../../../src/adapters/transport/memory/control.ts";
import { MemoryNetwork } from "../../../src/adapters/transport/memory/network.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { STORE_LEVEL } from "../../../src/core/cluster/levels/store-level.ts";
import { CONNECT_MS, MIB, PARTITIONS } from "../../../src/core/limits.ts";
import type { ControlDialer, Gate, Runtime } from "../../../src/core/ports.ts";
import { codeFrom } from "../../support/refusal.ts";
import { type ControlWorld, controlConformance, controlTimeoutConformance } from "../conformance/control.ts";
import { MAP } from "../conformance/sample-map.ts";
import { grpcControl } from "./grpc-dialers.ts";
import { realServers } from "./real-servers.ts";
import { SecureCluster } from "./secure-cluster.ts";

function memoryWorld(): ControlWorld {
  const runtime = new FakeRuntime();
  const network = new MemoryNetwork(runtime);
  return {
    runtime,
    serve: async (control, address = "server") => {
      const listener = network.listen(address, { control });
      return { address, kill: () => listener.close() };
    },
    dialer: () => new MemoryControlDialer(network, "client", runtime),
    deadAddress: async () => "nobody",
    until: (promise) => runtime.until(promise),
    close: () => {},
  };
}

function realWorld(dialer: (runtime: Runtime) => ControlDialer, gate?: Gate): ControlWorld {
  const { start, ...world } = realServers(gate);
  return { ...world, serve: (control, address) => start({ control }, address), dialer: () => dialer(world.runtime) };
}

const secure = await SecureCluster.make();
const [gate, credentials] = [await secure.gate("sn-1"), secure.admit()];
const WORLDS = Object.entries({
  memory: memoryWorld,
  HTTP: () => realWorld((runtime) => new HttpControlDialer(runtime)),
  HTTPS: () => realWorld((runtime) => new HttpControlDialer(runtime, credentials), gate),
});
for (const [name, makeWorld] of WORLDS) controlConformance(name, makeWorld);
for (const [name, makeWorld] of WORLDS) controlTimeoutConformance(name, makeWorld);

// With its neighbours above, because all of them only wait.
test.concurrent("a host that accepts the connection and stays silent is given up after CONNECT_MS", async () => {
  const mute = createServer().listen(0, "127.0.0.1");
  await new Promise((resolve) => mute.once("listening", resolve));
  const address = mute.address();
  const port = typeof address === "object" ? address?.port : 0;
  const startMs = performance.now();
  const connection = new HttpControlDialer(realRuntime("quiet")).connect(`127.0.0.1:${port}`);
  expect(await codeFrom(connection.getMap())).toBe("CLUSTER_UNREACHABLE");
  expect(performance.now() - startMs).toBeGreaterThan(CONNECT_MS - 50);
  mute.close();
});

test.each([
  ["a call", (origin: string) => ask({ origin }, "/", { method: "POST" })],
  ["an audit anchor", (origin: string) => senderTo(origin)("")],
])("the POST of %s survives a kept connection that the server closes, and is repeated only once", async (_, send) => {
  let [requests, answersAny] = [0, true];
  using server = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      data(socket) {
        requests += 1;
        if (socket.data || !answersAny) return socket.terminate();
        socket.data = "used";
        socket.write("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n");
      },
    },
  });
  const post = () => send(`http://127.0.0.1:${server.port}`);
  await post();
  await post();
  expect(requests).toBe(3);
  answersAny = false;
  await expect(post()).rejects.toMatchObject({ code: "ECONNRESET" });
  expect(requests).toBe(5);
});

test("the leader's call has room for a map with 1,000 DataNodes and 1,000 large accounts, but other calls stay small", async () => {
  const lead = async ({ proposed, inForce }) => {
    throw new QdfsError("NOT_FOUND", `${proposed.nodes.length} and ${inForce.accounts.length}`);
  };
  const world = realWorld((runtime) => new HttpControlDialer(runtime));
  const connection = world.dialer().connect((await world.serve({ lead, removeAccount: lead })).address);
  const thousand = <T>(one: T) => Array.from({ length: 1_000 }, (_, at) => ({ ...one, number: at + 1 }));
  const account = { name: "anna", key: new Uint8Array(44), role: "reader", prefixes: Array(32).fill("/x".repeat(50)) };
  const partitions = Array(PARTITIONS).fill({ number: 1, sets: [1, 2].map((first) => ({ nodes: [first, 3, 4], w: 2, r: 2 })) });
  const map = { ...MAP, nodes: thousand(MAP.nodes[0]), accounts: thousand(account), partitions };
  await expect(connection.lead({ sender: {}, term: {}, proposed: map, inForce: map })).rejects.toThrow("1000 and 1000");
  await expect(connection.removeAccount({ name: "x".repeat(2 * MIB) })).rejects.toThrow("too large");
  connection.close();
  await world.close();
});

test("a host that accepts connections and breaks them is described in a few words", async () => {
  const rude = createServer((socket) => socket.resetAndDestroy()).listen(0, "127.0.0.1");
  await new Promise((resolve) => rude.once("listening", resolve));
  const address = rude.address();
  const at = `127.0.0.1:${typeof address === "object" ? address?.port : 0}`;
  const connection = new HttpControlDialer(realRuntime("quiet")).connect(at);
  for (let attempt = 0; attempt < 3; attempt++) {
    const error = await connection.getMap().catch((failure) => failure);
    expect(error.code).toBe("CLUSTER_UNREACHABLE");
    expect(error.message).toMatch(/: (connection lost|could not connect)$/);
  }
  connection.close();
  rude.close();
});

test("over gRPC, a program of any kind can ask for the map, but cannot make the calls of servers", async () => {
  const world = realWorld(grpcControl);
  const api = world
    .dialer()
    .connect((await world.serve({ getMap: async () => ({ map: MAP, loads: [] }), lead: async () => ({}) })).address);
  expect((await api.getMap()).map.clusterId).toBe(MAP.clusterId);
  await expect(api.lead({ sender: {}, term: {} })).rejects.toMatchObject({
    code: "CLUSTER_UNREACHABLE",
    details: { otherLevel: STORE_LEVEL },
  });
  api.close();
  await world.close();
});
