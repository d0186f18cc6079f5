/** S3 keys and links to files, as a real gateway judges them. */
import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { createHmac } from "node:crypto";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { ACCESS_KEYS } from "../../../src/core/base/register-name.ts";
import { AccessKeys } from "../../../src/frontends/iam/access-keys.ts";
import { type AccessKey, readOpenKeys } from "../../../src/frontends/iam/keys/open-keys.ts";
import { S3Keys } from "../../../src/frontends/iam/keys/s3-keys.ts";
import { shareLink, type WantedLink } from "../../../src/frontends/iam/keys/share-link.ts";
import { openKeys } from "../../../src/frontends/s3/gateway/open-keys.ts";
import { LONG } from "../../support/long.ts";
import { ServedS3 } from "../s3/served.ts";

const runtime = realRuntime("quiet");
const DAY_MS = 24 * 3_600_000;
const ALL = { role: "writer", prefixes: ["/"], untilMs: 0 } as const;

const linkOf = async (s3: ServedS3, more: Partial<WantedLink>, agoMs = 0) => {
  using _time = spyOn(s3.client, "signingTimeMs").mockReturnValue(Date.now() - agoMs);
  const wanted = { path: "/photos/a", endpoint: s3.gateway.endpoint, region: "us-east-1", lifetimeMs: DAY_MS, key: undefined };
  return (await shareLink(s3.client, runtime, { ...wanted, ...more })).url;
};

/** A gateway reads the keys once a second. */
async function statusSoon(url: string): Promise<number> {
  await Bun.sleep(1_100);
  return (await fetch(url)).status;
}

describe("in an open cluster", () => {
  let s3: ServedS3;
  let keys: S3Keys;
  beforeAll(async () => {
    s3 = await ServedS3.start();
    keys = new S3Keys(s3.client, runtime);
    await s3.client.put("/photos/a", Buffer.from("a"));
  });
  afterAll(() => s3[Symbol.asyncDispose]());

  test("a new key signs links until it is revoked, also if it has characters that a URL encodes", async () => {
    const key: AccessKey = await keys.create({ ...ALL, name: "app" }, { accessKey: "a+b@c", secretKey: "sécret (!&/+" });
    const url = await linkOf(s3, { key });
    expect(await statusSoon(url)).toBe(200);
    expect(JSON.stringify(await keys.list())).not.toContain(key.secretKey);
    await expect(keys.create({ ...ALL, name: "app" })).rejects.toThrow("there is a token called app");
    await expect(keys.create({ ...ALL, name: "other" }, key)).rejects.toThrow("exists already");
    await keys.revoke("app");
    expect(await statusSoon(url)).toBe(403);
    await expect(linkOf(s3, { key })).rejects.toThrow("does not know the key a+b@c");
  });

  test("a new key works at once, although the gateway has just read the keys", async () => {
    for (const name of ["first", "second", "third"]) {
      const key = await keys.create({ ...ALL, name });
      expect((await fetch(await linkOf(s3, { key }))).status).toBe(200);
      await keys.revoke(name);
    }
  });

  test("a new key signs an upload form at once", async () => {
    using _stale = spyOn(AccessKeys.prototype, "refresh").mockResolvedValue();
    const conditions = [{ bucket: "photos" }, { key: "form" }];
    const policy = btoa(JSON.stringify({ expiration: new Date(Date.now() + DAY_MS), conditions }));
    for (const name of ["form-1", "form-2"]) {
      const { accessKey, secretKey } = await keys.create({ ...ALL, name });
      const signature = createHmac("sha1", secretKey).update(policy).digest("base64");
      const body = new FormData();
      for (const field of Object.entries({ key: "form", AWSAccessKeyId: accessKey, policy, signature })) body.append(...field);
      body.append("file", new Blob(["a"]), "a");
      expect((await fetch(`${s3.gateway.endpoint}/photos`, { method: "POST", body })).status).toBe(204);
      await keys.revoke(name);
    }
  });

  test("a new key opens the metrics at once", async () => {
    using _stale = spyOn(AccessKeys.prototype, "refresh").mockResolvedValue();
    for (const name of ["scraper-1", "scraper-2"]) {
      const { accessKey, secretKey } = await keys.create({ ...ALL, name });
      const parts = [{ alg: "HS512" }, { sub: accessKey, iss: "prometheus", exp: 2 ** 32 }];
      const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
      const authorization = `Bearer ${text}.${createHmac("sha512", secretKey).update(text).digest("base64url")}`;
      expect((await fetch(`${s3.gateway.endpoint}/minio/v2/metrics/cluster`, { headers: { authorization } })).status).toBe(200);
      await keys.revoke(name);
    }
  });

  test.each([
    ["text/plain", "utf8", "text/plain;charset=utf-8"],
    ["", "utf8", "text/markdown;charset=utf-8"],
    ["text/plain", "latin1", "text/plain"],
    ["text/plain; charset=koi8-r", "utf8", "text/plain; charset=koi8-r"],
    ["text/html", "utf8", "text/html"],
  ] as const)("a link to a file of the type '%s' in %s gives the type %s", async (contentType, encoding, shown) => {
    await s3.client.put("/photos/a.md", Buffer.from("Grüße", encoding), { contentType });
    expect((await fetch(await linkOf(s3, { path: "/photos/a.md" }))).headers.get("content-type")).toBe(shown);
  });

  test("a key with limits is refused, and the key of the gateway stays", async () => {
    for (const limit of [{ role: "reader" }, { prefixes: ["/photos"] }, { untilMs: Date.now() + DAY_MS }] as const)
      await expect(keys.create({ ...ALL, name: "limited", ...limit })).rejects.toThrow("this cluster is open");
    await expect(keys.revoke(s3.gateway.accessKey)).rejects.toThrow("cannot be revoked");
    expect((await keys.list()).map(({ name }) => name)).toEqual([s3.gateway.accessKey]);
  });

  test("a link works whatever the name of the file, and has nothing at which a chat program would end it", async () => {
    for (const name of ["Main v1.35.zip", "月报（2021)_a.xlsx", "a+b %2F?#&='*!", "x//y", "e\u0301"]) {
      await s3.client.put(`/photos/${name}`, Buffer.from(name));
      const url = await linkOf(s3, { path: `/photos/${name}` });
      expect([await (await fetch(url)).text(), /[^\w%&=?/:.~-]/.test(url)]).toEqual([name, false]);
    }
  });

  test("a link lasts as long as was chosen, up to exactly seven days", async () => {
    const week = { lifetimeMs: 7 * DAY_MS };
    expect((await fetch(await linkOf(s3, week, 7 * DAY_MS - 600_000))).status).toBe(200);
    expect(await (await fetch(await linkOf(s3, {}, DAY_MS + 2_000))).text()).toContain("Request has expired");
    for (const lifetimeMs of [999, 7 * DAY_MS + 1_000])
      await expect(linkOf(s3, { lifetimeMs })).rejects.toThrow("from 1 s to 7 d");
  });

  test("no link is made that could not work", async () => {
    for (const path of ["/top", "/photos/../b"]) await s3.client.put(path, Buffer.from("x"));
    await expect(linkOf(s3, { path: "/top" })).rejects.toThrow("is not in a bucket");
    await expect(linkOf(s3, { path: "/photos/../b" })).rejects.toThrow("browsers would drop");
    await expect(linkOf(s3, { path: "/photos/none" })).rejects.toMatchObject({ code: "NOT_FOUND" });
    for (const endpoint of ["", "127.0.0.1:9000", "javascript:1", "http://127.0.0.1/s3", "http://a:b@127.0.0.1"])
      await expect(linkOf(s3, { endpoint })).rejects.toThrow("is not the address of a gateway");
  });
});

test("a key that somebody made never becomes the one that a gateway shows, and outlives a change of that", async () => {
  await using s3 = await ServedS3.start();
  const { client } = s3;
  await client.remove(ACCESS_KEYS); // as before the first start of a gateway
  const made = await new S3Keys(client, runtime).create({ ...ALL, name: "early" });
  expect((await openKeys(client, runtime, undefined)).newest.accessKey).not.toBe(made.accessKey);
  await openKeys(client, runtime, { accessKey: "root", secretKey: "root-secret" }, "replacing");
  expect((await readOpenKeys(client))?.map(({ accessKey }) => accessKey)).toEqual([made.accessKey, "root"]);
});

test.if(LONG)(
  "in a secure cluster, a link needs a key that may read the bucket for as long, and tokens are not revoked as keys",
  async () => {
    await using s3 = await ServedS3.start({}, (admin) => serveUpS3(runtime, admin, 0));
    const keys = new S3Keys(s3.client, runtime);
    for (const path of ["/photos/a", "/other/a"]) await s3.client.put(path, Buffer.from("a"));
    const key = await keys.create({ name: "anna", role: "reader", prefixes: ["/photos"], untilMs: Date.now() + 2 * DAY_MS });
    const url = await linkOf(s3, { key });
    expect(await statusSoon(url)).toBe(200);
    await expect(linkOf(s3, {})).rejects.toThrow("needs an S3 key");
    await expect(linkOf(s3, { key, path: "/other/a" })).rejects.toThrow("may not read the bucket other");
    await expect(linkOf(s3, { key, lifetimeMs: 3 * DAY_MS })).rejects.toThrow("ends before the link would");
    await expect(keys.revoke("gateway-of-up")).rejects.toThrow("there is no S3 key called");
    await keys.revoke("anna");
    expect(await statusSoon(url)).toBe(403);
  },
);
