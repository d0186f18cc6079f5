/** ListenBucketNotification, as `mc watch` and MinIO's libraries use it. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { S3Keys } from "../../../src/frontends/iam/keys/s3-keys.ts";
import { Listener } from "../../../src/frontends/s3/gateway/listeners.ts";
import { until } from "../../support/patience.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { ServedS3 } from "./served.ts";

/** What `mc watch` and `mc mirror --watch` ask for. */
const ALL = ["BucketCreated", "BucketRemoved", "ObjectAccessed", "ObjectCreated", "ObjectRemoved"]
  .map((name) => `events=s3%3A${name}%3A%2A`)
  .join("&");

let s3: ServedS3;

beforeAll(async () => {
  s3 = await ServedS3.start();
  for (const bucket of ["data", "guarded"]) await s3.send("PUT", `/${bucket}`);
});

afterAll(() => s3[Symbol.asyncDispose]());

/** `lines` grows until `ended` resolves. A null `key` sends no signature. */
async function listen(path, key = s3.gateway, endpoint = s3.gateway.endpoint) {
  const abort = new AbortController();
  const answer = await new S3Caller({ endpoint }).as(key).send("GET", path, { signsBody: true, signal: abort.signal });
  let text = "";
  const read = async () => {
    for await (const piece of answer.body.pipeThrough(new TextDecoderStream())) text += piece;
  };
  const lines = () =>
    text
      .split("\n")
      .slice(0, -1)
      .map((line) => JSON.parse(line));
  const records = () => lines().flatMap(({ Records }) => Records ?? []);
  return { status: answer.status, ended: read().catch(() => {}), lines, records, [Symbol.dispose]: () => abort.abort() };
}

test("a listener hears of writes, reads and deletes from then on, within its prefix and suffix", async () => {
  await s3.send("PUT", "/data/in/earlier.jpg", "1");
  using listener = await listen(`/data?${ALL}&ping=1&prefix=in%2F&suffix=.jpg`);
  for (const key of ["in/a.txt", "out/a.jpg", "in/a.jpg"]) await s3.send("PUT", `/data/${key}`, "12", { "x-amz-meta-a": "b" });
  await until(() => listener.records().length === 1);
  await s3.send("HEAD", "/data/in/a.jpg");
  await s3.client.remove("/data/in/a.jpg");
  await until(() => listener.records().length === 3);
  expect(listener.records().map(({ eventName, s3 }) => `${eventName} ${s3.object.key}`)).toEqual([
    "s3:ObjectCreated:Put in/a.jpg",
    "s3:ObjectAccessed:Head in/a.jpg",
    "s3:ObjectRemoved:Delete in/a.jpg",
  ]);
  expect(listener.records()[0].s3.object).toMatchObject({ size: 2, userMetadata: { "X-Amz-Meta-A": "b" } });
});

test("a listener gets names as they are, in MinIO's records", async () => {
  using listener = await listen(`/data?${ALL}&prefix=odd`);
  await s3.client.put("/data/odd/a b+é=%20", Buffer.from("1"));
  await until(() => listener.records().length === 1);
  expect(listener.records()).toMatchObject([{ eventSource: "minio:s3", s3: { object: { key: "odd/a b+é=%20" } } }]);
});

test.each([
  ["/missing?events=s3%3AObjectCreated%3A%2A", 404],
  ["/data?events=s3%3AObjectCreated%3APutTagging", 501],
  ["/data?events=s3%3AObjectCreated%3A%2A&ping=soon", 400],
  ["/data?events=s3%3AObjectCreated%3A%2A&prefix=a&prefix=b", 400],
])("%s gets %d", async (path, status) => {
  expect((await s3.send("GET", path)).status).toBe(status);
});

test("a listener needs two rights for as long as it listens, and a third to see metadata and reads", async () => {
  const allow = async (...Action) => {
    const Statement = [{ Effect: "Allow", Principal: "*", Action, Resource: "arn:aws:s3:::guarded" }];
    expect((await s3.send("PUT", "/guarded?policy", JSON.stringify({ Version: "2012-10-17", Statement }))).status).toBe(204);
  };
  await allow("s3:ListenBucketNotification");
  expect((await listen(`/guarded?${ALL}`, null)).status).toBe(403);
  await allow("s3:ListBucket", "s3:ListenBucketNotification");
  using listener = await listen(`/guarded?${ALL}&ping=1`, null);
  await s3.send("PUT", "/guarded/a", "1", { "x-amz-meta-a": "secret" });
  await s3.send("GET", "/guarded/a");
  await until(() => listener.records().length > 0);
  await allow("s3:ListBucket");
  await listener.ended;
  expect(listener.records().map(({ eventName, s3 }) => [eventName, s3.object.userMetadata])).toEqual([
    ["s3:ObjectCreated:Put", undefined],
  ]);
  expect(listener.lines().at(-1).Err).toContain("s3:ListenBucketNotification");
});

test("a listener does not hear of reads of an earlier version that it may not read", async () => {
  await s3.send("PUT", "/history");
  await s3.send("PUT", "/history?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
  const Action = ["s3:ListBucket", "s3:ListenBucketNotification", "s3:GetObject"];
  const Statement = [{ Effect: "Allow", Principal: "*", Action, Resource: ["arn:aws:s3:::history", "arn:aws:s3:::history/*"] }];
  await s3.send("PUT", "/history?policy", JSON.stringify({ Version: "2012-10-17", Statement }));
  const earlier = await s3.send("PUT", "/history/a", "1", { "x-amz-meta-a": "secret" });
  await s3.send("PUT", "/history/a", "2", { "x-amz-meta-a": "public" });
  using listener = await listen("/history?events=s3%3AObjectAccessed%3A%2A&ping=1", null);
  expect((await s3.send("GET", `/history/a?versionId=${earlier.headers.get("x-amz-version-id")}`)).status).toBe(200);
  await s3.send("HEAD", "/history/a");
  await until(() => listener.records().some(({ eventName }) => eventName.endsWith("Head")));
  expect(listener.records().map(({ s3 }) => s3.object.userMetadata["X-Amz-Meta-A"])).toEqual(["public"]);
});

test("the tags of the reported version decide whether a listener sees its metadata, not those of its successor", async () => {
  await s3.send("PUT", "/tagged");
  const common = { Principal: "*", Resource: ["arn:aws:s3:::tagged", "arn:aws:s3:::tagged/*"], Effect: "Allow" };
  const Statement = [
    { ...common, Action: ["s3:ListBucket", "s3:ListenBucketNotification"] },
    { ...common, Action: "s3:GetObject", Condition: { StringEquals: { "s3:ExistingObjectTag/open": "yes" } } },
  ];
  await s3.send("PUT", "/tagged?policy", JSON.stringify({ Version: "2012-10-17", Statement }));
  using listener = await listen("/tagged?events=s3%3AObjectCreated%3A%2A&ping=1", null);
  const isOpen = (index) => index % 4 === 3;
  const put = (index) =>
    s3.send("PUT", "/tagged/a", "1".repeat(index), { "x-amz-tagging": `open=${isOpen(index) ? "yes" : "no"}` });
  for (let index = 0; index < 8; index += 1) await put(index);
  await until(() => listener.records().length === 8);
  const shown = listener.records().flatMap(({ s3 }) => (s3.object.userMetadata ? [s3.object.size] : []));
  expect(shown).toEqual([3, 7]);
});

test("a listener ends with its key, and does not hold up a gateway that shuts down", async () => {
  const keys = new S3Keys(s3.client, realRuntime());
  const key = await keys.create({ name: "watcher", role: "writer", prefixes: ["/"], untilMs: 0 });
  const other = await s3.serve();
  using revoked = await listen(`/data?${ALL}&ping=1`, key, other.endpoint);
  using staying = await listen(`/data?${ALL}`, s3.gateway, other.endpoint);
  await keys.revoke("watcher");
  await revoked.ended;
  expect([revoked.status, revoked.lines().at(-1).Err]).toEqual([200, expect.stringContaining("access key")]);
  await Promise.all([other.drain(), staying.ended]);
  expect([staying.status, staying.records()]).toEqual([200, []]);
});

test("a listener stays connected if versions are replaced before it hears of them", async () => {
  await s3.send("PUT", "/busy");
  await s3.send("PUT", "/busy/a", "first");
  const written = Promise.withResolvers();
  const { merged } = Listener.prototype;
  using _delay = spyOn(Listener.prototype, "merged").mockImplementationOnce(async function* (...args) {
    await written.promise;
    yield* merged.apply(this, args);
  });
  using listener = await listen(`/busy?${ALL}&ping=1`);
  // That is more than the cluster keeps.
  for (let size = 1; size <= 15; size += 1) await s3.send("PUT", "/busy/a", "1".repeat(size));
  await s3.send("PUT", "/busy/b", "other");
  await s3.send("GET", "/busy"); // waits until the change log has all writes
  written.resolve();
  const heard = () => listener.records().map(({ s3 }) => `${s3.object.key} ${s3.object.size}`);
  await Promise.race([listener.ended, until(() => heard().includes("b 5"))]);
  expect(heard().slice(-2)).toEqual(["a 15", "b 5"]);
  expect(listener.lines().flatMap(({ Gap }) => Gap ?? [])).toEqual([expect.stringContaining("to 5 of /busy/a")]);
});
