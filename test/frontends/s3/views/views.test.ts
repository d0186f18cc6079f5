/** A bucket as it was, through a gateway of a secure cluster. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { Client } from "../../../../src/client/client.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { DAY_MS } from "../../../../src/core/base/units.ts";
import { bucketNameFindings } from "../../../../src/core/doctor/bucket-names.ts";
import { Buckets } from "../../../../src/frontends/buckets/buckets.ts";
import { viewName } from "../../../../src/frontends/buckets/view-name.ts";
import { invalidBuckets } from "../../../../src/frontends/doctor/invalid-buckets.ts";
import { S3Keys } from "../../../../src/frontends/iam/keys/s3-keys.ts";
import { OPERATIONS } from "../../../../src/frontends/s3/gateway/operations.ts";
import { newRecord } from "../../../../src/frontends/s3/log/request-record.ts";
import { until } from "../../../support/patience.ts";
import { SAMPLES, World } from "../authorization/world.ts";

const runtime = realRuntime("quiet");
let world: World;
let buckets: Buckets;
let atMs: number;
let view: string;
let listedThen: string;

const send = (method: string, path: string, more = {}) => world.send(world.keys.root, { method, path, ...more });
const must = (method: string, path: string, more = {}) => world.must(world.keys.root, { method, path, ...more });
const statusOf = async (key, path: string, more = {}) => (await world.send(key, { method: "GET", path, ...more })).status;
const namesIn = ({ text }) => [...text.matchAll(/<(?:Key|CommonPrefixes><Prefix)>([^<]*)/g)].map(([, name]) => name);
const allow = (Action, name = "*", more = {}) => ({ Effect: "Allow", Action, Resource: `arn:aws:s3:::${name}`, ...more });
const copyOf = (source: string) => ({ method: "PUT", headers: { "x-amz-copy-source": source } });

/** Changes settings of the bucket until the result is disposed of. */
async function withSettings(settings: object) {
  const undo = await world.saveSettings("photos");
  await buckets.change("photos", () => settings, "");
  await (await world.saveSettings("photos"))(); // this expires the gateway's caches
  return { [Symbol.asyncDispose]: undo };
}

beforeAll(async () => {
  world = await World.start();
  buckets = new Buckets(world.served.client, runtime);
  await buckets.create("photos", "", false, { keep: { forMs: DAY_MS, sinceMs: Date.now(), isOwn: true } });
  await world.served.honorAcls("photos");
  await buckets.create("plain", "");
  const headers = { "x-amz-tagging": "team=old", "x-amz-meta-note": "old", "x-amz-acl": "public-read" };
  for (const key of ["same", "changed", "restored", "gone/a", "before/a"])
    await must("PUT", `/photos/${key}`, { body: "old", headers });
  await must("PUT", "/photos/folder/");
  await must("PUT", "/photos/gone/a%20b", { body: "spaced" });
  await must("DELETE", "/photos/before/a");
  listedThen = (await must("GET", "/photos")).text;
  atMs = Math.ceil((Date.now() + 50) / 1000) * 1000;
  view = `/${viewName({ bucket: "photos", atMs })}`;
  await Bun.sleep(atMs + 50 - Date.now());
  for (const key of [...Array(12).fill("changed"), "restored", "later/a"])
    await must("PUT", `/photos/${key}`, { body: "newer", headers: { "x-amz-tagging": "team=new" } });
  for (const key of ["gone/a", "gone/a%20b", "folder/"]) await must("DELETE", `/photos/${key}`);
  await must("PUT", "/photos", { query: { versioning: "" }, ...SAMPLES.PutBucketVersioning });
});
afterAll(() => world.close());

test("a plus sign in the source of a copy can stand for a space in a view, too", async () => {
  await must("PUT", "/plain/spaced", copyOf(`${view}/gone/a+b`));
  expect((await must("GET", "/plain/spaced")).text).toBe("spaced");
});

test("a view drops leading slashes if its bucket does", async () => {
  expect((await send("GET", `${view}//changed`)).code).toBe("NoSuchKey");
  await using _ = await withSettings({ dropsLeadingSlashes: true });
  await must("PUT", "/plain/slashed", copyOf(`${view}//gone/a`));
  for (const path of [`${view}//changed`, "/plain/slashed"]) expect((await must("GET", path)).text).toBe("old");
});

test("a view has the listing, bytes, metadata and tags of its time", async () => {
  expect((await must("GET", view)).text).toBe(listedThen.replace("photos", view.slice(1)));
  for (const query of [{}, { "list-type": "2" }, { versions: "" }]) {
    const listed = await must("GET", view, { query: { ...query, delimiter: "/" } });
    expect(namesIn(listed).sort()).toEqual(["changed", "folder/", "gone/", "restored", "same"]);
  }
  for (const key of ["same", "changed", "gone/a"]) {
    expect(await must("GET", `${view}/${key}`)).toMatchObject({ text: "old", headers: { "x-amz-meta-note": "old" } });
    expect((await must("GET", `${view}/${key}`, { query: { tagging: "" } })).text).toContain("<Value>old");
  }
  expect((await must("GET", `${view}/changed`, { headers: { range: "bytes=1-" } })).text).toBe("ld");
  for (const key of ["later/a", "before/a", "never"]) expect((await send("GET", `${view}/${key}`)).code).toBe("NoSuchKey");
});

test("the CORS rules of a bucket apply to its views", async () => {
  await using _ = await withSettings({ cors: [{ origins: ["https://app.test"], methods: ["GET"], headers: [], exposed: [] }] });
  for (const method of ["OPTIONS", "GET"]) {
    const allowed = async (origin: string) => {
      const { headers } = await send(method, `${view}/same`, { headers: { origin, "access-control-request-method": "GET" } });
      return headers["access-control-allow-origin"];
    };
    expect([await allowed("https://app.test"), await allowed("https://other.test")]).toEqual(["https://app.test", undefined]);
  }
});

test("a view looks unversioned, and is not listed", async () => {
  expect((await must("GET", view, { query: { versioning: "" } })).text).not.toContain("Enabled");
  for (const query of [{}, { versionId: "null" }, { tagging: "" }])
    expect((await must("GET", `${view}/changed`, { query })).headers).not.toHaveProperty("x-amz-version-id");
  expect((await send("GET", `${view}/changed`, { query: { versionId: "2-0123456789abcdef" } })).code).toBe("InvalidArgument");
  expect((await must("GET", "/")).text).not.toContain(view.slice(1));
});

test("a view allows a fixed list of reads", async () => {
  const allowed = [];
  for (const [name, { route }] of Object.entries(OPERATIONS)) {
    if (name === "ListBuckets" || name === "CreateBucket") continue;
    const [, method, path, selector, isCopy] = /^(\w+) ([^? ]+)(?:\?(\S+))?( from)?$/.exec(route);
    const { query, headers, body } = SAMPLES[name] ?? {};
    const { status } = await send(method, path.replace("/key", "/same").replace("/bucket", view), {
      query: { ...(selector && { [selector]: "" }), ...query },
      headers: { ...(isCopy && { "x-amz-copy-source": "photos/changed" }), ...headers },
      body,
    });
    if (status !== 403) allowed.push(status === 200 ? name : `${name} ${status}`);
  }
  expect(allowed).toEqual([
    ...["HeadBucket", "ListObjects", "ListObjectsV2", "ListObjectVersions", "GetBucketLocation", "GetBucketVersioning"],
    ...["GetObject", "HeadObject", "GetObjectAttributes", "GetObjectTagging"],
  ]);
});

test("a copy from a view restores an object, and logs have the real bucket and the time", async () => {
  const [copied, read] = [newRecord("s3", "PUT", ""), newRecord("s3", "GET", "")];
  await must("PUT", "/photos/restored", { ...copyOf(`${view}/restored`), peer: { record: copied } });
  expect((await must("GET", "/photos/restored")).text).toBe("old");
  await must("GET", `${view}/same`, { peer: { record: read } });
  expect([copied, read]).toMatchObject([
    { source: "/photos/restored", atMs },
    { bucket: "photos", key: "same", atMs },
  ]);
  const query = { uploadId: await world.beginUpload("plain", "parts"), partNumber: "1" };
  const part = await must("PUT", "/plain/parts", { ...copyOf(`${view}/changed`), query });
  expect(part.text).toContain(Bun.MD5.hash("old", "hex"));
});

test("a time outside the window gets an error that names the window", async () => {
  for (const [bucket, ms, why] of [
    ["photos", atMs - DAY_MS / 2, "exact only from"],
    ["photos", atMs + DAY_MS, "exact only from"],
    ["plain", atMs, "--keep"],
  ]) {
    const name = `/${viewName({ bucket, atMs: ms })}`;
    const answers = [send("GET", name), send("GET", `${name}/never`), send("PUT", "/plain/a", copyOf(`${name}/same`))];
    for (const { status, text } of await Promise.all(answers))
      expect([status, text]).toEqual([400, expect.stringContaining(why)]);
  }
  expect((await send("GET", "/photos--at-20260230t090000z")).code).toBe("InvalidBucketName");
});

test.each(["", "/changed", "/later/a"])("the window is checked again after reading %p", async (key) => {
  await using _ = await withSettings({});
  const { versionAtTime } = Client.prototype;
  using _spy = spyOn(Client.prototype, "versionAtTime").mockImplementationOnce(async function (...args) {
    await withSettings({ keep: { forMs: DAY_MS, sinceMs: atMs + 1, isOwn: true } });
    return await versionAtTime.apply(this, args);
  });
  expect((await send("GET", `${view}${key}`)).code).toBe("InvalidRequest");
});

test("a time that a step of the clock has made ambiguous is refused", async () => {
  await using _ = await withSettings({});
  const clocks = await world.served.client.clocks();
  const steps = { ...clocks.steps, setbacks: [{ fromMs: atMs - 5, toMs: atMs + 5 }] };
  using _spy = spyOn(Client.prototype, "clocks").mockResolvedValue({ ...clocks, steps });
  expect((await send("GET", view)).text).toContain("ambiguous");
});

test("reads do not wait for the clocks again and again while a DataNode hangs", async () => {
  await using _ = await withSettings({});
  const clocks = await world.served.client.clocks();
  const second = Promise.withResolvers();
  using _spy = spyOn(Client.prototype, "clocks")
    .mockImplementation(() => second.promise)
    .mockImplementationOnce(() => withSettings({}).then(() => clocks)); // the answer takes longer than caches last
  const status = await Promise.race([statusOf(world.keys.root, `${view}/same`), Bun.sleep(20_000)]);
  second.resolve(clocks);
  await withSettings({});
  await withSettings({});
  expect(status).toBe(200);
});

test("a folder with an unchanged key costs no request of its own", async () => {
  using names = spyOn(Client.prototype, "names");
  // The common prefix "sam" stands for the unchanged key "same".
  expect(namesIn(await must("GET", view, { query: { prefix: "s", delimiter: "m" } }))).toEqual(["sam"]);
  expect(names.mock.calls.filter(([prefix]) => prefix.startsWith("/photos/s")).length).toBe(1);
});

test("a version that disappears during the read is not reported as a missing key", async () => {
  using _spy = spyOn(Client.prototype, "get").mockImplementation(() => Promise.reject(new QdfsError("NOT_FOUND", "gone")));
  expect((await send("GET", `${view}/changed`)).code).toBe("SlowDown");
});

test("a view needs the rights to read versions and to delete, under the real name", async () => {
  const needed = ["s3:GetObjectVersion", "s3:ListBucketVersions", "s3:DeleteObject"];
  const statusesWith = async (...statements) => {
    const user = await world.user([allow("s3:*", "plain/*"), allow("s3:GetObjectVersionTagging"), ...statements]);
    const copy = await statusOf(user, "/plain/copy", copyOf(`${view}/gone/a`));
    const listings = [await statusOf(user, view, { query: { prefix: "gone/" } }), await statusOf(user, view)];
    return [await statusOf(user, `${view}/gone/a`), copy, ...listings];
  };
  expect(await statusesWith(allow(needed, "photos"), allow(needed, "photos/*"))).toEqual([200, 200, 200, 200]);
  expect(await statusesWith(allow(needed, "photos"), allow(needed, "photos/gone/*"))).toEqual([200, 200, 200, 403]);
  for (const statements of [
    [allow(["s3:Get*", "s3:List*"])],
    [allow("s3:*"), allow(["s3:GetObjectVersion", "s3:ListBucketVersions"], "*", { Effect: "Deny" })],
    [allow("s3:*", "photos--at-*")],
    [allow("s3:*"), allow("s3:DeleteObject", "photos/gone/a", { Effect: "Deny" })],
  ])
    expect(await statusesWith(...statements)).toEqual([403, 403, 403, 403]);
});

test("a key needs the role of a writer in the real bucket", async () => {
  const keys = new S3Keys(world.served.client, runtime);
  const keyOf = (role) => keys.create({ name: `photo-${role}`, role, prefixes: ["/photos"], untilMs: 0 });
  for (const [key, status] of [
    [await keyOf("reader"), 403],
    [await keyOf("writer"), 200],
  ]) {
    await until(async () => (await statusOf(key, "/photos/same")) === 200);
    const statuses = [await statusOf(key, `${view}/changed`), await statusOf(key, view)];
    expect(statuses).toEqual([status, status]);
  }
});

test("tag conditions see the old version", async () => {
  for (const [team, status] of Object.entries({ old: 200, new: 403 })) {
    const Condition = { StringEquals: { "s3:ExistingObjectTag/team": team } };
    const user = await world.user([allow("s3:DeleteObject"), allow("s3:GetObjectVersion", "*", { Condition })]);
    expect(await statusOf(user, `${view}/changed`)).toBe(status);
  }
});

test("a user does not see an earlier bucket of the same name", async () => {
  await using _ = await withSettings({ createdAtMs: atMs + 1 });
  expect([await statusOf(await world.user([allow("s3:*")]), view), await statusOf(world.keys.root, view)]).toEqual([403, 200]);
});

test("neither a public ACL nor a public policy opens a view", async () => {
  await world.putPolicy("photos", [allow(["s3:GetObject", "s3:GetObjectVersion", "s3:DeleteObject"], "photos/*")]);
  for (const key of [undefined, world.keys.guest, await world.user([allow("s3:DeleteObject")])])
    expect([await statusOf(key, "/photos/same"), await statusOf(key, `${view}/same`)]).toEqual([200, 403]);
});

test("the suffix is reserved, but an existing bucket wins and is reported", async () => {
  expect((await send("PUT", view)).code).toBe("InvalidBucketName");
  await must("PUT", "/photos--at-home");
  const old = "/photos--at-20200101t000000z";
  await world.served.client.put(`${old}/a`, Buffer.from("its own"));
  expect((await must("GET", `${old}/a`)).text).toBe("its own");
  await must("PUT", `${old}/b`, copyOf(`${old}/a`));
  const found = bucketNameFindings({ invalidBuckets: await invalidBuckets(world.served.client, runtime) });
  expect(found).toMatchObject([{ kind: "bucket-hides-view", examples: [old] }]);
});

test("a moved object is listed at its old name, and is read there only with the right at its new one", async () => {
  const { client } = world.served;
  const { version, operation } = await client.head("/photos/changed", { version: 1 });
  await client.move("/photos/changed", "/plain/secret");
  const answersFor = async (key) => [
    await statusOf(key, `${view}/changed`),
    await statusOf(key, `${view}/changed`, { query: { tagging: "" } }),
    await statusOf(key, "/photos/copy", copyOf(`${view}/changed`)),
    await statusOf(key, "/photos/changed", { query: { versionId: `${version}-${operation.random}` } }),
  ];
  const local = await world.user([allow("s3:*", "photos*")]);
  expect(await answersFor(local)).toEqual([403, 403, 403, 403]);
  const listed = await world.must(local, {
    method: "GET",
    path: view,
    query: { "list-type": "2", prefix: "ch", metadata: "true" },
  });
  expect([namesIn(listed), listed.text.includes("team=old")]).toEqual([["changed"], false]);
  for (const key of [world.keys.root, await world.user([allow("s3:*", "photos*"), allow("s3:GetObject", "plain/secret")])])
    expect(await answersFor(key)).toEqual([200, 200, 200, 200]);
});
