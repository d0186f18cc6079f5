/** `qdfs bucket set --keep` on a real server, against the root key. */
import { expect, test } from "bun:test";
import { scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { BUCKET as Bucket, startServer } from "../s3-server.ts";

test.if(LONG)("no S3 request deletes the past", async () => {
  using directory = scratch();
  const Key = "a";
  await using server = await startServer(directory.path);
  const { s3 } = server;
  expect(await server.json("bucket", "set", Bucket, "--keep", "1h")).toMatchObject({ keepMs: 3_600_000 });
  for (let count = 0; count < 50; count += 1) await s3.putObject({ Bucket, Key, Body: "x" });
  expect(await server.text("purge", "/")).toContain(`--keep: /${Bucket}`);
  expect(await server.json("bucket", "set", Bucket, "--restart-window")).toMatchObject({ keepMs: 3_600_000 });
  await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: "Enabled" } });
  const marker = await s3.deleteObject({ Bucket, Key });
  const Objects = ["null", marker.VersionId].map((VersionId) => ({ Key, VersionId }));
  for (const object of Objects)
    expect(await s3.deleteObject({ Bucket, ...object }).catch(String)).toMatch(/AccessDenied.*--keep/);
  expect((await s3.deleteObjects({ Bucket, Delete: { Objects } })).Errors).toMatchObject(
    Objects.map(() => ({ Code: "AccessDenied" })),
  );
  expect(await server.text("du")).toContain("trash: 50 B (50 B under --keep)");
  expect(await server.text("doctor", "--json")).not.toContain("window-closed");

  await server.text("rm", "--discard", "3", `/${Bucket}/${Key}`);
  expect(await server.json("bucket", "ls")).toMatchObject({ trashBytes: 49 });
  await server.text("bucket", "set", Bucket, "--keep", "off", "--yes");
  expect((await s3.deleteObjects({ Bucket, Delete: { Objects } })).Errors).toBeUndefined();
});
