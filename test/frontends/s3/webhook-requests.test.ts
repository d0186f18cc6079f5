/** One webhook and a receiver that redirects, is slow, or answers in an odd way. */
import { expect, spyOn, test } from "bun:test";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { webhookTimeoutMs } from "../../../src/cli/flags/target-flags.ts";
import { minioTargetsOf } from "../../../src/cli/serve/minio-targets.ts";
import { Target } from "../../../src/frontends/s3/notifications/target.ts";
import { until } from "../../support/patience.ts";

/** Without `answer`, the requests wait in `held`. */
async function receiver(answer?: (request: IncomingMessage, response: ServerResponse) => unknown) {
  const [seen, held] = [[] as string[], [] as ServerResponse[]];
  const server = createServer(async (request, response) => {
    seen.push(`${request.method} ${request.url} ${request.headers.authorization} ${(await request.toArray()).join("")}`);
    if (answer === undefined) held.push(response);
    else answer(request, response);
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const close = () => {
    server.closeAllConnections();
    server.close();
  };
  return { url: `http://127.0.0.1:${server.address().port}`, seen, held, [Symbol.dispose]: close };
}

function webhookAt(url: string, timeoutMs?: number) {
  const runtime = new FakeRuntime();
  const webhook = new Target(
    { name: "index", kind: "webhook", settings: { url, authorization: "Bearer t" }, timeoutMs },
    runtime,
  );
  return {
    runtime,
    webhook,
    notify: () =>
      webhook.notify({ body: "event" }).then(
        (refusal) => refusal?.status,
        ({ message }) => message,
      ),
  };
}

test.each([307, 308])("a %d within the origin is followed with the body and the token", async (status) => {
  using site = await receiver(({ url }, response) =>
    response.writeHead(url === "/a" ? status : 200, { location: "a/" }).end("x"),
  );
  expect(await webhookAt(`${site.url}/a`).notify()).toBeUndefined();
  expect(site.seen).toEqual(["POST /a Bearer t event", "POST /a/ Bearer t event"]);
});

test("other redirects, redirects to another origin, and endless ones are refusals", async () => {
  using other = await receiver((_, response) => response.end());
  for (const [status, location, requests] of [
    [301, "/b", 1],
    [302, "/b", 1],
    [303, "/b", 1],
    [307, other.url, 1],
    [307, other.url.replace("http:", ""), 1],
    [307, "http://[", 1],
    [307, undefined, 1],
    [308, "/a", 6],
  ]) {
    using site = await receiver((_, response) => response.writeHead(status, location && { location }).end());
    expect([await webhookAt(`${site.url}/a`).notify(), site.seen.length]).toEqual([status, requests]);
  }
  expect(other.seen).toEqual([]);
});

test.each([
  [undefined, 60_000],
  [600_000, 600_000],
])("with the setting %p, a receiver has %d ms", async (setting, limitMs) => {
  using site = await receiver();
  const { runtime, notify } = webhookAt(site.url, setting);
  const first = notify();
  await until(() => site.held.length === 1);
  await runtime.advance(limitMs - 1);
  site.held[0].end();
  expect(await first).toBeUndefined();
  const second = notify();
  await until(() => site.held.length === 2);
  await runtime.advance(limitMs);
  expect(await second).toContain(`within ${limitMs / 1000} s; if it needs longer, raise QDFS_WEBHOOK_TIMEOUT`);
});

test("the status 200 counts, even if the body after it is cut off", async () => {
  using site = await receiver((_, response) =>
    response.writeHead(200, { "content-length": 100 }).write("ok", () => setTimeout(() => response.destroy(), 20)),
  );
  expect(await webhookAt(site.url).notify()).toBeUndefined();
});

test("an error does not show the path of the URL, which is often a secret", async () => {
  using site = await receiver(({ socket }) => socket.end("this is not HTTP\r\n\r\n"));
  const error = await webhookAt(`${site.url}/hidden?token=hidden`).notify();
  expect(error).toContain("is unavailable");
  expect(error).not.toContain("hidden");
});

test("a disconnect ends the requests that are under way, and later ones are sent", async () => {
  using site = await receiver();
  const { webhook, notify } = webhookAt(site.url);
  using fetched = spyOn(globalThis, "fetch");
  const old = notify();
  await until(() => site.held.length === 1);
  webhook.disconnect();
  expect(await old).toContain("is unavailable");
  expect(fetched.mock.calls[0][1].signal.aborted).toBe(true);
  await until(() => site.held[0].destroyed);
  const later = notify();
  await until(() => site.held.length === 2);
  site.held[1].end();
  expect(await later).toBeUndefined();
});

test("after timeouts, a receiver gets one notification at a time, and more again when it is quick", async () => {
  using site = await receiver();
  const { runtime, notify } = webhookAt(site.url);
  const first = Array.from({ length: 16 }, notify);
  await until(() => site.held.length === 16);
  await runtime.advance(60_000);
  await Promise.all(first);
  site.held.length = 0;
  const later = Array.from({ length: 4 }, notify);
  await until(() => site.held.length >= 1);
  await runtime.advance(20_000);
  site.held[0].end();
  await until(() => site.held.length >= 2);
  expect(site.held).toHaveLength(2);
  site.held[1].end();
  await until(() => site.held.length === 4);
  for (const response of site.held.slice(2)) response.end();
  expect(await Promise.all(later)).toEqual([undefined, undefined, undefined, undefined]);
});

test("many slow webhooks do not delay another one", async () => {
  using slow = await receiver();
  using quick = await receiver((_, response) => response.end());
  const waiting = Array.from({ length: 20 }, () => Array.from({ length: 16 }, webhookAt(slow.url).notify)).flat();
  await until(() => slow.held.length >= 128);
  expect(await webhookAt(quick.url).notify()).toBeUndefined();
  slow[Symbol.dispose]();
  await Promise.all(waiting);
});

test("QDFS_WEBHOOK_TIMEOUT is a duration, and also applies to MinIO's webhooks", () => {
  const parse = (QDFS_WEBHOOK_TIMEOUT) => webhookTimeoutMs({ QDFS_WEBHOOK_TIMEOUT });
  expect(["", "90", " 10m "].map(parse)).toEqual([undefined, 90_000, 600_000]);
  for (const bad of ["0", "soon", "30d"]) expect(() => parse(bad)).toThrow("QDFS_WEBHOOK_TIMEOUT");
  const env = { MINIO_NOTIFY_WEBHOOK_ENABLE: "on", MINIO_NOTIFY_WEBHOOK_ENDPOINT: "http://a", QDFS_WEBHOOK_TIMEOUT: "2m" };
  expect(minioTargetsOf(env).targets).toMatchObject([{ timeoutMs: 120_000 }]);
});
