/** The steps for both versions of Amazon's SDK, whose operations have the same names and parameters. */
import { createReadStream } from "node:fs";
import { BUCKET, checkPages, download, KEY, LARGE, LARGE_FILE, PAGED, SMALL, STREAMED, same, step, upload } from "./steps.mjs";

export async function runSteps({ send, bytesOf, uploadInParts, presign, toDeletion }) {
  const call = (operation, input) => send(operation, { Bucket: BUCKET, ...input });
  const read = async (Key, options) => await bytesOf((await call("getObject", { Key, ...options })).Body);
  const metadata = { ContentType: "text/csv", Metadata: { colour: "red" } };
  const metadataOf = async (Key) => {
    const { ContentType, Metadata } = await call("headObject", { Key });
    return { ContentType, Metadata };
  };

  await step("create-bucket", () => call("createBucket"));
  await step("put", () => call("putObject", { Key: KEY, Body: SMALL, ...metadata }));
  await step("get", async () => same(await read(KEY), SMALL));
  await step("range", async () => same(String(await read(KEY, { Range: "bytes=2-4" })), "234"));
  await step("stream", async () => {
    const Body = createReadStream(LARGE_FILE, { start: 0, end: STREAMED.length - 1 });
    await call("putObject", { Key: "stream", Body, ContentLength: STREAMED.length });
    same(await read("stream"), STREAMED);
  });
  await step("multipart", async () => {
    const { ETag } = await uploadInParts({ Bucket: BUCKET, Key: "large", Body: createReadStream(LARGE_FILE) });
    same([ETag.includes("-"), await read("large")], [true, LARGE]);
  });
  await step("copy", async () => {
    const CopySource = `${BUCKET}/${encodeURIComponent(KEY)}`;
    await call("copyObject", { Key: "copy", CopySource, MetadataDirective: "REPLACE", ...(await metadataOf(KEY)) });
    same([await read("copy"), await metadataOf("copy")], [SMALL, metadata]);
  });
  await step("presigned-get", async () => {
    await download(await presign("getObject", { Bucket: BUCKET, Key: KEY, ResponseContentType: "text/x-other" }));
  });
  await step("presigned-put", async () => {
    await upload(await presign("putObject", { Bucket: BUCKET, Key: "presigned", ACL: "private", ...metadata }));
    same([await read("presigned"), await metadataOf("presigned")], [SMALL, metadata]);
  });
  await step("list", async () => {
    for (const Key of PAGED) await call("putObject", { Key, Body: "" });
    await checkPages(async (ContinuationToken) => {
      const page = await call("listObjectsV2", { Prefix: "pages/", MaxKeys: 2, ContinuationToken });
      return [page.Contents.map(({ Key }) => Key), page.NextContinuationToken];
    });
  });
  await step("tags", async () => {
    const TagSet = [{ Key: "team", Value: "a b" }];
    await call("putObjectTagging", { Key: KEY, Tagging: { TagSet } });
    same((await call("getObjectTagging", { Key: KEY })).TagSet, TagSet);
  });
  await step("versions", async () => {
    await call("putBucketVersioning", { VersioningConfiguration: { Status: "Enabled" } });
    for (const Body of ["old", "new"]) await call("putObject", { Key: "versioned", Body });
    const { Versions } = await call("listObjectVersions", { Prefix: "versioned" });
    same([Versions.length, String(await read("versioned", { VersionId: Versions[1].VersionId }))], [2, "old"]);
  });
  await step("bulk-delete", async () => {
    const Objects = (await call("listObjectVersions")).Versions.map(toDeletion);
    const { Deleted = [], Errors = [] } = await call("deleteObjects", { Delete: { Objects } });
    same([Errors, Deleted.length], [[], Objects.length]);
  });
  await step("delete-bucket", () => call("deleteBucket"));
}
