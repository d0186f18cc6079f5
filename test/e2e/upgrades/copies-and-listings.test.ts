/** Copied parts that share chunks, and version IDs in the catalogue, across a rollback. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { S3 } from "@aws-sdk/client-s3";
import { MIB } from "../../../src/core/limits.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_4_0, releaseOf } from "../../support/old-release.ts";
import { foundWith } from "../../support/qdfs-server.ts";
import { BUCKET as Bucket, startServer } from "../s3-server.ts";

function temporary() {
  const path = mkdtempSync(join(tmpdir(), "qdfs-rollback-"));
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true }) };
}

test.if(LONG)("release 0.4.0 collects the source, and still reads and completes copies that share its chunks", async () => {
  using directory = temporary();
  await foundWith(releaseOf(RELEASE_0_4_0.commit), directory.path);
  const Body = randomBytes(12 * MIB);
  const begin = async (s3: S3, Key: string) => {
    const upload = { Bucket, Key, UploadId: (await s3.createMultipartUpload({ Bucket, Key })).UploadId };
    const source = { CopySource: `${Bucket}/source`, CopySourceRange: `bytes=${4 * MIB}-${Body.length - 1}` };
    const { CopyPartResult } = await s3.uploadPartCopy({ ...upload, ...source, PartNumber: 1 });
    return { ...upload, MultipartUpload: { Parts: [{ PartNumber: 1, ETag: CopyPartResult?.ETag }] } };
  };
  let open: Awaited<ReturnType<typeof begin>>;
  {
    await using server = await startServer(directory.path);
    await server.s3.putObject({ Bucket, Key: "source", Body });
    await server.s3.completeMultipartUpload(await begin(server.s3, "done"));
    open = await begin(server.s3, "open");
  }
  await using server = await startServer(directory.path, [], releaseOf(RELEASE_0_4_0.commit));
  await server.s3.deleteObject({ Bucket, Key: "source" });
  expect(await server.json("purge", `/${Bucket}/source`)).toMatchObject({ freedBytes: 4 * MIB });
  await server.s3.completeMultipartUpload(open);
  for (const Key of ["done", "open"]) {
    const bytes = await (await server.s3.getObject({ Bucket, Key })).Body?.transformToByteArray();
    expect(bytes && Body.subarray(4 * MIB).equals(bytes)).toBe(true);
  }
});

test.if(LONG)("both releases list the same versions, also of objects that the other one has changed", async () => {
  using directory = temporary();
  await foundWith(releaseOf(RELEASE_0_4_0.commit), directory.path);
  const versions = async (s3: S3) => (await s3.listObjectVersions({ Bucket })).Versions;
  let listed: Awaited<ReturnType<typeof versions>>;
  {
    await using server = await startServer(directory.path);
    await server.s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: "Enabled" } });
    for (const Key of ["a", "b", "c"]) await server.s3.putObject({ Bucket, Key, Body: "first" });
    listed = await versions(server.s3);
  }
  {
    await using server = await startServer(directory.path, [], releaseOf(RELEASE_0_4_0.commit));
    expect(await versions(server.s3)).toEqual(listed);
    await server.s3.deleteObject({ Bucket, Key: "a", VersionId: listed?.[0]?.VersionId });
    for (const Key of ["a", "b", "d"]) await server.s3.putObject({ Bucket, Key, Body: "second" });
    listed = await versions(server.s3);
  }
  await using server = await startServer(directory.path);
  expect(listed?.map(({ Key }) => Key)).toEqual(["a", "b", "b", "c", "d"]);
  expect(await versions(server.s3)).toEqual(listed);
});
