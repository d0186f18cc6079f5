/** What the web console's calls for files do. rights.test.ts checks who may make them. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { createHash } from "node:crypto";
import { Client } from "../../../src/client/client.ts";
import { unzip } from "../../../src/core/base/zip/zip.ts";
import { LOCK } from "../../../src/core/cluster/retention/locks.ts";
import { allow, deny, ROOT_KEY, SharedConsole, userWith, type Visitor } from "./shared-console.ts";

const ENCRYPTION = "s3:x-amz-server-side-encryption";
const DEMANDS = [
  allow(["*"], ["docs", "docs/*"]),
  deny(["PutObject"], ["docs/once/*"], { Null: { "s3:if-none-match": "true" } }),
  deny(["PutObject"], ["docs/aes/*"], { StringNotEquals: { [ENCRYPTION]: "AES256" } }),
  deny(["PutObject"], ["docs/kms/*"], { StringNotEquals: { [ENCRYPTION]: "aws:kms" } }),
  deny(["PutObject"], ["docs/plain/*"], { Null: { [ENCRYPTION]: "false" } }),
];

let served: SharedConsole;
let root: Visitor;
let anna: Visitor;

const put = (path: string, text = path, options = {}) => served.s3.client.put(path, Buffer.from(text), options);
const textOf = async (path: string) => Buffer.from((await served.s3.client.read(path)).bytes).toString();
const pathsIn = ({ json }) => json.entries.map(({ path }) => path);
const failuresIn = ({ json }) => json.map(({ failure }) => failure);
const treeOf = async (path: string) => pathsIn(await root.call("GET tree", { path }));

async function zipOf(visitor: Visitor, path: string, names: readonly string[]) {
  const { json } = await visitor.call("POST zip", { path }, names);
  const response = await fetch(`${served.link}/api/zip?${new URLSearchParams(json.query)}`, {
    headers: { cookie: visitor.cookie },
  });
  return Object.fromEntries([...unzip(await response.bytes(), 2 ** 20)].map(([name, content]) => [name, String(content)]));
}

beforeAll(async () => {
  served = await SharedConsole.start("open", { isEncrypted: true });
  const { buckets } = served;
  for (const name of ["docs", "docs-old", "hidden"]) await buckets.create(name, "test");
  await buckets.create("small", "test", false, { quotaBytes: 5 });
  const rights = [allow(["*"], ["docs", "docs/*", "docs-old", "docs-old/*"]), deny(["*"], ["docs/*secret*"])];
  await Promise.all([
    buckets.create("vault", "test", true, { objectLock: { mode: "GOVERNANCE", days: 1 } }),
    served.changeUsers(userWith("anna", ...rights, deny(["GetObjectTagging"], ["docs/*"])), userWith("bound", ...DEMANDS)),
  ]);
  [root, anna] = await Promise.all([served.signIn(ROOT_KEY.accessKey), served.signIn("anna")]);
});

afterAll(() => served?.[Symbol.asyncDispose]());

test("a user's root folder and trash consist of its buckets, page by page", async () => {
  for (const path of ["/docs/t1", "/docs/t2", "/docs-old/t3", "/hidden/t4"])
    await put(path).then(() => served.s3.client.remove(path));
  expect(pathsIn(await anna.call("GET files", { path: "/" })).sort()).toEqual(["/docs", "/docs-old"]);
  const first = await anna.call("GET trash", { path: "/", limit: "2" });
  const second = await anna.call("GET trash", { path: "/", limit: "2", after: first.json.next });
  expect([pathsIn(first), pathsIn(second), second.json.next]).toEqual([["/docs-old/t3", "/docs/t1"], ["/docs/t2"], ""]);
  const [{ changedAtMs, expiresAtMs }] = first.json.entries;
  expect(expiresAtMs - changedAtMs).toBe(7 * 24 * 3_600_000);
});

test("a user's listing of a folder does not describe the file of that name", async () => {
  const path = "/docs/only-a-file";
  await put(path);
  expect([pathsIn(await anna.call("GET files", { path })), pathsIn(await root.call("GET files", { path }))]).toEqual([
    [],
    [path],
  ]);
  await served.s3.client.remove(path);
  expect(pathsIn(await anna.call("GET trash", { path }))).toEqual([]);
});

test("a new folder is listed, and takes no name that exists", async () => {
  await put("/docs/new/file");
  const create = async (path: string) => (await anna.call("POST create-folder", { path })).code;
  const codes = [await create("/docs/new/a"), await create("/docs/new/a"), await create("/docs/new/file")];
  expect(codes).toEqual(["OK", "ALREADY_EXISTS", "ALREADY_EXISTS"]);
  expect(await treeOf("/docs/new")).toEqual(["/docs/new/a/", "/docs/new/file"]);
});

test("a move replaces no file, merges folders, and reports each file that stays", async () => {
  for (const name of ["from/a", "from/b", "from/secret", "to/b"]) await put(`/docs/${name}`);
  await put("/docs/from/tagged", "", { headers: () => ({ "x-amz-tagging": "a=b" }) });
  for (const name of ["from", "to"]) await served.s3.client.makeDirectory(`/docs/${name}`);
  const items = (await treeOf("/docs/from")).map((path) => ({ path, to: path.replace("from", "to") }));
  const denied = expect.stringMatching(/denied|may not|allow/i);
  const failures = failuresIn(await anna.call("POST move-files", {}, items));
  expect(failures).toEqual([undefined, undefined, "/docs/to/b exists, and was not replaced", denied, denied]);
  expect(await treeOf("/docs/from")).toEqual(["/docs/from/b", "/docs/from/secret", "/docs/from/tagged"]);
  expect([await textOf("/docs/to/a"), await textOf("/docs/to/b")]).toEqual(["/docs/from/a", "/docs/to/b"]);
});

test("a deletion of several files reports each, and leaves a bucket's own folder alone", async () => {
  await put("/docs/gone");
  const { json } = await root.call(
    "POST remove-files",
    { toTrash: "" },
    ["/docs/gone", "/docs/never", "/docs/"].map((path) => ({ path })),
  );
  const failed = (words: string) => ({ failure: expect.stringContaining(words) });
  expect(json).toMatchObject([{ isInTrash: true }, failed("not exist"), failed("is a bucket")]);
  // The call for one name has always accepted any marker.
  await served.s3.client.makeDirectory("/top");
  expect((await root.call("POST remove", { path: "/top/" })).code).toBe("OK");
});

test("a malformed or oversized batch is refused whole", async () => {
  await put("/docs/stays");
  const stays = { path: "/docs/stays" };
  for (const body of ["{", [], [stays, { path: "bucket /docs" }], Array.from({ length: 101 }, () => stays)])
    expect((await root.call("POST remove-files", {}, body)).code).toBe("BAD_REQUEST");
  expect(await textOf(stays.path)).toBe(stays.path);
});

test("purging deletes all versions of a deleted file, but none of one that was restored meanwhile", async () => {
  const { client } = served.s3;
  for (const name of ["a", "a", "b"]) await put(`/docs/purged/${name}`);
  for (const name of ["a", "b"]) await client.remove(`/docs/purged/${name}`);
  const { entries } = (await anna.call("GET trash", { path: "/docs/purged" })).json;
  expect(failuresIn(await anna.call("POST restore-files", {}, [{ path: "/docs/purged/b" }]))).toEqual([undefined]);
  expect(failuresIn(await anna.call("POST purge-files", {}, entries))).toEqual([
    undefined,
    expect.stringContaining("left alone"),
  ]);
  expect((await client.versions("/docs/purged/a")).map(({ tombstone }) => tombstone)).toEqual([true]);
  expect(await client.versions("/docs/purged/b")).toHaveLength(3);
  expect(pathsIn(await anna.call("GET trash", { path: "/docs/purged" }))).toEqual([]);
});

test("the trash shows the size that a restore brings back, also after two delete markers", async () => {
  const path = "/vault/twice/a";
  await put(path, "12345");
  for (const _ of [1, 2]) await served.s3.client.remove(path, { always: true });
  expect((await root.call("GET trash", { path: "/vault/twice" })).json.entries).toMatchObject([{ path, sizeBytes: 5 }]);
  await root.call("POST restore-files", {}, [{ path }]);
  expect(await textOf(path)).toBe("12345");
});

test("a restore from the trash leaves a file alone that is written and deleted after its version was permitted", async () => {
  const { client } = served.s3;
  const path = "/docs/raced";
  await put(path);
  await client.remove(path);
  const { restore } = Client.prototype;
  using _ = spyOn(Client.prototype, "restore").mockImplementation(async function (...args) {
    await put(path);
    await client.remove(path);
    return await restore.apply(this, args);
  });
  expect((await root.call("POST restore", { path, version: "0" })).code).toBe("VERSION_DIFFERS");
  await put(path);
  expect(failuresIn(await root.call("POST restore-files", {}, [{ path }]))).toEqual([expect.stringContaining("left alone")]);
});

test("uploaded, moved and restored files get the default retention, and purging leaves locked versions", async () => {
  await root.call("PUT content", { path: "/vault/whole" }, "1");
  const { upload } = (await root.call("PUT part", { path: "/vault/parts", number: "1" }, "1")).json;
  await root.call("POST upload", { path: "/vault/parts", parts: "1", upload });
  for (const path of ["/docs/to-vault", "/vault/restored", "/vault/unlocked"]) await put(path);
  await root.call("POST move-files", {}, [{ path: "/docs/to-vault", to: "/vault/moved" }]);
  await root.call("POST restore", { path: "/vault/restored", version: "1" });
  for (const name of ["whole", "parts", "moved", "restored"])
    expect([name, (await served.s3.client.head(`/vault/${name}`))?.headers[LOCK.MODE]]).toEqual([name, "GOVERNANCE"]);

  await root.call("POST remove-files", {}, [{ path: "/vault/whole" }, { path: "/vault/unlocked" }]);
  const { entries } = (await root.call("GET trash", { path: "/vault" })).json;
  expect(entries.map(({ expiresAtMs }) => expiresAtMs)).toEqual([null, null]);
  expect(failuresIn(await root.call("POST purge-files", {}, entries))).toEqual([
    undefined,
    "object lock protects 1 version; 0 deleted",
  ]);
  expect(pathsIn(await root.call("GET trash", { path: "/vault" }))).toEqual(["/vault/whole"]);
  expect((await served.s3.send("GET", "/vault?versions")).text).not.toContain("unlocked");
});

test("a quota holds for moves and restores", async () => {
  await put("/docs/large");
  await put("/small/deleted").then(() => served.s3.client.remove("/small/deleted"));
  const noRoom = [expect.stringContaining("no room")];
  expect(failuresIn(await root.call("POST move-files", {}, [{ path: "/docs/large", to: "/small/large" }]))).toEqual(noRoom);
  expect(failuresIn(await root.call("POST restore-files", {}, [{ path: "/small/deleted" }]))).toEqual(noRoom);
});

test("a quota holds for a part, and for a body without a Content-Length", async () => {
  expect((await root.call("PUT part", { path: "/small/part", number: "1" }, "123456")).code).toBe("STORAGE_FULL");
  const body = new ReadableStream({
    async pull(controller) {
      controller.enqueue(Buffer.from("123456"));
      await Bun.sleep(20); // a stream that has already ended is sent with its length
      controller.close();
    },
  });
  const headers = { cookie: root.cookie, origin: served.link };
  expect((await fetch(`${served.link}/api/content?path=/small/chunked`, { method: "PUT", body, headers })).status).toBe(507);
  expect(await served.s3.client.head("/small/chunked")).toBeUndefined();
});

test("an upload keeps its content type, and with ifAbsent replaces nothing", async () => {
  const query = { path: "/docs/typed", type: "text/csv", ifAbsent: "" };
  expect([(await anna.call("PUT content", query, "1")).code, (await anna.call("PUT content", query, "2")).code]).toEqual([
    "OK",
    "ALREADY_EXISTS",
  ]);
  expect((await served.s3.client.head(query.path))?.contentType).toBe("text/csv");
});

test("a policy that demands If-None-Match allows new files, and no replacement", async () => {
  const bound = await served.signIn("bound");
  const code = async (...call: Parameters<Visitor["call"]>) => (await bound.call(...call)).code;
  const [path, large] = ["/docs/once/a", "/docs/once/large"];
  expect(await code("GET at-stake", { path })).toBe("OK");
  expect(await code("PUT content", { path, ifAbsent: "" }, "first")).toBe("OK");
  expect(await code("PUT content", { path, ifAbsent: "" }, "second")).toBe("ALREADY_EXISTS");
  expect(await code("PUT content", { path }, "second")).toBe("ACCESS_DENIED");
  expect(await code("POST restore", { path, version: "1" })).toBe("ACCESS_DENIED");
  expect(await code("POST create-folder", { path: "/docs/once/folder" })).toBe("OK");

  const { upload } = (await bound.call("PUT part", { path: large, number: "1" }, "part")).json;
  expect(await code("POST upload", { path: large, upload, parts: "1" })).toBe("ACCESS_DENIED");
  expect(await code("POST upload", { path: large, upload, parts: "1", ifAbsent: "" })).toBe("OK");

  await put("/docs/to-move", "moved", { headers: () => ({ "x-amz-tagging": "a=b" }) });
  const moveTo = async (to: string) => failuresIn(await bound.call("POST move-files", {}, [{ path: "/docs/to-move", to }]));
  expect(await moveTo(path)).toEqual([expect.stringContaining("was not replaced")]);
  expect(await moveTo("/docs/once/moved")).toEqual([undefined]);
  expect(await textOf(path)).toBe("first");
});

test("a policy that demands AES256 is met only when the cluster is permanently encrypted", async () => {
  const bound = await served.signIn("bound");
  const folders = ["aes", "kms", "plain"];
  const codes = () =>
    Promise.all(folders.map(async (at) => (await bound.call("PUT content", { path: `/docs/${at}/a` }, "1")).code));
  expect(await codes()).toEqual(["ACCESS_DENIED", "ACCESS_DENIED", "OK"]);
  await served.s3.send("PUT", "/docs/aes/first", "1", { "x-amz-server-side-encryption": "AES256" });
  expect(await codes()).toEqual(["OK", "ACCESS_DENIED", "OK"]);
});

test("an upload gets the ETag that it would get through S3", async () => {
  const md5 = (content: string | Buffer) => createHash("md5").update(content).digest();
  const headersOf = async (path: string) => (await served.s3.send("HEAD", path)).headers;
  for (const content of ["", "small", "in chunks".repeat(20_000)]) {
    await anna.call("PUT content", { path: "/docs/etag" }, content);
    expect((await headersOf("/docs/etag")).get("etag")).toBe(`"${md5(content).toString("hex")}"`);
  }
  const path = "/docs/etag-of-parts";
  const { upload } = (await anna.call("PUT part", { path, number: "1" }, "first")).json;
  await anna.call("PUT part", { path, number: "2", upload }, "second");
  await anna.call("POST upload", { path, upload, parts: "2" });
  expect((await headersOf(path)).get("etag")).toBe(`"${md5(Buffer.concat([md5("first"), md5("second")])).toString("hex")}-2"`);
  expect((await headersOf(`${path}?partNumber=2`)).get("content-length")).toBe("6");
});

test("a cancelled upload cannot be completed", async () => {
  const path = "/docs/cancelled";
  const { upload } = (await anna.call("PUT part", { path, number: "1" }, "1")).json;
  await anna.call("POST abort-upload", { path, upload });
  expect((await anna.call("POST upload", { path, upload, parts: "1" })).json.details).toEqual({ field: "parts" });
  expect(await served.s3.client.head(path)).toBeUndefined();
});

test("the details of a file leave out the tags that the caller may not read", async () => {
  await put("/docs/details", "1", { metadata: { camera: "X" }, headers: () => ({ "x-amz-tagging": "a=b", etag: "e" }) });
  const detailsFor = async (visitor: Visitor) => (await visitor.call("GET file", { path: "/docs/details" })).json;
  expect(await detailsFor(root)).toMatchObject({ etag: "e", metadata: { camera: "X" }, tags: [["a", "b"]], hasLegalHold: false });
  expect(await detailsFor(anna)).toMatchObject({ etag: "e", tags: null });
});

test("a zip archive has safe names, and lists the files that it lacks", async () => {
  for (const name of ["a", "sub/b", "sub/../../up", "sub//c\\d", "sub/secret", "other"]) await put(`/docs/zip/${name}`, name);
  await served.s3.client.makeDirectory("/docs/zip/sub/empty");
  expect(await zipOf(anna, "/docs/zip", ["a", "sub/"])).toEqual({
    a: "a",
    "sub/b": "sub/b",
    "sub/%2E%2E/%2E%2E/up": "sub/../../up",
    "sub/%2Fc%5Cd": "sub//c\\d",
    "sub/empty/": "",
    "qdfs-missing-files.txt": 'Files that are missing from this archive: 1\n"sub/secret": you may not read it\n',
  });
});

test("a folder in a zip archive does not get the name of a file", async () => {
  for (const name of ["x", "x-y", "x/a", "x/a/b"]) await put(`/docs/both/${name}`, name);
  for (const names of [[], ["x/", "x", "x-y"]])
    expect(await zipOf(anna, "/docs/both", names)).toEqual({ x: "x", "x-y": "x-y", "x%2F/a": "x/a", "x%2F/a%2F/b": "x/a/b" });
});

test("a name that is selected twice counts once", async () => {
  await put("/docs/twice/a");
  expect((await anna.call("POST zip", { path: "/docs" }, ["twice/", "twice/"])).json.files).toBe(1);
});

test("a selection that is too long for a URL is downloaded all the same", async () => {
  const names = Array.from({ length: 20 }, (_, index) => `${index}`.padEnd(1_000, "x"));
  await Promise.all(names.map((name) => put(`/docs/long/${name}`, "")));
  expect(Object.keys(await zipOf(anna, "/docs/long", names))).toEqual(names.toSorted());
});

test("no stored file is sent as a page that could run scripts, and a video is sent in ranges", async () => {
  const view = (name: string, headers = {}) => root.call("GET view", { path: `/docs/${name}`, current: "1" }, undefined, headers);
  for (const name of ["a.html", "a.pdf", "a.svg", "a.mp4"])
    await put(`/docs/${name}`, "0123456789", { contentType: "text/html" });
  expect((await view("a.html")).code).toBe("BAD_REQUEST");
  expect(Object.fromEntries((await view("a.pdf")).headers)).toMatchObject({
    "content-type": "application/pdf",
    "x-content-type-options": "nosniff",
  });
  expect((await view("a.svg")).headers.get("content-security-policy")).toBe("sandbox; default-src 'none'");
  const ranges = await Promise.all(
    ["2-4", "7-", "-2", "8-99", "10-", "9-1"].map((range) => view("a.mp4", { range: `bytes=${range}` })),
  );
  expect(ranges.map(({ status, text }) => `${status} ${text}`)).toEqual([
    "206 234",
    "206 789",
    "206 89",
    "206 89",
    "416 ",
    "200 0123456789",
  ]);
  await put("/docs/a.mp4");
  expect((await view("a.mp4")).code).toBe("VERSION_DIFFERS");
});

/** The stored names on all pages of a listing. */
async function allPages(call: string, query: Record<string, string>, limit: number): Promise<readonly string[]> {
  const found: string[] = [];
  let after = "";
  do {
    const { json } = await root.call(call, { ...query, after, limit: `${limit}` });
    found.push(...json.entries.map(({ path, isDirectory }) => path.slice(query.path.length + 1) + (isDirectory ? "/" : "")));
    after = json.next;
  } while (after !== "");
  return found;
}

test("a listing has both a file and a folder of one name, wherever its pages end", async () => {
  for (const name of ["a", "b", "b/x", "c", "c/x", "d"]) await put(`/docs/twins/${name}`);
  for (const limit of [1, 2, 3, 4, 5, 6])
    for (const call of ["GET files", "GET names"])
      expect(await allPages(call, { path: "/docs/twins", begin: "" }, limit)).toEqual(["a", "b", "b/", "c", "c/", "d"]);
});

test("a search by prefix finds composed and decomposed names, however it is typed", async () => {
  const names = ["e\u0301a", "e\u0301b", "\u00e9c", "\u00e9d"];
  for (const name of [...names, "ez"]) await put(`/docs/accents/${name}`);
  for (const limit of [1, 2, 3, 4])
    for (const begin of ["\u00e9", "e\u0301"])
      expect(await allPages("GET names", { path: "/docs/accents", begin }, limit)).toEqual(names);
});

test("a listing tells a missing bucket from an empty bucket or folder", async () => {
  await served.buckets.create("vacant", "test");
  const lacksBucket = async (path: string) => (await root.call("GET files", { path })).json.hasNoBucket === true;
  const paths = ["/absent", "/absent/folder", "/vacant", "/vacant/folder"];
  expect(await Promise.all(paths.map(lacksBucket))).toEqual([true, true, false, false]);
});

test("a deletion, an upload and a restore spare a version that the user has not been shown", async () => {
  const path = "/docs/seen";
  for (const text of ["first", "shown", "unseen"]) await put(path, text);
  const { upload } = (await anna.call("PUT part", { path, number: "1" }, "part")).json;
  const changes = (current: string) => [
    () => anna.call("PUT content", { path, current }, "uploaded"),
    () => anna.call("POST upload", { path, current, upload, parts: "1" }),
    () => anna.call("POST restore", { path, current, version: "2" }),
  ];
  for (const change of changes("2")) expect((await change()).code).toBe("VERSION_DIFFERS");
  expect((await anna.call("POST restore", { path, current: "0", version: "2" })).code).toBe("VERSION_DIFFERS");
  const remove = async (version: number) => failuresIn(await anna.call("POST remove-files", {}, [{ path, version }]));
  expect(await remove(2)).toEqual([`${path} has changed since it was shown, and was left alone`]);
  expect(await textOf(path)).toBe("unseen");

  expect((await anna.call("POST restore", { path, current: "3", version: "2" })).code).toBe("OK");
  expect((await anna.call("PUT content", { path, current: "4" }, "uploaded")).code).toBe("OK");
  expect((await anna.call("POST upload", { path, current: "5", upload, parts: "1" })).code).toBe("OK");
  expect(await remove(6)).toEqual([undefined]);
  expect((await anna.call("POST restore", { path, current: "0", version: "6" })).code).toBe("OK");
});
