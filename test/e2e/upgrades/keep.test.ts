/** `qdfs bucket set --keep` on a real server, against the root key, and across a rollback. */
import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_4_0, releaseOf } from "../../support/old-release.ts";
import { foundWith } from "../../support/qdfs-server.ts";
import { BUCKET as Bucket, startServer } from "../s3-server.ts";

test.if(LONG)("no S3 request deletes the past, and release 0.4.0 goes on keeping it", async () => {
  const directory = mkdtempSync(join(tmpdir(), "qdfs-keep-"));
  using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) };
  await foundWith(releaseOf(RELEASE_0_4_0.commit), directory);
  const Key = "a";
  const overwrite = async ({ s3 }) => {
    for (let count = 0; count < 25; count += 1) await s3.putObject({ Bucket, Key, Body: "x" });
  };
  {
    await using server = await startServer(directory);
    expect(await server.json("bucket", "set", Bucket, "--keep", "1h")).toMatchObject({ keepMs: 3_600_000 });
    await overwrite(server);
  }
  {
    await using server = await startServer(directory, [], releaseOf(RELEASE_0_4_0.commit));
    await overwrite(server);
    await server.s3.putBucketTagging({ Bucket, Tagging: { TagSet: [{ Key, Value: "settings are rewritten" }] } });
    expect(await server.text("purge", "/")).toContain(`--keep: /${Bucket}`);
  }
  await using server = await startServer(directory);
  const { s3 } = server;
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
  await server.text("bucket", "set", Bucket, "--keep", "off");
  expect((await s3.deleteObjects({ Bucket, Delete: { Objects } })).Errors).toBeUndefined();
});
