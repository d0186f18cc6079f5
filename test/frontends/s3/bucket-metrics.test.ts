import { expect, spyOn, test } from "bun:test";
import { createHmac } from "node:crypto";
import { BucketMetrics } from "../../../src/frontends/s3/bucket-metrics.ts";
import { until } from "../../support/patience.ts";
import { openSite } from "./mirror/site.ts";
import { ServedS3 } from "./served.ts";

test("MinIO's URLs have the usage of buckets under MinIO's names, and need the token", async () => {
  await using s3 = await ServedS3.start({ metricsAccess: { token: "right" } });
  const get = (path, token) => fetch(`${s3.gateway.endpoint}/minio/${path}`, { headers: { authorization: `Bearer ${token}` } });
  await s3.send("PUT", "/photos");
  await s3.send("PUT", "/photos?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
  for (const key of "aab") await s3.send("PUT", `/photos/${key}`, "12345");
  await s3.send("DELETE", "/photos/b");
  // A scrape does not wait long for the first count.
  while (!(await (await get("v2/metrics/bucket", "right")).text()).includes("# TYPE")) await Bun.sleep(50);
  for (const [path, sample] of [
    ["v2/metrics/cluster", 'qdfs_bucket_used_bytes{server="gateway",bucket="photos"} 15'],
    ["v2/metrics/bucket", 'minio_bucket_usage_total_bytes{bucket="photos"} 15'],
    ["v2/metrics/bucket", 'minio_bucket_usage_object_total{bucket="photos"} 1'],
    ["metrics/v3", 'minio_cluster_usage_buckets_total_bytes{bucket="photos"} 15'],
    ["metrics/v3/cluster/usage/buckets", 'minio_cluster_usage_buckets_objects_count{bucket="photos"} 1'],
  ]) {
    expect((await (await get(path, "right")).text()).split("\n")).toContain(sample);
    expect((await get(path, "wrong")).status).toBe(403);
  }
});

test("a bucket keeps its number in /.metrics when another bucket comes before it", async () => {
  await using s3 = await ServedS3.start();
  const numbers = async () => new Set((await (await fetch(`${s3.gateway.endpoint}/.metrics`)).text()).match(/bucket="#\d+"/g));
  const labelOf = (name: string) =>
    `bucket="#${createHmac("sha256", s3.client.map.clusterId).update(name).digest().readUIntBE(0, 5)}"`;
  for (const name of ["payroll", "archive"]) {
    await s3.send("PUT", `/${name}`);
    await s3.send("PUT", `/${name}/a`, "12345");
    await until(async () => (await numbers()).has(labelOf(name)));
  }
  expect(await numbers()).toEqual(new Set(["payroll", "archive"].map(labelOf)));
});

test("/.metrics has the names of buckets only for the token or with public metrics, and nothing for a proxy's client", async () => {
  for (const isPublic of [false, true]) {
    await using s3 = await ServedS3.start({ metricsAccess: { token: "right", isPublic } });
    const get = (headers = {}) => fetch(`${s3.gateway.endpoint}/.metrics`, { headers });
    await s3.send("PUT", "/payroll");
    await s3.send("PUT", "/payroll/a", "12345");
    const named = 'qdfs_bucket_used_bytes{bucket="payroll"} 5';
    await until(async () => (await (await get({ authorization: "Bearer right" })).text()).includes(named));
    for (const headers of [{}, { host: "rebound.example" }]) {
      const text = await (await get(headers)).text();
      expect(text).toMatch(isPublic ? named : /qdfs_bucket_used_bytes\{bucket="#\d+"\} 5/);
      expect(text.includes("payroll")).toBe(isPublic);
    }
    expect((await get({ authorization: "Bearer wrong" })).ok).toBe(isPublic);
    expect((await get({ "x-forwarded-for": "192.0.2.1" })).ok).toBe(false);
  }
});

test("the number of buckets is bounded, and those with a quota come first", async () => {
  const { client, runtime, buckets, until } = await openSite();
  for (const name of ['a"a', "bbb", "ccc"]) await until(client.put(`/${name}/file`, Buffer.from("123")));
  await until(buckets.change("ccc", () => ({ quotaBytes: 10 }), "test"));
  const text = await until(new BucketMetrics(client, runtime, 2).text());
  expect(text.match(/^qdfs.*/gm).sort()).toEqual([
    'qdfs_bucket_objects{bucket="a\\"a"} 1',
    'qdfs_bucket_objects{bucket="ccc"} 1',
    'qdfs_bucket_old_version_bytes{bucket="a\\"a"} 0',
    'qdfs_bucket_old_version_bytes{bucket="ccc"} 0',
    'qdfs_bucket_quota_bytes{bucket="ccc"} 10',
    'qdfs_bucket_trash_bytes{bucket="a\\"a"} 0',
    'qdfs_bucket_trash_bytes{bucket="ccc"} 0',
    'qdfs_bucket_used_bytes{bucket="a\\"a"} 3',
    'qdfs_bucket_used_bytes{bucket="ccc"} 3',
    "qdfs_buckets_omitted 1",
  ]);
});

test("scrapes commit nothing, so they do not keep a disk awake", async () => {
  const { cluster, client, runtime, buckets, until, wait } = await openSite();
  await until(buckets.create("bucket", "test"));
  await until(client.put("/directory/file", Buffer.from("123")));
  wait(20_000);
  using commit = spyOn(cluster.member(1).store, "commit");
  expect(await until(new BucketMetrics(client, runtime).text())).toContain('qdfs_bucket_objects{bucket="directory"} 1');
  expect(commit).not.toHaveBeenCalled();
  await until(client.remove("/directory/file"));
  expect(commit).toHaveBeenCalled();
});
