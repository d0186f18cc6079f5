/** What was removed for good is in no file of the data directory, although nobody has run `qdfs purge`. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import {
  CreateBucketCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  PutBucketVersioningCommand,
  PutObjectCommand,
  S3Client,
} from "@aws-sdk/client-s3";
import { scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { ROOT_KEY } from "../../support/qdfs-server.ts";
import { filesIn, TestStore } from "../../support/test-store.ts";

/** Reading a database postpones its wipe for three seconds. */
const LOOK_EVERY_MS = 15_000;

function killWithChildren(pid: number): void {
  const children =
    Bun.spawnSync(["pgrep", "-P", `${pid}`])
      .stdout.toString()
      .match(/\d+/g) ?? [];
  for (const one of [pid, ...children.map(Number)]) process.kill(one, "SIGSTOP");
  for (const one of [...children.map(Number), pid]) process.kill(one, "SIGKILL");
}

test.each(LONG ? ["a regular stop", "a kill"] : ["a regular stop"])(
  "after %s, the databases hold nothing of a deleted version",
  async (end) => {
    using home = scratch();
    const data = join(home.path, "data");
    const store = await TestStore.at(home.path, [data]);
    const credentials = { accessKeyId: ROOT_KEY.accessKey, secretAccessKey: ROOT_KEY.secretKey };
    const s3 = new S3Client({ endpoint: store.endpoint, region: "us-east-1", forcePathStyle: true, credentials });
    const object = { Bucket: "letters", Key: "anna" };
    const put = (text: string, attributes = {}) =>
      s3.send(new PutObjectCommand({ ...object, Body: Buffer.alloc(200_000, text), ...attributes }));
    const holders = (text: string): readonly string[] =>
      filesIn([data]).flatMap((path) => (path.includes(".db") && readFileSync(path).includes(text) ? basename(path) : []));
    let etag: string;
    let keptId: string | undefined;
    {
      await using server = store.start();
      await server.ready;
      await s3.send(new CreateBucketCommand(object));
      await s3.send(new PutBucketVersioningCommand({ ...object, VersioningConfiguration: { Status: "Enabled" } }));
      const { VersionId, ETag = "" } = await put("erased-content", {
        Metadata: { a: "erased-metadata" },
        Tagging: "a=erased-tag",
      });
      etag = ETag.replaceAll('"', "");
      await store.ok("ls", "/letters"); // the catalogue has the ETag now
      keptId = (await put("kept-content")).VersionId;
      await put("newest-content");
      await s3.send(new DeleteObjectCommand({ ...object, VersionId }));
      await store.ok("ls", "/letters");
      if (end === "a kill") killWithChildren(server.child.pid);
    }
    if (end === "a kill") {
      expect(holders("erased-content")).not.toEqual([]);
      await using server = store.start();
      await server.ready;
      await until(() => Bun.sleep(LOOK_EVERY_MS).then(() => holders("erased-").length === 0), "the running server has wiped");
    }
    expect(["erased-content", "erased-metadata", "erased-tag", etag].map(holders)).toEqual([[], [], [], []]);
    await using server = store.start();
    await server.ready;
    const kept = await s3.send(new GetObjectCommand({ ...object, VersionId: keptId }));
    expect(await kept.Body?.transformToString()).toBe(Buffer.alloc(200_000, "kept-content").toString());
    await store.ok("scrub", "--until-done");
    s3.destroy();
  },
);
