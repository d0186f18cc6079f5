/** The reader of MinIO's files. migration.test.ts copies whole directories, and real-minio.test.ts compares with a real MinIO. */
import { expect, test } from "bun:test";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { compareUtf8 } from "../../../src/core/base/utf8-order.ts";
import { importedRules } from "../../../src/frontends/s3/import/lifecycle.ts";
import { uncarriedSettings } from "../../../src/frontends/s3/import/settings.ts";
import { parseXml } from "../../../src/frontends/s3-protocol/parse-xml.ts";
import { parseBucketRecord } from "../../../src/host/minio/bucket-record.ts";
import { blocksOf } from "../../../src/host/minio/content.ts";
import { openDrives } from "../../../src/host/minio/drives.ts";
import { MoveProgress } from "../../../src/host/minio/progress.ts";
import { DirectoryBucket } from "../../../src/host/minio/source-bucket.ts";
import { requireStorable, storedHeadersOf } from "../../../src/host/minio/stored-object.ts";
import { keyAt, walk } from "../../../src/host/minio/walk.ts";
import { parseXlMeta } from "../../../src/host/minio/xl-meta.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { bucketRecord, encodeObject, MinioWriter, policyOf, sealed, statement } from "./writer.ts";

const newDir = temporaryDirs();

/** The xl.meta that these releases of MinIO wrote for "hello\n" with a tag, a retention and a legal hold. */
const SAMPLES = {
  "2023-08": `
    WEwyIAEAAwDGAAACoAICAcQklcQQJwFo4uVLQea7B2LaTV82B9MY9QIpy/i2j8QETBgwIgEGxQJ0g6RUeXBlAaVWMk9iat4AEaJJRMQQJwFo4uVLQea7B2La
    TV82B6RERGlyxBCgW3kEZiVPqp7/bK1BBLhApkVjQWxnbwGjRWNNAaNFY04Ap0VjQlNpemXSABAAAKdFY0luZGV4AaZFY0Rpc3SRAahDU3VtQWxnbwGoUGFy
    dE51bXORAalQYXJ0RVRhZ3PAqVBhcnRTaXplc5EGqlBhcnRBU2l6ZXORBqRTaXplBqVNVGltZdMY9QIpy/i2j6dNZXRhU3lzg7x4LW1pbmlvLWludGVybmFs
    LWlubGluZS1kYXRhxAR0cnVl2S94LW1pbmlvLWludGVybmFsLW9iamVjdGxvY2stbGVnYWxob2xkLXRpbWVzdGFtcMQeMjAyNi0xMi0yN1QwNDozMzoyNC44
    MDE0Mzg0NDRa2S94LW1pbmlvLWludGVybmFsLW9iamVjdGxvY2stcmV0ZW50aW9uLXRpbWVzdGFtcMQeMjAyNi0xMi0yN1QwNDozMzoyNC44OTYyMjc1MTla
    p01ldGFVc3KGtngtYW16LW9iamVjdC1sb2NrLW1vZGWqR09WRVJOQU5DRdkjeC1hbXotb2JqZWN0LWxvY2stcmV0YWluLXVudGlsLWRhdGW4MjAyNi0xMi0z
    MFQwNDozMzoyNC4wMDBapGV0YWfZIGIxOTQ2YWM5MjQ5MmQyMzQ3YzYyMzViNGQyNjExMTg0vHgtYW16LW9iamVjdC1sb2NrLWxlZ2FsLWhvbGSiT06tWC1B
    bXotVGFnZ2luZ6NhPWKsY29udGVudC10eXBluGFwcGxpY2F0aW9uL29jdGV0LXN0cmVhbaF2AM5TWSR6AYHZJDI3MDE2OGUyLWU1NGItNDFlNi1iYjA3LTYy
    ZGE0ZDVmMzYwN8QmKqWQb1pDldrk4dw6xmPIy+qdNrCKdHRPeOlKzfKQb1RoZWxsbwo=`,
  "2025-01": `
    WEwyIAEAAwDGAAACoQMDAcQml8QQ+MAUk+3sTvGRZEI2kCrJ+tMY9QHbyIeir8QE7F4GRgEGAAHFAnODpFR5cGUBpVYyT2Jq3gARoklExBD4wBST7exO8ZFk
    QjaQKsn6pEREaXLEEC6Wo78vwkWZn3RsUoptvOemRWNBbGdvAaNFY00Bo0VjTgCnRWNCU2l6ZdIAEAAAp0VjSW5kZXgBpkVjRGlzdJEBqENTdW1BbGdvAahQ
    YXJ0TnVtc5EBqVBhcnRFVGFnc8CpUGFydFNpemVzkQaqUGFydEFTaXplc5EGpFNpemUGpU1UaW1l0xj1AdvIh6Kvp01ldGFTeXODvHgtbWluaW8taW50ZXJu
    YWwtaW5saW5lLWRhdGHEBHRydWXZL3gtbWluaW8taW50ZXJuYWwtb2JqZWN0bG9jay1sZWdhbGhvbGQtdGltZXN0YW1wxB4yMDI2LTEyLTI3VDA0OjI3OjQ5
    LjgyMzE5MjUxNVrZL3gtbWluaW8taW50ZXJuYWwtb2JqZWN0bG9jay1yZXRlbnRpb24tdGltZXN0YW1wxB0yMDI2LTEyLTI3VDA0OjI3OjUwLjE4NjI3NTgx
    WqdNZXRhVXNyhq1YLUFtei1UYWdnaW5no2E9YtkjeC1hbXotb2JqZWN0LWxvY2stcmV0YWluLXVudGlsLWRhdGW4MjAyNi0xMi0zMFQwNDoyNzo1MC4wMDBa
    rGNvbnRlbnQtdHlwZbhhcHBsaWNhdGlvbi9vY3RldC1zdHJlYW2kZXRhZ9kgYjE5NDZhYzkyNDkyZDIzNDdjNjIzNWI0ZDI2MTExODS8eC1hbXotb2JqZWN0
    LWxvY2stbGVnYWwtaG9sZKJPTrZ4LWFtei1vYmplY3QtbG9jay1tb2RlqkdPVkVSTkFOQ0WhdgDOozQjngGB2SRmOGMwMTQ5My1lZGVjLTRlZjEtOTE2NC00
    MjM2OTAyYWM5ZmHEJiqlkG9aQ5Xa5OHcOsZjyMvqnTawinR0T3jpSs3ykG9UaGVsbG8K`,
};

test.each(Object.entries(SAMPLES))("a file of MinIO %s is read, and a changed byte in it is never returned", async (_, text) => {
  const file = Buffer.from(text, "base64");
  const read = async (bytes) => {
    const versions = parseXlMeta(bytes);
    return { versions, content: Buffer.concat(await Array.fromAsync(blocksOf("", versions[0].content))).toString() };
  };
  const { versions, content } = await read(file);
  expect([versions.length, content]).toEqual([1, "hello\n"]);
  expect(versions[0].id).toMatch(/^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[\da-f]{4}-[\da-f]{12}$/);
  expect(Object.fromEntries(versions[0].content.headers)).toMatchObject({
    etag: Bun.MD5.hash("hello\n", "hex"),
    "x-amz-tagging": "a=b",
    "x-amz-object-lock-mode": "GOVERNANCE",
    "x-amz-object-lock-legal-hold": "ON",
  });
  for (let at = 0; at < file.length; at += 1) {
    const changed = Buffer.from(file);
    changed[at] ^= 0x10;
    const code = await read(changed).catch((error) => error.code);
    expect(["CORRUPT", "WRONG_STATE"], `byte ${at}`).toContain(code);
  }
});

test.each([
  ["it is compressed", { internal: { "X-Minio-Internal-compression": "zstd" } }],
  ["internal field", { internal: { "X-Minio-Internal-Server-Side-Encryption-New": "x" } }],
  ["another storage tier", { internal: { "x-minio-internal-transition-status": "complete" } }],
  ['"x-minio-internal-new"', { internal: { "x-minio-internal-new": "1" } }],
  ["V2Obj.EcM", { fields: { EcM: 17 } }],
  ["out of range", { fields: { EcM: 2, EcN: 2, EcDist: [1, 2, 3, 5] } }],
  ["do not add up", { fields: { Size: 4 } }],
])("an object is refused with the reason: %s", (reason, version) => {
  const { files } = encodeObject([{ body: "hello", ...version }]);
  expect(() => parseXlMeta(files.get("xl.meta"))).toThrow(reason);
});

test("the format of 2022 and the marks of a resync are read", () => {
  const internal = { "x-minio-internal-replication-reset-arn:minio:replication::1:encrypted": "x" };
  const { files } = encodeObject([{ body: "hello", internal }], [2, 1]);
  expect(parseXlMeta(files.get("xl.meta"))).toMatchObject([{ content: { sizeBytes: 5 } }]);
});

test("inline content that has lost its flag counts unless the version has a file", async () => {
  const file = encodeObject([{ body: "hello", fields: { MetaSys: {} } }]).files.get("xl.meta");
  const [{ content }] = parseXlMeta(file, () => false);
  expect(Buffer.concat(await Array.fromAsync(blocksOf("", content))).toString()).toBe("hello");
  expect(parseXlMeta(file, () => true)[0].content).toMatchObject({ inline: undefined, parts: [{ sizeBytes: 5 }] });
});

test("a lifecycle rule with an empty filter keeps its legacy prefix, and one with two prefixes is refused", () => {
  const read = (filter: string) => {
    const rule = `<Status>Enabled</Status><Filter>${filter}</Filter><Prefix>a</Prefix><Expiration><Days>1</Days></Expiration>`;
    return importedRules(parseXml(`<LifecycleConfiguration><Rule>${rule}</Rule></LifecycleConfiguration>`));
  };
  expect(read("")).toMatchObject([{ prefix: "a" }]);
  expect(() => read("<Prefix>b</Prefix>")).toThrow("either a Filter or a Prefix");
});

test("as on MinIO, a tag filter keeps a rule from removing delete markers, and a size filter does not", () => {
  const read = (condition: string) => {
    const filter = `<Filter><And><Prefix>a</Prefix>${condition}</And></Filter>`;
    const markers = "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>";
    const old = "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>";
    const rule = `<ID>r</ID><Status>Enabled</Status>${filter}${markers}${old}`;
    return importedRules(parseXml(`<LifecycleConfiguration><Rule>${rule}</Rule></LifecycleConfiguration>`));
  };
  const rest = { id: "r", prefix: "a", tags: {}, expireMarkers: false, discardAfterMs: 86_400_000 };
  expect(read("<Tag><Key>k</Key><Value>v</Value></Tag>")).toEqual([{ ...rest, tags: { k: "v" } }]);
  expect(read("<ObjectSizeGreaterThan>5</ObjectSizeGreaterThan>")).toEqual([
    { ...rest, aboveBytes: 5 },
    { id: "delete-markers-of-rule-1", prefix: "a", tags: {}, expireMarkers: true },
  ]);
});

test("unknown format numbers are refused", () => {
  const { files } = encodeObject([{ body: "hello" }], [3, 4]);
  expect(() => parseXlMeta(files.get("xl.meta"))).toThrow("format 1.3.3.4");
});

test.each([
  ["fs", "fs.json"],
  ["new", '"new"'],
])("a directory of the format %s is refused by name", (format, words) => {
  expect(() => openDrives([new MinioWriter(newDir(), format).root])).toThrow(words);
});

test("the walk finds objects in the order of their keys, also below objects, and follows no link", () => {
  const minio = new MinioWriter(newDir());
  const keys = ["a", "a.txt", "a./x", "a/", "a/b", "a/b/c", "a0", "x/xl.meta", "z/xl.meta/q", " s ", "\uff5e", "😀", "d/e/"];
  for (const key of keys) minio.object(`photos/${key}`, { body: [Buffer.from(key)] });
  writeFileSync(join(minio.root, "photos/plain.txt"), "");
  symlinkSync("a", join(minio.root, "photos/link"));
  const found = Object.groupBy(walk(minio.root, "photos"), ({ kind }) => kind);
  expect(found.object.map(({ path }) => keyAt(path))).toEqual(keys.toSorted(compareUtf8));
  expect([...found.stray, ...found.unreadable].map(({ path }) => path)).toEqual(["photos/plain.txt", "photos/link"]);
});

async function uncarried(settings: Record<string, string>) {
  const record = parseBucketRecord("photos", bucketRecord(settings), () => {});
  return (await uncarriedSettings(new DirectoryBucket({ record, drives: {} }), "photos")).map(({ setting }) => setting);
}

test.each([
  [true, { Principal: { AWS: ["*"] } }],
  [false, { Principal: { AWS: ["anna"] } }],
  [false, { Principal: "*", Condition: { StringEquals: { "aws:username": "anna" } } }],
  [false, { Principal: "*", Condition: { StringEquals: { "aws:Unknown": "x" } } }],
])("a bucket policy is kept only if it grants users nothing beyond anonymous access: %p, %j", async (isKept, more) => {
  const PolicyConfigJSON = JSON.stringify(policyOf(statement("Allow", "GetObject", "photos/*", more)));
  expect(await uncarried({ PolicyConfigJSON })).toEqual(isKept ? [] : ["policy"]);
});

test("the time that MinIO stores with lifecycle rules is no obstacle, but a transition is", async () => {
  const rules = (action) => ({
    LifecycleConfigXML: `<LifecycleConfiguration><Rule><ID>a</ID><Status>Enabled</Status><Filter><Prefix></Prefix></Filter>${action}</Rule><ExpiryUpdatedAt>2025-01-01T00:00:00Z</ExpiryUpdatedAt></LifecycleConfiguration>`,
  });
  expect(await uncarried(rules("<Expiration><Days>30</Days></Expiration>"))).toEqual([]);
  expect(await uncarried(rules("<Transition><Days>30</Days><StorageClass>COLD</StorageClass></Transition>"))).toEqual([
    "lifecycle",
  ]);
});

test("the progress has an estimate before anything is measured", () => {
  const progress = new MoveProgress();
  progress.begin("copying", { versions: 2_000, sizeBytes: 1024 ** 3 });
  expect(progress.describe()).toBe("copying: 0%, 0 of 2,000 versions, 0 B of 1.0 GiB, about 14 s left");
  progress.advance(500, 1024 ** 3 / 4);
  expect(progress.describe()).toStartWith("copying: 25%, 500 of 2,000 versions");
});

test.each([
  ["088af3e103", { "x-amz-checksum-crc32": "ivPhAw==" }],
  ["098af3e103", { "x-amz-checksum-crc32": "ivPhAw==" }],
  ["81025958278126b28ee2", { "x-amz-checksum-crc64nvme": "WVgngSayjuI=" }],
  ["c8058af3e103018af3e103", { "x-amz-checksum-crc32": "ivPhAw==" }],
  ["c8018af3e10302aaaaaaaabbbbbbbb", { "x-amz-checksum-crc32": "ivPhAw==-2", "x-amz-checksum-type": "COMPOSITE" }],
  ["88088af3e103", {}],
])("the stored checksum %s is kept if its type is known", (hex, headers) => {
  const parts = [{ sizeBytes: 1 }, { sizeBytes: 1 }];
  expect(storedHeadersOf({ parts, checksum: Buffer.from(hex, "hex") })).toEqual({ ...headers, "x-qdfs-parts": "1*2" });
});

test("headers in Latin-1 keep their letters, and MinIO's replication is an obstacle only while it delays a deletion", () => {
  const headers = { "X-Amz-Meta-Old": "B?gel", "X-Amz-Meta-New": "Bügel 日本", "X-Amz-Replication-Status": "REPLICA" };
  const fileOf = (name: string) => {
    const { list, inline } = encodeObject([{ body: "x", headers, internal: { [`x-minio-internal-${name}`]: "x" } }]);
    return sealed(Buffer.from(list.toString("latin1").replace("B?gel", "B\xfcgel"), "latin1"), inline);
  };
  const [{ content }] = parseXlMeta(fileOf("replica-status"));
  expect(Object.fromEntries(content.headers)).toMatchObject({ "x-amz-meta-old": "Bügel", "x-amz-meta-new": "Bügel 日本" });
  expect(() => requireStorable(content)).not.toThrow();
  expect(() => parseXlMeta(fileOf("purgestatus"))).toThrow("has not replicated that yet");
});
