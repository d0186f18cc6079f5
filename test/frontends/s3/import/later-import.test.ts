/** A later import carries what has changed at the source, and leaves alone what has changed here. One cluster is both. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { importBucket } from "../../../../src/cli/transfers/import-bucket.ts";
import { Buckets } from "../../../../src/frontends/buckets/buckets.ts";
import { storedId } from "../../../../src/frontends/buckets/versions.ts";
import { ForeignWrites } from "../../../../src/frontends/s3/import/foreign-writes.ts";
import { relabelling } from "../../../../src/frontends/s3/import/labels.ts";
import { LastImport } from "../../../../src/frontends/s3/import/last-import.ts";
import { RemoteBucket } from "../../../../src/frontends/s3-client/remote-bucket.ts";
import { LONG } from "../../../support/long.ts";
import { ServedS3 } from "../served.ts";

let s3: ServedS3;
let sites = 0;
beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterAll(() => s3[Symbol.asyncDispose]());

const HOLD = "x-amz-object-lock-legal-hold";
const [MODE, UNTIL] = ["x-amz-object-lock-mode", "x-amz-object-lock-retain-until-date"];

async function send(method: string, path: string, body = "", headers = {}) {
  const answer = await s3.send(method, path, body, headers);
  expect([path, answer.status < 300]).toEqual([path, true]);
  return answer;
}

/** A source bucket with these objects, which has been imported once. */
async function site(keys: readonly string[], { isLocked = false } = {}) {
  const [from, to] = [`/from-${++sites}`, `/to-${sites}`];
  await send("PUT", from, "", isLocked ? { "x-amz-bucket-object-lock-enabled": "true" } : {});
  for (const key of keys) await send("PUT", `${from}/${key}`, "old", { "x-amz-tagging": "class=public" });
  const runtime = realRuntime("warn");
  const remote = new RemoteBucket({ ...s3.gateway, endpoint: new URL(s3.gateway.endpoint), bucket: from.slice(1), runtime });
  /** Runs `import --delete`. Returns its actions, and the codes of its failures. */
  const run = async (more = {}): Promise<readonly string[]> => {
    const said: string[] = [];
    const row = ({ action, path, why, labels }) =>
      action && said.push(`${action} ${path.slice(to.length + 1)}${why || labels ? `: ${why ?? labels}` : ""}`);
    const output = { options: { quiet: true }, row, notice() {}, failLater: ({ code }) => said.push(code) };
    const options = { remote, bucket: from.slice(1), prefix: "", runtime, directory: to, deletes: true, dryRun: false, ...more };
    await importBucket(s3.client, output, options).catch(({ code }) => said.push(code));
    return said.sort();
  };
  expect(await run()).toHaveLength(keys.length);
  return { from, to, remote, run };
}

const tag = (path: string, value: string) =>
  send("PUT", `${path}?tagging`, `<Tagging><TagSet><Tag><Key>class</Key><Value>${value}</Value></Tag></TagSet></Tagging>`);
const hold = (path: string, status: string) =>
  send("PUT", `${path}?legal-hold`, `<LegalHold><Status>${status}</Status></LegalHold>`);
const headersOf = async (path: string) => (await s3.client.head(path)).headers;
const textOf = async (path: string) => {
  const { status, text } = await s3.send("GET", path);
  return status === 200 ? text : status;
};

test("changed tags and metadata are carried, again and again, and a dry run only names them", async () => {
  const { from, to, run } = await site(["tagged", "untagged", "typed", "same"]);
  await tag(`${from}/tagged`, "secret");
  await send("DELETE", `${from}/untagged?tagging`);
  await send("PUT", `${from}/typed`, "old", { "content-type": "text/html", "cache-control": "no-store", "x-amz-meta-a": "b" });
  const actions = ["copy typed", "update tagged: tags", "update typed: tags", "update untagged: tags"];
  expect([await run({ dryRun: true }), await run(), await run()]).toEqual([actions, actions, []]);
  const tags = await Promise.all(["tagged", "untagged"].map(async (key) => (await headersOf(`${to}/${key}`))["x-amz-tagging"]));
  expect(tags).toEqual(["class=secret", undefined]);
  const { headers } = await send("GET", `${to}/typed`);
  const shown = ["content-type", "cache-control", "x-amz-meta-a", "x-qdfs-imported"].map((name) => headers.get(name));
  expect(shown).toEqual(["text/html", "no-store", "b", null]);
  await tag(`${from}/tagged`, "public");
  expect(await run()).toEqual(["update tagged: tags"]);
});

test("what others have done in the target stays and is named, the rest is imported, and --overwrite undoes it", async () => {
  const { from, to, run } = await site([
    "both",
    "deleted",
    "dropped",
    "kept",
    "moved",
    "purged",
    "retagged",
    "revived",
    "written",
  ]);
  for (const key of ["written", "added", "both"]) await send("PUT", `${to}/${key}`, "here");
  for (const key of ["deleted", "revived"])
    await s3.client.remove(`${to}/${key}`, { by: (await s3.client.head(`${to}/kept`)).by });
  await s3.client.removeVersion(`${to}/purged`, storedId(await s3.client.head(`${to}/purged`)));
  await s3.client.move(`${to}/moved`, `${to}/renamed`);
  await s3.client.copy(`${to}/kept`, `${to}/copied`);
  await tag(`${to}/retagged`, "mine");
  for (const key of ["both", "revived", "new"]) await send("PUT", `${from}/${key}`, "there");
  await send("DELETE", `${from}/dropped`);
  const left = [
    ...["added", "both", "copied", "renamed", "written"].map((key) => `leave ${key}: it was written here`),
    ...["deleted", "moved", "revived"].map((key) => `leave ${key}: it was deleted here`),
    "leave purged: its current version was at the source before the last import, so it seems to have been deleted here",
    "leave retagged: it has its own tags here",
    "INCOMPLETE",
  ].sort();
  expect([await run(), await run()]).toEqual([[...left, "copy new", "delete dropped"].sort(), left]);
  const texts = () =>
    Promise.all(["written", "added", "both", "deleted", "purged", "copied"].map((key) => textOf(`${to}/${key}`)));
  expect(await texts()).toEqual(["here", "here", "here", 404, 404, "old"]);
  expect(await run({ overwrites: true })).not.toContain("INCOMPLETE");
  expect([await texts(), await run()]).toEqual([["old", 404, "there", "old", "old", 404], []]);
});

test("an object that the import has deleted comes back with its source, but a restored version stays", async () => {
  const { from, to, run } = await site(["a", "b"]);
  await send("DELETE", `${from}/a`);
  await send("PUT", `${from}/b`, "new");
  expect(await run()).toEqual(["copy b", "delete a"]);
  await send("PUT", `${from}/a`, "old");
  await s3.client.restore(`${to}/b`, 1);
  expect(await run()).toEqual(["INCOMPLETE", "copy a", "leave b: an earlier version was restored here"]);
});

test("a write that arrives during the copy is not replaced", async () => {
  const { from, to, remote, run } = await site(["a"]);
  for (const key of ["a", "b"]) await send("PUT", `${from}/${key}`, "there");
  const read = remote.read.bind(remote);
  remote.read = async (object, work) => {
    await send("PUT", `${to}/${object.key}`, "here");
    await read(object, work);
  };
  expect(await run()).toEqual(["INCOMPLETE", "leave a: it was written here", "leave b: it was written here"]);
});

test("a setting that was removed here comes back only with --overwrite", async () => {
  const { from, to, run } = await site(["a"]);
  const keep = { tags: true };
  await send("PUT", `${from}?tagging`, "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>");
  const tagsHere = async () => (await new Buckets(s3.client, realRuntime("warn")).readSettings(to.slice(1))).tags;
  expect([await run({ keep }), await run({ keep }), await tagsHere()]).toEqual([[], [], [["a", "b"]]]);
  await send("DELETE", `${to}?tagging`);
  expect([await run({ keep }), await tagsHere()]).toEqual([["INCOMPLETE"], undefined]);
  expect([await run({ keep, overwrites: true }), await tagsHere()]).toEqual([[], [["a", "b"]]]);
});

test("a dry run fails for an encrypted object as the import does", async () => {
  const { from, remote, run } = await site(["a"]);
  await send("PUT", `${from}/b`, "secret");
  const headers = remote.headers.bind(remote);
  remote.headers = async (object) => new Map(await headers(object)).set("x-amz-server-side-encryption", "AES256");
  Object.defineProperty(remote, "isMinio", { value: true });
  expect([await run({ dryRun: true }), await run({ dryRun: true, acceptsUnencrypted: true })]).toEqual([
    ["NOT_ALLOWED"],
    ["copy b"],
  ]);
});

test.if(LONG)("holds and retention are carried for old versions too, and a hold that was set here stays", async () => {
  const { from, to, run } = await site(["held", "mine", "retained"], { isLocked: true });
  const until = new Date(Date.now() + 3_600_000).toISOString();
  await hold(`${from}/held`, "ON");
  await send(
    "PUT",
    `${from}/retained?retention`,
    `<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>${until}</RetainUntilDate></Retention>`,
  );
  await send("PUT", `${from}/retained`, "new");
  await hold(`${to}/mine`, "ON");
  const left = ["INCOMPLETE", "leave mine: it has its own legal hold here"];
  expect(await run()).toEqual([...left, "copy retained", "update held: legal hold", "update retained: retention"].sort());
  expect((await s3.client.head(`${to}/retained`, { version: 1 })).headers).toMatchObject({
    [MODE]: "COMPLIANCE",
    [UNTIL]: until,
  });
  expect((await headersOf(`${to}/held`))[HOLD]).toBe("ON");
  await hold(`${from}/held`, "OFF");
  expect(await run()).toEqual([...left, "update held: legal hold"]);
  expect([(await headersOf(`${to}/held`))[HOLD], (await headersOf(`${to}/mine`))[HOLD]]).toEqual(["OFF", "ON"]);
});

test.if(LONG)("with versioning, the source may go back, but what was deleted here stays deleted", async () => {
  const { from, to, run } = await site(["back", "erased", "marked", "undeleted", "written"], { isLocked: true });
  const idOf = (answer) => answer.headers.get("x-amz-version-id");
  const [newer, marker] = [idOf(await send("PUT", `${from}/back`, "new")), idOf(await send("DELETE", `${from}/undeleted`))];
  await send("PUT", `${from}/erased`, "new");
  expect(await run()).toEqual(["copy back", "copy erased", "delete undeleted"]);
  await send("DELETE", `${from}/back?versionId=${newer}`);
  await send("DELETE", `${from}/undeleted?versionId=${marker}`);
  await send("DELETE", `${to}/erased?versionId=${idOf(await send("GET", `${to}/erased`))}`);
  await send("DELETE", `${to}/marked`);
  await send("PUT", `${to}/written`, "here");
  const actions = (await run()).map((line) => line.split(":")[0]);
  expect(actions).toEqual(["INCOMPLETE", "copy back", "copy undeleted", "leave erased", "leave marked", "leave written"]);
});

test.each([
  ["a key that cannot see locks releases no hold", { [HOLD]: "ON" }, {}, { seesLocks: false, replaces: "all" }, [], []],
  ["a copy without a record gets a hold", {}, { [HOLD]: "ON" }, {}, ["legal hold"], []],
  ["a copy without a record keeps its hold", { [HOLD]: "ON" }, { [HOLD]: "OFF" }, {}, [], ["legal hold"]],
  ["--overwrite releases it", { [HOLD]: "ON" }, { [HOLD]: "OFF" }, { replaces: "all" }, ["legal hold"], []],
  ["the order of tags does not count", { "x-amz-tagging": "a=1&b=2" }, { "x-amz-tagging": "b=2&a=1" }, {}, [], []],
])("%s", (_, own, source, more, carried, kept) => {
  const options = { path: "/a", replaces: "imported", seesLocks: true, nowMs: 0, ...more };
  expect(relabelling({ headers: own }, { headers: source }, options)).toMatchObject({ carried, kept });
});

test.each([
  ["a copy of a source that has changed since", {}, 20_000, true],
  ["a write after the source's last change", {}, 5_000, false],
  ["a put with its own time", { modifiedAtMs: 9_999 }, 20_000, false],
  ["a put by an access key", { by: "KEY", metadata: { mtime: "1" } }, 20_000, false],
  ["a moved copy", { fileId: "a" }, 20_000, false],
  ["a copy by this user whose source is gone", {}, undefined, true],
  ["such a file by somebody else", { by: "other@host" }, undefined, false],
])("without an origin, %s is recognized", (_, differences, sourceMs, isImported) => {
  const version = {
    headers: { etag: "a" },
    metadata: {},
    modifiedAtMs: 1_000,
    writtenAtMs: 10_000,
    by: "me@host",
    ...differences,
  };
  const latest = sourceMs && { etag: "b", modifiedAt: new Date(sourceMs).toISOString() };
  expect(new ForeignWrites("me@host", false).isImported("/a", version, latest)).toBe(isImported);
});

test("an object that the last import may have missed does not count as deleted", async () => {
  const nowMs = Date.parse("2026-01-10T00:00:00Z");
  const [old, seen, missed] = ["01-08T00", "01-09T23", "01-09T22"].map((at) => ({ etag: "a", modifiedAt: `2026-${at}:00:00Z` }));
  const first = new LastImport(["source"], [], nowMs);
  first.add("/a", seen);
  let settings = {};
  await first.store({ change: (_, changed) => (settings = changed(settings)) }, "bucket", "");
  const included = (source: string) =>
    [old, seen, missed].map((one) => new LastImport([source], settings.imports, nowMs + 1e9).includes("/a", one));
  expect([included("source"), included("other")]).toEqual([
    [true, true, false],
    [false, false, false],
  ]);
});
