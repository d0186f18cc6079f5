/** What a gateway logs, and how often. Time is virtual. */

import { beforeEach, expect, spyOn, test } from "bun:test";
import type { Client } from "../../../src/client/client.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { arnOf } from "../../../src/core/bucket-settings/notification-rules.ts";
import { defaultSettings } from "../../../src/core/bucket-settings/settings.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { AccessKeys } from "../../../src/frontends/iam/access-keys.ts";
import { Gateway } from "../../../src/frontends/s3/gateway/gateway.ts";
import { TargetFormats } from "../../../src/frontends/s3/notifications/formats.ts";
import { Notifier } from "../../../src/frontends/s3/notifications/notifier.ts";
import { Target } from "../../../src/frontends/s3/notifications/target.ts";
import { S3Error } from "../../../src/frontends/s3-protocol/s3-error.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";
import { webhookAt } from "./receiver.ts";

let cluster: MemoryCluster;
let client: Client;

beforeEach(async () => {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, partitions: 4 });
  client = await cluster.client();
});

/** A gateway that fails as it is told to. */
function failingGateway(): (error: Error) => Promise<void> {
  const { runtime } = cluster;
  const keys = new AccessKeys(async () => new Map(), new Map(), runtime.clock);
  const gateway = new Gateway({ client, runtime, keys, region: "", targets: new Set() });
  return async (error) => {
    spyOn(keys, "refresh").mockRejectedValueOnce(error);
    await gateway.answer({
      method: "GET",
      target: "/",
      address: "127.0.0.1",
      rawHeaders: ["host", "a"],
      body: (async function* () {})(),
    });
  };
}

test("what a client does wrong is not in the log", async () => {
  await failingGateway()(new S3Error("NoSuchKey", "no"));
  expect(cluster.runtime.lines).toEqual([]);
});

test("the first 501 of each kind is logged without secrets, and a flood of kinds pauses the log for an hour", async () => {
  const { runtime } = cluster;
  const keys = new AccessKeys(async () => new Map(), new Map(), runtime.clock);
  const gateway = new Gateway({ client, runtime, keys, region: "", targets: new Set() });
  const put = async (header) => {
    const rawHeaders = ["host", "a", "user-agent", "sdk/1.2", header, "SECRET"];
    const request = { method: "PUT", target: "/photos/a?token=SECRET", address: "127.0.0.1", rawHeaders };
    expect((await cluster.until(gateway.answer({ ...request, body: (async function* () {})() }))).status).toBe(501);
  };
  const lines = () => runtime.lines.filter((line) => line.includes("a request got 501"));
  for (let count = 0; count < 3; count += 1) await put("x-amz-rename-source");
  expect(lines()).toEqual([expect.stringMatching(/PutObject.*x-amz-rename-source.*sdk\/1\.2/)]);
  for (let count = 0; count < 150; count += 1) await put(`x-amz-invented-${count}`);
  expect(lines()).toHaveLength(100);
  spyOn(runtime.clock, "monotonicMs").mockReturnValue(runtime.clock.monotonicMs() + 3_600_000);
  await put("x-amz-write-offset-bytes");
  expect(lines()).toHaveLength(101);
  expect(lines().join()).not.toContain("SECRET");
});

test.each(["%3D", "%253D"])("a signed URL whose equals signs have become %s is logged without its values", async (equals) => {
  const { runtime } = cluster;
  const keys = new AccessKeys(async () => new Map(), new Map(), runtime.clock);
  const gateway = new Gateway({ client, runtime, keys, region: "", targets: new Set() });
  const target = `/photos/a?AWSAccessKeyId${equals}KEY%26Signature${equals}SECRET`;
  const request = { method: "PUT", target, address: "127.0.0.1", rawHeaders: ["host", "a"] };
  await cluster.until(gateway.answer({ ...request, body: (async function* () {})() }));
  expect(runtime.lines.join()).toContain("the parameter AWSAccessKeyId");
  expect(runtime.lines.join()).not.toContain("SECRET");
});

test("after many failures, a line says how many were left out, although a bug was logged in between", async () => {
  const { runtime } = cluster;
  const fail = failingGateway();
  const outage = new QdfsError("QUORUM_UNAVAILABLE", "too few");
  for (let count = 0; count < 12; count += 1) await fail(outage);
  expect(runtime.lines.filter((line) => line.includes("a request failed"))).toHaveLength(10);
  runtime.advance(1_000);
  await fail(new TypeError("not a function"));
  expect(runtime.lines.at(-1)).toContain("a request failed because of a bug");
  await fail(outage);
  expect(runtime.lines.at(-1)).toEndWith('why="too few" omitted=2');
});

test("if too many buckets want to notify a webhook, there is one line, and not one for each", async () => {
  const { runtime } = cluster;
  await cluster.until(Promise.all(Array.from({ length: 405 }, (_, at) => client.put(`/bucket-${at}/a`, Buffer.of(1)))));
  const buckets = new Buckets(client, runtime);
  const rule = { id: "all", arn: arnOf("index"), events: [], prefix: "", suffix: "", since: "" };
  spyOn(buckets, "settings").mockResolvedValue({ ...defaultSettings(0), notifications: [rule] });
  spyOn(client, "watch").mockReturnValue((async function* () {})());
  const target = new Target(webhookAt("index", "http://127.0.0.1:1"), runtime);
  new Notifier({ client, buckets, runtime, formats: new TargetFormats(client, [], { region: "" }), target });
  const lines = () => runtime.lines.filter((line) => line.includes("a target can be notified of at most 400 buckets"));
  runtime.advanceUntil(() => lines().length > 0, 120_000);
  runtime.advance(10_000);
  expect(lines()).toHaveLength(1);
});
