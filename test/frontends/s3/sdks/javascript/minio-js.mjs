import { Readable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import {
  BUCKET,
  checkPages,
  download,
  ENDPOINT,
  KEY,
  LARGE,
  load,
  PAGED,
  SMALL,
  STREAMED,
  same,
  step,
  upload,
} from "./steps.mjs";

const { Client, CopyDestinationOptions, CopySourceOptions } = load("minio");
const { hostname, port, protocol } = new URL(ENDPOINT);
const { S3_ACCESS_KEY: accessKey, S3_SECRET_KEY: secretKey } = process.env;
const s3 = new Client({ endPoint: hostname, port: Number(port), useSSL: protocol === "https:", accessKey, secretKey });
const read = async (key, options) => await buffer(await s3.getObject(BUCKET, key, options));
const versions = (prefix) => s3.listObjects(BUCKET, prefix, true, { IncludeVersion: true }).toArray();
const metadata = { "content-type": "text/csv", colour: "red" };

await step("create-bucket", () => s3.makeBucket(BUCKET));
await step("put", () => s3.putObject(BUCKET, KEY, SMALL, SMALL.length, metadata));
await step("get", async () => same(await read(KEY), SMALL));
await step("range", async () => same(await text(await s3.getPartialObject(BUCKET, KEY, 2, 3)), "234"));
await step("stream", async () => {
  await s3.putObject(BUCKET, "stream", Readable.from([STREAMED]));
  same(await read("stream"), STREAMED);
});
await step("multipart", async () => {
  // This client uses parts only for a stream of more than 64 MiB.
  const pieces = [LARGE, LARGE, LARGE, LARGE];
  const { etag } = await s3.putObject(BUCKET, "large", Readable.from(pieces), pieces.length * LARGE.length);
  same([etag.includes("-"), await read("large")], [true, Buffer.concat(pieces)]);
});
await step("copy", async () => {
  const { "content-type": type, ...UserMetadata } = (await s3.statObject(BUCKET, KEY)).metaData;
  const own = { UserMetadata, Headers: { "content-type": type } };
  const target = new CopyDestinationOptions({ Bucket: BUCKET, Object: "copy", ...own, MetadataDirective: "REPLACE" });
  await s3.copyObject(new CopySourceOptions({ Bucket: BUCKET, Object: KEY }), target);
  same([await read("copy"), (await s3.statObject(BUCKET, "copy")).metaData], [SMALL, metadata]);
});
await step("presigned-get", async () => {
  await download(await s3.presignedGetObject(BUCKET, KEY, 3600, { "response-content-type": "text/x-other" }));
});
await step("presigned-put", async () => {
  await upload(await s3.presignedPutObject(BUCKET, "presigned", 3600));
  same(await read("presigned"), SMALL);
});
await step("list", async () => {
  for (const key of PAGED) await s3.putObject(BUCKET, key, "");
  await checkPages(async (token = "") => {
    const page = await s3.listObjectsV2Query(BUCKET, "pages/", token, "", 2, "");
    return [page.objects.map(({ name }) => name), page.nextContinuationToken];
  });
});
await step("tags", async () => {
  await s3.setBucketTagging(BUCKET, { team: "a" });
  await s3.setObjectTagging(BUCKET, KEY, { team: "a b" });
  same([await s3.getObjectTagging(BUCKET, KEY)].flat(2), [{ Key: "team", Value: "a b" }]);
});
await step("versions", async () => {
  await s3.setBucketVersioning(BUCKET, { Status: "Enabled" });
  for (const body of ["old", "new"]) await s3.putObject(BUCKET, "versioned", body);
  const listed = await versions("versioned");
  same([listed.length, String(await read("versioned", { versionId: listed[1].versionId }))], [2, "old"]);
});
await step("bulk-delete", async () => same(await s3.removeObjects(BUCKET, await versions("")), []));
await step("delete-bucket", () => s3.removeBucket(BUCKET));
