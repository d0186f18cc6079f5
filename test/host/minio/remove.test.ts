/** Each guard of `--remove-minio`. The tests write the copies and the inventory themselves, which is much quicker than a move. */

import { afterAll, afterEach, beforeAll, expect, mock, spyOn, test } from "bun:test";
import { existsSync, mkdirSync, renameSync, rmSync, symlinkSync, utimesSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { MinioTakeover } from "../../../src/cli/serve/minio-takeover.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { formatOrigin, UPLOAD } from "../../../src/frontends/s3-protocol/attributes.ts";
import { bucketRecordPath, IAM, lastRunMs } from "../../../src/host/minio/directory.ts";
import { driveAlone } from "../../../src/host/minio/drives.ts";
import { itemOf } from "../../../src/host/minio/inventory.ts";
import { writeMoveRecord } from "../../../src/host/minio/migration-record.ts";
import { Pace } from "../../../src/host/minio/pace.ts";
import { MinioVolume } from "../../../src/host/minio/volume.ts";
import { readVoted } from "../../../src/host/minio/vote.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { useLightClusters } from "../../support/light-clusters.ts";
import { codeFrom, refusalOf } from "../../support/refusal.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { hashesIn, MinioWriter, statement, uuid } from "./writer.ts";

useLightClusters();

const newDir = temporaryDirs();
const FLAGS = { ignoreMinio: false, removeMinio: true };
/** A multipart upload has its content in a file of its own, however small it is. */
const CONTENT = { body: [Buffer.from("content")] };
const PARTS = uuid(1_000);
const POLICY = `${IAM}/policies/no-deletes/policy.json`;

let s3: ServedS3;
let buckets = 0;
beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterEach(() => mock.restore());
afterAll(() => s3?.[Symbol.asyncDispose]());

/** A directory of MinIO after a move. It has one policy, and a bucket of its own with the object `a`. */
async function moved({ isCopied = true, record = {} } = {}) {
  const minio = new MinioWriter(newDir());
  const { root } = minio;
  const bucket = `bucket-${++buckets}`;
  const object = `${bucket}/a`;
  minio.bucket(bucket);
  minio.object(object, CONTENT);
  minio.policy("no-deletes", statement("Deny", "DeleteObject", "*"));
  if (isCopied) await s3.client.put(`/${object}`, CONTENT.body[0], { headers: () => ({ [UPLOAD]: formatOrigin({}) }) });
  const clusterDir = join(root, ".qdfs");
  mkdirSync(clusterDir);
  const cluster = s3.client.map.clusterId;
  writeMoveRecord(clusterDir, { state: "done", cluster, minioRunMs: lastRunMs(root), buckets: [bucket], leftOut: 0, ...record });
  const takeInventory = (paths = [object, bucketRecordPath(bucket), POLICY]) => {
    // These are the lines of releases before 0.8.0. in-place.test.ts has the current ones.
    const lines = paths.map((path) => `${JSON.stringify(itemOf(path, readVoted(driveAlone(root), path)).slice(0, 3))}\n`);
    writeFileSync(join(clusterDir, "moved-objects.jsonl"), lines.join(""));
  };
  takeInventory();
  const volume = new MinioVolume(root, FLAGS);
  return {
    minio,
    root,
    bucket,
    object,
    takeInventory,
    has: (path: string) => existsSync(join(root, path)),
    remove: () => volume.removeOriginals(s3.client, new Pace()),
  };
}

/** Moves a directory elsewhere, and leaves a symbolic link in its place. */
function archive(directory: string): void {
  const elsewhere = join(newDir(), "archived");
  renameSync(directory, elsewhere);
  symlinkSync(elsewhere, directory);
}

/** Replaces the content that the next read of a copy yields. */
function readBackAs(passingBody: () => AsyncIterable<Uint8Array>): void {
  spyOn(s3.client, "get").mockImplementationOnce(async () => ({ passingBody: passingBody() }));
}

function failing(code: string) {
  return async function* () {
    yield Buffer.from("con");
    throw new QdfsError(code, "the rest cannot be read");
  };
}

test("copied objects, records and buckets are deleted, but not a directory that was made after the move", async () => {
  const { root, bucket, has, remove } = await moved();
  mkdirSync(join(root, "later"));
  expect(await remove()).toMatchObject({ deletedObjects: 1, keptObjects: 0, areRecordsKept: false });
  expect([Object.keys(hashesIn(root)), has(bucket), has("later")]).toEqual([[".minio.sys/format.json"], false, true]);
});

test("a server that was started without --remove-minio deletes nothing", async () => {
  const { root } = await moved();
  const before = hashesIn(root);
  const takeover = await MinioTakeover.open(root, { ...FLAGS, removeMinio: false }, { notice() {}, warning() {} });
  const stop = new AbortController();
  await takeover.removeIfAsked({ address: s3.client.map.supernodes[0], runtime: realRuntime("quiet"), signal: stop.signal });
  stop.abort();
  expect(hashesIn(root)).toEqual(before);
});

test("--remove-minio is refused before the copy is finished, and with another cluster", async () => {
  expect(refusalOf(() => new MinioVolume(new MinioWriter(newDir()).root, FLAGS))).toBe("WRONG_STATE");
  const { object, has, remove } = await moved({ record: { cluster: "another" } });
  expect([await codeFrom(remove()), has(object)]).toEqual(["WRONG_STATE", true]);
});

test("nothing is deleted after MinIO has written to its directory again", async () => {
  const { root, object, has, remove } = await moved();
  utimesSync(join(root, ".minio.sys/tmp"), 1, 1);
  expect([await codeFrom(remove()), has(object)]).toEqual(["WRONG_STATE", true]);
  expect(refusalOf(() => new MinioVolume(root, FLAGS))).toBe("DATA_DIR_UNUSABLE");
});

test.if(process.platform === "linux")("nothing is deleted while a MinIO process serves the directory", async () => {
  const { root, object, has, remove } = await moved();
  // Only the command line of this process is that of MinIO. It ends when its input is closed.
  const command = [process.execPath, "-e", "console.log('started'); await Bun.stdin.text()", "server", root];
  await using standIn = Bun.spawn(command, { argv0: "minio", stdin: "pipe", stdout: "pipe" });
  await standIn.stdout.getReader().read();
  expect([await codeFrom(remove()), has(object)]).toEqual(["DATA_DIR_UNUSABLE", true]);
});

test.each([
  ["its metadata has changed", ({ minio, object }) => minio.object(object, { body: "other" })],
  ["a part has changed", ({ root, object }) => utimesSync(join(root, object, PARTS, "part.1"), 1, 1)],
  ["its parts are behind a symbolic link", ({ root, object }) => archive(join(root, object, PARTS))],
  [
    "it has no parts, and is behind a symbolic link",
    ({ minio, root, object, takeInventory }) => {
      minio.object(object, { body: "inline" });
      takeInventory();
      archive(join(root, object));
    },
  ],
  ["its copy is damaged", () => readBackAs(failing("CORRUPT"))],
  [
    "it changes while its copy is read",
    ({ minio, object }) =>
      readBackAs(async function* () {
        yield CONTENT.body[0];
        minio.object(object, { body: "other" });
      }),
  ],
])("an object stays, together with the records, if %s", async (_, change) => {
  const site = await moved();
  change(site);
  expect(await site.remove()).toMatchObject({ deletedObjects: 0, areRecordsKept: true });
  expect([`${site.object}/xl.meta`, `${site.object}/${PARTS}/part.1`, POLICY].map(site.has)).toEqual([true, true, true]);
});

test("an object stays if the cluster does not have it, or cannot answer", async () => {
  const lost = await moved({ isCopied: false });
  expect(await lost.remove()).toMatchObject({ withoutCopy: 1, examplesWithoutCopy: [lost.object] });
  expect(lost.has(lost.object)).toBe(true);
  const { object, has, remove } = await moved();
  readBackAs(failing("QUORUM_UNAVAILABLE"));
  expect([await codeFrom(remove()), has(object)]).toEqual(["QUORUM_UNAVAILABLE", true]);
});

test("a new object stays, even inside the directory of one that is deleted", async () => {
  const { minio, object, has, remove } = await moved();
  minio.object(`${object}/new`, CONTENT);
  expect(await remove()).toMatchObject({ deletedObjects: 1, keptObjects: 1, areRecordsKept: true });
  expect([`${object}/xl.meta`, `${object}/new/xl.meta`].map(has)).toEqual([false, true]);
});

test.each([
  ["the move has left something out", { leftOut: 1 }, () => {}],
  ["a bucket is a symbolic link", {}, ({ root }) => symlinkSync(newDir(), join(root, "linked"))],
  ["MinIO has a new user", {}, ({ minio }) => minio.user("late", "readwrite,no-deletes")],
  ["a record has changed", {}, ({ minio, bucket }) => minio.bucket(bucket, { QuotaConfigJSON: '{"quota":1}' })],
])("the records and the emptied bucket stay if %s", async (_, record, change) => {
  const site = await moved({ record });
  change(site);
  expect(await site.remove()).toMatchObject({ deletedObjects: 1, areRecordsKept: true });
  expect([site.object, site.bucket, POLICY].map(site.has)).toEqual([false, true, true]);
});

test("an object whose part cannot be deleted keeps its xl.meta, so that the removal can be repeated", async () => {
  const { root, object, takeInventory, has, remove } = await moved();
  const part = join(root, object, PARTS, "part.1");
  rmSync(part);
  mkdirSync(part); // not even root can unlink a directory
  takeInventory();
  expect([await codeFrom(remove()), has(`${object}/xl.meta`)]).toEqual(["LOCAL_FILE", true]);
});

test("an inventory with a path that leads out of MinIO's directory is refused", async () => {
  const [site, other] = [await moved(), await moved()];
  site.takeInventory([`.minio.sys/../../${basename(other.root)}/${other.object}`]);
  expect([await codeFrom(site.remove()), other.has(other.object)]).toEqual(["LOCAL_FILE", true]);
});
