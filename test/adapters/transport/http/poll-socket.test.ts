import { afterEach, expect, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../../../src/adapters/runtime/fake-runtime.ts";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { HttpControlDialer } from "../../../../src/adapters/transport/http/control.ts";
import { POLL_SOCKETS_MAX, PollHost } from "../../../../src/adapters/transport/http/poll-host.ts";
import { CALLS_BEFORE_OPENING, POLL_IDLE_MS, POLL_TARGET } from "../../../../src/adapters/transport/http/poll-socket.ts";
import { startHttpServer } from "../../../../src/adapters/transport/http/server.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { CONTROL_CALL_MS } from "../../../../src/core/limits.ts";
import { until } from "../../../support/patience.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { SecureCluster } from "../secure-cluster.ts";

const secure = await SecureCluster.make();
const gate = await secure.gate("sn-1");
const cleanUps: (() => void)[] = [];
afterEach(() => {
  for (const cleanUp of cleanUps.splice(0)) cleanUp();
});

/** A server whose `watch` echoes the position, and a connection to it that uses its poll socket. */
async function polling() {
  const [arrived, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const watch = async ({ after }) => {
    if (after === "wrong") throw new QdfsError("BAD_PATH", "no");
    if (after === "slow") {
      arrived.resolve();
      await released.promise;
    }
    return { position: after };
  };
  const start = (port = 0) => {
    const server = startHttpServer(realRuntime("quiet"), {
      host: "127.0.0.1",
      port,
      gate,
      control: { watch },
      metrics: () => "",
    });
    cleanUps.push(server.stop);
    return server;
  };
  const [server, runtime, credentials] = [start(), new FakeRuntime(), secure.admit()];
  const connection = new HttpControlDialer(runtime, credentials).connect(server.address);
  const received = spyOn(PollHost.prototype, "received");
  cleanUps.push(connection.close, () => received.mockRestore());
  const echo = async (after: string) => (await connection.watch({ prefix: "/", after })).position;
  const untilPolled = async () => {
    received.mockClear();
    await until(async () => (await echo("again")) === "again" && received.mock.calls.length > 0);
  };
  await untilPolled();
  return {
    server,
    start,
    runtime,
    credentials,
    echo,
    received,
    untilPolled,
    arrived: arrived.promise,
    release: released.resolve,
  };
}

test("a repeated call takes a few bytes, and errors and large requests in between do no harm", async () => {
  const { echo, received } = await polling();
  const [text, large] = ["x".repeat(2_000), "y".repeat(100_000)];
  expect(await codeFrom(echo("wrong"))).toBe("BAD_PATH");
  for (const after of [`${text}1`, large, `${text}2`]) expect(await echo(after)).toBe(after);
  expect(received.mock.lastCall[1].length).toBeLessThan(20);
});

test("a call does not wait behind a slow one, and a late answer is not given to the next call", async () => {
  const { echo, arrived, release, runtime, untilPolled } = await polling();
  const slow = codeFrom(echo("slow"));
  await arrived;
  expect(await echo("quick")).toBe("quick");
  runtime.advance(CONTROL_CALL_MS);
  expect(await slow).toBe("CLUSTER_UNREACHABLE");
  release();
  expect(await echo("next")).toBe("next");
  await untilPolled();
});

test("an unused socket is closed, and opened again when it is needed", async () => {
  const { runtime, echo, received, untilPolled } = await polling();
  runtime.advance(POLL_IDLE_MS);
  received.mockClear();
  expect([await echo("later"), received.mock.calls.length]).toEqual(["later", 0]);
  await untilPolled();
});

test("a restarted server gets whole messages, also of the call that was interrupted", async () => {
  const { server, start, echo, arrived, release, untilPolled } = await polling();
  const slow = echo("slow");
  await arrived;
  server.stop();
  start(Number(server.address.split(":")[1]));
  release();
  expect(await slow).toBe("slow");
  await untilPolled();
});

test.each([undefined, { role: "newcomer", name: "anna", prefixes: [] }])(
  "the next call obeys the new grant %j",
  async (grant) => {
    const { credentials, echo } = await polling();
    secure.change(credentials, grant);
    expect(await codeFrom(echo("again"))).toBe("ACCESS_DENIED");
  },
);

test("a server that drains answers the call in progress, and no more", async () => {
  const { server, echo, arrived, release } = await polling();
  const slow = echo("slow");
  await arrived;
  const drained = server.drain();
  release();
  expect(await slow).toBe("slow");
  await drained;
  expect(await codeFrom(echo("again"))).toBe("CLUSTER_UNREACHABLE");
});

test("a server that refuses the socket is called over HTTP, and is not asked for a socket all the time", async () => {
  let refusals = 0;
  const fetch = ({ url }: Request) => {
    if (url.includes(POLL_TARGET)) refusals += 1;
    return new Response("", { status: url.includes("/Watch") ? 200 : 404 });
  };
  using refusing = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  const connection = new HttpControlDialer(realRuntime("quiet")).connect(`127.0.0.1:${refusing.port}`);
  cleanUps.push(connection.close);
  for (let call = 0; call < 10 * CALLS_BEFORE_OPENING; call += 1) await connection.watch({ prefix: "/", after: "" });
  await until(() => refusals > 0);
  expect(refusals).toBe(1);
});

test("the server limits its sockets, and closes one that breaks the rules", () => {
  const host = new PollHost();
  const closes = (messages: readonly (string | Buffer)[], unreadBytes = 0): boolean => {
    let isClosed = false;
    const close = () => {
      isClosed = true;
    };
    const socket = { send: () => 1, close, getBufferedAmount: () => unreadBytes };
    host.begin(socket, () => new Promise(() => {}));
    for (const message of messages) void host.received(socket, message);
    return isClosed;
  };
  const call = Buffer.of(0);
  for (const bad of ["text", Buffer.of(), Buffer.of(99), Buffer.of(0, 1), Buffer.alloc(120_001)])
    expect(closes([bad])).toBe(true);
  expect([closes([call]), closes([call, call]), closes([call], 1), host.hasRoom]).toEqual([false, true, true, true]);
  for (let count = 0; count < POLL_SOCKETS_MAX; count += 1) closes([]);
  expect(host.hasRoom).toBe(false);
});
