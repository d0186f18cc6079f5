/** S3 keys in a secure cluster of real processes: what each of them opens, and what it does not. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { createHmac } from "node:crypto";
import { Exit } from "../../../src/core/base/errors.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { bytesOf, fails, putText, startSmallCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";

const LARGE = new Uint8Array(bytesOf(200_000));

let cluster: LocalCluster;
let gateway: S3Gateway;
/** With the token of a gateway. */
let env: Readonly<Record<string, string>> = {};
/** Clients of the gateway: a writer and a reader of /photos, and a writer of everything. */
let writer: S3Gateway;
let reader: S3Gateway;
let owner: S3Gateway;
beforeAll(async () => {
  cluster = await startSmallCluster({ superFlags: ["--secure"] });
  await Promise.all([putText(cluster, "/secret/a", "a secret"), putText(cluster, "/photos/old", "a photo")]);
  const [made] = await cluster.rows<{ readonly token: string }>(["token", "create", "--role", "gateway", "--wait", "5m"]);
  env = { QDFS_SUPERNODE: made?.token ?? "" };
  gateway = await S3Gateway.start(cluster, env);
  writer = await keyFor("--role", "writer", "--prefix", "/photos", "--name", "camera");
  reader = await keyFor("--prefix", "/photos", "--name", "frame");
  owner = await keyFor("--role", "writer", "--name", "backup", "--access-key", "minioadmin", "--secret-key", "minio/secret");
});
afterAll(async () => {
  await gateway?.[Symbol.asyncDispose]();
  await cluster?.stop();
});

async function keyFor(...flags: readonly string[]): Promise<S3Gateway> {
  const [key] = await cluster.rows<{ accessKey: string; secretKey: string }>(["key", "create", ...flags]);
  return gateway.as(key ?? { accessKey: "", secretKey: "" });
}

/** The status, and the code of a refusal. */
async function outcome(answer: Promise<Response>): Promise<string> {
  const { status, ...response } = await answer.then(async (got) => ({ status: got.status, text: await got.text() }));
  return [status, ...(/<Code>(\w+)/.exec(response.text)?.slice(1) ?? [])].join(" ");
}

const DENIED = "403 AccessDenied";

test("a writer of a bucket reads and writes there, under its own name", async () => {
  const photos = writer.bucket("photos");
  await photos.write("small", "hello");
  await photos.write("large", LARGE);
  expect(Buffer.from(await photos.file("large").arrayBuffer()).equals(LARGE)).toBe(true);
  expect((await photos.list()).contents?.map(({ key }) => key)).toEqual(["large", "old", "small"]);
  expect(await outcome(writer.send("GET", "/photos?uploads"))).toBe("200");
  const cors =
    "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>";
  expect(await outcome(writer.send("PUT", "/photos?cors", { body: cors }))).toBe(DENIED);
  const versions = await cluster.rows<{ readonly by: string }>(["versions", "/photos/large"]);
  expect(versions.map(({ by }) => by)).toEqual(["camera"]);
  const noted = await cluster.rows<{ what: string; path?: string }>(["audit", "--who", "camera"]);
  expect(noted).toContainEqual(expect.objectContaining({ what: "put", path: "/photos/small", outcome: "done" }));
});

test("a writer of a bucket finds all other buckets closed", async () => {
  const copy = { "x-amz-copy-source": "/secret/a" };
  const tries = [
    writer.send("GET", "/secret/a"),
    writer.send("PUT", "/secret/b", { body: "mine" }),
    writer.send("PUT", "/secret/b", { body: LARGE }),
    writer.send("DELETE", "/secret/a"),
    writer.send("GET", "/secret"),
    writer.send("GET", "/secret?cors"),
    writer.send("PUT", "/photos/stolen", { headers: copy }),
    writer.send("PUT", "/another"),
  ];
  expect(await Promise.all(tries.map(outcome))).toEqual(tries.map(() => DENIED));
  expect(await textOf(cluster, "/secret/a")).toBe("a secret");
});

test("a reader changes nothing, neither objects nor settings", async () => {
  expect(await reader.bucket("photos").file("old").text()).toBe("a photo");
  const versioning = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
  const tries = [
    reader.send("PUT", "/photos/b", { body: "mine" }),
    reader.send("PUT", "/photos/b", { body: LARGE }),
    reader.send("DELETE", "/photos/old"),
    reader.send("POST", "/photos/b?uploads"),
    reader.send("PUT", "/photos?versioning", { body: versioning }),
    reader.send("DELETE", "/photos?cors"),
  ];
  expect(await Promise.all(tries.map(outcome))).toEqual(tries.map(() => DENIED));
});

test("everybody sees only their buckets", async () => {
  const seen = async (client: S3Gateway) =>
    [...(await (await client.send("GET", "/")).text()).matchAll(/<Bucket><Name>(.+?)</g)].map(([, name]) => name);
  expect(await Promise.all([writer, reader, owner].map(seen))).toEqual([["photos"], ["photos"], ["photos", "secret"]]);
  await cluster.ok(["bucket", "set", "photos", "--public", "read"]);
  await until(async () => (await fetch(`${gateway.ready.endpoint}/photos/old`)).status === 200, "the bucket is public");
  expect(await outcome(fetch(`${gateway.ready.endpoint}/secret/a`))).toBe(DENIED);
});

test("a revoked key is refused within a second or so, and so are unknown ones and old signatures", async () => {
  const former = await keyFor("--prefix", "/photos", "--name", "former");
  await until(async () => (await outcome(former.send("GET", "/photos/old"))) === "200", "the gateway knows the new key");
  await cluster.ok(["token", "revoke", "former"]);
  await until(async () => (await outcome(former.send("GET", "/photos/old"))).startsWith("403"), "the key is refused");
  expect(await outcome(gateway.as({ accessKey: "nobody", secretKey: "whatever" }).send("GET", "/"))).toBe(
    "403 InvalidAccessKeyId",
  );
  const { endpoint, accessKey } = writer.ready;
  const old = await fetch(`${endpoint}/photos/old?AWSAccessKeyId=${accessKey}&Expires=9999999999&Signature=x`);
  expect(await old.text()).toContain("needs signatures of version 4");
});

test("revoking the root key warns that a restart brings it back", async () => {
  await keyFor("--prefix", "/photos", "--name", "s3-of-up");
  expect((await cluster.ok(["token", "revoke", "s3-of-up"])).stderr).toMatch(/was the root key.*valid again/);
});

test("a key that is created for signature version 2 can use it, and is listed so", async () => {
  const key = await keyFor("--prefix", "/photos", "--name", "annex", "--signature-v2");
  const { endpoint, accessKey, secretKey } = key.ready;
  const signature = createHmac("sha1", secretKey).update("GET\n\n\n9999999999\n/photos/old").digest("base64");
  const query = new URLSearchParams({ AWSAccessKeyId: accessKey, Expires: "9999999999", Signature: signature });
  await until(async () => (await fetch(`${endpoint}/photos/old?${query}`)).ok, "the gateway accepts the signature");
  expect((await cluster.ok(["token", "ls"])).stdout.toString()).toContain(`${accessKey}, signature v2`);
  expect((await fails(cluster, Exit.USAGE, ["token", "create", "--signature-v2"])).stderr).toContain("--signature-v2 needs --s3");
});

test("the token of an editor cannot discard a version, not even its own", async () => {
  const [{ token }] = await cluster.rows(["token", "create", "--role", "editor"]);
  const asEditor = { env: { QDFS_SUPERNODE: token } };
  await cluster.ok(["cp", "/secret/a", "/secret/copy"], asEditor);
  await cluster.ok(["rm", "/secret/copy"], asEditor);
  const discard = ["rm", "--discard", "1", "/secret/copy"];
  expect((await fails(cluster, Exit.DENIED, discard, asEditor)).stderr).toContain("is an editor");
  await cluster.ok(discard);
});

test("only the token of a gateway starts one, and S3 keys are for whole buckets", async () => {
  const refused = async (exit: Exit, ...args: string[]) => (await fails(cluster, exit, args)).stderr;
  expect(await refused(Exit.DENIED, "s3", "--port", "0")).toContain("needs a token of its own: qdfs token create --role gateway");
  const create = ["token", "create", "--s3"];
  expect(await refused(Exit.USAGE, ...create, "--prefix", "/photos/2026")).toContain("/photos/2026 is only a part of one");
  expect(await refused(Exit.USAGE, ...create, "--role", "admin")).toContain("and cannot have the role admin");
  const taken = ["--access-key", "minioadmin", "--secret-key", "another/secret"];
  expect(await refused(Exit.PRECONDITION, ...create, ...taken)).toContain("the access key minioadmin belongs to backup");
  expect((await cluster.ok(["token", "ls"])).stdout.toString()).toMatch(/^backup .* minioadmin$/m);
});

test.if(LONG)("a gateway goes on without a SuperNode", async () => {
  await cluster.supernode.stop("SIGKILL");
  await writer.bucket("photos").write("dark", "still here");
  expect(await reader.bucket("photos").file("dark").text()).toBe("still here");
  expect(await outcome(reader.send("DELETE", "/photos/dark"))).toBe(DENIED);
  expect(await outcome(reader.send("GET", "/secret/a"))).toBe(DENIED);
  const { stderr } = await fails(cluster, Exit.UNAVAILABLE, ["s3", "--port", "0"], { env });
  expect(stderr).toContain("gets its signing keys from the SuperNode, so it cannot start now");
});
