/** Links between real sockets: an echo server behind a proxy that can be given rules. */
import { afterEach, expect, test } from "bun:test";
import { createServer, connect as dial, type Socket } from "node:net";
import { parseAddress } from "../../../src/core/base/units.ts";
import { holderOf } from "../../../src/verify/chaos/processes/callers.ts";
import { ProxyNetwork } from "../../../src/verify/chaos/processes/proxy-network.ts";
import { until } from "../../support/patience.ts";

const ends: (() => void)[] = [];
afterEach(() => {
  for (const end of ends.splice(0)) end();
});

interface Caller {
  readonly heard: () => string;
  readonly closed: () => boolean;
  readonly socket: Socket;
}

async function scene() {
  const echo = createServer((socket) => socket.on("error", () => undefined).pipe(socket));
  await new Promise<void>((resolve) => echo.listen(0, "127.0.0.1", resolve));
  const at = echo.address();
  let target: string | undefined = `127.0.0.1:${typeof at === "object" ? at?.port : 0}`;
  const links = new ProxyNetwork(() => undefined);
  ends.push(
    () => links.close(),
    () => echo.close(),
  );
  const address = await links.open({ server: "dn-1", target: () => target });
  const call = (): Caller => {
    const socket = dial(parseAddress(address));
    let [heard, closed] = ["", false];
    socket.on("data", (bytes) => {
      heard += bytes.toString();
    });
    socket.on("error", () => undefined);
    socket.on("close", () => {
      closed = true;
    });
    ends.push(() => socket.destroy());
    return { heard: () => heard, closed: () => closed, socket };
  };
  const stopListening = () => {
    target = undefined;
  };
  return { links, call, stopListening };
}

const toServer = (from: string, to: string) => from === "client" && to === "dn-1";
const toClient = (from: string, to: string) => from === "dn-1" && to === "client";
const any = () => true;

test("bytes pass in both directions, and so does the end of the stream", async () => {
  const { call } = await scene();
  const { socket, heard, closed } = call();
  socket.write("hello");
  await until(() => heard() === "hello");
  socket.end();
  await until(closed);
});

for (const [direction, meets] of [
  ["to the server", toServer],
  ["to the client", toClient],
] as const) {
  test(`a cut ${direction} holds bytes back, and they arrive in order when it is over`, async () => {
    const { links, call } = await scene();
    const { socket, heard } = call();
    socket.write("1");
    await until(() => heard() === "1");
    const over = links.cut(meets);
    socket.write("2");
    await Bun.sleep(50);
    socket.write("3");
    await Bun.sleep(100);
    expect(heard()).toBe("1");
    over();
    await until(() => heard() === "123");
  });
}

test("a connection that begins while a link is cut is established when the link is back", async () => {
  const { links, call } = await scene();
  const over = links.cut(toClient);
  const { socket, heard } = call();
  socket.write("late");
  await Bun.sleep(100);
  expect(heard()).toBe("");
  over();
  await until(() => heard() === "late");
});

test("a delay makes bytes late, but loses none", async () => {
  const { links, call } = await scene();
  const { socket, heard } = call();
  const over = links.delay(any, 60);
  const beganMs = performance.now();
  for (let index = 0; index < 10; index++) socket.write(String(index));
  await until(() => heard() === "0123456789");
  expect(performance.now() - beganMs).toBeGreaterThan(110);
  over();
});

test("a reset breaks existing connections, and new ones are served", async () => {
  const { links, call } = await scene();
  const first = call();
  first.socket.write("x");
  await until(() => first.heard() === "x");
  links.reset(any);
  await until(first.closed);
  const second = call();
  second.socket.write("y");
  await until(() => second.heard() === "y");
});

test("a connection to a port without a server breaks", async () => {
  const { call, stopListening } = await scene();
  stopListening();
  await until(call().closed);
});

test("if much data is held back, it is not all read into memory, and all of it arrives", async () => {
  const { links, call } = await scene();
  const { socket, heard } = call();
  socket.write("a");
  await until(() => heard() === "a");
  const over = links.cut(toServer);
  const sent = "b".repeat(20 * 2 ** 20);
  socket.write(sent);
  await Bun.sleep(200); // time for data that the proxy must not read
  expect(socket.writableLength).toBeGreaterThan(0);
  over();
  await until(() => heard().length === sent.length + 1);
});

test.skipIf(process.platform !== "linux")("the owner of a connection can be identified", async () => {
  const { call } = await scene();
  const { socket, heard } = call();
  socket.write("z");
  await until(() => heard() === "z");
  expect(holderOf([1, process.pid], socket.localPort ?? 0, socket.remotePort ?? 0)).toBe(process.pid);
  expect(holderOf([1], socket.localPort ?? 0, socket.remotePort ?? 0)).toBeUndefined();
});
