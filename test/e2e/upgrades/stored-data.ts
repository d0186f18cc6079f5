/**
 * What users can store in each release, and how they see it afterwards. Each `check` runs in the old release first, which shows
 * that it tests what that release has really stored.
 */
import { expect } from "bun:test";
import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { KIB, MIB, SETTINGS_KNOWN_MS } from "../../../src/core/limits.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { KEY_A, withKey } from "../../support/customer-keys.ts";
import { bytesOf, until } from "../../support/harness.ts";
import { RELEASE_0_1_0, releaseOf } from "../../support/old-release.ts";
import type { S3Key } from "../../support/s3-caller.ts";
import type { Store } from "./store.ts";

export interface StoredData {
  readonly name: string;
  /** The minor version of the first release that can store it. */
  readonly since: number;
  readonly needs?: (store: Store) => boolean;
  /** True if a backup does not hold it. */
  readonly isNotSaved?: boolean;
  /** Stores the data, and returns the check. */
  store(store: Store): Promise<(store: Store) => Promise<void>>;
}

/** Sends an S3 request with the root key, which must succeed. As SDKs do, it makes three attempts at a read that gets a 503. */
async function send({ s3 }: Store, method: string, path: string, body?: string | Buffer, more = {}) {
  const headers = { ...(body && { "content-md5": createHash("md5").update(body).digest("base64") }), ...more };
  const attempt = () => s3.send(method, path, { body, headers, keepalive: false });
  let answer = await attempt();
  for (let left = 2; left > 0 && method === "GET" && answer.status === 503; left--) answer = await Bun.sleep(1_000).then(attempt);
  const bytes = Buffer.from(await answer.arrayBuffer());
  if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${bytes}`);
  return { bytes, text: String(bytes), headers: answer.headers };
}

/** Expects these statuses for requests such as "GET /bucket/key". */
async function expectStatuses({ s3 }: Store, key: S3Key | undefined, expected: Record<string, number>): Promise<void> {
  const found: Record<string, number | string> = {};
  for (const request of Object.keys(expected)) {
    const [method, path] = request.split(" ");
    const answer = await s3.as(key).send(method, path, { keepalive: false });
    const text = await answer.text();
    found[request] = answer.status < 500 ? answer.status : text;
  }
  expect(found, `as ${key?.accessKey ?? "a stranger"}`).toEqual(expected);
}

async function fill(store: Store, bucket: string, ...keys: readonly string[]): Promise<void> {
  await send(store, "PUT", `/${bucket}`);
  for (const key of keys) await send(store, "PUT", `/${bucket}/${key}`, key);
}

/** From 0.11.0 on, a store refuses the programs of earlier releases. */
const acceptsRelease1 = ({ env, options }: Store): boolean => "QDFS_SUPERNODE" in env && options.minor < 11;

/** Changes a setting with the command of 0.1.0, which leaves the settings that it does not know beside it. */
async function setAsRelease1({ env }: Store, ...args: readonly string[]): Promise<void> {
  expect(await runCommand(releaseOf(RELEASE_0_1_0.commit), ["bucket", "set", ...args], { env })).toMatchObject({ exit: 0 });
  await Bun.sleep(SETTINGS_KNOWN_MS);
}

const tagsIn = (xml: string, tag: string): string[] =>
  [...xml.matchAll(new RegExp(`<${tag}>(.*?)</${tag}>`, "g"))].map((one) => one[1]);
const bucketOf = async (store: Store, bucket: string) => (await store.rows("bucket", "ls")).find(({ name }) => name === bucket);
const statement = (Effect: string, Action: string, name: string) => ({ Effect, Action, Resource: `arn:aws:s3:::${name}` });
const policyOf = (...Statement: readonly object[]): string => JSON.stringify({ Version: "2012-10-17", Statement });
const VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
const hasReplicas = ({ options }: Store): boolean => options.kind !== "qdfs server";

/** The IDs, sizes and ETags of all versions in all buckets. */
export async function allVersions(store: Store): Promise<Record<string, string[]>> {
  const versions: Record<string, string[]> = {};
  for (const bucket of tagsIn((await send(store, "GET", "/")).text, "Name")) {
    const { text } = await send(store, "GET", `/${bucket}?versions`);
    versions[bucket] = ["Key", "VersionId", "Size", "ETag"].flatMap((tag) => tagsIn(text.replace(/&quot;|&#34;/g, '"'), tag));
  }
  return versions;
}

export const STORED_DATA: readonly StoredData[] = [
  {
    name: "the newest formats",
    since: 10,
    async store(store) {
      if (store.options.minor === 10) await store.ok(["upgrade-store"]);
      await fill(store, "newest");
      const content = bytesOf(200 * KIB, 10);
      await send(store, "PUT", "/newest/inline", content);
      await send(store, "PUT", "/newest/sealed", content, withKey(KEY_A));
      return async (store) => {
        expect((await send(store, "GET", "/newest/inline")).bytes.equals(content)).toBe(true);
        expect((await send(store, "GET", "/newest/sealed", undefined, withKey(KEY_A))).bytes.equals(content)).toBe(true);
        await expectStatuses(store, store.rootKey, { "GET /newest/sealed": 400 });
      };
    },
  },
  {
    name: "files and their earlier versions",
    since: 0,
    async store(store) {
      const files = { small: [100 * KIB, 3_000], "ü ber/größe": [0, 4 * MIB + 1] };
      const versions = Object.entries(files).flatMap(([name, sizes]) =>
        sizes.map((size, at) => ({ path: `/files/${name}`, version: at + 1, content: bytesOf(size, size + 1) })),
      );
      for (const { path, content } of versions) await store.ok(["put", "-", path], content);
      return async (later) => {
        // Outside of buckets with versioning, a backup holds only current versions.
        const kept = versions.filter(({ version }) => later === store || version === 2);
        const read = await later.ok(["cat", ...kept.map(({ path, version }) => (version === 2 ? path : `${path}@1`))]);
        expect(read.equals(Buffer.concat(kept.map(({ content }) => content)))).toBe(true);
      };
    },
  },
  {
    name: "the trash",
    since: 0,
    isNotSaved: true,
    async store(store) {
      await store.ok(["put", "-", "/files/deleted"], "deleted");
      await store.ok(["rm", "/files/deleted"]);
      return async (store) => {
        expect(await store.rows("trash", "/files")).toMatchObject([{ path: "/files/deleted" }]);
        expect(String(await store.ok(["cat", "/files/deleted@1"]))).toBe("deleted");
      };
    },
  },
  {
    name: "versions of objects, with headers, tags and parts",
    since: 1,
    async store(store) {
      await fill(store, "versions");
      await send(store, "PUT", "/versions?versioning", VERSIONING);
      const headers = { "x-amz-meta-colour": "red", "content-type": "text/red", "cache-control": "no-store" };
      await send(store, "PUT", "/versions/key", "first", { ...headers, "x-amz-tagging": "kind=old" });
      // A head has room for fewer versions than these.
      for (let count = 0; count < 30; count += 1) await send(store, "PUT", "/versions/key", "later");
      await send(store, "DELETE", "/versions/key");
      const [id] = tagsIn((await send(store, "POST", "/versions/parts?uploads")).text, "UploadId");
      const [upload, content] = [`/versions/parts?uploadId=${id}`, bytesOf(300 * KIB, 1)];
      const etag = (await send(store, "PUT", `${upload}&partNumber=1`, content)).headers.get("etag");
      const part = `<Part><PartNumber>1</PartNumber><ETag>${etag}</ETag></Part>`;
      await send(store, "POST", upload, `<CompleteMultipartUpload>${part}</CompleteMultipartUpload>`);
      return async (store) => {
        const listed = tagsIn((await send(store, "GET", "/versions?versions&prefix=key")).text, "Version");
        expect(listed).toHaveLength(31);
        const path = `/versions/key?versionId=${tagsIn(listed.at(-1), "VersionId")}`;
        const first = await send(store, "GET", path);
        expect([first.text, first.headers.toJSON()]).toMatchObject(["first", headers]);
        expect(tagsIn((await send(store, "GET", `${path}&tagging`)).text, "Value")).toEqual(["old"]);
        expect((await send(store, "GET", "/versions/parts")).bytes.equals(content)).toBe(true);
        expect((await send(store, "GET", "/versions?versioning")).text).toContain("Enabled");
        await expectStatuses(store, store.rootKey, { "GET /versions/key": 404 });
        await expectStatuses(store, undefined, { "GET /versions/parts": 403, "GET /versions": 403 });
      };
    },
  },
  {
    name: "object locks",
    since: 1,
    async store(store) {
      await send(store, "PUT", "/locked", undefined, { "x-amz-bucket-object-lock-enabled": "true" });
      const date = new Date(Date.now() + 86_400_000).toISOString().replace(/\.\d+/, "");
      const retention = { "x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": date };
      await send(store, "PUT", "/locked/retained", "x", retention);
      await send(store, "PUT", "/locked/held", "x", { "x-amz-object-lock-legal-hold": "ON" });
      const rule = "<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>7</Days></DefaultRetention></Rule>";
      const enabled = "<ObjectLockEnabled>Enabled</ObjectLockEnabled>";
      await send(store, "PUT", "/locked?object-lock", `<ObjectLockConfiguration>${enabled}${rule}</ObjectLockConfiguration>`);
      return async (store) => {
        expect((await send(store, "GET", "/locked?object-lock")).text).toContain(rule);
        expect((await send(store, "GET", "/locked/retained?retention")).text).toContain(date.slice(0, -1));
        for (const path of ["/locked/retained", "/locked/held"]) {
          const id = (await send(store, "HEAD", path)).headers.get("x-amz-version-id");
          await expectStatuses(store, store.rootKey, { [`DELETE ${path}?versionId=${id}`]: 403 });
        }
      };
    },
  },
  {
    name: "bucket settings",
    since: 1,
    async store(store) {
      await fill(store, "site", "page");
      await store.ok(["bucket", "set", "site", "--public", "read", "--quota", "1MiB"]);
      const expiry = "<Filter><Prefix>tmp/</Prefix></Filter><Status>Enabled</Status><Expiration><Days>30</Days></Expiration>";
      const cors = "<AllowedOrigin>https://example.org</AllowedOrigin><AllowedMethod>GET</AllowedMethod>";
      await send(store, "PUT", "/site?lifecycle", `<LifecycleConfiguration><Rule>${expiry}</Rule></LifecycleConfiguration>`);
      await send(store, "PUT", "/site?cors", `<CORSConfiguration><CORSRule>${cors}</CORSRule></CORSConfiguration>`);
      return async (store) => {
        const { text } = await send(store, "GET", "/site?lifecycle");
        expect([tagsIn(text, "Prefix"), tagsIn(text, "Days")]).toEqual([["tmp/"], ["30"]]);
        expect(tagsIn((await send(store, "GET", "/site?cors")).text, "AllowedOrigin")).toEqual(["https://example.org"]);
        await expect(send(store, "PUT", "/site/large", bytesOf(MIB + 1))).rejects.toThrow(/quota/i);
        await expectStatuses(store, undefined, { "GET /site/page": 200, "GET /site": 403, "PUT /site/page": 403 });
      };
    },
  },
  {
    name: "tags of a bucket",
    since: 2,
    async store(store) {
      await send(store, "PUT", "/site?tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>web</Value></Tag></TagSet></Tagging>");
      return async (store) => expect(tagsIn((await send(store, "GET", "/site?tagging")).text, "Value")).toEqual(["web"]);
    },
  },
  {
    name: "policies and ACLs of buckets",
    since: 2,
    async store(store) {
      for (const bucket of ["policy", "closed"]) {
        await fill(store, bucket, "open/a", "open/secret", "private");
        if (store.options.minor >= 11) await store.ok(["bucket", "set", bucket, "--public-acls", "honor"]);
        await send(store, "PUT", `/${bucket}/by-acl`, "x", { "x-amz-acl": "public-read" });
        const rules = [statement("Allow", "s3:GetObject", `${bucket}/open/*`), statement("Deny", "s3:GetObject", `${bucket}/*t`)];
        await send(
          store,
          "PUT",
          `/${bucket}?policy`,
          policyOf(...rules.slice(0, bucket === "closed" ? 1 : 2).map((rule) => ({ ...rule, Principal: "*" }))),
        );
      }
      if (acceptsRelease1(store)) await setAsRelease1(store, "closed", "--public", "none");
      else await store.ok(["bucket", "set", "closed", "--public", "none"]);
      return async (store) => {
        await expectStatuses(store, undefined, {
          "GET /policy/open/a": 200,
          "GET /policy/by-acl": 200,
          "GET /policy/open/secret": 403,
          "GET /policy/private": 403,
          "GET /closed/open/a": 403,
          "GET /closed/by-acl": 403,
        });
      };
    },
  },
  {
    name: "access keys",
    since: 1,
    needs: ({ isSecure }) => isSecure,
    async store(store) {
      const command = store.options.minor >= 3 ? ["key", "create"] : ["token", "create", "--s3"];
      const create = (name: string, role: string, ...more: string[]) =>
        store.json(...command, "--name", name, "--role", role, "--prefix", "/keys", ...more);
      // From 0.11.0 on, a new writer changes a bucket's settings only with this flag.
      const forSettings = store.options.minor >= 11 ? ["--policies"] : [];
      await fill(store, "keys", "a");
      const [reader, writer] = [await create("reader", "reader"), await create("writer", "writer", ...forSettings)];
      const revoked = await create("revoked", "writer");
      await store.ok([command[0], "revoke", "revoked"]);
      // The gateways of early releases read the keys at most once a second, also for a key that they do not know.
      const reads = async (key: S3Key) => (await store.s3.as(key).send("HEAD", "/keys/a", { keepalive: false })).ok;
      await until(async () => (await reads(writer)) && !(await reads(revoked)), "the gateway has read the keys again");
      return async (store) => {
        const outside = { "GET /versions/parts": 403 };
        await expectStatuses(store, reader, { "GET /keys/a": 200, "PUT /keys/a": 403, ...outside });
        await expectStatuses(store, writer, { "DELETE /keys/absent": 204, "DELETE /keys?cors": 204, ...outside });
        await expectStatuses(store, revoked, { "GET /keys/a": 403 });
      };
    },
  },
  {
    name: "tokens",
    since: 1,
    needs: ({ isSecure }) => isSecure,
    isNotSaved: true,
    async store(store) {
      const create = async (name: string, role: string) =>
        (await store.json("token", "create", "--name", name, "--role", role, "--prefix", "/site")).token;
      const [reader, gone] = [
        await create("anna", store.options.minor >= 6 ? "editor" : "reader"),
        await create("bert", "writer"),
      ];
      await store.ok(["token", "revoke", "bert"]);
      return async (store) => {
        const may = async (token: string, ...args: string[]) => (await store.run([...args, "--supernode", token])).exit === 0;
        expect(await may(reader, "cat", "/site/page")).toBe(true);
        expect([await may(reader, "cat", "/files/small"), await may(gone, "cat", "/site/page")]).toEqual([false, false]);
      };
    },
  },
  {
    name: "users, groups and named policies",
    since: 3,
    async store(store) {
      await fill(store, "team", "a", "secret");
      const file = join(store.dir, "policy.json");
      writeFileSync(file, policyOf(statement("Allow", "s3:GetObject", "team/*"), statement("Deny", "s3:*", "team/secret")));
      await store.ok(["user", "policy", "team", file]);
      const member = await store.json("user", "add", "member");
      await store.ok(["user", "group", "staff", "--add", "member"]);
      await store.ok(["user", "attach", "team", "--group", "staff"]);
      const disabled = await store.json("user", "add", "former", "--policy", "readwrite");
      await store.ok(["user", "disable", "former"]);
      return async (store) => {
        const refused = { "GET /team/secret": 403, "PUT /team/a": 403, "GET /versions/parts": 403 };
        await expectStatuses(store, member, { "GET /team/a": 200, ...refused });
        await expectStatuses(store, disabled, { "GET /team/a": 403 });
      };
    },
  },
  {
    name: "versioning that an older command has given a bucket without a trash",
    since: 2,
    needs: acceptsRelease1,
    async store(store) {
      await fill(store, "no-trash");
      await store.ok(["bucket", "set", "no-trash", "--trash", "off"]);
      await setAsRelease1(store, "no-trash", "--versions", "on");
      for (const text of ["first", "second"]) await send(store, "PUT", "/no-trash/key", text);
      return async (store) => {
        const count = async () => tagsIn((await send(store, "GET", "/no-trash?versions")).text, "Version").length;
        const before = await count();
        await send(store, "PUT", "/no-trash/key", "later");
        expect([before >= 2, await count()]).toEqual([true, before + 1]);
      };
    },
  },
  {
    name: "a notification rule for reads",
    since: 4,
    isNotSaved: true,
    async store(store) {
      await fill(store, "watched");
      const rule = "<Queue>arn:minio:sqs::read-log:webhook</Queue><Event>s3:ObjectAccessed:*</Event>";
      const body = `<NotificationConfiguration><QueueConfiguration>${rule}</QueueConfiguration></NotificationConfiguration>`;
      await send(store, "PUT", "/watched?notification", body);
      return async (store) =>
        expect((await send(store, "GET", "/watched?notification")).text).toMatch(/read-log.*ObjectAccessed/);
    },
  },
  ...[
    { since: 5, flags: ["--keep", "1h"], shown: { keepMs: 3_600_000 } },
    { since: 6, flags: ["--strict", "on"], shown: { strict: true } },
    { since: 7, flags: ["--leading-slashes", "drop"], shown: { leadingSlashes: "drop" } },
  ].map(({ since, flags, shown }) => ({
    name: flags.join(" "),
    since,
    async store(store: Store) {
      await store.ok(["bucket", "create", `since-${since}`, ...flags]);
      return async (store: Store) => expect(await bucketOf(store, `since-${since}`)).toMatchObject(shown);
    },
  })),
  {
    name: "an erasure code",
    since: 2,
    needs: hasReplicas,
    isNotSaved: true,
    async store(store) {
      await store.ok(["storage", "set", "2+1", "--accept-risk", "--drop-copies-after", "0", "--until-done"]);
      return async ({ data }) => {
        const sizes = [...new Bun.Glob("**/chunks/??/*").scanSync({ cwd: data, absolute: true })].map(
          (one) => Bun.file(one).size,
        );
        expect(Math.round(Math.max(...sizes) / MIB), "only halves of chunks are stored").toBe(2);
      };
    },
  },
];

/** Stores what the store's release can, and returns a function that checks it in that store, or in one that was restored. */
export async function storeData(founded: Store): Promise<(store: Store) => Promise<void>> {
  const checks: [StoredData, (store: Store) => Promise<void>][] = [];
  for (const data of STORED_DATA)
    if (data.since <= founded.options.minor && data.needs?.(founded) !== false) checks.push([data, await data.store(founded)]);
  return async (store) => {
    // At once, their commands would keep a small machine so busy that the gateway's first reads time out.
    for (const [{ name, isNotSaved }, check] of checks)
      if (store === founded || !isNotSaved)
        await check(store).catch((error) => {
          throw new Error(`${name}, in ${store.binary}: ${error.message}`);
        });
  };
}
