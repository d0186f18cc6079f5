/** A process ends DRAIN_MS after the signal. Whatever else delays its gateway, the audit entries must be dealt with by then. */
import { expect, test } from "bun:test";
import { connect } from "node:net";
import { DRAIN_MS } from "../../../../src/core/limits.ts";
import { AUDIT_WEBHOOK_DEFAULTS } from "../../../../src/frontends/s3/log/audit-webhook/options.ts";
import { LONG } from "../../../support/long.ts";
import { until } from "../../../support/patience.ts";
import { webhookAt } from "../receiver.ts";
import { ServedS3 } from "../served.ts";
import { startCollector } from "./collector.ts";

async function stopAndRestart(s3: ServedS3): Promise<number> {
  const beganMs = performance.now();
  await s3.gateway.drain();
  const tookMs = performance.now() - beganMs;
  s3.gateway = await s3.serve();
  return tookMs;
}

test.if(LONG)("an upload that never ends leaves time for the waiting entries, and gets one itself", async () => {
  await using collector = startCollector();
  const webhook = { ...AUDIT_WEBHOOK_DEFAULTS, name: "a", url: collector.url, retryMs: 600_000 };
  await using s3 = await ServedS3.start({ auditWebhooks: [webhook] });
  await s3.send("PUT", "/photos");
  const { host, port, pathname, search } = new URL(s3.as(s3.gateway).presign("PUT", "/photos/endless"));
  const socket = connect(Number(port), "127.0.0.1").on("error", () => {});
  socket.write(`PUT ${pathname}${search} HTTP/1.1\r\nHost: ${host}\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n`);
  await new Promise((resolve) => socket.once("data", resolve));
  const tookMs = await stopAndRestart(s3);
  socket.destroy();
  expect(collector.entries().map(({ api }) => api.name)).toEqual(["PutBucket", "PutObject"]);
  expect(tookMs).toBeLessThan(DRAIN_MS);
});

test.if(LONG)("a target that never answers the event of a read does not use up the time", async () => {
  let held = 0;
  const hold = (): Promise<Response> => new Promise(() => void held++);
  const silent = Bun.serve({ hostname: "127.0.0.1", port: 0, idleTimeout: 0, fetch: hold });
  await using s3 = await ServedS3.start({ targets: [webhookAt("silent", silent.url.href)] });
  const rule = "<Queue>arn:minio:sqs::silent:webhook</Queue><Event>s3:ObjectAccessed:*</Event>";
  const rules = `<NotificationConfiguration><QueueConfiguration>${rule}</QueueConfiguration></NotificationConfiguration>`;
  await s3.send("PUT", "/photos");
  await s3.send("PUT", "/photos/a", "1");
  await s3.send("PUT", "/photos?notification", rules);
  await s3.send("GET", "/photos/a");
  await until(() => held === 1);
  const tookMs = await stopAndRestart(s3);
  void silent.stop(true);
  expect(tookMs).toBeLessThan(DRAIN_MS);
});
