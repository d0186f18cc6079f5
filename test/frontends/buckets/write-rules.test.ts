/** Every front end enforces exactly the rules of its row in WRITE_RULES. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { LOCK } from "../../../src/core/cluster/retention/locks.ts";
import { bucketNameFindings } from "../../../src/core/doctor/bucket-names.ts";
import { checkBucketRename } from "../../../src/frontends/buckets/bucket-rename.ts";
import { ObjectWrite, WRITE_RULES } from "../../../src/frontends/buckets/object-writes.ts";
import { invalidBuckets } from "../../../src/frontends/doctor/invalid-buckets.ts";
import { etagOf } from "../../../src/frontends/s3-protocol/attributes.ts";
import { allow, ROOT_KEY, SharedConsole, userWith, type Visitor } from "../console/shared-console.ts";
import { errnoOf, type MountedProgram, mountOn } from "../mount/mounted.ts";

const CONTENT = "0123456789";
const md5 = (bytes: string | Buffer) => createHash("md5").update(bytes).digest();
const ETAGS = [md5(CONTENT).toString("hex"), `${md5(md5(CONTENT)).toString("hex")}-1`];

let served: SharedConsole;
let operator: Visitor;
let user: Visitor;
let mounted: MountedProgram;

const put = (path: string) => served.s3.client.put(path, Buffer.from(CONTENT));
const head = (path: string) => served.s3.client.head(path);

beforeAll(async () => {
  served = await SharedConsole.start("open");
  const { buckets, s3 } = served;
  await Promise.all([
    buckets.create("plain", ""),
    buckets.create("small", "", false, { exemptsWriters: true, quotaBytes: CONTENT.length - 1 }),
    buckets.create("copy", "", false, { exemptsWriters: true, copyOf: "http://source.invalid/copy" }),
    buckets.create("locked", "", true, { objectLock: { mode: "GOVERNANCE", days: 1 } }),
    buckets.makeDirectory("My Photos"),
    buckets.create("deleted", "").then(() => buckets.remove("deleted", "")),
    served.changeUsers(userWith("anna", allow(["*"]))),
  ]);
  [operator, user] = [await served.signIn(ROOT_KEY.accessKey), await served.signIn("anna")];
  mounted = await mountOn(served, { name: "a", client: s3.client }, { timeoutMs: 60_000 });
});

afterAll(async () => {
  await mounted?.files.stop();
  await served?.[Symbol.asyncDispose]();
});

async function source(): Promise<string> {
  const path = `/plain/source-${crypto.randomUUID()}`;
  await served.s3.send("PUT", path, CONTENT);
  return path;
}

async function s3Multipart(path: string): Promise<string> {
  const begun = await served.s3.send("POST", `${encodeURI(path)}?uploads`);
  if (begun.status !== 200) return begun.text;
  const upload = `${encodeURI(path)}?uploadId=${begun.xml?.textOf("UploadId")}`;
  const part = await served.s3.send("PUT", `${upload}&partNumber=1`, CONTENT);
  if (part.status !== 200) return part.text;
  const parts = `<Part><PartNumber>1</PartNumber><ETag>${part.headers.get("etag")}</ETag></Part>`;
  return (await served.s3.send("POST", upload, `<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`)).text;
}

async function consoleMultipart(path: string): Promise<string> {
  const { code, json, text } = await operator.call("PUT part", { path, number: "1" }, CONTENT);
  return code === "OK" ? (await operator.call("POST upload", { path, upload: json.upload, parts: "1" })).text : text;
}

async function consoleRestore(path: string): Promise<string> {
  await put(path);
  await served.s3.client.remove(path);
  return (await operator.call("POST restore", { path })).text;
}

async function mountWrite(path: string): Promise<string> {
  await errnoOf(mounted.mkdir(path.split("/")[1]));
  const errno = await errnoOf(mounted.writeFile(path.slice(1), CONTENT));
  await mounted.kernel.idle();
  return errno;
}

/** Each writer tries to store CONTENT at a path, and returns the answer. */
const WRITERS: readonly [name: string, row: keyof typeof WRITE_RULES, write: (path: string) => Promise<unknown>][] = [
  ["put-object", "s3", async (path) => (await served.s3.send("PUT", encodeURI(path), CONTENT)).text],
  [
    "copy-object",
    "s3",
    async (path) => (await served.s3.send("PUT", encodeURI(path), "", { "x-amz-copy-source": await source() })).text,
  ],
  ["s3-multipart", "s3", s3Multipart],
  ["operator-upload", "console", async (path) => (await operator.call("PUT content", { path }, CONTENT)).text],
  ["user-upload", "console", async (path) => (await user.call("PUT content", { path }, CONTENT)).text],
  ["console-multipart", "console", consoleMultipart],
  ["console-move", "console", async (to) => (await operator.call("POST move-files", {}, [{ path: await source(), to }])).text],
  ["console-restore", "consoleRestore", consoleRestore],
  ["mount", "mount", mountWrite],
  ["library", "client", put],
];

/** The promised behavior is repeated here so that a change of the table does not pass unnoticed. */
const ENFORCED = {
  s3: ["existingBucket", "readOnlyCopy", "quota", "defaultRetention", "md5Etag"],
  console: ["existingBucket", "validBucketName", "readOnlyCopy", "quota", "defaultRetention", "md5Etag"],
  consoleRestore: ["readOnlyCopy", "quota", "defaultRetention"],
  mount: ["quota", "defaultRetention"],
  client: [],
};

test.concurrent.each(WRITERS)("%s enforces the rules of the row %s, and no others", async (name, row, write) => {
  // The name is decomposed (NFD), and must be stored as it is.
  const pathIn = (bucket: string) => `/${bucket}/${name}-e\u0301`;
  const isRefused = async (bucket: string, reason: RegExp): Promise<boolean> => {
    const answer = await write(pathIn(bucket));
    if ((await head(pathIn(bucket)))?.sizeBytes === CONTENT.length) return false;
    expect(answer).toMatch(reason);
    return true;
  };
  await write(pathIn("locked"));
  const stored = await head(pathIn("locked"));
  const observed = {
    existingBucket: await isRefused(`missing-${name}`, /bucket does not exist/),
    validBucketName: await isRefused("My Photos", /not a valid bucket/),
    readOnlyCopy: await isRefused("copy", /read-only copy/),
    quota: await isRefused("small", /no room|EDQUOT/),
    defaultRetention: stored.headers[LOCK.MODE] === "GOVERNANCE",
    md5Etag: ETAGS.includes(etagOf(stored)),
  };
  expect(WRITE_RULES[row]).toMatchObject(observed);
  expect(Object.keys(observed).filter((rule) => observed[rule])).toEqual(ENFORCED[row]);
});

test("a write is undone if its bucket was deleted while it ran", async () => {
  const { buckets, s3 } = served;
  await buckets.makeDirectory("brief");
  const write = await ObjectWrite.begin({ buckets, client: s3.client }, WRITE_RULES.console, "/brief/a");
  await s3.client.remove("/brief/");
  buckets.forgetAll();
  await expect(write.confirm(await put("/brief/a"))).rejects.toMatchObject({ code: "NoSuchBucket" });
  expect(await head("/brief/a")).toBeUndefined();
});

describe("an operator in the console", () => {
  test.concurrent.each(["/loose", "/new-bucket/", "//a", "/New Folder/a", "/deleted/a"])("cannot create %s", async (path) => {
    for (const call of ["PUT content", "PUT part", "POST create-folder"])
      expect((await operator.call(call, { path, number: "1" }, CONTENT)).code).toMatch(/BAD_USAGE|NOT_FOUND/);
    const from = await source();
    expect((await operator.call("POST move-files", {}, [{ path: from, to: path }])).json[0].failure).toBeString();
    expect(await head(from)).toBeDefined();
    expect((await served.s3.client.names(path)).entries).toEqual([]);
  });

  test.concurrent("moves files and folders from outside the buckets into one, and can undo their deletion", async () => {
    await Promise.all([put("/Old Files/a"), served.buckets.makeDirectory("Old Files"), consoleRestore("/outside")]);
    const paths = ["/outside", "/Old Files/a", "/Old Files/"];
    await operator.call(
      "POST move-files",
      {},
      paths.map((path) => ({ path, to: `/plain${path}` })),
    );
    for (const path of paths) expect([await head(path), await head(`/plain${path}`)]).toEqual([undefined, expect.anything()]);
  });

  test.concurrent("reads the copy of a mirror, but deletes nothing in it", async () => {
    const { path } = await put("/copy/kept");
    const answers = [
      await operator.call("POST remove", { path }),
      await operator.call("POST move-files", {}, [{ path, to: "/plain/taken" }]),
      await operator.call("POST purge-files", {}, [{ path, version: 1 }]),
    ];
    for (const { text } of answers) expect(text).toContain("read-only copy");
    expect((await operator.call("GET content", { path })).text).toBe(CONTENT);
  });
});

test("ListBuckets leaves out the names that clients refuse, and the doctor names every invalid one", async () => {
  await Promise.all([put("/ab/a"), put("/My_Photos/a")]);
  const { text } = await served.s3.send("GET", "/");
  const listed = ["plain", "My_Photos", "My Photos", "ab"].filter((name) => text.includes(`<Name>${name}<`));
  expect(listed).toEqual(["plain", "My_Photos"]);
  expect((await served.s3.send("GET", "/ab/a")).text).toBe(CONTENT);
  expect(bucketNameFindings({ invalidBuckets: await invalidBuckets(served.s3.client, served.runtime) })).toMatchObject([
    { severity: "note", examples: ["/My Photos", "/ab"], fix: [expect.stringContaining("qdfs mv '/My Photos' /NAME")] },
    { severity: "note", examples: ["/My_Photos"] },
  ]);
});

test("a rename names the settings that would stay behind, and is refused if they protect files", async () => {
  const check = (path: string) => checkBucketRename(served.s3.client, path);
  expect(await check("/plain")).toBeUndefined();
  expect(await check("/small")).toEndWith(": quota, --strict off");
  expect(await check("/copy")).toMatch(/: (mirror, --strict off|--strict off, mirror)$/);
  await expect(check("/locked")).rejects.toThrow("with object lock and versioning");
});

test("neither S3 nor the console deletes a version that --keep covers", async () => {
  await served.buckets.create("kept", "", false, { keep: { forMs: 3_600_000, isOwn: true }, versioned: [{ fromMs: 0 }] });
  const path = "/kept/a";
  for (const { headers } of [await served.s3.send("PUT", path, CONTENT), await served.s3.send("DELETE", path)])
    expect((await served.s3.send("DELETE", `${path}?versionId=${headers.get("x-amz-version-id")}`)).text).toContain("--keep");
  expect((await operator.call("POST purge-files", {}, [{ path, version: 1 }])).text).toContain("--keep");
  expect(await served.s3.client.versions(path)).toHaveLength(2);
});
