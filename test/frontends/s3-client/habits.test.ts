/** Backups and imports with services that differ from Amazon's. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { gzipSync } from "node:zlib";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { importBucket } from "../../../src/cli/transfers/import-bucket.ts";
import { isUnreadable } from "../../../src/frontends/s3/import/settings.ts";
import { listBuckets } from "../../../src/frontends/s3/mirror/source.ts";
import { groupByKey } from "../../../src/frontends/s3-client/listing.ts";
import { RemoteBucket } from "../../../src/frontends/s3-client/remote-bucket.ts";
import { defaultRoute } from "../../../src/frontends/s3-client/routes.ts";
import { BucketTarget } from "../../../src/host/backup/target/bucket-target.ts";
import { md5 } from "../s3/mock-bucket.ts";
import { ServedS3 } from "../s3/served.ts";
import { KEYS, rentedService } from "./rented-service.ts";

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterAll(() => s3[Symbol.asyncDispose]());

const runtime = realRuntime("quiet");
const hasty = { ...runtime, timers: { ...runtime.timers, after: (ms, run) => runtime.timers.after(ms > 10_000 ? ms : 0, run) } };
const accessTo = (endpoint: string, more = {}) => ({
  ...KEYS,
  endpoint: new URL(endpoint),
  bucket: "safe",
  runtime: hasty,
  ...more,
});
const targetAt = (endpoint: string, more = {}) => new BucketTarget({ prefix: "store", ...accessTo(endpoint, more) });
const directoryOf = ({ origin }) => `/copy-${new URL(origin).port}`;

/** Returns the closing line, or the failure. */
async function imported(service, more = {}) {
  const said = [];
  const output = { options: { quiet: true }, row() {}, notice: (text) => said.push(text) };
  const remote = new RemoteBucket(accessTo(service.origin, more));
  const options = { remote, bucket: "safe", prefix: "", runtime, directory: directoryOf(service), deletes: true, dryRun: false };
  return await importBucket(s3.client, output, options).then(
    () => said.at(-1).replace(/ \(.*\)/, ""),
    ({ code, message, details }) => `${code}: ${message}; ${details.hint}`,
  );
}

async function copyOf(service, key: string) {
  const { bytes, version } = await s3.client.read(`${directoryOf(service)}/${key}`);
  return { bytes: Buffer.from(bytes), etag: version.headers.etag, encoding: version.headers["content-encoding"] };
}

test.each([
  ["demands the host name", { style: "host" }, undefined, "safe.localhost/store"],
  ["refuses the path in its own words", { style: "host", pathRefusal: "Other" }, "virtual", "safe.localhost/store"],
  ["takes both styles", { style: "both" }, "virtual", "safe.localhost/store"],
  ["takes both styles", { style: "both" }, undefined, "localhost/safe/store"],
  ["ignores the host name", {}, "virtual", "localhost/safe/store"],
  ["has a path", { basePath: "/storage/v1" }, undefined, "localhost/storage/v1/safe/store"],
  ["has a path, and demands the host name", { basePath: "/s3", style: "host" }, undefined, "safe.localhost/s3/store"],
])("a backup works with a service that %s (%j, %p)", async (name, habits, addressingStyle, place) => {
  using service = await rentedService(habits);
  service.hasBucket = false;
  const warnings = [];
  const target = targetAt(service.origin + (habits.basePath ?? ""), {
    addressingStyle,
    onWarning: (text) => warnings.push(text),
  });
  await target.create();
  await target.put("packs/a b", Buffer.from("content"));
  expect([...service.objects.keys()]).toEqual(["store/packs/a b"]);
  expect(service.asked.filter((one) => one.endsWith("a%20b"))).toEqual([`PUT ${place}/packs/a%20b`]);
  expect(String(await target.get("packs/a b"))).toBe("content");
  expect(await Array.fromAsync(target.list(""))).toMatchObject([{ name: "packs/a b" }]);
  await target.delete("packs/a b");
  expect(service.objects.size).toBe(0);
  expect(target.address).toBe(`${service.origin}${habits.basePath ? `/${habits.basePath}/` : ""}/safe/store`);
  expect(warnings).toEqual(name === "ignores the host name" ? [expect.stringContaining("Unlike the AWS CLI")] : []);
});

test.each([
  [{ style: "both" }, true, ["localhost"]],
  [{ style: "both" }, false, ["localhost"]],
  [{ style: "host", pathRefusal: "Other" }, true, ["localhost", "safe.localhost"]],
])(
  "with the style of another service's profile, only a refusal leads to another host (%j, %p)",
  async (habits, hasBucket, hosts) => {
    using service = await rentedService(habits);
    service.hasBucket = hasBucket;
    const target = targetAt(service.origin, { addressingStyle: "virtual", prefersPath: true });
    await target.create();
    await target.put("a", Buffer.from("a"));
    expect([...service.objects.keys()]).toEqual(["store/a"]);
    expect([...new Set(service.asked.map((one) => one.split(/[ /]/)[1]))]).toEqual(hosts);
  },
);

test("a bucket below localhost is named in the Host header, but reached at the address of its endpoint", async () => {
  using service = await rentedService({ style: "host" });
  const reached = new Set();
  const to = async (server) => {
    reached.add(server.origin);
    return defaultRoute(server);
  };
  await targetAt(service.origin, { addressingStyle: "virtual", routes: { to } }).put("a", Buffer.from("a"));
  expect([service.asked.at(-1), ...reached]).toEqual(["PUT safe.localhost/store/a", service.origin]);
});

test("the first request may be a put, and a service that demands the host name can be imported and mirrored", async () => {
  using service = await rentedService({ style: "host" });
  await targetAt(service.origin).put("a", Buffer.from("a"));
  expect(await imported(service)).toBe("1 copied, 0 the same, 0 deleted");
  expect(await listBuckets(accessTo(service.origin, { bucket: "", addressingStyle: "virtual" }))).toEqual(["safe"]);
});

test("a style that cannot be used, and a path that is taken for the bucket, are named", async () => {
  using service = await rentedService({ style: "host" });
  using below = await rentedService({ basePath: "/storage/v1" });
  for (const more of [{ addressingStyle: "path" }, { endpoint: new URL(service.origin.replace("localhost", "127.0.0.1")) }])
    expect(await imported(service, more)).toContain("accepts a bucket only in the host name");
  expect(await imported(below, { bucket: "storage" })).toContain("If the endpoint has a path");
  await expect(targetAt(below.origin).create()).rejects.toThrow("If the endpoint has a path");
});

test.each([
  ["has no location of the region's name", (body) => (body === "" ? undefined : "InvalidLocationConstraint")],
  ["has created it at an earlier try", () => "BucketAlreadyExists"],
])("a bucket is created at a service that %s", async (_, createRefusal) => {
  using service = await rentedService({ createRefusal });
  service.hasBucket = false;
  await targetAt(service.origin, { region: "elsewhere" }).create();
  expect(service.hasBucket).toBe(true);
});

const NAMES = ["100%", "a b", "a+b", "c%20d", "d/e", "f+g", "ü"];
test.each([
  { version2: "ignored" },
  { version2: "refused" },
  { version2: "ignored", nextMarker: "none" },
  { version2: "ignored", nextMarker: "raw" },
  { version2: "ignored", encoding: "breaks the marker" },
  { version2: "refused", encoding: "refused" },
  { encoding: "refused" },
  { encoding: "unsaid" },
  { encoding: "only said" },
])("a service that lists with %j is listed whole", async (habits) => {
  using service = await rentedService(habits, Object.fromEntries(NAMES.map((name) => [name, name])));
  const listed = await Array.fromAsync(new RemoteBucket(accessTo(service.origin)).list("", false));
  expect(listed.map(([{ key }]) => key)).toEqual(NAMES);
});

test.each([
  ["3* 2 1", "1 2 3"],
  ["1 2 3*", "1 2 3"],
  ["1 2 3", "1 2 3"],
  ["1a 1b 1c*", "1a 1b 1c"],
  ["1c* 1b 1a", "1a 1b 1c"],
  ["1* 3 2", "2 3 1"],
  ["1b 1a 2-*", "1a 1b 2-"],
])("the versions %s are copied in the order %s", async (listed, order) => {
  const objects = listed.split(" ").map((word) => ({
    key: "a",
    versionId: word.replace("*", ""),
    modifiedAt: `2025-01-01T00:00:0${word[0]}Z`,
    isLatest: word.includes("*"),
    isDeleteMarker: word.includes("-"),
  }));
  const [versions] = await Array.fromAsync(groupByKey([{ objects }]));
  expect(versions.map(({ versionId }) => versionId).join(" ")).toBe(order);
});

const PACKED = gzipSync("console.log(1);\n".repeat(100));
test.each(["length", "weak ETag", "Google's header", "nothing"])(
  "a gzip object is copied as it is stored if %s shows that the service unpacks it, and no other one gets compressed",
  async (unpacks) => {
    using service = await rentedService({ unpacks, compresses: "if accepted" }, { "app.js": PACKED, plain: "text" });
    expect(await imported(service)).toBe("2 copied, 0 the same, 0 deleted");
    expect(await copyOf(service, "app.js")).toEqual({ bytes: PACKED, etag: md5(PACKED), encoding: "gzip" });
    expect(await copyOf(service, "plain")).toEqual({ bytes: Buffer.from("text"), etag: md5("text"), encoding: undefined });
  },
);

test("a service that always compresses is named, and not taken for damage", async () => {
  using service = await rentedService({ compresses: "always" }, { "store/a": "text" });
  expect(await imported(service)).toMatch(/^NODE_UNREACHABLE: .*may compress/);
  await expect(targetAt(service.origin).get("a")).rejects.toMatchObject({
    code: "NODE_UNREACHABLE",
    message: expect.stringContaining("compresses its answers"),
  });
});

const opaque = (bytes) => md5(`salt${bytes}`);
test("ETags that are no MD5 are named, and are accepted on request", async () => {
  using service = await rentedService({ etagOf: opaque }, { a: "text" });
  expect(await imported(service)).toMatch(/^NODE_UNREACHABLE: .*is not the MD5.*QDFS_CHECK_ETAGS=off/);
  expect(await imported(service, { checksEtags: false })).toBe("1 copied, 0 the same, 0 deleted");
  expect(await copyOf(service, "a")).toMatchObject({ bytes: Buffer.from("text"), etag: `${opaque("text")}-1` });
  expect(await imported(service)).toBe("0 copied, 1 the same, 0 deleted");
});

test("an object that does not match its ETag is damaged if the others match", async () => {
  using service = await rentedService({ etagOf: (bytes) => md5(String(bytes).toLowerCase()) }, { a: "text" });
  const remote = new RemoteBucket(accessTo(service.origin));
  const read = (key) =>
    remote.read({ key, sizeBytes: 4, etag: md5("text") }, async ({ wrongMd5 }) => {
      if (key === "b") throw wrongMd5(md5("TEXT"));
    });
  service.objects.set("b", Buffer.from("TEXT"));
  await expect(read("b")).rejects.toMatchObject({ code: "NODE_UNREACHABLE" });
  await read("a");
  await expect(read("b")).rejects.toMatchObject({ code: "CORRUPT" });
});

test.each([
  ["differs in case", { etagOf: (bytes, isListing) => (isListing ? md5(bytes).toUpperCase() : md5(bytes)) }],
  ["counts its parts only in the listing", { etagOf: (bytes, isListing) => opaque(bytes) + (isListing ? "-2" : "") }],
  ["counts its parts only in the GET", { etagOf: (bytes, isListing) => opaque(bytes) + (isListing ? "" : "-2") }],
  ["is of a key service", { etagOf: opaque, headers: { "x-oss-server-side-encryption": "KMS" } }],
  ["is of a large object of Swift", { etagOf: opaque, headers: { "x-static-large-object": "True" } }],
])("an object whose ETag %s is copied once", async (_, habits) => {
  using service = await rentedService(habits, { a: "text" });
  expect([await imported(service), await imported(service)]).toEqual([
    "1 copied, 0 the same, 0 deleted",
    "0 copied, 1 the same, 0 deleted",
  ]);
});

test.each([
  ["NotImplemented", ["versioning", "object-lock", "lifecycle", "tagging"]],
  ["InvalidRequest", ["lifecycle", "tagging"]],
])("400 %s means that the service lacks %j", async (code, lacking) => {
  const fetch = () => new Response(`<Error><Code>${code}</Code></Error>`, { status: 400 });
  using server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  const remote = new RemoteBucket(accessTo(server.url.origin));
  for (const name of ["versioning", "object-lock", "lifecycle", "tagging"])
    expect([name, await remote.setting(name).catch(isUnreadable)]).toEqual([name, lacking.includes(name)]);
});
