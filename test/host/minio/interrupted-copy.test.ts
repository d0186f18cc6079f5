/** What becomes of the chunks of an object whose copy was interrupted. */
import { expect, spyOn, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { MIB } from "../../../src/core/limits.ts";
import { openDrives } from "../../../src/host/minio/drives.ts";
import { freeInterruptedPuts, resumeKeyFor } from "../../../src/host/minio/interrupted-copy.ts";
import { Move } from "../../../src/host/minio/migration.ts";
import { Pace } from "../../../src/host/minio/pace.ts";
import { MoveProgress } from "../../../src/host/minio/progress.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { until } from "../../support/harness.ts";
import { useLightClusters } from "../../support/light-clusters.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { MinioWriter } from "./writer.ts";

useLightClusters();

const newDir = temporaryDirs();
const body = randomBytes(16 * MIB);

/** Copies `/films/a` until one of its four chunks is stored. */
async function interruptCopy({ client }: ServedS3) {
  const minio = new MinioWriter(newDir());
  minio.object("films/a", { body });
  const [progress, pace, output] = [new MoveProgress(), new Pace(), { options: {}, notice() {}, warning() {} }];
  const places = { root: minio.root, drives: openDrives([minio.root]), inventory: join(newDir(), "inventory") };
  const parts = { ...places, runtime: realRuntime("quiet"), pace, progress, output, onObstacle() {} };
  const move = new Move(parts);
  const survey = await move.survey();
  const copy = () => move.copy(survey, { client, by: "test" });
  const unfinishedBytes = async () => (await client.purge("/", { dryRun: true })).unfinishedBytes;
  let readBytes = 0;
  progress.advance = (_, sizeBytes) => {
    readBytes += sizeBytes;
  };
  pace.next = async () => {
    if (readBytes < 6 * MIB) return;
    pace.next = async () => {};
    await until(async () => (await unfinishedBytes()) > 0, "a chunk is stored");
    throw new QdfsError("INTERRUPTED", "interrupted");
  };
  await expect(copy()).rejects.toThrow("interrupted");
  return { parts, copy };
}

test("the next run reuses the chunks of a large object", async () => {
  await using s3 = await ServedS3.start();
  const { parts, copy } = await interruptCopy(s3);
  await copy();
  expect(await freeInterruptedPuts(s3.client, parts)).toBe(false);
  expect((await s3.client.purge("/", { uploads: true })).freedBytes).toBe(0);
  expect(body.equals((await s3.client.read("/films/a")).bytes)).toBe(true);
});

test("freeing deletes the chunks of the interrupted put, and keeps versions, the trash and prepared content", async () => {
  await using s3 = await ServedS3.start();
  const { client } = s3;
  const { preparedPuts } = client;
  const { parts } = await interruptCopy(s3);
  for (const content of ["first", "second"]) await client.put("/kept", Buffer.from(content));
  await client.remove("/kept");
  const prepared = await preparedPuts.store(await preparedPuts.open("/films/a", "prepared"), body.subarray(0, MIB), MIB);
  const heldMib = async () => Math.floor((await client.status()).nodes[0].usedBytes / MIB);
  await until(async () => (await heldMib()) >= 5, "both chunks are reported");
  expect(await freeInterruptedPuts(client, parts)).toBe(true);
  await until(async () => (await heldMib()) < 5, "the chunk is freed");
  await freeInterruptedPuts(client, { ...parts, isResumedInPlace: true });
  expect(await preparedPuts.countMissing(prepared)).toBe(0);
  expect(await client.versions("/kept")).toHaveLength(3);
});

test("freeing keeps an object that was finished just before the interruption, and the puts of other clients", async () => {
  await using s3 = await ServedS3.start();
  const { client } = s3;
  const { preparedPuts } = client;
  const { parts, copy } = await interruptCopy(s3);
  const own = await client.findUpload("/films/a", resumeKeyFor(body.length));
  await copy();
  // This is the state after a kill between the new version and the end of its put.
  await preparedPuts.renew(own);
  const store = async (key: string) => {
    const opened = await preparedPuts.open("/films/a", key);
    return { ...opened, ...(await preparedPuts.store(opened, randomBytes(MIB), MIB)) };
  };
  const [foreign, last] = [await store("another client"), await store("released last")];
  const purge = spyOn(client, "purge");
  expect(await freeInterruptedPuts(client, parts)).toBe(true);
  // A purge would take the chunks of running puts, which no register names yet.
  expect(purge).not.toHaveBeenCalled();
  await preparedPuts.release(last);
  await until(async () => (await preparedPuts.countMissing(last)) === 1, "the releases have taken effect");
  expect(await preparedPuts.countMissing(foreign)).toBe(0);
  expect(body.equals((await client.read("/films/a")).bytes)).toBe(true);
});
