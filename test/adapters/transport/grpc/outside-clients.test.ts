/** How the gRPC port treats clients that are slow, patient or far away. */
import { afterAll, expect, test } from "bun:test";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { type AddressInfo, connect, createServer } from "node:net";
import { status } from "@grpc/grpc-js";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import type { FilesFrontEnd } from "../../../../src/adapters/transport/grpc/files.ts";
import { GrpcServer } from "../../../../src/adapters/transport/grpc/server.ts";
import { parseAddress } from "../../../../src/core/base/units.ts";
import { LONG } from "../../../support/long.ts";
import { StandardClient } from "../standard-client.ts";

const closing: (() => void)[] = [];
afterAll(() => {
  for (const close of closing.reverse()) close();
});

async function start(answer: FilesFrontEnd["answer"]) {
  const files = async () => ({ answer, close: async () => {} });
  const server = new GrpcServer(realRuntime("quiet"), { host: "127.0.0.1", port: 0, files });
  closing.push(() => server.stop());
  return { server, address: await server.start() };
}

/** Calls Get without a gRPC library, which would enforce the deadline itself. */
async function statusOfGet(address: string, timeout = "1H"): Promise<status | undefined> {
  const session = connectHttp2(`http://${address}`).on("error", () => {});
  closing.push(() => session.destroy());
  const headers = { ":method": "POST", ":path": "/qdfs.v1.Files/Get", "content-type": "application/grpc" };
  const stream = session.request({ ...headers, "grpc-timeout": timeout });
  let code: status | undefined;
  for (const event of ["response", "trailers"])
    stream.on(event, (fields) => {
      code = Number(fields["grpc-status"]);
    });
  stream.resume().end();
  await once(stream, "close");
  return code;
}

test.each(["2147483S", "2147484S", "600H", "43200M", "8760H", "99999999H"])(
  "a call with the timeout %s is served",
  async (timeout) => {
    const { address } = await start(() => Bun.sleep(20));
    expect(await statusOfGet(address, timeout)).toBe(status.OK);
  },
);

test.each(["20m", "1S"])("the timeout %s ends a call", async (timeout) => {
  const { address } = await start(() => new Promise(() => {}));
  expect(await statusOfGet(address, timeout)).toBe(status.DEADLINE_EXCEEDED);
});

test("a stopping server reports NOT_SERVING as soon as it refuses calls", async () => {
  const [begun, finish] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const { server, address } = await start(() => {
    begun.resolve();
    return finish.promise;
  });
  const client = new StandardClient(address);
  closing.push(() => client.close());
  const running = statusOfGet(address);
  await begun.promise;
  const drained = server.drainFiles();
  expect(await statusOfGet(address)).toBe(status.UNAVAILABLE);
  for (const service of ["", "qdfs.v1.Files"]) expect(await client.health(service)).toBe("NOT_SERVING");
  finish.resolve();
  expect(await running).toBe(status.OK);
  await drained;
});

test.if(LONG)("a client is served although its first bytes take 6 s, and the server's reply and pings 20 s", async () => {
  const { address } = await start(({ stream }) => stream.send(Buffer.alloc(1_000_000)));
  const line = createServer(async (client) => {
    const server = connect(parseAddress(address));
    for (const socket of [client, server]) socket.on("error", () => client.destroy());
    await Bun.sleep(6_000);
    client.pipe(server);
    await Bun.sleep(20_000);
    server.pipe(client);
  });
  closing.push(() => line.close());
  await once(line.listen(0, "127.0.0.1"), "listening");
  expect(await statusOfGet(`127.0.0.1:${(line.address() as AddressInfo).port}`)).toBe(status.OK);
});
