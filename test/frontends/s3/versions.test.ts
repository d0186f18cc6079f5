/** Versions as S3 clients see them, through a real gateway. What S3 itself answers was recorded by the authors of LocalStack. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { Client } from "../../../src/client/client.ts";
import { LONG } from "../../support/long.ts";
import { ServedS3 } from "./served.ts";

const VERSIONED = ["history", "markers", "pages", "named", "full", "sole"] as const;
let s3: ServedS3;

async function setVersioning(bucket: string, status: string): Promise<number> {
  const body = `<VersioningConfiguration><Status>${status}</Status></VersioningConfiguration>`;
  return (await s3.send("PUT", `/${bucket}?versioning`, body)).status;
}

beforeAll(async () => {
  s3 = await ServedS3.start();
  const create = async (bucket: string) => [(await s3.send("PUT", `/${bucket}`)).status, await setVersioning(bucket, "Enabled")];
  expect(await Promise.all(VERSIONED.map(create))).toEqual(VERSIONED.map(() => [200, 200]));
});

afterAll(async () => {
  await s3[Symbol.asyncDispose]();
});

async function idOf(method: "PUT" | "DELETE", path: string, body?: string): Promise<string | null> {
  return (await s3.send(method, path, body)).headers.get("x-amz-version-id");
}

/** All items of a listing that is read in pages of this size. */
async function listInPages(bucket: string, size: number): Promise<readonly string[]> {
  const all: string[] = [];
  for (let query = ""; ;) {
    const { items, next, isTruncated } = await list(bucket, `&max-keys=${size}${query}`);
    all.push(...items);
    if (isTruncated === "false") return all;
    expect(items).toHaveLength(size);
    query = `&key-marker=${encodeURIComponent(next[0] ?? "")}&version-id-marker=${next[1]}`;
  }
}

/** Each version as `KEY ID`, a delete marker with "-" in front, the latest with "*" behind, and a common prefix as it is. */
async function list(bucket: string, query = "") {
  const { status, xml } = await s3.send("GET", `/${bucket}?versions${query}`);
  const items = (xml?.children ?? []).flatMap((node) => {
    if (node.name === "CommonPrefixes") return [node.textOf("Prefix") ?? ""];
    if (node.name !== "Version" && node.name !== "DeleteMarker") return [];
    const latest = node.textOf("IsLatest") === "true" ? "*" : "";
    return [`${node.name === "Version" ? "" : "-"}${node.textOf("Key")} ${node.textOf("VersionId")}${latest}`];
  });
  const next = ["NextKeyMarker", "NextVersionIdMarker"].map((name) => xml?.textOf(name));
  return { status, items, next, isTruncated: xml?.textOf("IsTruncated") };
}

test("every version has an id, and deleting the newest brings back the one before it", async () => {
  const ids = [];
  for (const body of ["one", "two", "three"]) ids.push(await idOf("PUT", "/history/a", body));
  expect((await list("history")).items).toEqual([`a ${ids[2]}*`, `a ${ids[1]}`, `a ${ids[0]}`]);
  const first = await s3.send("GET", `/history/a?versionId=${ids[0]}`);
  expect([first.text, first.headers.get("x-amz-version-id")]).toEqual(["one", ids[0] ?? ""]);

  const removed = await s3.send("DELETE", `/history/a?versionId=${ids[2]}`);
  expect([removed.status, removed.headers.get("x-amz-version-id"), removed.headers.get("x-amz-delete-marker")]).toEqual([
    204,
    ids[2] ?? "",
    null,
  ]);
  expect((await s3.send("GET", "/history/a")).text).toBe("two");
  const gone = await s3.send("GET", `/history/a?versionId=${ids[2]}`);
  expect([gone.status, gone.xml?.textOf("Code")]).toEqual([404, "NoSuchVersion"]);
  expect((await s3.send("GET", "/history/a?versionId=nonsense")).status).toBe(400);
  expect((await s3.send("DELETE", `/history/a?versionId=${ids[2]}`)).status).toBe(204); // a client that missed the answer
});

test("a delete marker hides an object until it is deleted itself", async () => {
  const [one, marker] = [await idOf("PUT", "/markers/a", "one"), await idOf("DELETE", "/markers/a")];
  const hidden = await s3.send("GET", "/markers/a");
  const shown = ["x-amz-delete-marker", "x-amz-version-id"].map((name) => hidden.headers.get(name));
  expect([hidden.status, ...shown]).toEqual([404, "true", marker]);
  const named = await s3.send("HEAD", `/markers/a?versionId=${marker}`);
  expect([named.status, named.headers.get("allow")]).toEqual([405, "DELETE"]);
  expect((await list("markers")).items).toEqual([`-a ${marker}*`, `a ${one}`]);
  expect((await s3.send("GET", "/markers")).xml?.all("Contents")).toEqual([]);

  // S3 makes a marker also if there is no object.
  const absent = await idOf("DELETE", "/markers/b");
  const object = (key: string, id: string | null) => `<Object><Key>${key}</Key><VersionId>${id}</VersionId></Object>`;
  const both = `<Delete>${object("a", marker)}${object("b", absent)}<Object><Key>c</Key></Object></Delete>`;
  const answer = await s3.send("POST", "/markers?delete", both);
  const deleted = answer.xml?.all("Deleted").map((node) => node.children.map(({ text }) => text));
  expect(deleted).toEqual([
    ["a", marker, "true", marker],
    ["b", absent, "true", absent],
    ["c", "true", expect.stringMatching(/^1-[0-9a-f]{16}$/)],
  ]);
  expect((await s3.send("GET", "/markers/a")).text).toBe("one");
});

test("a bucket that suspends versioning has one null version of each object", async () => {
  await s3.send("PUT", "/paused");
  await idOf("PUT", "/paused/folder/gone", "before");
  await idOf("DELETE", "/paused/folder/gone");
  expect(await idOf("PUT", "/paused/a", "before")).toBeNull();
  expect((await list("paused")).items).toEqual(["a null*"]);
  await setVersioning("paused", "Enabled");
  const own = await idOf("PUT", "/paused/a", "own");
  expect((await s3.send("GET", "/paused/a?versionId=null")).text).toBe("before");
  await setVersioning("paused", "Suspended");
  expect((await s3.send("GET", "/paused?versioning")).xml?.textOf("Status")).toBe("Suspended");
  for (const body of ["2", "3"]) expect(await idOf("PUT", "/paused/a", body)).toBeNull();
  expect((await list("paused", "&delimiter=/")).items).toEqual(["a null*", `a ${own}`]);
  expect((await s3.send("GET", "/paused/a")).headers.get("x-amz-version-id")).toBe("null");
  expect(await idOf("DELETE", "/paused/a")).toBe("null");
  expect((await list("paused")).items).toEqual(["-a null*", `a ${own}`]);
  expect(await idOf("DELETE", "/paused/a?versionId=null")).toBe("null");
  expect((await list("paused")).items).toEqual([`a ${own}*`]);
});

test("the pages of a listing have every version once, in order", async () => {
  const keys = ["a/1", "a/2", "b", "ü"];
  const all: string[] = [];
  for (const key of keys) {
    const ids = [];
    for (const body of ["one", "two", "three"]) ids.push(await idOf("PUT", `/pages/${encodeURIComponent(key)}`, body));
    all.push(...ids.reverse().map((id, at) => `${key} ${id}${at === 0 ? "*" : ""}`));
  }
  expect((await list("pages")).items).toEqual(all);
  expect(await listInPages("pages", 2)).toEqual(all);
  const folders = await list("pages", "&delimiter=/&max-keys=1");
  expect(folders).toMatchObject({ items: ["a/"], next: ["a/", undefined], isTruncated: "true" });
  expect((await list("pages", "&delimiter=/&max-keys=1&key-marker=a/")).items).toEqual(all.slice(6, 7));
  expect((await list("pages", "&prefix=a/2&encoding-type=url")).items).toEqual(all.slice(3, 6));
  expect((await list("pages", "&max-keys=0")).isTruncated).toBe("false");
});

test("an old version can be copied, tagged and restored", async () => {
  const old = await idOf("PUT", "/named/a", "old");
  const marker = await idOf("DELETE", "/named/a");
  await idOf("PUT", "/named/a", "new");
  const tagging = "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>";
  expect((await s3.send("PUT", `/named/a?tagging&versionId=${old}`, tagging)).headers.get("x-amz-version-id")).toBe(old);
  const tagsOf = async (query: string) => (await s3.send("GET", `/named/a?tagging${query}`)).text.includes("<Key>k</Key>");
  expect([await tagsOf(`&versionId=${old}`), await tagsOf("")]).toEqual([true, false]);
  const copy = (id: string | null) => s3.send("PUT", "/named/a", "", { "x-amz-copy-source": `/named/a?versionId=${id}` });
  expect((await copy(marker)).status).toBe(400);
  expect((await copy(old)).headers.get("x-amz-copy-source-version-id")).toBe(old);
  expect((await s3.send("GET", "/named/a")).text).toBe("old");
});

test("a bucket can be deleted only when no version is left", async () => {
  const ids = [await idOf("PUT", "/full/a", "one"), await idOf("DELETE", "/full/a")];
  for (const id of ids) {
    expect((await s3.send("DELETE", "/full")).xml?.textOf("Code")).toBe("BucketNotEmpty");
    await s3.send("DELETE", `/full/a?versionId=${id}`);
  }
  expect((await list("full")).items).toEqual([]);
  expect((await s3.send("DELETE", "/full")).status).toBe(204);
});

test("a bucket whose directory was deleted can be created again, and has the versions that must stay", async () => {
  for (const bucket of ["plain", "kept"]) await s3.send("PUT", `/${bucket}`);
  await setVersioning("kept", "Enabled");
  const id = await idOf("PUT", "/kept/a", "text");
  // This is what `qdfs rm -r` does.
  for (const name of ["/kept/a", "/kept/", "/plain/"]) await s3.client.remove(name);
  for (const bucket of ["plain", "kept"]) {
    expect((await s3.send("PUT", `/${bucket}`)).status).toBe(200);
    expect((await s3.send("PUT", `/${bucket}`)).xml?.textOf("Code")).toBe("BucketAlreadyOwnedByYou");
  }
  expect((await s3.send("GET", `/kept/a?versionId=${id}`)).text).toBe("text");
  expect((await s3.send("GET", "/kept?versioning")).xml?.textOf("Status")).toBe("Enabled");
});

test.if(LONG)("a null version stays, however many versions follow it", async () => {
  await s3.send("PUT", "/earlier");
  await idOf("PUT", "/earlier/a", "before");
  await setVersioning("earlier", "Enabled");
  const ids = [];
  for (let count = 0; count < 25; count += 1) ids.push(await idOf("PUT", "/earlier/a", String(count)));
  expect(await listInPages("earlier", 10)).toEqual([...ids.reverse().map((id, at) => `a ${id}${at === 0 ? "*" : ""}`), "a null"]);
  expect((await s3.send("GET", "/earlier/a?versionId=null")).text).toBe("before");
  for (const id of ids) await idOf("DELETE", `/earlier/a?versionId=${id}`);
  expect((await s3.send("GET", "/earlier/a")).text).toBe("before");
});

test("a listing reads only the heads of objects with a history, and is the same as one that reads all heads", async () => {
  await s3.send("PUT", "/sole/one", "1", { "x-amz-storage-class": "STANDARD_IA" });
  for (const key of ["deleted", "discarded", "two"]) await idOf("PUT", `/sole/${key}`, "1");
  await list("sole");
  for (const key of ["deleted", "marked"]) await idOf("DELETE", `/sole/${key}`);
  for (const key of ["marked", "two"]) await idOf("PUT", `/sole/${key}`, "2");
  await idOf("DELETE", `/sole/discarded?versionId=${await idOf("PUT", "/sole/discarded", "2")}`);
  const pages = () =>
    Promise.all(["", "&delimiter=/", "&max-keys=3"].map(async (query) => (await s3.send("GET", `/sole?versions${query}`)).text));
  using reads = spyOn(Client.prototype, "versions");
  const keysRead = () => [...new Set(reads.mock.calls.map(([path]) => path.replace("/sole/", "")))].sort();
  const fromCatalogue = await pages();
  expect(keysRead()).toEqual(["deleted", "marked", "two"]);
  const { names } = Client.prototype;
  using _ = spyOn(Client.prototype, "names").mockImplementation(function (this: Client, prefix, options) {
    return names.call(this, prefix, { ...options, soleOperations: false });
  });
  expect(await pages()).toEqual(fromCatalogue);
  expect(keysRead()).toHaveLength(5);
});
