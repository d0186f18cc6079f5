/**
 * S3 clients overwrite, delete and read objects on a `qdfs server` with 512 MiB of memory and a disk of three times the live
 * data. No request may fail, and none is retried. QDFS_SOAK_SECONDS sets the duration; the disk is turned over every 75 seconds.
 */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Upload } from "@aws-sdk/lib-storage";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { MIB } from "../../../src/core/limits.ts";
import { LONG } from "../../support/long.ts";
import { SEED } from "../../support/seed.ts";
import { onSmallDisk } from "../../support/small-disk.ts";
import { BUCKET as Bucket, startServer } from "../s3-server.ts";

const SECONDS = Number(process.env.QDFS_SOAK_SECONDS ?? 60);
const DISK_BYTES = 2_048 * MIB;
const MEMORY_MIB = 512;
const BYTES_PER_SEC = DISK_BYTES / 75;
const WRITERS = 4;
/** A key keeps its size. The largest objects are uploaded in parts. */
const SIZES = [2 * MIB, 4_000, 4 * MIB, 60_000, 12 * MIB, MIB / 2, MIB, 3 * MIB];
const KEYS_PER_WRITER = SIZES.length * Math.ceil(DISK_BYTES / 3 / WRITERS / SIZES.reduce((a, b) => a + b));

const random = seededRandom(SEED);
const randomInt = (count: number): number => Math.floor(random.unit() * count);

/** The anonymous memory of a process and its descendants. */
function memoryMib(pid: number): number {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean);
  const ownKib = Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
  return children.reduce((sum, child) => sum + memoryMib(Number(child)), ownKib / 1_024);
}

async function soak(directory: string): Promise<void> {
  await using server = await startServer(directory, ["--memory", `${MEMORY_MIB}MiB`]);
  const { s3 } = server;
  const noise = randomBytes(2 * Math.max(...SIZES));
  const seen = { operations: 0, writtenBytes: 0, slowestMs: 0, peakMib: 0 };
  const timed = async <Result>(operation: Promise<Result>): Promise<Result> => {
    const beganMs = performance.now();
    const result = await operation;
    seen.operations += 1;
    seen.slowestMs = Math.max(seen.slowestMs, Math.round(performance.now() - beganMs));
    seen.peakMib = Math.max(seen.peakMib, Math.round(memoryMib(server.pid)));
    return result;
  };
  const put = async (Key: string, slot: number) => {
    const Body = noise.subarray(randomInt(noise.length / 2)).subarray(0, SIZES[slot % SIZES.length]);
    await timed(new Upload({ client: s3, params: { Bucket, Key, Body } }).done());
    seen.writtenBytes += Body.length;
    return { Key, Body };
  };
  const verify = async ({ Key, Body }: { Key: string; Body: Buffer }): Promise<void> => {
    const read = await timed(s3.getObject({ Bucket, Key }).then((object) => object.Body.transformToByteArray()));
    expect(Body.equals(read), `the content of ${Key}`).toBe(true);
  };
  const work = async (writer: number): Promise<void> => {
    const objects = [];
    for (let slot = 0; slot < KEYS_PER_WRITER; slot += 1) objects.push(await put(`${writer}/first-${slot}`, slot));
    const beganMs = performance.now();
    // A machine that cannot keep the pace goes on until it has written more than the disk holds.
    const isOver = (): boolean => performance.now() >= beganMs + SECONDS * 1_000 && seen.writtenBytes > DISK_BYTES;
    for (let [step, dueMs] = [0, beganMs]; !isOver(); step += 1) {
      // The first keys are overwritten so often that retention drops their versions.
      const slot = randomInt(step % 3 === 0 ? 2 : KEYS_PER_WRITER);
      const deletes = step % 3 === 1;
      if (deletes) await timed(s3.deleteObject({ Bucket, Key: objects[slot].Key }));
      objects[slot] = await put(deletes ? `${writer}/${step}` : objects[slot].Key, slot);
      await verify(objects[randomInt(KEYS_PER_WRITER)]);
      dueMs += (1_000 * WRITERS * objects[slot].Body.length) / BYTES_PER_SEC;
      await Bun.sleep(Math.max(0, dueMs - performance.now()));
    }
    for (const object of objects) await verify(object);
  };
  await Promise.all(Array.from({ length: WRITERS }, (_, writer) => work(writer)));
  const { trashReachMs } = (await server.json("status")).garbage;
  process.stderr.write(`soak: ${JSON.stringify({ ...seen, trashReachMs })}\n`);
  expect(trashReachMs).toBeGreaterThan(0);
  expect((await s3.listObjectsV2({ Bucket })).KeyCount).toBe(WRITERS * KEYS_PER_WRITER);
  expect(seen.peakMib).toBeLessThan(MEMORY_MIB);
}

test.if(LONG)(
  "overwrites and deletes in a small container never make a request fail",
  () => onSmallDisk(DISK_BYTES, (disk) => soak(join(disk.path, "data"))),
  2_000 * SECONDS + 600_000,
);
