import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../../src/adapters/runtime/fake-runtime.ts";
import { HttpListener } from "../../../../src/adapters/transport/http/listener.ts";

const hostname = "127.0.0.1";

/** Each listener answers with its number. No timer fires, as in a process that is too busy for them. */
function listen(onRequest = async () => {}) {
  let count = 0;
  const listener = new HttpListener(new FakeRuntime(1), 0, true, (port, reusePort) => {
    const number = String(count++);
    return Bun.serve({ hostname, port, reusePort, fetch: () => onRequest().then(() => new Response(number)) });
  });
  const ask = async () => await (await fetch(`http://${hostname}:${listener.port}`, { keepalive: false })).text();
  return { listener, ask, [Symbol.asyncDispose]: () => listener.stop(true) };
}

test("from the moment of a change, the new listener gets every connection", async () => {
  await using served = listen();
  expect(await served.ask()).toBe("1");
  served.listener.change();
  expect(new Set(await Promise.all(Array.from({ length: 40 }, served.ask)))).toEqual(new Set(["2"]));
});

test("a request that causes the change is answered", async () => {
  await using served = listen(async () => {
    served.listener.change();
    await new Promise(setImmediate);
  });
  expect([await served.ask(), await served.ask()]).toEqual(["1", "2"]);
});
