/** The AWS SDK for JavaScript. It verifies checksums, and retries as most programs do. Two gateways take turns. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import type { ChecksumAlgorithm, ObjectAttributes, S3, S3ServiceException } from "@aws-sdk/client-s3";
import { Upload } from "@aws-sdk/lib-storage";
import { bytesOf } from "../../../support/harness.ts";
import { LONG } from "../../../support/long.ts";
import { until } from "../../../support/patience.ts";
import { Endpoint } from "./endpoint.ts";

const Bucket = "sdk";
const PART_BYTES = 5 * 1024 * 1024;
const CHECKSUMS: readonly ChecksumAlgorithm[] = ["CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256"];

const md5 = (bytes: Uint8Array) => createHash("md5").update(bytes);

describe.each(LONG ? ["healthy", "failing"] : ["healthy"])("on a %s cluster", (state) => {
  let endpoint: Endpoint;
  let s3: S3;

  beforeAll(async () => {
    endpoint = await Endpoint.start({ failing: state === "failing" });
    s3 = endpoint.sdk;
    await s3.createBucket({ Bucket });
  });

  afterAll(() => endpoint?.[Symbol.asyncDispose]());

  async function get(Key: string, more = {}): Promise<Buffer> {
    const { Body } = await s3.getObject({ Bucket, Key, ChecksumMode: "ENABLED", ...more });
    return Buffer.from((await Body?.transformToByteArray()) ?? []);
  }

  const put = (Key: string, Body: string | Uint8Array, more = {}) => s3.putObject({ Bucket, Key, Body, ...more });

  /** The code of the error, which must come. */
  async function refusal(request: Promise<unknown>): Promise<string> {
    return await request.then(
      () => "none",
      (error: S3ServiceException) => error.name,
    );
  }

  test("objects of all sizes come back, with the MD5 as their ETag", async () => {
    for (const size of [0, 1, 65_537, 8 * 1024 * 1024 + 1]) {
      const bytes = bytesOf(size, size);
      expect((await put(`size/${size}`, bytes)).ETag).toBe(`"${md5(bytes).digest("hex")}"`);
      expect((await get(`size/${size}`)).equals(bytes)).toBe(true);
    }
  });

  test("streams come with a checksum at their end, which is kept", async () => {
    const bytes = bytesOf(70_001, 7);
    for (const ChecksumAlgorithm of CHECKSUMS) {
      const Key = `checksum/${ChecksumAlgorithm}`;
      const Body = Readable.from([bytes.subarray(0, 7), bytes.subarray(7)]);
      await s3.putObject({ Bucket, Key, Body, ContentLength: bytes.length, ChecksumAlgorithm });
      expect((await get(Key)).equals(bytes)).toBe(true);
      const head = await s3.headObject({ Bucket, Key, ChecksumMode: "ENABLED" });
      expect([head[`Checksum${ChecksumAlgorithm}`], head.ContentEncoding]).toEqual([expect.any(String), undefined]);
      const { Checksum, ETag } = await s3.getObjectAttributes({ Bucket, Key, ObjectAttributes: ["Checksum"] });
      expect([Checksum?.[`Checksum${ChecksumAlgorithm}`], ETag]).toEqual([head[`Checksum${ChecksumAlgorithm}`], undefined]);
    }
    expect(await refusal(put("checksum/wrong", "x", { ChecksumSHA256: Buffer.alloc(32).toString("base64") }))).toBe("BadDigest");
  });

  test("a stream of unknown length is uploaded in parts", async () => {
    const bytes = bytesOf(2 * PART_BYTES + 99, 2);
    const pieces = Array.from({ length: 107 }, (_, at) => bytes.subarray(at * 99_999, (at + 1) * 99_999));
    await new Upload({ client: s3, params: { Bucket, Key: "stream", Body: Readable.from(pieces) } }).done();
    expect((await get("stream")).equals(bytes)).toBe(true);
  });

  test("metadata, headers and tags are kept, copied and replaced", async () => {
    const Expires = new Date("2030-01-02T00:00:00Z");
    const headers = { ContentType: "text/x-a; charset=utf-8", CacheControl: "max-age=7", ContentLanguage: "de", Expires };
    await put("meta", "text", { ...headers, Metadata: { one: "a b", two: 'x=1;y="2"' }, Tagging: "a=1&b%20c=d%2Be" });
    await s3.copyObject({ Bucket, Key: "meta copy+", CopySource: `${Bucket}/meta` });
    for (const Key of ["meta", "meta copy+"]) {
      const found = await s3.getObject({ Bucket, Key, ResponseContentLanguage: "en" });
      const shown = { ...headers, ContentLanguage: "en", Metadata: { one: "a b", two: 'x=1;y="2"' }, TagCount: 2 };
      expect(found).toMatchObject(shown);
      const { TagSet } = await s3.getObjectTagging({ Bucket, Key });
      expect(TagSet).toContainEqual({ Key: "b c", Value: "d+e" });
    }
    const itself = { Bucket, Key: "meta", CopySource: `${Bucket}/meta` };
    expect(await refusal(s3.copyObject(itself))).toBe("InvalidRequest");
    await s3.copyObject({ ...itself, MetadataDirective: "REPLACE", Metadata: { three: "3" } });
    expect(await s3.headObject({ Bucket, Key: "meta" })).toMatchObject({ Metadata: { three: "3" }, ContentLength: 4 });
  });

  test("what is missing has the error that programs expect", async () => {
    expect(await refusal(get("none"))).toBe("NoSuchKey");
    expect(await refusal(s3.headObject({ Bucket, Key: "none" }))).toBe("NotFound");
    expect(await refusal(s3.listObjectsV2({ Bucket: "no-bucket" }))).toBe("NoSuchBucket");
    expect(await refusal(s3.copyObject({ Bucket, Key: "a", CopySource: `${Bucket}/none` }))).toBe("NoSuchKey");
    expect(await refusal(s3.deleteBucket({ Bucket }))).toBe("BucketNotEmpty");
  });

  test("listings have every name once, in the order of its bytes, whatever the pages and the delimiter", async () => {
    // In UTF-16, which JavaScript compares, the last two are the other way round.
    const odd = ["a b", "a+b", "a%2Fb", "a//b", "dir", "dir/", "dir/x", "é", "e\u0301", "q'\"<&>", "x\ty", "\uff5e", "🦆"];
    const folders = Array.from({ length: 12 }, (_, at) => [`f${at}/a`, `f${at}/b/c`]).flat();
    const names = [...odd, ...folders].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
    await s3.createBucket({ Bucket: "names" });
    await Promise.all(names.map((Key) => s3.putObject({ Bucket: "names", Key, Body: Key })));

    for (const [Prefix, Delimiter] of [[""], ["", "/"], ["f1", "/"], ["f1/", "/"], ["", "/b"], ["none"]] as const) {
      const wanted = names.filter((name) => name.startsWith(Prefix)).map((name) => cut(name, Prefix, Delimiter));
      for (const MaxKeys of [4, 1_000]) {
        const found: string[] = [];
        for (let ContinuationToken: string | undefined, isMore = true; isMore;) {
          const page = await s3.listObjectsV2({ Bucket: "names", Prefix, Delimiter, MaxKeys, ContinuationToken });
          const entries = [
            ...(page.Contents ?? []).map(({ Key }) => Key),
            ...(page.CommonPrefixes ?? []).map((one) => one.Prefix),
          ];
          expect([entries.length, entries.length <= MaxKeys]).toEqual([page.KeyCount ?? -1, true]);
          found.push(...entries.map(String));
          ContinuationToken = page.NextContinuationToken;
          isMore = page.IsTruncated === true;
        }
        expect(found.toSorted()).toEqual([...new Set(wanted)].toSorted());
      }
    }
    const { Contents } = await s3.listObjects({ Bucket: "names" });
    expect(Contents?.map(({ Key }) => Key)).toEqual(names);
    const Objects = [...names, "none"].map((Key) => ({ Key }));
    expect((await s3.deleteObjects({ Bucket: "names", Delete: { Objects } })).Deleted).toHaveLength(Objects.length);
    expect((await s3.listObjectsV2({ Bucket: "names" })).KeyCount).toBe(0);
  });

  test("a listing shows at once what was done through another gateway", async () => {
    const listed = async () => (await s3.listObjectsV2({ Bucket, Prefix: "now/" })).Contents?.map(({ Key }) => Key) ?? [];
    for (let turn = 0; turn < 5; turn++) {
      await put(`now/${turn}`, "x");
      expect(await listed()).toEqual([`now/${turn}`]);
      await s3.deleteObject({ Bucket, Key: `now/${turn}` });
      expect(await listed()).toEqual([]);
    }
  });

  test("no update is lost among writers that name the version they have read", async () => {
    await put("count", "0", { IfNoneMatch: "*" });
    expect(await refusal(put("count", "0", { IfNoneMatch: "*" }))).toBe("PreconditionFailed");
    const increment = async (): Promise<void> => {
      const { Body, ETag } = await s3.getObject({ Bucket, Key: "count" });
      const count = Number(await Body?.transformToString());
      const refused = await refusal(put("count", String(count + 1), { IfMatch: ETag }));
      if (refused === "none") return;
      expect(["PreconditionFailed", "ConditionalRequestConflict"]).toContain(refused);
      await increment();
    };
    const writer = async () => {
      for (let turn = 0; turn < 3; turn++) await increment();
    };
    await Promise.all([writer(), writer(), writer(), writer()]);
    expect((await get("count")).toString()).toBe("12");
  });

  test("parts can come in any order, twice, and from other objects", async () => {
    const first = bytesOf(PART_BYTES, 1);
    const source = bytesOf(PART_BYTES + 9, 9);
    await put("parts/source", source);
    const { UploadId } = await s3.createMultipartUpload({ Bucket, Key: "parts/all", Metadata: { a: "1" } });
    const upload = { Bucket, Key: "parts/all", UploadId };
    const send = async (PartNumber: number, Body: Uint8Array | string) => {
      const { ETag } = await s3.uploadPart({ ...upload, PartNumber, Body });
      return { PartNumber, ETag };
    };
    const last = await send(9, "end");
    await send(2, "replaced");
    const begin = await send(2, first);
    const CopySourceRange = `bytes=9-${source.length - 1}`;
    const copy = await s3.uploadPartCopy({ ...upload, PartNumber: 5, CopySource: `${Bucket}/parts/source`, CopySourceRange });
    const Parts = [begin, { PartNumber: 5, ETag: copy.CopyPartResult?.ETag }, last];

    const { Parts: listed = [] } = await s3.listParts(upload);
    expect(listed.map(({ PartNumber, Size }) => [PartNumber, Size])).toEqual([
      [2, PART_BYTES],
      [5, PART_BYTES],
      [9, 3],
    ]);
    const complete = (parts: typeof Parts) => s3.completeMultipartUpload({ ...upload, MultipartUpload: { Parts: parts } });
    expect(await refusal(complete(Parts.toReversed()))).toBe("InvalidPartOrder");
    expect(await refusal(complete([begin, { PartNumber: 9, ETag: '"another"' }]))).toBe("InvalidPart");
    expect(await refusal(get("parts/all"))).toBe("NoSuchKey");
    const pieces = [first, source.subarray(9), Buffer.from("end")];
    const digests = Buffer.concat(pieces.map((piece) => md5(piece).digest()));
    expect((await complete(Parts)).ETag).toBe(`"${md5(digests).digest("hex")}-3"`);
    expect((await get("parts/all")).equals(Buffer.concat(pieces))).toBe(true);
    expect((await get("parts/all", { PartNumber: 3 })).toString()).toBe("end");

    const ObjectAttributes: ObjectAttributes[] = ["ETag", "Checksum", "ObjectParts", "ObjectSize"];
    const attributes = await s3.getObjectAttributes({ Bucket, Key: "parts/all", ObjectAttributes, MaxParts: 2 });
    expect(attributes).toMatchObject({
      ETag: `${md5(digests).digest("hex")}-3`,
      ObjectSize: PART_BYTES + source.length - 9 + 3,
      ObjectParts: { TotalPartsCount: 3, IsTruncated: true, NextPartNumberMarker: "2" },
    });
    expect(attributes.ObjectParts?.Parts?.map(({ Size }) => Size)).toEqual([PART_BYTES, PART_BYTES]);
  });

  test.if(LONG)("a bucket notifies a webhook, whichever gateway does the work", async () => {
    const Filter = { Key: { FilterRules: [{ Name: "prefix" as const, Value: "told/" }] } };
    const rule = { Id: "told", QueueArn: "arn:minio:sqs::index:webhook", Events: ["s3:ObjectCreated:*" as const], Filter };
    const configure = (QueueConfigurations: (typeof rule)[]) =>
      s3.putBucketNotificationConfiguration({ Bucket, NotificationConfiguration: { QueueConfigurations } });
    expect(await refusal(configure([{ ...rule, QueueArn: "arn:aws:sqs:us-east-1:1:index" }]))).toBe("InvalidArgument");
    await configure([rule]);
    expect((await s3.getBucketNotificationConfiguration({ Bucket })).QueueConfigurations).toEqual([rule]);
    for (const Key of ["untold", "told/1", "told/2"]) await put(Key, "x");
    const told = () => [...new Set(endpoint.receiver.events)].sort();
    await until(() => told().length === 2);
    expect(told()).toEqual(["Put told/1", "Put told/2"]);
    await configure([]);
  });

  test("an aborted upload leaves the object as it was", async () => {
    await put("abort", "old");
    const { UploadId } = await s3.createMultipartUpload({ Bucket, Key: "abort" });
    const upload = { Bucket, Key: "abort", UploadId };
    await s3.uploadPart({ ...upload, PartNumber: 1, Body: "new" });
    await s3.abortMultipartUpload(upload);
    expect(await refusal(s3.uploadPart({ ...upload, PartNumber: 2, Body: "new" }))).toBe("NoSuchUpload");
    expect((await get("abort")).toString()).toBe("old");
  });
});

/** The common prefix in whose place a listing shows the name, or else the name. */
function cut(name: string, prefix: string, delimiter = ""): string {
  const at = delimiter === "" ? -1 : name.indexOf(delimiter, prefix.length);
  return at < 0 ? name : name.slice(0, at + delimiter.length);
}
