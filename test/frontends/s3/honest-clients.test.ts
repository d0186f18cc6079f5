/** The gateway's limits leave clients alone that do not exceed them. */
import { afterAll, expect, spyOn, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { ConnectionGuard } from "../../../src/adapters/transport/connection-guard.ts";
import { MIB } from "../../../src/core/limits.ts";
import { requestMemory } from "../../../src/frontends/s3/request-memory.ts";
import { LONG } from "../../support/long.ts";
import { ServedS3 } from "./served.ts";

const s3 = await ServedS3.start();
afterAll(() => s3[Symbol.asyncDispose]());
await s3.send("PUT", "/photos");

/** Sends the head of a signed request, and waits for the start of the answer. Nothing more is read. */
async function begin(method: string, headers: Record<string, string> = {}, secretKey = s3.gateway.secretKey): Promise<Socket> {
  const { endpoint, accessKey } = s3.gateway;
  const { hostname, port } = new URL(endpoint);
  const signed = s3.as({ accessKey, secretKey }).sign(method, "/photos/a", { headers });
  const lines = Object.entries(signed).map(([name, value]) => `${name}: ${value}\r\n`);
  const socket = connect({ host: hostname, port: Number(port) }).on("error", () => {});
  socket.write(`${method} /photos/a HTTP/1.1\r\n${lines.join("")}\r\n`);
  await once(socket, "data");
  return socket.pause();
}

test("a valid signature authenticates the connection before the body is sent", async () => {
  using proved = spyOn(ConnectionGuard.prototype, "proved");
  const upload = { "Content-Length": "100", Expect: "100-continue" };
  const forged = await begin("PUT", upload, "another secret");
  // The spy also sees the connections between the servers.
  expect(forged.localPort).toBeNumber();
  expect(proved).not.toHaveBeenCalledWith("127.0.0.1", forged.localPort);
  forged.destroy();
  const socket = await begin("PUT", upload);
  expect(proved).toHaveBeenCalledWith("127.0.0.1", socket.localPort);
  socket.destroy();
});

test.if(LONG)("a download that is not read gives its memory to a waiting request", async () => {
  await s3.client.put("/photos/a", randomBytes(32 * MIB));
  const stalled = await begin("GET");
  const memory = requestMemory();
  const others = [1, 2].map(() => memory.reserve(realRuntime("warn").timers));
  try {
    for (const { add } of others) await add(memory.bytesMax - memory.usedBytes);
    const statuses: number[] = [];
    while (statuses.length < 6 && !statuses.includes(200)) statuses.push((await s3.send("PUT", "/photos/b", "b")).status);
    expect(statuses).toContain(200);
    expect(memory.metrics()).toContain("qdfs_s3_stalled_responses_total 1");
  } finally {
    for (const { release } of others) release();
    stalled.destroy();
  }
});
