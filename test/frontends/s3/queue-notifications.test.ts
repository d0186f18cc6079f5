/** A bucket notifies a queue and a webhook of the same name, through a real gateway and cluster. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { webhookFindings } from "../../../src/core/doctor/webhooks.ts";
import { Lease } from "../../../src/frontends/buckets/lease.ts";
import { webhookRefusals } from "../../../src/frontends/doctor/webhook-refusals.ts";
import { rulesIn } from "../../../src/frontends/s3/gateway/notification-rules.ts";
import { readLease } from "../../../src/frontends/s3/notifications/lease.ts";
import { Notifier } from "../../../src/frontends/s3/notifications/notifier.ts";
import { KINDS } from "../../../src/frontends/s3/notifications/senders/kinds.ts";
import { parseXml } from "../../../src/frontends/s3-protocol/parse-xml.ts";
import { LONG } from "../../support/long.ts";
import { until } from "../../support/patience.ts";
import { FakeQueue } from "./fake-queue.ts";
import { Receiver, webhookAt } from "./receiver.ts";
import { ServedS3 } from "./served.ts";

const queue = new FakeQueue();
let receiver: Receiver;
let s3: ServedS3;

function rulesFor(...targets: readonly string[]): string {
  const events = "<Event>s3:ObjectCreated:*</Event><Event>s3:ObjectRemoved:*</Event>";
  const rules = targets.map((one) => `<QueueConfiguration><Queue>arn:minio:sqs::${one}</Queue>${events}</QueueConfiguration>`);
  return `<NotificationConfiguration>${rules.join("")}</NotificationConfiguration>`;
}

beforeAll(async () => {
  KINDS.push(queue.kind);
  receiver = new Receiver();
  s3 = await ServedS3.start({ targets: [webhookAt("my-app", receiver.url), { name: "my-app", kind: "fake", settings: {} }] });
  await s3.send("PUT", "/photos");
  expect((await s3.send("PUT", "/photos?notification", rulesFor("my-app:webhook", "my-app:fake"))).status).toBe(200);
});

afterAll(async () => {
  await s3[Symbol.asyncDispose]();
  receiver[Symbol.dispose]();
  KINDS.pop();
  expect(queue.open).toBe(0);
});

test("a rule must name the kind that the target has", async () => {
  const { xml } = await s3.send("PUT", "/photos?notification", rulesFor("my-app:kafka"));
  expect(xml?.textOf("Message")).toContain("only arn:minio:sqs::my-app:webhook, arn:minio:sqs::my-app:fake.");
});

test("a queue that is down delays no webhook, and gets its events in order after a restart of the gateway", async () => {
  queue.state = "down";
  await s3.send("PUT", "/photos/a%20b", "1");
  await s3.send("DELETE", "/photos/a%20b");
  await until(() => receiver.told.length === 2 && queue.attempts.length > 0);
  await s3.gateway.drain();
  expect((await readLease(s3.client, "my-app:fake")).places.photos.waitingSinceMs).toBeNumber();
  queue.state = "up";
  s3.gateway = await s3.serve();
  await s3.send("PUT", "/photos/c", "2");
  await until(() => queue.accepted.length === 3 && receiver.told.length >= 3);
  expect(receiver.events).toEqual(["Put a+b", "Delete a+b", "Put c"]);
  const [put, deleted] = queue.accepted.filter(({ key }) => key === "photos/a b");
  expect([put.eventName, deleted.eventName]).toEqual(["s3:ObjectCreated:Put", "s3:ObjectRemoved:Delete"]);
  expect(JSON.parse(put.body)).toMatchObject({ Key: "photos/a b", Records: [{ eventSource: "minio:s3" }] });
  const metrics = await (await fetch(`${s3.gateway.endpoint}/.metrics`)).text();
  expect(metrics.match(/^qdfs_webhook_gaps_total\{.*\} 0$/gm)).toHaveLength(2);
});

test("adding a rule that the bucket already has changes nothing", async () => {
  await s3.send("PUT", "/photos?notification", rulesFor("my-app:webhook", "my-app:fake", "my-app:fake"));
  const { xml } = await s3.send("GET", "/photos?notification");
  expect(xml?.all("QueueConfiguration").map((rule) => rule.textOf("Id"))).toEqual(["rule-1", "rule-2"]);
});

test("the rule of a target that is gone may stay while others change, but no new rule may name that target", () => {
  const parsed = (text: string) => parseXml(text).children;
  const present = rulesIn(parsed(rulesFor("old:redis")), new Set(["old:redis"]));
  const changed = (text: string) => rulesIn(parsed(text), new Set(["new:redis"]), present);
  expect(changed(rulesFor("old:redis", "new:redis"))).toHaveLength(2);
  expect(() => changed(rulesFor("old:redis").replace("Created:*", "Created:Put"))).toThrow("only arn:minio:sqs::new:redis.");
  expect(() => changed(rulesFor("other:redis"))).toThrow("only arn:minio:sqs::new:redis.");
});

test("a notifier follows the first rule of a bucket without waiting for its next round", async () => {
  using told = spyOn(Notifier.prototype, "readRulesOf");
  await s3.send("PUT", "/films");
  await s3.send("PUT", "/films?notification", rulesFor("my-app:fake"));
  expect(told.mock.calls).toEqual([["films"], ["films"]]);
  await s3.send("PUT", "/films/a", "1");
  await until(() => queue.keys.includes("films/a"));
});

test("a gateway that gives up the lease drops its connection first, so no old event can follow those of the next", async () => {
  queue.state = "hanging";
  await s3.send("PUT", "/photos/held", "1");
  await until(() => queue.held === 1);
  const openAtRelease: number[] = [];
  const { release } = Lease.prototype;
  using _ = spyOn(Lease.prototype, "release").mockImplementation(async function (progress) {
    await Bun.sleep(0);
    // The webhook's lease is released, too, but it has nothing waiting.
    if (progress.places?.photos.waitingSinceMs !== undefined) openAtRelease.push(queue.open);
    await release.call(this, progress);
  });
  await s3.gateway.drain();
  queue.state = "up";
  s3.gateway = await s3.serve();
  expect(openAtRelease).toEqual([0]);
  await until(() => queue.keys.includes("photos/held"));
});

test.if(LONG)("the doctor says why a queue refuses an object, and other objects are sent meanwhile", async () => {
  queue.refusedKeys.add("photos/large");
  for (const key of ["large", "small"]) await s3.send("PUT", `/photos/${key}`, "1");
  const findings = async () => webhookFindings({ refusals: await webhookRefusals(s3.client, realRuntime("warn")) });
  await until(async () => (await findings()).length > 0);
  expect(JSON.stringify(await findings())).toMatch(/the queue my-app:fake refuses.*photos\/large: the message is too large/);
  expect(queue.keys).toContain("photos/small");
  queue.refusedKeys.clear();
  await until(() => queue.keys.includes("photos/large"));
});
