/** Sends the same random writes to a bucket with `--keep` and to a versioned bucket of MinIO, and compares their pasts. */
import { expect, test } from "bun:test";
import { S3 } from "@aws-sdk/client-s3";
import * as fc from "fast-check";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { DAY_MS } from "../../../../src/core/base/units.ts";
import { viewName } from "../../../../src/frontends/buckets/view-name.ts";
import { Windows } from "../../../../src/frontends/buckets/windows.ts";
import { LONG } from "../../../support/long.ts";
import { SEED } from "../../../support/seed.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { installClients } from "../clients/install.ts";
import type { Access } from "../minio/peer.ts";
import { startMinio } from "../minio/server.ts";
import { ServedS3 } from "../served.ts";

const [CHANGES, MOMENTS, Bucket] = [600, 6, "history"];
const KEYS = ["", "a/", "a/deep/", "b c/", "ü/"].flatMap((folder) => ["1", "2", "x+y"].map((name) => folder + name));
const CHANGE = fc.record({
  kind: fc.constantFrom("put", "put", "delete", "delete", "copy", "parts"),
  Key: fc.constantFrom(...KEYS),
  sizeBytes: fc.constantFrom(0, 20, 20, 100_000),
});
const newDir = temporaryDirs();

function sdkOf({ endpoint, accessKey: accessKeyId, secretKey: secretAccessKey }: Access): S3 {
  const plain = { forcePathStyle: true, requestChecksumCalculation: "WHEN_REQUIRED" } as const;
  return new S3({ endpoint, region: "us-east-1", credentials: { accessKeyId, secretAccessKey }, ...plain });
}

async function change(sdk: S3, { kind, Key, sizeBytes }, index: number): Promise<unknown> {
  const [Body, object] = [Buffer.alloc(sizeBytes, `${index} `), { Bucket, Key, Metadata: { change: String(index) } }];
  if (kind === "put") return await sdk.putObject({ ...object, Body });
  if (kind === "delete") return await sdk.deleteObject(object);
  if (kind === "copy") return await sdk.copyObject({ ...object, CopySource: `${Bucket}/first`, MetadataDirective: "REPLACE" });
  const { UploadId } = await sdk.createMultipartUpload(object);
  const { ETag } = await sdk.uploadPart({ ...object, UploadId, PartNumber: 1, Body });
  return await sdk.completeMultipartUpload({ ...object, UploadId, MultipartUpload: { Parts: [{ PartNumber: 1, ETag }] } });
}

/** The names, hashes of the bytes, sizes, ETags and metadata that rclone finds. */
async function readByRclone({ endpoint, accessKey, secretKey }: Access, bucket: string, ...flags: readonly string[]) {
  const env = {
    PATH: process.env.PATH,
    RCLONE_CONFIG: "/dev/null",
    RCLONE_S3_PROVIDER: "Minio",
    RCLONE_S3_ENDPOINT: endpoint,
    RCLONE_S3_ACCESS_KEY_ID: accessKey,
    RCLONE_S3_SECRET_ACCESS_KEY: secretKey,
    AWS_EC2_METADATA_DISABLED: "true",
  };
  const rclone = async (...args) => {
    const { stdout, stderr } = await Bun.$`rclone ${args} :s3:${bucket} ${flags}`.env(env).quiet();
    // If it cannot read an object's metadata, rclone only logs that.
    expect(String(stderr), `rclone ${args} ${bucket}`).not.toContain("ERROR");
    return String(stdout);
  };
  const listed = JSON.parse(await rclone("lsjson", "-R", "--files-only", "--hash", "--metadata"));
  return {
    listed: listed.map(({ Path, Size, Hashes, Metadata }) => `${Path} ${Size} ${Hashes?.md5} change ${Metadata.change}`).sort(),
    bytes: (await rclone("sha1sum", "--download")).split("\n").sort(),
  };
}

test.if(LONG)("views equal a versioned bucket of MinIO at random moments", async () => {
  await installClients();
  await using minio = await startMinio(newDir());
  await using qdfs = await ServedS3.start();
  const sdks = [sdkOf(qdfs.gateway), sdkOf(minio)];
  for (const sdk of sdks) await sdk.createBucket({ Bucket });
  await new Windows(qdfs.client, realRuntime("quiet")).setKeep(Bucket, DAY_MS, "");
  await sdks[1].putBucketVersioning({ Bucket, VersioningConfiguration: { Status: "Enabled" } });
  for (const sdk of sdks) await change(sdk, { kind: "put", Key: "first", sizeBytes: 70_000 }, -1);

  const pauses = await fc.sample(fc.nat(CHANGES - 1), { seed: SEED, numRuns: MOMENTS, plugins: [fc.unbiased()] });
  const momentsMs: number[] = [];
  const changes = await fc.sample(CHANGE, { seed: SEED, numRuns: CHANGES, plugins: [fc.unbiased()] });
  for (const [index, one] of changes.entries()) {
    await Promise.all(sdks.map((sdk) => change(sdk, one, index)));
    if (!pauses.includes(index)) continue;
    // The servers date a write differently, so none may be under way at the moment.
    momentsMs.push(Math.ceil((Date.now() + 20) / 1000) * 1000);
    await Bun.sleep(momentsMs.at(-1) + 20 - Date.now());
  }
  for (const sdk of sdks) await sdk.deleteObject({ Bucket, Key: "first" });

  for (const [index, atMs] of momentsMs.entries()) {
    // With encoded keys, rclone misorders versions and delete markers, and then lists some keys twice.
    const expected = await readByRclone(
      minio,
      Bucket,
      "--s3-list-url-encode=false",
      `--s3-version-at=${new Date(atMs).toISOString()}`,
    );
    expect(expected.listed).toContainEqual(expect.stringMatching(/^first 70000 \w{32} change -1$/));
    const paging = ["--s3-list-chunk=2", `--s3-list-version=${1 + (index % 2)}`, ...(index < 3 ? ["--disable=ListR"] : [])];
    const found = await readByRclone(qdfs.gateway, viewName({ bucket: Bucket, atMs }), ...paging);
    expect(found, `QDFS_SEED=${SEED}`).toEqual(expected);
  }
});
