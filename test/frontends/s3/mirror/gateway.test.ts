/** The two things that a gateway does for mirrors: it serves the change feed, and it refuses writes to a copy. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { bucketName } from "../../../../src/core/base/register-name.ts";
import { defaultSettings, encodeSettings } from "../../../../src/core/bucket-settings/settings.ts";
import { RemoteSource } from "../../../../src/frontends/s3/mirror/source.ts";
import { fingerprintOf } from "../../../../src/frontends/s3-protocol/attributes.ts";
import { MockBucket, md5 } from "../mock-bucket.ts";
import { ServedS3 } from "../served.ts";

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterAll(() => s3[Symbol.asyncDispose]());

const sourceAt = (endpoint: string, bucket: string) =>
  new RemoteSource({ ...s3.gateway, endpoint: new URL(endpoint), bucket, runtime: realRuntime("warn") });

/** Stores the settings before the gateway has cached any, which spares the wait for its cache. */
async function makeBucket(name: string, settings: object): Promise<void> {
  await s3.client.put(bucketName(`/${name}`), encodeSettings({ ...defaultSettings(1_000), ...settings }));
}

test("the feed describes each changed object as a listing of versions does", async () => {
  await makeBucket("photos", { versioned: [{ fromMs: 0 }] });
  const source = sourceAt(s3.gateway.endpoint, "photos");
  const first = await source.changes("");
  const identity = { clusterId: s3.client.map.clusterId, createdAt: "1970-01-01T00:00:01.000Z" };
  expect(first).toMatchObject({ identity, restoreId: "none", isGap: true, isComplete: false, hasVersions: true, keys: [] });
  const key = " <a>&\r\u0001ü ";
  const path = `/photos/${encodeURIComponent(key)}`;
  await s3.send("PUT", path, "one", { "x-amz-tagging": "a=b" });
  await s3.send("DELETE", path);
  const { keys, position, isComplete } = await source.changes(first.position);
  const listed = (await source.versionsOf(key, true)).map(({ isLatest: _, ...version }) => version);
  expect([keys, isComplete]).toMatchObject([[{ key, versions: listed, isPartial: false }], true]);
  expect(keys[0].versions[0]).toMatchObject({ etag: md5("one"), fingerprint: fingerprintOf({ "x-amz-tagging": "a=b" }) });
  expect(await source.changes(position)).toMatchObject({ keys: [], isComplete: true });
});

test("a caller that may list only some prefixes cannot read the feed", async () => {
  await makeBucket("homes", {});
  const Condition = { StringLikeIfExists: { "s3:prefix": "anna/*" } };
  const Statement = [
    { Effect: "Allow", Principal: "*", Action: "s3:ListBucketVersions", Resource: "arn:aws:s3:::homes", Condition },
  ];
  await s3.send("PUT", "/homes?policy", JSON.stringify({ Version: "2012-10-17", Statement }));
  const statuses = [];
  for (const query of ["versions&prefix=anna/", "versions", "qdfs-changes", "qdfs-changes&prefix=anna/"])
    statuses.push((await fetch(`${s3.gateway.endpoint}/homes?${query}`)).ok);
  expect(statuses).toEqual([true, false, false, false]);
});

test("a service that ignores the request for changes has no feed", async () => {
  using other = await MockBucket.start(["a"]);
  other.intercept = (_, response) => response.end(other.page(["a"]));
  expect(await sourceAt(other.endpoint, "old").changes("")).toBeUndefined();
});

test("a copy can be read and configured, but its objects cannot be changed", async () => {
  await makeBucket("copy", { copyOf: "https://home.test/copy" });
  await s3.client.put("/copy/a", Buffer.from("kept"));
  const requests = [
    ["PUT", "/copy/a", "new"],
    ["PUT", "/copy/b", "", { "x-amz-copy-source": "/copy/a" }],
    ["POST", "/copy/a?uploads"],
    ["DELETE", "/copy/a"],
    ["DELETE", "/copy/a?tagging"],
    ["POST", "/copy?delete", "<Delete><Object><Key>a</Key></Object></Delete>"],
    ["DELETE", "/copy"],
  ];
  for (const request of requests) expect((await s3.send(...request)).text).toContain("read-only copy");
  expect([(await s3.send("GET", "/copy/a")).text, (await s3.send("DELETE", "/copy?lifecycle")).status]).toEqual(["kept", 204]);
});

test("a mirror notices that the source hides tags from its key", async () => {
  using other = await MockBucket.start(["a"]);
  const hidesTags = (status: number, body: string) => {
    other.intercept = ({ query }, response) =>
      query.has("tagging") ? response.writeHead(status).end(body) : response.end(other.page(["a"]));
    return sourceAt(other.endpoint, "old").hidesTags(false);
  };
  expect(await hidesTags(403, "<Error><Code>AccessDenied</Code></Error>")).toBe(true);
  expect(await hidesTags(501, "<Error><Code>NotImplemented</Code></Error>")).toBe(false);
  expect(await hidesTags(200, "<Tagging><TagSet/></Tagging>")).toBe(false);
});
