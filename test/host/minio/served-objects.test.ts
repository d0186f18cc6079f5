/** Unusual objects that a real MinIO serves are read from its drives with the same content. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { LONG } from "../../support/long.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { OLD_FORMATS, rewriteAs } from "./old-formats.ts";
import { readVersions } from "./read-versions.ts";
import { type Access, send } from "./requests.ts";
import { VERSIONED } from "./writer.ts";

const newDir = temporaryDirs();
const KEY = Buffer.alloc(32, 7);
const LARGE = "large ".repeat(100_000);
const SHA256 = "x-amz-checksum-sha256";
const SSE = "x-amz-server-side-encryption";
const ENCRYPTIONS = Object.entries({ plain: {}, s3: { [SSE]: "AES256" }, kms: { [SSE]: "aws:kms" } });

/** It sends no Content-MD5, which would become the ETag even under --no-compat. */
async function call(minio: Access, method: string, path: string, headers = {}, body?: string) {
  const answer = await new S3Caller(minio).send(method, `/${path}`, { headers, body });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${method} ${path}: ${text}`);
  return { text, headers: answer.headers };
}

async function upload(minio: Access, path: string, body: string, headers: object): Promise<void> {
  const checksum = Bun.SHA256.hash(body, "base64");
  if (!path.includes("multipart")) return void (await call(minio, "PUT", path, { ...headers, [SHA256]: checksum }, body));
  const { text } = await call(minio, "POST", `${path}?uploads`, { ...headers, "x-amz-checksum-algorithm": "SHA256" });
  const target = `${path}?uploadId=${/<UploadId>(.*?)</.exec(text)[1]}`;
  const etag = (await call(minio, "PUT", `${target}&partNumber=1`, { [SHA256]: checksum }, body)).headers.get("etag");
  const part = `<Part><PartNumber>1</PartNumber><ETag>${etag}</ETag><ChecksumSHA256>${checksum}</ChecksumSHA256></Part>`;
  await call(minio, "POST", target, {}, `<CompleteMultipartUpload>${part}</CompleteMultipartUpload>`);
}

test.if(LONG).each(["--compat", "--no-compat"])("copies between all kinds of objects are read under %s", async (flag) => {
  const root = newDir();
  const compression = { MINIO_COMPRESSION_ENABLE: "on", MINIO_COMPRESSION_ALLOW_ENCRYPTION: "on" };
  const variables = { MINIO_KMS_SECRET_KEY: `key:${KEY.toString("base64")}`, ...compression };
  await using minio = await startMinio(newDir(), { variables, volumes: [flag, root] });
  await call(minio, "PUT", "files");
  const compare = async (path: string, body: string): Promise<void> => {
    const served = await call(minio, "GET", path, { "x-amz-checksum-mode": "ENABLED" });
    const [{ text, etag, checksum }] = await readVersions([root], path, KEY, flag === "--no-compat");
    expect([served.text === body, text === body, checksum ?? null], path).toEqual([true, true, served.headers.get(SHA256)]);
    if (!etag.includes("-")) expect(etag, path).toBe(Bun.MD5.hash(body, "hex"));
  };
  // MinIO compresses by the extension.
  const bodies = { "empty.zip": "", "small.zip": "small", "large.txt": LARGE, "multipart.zip": "part", "multipart.txt": LARGE };
  for (const [name, body] of Object.entries(bodies))
    for (const [from, sourceHeaders] of ENCRYPTIONS)
      for (const [to, headers] of ENCRYPTIONS) {
        const source = `files/${from}-to-${to}-${name}`;
        await upload(minio, source, body, sourceHeaders);
        await compare(source, body);
        for (const path of [`${source}.txt`, `${source}.zip`, source]) {
          const directive = path === source ? "REPLACE" : "COPY";
          await call(minio, "PUT", path, { ...headers, "x-amz-copy-source": source, "x-amz-metadata-directive": directive });
          await compare(path, body);
        }
      }
});

test.if(LONG)("objects in earlier formats are read, also after MinIO has added versions to them", async () => {
  const top = newDir();
  const volumes = [1, 2, 3, 4].map((number) => join(top, `data${number}`));
  const options = { volumes, secretKey: crypto.randomUUID(), variables: { MINIO_CI_CD: "on" } };
  const objects = [
    ...OLD_FORMATS.flatMap((format) => ["PUT", "DELETE"].map((method) => ({ format, method, body: LARGE }))),
    ...OLD_FORMATS.slice(3).map((format) => ({ format, method: "PUT", body: "inline" })),
  ].map((object, index) => ({ ...object, path: `files/${index}-${object.format}` }));
  {
    await using minio = await startMinio(top, options);
    await call(minio, "PUT", "files");
    for (const { path, body } of objects) await call(minio, "PUT", path, {}, body);
  }
  for (const root of volumes) {
    for (const { format, path } of objects) rewriteAs(format, join(root, path));
    // MinIO looks for xl.json only in a deployment of that time.
    const file = join(root, ".minio.sys/format.json");
    writeFileSync(file, readFileSync(file, "utf8").replace("SIPMOD+PARITY", "CRCMOD"));
  }
  const hashesOf = async (path: string) => (await readVersions(volumes, path)).map(({ text }) => Bun.hash(text));
  for (const { path, body } of objects) expect(await hashesOf(path), path).toEqual([Bun.hash(body)]);
  await using minio = await startMinio(top, options);
  await call(minio, "PUT", "files?versioning", {}, VERSIONED.VersioningConfigXML);
  for (const { path, format, method, body } of objects) {
    expect((await call(minio, "GET", path)).text === body, path).toBe(true);
    const added = method === "PUT" ? [`${body} again`] : [];
    await call(minio, method, path, {}, added[0]);
    // MinIO deletes an object with xl.json for good, even with versioning. After an upload, it keeps the old version but fails to
    // find its parts, so only HEAD shows that it exists.
    const { status } = await send(minio, "HEAD", path, { query: "versionId=null" });
    expect(status, path).toBe(method === "DELETE" && format === "xl.json" ? 404 : 200);
    expect(await hashesOf(path), path).toEqual([...(status === 200 ? [body] : []), ...added].map((text) => Bun.hash(text)));
  }
});
