import {
  BUCKET,
  checkPages,
  download,
  ENDPOINT,
  KEY,
  LARGE,
  LARGE_FILE,
  PAGED,
  SMALL,
  STREAMED,
  same,
  step,
  upload,
} from "./steps.mjs";

const s3 = new Bun.S3Client({ endpoint: ENDPOINT, bucket: BUCKET });
const read = async (key) => Buffer.from(await s3.file(key).arrayBuffer());

await step("put", () => s3.write(KEY, SMALL, { type: "text/csv" }));
await step("get", async () => same([await read(KEY), (await s3.stat(KEY)).type], [SMALL, "text/csv"]));
await step("range", async () => same(await s3.file(KEY).slice(2, 5).text(), "234"));
await step("stream", async () => {
  const writer = s3.file("stream").writer();
  await writer.write(STREAMED);
  await writer.end();
  same(await read("stream"), STREAMED);
});
await step("multipart", async () => {
  await s3.write("large", Bun.file(LARGE_FILE));
  same([(await s3.stat("large")).etag.includes("-"), await read("large")], [true, LARGE]);
});
await step("presigned-get", () => download(s3.presign(KEY, { type: "text/x-other" })));
await step("presigned-put", async () => {
  await upload(s3.presign("presigned", { method: "PUT", type: "text/csv", acl: "private" }));
  same(await read("presigned"), SMALL);
});
await step("list", async () => {
  for (const key of PAGED) await s3.write(key, "");
  await checkPages(async (continuationToken) => {
    const page = await s3.list({ prefix: "pages/", maxKeys: 2, continuationToken });
    return [page.contents.map(({ key }) => key), page.nextContinuationToken];
  });
});
await step("bulk-delete", async () => {
  for (const { key } of (await s3.list()).contents) await s3.delete(key);
});
