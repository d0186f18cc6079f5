/** A plain backup has all files and secret keys, so it does not begin in a bucket that anybody can read. */
import { expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { initBackup } from "../../../../src/host/backup/save/init.ts";
import { BucketTarget } from "../../../../src/host/backup/target/bucket-target.ts";
import { ServedS3 } from "../../../frontends/s3/served.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";

const temporary = temporaryDirs();
const runtime = realRuntime("quiet");

test("--init refuses a plain backup in a public folder, but not beside it, and not an encrypted one", async () => {
  await using store = await ServedS3.start();
  await using service = await ServedS3.start();
  const Statement = { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::site/public/*" };
  await service.send("PUT", "/site");
  expect((await service.send("PUT", "/site?policy", JSON.stringify({ Statement }))).status).toBe(204);
  const { accessKey, secretKey, endpoint } = service.gateway;
  const place = { accessKey, secretKey, endpoint: new URL(endpoint), bucket: "site", region: "us-east-1", runtime };
  const init = (prefix: string, keyFile?: string) =>
    initBackup(store.client, runtime, new BucketTarget({ ...place, prefix }), keyFile);

  await expect(init("public/store")).rejects.toMatchObject({ code: "WRONG_STATE" });
  expect((await service.send("GET", "/site?list-type=2")).text).not.toContain("<Key>");
  expect((await init("private/store")).isEncrypted).toBe(false);
  expect((await init("public/store", `${temporary()}/key`)).isEncrypted).toBe(true);
});
