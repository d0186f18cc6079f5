/** A move from a compressed MinIO takes over its setting, and plans with the space that it then takes. */
import { afterAll, afterEach, beforeAll, expect, mock, spyOn, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { statSync } from "node:fs";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { sumBy } from "../../../src/core/base/arithmetic.ts";
import { KIB, MIB } from "../../../src/core/limits.ts";
import { Pace } from "../../../src/host/minio/pace.ts";
import { MoveProgress } from "../../../src/host/minio/progress.ts";
import { SpaceEstimate } from "../../../src/host/minio/room.ts";
import { computeMaskedCrc } from "../../../src/host/minio/s2.ts";
import { MinioVolume } from "../../../src/host/minio/volume.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { useLightClusters } from "../../support/light-clusters.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { MinioWriter, type Version } from "./writer.ts";

useLightClusters();

const newDir = temporaryDirs();
const runtime = realRuntime("quiet");
const ON = { MINIO_COMPRESSION_ENABLE: "on" };

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterEach(() => mock.restore());
afterAll(() => s3?.[Symbol.asyncDispose]());

/** A version of `sizeBytes` that repeats a pattern. Its S2 block has the pattern once, and then copies of 64 bytes. */
async function compressedByMinio(pattern: Buffer, sizeBytes = MIB): Promise<Version> {
  const content = Buffer.alloc(sizeBytes, pattern);
  const little = (value: number) => [value & 255, (value >> 8) & 255, value >> 16];
  const copy = Buffer.from([(63 << 2) | 3, ...little(pattern.length), 0]);
  const block = Buffer.concat([
    Buffer.from([sizeBytes | 128, (sizeBytes >> 7) | 128, sizeBytes >> 14, 62 << 2, ...little(pattern.length - 1)]),
    pattern,
    Buffer.alloc((copy.length * (sizeBytes - pattern.length)) / 64, copy),
  ]);
  const header = Buffer.from([0, ...little(block.length + 4), 0, 0, 0, 0]);
  header.writeUInt32LE(await computeMaskedCrc(content), 4);
  return {
    body: Buffer.concat([Buffer.from("\xff\x06\0\0S2sTwO", "latin1"), header, block]),
    headers: { etag: Bun.MD5.hash(content, "hex") },
    internal: { "X-Minio-Internal-compression": "klauspost/compress/s2", "X-Minio-Internal-actual-size": String(sizeBytes) },
  };
}

/** Digits shrink to about half in qdfs. The pattern is longer than a frame, so its repetition helps only MinIO. */
const digits = () => Buffer.from(randomBytes(48 * KIB).toString("hex"));
const chunkBytes = () =>
  sumBy([...new Bun.Glob("dn1/chunks/**").scanSync({ cwd: s3.root, absolute: true })], (file) => statSync(file).size);

let buckets = 0;
async function move(versions: Version[], variables: object, stored?: object) {
  await s3.client.setCompression({ compress: false });
  await s3.client.refreshMap();
  const [minio, bucket] = [new MinioWriter(newDir()), `bucket-${++buckets}`];
  minio.bucket(bucket);
  for (const [index, version] of versions.entries()) minio.object(`${bucket}/${index}`, version);
  if (stored) minio.record("config.json", { compression: { _: Object.entries(stored).map(([key, value]) => ({ key, value })) } });
  const warnings: string[] = [];
  const output = { options: {}, row() {}, notice() {}, warning: (text) => warnings.push(text), explain() {} };
  const onObstacle = ({ why }) => warnings.push(why);
  let plannedBytes = 0;
  spyOn(SpaceEstimate.prototype, "requireRoomOn").mockImplementation(function (this: SpaceEstimate) {
    plannedBytes = this.finalBytes;
  });
  const beforeBytes = chunkBytes();
  const parts = { runtime, output, onObstacle, variables, pace: new Pace(), progress: new MoveProgress() };
  await new MinioVolume(minio.root, {}).copyInto({ client: s3.client, by: "test" }, parts);
  return { plannedBytes, takenBytes: chunkBytes() - beforeBytes, warnings, isOn: s3.client.map.policy.compress };
}

test.each([
  ["less than in MinIO", () => compressedByMinio(Buffer.alloc(KIB, "a line of a log\n")), 0.01],
  ["more than in MinIO", () => compressedByMinio(digits()), 0.6],
  ["their full size, although MinIO has shrunk them", () => compressedByMinio(randomBytes(96 * KIB)), 1],
  ["less than their size, although MinIO has left them plain", async () => ({ body: Buffer.alloc(MIB, digits()) }), 0.6],
])("the plan is right for objects that take %s", async (_, make, shareMax) => {
  const { plannedBytes, takenBytes, warnings } = await move([await make(), await make()], ON);
  expect(warnings).toEqual([]);
  expect(takenBytes).toBeLessThanOrEqual(2 * MIB * shareMax + KIB);
  expect(plannedBytes).toBeGreaterThanOrEqual(takenBytes);
  expect(plannedBytes).toBeLessThan(1.05 * takenBytes + 16 * KIB);
});

test("a stored setting turns compression on before the copy, unless a variable turns it off", async () => {
  const versions = [await compressedByMinio(digits())];
  const stored = await move(versions, {}, { enable: "on" });
  expect(stored).toMatchObject({ isOn: true, warnings: [] });
  expect(stored.takenBytes).toBeLessThan(0.6 * MIB);
  const off = await move(versions, { MINIO_COMPRESSION_ENABLE: "off" }, { enable: "on" });
  expect(off).toMatchObject({ isOn: false, warnings: [expect.stringContaining("take their full size")] });
  expect(Math.min(off.plannedBytes, off.takenBytes)).toBeGreaterThanOrEqual(MIB);
});

test("compressed objects that stay inline are planned with their full size", async () => {
  const { plannedBytes } = await move([await compressedByMinio(Buffer.alloc(KIB, "log\n"), 200 * KIB)], ON);
  expect(plannedBytes).toBeGreaterThan(200 * KIB);
});
