import { expect, test } from "bun:test";
import { sumExpositions } from "../../../src/core/base/metrics/exposition.ts";
import { BucketTraffic } from "../../../src/frontends/s3/bucket-traffic.ts";
import { newRecord } from "../../../src/frontends/s3/log/request-record.ts";
import { ServedS3 } from "./served.ts";

const scrape = async ({ gateway }: ServedS3, headers = {}): Promise<string> =>
  await (await fetch(`${gateway.endpoint}/.metrics`, { headers })).text();
const samples = (text: string, name: string): string[] =>
  text.split("\n").flatMap((line) => (line.startsWith(`${name}{`) ? line.slice(name.length) : []));

test("each operation has its requests, errors, bytes and latency, and each bucket its requests and bytes", async () => {
  await using s3 = await ServedS3.start({ metricsAccess: { token: "right" } });
  await s3.send("PUT", "/payroll");
  await s3.send("PUT", "/payroll/small", "12345");
  await s3.send("PUT", "/payroll/large", "x".repeat(300_000));
  const { headers } = await s3.send("GET", "/payroll/small");
  expect((await s3.send("GET", "/payroll/small", undefined, { "if-none-match": headers.get("etag") })).status).toBe(304);
  await s3.send("GET", "/payroll/large");
  await s3.send("HEAD", "/payroll/missing");
  await fetch(`${s3.gateway.endpoint}/payroll/small`, { method: "HEAD" });

  const text = await scrape(s3, { authorization: "Bearer right" });
  const counts = Object.entries({ CreateBucket: 1, PutObject: 2, GetObject: 3, HeadObject: 2 });
  for (const name of ["qdfs_s3_requests_total", "qdfs_s3_operation_duration_seconds_count"])
    expect(samples(text, name)).toEqual(counts.map(([operation, count]) => `{operation="${operation}"} ${count}`));
  expect(samples(text, "qdfs_s3_errors_total")).toEqual([
    '{operation="HeadObject",status="404",code="NoSuchKey"} 1',
    '{operation="HeadObject",status="403",code="AccessDenied"} 1',
  ]);
  expect(samples(text, "qdfs_s3_received_bytes_total")).toContain('{operation="PutObject"} 300005');
  expect(samples(text, "qdfs_s3_sent_bytes_total")).toContain('{operation="GetObject"} 300005');
  expect(samples(text, "qdfs_bucket_requests_total")).toEqual(['{bucket="payroll"} 7']);
  for (const way of ["received", "sent"])
    expect(samples(text, `qdfs_bucket_${way}_bytes_total`)).toEqual(['{bucket="payroll"} 300005']);
  expect(await scrape(s3)).not.toContain("payroll");
});

test("no request makes a series of a name that the client has invented", async () => {
  await using s3 = await ServedS3.start({ metricsAccess: { isPublic: true }, corsOrigins: ["*"] });
  const { endpoint } = s3.gateway;
  const settings = "location logging accelerate requestPayment website acl policy policyStatus versioning uploads versions cors";
  const more = "lifecycle tagging encryption replication notification publicAccessBlock ownershipControls object-lock";
  for (const query of ["", ...`${settings} ${more}`.split(" ")]) await s3.send("GET", `/invented?${query}`);
  for (const query of ["", "policy", "cors", "lifecycle", "tagging"]) await s3.send("DELETE", `/invented?${query}`);
  for (const method of ["GET", "HEAD", "PUT", "DELETE"]) {
    for (const query of ["", "tagging", "uploadId=1"]) await s3.send(method, `/invented/key?${query}`);
    await fetch(`${endpoint}/invented/key`, { method });
  }
  const batch = "<Delete><Object><Key>a</Key></Object></Delete>";
  await s3.send("POST", "/invented?delete", batch, { "content-md5": Bun.MD5.hash(batch, "base64") });
  const preflight = { origin: "https://app.example.com", "access-control-request-method": "GET" };
  expect((await fetch(`${endpoint}/invented/key`, { method: "OPTIONS", headers: preflight })).ok).toBe(true);
  await s3.send("GET", "/minio/admin/v3/invented?bucket=invented");
  await s3.send("POST", "/", "Action=invented");
  const text = await scrape(s3);
  expect(text).not.toContain("invented");
  for (const operation of ["Admin", "STS"]) expect(text).toContain(`qdfs_s3_requests_total{operation="${operation}"} 1\n`);
});

const served = (bucket: string) => ({ ...newRecord("s3", "GET", ""), bucket, status: 200 });
const HOUR_MS = 3_600_000;

test("the gateways of a port share one bound, and an idle bucket makes room only when that is reached", () => {
  const [first, further] = [new BucketTraffic(2), new BucketTraffic(2)];
  const requests = (nowMs: number) => samples(first.metrics(nowMs), "qdfs_bucket_requests_total");
  first.count(served("idle"), 0);
  first.count({ ...served("denied"), objects: [{ error: "AccessDenied" }] }, 0);
  expect(requests(2 * HOUR_MS)).toEqual(['{bucket="idle"} 1']);
  first.count(served("idle"), 2 * HOUR_MS);
  for (const bucket of ["busy", "late", "later"]) further.count(served(bucket), 0);
  for (const _ of [1, 2]) first.merge(further.take(), 2 * HOUR_MS);
  expect(requests(2 * HOUR_MS)).toEqual(['{bucket="idle"} 2', '{bucket="busy"} 1', '{bucket="*"} 2']);
  first.count(served("busy"), 3 * HOUR_MS);
  expect(requests(3 * HOUR_MS)).toEqual(['{bucket="busy"} 2']);
  first.count(served("late"), 3 * HOUR_MS);
  expect(requests(3 * HOUR_MS)).toEqual(['{bucket="busy"} 2', '{bucket="late"} 1']);
});

test("any directory's name stays one label", () => {
  const traffic = new BucketTraffic();
  traffic.count(served('a"\\\nb 1\u2028c'), 0);
  const text = sumExpositions([traffic.metrics(0)]);
  expect(samples(text, "qdfs_bucket_requests_total")).toEqual(['{bucket="a\\"\\\\\\nb 1\u2028c"} 1']);
});
