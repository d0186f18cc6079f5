/** Old and unusual objects are copied, and their damage is still found. served-objects.test.ts compares with a real MinIO. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ExtData, encode } from "@msgpack/msgpack";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { hasMinioObjects } from "../../../src/host/minio/bare-objects.ts";
import { bucketRecordPath, IAM, lastRunMs } from "../../../src/host/minio/directory.ts";
import { openDrives } from "../../../src/host/minio/drives.ts";
import { itemOf } from "../../../src/host/minio/inventory.ts";
import { Pace } from "../../../src/host/minio/pace.ts";
import { MoveProgress } from "../../../src/host/minio/progress.ts";
import { removeCopied } from "../../../src/host/minio/remove.ts";
import { storedHeadersOf } from "../../../src/host/minio/stored-object.ts";
import { MinioVolume } from "../../../src/host/minio/volume.ts";
import { readVoted } from "../../../src/host/minio/vote.ts";
import { walk } from "../../../src/host/minio/walk.ts";
import { parseXlMeta } from "../../../src/host/minio/xl-meta.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { useLightClusters } from "../../support/light-clusters.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { DriveSetWriter } from "./drive-set.ts";
import { encryptVersion } from "./encoders.ts";
import { OLD_FORMATS, rewriteAs } from "./old-formats.ts";
import { readVersions } from "./read-versions.ts";
import { keyOf, send } from "./requests.ts";
import { encodeObject, hashesIn, MinioWriter, sealed, TIME_MS, uuid, type Version } from "./writer.ts";

useLightClusters();

const newDir = temporaryDirs();
const LARGE = "large".repeat(30_000);
const PART = `${uuid(1_000)}/part.1`;
const RANDOM = { etag: uuid(1).replaceAll("-", "") };
/** The MD5 of this text has the form of a UUID. */
const LOOKS_RANDOM = Array.from({ length: 999 }, (_, at) => `${at}`).find((text) =>
  /^.{12}4...8/.test(Bun.MD5.hash(text, "hex")),
);

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterAll(() => s3?.[Symbol.asyncDispose]());

function copy({ root }: MinioWriter, obstacles: string[] = [], hasRandomEtags = false) {
  const output = { options: { json: false }, row() {}, notice() {}, warning() {}, explain() {} };
  const onObstacle = ({ name, why }) => obstacles.push(`${name}: ${why}`);
  const parts = { rootUser: "admin", runtime: realRuntime("quiet"), pace: new Pace(), progress: new MoveProgress() };
  const volume = new MinioVolume(root, { ignoreMinio: false, removeMinio: false });
  return volume.copyInto({ client: s3.client, by: "test" }, { ...parts, output, onObstacle, leavesOut: false, hasRandomEtags });
}

function parse(...versions: Version[]) {
  return parseXlMeta(encodeObject(versions).files.get("xl.meta"));
}

test("old formats and random ETags are copied, and --remove-minio then deletes their files", async () => {
  const minio = new MinioWriter(newDir());
  minio.bucket("old");
  minio.user("anna", "readwrite");
  const mapping = `${IAM}/policydb/users/anna.json`;
  minio.object(mapping, { body: [Buffer.from('{"policy": "readwrite"}')] });
  rewriteAs("xl.json", join(minio.root, mapping));
  for (const format of OLD_FORMATS) {
    minio.object(`old/${format}`, { body: LARGE, headers: { "X-Amz-Meta-Name": "Bügel" } });
    rewriteAs(format, join(minio.root, "old", format));
  }
  minio.object("old/random", { body: LARGE, headers: RANDOM });
  minio.object("old/random-inline", { body: "small", headers: RANDOM });
  minio.object("old/real", { body: LOOKS_RANDOM });
  await copy(minio, [], true);
  const get = async (key: string): Promise<string[]> => {
    const { headers, text } = await send(keyOf(s3.gateway, "anna"), "GET", `old/${key}`);
    expect(headers.get("last-modified")).toBe(new Date(TIME_MS).toUTCString());
    return [text(), JSON.parse(headers.get("etag"))];
  };
  for (const format of OLD_FORMATS) expect(await get(format)).toEqual([LARGE, Bun.MD5.hash(LARGE, "hex")]);
  expect(await get("random")).toEqual([LARGE, `${RANDOM.etag}-1`]);
  expect(await get("random-inline")).toEqual(["small", `${RANDOM.etag}-1`]);
  expect(await get("real")).toEqual([LOOKS_RANDOM, Bun.MD5.hash(LOOKS_RANDOM, "hex")]);
  await new MinioVolume(minio.root, { ignoreMinio: false, removeMinio: true }).removeOriginals(s3.client, new Pace());
  expect(Object.keys(hashesIn(minio.root))).toEqual([".minio.sys/format.json"]);
});

test("an old object that is damaged or too old stops the move by name", async () => {
  const minio = new MinioWriter(newDir());
  for (const key of ["ancient", "cut", "rotten"]) {
    minio.object(`bad/${key}`, { body: LARGE });
    rewriteAs("xl.json", join(minio.root, "bad", key));
  }
  const ancient = join(minio.root, "bad/ancient/xl.json");
  writeFileSync(ancient, readFileSync(ancient, "utf8").replace("highwayhash256S", "blake2b"));
  writeFileSync(join(minio.root, "bad/cut/xl.json"), "{");
  minio.damage("bad/rotten/part.1");
  const obstacles: string[] = [];
  await expect(copy(minio, obstacles)).rejects.toThrow("cannot be copied");
  expect(obstacles.join("\n")).toMatch(/^bad\/ancient: .* before 2019.*\nbad\/cut: it is damaged/);
  await expect(readVersions([minio.root], "bad/rotten")).rejects.toThrow("does not match its hash");
  expect(hasMinioObjects(join(minio.root, "bad"))).toBe(true);
});

test("a bucket whose settings MinIO has not converted stops the move by name", async () => {
  const minio = new MinioWriter(newDir());
  minio.bucket("converted");
  for (const [bucket, name] of Object.entries({
    converted: "policy.json",
    early: "object-lock.xml",
    plain: ".usage-cache.bin",
  })) {
    minio.object(`${bucket}/a`, { body: "a" });
    minio.object(`.minio.sys/buckets/${bucket}/${name}`, { body: "setting" });
  }
  const obstacles: string[] = [];
  await expect(copy(minio, obstacles)).rejects.toThrow("cannot be copied");
  expect(obstacles).toEqual([expect.stringMatching(/^early: .*before June 2020/)]);
});

test("a key or a plain file with the name xl.json does not make its folder an object", () => {
  const minio = new MinioWriter(newDir());
  minio.object("files/a/xl.json", { body: "{}" });
  mkdirSync(join(minio.root, "files/b"));
  writeFileSync(join(minio.root, "files/b/xl.json"), '{"size": "xl"}');
  const found = [...walk(minio.root, "files")].map(({ kind, path }) => `${kind} ${path}`);
  expect(found).toEqual(["object files/a/xl.json", "stray files/b/xl.json"]);
});

test.each([4, 3])(
  "--remove-minio keeps an object that 0.8.0 has overlooked because %d of 4 drives have xl.json",
  async (count) => {
    const [minio, state] = [new DriveSetWriter(newDir()), newDir()];
    const [inventory, remnants] = [join(state, "inventory"), join(state, "remnants")];
    const lineOf = (path: string) => `${JSON.stringify(itemOf(path, readVoted(openDrives(minio.roots), path)))}\n`;
    minio.bucket("files");
    writeFileSync(inventory, lineOf(bucketRecordPath("files")));
    // That release saw only the drives with xl.meta, and took a minority for the remnant of a deleted object.
    for (const drive of minio.drives.slice(count)) drive.object("files/a", { body: LARGE });
    writeFileSync(remnants, count === 4 ? "" : lineOf("files/a"));
    for (const drive of minio.drives.slice(0, count)) {
      drive.object("files/a", { body: LARGE });
      rewriteAs("xl.json", join(drive.root, "files/a"));
    }
    const before = minio.roots.map(hashesIn);
    const drives = new Map(minio.roots.map((root) => [root, lastRunMs(root)]));
    const record = { cluster: s3.client.map.clusterId, buckets: ["files"], leftOut: 0 };
    const counts = await removeCopied({ drives, inventory, remnants, record, client: s3.client, pace: new Pace() });
    expect(counts).toMatchObject({ keptObjects: 1, areRecordsKept: true });
    expect(minio.roots.map(hashesIn)).toEqual(before);
    expect(await readVersions(minio.roots, "files/a")).toMatchObject([{ text: LARGE }]);
  },
);

test("the versions of an early xl.meta are ordered by time, and its hash is checked", async () => {
  const minio = new MinioWriter(newDir());
  minio.object("files/a", ...[2, 3, 1].map((at) => ({ id: uuid(at), atMs: TIME_MS + at, body: `${at}` })));
  rewriteAs("1.2", join(minio.root, "files/a"));
  expect((await readVersions([minio.root], "files/a")).map(({ text }) => text)).toEqual(["1", "2", "3"]);
  const file = readFileSync(join(minio.root, "files/a/xl.meta"));
  file[file.indexOf("etag") + 10] ^= 1;
  expect(() => parseXlMeta(file)).toThrow("the hash of xl.meta is wrong");
});

test.each([
  { Number: 1, Size: 5 },
  { n: 1, s: 5 },
])("a version of xl.json inside xl.meta is read with the part %j", (part) => {
  const Erasure = { Algorithm: "klauspost/reedsolomon/vandermonde", DataBlocks: 1, ParityBlocks: 1, BlockSize: 10 << 20 };
  const Stat = { Size: 5, ModTime: new ExtData(5, Buffer.from("000000000000000200000003", "hex")) };
  const entry = encode({ Type: 3, V1Obj: { Version: "1.0.1", Stat, Erasure, Parts: [part] } });
  const file = sealed(Buffer.concat([3, 3, 1, Buffer.alloc(0), entry].map((value) => encode(value))));
  const parts = [{ file: "legacy/part.1", sizeBytes: 5 }];
  expect(parseXlMeta(file, (one) => one.file === parts[0].file)).toMatchObject([
    { modifiedAtNs: 2_000_000_003n, content: { parts } },
  ]);
});

test("with a random ETag, misplaced content is found by the parity or by the client's checksum", async () => {
  const set = new DriveSetWriter(newDir());
  const single = new MinioWriter(newDir());
  const internal = { "x-minio-internal-crc": Buffer.concat([Uint8Array.of(2), Bun.SHA256.hash(LARGE)]) };
  set.object("files/a", { body: LARGE, headers: RANDOM });
  single.object("files/a", { body: LARGE, headers: RANDOM, internal });
  expect(await readVersions([single.root], "files/a")).toHaveLength(1);
  for (const minio of [set, single]) {
    minio.object("files/b", { body: LARGE.toUpperCase() });
    copyFileSync(join(minio.root, "files/b", PART), join(minio.root, "files/a", PART));
  }
  await expect(readVersions(set.roots, "files/a", undefined, true)).rejects.toThrow("do not fit together");
  await expect(readVersions([single.root], "files/a")).rejects.toThrow("does not match its checksum");
});

test("an encrypted copy loses the checksum of its source, and its content must still be authentic", async () => {
  const [minio, key] = [new MinioWriter(newDir()), Buffer.alloc(32, 9)];
  const version = encryptVersion("files/a", "secret", key);
  // The second value stands for a checksum under another key.
  for (const checksum of ["\x08abcd", version.body]) {
    version.internal["x-minio-internal-crc"] = checksum;
    minio.object("files/a", version);
    expect(await readVersions([minio.root], "files/a", key)).toMatchObject([{ text: "secret" }]);
  }
  version.body[20] ^= 1;
  minio.object("files/a", version);
  await expect(readVersions([minio.root], "files/a", key)).rejects.toThrow("is not authentic");
});

test.each([
  ["02", "ivPhAw==-2"],
  ["904e", "ivPhAw==-10000"],
  ["00", undefined],
])("a copied multipart checksum has the stored number of parts: %s", (count, expected) => {
  const headers = storedHeadersOf({ parts: [], checksum: Buffer.from(`488af3e103${count}`, "hex") });
  expect(headers["x-amz-checksum-crc32"]).toBe(expected);
});

test("MinIO's hidden entries and leftover marks are no obstacle, but an unknown empty field is", () => {
  const marks = { "X-Minio-Internal-data-mov": "true", "x-minio-internal-tier-free-versionID": "x" };
  const current = { body: "x", internal: { ...marks, "x-minio-internal-transition-status": "" } };
  const hidden = { id: uuid(1), internal: { "x-minio-internal-free-version": "", "x-minio-internal-transition-tier": "COLD" } };
  expect(parse(current, hidden).map(({ id }) => id)).toEqual(["null"]);
  expect(() => parse({ body: "x", internal: { "x-minio-internal-new": "" } })).toThrow("does not know");
});

test.each([uuid(1), undefined])("two versions with the ID %s are damage", (id) => {
  expect(parse({ id, body: "a" }, { id: uuid(2), body: "a" })).toHaveLength(2);
  for (const body of ["b", undefined])
    expect(() => parse({ id, body: "a" }, { id, body })).toThrow("it is damaged: two versions have the same ID");
});

test("without --no-compat, misplaced content is named even if its MD5 looks like a random ETag", async () => {
  const minio = new MinioWriter(newDir());
  minio.object("misplaced/a", { body: LARGE, headers: { etag: Bun.MD5.hash(LOOKS_RANDOM, "hex") } });
  minio.object("misplaced/intact", { body: LOOKS_RANDOM });
  const obstacles: string[] = [];
  await expect(copy(minio, obstacles)).rejects.toThrow("1 item cannot be copied");
  expect(obstacles).toEqual([expect.stringMatching(/^misplaced\/a: .*does not match its ETag.*--no-compat/)]);
});
