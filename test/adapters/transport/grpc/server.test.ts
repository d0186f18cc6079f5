/** How our gRPC server treats standard clients, strangers, and the operator who starts and stops it. */

import { afterEach, describe, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ServiceError, status } from "@grpc/grpc-js";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { GrpcServer, type GrpcServerOptions } from "../../../../src/adapters/transport/grpc/server.ts";
import { SESSION_PATH } from "../../../../src/adapters/transport/grpc/session.ts";
import { SLOW_REQUESTS_MAX } from "../../../../src/adapters/transport/grpc/slow-requests.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { STORE_LEVEL } from "../../../../src/core/cluster/levels/store-level.ts";
import { MESSAGE_BYTES_MAX } from "../../../../src/core/limits.ts";
import type { SessionHandler } from "../../../../src/core/ports.ts";
import { batchCodec } from "../../../../src/core/wire/codec.ts";
import type { AnswerBody } from "../../../../src/core/wire/generated/messages.ts";
import { LONG } from "../../../support/long.ts";
import { HANG_MS, until } from "../../../support/patience.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { heldOf, readOf, serviceOf, TestCounter } from "../../conformance/session.ts";
import { grpcSessions } from "../grpc-dialers.ts";
import { StandardClient } from "../standard-client.ts";

const runtime = realRuntime("quiet");
const closing: (() => void)[] = [];
afterEach(() => {
  for (const close of closing.splice(0).reverse()) close();
});

async function start(options: Partial<GrpcServerOptions> = {}) {
  const server = new GrpcServer(runtime, { host: "127.0.0.1", port: 0, sessions: serviceOf({}), ...options });
  closing.push(() => server.stop());
  return { server, address: await server.start() };
}

function clientOf(address: string, options = {}): StandardClient {
  const client = new StandardClient(address, options);
  closing.push(() => client.close());
  return client;
}

function sessionTo(address: string) {
  const dialer = grpcSessions(runtime, new TestCounter(1), () => ({ clusterId: "here", node: 0, version: "" }));
  closing.push(() => dialer.close());
  return dialer.session(address);
}

/** The error code with which a raw session ends after these messages. */
async function endAfter(client: StandardClient, messages: readonly Buffer[]): Promise<ServiceError> {
  const stream = client.stream(SESSION_PATH);
  stream.on("data", () => {});
  for (const message of messages) stream.write(message);
  return await new Promise((resolve) => stream.on("error", (error: ServiceError) => resolve(error)));
}

const HELLO = batchCodec.encode({ counter: 1, hello: { clusterId: "here", node: 0, version: "", storeLevel: STORE_LEVEL } });

describe("a standard client", () => {
  test("is told the health of the server and of each service, also while it drains", async () => {
    const { server, address } = await start();
    const client = clientOf(address);
    expect(await client.health("")).toBe("SERVING");
    expect(await client.health("qdfs.v1.DataNode")).toBe("SERVING");
    expect(await client.health("qdfs.v1.SuperNode").catch((error) => error.code)).toBe(status.NOT_FOUND);
    const heard: string[] = [];
    client.watch("", (said) => heard.push(said));
    await until(() => heard.length === 1);
    server.setServing(false);
    expect(await client.health("")).toBe("NOT_SERVING");
    await until(() => heard.length === 2);
    expect(heard).toEqual(["SERVING", "NOT_SERVING"]);
  });

  test("finds every service and every field by reflection, under the names of the .proto files", async () => {
    const { address } = await start();
    const client = clientOf(address);
    for (const version of ["v1", "v1alpha"]) {
      expect(await client.services(version)).toEqual([
        "qdfs.v1.DataNode",
        "grpc.health.v1.Health",
        "grpc.reflection.v1.ServerReflection",
      ]);
    }
    const file = await client.described("qdfs.v1.DataNode");
    const names = (list: readonly { name?: string }[] | null | undefined) => (list ?? []).map(({ name }) => name);
    const message = (wanted: string) => file.messageType?.find(({ name }) => name === wanted);
    expect(names(file.service)).toEqual(["DataNode", "Cluster", "Member", "SuperNode", "Maintenance", "Files"]);
    expect(file.service?.[0]?.method?.[0]).toMatchObject({ name: "Session", clientStreaming: true, serverStreaming: true });
    expect(names(message("Hello")?.field)).toEqual(["cluster_id", "node", "version", "runs", "disk_id", "store_level", "heard"]);
    expect(names(message("Request")?.field)).toContain("settle");
    expect(names(message("ClusterMap")?.field)).toContain("waiting_for");
    expect(names(file.enumType)).toContain("NodeState");
    const unknown = await client.reflect({ fileContainingSymbol: "no.such.Thing" });
    expect(unknown.errorResponse?.errorCode).toBe(status.NOT_FOUND);
  });

  test("describes maps and reserved fields as protoc does, because grpcurl refuses anything else", async () => {
    const client = clientOf((await start()).address);
    for (const [symbol, owner, ...maps] of [
      ["qdfs.v1.Version", "Version", "MetadataEntry", "HeadersEntry"],
      ["grpc.health.v1.Health", "HealthListResponse", "StatusesEntry"],
    ] as const) {
      const message = (await client.described(symbol)).messageType?.find(({ name }) => name === owner);
      expect(message?.nestedType?.map(({ name, options }) => [name, options?.mapEntry])).toEqual(
        maps.map((entry) => [entry, true]),
      );
      for (const entry of maps) expect(message?.field?.filter(({ typeName }) => typeName === entry)).toHaveLength(1);
    }
    const failure = (await client.described("qdfs.v1.Failure")).messageType?.find(({ name }) => name === "Failure");
    expect(failure?.reservedRange).toEqual([{ start: 4, end: 5 }]);
  });

  test.if(LONG)("finds the same in the compiled executable", async () => {
    const dir = mkdtempSync(join(tmpdir(), "qdfs-compiled-"));
    closing.push(() => rmSync(dir, { recursive: true }));
    const build = [
      process.execPath,
      "build",
      "--compile",
      join(import.meta.dir, "../child.ts"),
      "--outfile",
      join(dir, "server"),
    ];
    expect(Bun.spawnSync(build, { stdout: "ignore", stderr: "pipe" }).exitCode).toBe(0);
    const child = Bun.spawn([join(dir, "server")], { cwd: dir, stdout: "pipe", stderr: "inherit" });
    closing.push(() => child.kill("SIGKILL"));
    const { value } = await child.stdout.getReader().read();
    const client = clientOf(new TextDecoder().decode(value).trim());
    expect(await client.health("qdfs.v1.DataNode")).toBe("SERVING");
    expect(await client.services()).toContain("qdfs.v1.DataNode");
    expect((await client.described("qdfs.v1.DataNode")).messageType?.length).toBeGreaterThan(40);
  });
});

test("requests that never end take a limited number of slots, and others are answered", async () => {
  const { address } = await start();
  const attacker = connectHttp2(`http://${address}`);
  closing.push(() => attacker.destroy());
  const headers = { ":method": "POST", ":path": "/grpc.health.v1.Health/Check", "content-type": "application/grpc" };
  let refused = 0;
  const streams = Array.from({ length: SLOW_REQUESTS_MAX }, () => {
    const stream = attacker.request(headers);
    stream.on("error", () => {});
    stream.on("response", (answer) => {
      if (Number(answer["grpc-status"]) === status.RESOURCE_EXHAUSTED) refused += 1;
    });
    stream.write(Buffer.from([0, 0, 0x30, 0, 0, 1])); // the first byte of 3 MiB
    return stream;
  });
  const share = SLOW_REQUESTS_MAX / 4; // of one address
  await until(() => refused === SLOW_REQUESTS_MAX - share);
  expect(await clientOf(address).health("")).toBe("SERVING");
  for (const stream of streams) stream.close();
  const late = attacker.request(headers);
  late.write(Buffer.from([0, 0, 0, 0]));
  await Bun.sleep(500); // this makes it a slow request
  late.end(Buffer.from([0]));
  const answer = new Promise((resolve) => late.on("response", (found) => resolve(found["grpc-status"] ?? "0")));
  expect(Number(await answer)).toBe(status.OK);
});

describe("a stranger's session", () => {
  test("ends with INVALID_ARGUMENT for garbage, and for anything before the hello", async () => {
    const { address } = await start();
    const client = clientOf(address);
    const request = batchCodec.encode({ counter: 1, requests: [{ id: 1, configuration: 0, ...readOf("/a") }] });
    for (const messages of [[Buffer.from("garbage")], [HELLO, Buffer.alloc(999, 0xff)], [request], [Buffer.of()]]) {
      expect((await endAfter(client, messages)).code).toBe(status.INVALID_ARGUMENT);
    }
    await sessionTo(address).call(1, readOf("/still served"), HANG_MS);
  });

  test("ends with RESOURCE_EXHAUSTED for a message above the bound", async () => {
    const { address } = await start();
    const client = clientOf(address, { "grpc.max_send_message_length": -1 });
    expect((await endAfter(client, [HELLO, Buffer.alloc(MESSAGE_BYTES_MAX + 1)])).code).toBe(status.RESOURCE_EXHAUSTED);
    await sessionTo(address).call(1, readOf("/still served"), HANG_MS);
  });

  test("that never reads its answers makes the server keep a limited number of them, and others are served", async () => {
    let asked = 0;
    const request: SessionHandler["request"] = (_, answer) => {
      asked += 1;
      answer(heldOf(Buffer.alloc(64 * 1024)));
    };
    const { address } = await start({ sessions: serviceOf({ request }) });
    await using deaf = await deafProxy(address);
    const stream = clientOf(deaf.address).stream(SESSION_PATH);
    stream.on("error", () => {});
    stream.write(HELLO);
    for (let first = 1; first <= 10_000; first += 100) {
      const requests = Array.from({ length: 100 }, (_, index) => ({ id: first + index, configuration: 0, ...readOf("/a") }));
      stream.write(batchCodec.encode({ counter: 1, requests }));
    }
    await until(() => asked > 100);
    await Bun.sleep(500); // time for requests that the server must not read
    expect(asked).toBeLessThan(2000);
    await sessionTo(address).call(1, readOf("/other"), HANG_MS);
    stream.cancel();
  });

  test("that disconnects has its unanswered requests dropped", async () => {
    const answers: ((body: AnswerBody) => void)[] = [];
    const { address } = await start({ sessions: serviceOf({ request: (_, answer) => void answers.push(answer) }) });
    const session = sessionTo(address);
    session.call(1, readOf("/a"), HANG_MS).catch(() => {});
    await until(() => answers.length === 1);
    session.close();
    await Bun.sleep(50);
    for (const answer of answers) answer(heldOf(Buffer.of(1)));
    expect(answers.length).toBe(1);
  });
});

/**
 * A proxy in front of a server. It forwards all requests, but only the beginning of the answers: enough to set up a connection.
 */
async function deafProxy(address: string): Promise<{ readonly address: string } & AsyncDisposable> {
  const [host = "", port = ""] = address.split(":");
  const sockets: Socket[] = [];
  const proxy = createServer((near) => {
    const far = connect(Number(port), host);
    sockets.push(near, far);
    for (const socket of [near, far]) socket.on("error", () => {});
    near.pipe(far);
    let passedBytes = 0;
    far.on("data", (bytes) => {
      near.write(bytes);
      passedBytes += bytes.length;
      if (passedBytes > DEAF_AFTER_BYTES) far.pause();
    });
  });
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  const bound = proxy.address();
  if (bound === null || typeof bound === "string") throw new Error("the proxy has no port");
  return {
    address: `127.0.0.1:${bound.port}`,
    [Symbol.asyncDispose]: async () => {
      for (const socket of sockets) socket.destroy();
      await new Promise<void>((resolve) => proxy.close(() => resolve()));
    },
  };
}

/** More than the handshakes of HTTP/2 and of a session need. */
const DEAF_AFTER_BYTES = 4096;

describe("an operator", () => {
  test("is told that the port is in use", async () => {
    const { address } = await start();
    const port = Number(address.split(":")[1]);
    const second = new GrpcServer(runtime, { host: "127.0.0.1", port });
    const error = await second.start().catch((caught) => caught);
    expect(error).toBeInstanceOf(QdfsError);
    expect([error.code, error.message]).toEqual(["ADDRESS_IN_USE", `port ${port} is in use; is another qdfs running?`]);
  });

  test("is told that an address does not belong to this machine", async () => {
    const server = new GrpcServer(runtime, { host: "203.0.113.7", port: 0 });
    expect(await codeFrom(server.start())).toBe("BAD_USAGE");
  });

  test("can drain a server: running requests are answered, new ones are refused, and then the port is free", async () => {
    const answers: (() => void)[] = [];
    const request: SessionHandler["request"] = (asked, answer) => {
      if (asked.read?.path === "/slow") answers.push(() => answer(heldOf(Buffer.from("done"))));
      else answer(heldOf(Buffer.of()));
    };
    const { server, address } = await start({ sessions: serviceOf({ request }) });
    const session = sessionTo(address);
    const slow = session.call(1, readOf("/slow"), HANG_MS);
    await until(() => answers.length === 1);
    const drained = server.drain(HANG_MS);
    await Bun.sleep(20);
    expect(await codeFrom(session.call(1, readOf("/new"), HANG_MS))).toBe("SHUTTING_DOWN");
    for (const answer of answers) answer();
    expect(Buffer.from((await slow).held?.content ?? []).toString()).toBe("done");
    await drained;
    const { server: next } = await start({ port: Number(address.split(":")[1]) });
    next.stop();
  });

  test("waits for endless requests no longer than the given time", async () => {
    const arrived = Promise.withResolvers<void>();
    const { server, address } = await start({ sessions: serviceOf({ request: () => arrived.resolve() }) });
    const call = sessionTo(address).call(1, readOf("/never"), 60_000);
    const outcome = call.catch((error) => error.code);
    await arrived.promise;
    const startMs = performance.now();
    await server.drain(200);
    expect(performance.now() - startMs).toBeWithin(190, 30_000);
    expect(await outcome).toBe("NODE_SILENT");
  });
});
