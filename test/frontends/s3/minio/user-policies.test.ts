/**
 * Sends the same requests under the same policies to MinIO and to qdfs, and compares which of them are refused. On qdfs, the
 * policy is that of a user. On MinIO, it is that of a session of the root user, for which MinIO uses the same rules.
 */
import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseXml } from "../../../../src/frontends/s3-protocol/parse-xml.ts";
import { xml } from "../../../../src/frontends/s3-protocol/xml.ts";
import { LONG } from "../../../support/long.ts";
import { S3Caller } from "../../../support/s3-caller.ts";
import { SAMPLES, World } from "../authorization/world.ts";
import { startMinio } from "./server.ts";

const statement = (Effect, actions, ...names) => ({
  Effect,
  Action: actions.split(" ").map((name) => `s3:${name}`),
  Resource: names.map((name) => `arn:aws:s3:::${name}`),
});
const policiesFor = (bucket) => ({
  readonly: [statement("Allow", "GetBucketLocation GetObject", "*")],
  writeonly: [statement("Allow", "PutObject", "*")],
  readwrite: [statement("Allow", "*", "*")],
  "four actions": [statement("Allow", "ListBucket GetObject PutObject DeleteObject", bucket, `${bucket}/*`)],
  "objects only": [statement("Allow", "*", `${bucket}/*`)],
  "one folder": [
    statement("Allow", "GetObject PutObject", `${bucket}/a/*`),
    { ...statement("Allow", "ListBucket", bucket), Condition: { StringLike: { "s3:prefix": "a/*" } } },
  ],
  "all but this bucket": [statement("Allow", "*", "*"), statement("Deny", "*", `${bucket}/*`)],
});

const requestsFor = (bucket, versionId) => {
  const [root, path] = [`/${bucket}`, `/${bucket}/a/one`];
  return {
    ListBuckets: { method: "GET", path: "/" },
    HeadBucket: { method: "HEAD", path: root },
    GetBucketLocation: { method: "GET", path: root, query: { location: "" } },
    ListObjects: { method: "GET", path: root },
    "ListObjects of a folder": { method: "GET", path: root, query: { prefix: "a/" } },
    ListObjectVersions: { method: "GET", path: root, query: { versions: "" } },
    ListMultipartUploads: { method: "GET", path: root, query: { uploads: "" } },
    GetBucketVersioning: { method: "GET", path: root, query: { versioning: "" } },
    PutBucketTagging: { method: "PUT", path: root, query: { tagging: "" }, ...SAMPLES.PutBucketTagging },
    GetObject: { method: "GET", path },
    HeadObject: { method: "HEAD", path },
    "GetObject of a version": { method: "GET", path, query: { versionId } },
    GetObjectTagging: { method: "GET", path, query: { tagging: "" } },
    PutObject: { method: "PUT", path: `${root}/b/new`, body: "x" },
    "PutObject with tags": { method: "PUT", path: `${root}/a/new`, headers: { "x-amz-tagging": "a=b" }, body: "x" },
    CopyObject: { method: "PUT", path: `${root}/a/copy`, headers: { "x-amz-copy-source": path } },
    CreateMultipartUpload: { method: "POST", path: `${root}/a/large`, query: { uploads: "" } },
    PutObjectTagging: { method: "PUT", path, query: { tagging: "" }, ...SAMPLES.PutObjectTagging },
    DeleteObject: { method: "DELETE", path },
    "DeleteObject of a version": { method: "DELETE", path, query: { versionId } },
  };
};

const KNOWN = [
  // In qdfs, DeleteObject does not destroy versions, and BUCKET/* grants only reading of the bucket itself.
  "four actions, DeleteObject of a version: only MinIO allows it",
  "objects only, PutBucketTagging: only MinIO allows it",
  // qdfs shows a bucket to a user who may list only a folder of it.
  "one folder, ListBuckets: only qdfs allows it",
];

async function sendTo(endpoint, key, { method, path, query = {}, headers = {}, body = "", service = "s3" }) {
  const search = String(new URLSearchParams(query));
  const target = search === "" ? path : `${path}?${search}`;
  const options = { service, headers, body, signsBody: true, keepalive: false };
  const answer = await new S3Caller({ endpoint }).as(key).send(method, target, options);
  return { status: answer.status, headers: Object.fromEntries(answer.headers), text: await answer.text() };
}

async function sessionOf(minio, Statement) {
  const Policy = JSON.stringify({ Version: "2012-10-17", Statement });
  const body = String(new URLSearchParams({ Action: "AssumeRole", Version: "2011-06-15", Policy }));
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  const { text } = await sendTo(minio.endpoint, minio, { method: "POST", path: "/", service: "sts", headers, body });
  const made = parseXml(text).first("AssumeRoleResult").first("Credentials");
  return { accessKey: made.textOf("AccessKeyId"), secretKey: made.textOf("SecretAccessKey"), token: made.textOf("SessionToken") };
}

/** The names of the requests that a server allows. */
async function allowedBy(send, root, key, bucket) {
  await send(root, { method: "PUT", path: `/${bucket}` });
  const body = xml("VersioningConfiguration", { Status: "Enabled" });
  await send(root, { method: "PUT", path: `/${bucket}`, query: { versioning: "" }, body });
  const { headers } = await send(root, { method: "PUT", path: `/${bucket}/a/one`, body: "x" });
  const allowed = new Set();
  for (const [name, request] of Object.entries(requestsFor(bucket, headers["x-amz-version-id"]))) {
    const { status, text } = await send(key, request);
    expect([200, 204, 403], `${name}: ${text}`).toContain(status);
    if (status !== 403) allowed.add(name);
  }
  return allowed;
}

test.if(LONG)("the policies of users allow what they allow in MinIO, apart from the known differences", async () => {
  await using cleanup = new AsyncDisposableStack();
  const directory = mkdtempSync(join(tmpdir(), "qdfs-minio-"));
  cleanup.defer(() => rmSync(directory, { recursive: true, force: true }));
  const minio = cleanup.use(await startMinio(directory));
  const world = cleanup.adopt(await World.start({ isSecure: false }), (started) => started.close());
  const differences = [];
  for (const [at, policy] of Object.keys(policiesFor("")).entries()) {
    const bucket = `bucket-${at}`;
    const statements = policiesFor(bucket)[policy];
    const [session, user] = [await sessionOf(minio, statements), await world.user(statements)];
    const theirs = await allowedBy((key, request) => sendTo(minio.endpoint, key, request), minio, session, bucket);
    const ours = await allowedBy((key, request) => world.send(key, request), world.keys.root, user, bucket);
    for (const name of theirs.symmetricDifference(ours))
      differences.push(`${policy}, ${name}: only ${ours.has(name) ? "qdfs" : "MinIO"} allows it`);
  }
  expect(differences.sort()).toEqual(KNOWN.toSorted());
});
