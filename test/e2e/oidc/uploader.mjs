/** Uploads an object for each line of its input, with one client that finds its credentials by itself. */
import { createInterface } from "node:readline";
import { PutObjectCommand, S3Client } from "@aws-sdk/client-s3";

const s3 = new S3Client({ forcePathStyle: true });
console.log("ready");
for await (const line of createInterface({ input: process.stdin })) {
  await s3.send(new PutObjectCommand({ Bucket: "home", Key: line, Body: "content" }));
  console.log(line);
}
