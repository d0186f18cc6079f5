/** `--prepare` and the move after it, with a cluster in this process. Each test has a bucket of its own. */
import { afterAll, afterEach, beforeAll, expect, mock, spyOn, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { measureDrive } from "../../../src/adapters/storage/files/drive-space.ts";
import { prepareRateOf } from "../../../src/cli/flags/prepare-flags.ts";
import { PreparedPuts } from "../../../src/client/files/prepared-puts.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { FREE_BYTES_MIN, MIB, UPLOAD_KEPT_MS } from "../../../src/core/limits.ts";
import { Headroom } from "../../../src/host/minio/headroom.ts";
import { readMoveRecord } from "../../../src/host/minio/migration-record.ts";
import { Pace } from "../../../src/host/minio/pace.ts";
import { MANY_VERSIONS } from "../../../src/host/minio/preparable.ts";
import { PreparedContent } from "../../../src/host/minio/prepared-content.ts";
import { MoveProgress } from "../../../src/host/minio/progress.ts";
import { MinioVolume } from "../../../src/host/minio/volume.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { useLightClusters } from "../../support/light-clusters.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { DriveSetWriter } from "./drive-set.ts";
import { encryptVersion } from "./encoders.ts";
import { keyOf, send, statusOf } from "./requests.ts";
import { hashesIn, MinioWriter, uuid, VERSIONED } from "./writer.ts";

useLightClusters();

const newDir = temporaryDirs();
const runtime = realRuntime("quiet");
const SIZE = 280_000;
const [A, B, C] = [0, 1, 2].map(() => randomBytes(SIZE));
const PART = `${uuid(1_000)}/part.1`;

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start({}, undefined, { isEncrypted: true });
});
afterEach(() => mock.restore());
afterAll(() => s3?.[Symbol.asyncDispose]());

const get = (name: string, query = "") => send(s3.gateway, "GET", name, { query });
const chunkFiles = () => [...new Bun.Glob("dn1/chunks/**").scanSync({ cwd: s3.root, absolute: true })];

function setUp(minio = new MinioWriter(newDir())) {
  const said: string[] = [];
  const output = { options: {}, row() {}, notice: (text) => said.push(text), warning() {}, explain() {} };
  const onObstacle = ({ name, why }) => said.push(`${name}: ${why}`);
  const partsOf = (more) => ({ runtime, output, onObstacle, pace: new Pace(), progress: new MoveProgress(), ...more });
  const directories = minio.roots ?? minio.root;
  // The disk of the machine that runs the tests may be nearly full.
  const roomy = { measureDrive: (root) => ({ ...measureDrive(root), totalBytes: 0 }) };
  const prepare = (more = {}) =>
    new MinioVolume(directories, { prepare: true }).prepareInto(s3.client, partsOf({ ...roomy, ...more }));
  const move = (more = {}) => new MinioVolume(directories, {}).copyInto({ client: s3.client, by: "test" }, partsOf(more));
  const remove = (path: string) => rmSync(join(minio.root, path), { recursive: true });
  return { minio, said, prepare, move, remove };
}

/** Calls `act` before the content of a version is read for the preparation. */
function beforeStoring(act: (path: string) => void) {
  const { store } = PreparedContent.prototype;
  spyOn(PreparedContent.prototype, "store").mockImplementation(function (version) {
    act(version.path);
    return store.call(this, version);
  });
}

test("a preparation publishes nothing, and the move has what MinIO had last, without reading prepared content", async () => {
  const { minio, prepare, move, remove } = setUp();
  const randomEtag = "0123456789ab4cde8f0123456789abcd";
  for (const key of ["same", "replaced", "deleted"]) minio.object(`first/${key}`, { body: A });
  minio.object("first/random", { body: A, headers: { etag: randomEtag } });
  minio.object("first/parts", { body: [A], headers: { etag: `${randomEtag}-1` } });
  minio.object("first/inline", { body: "inline" });
  minio.user("revoked", "readwrite");
  const before = hashesIn(minio.root);
  expect(await prepare({ hasRandomEtags: true })).toMatchObject({ copied: { versions: 5, sizeBytes: 5 * SIZE }, obstacles: 0 });
  expect(await prepare()).toMatchObject({ ready: { versions: 5 }, copied: { versions: 0 } });
  expect(hashesIn(minio.root)).toEqual(before);
  expect((await get("")).text()).not.toContain("first");
  expect(await statusOf(keyOf(s3.gateway, "revoked"), "GET", "")).toBe(403);
  expect(readMoveRecord(join(minio.root, ".qdfs"))).toEqual({ state: "copying", isList: false, preparedDirectories: 1 });

  minio.object("first/same", { body: A, headers: { "X-Amz-Tagging": "later=yes" } });
  minio.damage(`first/same/${PART}`);
  minio.object("first/replaced", { body: B });
  minio.object("first/parts", { body: [B.subarray(0, 9), B.subarray(9)], headers: { etag: `${randomEtag}-1` } });
  minio.object("first/new", { body: C });
  for (const path of ["first/deleted", ".minio.sys/config/iam"]) remove(path);
  const release = spyOn(PreparedPuts.prototype, "release");
  await move();
  for (const [key, body] of Object.entries({ same: A, random: A, replaced: B, parts: B, new: C }))
    expect((await get(`first/${key}`)).bytes.equals(body), key).toBe(true);
  expect((await get("first/same", "tagging")).text()).toContain("later");
  expect((await get("first/random")).headers.get("etag")).toBe(`"${randomEtag}-1"`);
  expect((await get("first/deleted")).status).toBe(404);
  expect(await statusOf(keyOf(s3.gateway, "revoked"), "GET", "")).toBe(403);
  expect(release.mock.calls.map(([{ register }]) => register.split("/").at(-1)).sort()).toEqual(["deleted", "parts", "replaced"]);
  expect(existsSync(join(minio.root, ".qdfs/prepared"))).toBe(false);
  expect(prepare).toThrow("has been copied");
});

test("equal versions share their chunks, and keep them when the first is released", async () => {
  const { minio, prepare, move, remove } = setUp();
  minio.bucket("shared", VERSIONED);
  minio.object("shared/a", { id: uuid(1), body: A }, { id: uuid(2), body: A });
  minio.object("shared/b", { id: uuid(3), body: B });
  const earlier = new Set(chunkFiles());
  const countFiles = () => chunkFiles().filter((file) => !earlier.has(file)).length;
  await prepare();
  expect(countFiles()).toBe(2);
  minio.object("shared/a", { id: uuid(4) }, { id: uuid(2), body: A });
  minio.damage(`shared/a/${uuid(1_001)}/part.1`);
  remove("shared/b");
  expect(await prepare()).toMatchObject({ ready: { versions: 1 }, copied: { versions: 0 }, obstacles: 0 });
  await move();
  expect((await get("shared/a")).bytes.equals(A)).toBe(true);
  expect(countFiles()).toBe(1);
});

test("content that the cluster has lost is verified and copied again", async () => {
  const { minio, said, prepare, move } = setUp();
  minio.object("lost/file", { body: A });
  const earlier = new Set(chunkFiles());
  await prepare();
  const [file] = chunkFiles().filter((one) => !earlier.has(one));
  for (const key of ["purged/good", "purged/rotten"]) minio.object(`lost/${key}`, { body: A });
  await prepare();
  rmSync(file);
  await s3.client.purge("/lost/purged", { uploads: true });
  minio.damage(`lost/purged/rotten/${PART}`);
  expect(await move({ leavesOut: true })).toMatchObject({ leftOut: 1 });
  expect(said).toContainEqual(expect.stringMatching(/3 versions .* expired or is gone/));
  for (const key of ["file", "purged/good"]) expect((await get(`lost/${key}`)).bytes.equals(A)).toBe(true);
});

test("a lost file is noticed at once", async () => {
  const { preparedPuts } = s3.client;
  const earlier = new Set(chunkFiles());
  const put = await preparedPuts.store(await preparedPuts.open("/unnoticed/a", "key"), A, SIZE);
  expect(await preparedPuts.countMissing(put)).toBe(0);
  rmSync(chunkFiles().find((file) => !earlier.has(file)));
  expect(await preparedPuts.countMissing(put)).toBe(1);
});

test.if(LONG)("a put sends its content if the prepared chunks have gone since they were checked", async () => {
  const { client } = s3;
  const prepared = await client.preparedPuts.store(await client.preparedPuts.open("/late/a", "key"), A, SIZE);
  await client.purge("/late", { uploads: true });
  await expect(client.put("/late/a", B, { prepared })).rejects.toThrow("does not match its checksum");
  await client.put("/late/a", A, { prepared });
  expect((await get("late/a")).bytes.equals(A)).toBe(true);
});

test("a later run revives expired puts whose chunks are still there", async () => {
  const { minio, prepare } = setUp();
  minio.object("expired/a", { body: A });
  const open = spyOn(PreparedPuts.prototype, "open");
  const clock = spyOn(s3.client, "timeMs").mockReturnValue(Date.now() - UPLOAD_KEPT_MS);
  await prepare();
  clock.mockRestore();
  const { register } = await open.mock.results[0].value;
  await s3.client.remove(register);
  expect(await prepare()).toMatchObject({ ready: { versions: 1 }, copied: { versions: 0 } });
  expect((await s3.client.get(register)).version.sizeBytes).toBe(16);
});

test.each(["an entry", "the file"])("if %s of the index is damaged, the stored chunks are found again", async (what) => {
  const { minio, prepare } = setUp();
  minio.object(`index/${what}`, { body: A });
  await prepare();
  const [file, earlier] = [join(minio.root, ".qdfs/prepared/index.db"), chunkFiles()];
  const text = readFileSync(file, "latin1");
  writeFileSync(file, what === "the file" ? "x".repeat(text.length) : text.replaceAll(`:${SIZE}`, `:${SIZE + 1}`), "latin1");
  expect(await prepare()).toMatchObject({ ready: { sizeBytes: SIZE }, copied: { versions: 1 } });
  expect(earlier).toEqual(expect.arrayContaining(chunkFiles()));
});

test("damage is an obstacle and is not prepared, but an object that MinIO deletes meanwhile is no damage", async () => {
  const { minio, said, prepare, move, remove } = setUp();
  minio.object("damage/deleted", { body: A });
  minio.object("damage/wrong", { body: A, headers: { etag: "0".repeat(32) } });
  beforeStoring((path) => path === "damage/deleted" && remove(path));
  const later = { ...runtime, clock: { monotonicMs: () => performance.now(), wallMs: () => Date.now() + 60_000 } };
  expect(await prepare({ runtime: later })).toMatchObject({ ready: { versions: 0 }, obstacles: 1 });
  expect(said).toContain("damage/wrong: it is damaged: its content does not match its ETag");
  await expect(move()).rejects.toThrow("nothing was copied");
});

test("an interrupted put is not taken for prepared content", async () => {
  const { minio, prepare } = setUp();
  minio.object("stopped/a", { body: A });
  const pace = new Pace();
  beforeStoring(() => spyOn(pace, "next").mockRejectedValue(new QdfsError("INTERRUPTED", "stopped")));
  await expect(prepare({ pace })).rejects.toThrow("stopped");
  expect(await prepare()).toMatchObject({ ready: { versions: 1 }, copied: { versions: 1 } });
});

test("beyond the limit of versions, only large ones are prepared", async () => {
  const { minio, said, prepare } = setUp();
  for (const [key, body] of Object.entries({ a: A, b: B, c: Buffer.concat([A, B]) })) minio.object(`many/${key}`, { body });
  const usual = { ...MANY_VERSIONS };
  Object.assign(MANY_VERSIONS, { count: 1, sizeBytesMin: 2 * SIZE });
  using _ = { [Symbol.dispose]: () => Object.assign(MANY_VERSIONS, usual) };
  await prepare();
  expect(await prepare()).toMatchObject({ copied: { versions: 0 } });
  minio.object("many/d", { body: Buffer.concat([B, C]) });
  expect(await prepare()).toMatchObject({ copied: { versions: 1, sizeBytes: 2 * SIZE } });
  expect(said.at(-1)).toStartWith("the limit of 1 prepared version leaves");
});

test("the rate limit covers all objects together", async () => {
  const { minio, prepare } = setUp();
  for (const key of "abcd") minio.object(`rate/${key}`, { body: A });
  const { after } = runtime.timers;
  let nowMs = 0;
  const skip = (delayMs: number, run: () => void) => {
    const dueMs = nowMs + delayMs;
    return after.call(runtime.timers, 0, () => {
      nowMs = Math.max(nowMs, dueMs);
      run();
    });
  };
  const virtual = { ...runtime, clock: { wallMs: Date.now, monotonicMs: () => nowMs }, timers: { after: skip } };
  await prepare({ runtime: virtual, bytesPerSec: SIZE });
  expect(nowMs).toBe(4_000);
  expect(prepareRateOf({ prepare: true, prepareRate: "2MiB/s" })).toBe(2 * MIB);
  expect(() => prepareRateOf({ prepare: true, prepareRate: "0" })).toThrow("at least 1MiB");
  expect(() => prepareRateOf({ prepareRate: "2MiB" })).toThrow("needs --prepare");
});

test("room is left for MinIO before and during the copy, and prepared content needs no more", async () => {
  const { minio, prepare } = setUp();
  minio.object("room/a", { body: Buffer.alloc(4 * MIB) });
  const status = await s3.client.status();
  let [freeBytes, reportedBytes] = [20 * MIB, 8 * MIB];
  const nodes = () => status.nodes.map((node) => ({ ...node, freeBytes: FREE_BYTES_MIN + reportedBytes }));
  spyOn(Object.getPrototypeOf(s3.client), "status").mockImplementation(async () => ({ ...status, nodes: nodes() }));
  const small = { measureDrive: (root) => ({ ...measureDrive(root), freeBytes, totalBytes: 100 * MIB }) };
  await expect(prepare(small)).rejects.toThrow("5.0 MiB that are left to MinIO");
  [freeBytes, reportedBytes] = [4 * MIB, 20 * MIB];
  await expect(prepare(small)).rejects.toThrow("leaves 5.0 MiB for MinIO's writes");
  freeBytes = 20 * MIB;
  await prepare(small);
  reportedBytes = 6 * MIB;
  expect(await prepare(small)).toMatchObject({ ready: { versions: 1 } });
});

test("a full drive does not stop a preparation onto other disks", () => {
  const full = () => ({ device: "1", freeBytes: 1, totalBytes: 100 });
  const check = (device: string) => () => new Headroom(["/old"], [{ fileSystem: { device } }], full).require("");
  expect(check("2")).not.toThrow();
  expect(check("1")).toThrow("MinIO's writes");
});

test("encryption is required before decrypted content is stored, and a run without the key keeps that content", async () => {
  const { minio, prepare } = setUp();
  const kmsKey = Buffer.alloc(32, 9);
  minio.object("vault/a", encryptVersion("vault/a", "x".repeat(SIZE), kmsKey));
  const required = spyOn(Object.getPrototypeOf(s3.client), "requireEncryption");
  beforeStoring(() => expect(required).toHaveBeenCalled());
  expect(await prepare({ kmsKey, canEncrypt: true })).toMatchObject({ copied: { sizeBytes: SIZE } });
  expect(await prepare()).toMatchObject({ ready: { sizeBytes: SIZE }, obstacles: 1 });
});

test("after a preparation, the drives may be listed in any order, but other directories and a new key are refused", async () => {
  const { minio, prepare, move } = setUp(new DriveSetWriter(newDir()));
  minio.object("drives/a", { body: A });
  await prepare();
  minio.roots.reverse();
  expect(await prepare()).toMatchObject({ ready: { versions: 1 }, copied: { versions: 0 } });
  const other = join(newDir(), "other");
  mkdirSync(other);
  for (const roots of [[...minio.roots, other], minio.roots.slice(1), minio.roots.with(0, other)])
    expect(() => new MinioVolume(roots, { leaveOut: true })).toThrow("other directories");
  expect(existsSync(join(other, ".qdfs"))).toBe(false);
  await expect(move({ kmsKey: Buffer.alloc(32), canEncrypt: false })).rejects.toThrow("would not be encrypted");
});
