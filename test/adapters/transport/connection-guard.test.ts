/** What the guard of an HTTP port knows of connections. */
import { expect, spyOn, test } from "bun:test";
import { once } from "node:events";
import { createServer } from "node:http";
import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { ConnectionGuard } from "../../../src/adapters/transport/connection-guard.ts";
import * as descriptors from "../../../src/adapters/transport/descriptors.ts";
import { acceptedAt } from "../../../src/adapters/transport/descriptors.ts";
import { REST_AFTER_MS, Rest } from "../../../src/core/base/concurrency/rest.ts";

const HAS_IPV6 = Object.values(networkInterfaces()).some((all) => all.some(({ address }) => address === "::1"));
const ROUTES = [
  { own: "127.0.0.1", host: "127.0.0.1" },
  ...(HAS_IPV6 ? ["127.0.0.1", "::1"] : []).map((host) => ({ own: "::", host })),
];

test.if(process.platform === "linux").each(ROUTES)(
  "a connection from $host to a port on $own is found under the address that both HTTP servers see, and can be ended",
  async ({ own, host }) => {
    using ofBun = Bun.serve({ hostname: own, port: 0, fetch: (request, self) => Response.json(self.requestIP(request)) });
    await using ofNode = createServer(({ socket }, response) =>
      response.end(JSON.stringify({ address: socket.remoteAddress, port: socket.remotePort })),
    );
    await once(ofNode.listen(0, own), "listening");
    for (const ownPort of [ofBun.port, ofNode.address().port]) {
      const socket = connect({ host, port: ownPort });
      socket.write("GET / HTTP/1.1\r\nhost: a\r\n\r\n");
      const answer = String(await once(socket, "data"));
      const { address, port } = JSON.parse(answer.slice(answer.indexOf("{")));
      const accepted = acceptedAt(ownPort, 1024);
      expect(accepted).toMatchObject([{ address, port }]);
      accepted[0].end();
      await once(socket, "close");
    }
  },
);

test.if(process.platform === "linux")("when descriptors are scarce, only unauthenticated connections are closed", async () => {
  using server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response() });
  const sockets = Array.from({ length: 9 }, () => connect({ host: "127.0.0.1", port: server.port }).on("error", () => {}));
  const answers = () =>
    Promise.all(
      sockets.map((socket) => {
        socket.write("GET / HTTP/1.1\r\nhost: a\r\n\r\n");
        return Promise.race([once(socket, "data").then(() => true), once(socket, "close").then(() => false)]).catch(() => false);
      }),
    );
  await answers();
  const runtime = new FakeRuntime();
  const guard = new ConnectionGuard(runtime, server.port, { limit: 4 });
  for (const { localPort } of sockets.slice(0, 3))
    for (const address of ["127.0.0.1", "127.0.0.2"]) guard.proved(address, localPort);
  for (const { localPort } of sockets.slice(3, 6)) guard.spare("127.0.0.1", localPort);
  for (const { localPort } of sockets.slice(6)) guard.spare("127.0.0.1", localPort)();
  runtime.advance(5_000);
  const open = await answers();
  expect(open.slice(0, 6)).not.toContain(false);
  expect(open.slice(6)).toContain(false);
});

test.each([
  { isPrivate: false, limit: 65_536, used: 30, checks: 40 },
  { isPrivate: true, limit: 65_536, used: 30, checks: 10 },
  { isPrivate: true, limit: 65_536, used: 600, checks: 40 },
  { isPrivate: true, limit: 4_096, used: 30, checks: 40 },
])("the checks of a resting process in ten seconds: %j", ({ used, checks, ...options }) => {
  const { fake, rest, runtime } = restingRuntime();
  using _used = spyOn(descriptors, "lowestFreeDescriptor").mockReturnValue(used);
  const timers = spyOn(fake.timers, "after");
  new ConnectionGuard(runtime, 0, options);
  fake.advance(10_000);
  expect([timers.mock.calls.length - 1, rest.isResting]).toEqual([checks, true]);
});

test.if(process.platform === "linux")("scarce descriptors end a rest", () => {
  const { fake, rest, runtime } = restingRuntime();
  new ConnectionGuard(runtime, 0, { limit: 4 });
  fake.advance(250);
  expect(rest.isResting).toBe(false);
});

function restingRuntime() {
  const fake = new FakeRuntime();
  const { clock, timers, random, log } = fake;
  const rest = new Rest({ clock, timers, log });
  fake.advance(REST_AFTER_MS);
  rest.begin();
  return { fake, rest, runtime: { clock, timers, random, log, rest } };
}
