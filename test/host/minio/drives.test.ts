/** The reader of several drives: which drives it accepts, how they vote, and how their shards are joined. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { encode } from "@msgpack/msgpack";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { findDrives } from "../../../src/cli/transfers/import-directory.ts";
import { interpolateShards } from "../../../src/core/erasure/reed-solomon.ts";
import { fingerprintOf } from "../../../src/host/minio/directory.ts";
import { openDrives } from "../../../src/host/minio/drives.ts";
import { readInventory } from "../../../src/host/minio/inventory.ts";
import { Pace } from "../../../src/host/minio/pace.ts";
import { MoveProgress } from "../../../src/host/minio/progress.ts";
import { recordIn } from "../../../src/host/minio/stored-object.ts";
import { surveyMetadata, verifyContent } from "../../../src/host/minio/survey.ts";
import { readVoted } from "../../../src/host/minio/vote.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, startSmallCluster, textOf } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { DriveSetWriter } from "./drive-set.ts";
import { TIME_MS, uuid, VERSIONED } from "./writer.ts";

const newDir = temporaryDirs();
const OLD = { id: uuid(1), body: "old", atMs: TIME_MS };
const NEW = { id: uuid(2), body: "new", atMs: TIME_MS + 1 };
const MISSING = expect.stringContaining("missing drive");

function newSet(k = 2, m = 2): DriveSetWriter {
  const minio = new DriveSetWriter(newDir(), k, m);
  minio.bucket("docs", VERSIONED);
  return minio;
}

/** Runs the whole check, and reads the current version of each object that has passed it. */
async function check(roots: string[]) {
  const drives = openDrives(roots);
  const obstacles: string[] = [];
  const tools = { runtime: realRuntime("quiet"), pace: new Pace(), progress: new MoveProgress() };
  const onObstacle = ({ name, why }) => obstacles.push(`${name}: ${why}`);
  const parts = { ...tools, root: drives.root, drives, inventory: join(newDir(), "inventory"), rootUser: "admin", onObstacle };
  const survey = await verifyContent(parts, await surveyMetadata(parts));
  expect(await fingerprintOf(drives, tools.pace)).toBe(survey.fingerprint);
  const objects: string[] = [];
  for (const { range } of survey.buckets)
    for await (const [path] of readInventory(parts.inventory, range))
      objects.push(`${path}=${await recordIn(readVoted(drives, path))}`);
  return {
    ...survey,
    objects,
    obstacles,
    buckets: survey.buckets.map(({ name }) => name),
    users: [...survey.users.users.values()],
  };
}

test("a directory that does not exist is named as such", () => {
  const missing = join(import.meta.dir, "no-such-drive");
  expect(() => openDrives([missing])).toThrow(`${missing} does not exist`);
});

test("any three of the six shards that MinIO 2025-01 wrote give the content", () => {
  const hex = ["48656c6c6f", "2c20736861", "7264730000", "16216c040e", "d371d63960", "b734c93d6e"];
  for (let chosen = 0; chosen < 64; chosen += 1) {
    const known = [...hex.map((text) => Buffer.from(text, "hex")).entries()].filter(([index]) => chosen & (1 << index));
    if (known.length !== 3) continue;
    const shards = [0, 1, 2].map(() => Buffer.alloc(5));
    interpolateShards(new Map(known), new Map(shards.entries()));
    expect(Buffer.concat(shards).toString()).toBe("Hello, shards\0\0");
  }
});

test.each([[1, 1], [3, 2], ...(LONG ? [[8, 8]] : [])])(
  "the code %d+%d is read without its first drives, which are reported",
  async (k, m) => {
    const minio = newSet(k, m);
    const parts = [randomBytes(125).toString("hex"), "x"];
    minio.object("docs/empty", { body: "" });
    minio.object("docs/inline", { body: parts[0], blockBytes: 100 });
    minio.object("docs/parts", { body: parts.map((text) => Buffer.from(text)), blockBytes: 100 });
    const objects = ["docs/empty=", `docs/inline=${parts[0]}`, `docs/parts=${parts.join("")}`];
    expect(await check(minio.roots.toReversed())).toMatchObject({ objects, obstacles: [], remnants: 0 });
    for (const root of minio.roots.slice(0, m)) rmSync(root, { recursive: true });
    expect(await check(minio.roots)).toMatchObject({ objects, obstacles: [MISSING] });
  },
);

test("shards keep their order although MinIO has overwritten EcIndex while it replaced the metadata", async () => {
  const [minio, EcDist] = [newSet(), [3, 4, 1, 2]];
  for (const [position, drive] of minio.drives.entries()) {
    Object.assign(drive, { code: { k: 2, m: 2, index: EcDist[position] - 1 } });
    drive.object("docs/a", { body: [Buffer.from("has no MD5")], fields: { EcDist, EcIndex: position + 1 } });
  }
  for (const roots of [minio.roots, minio.roots.slice(1, 3)]) expect((await check(roots)).objects).toEqual(["docs/a=has no MD5"]);
});

test("an object is not joined from drives that MinIO has formatted anew in another order", async () => {
  const minio = new DriveSetWriter(newDir(), 2, 2);
  for (const [position, drive] of minio.drives.entries())
    drive.object("docs/a", { body: [Buffer.from("has no MD5")], fields: { EcIndex: position + 1 } });
  expect((await check(minio.roots)).objects).toEqual(["docs/a=has no MD5"]);
  minio.writeFormat([minio.roots.toReversed()]);
  expect(await check(minio.roots)).toMatchObject({ objects: [], obstacles: [expect.stringContaining("shard of another drive")] });
});

test("each block is joined from its own intact shards, and one with too few is reported", async () => {
  const minio = newSet();
  minio.object("docs/a", { body: [Buffer.from("abcdefgh")], blockBytes: 4 });
  const part = `docs/a/${uuid(1_000)}/part.1`;
  for (const root of minio.roots.slice(0, 2)) writeFileSync(join(root, part), readFileSync(join(root, part)).fill(0, 32, 34));
  for (const drive of minio.drives.slice(2)) drive.damage(part);
  expect(await check(minio.roots)).toMatchObject({ objects: ["docs/a=abcdefgh"], obstacles: [] });
  minio.drives[0].damage(part);
  expect(await check(minio.roots)).toMatchObject({
    objects: [],
    obstacles: [expect.stringContaining("does not match its hash")],
  });
});

test("a shard with valid hashes that does not fit the others is reported, although the object has no MD5", async () => {
  const minio = newSet();
  for (const path of ["docs/copied", "docs/resent"]) minio.object(path, { body: [Buffer.from("0000abcd")], blockBytes: 4 });
  cpSync(join(minio.roots[0], "docs/copied"), join(minio.roots[1], "docs/copied"), { recursive: true });
  // This drive was away while the client uploaded the part a second time.
  minio.drives[0].object("docs/resent", { body: [Buffer.from("0000wxyz")], blockBytes: 4 });
  const misfit = expect.stringContaining("do not fit together");
  expect(await check(minio.roots)).toMatchObject({ objects: [], obstacles: [misfit, misfit] });
  expect((await check(minio.roots.slice(2))).objects).toEqual(["docs/copied=0000abcd", "docs/resent=0000abcd"]);
});

test("whole copies on two drives are compared if the object has no MD5, and one intact copy is enough", async () => {
  const minio = new DriveSetWriter(newDir(), 1, 1);
  for (const name of ["damaged", "intact", "resent"]) minio.object(`docs/${name}`, { body: [Buffer.from("abcd")] });
  minio.drives[0].damage(`docs/damaged/${uuid(1_000)}/part.1`);
  minio.drives[0].object("docs/resent", { body: [Buffer.from("wxyz")] });
  expect(await check(minio.roots)).toMatchObject({
    objects: ["docs/damaged=abcd", "docs/intact=abcd"],
    obstacles: [expect.stringMatching(/resent.*do not fit together/)],
  });
});

test("drives that have lost a bucket outvote neither a delete marker nor the bucket", async () => {
  const minio = newSet();
  for (const path of ["docs/deleted", "docs/kept"]) minio.object(path, OLD);
  minio.without([0], () => minio.object("docs/deleted", OLD, { id: NEW.id }));
  minio.without([0, 1], () => minio.remove("docs"));
  const undecided = (name: string) => [expect.stringContaining(`${name}: MinIO's drives disagree`)];
  expect(await check(minio.roots)).toMatchObject({ objects: ["docs/kept=old"], obstacles: undecided("docs/deleted") });
  rmSync(join(minio.roots[0], "docs"), { recursive: true });
  expect(await check(minio.roots)).toMatchObject({ remnants: 0, obstacles: undecided("docs") });
});

test("an inline shard is joined with one in a file", async () => {
  const minio = newSet();
  minio.drives[0].object("docs/a", { body: "mixed" });
  minio.drives[3].object("docs/a", { body: [Buffer.from("mixed")], headers: { etag: Bun.MD5.hash("mixed", "hex") } });
  expect(await check(minio.roots)).toMatchObject({ objects: ["docs/a=mixed"], obstacles: [] });
});

test("a stale drive brings back no object, version, bucket, user or right, and hides nothing new", async () => {
  const minio = newSet();
  minio.bucket("gone");
  for (const path of ["gone/a", "docs/deleted", "docs/replaced"]) minio.object(path, { body: "old" });
  minio.object("docs/undone", OLD, NEW);
  for (const name of ["anna", "bert"]) minio.user(name, "readwrite");
  minio.without([0], () => {
    minio.remove(".minio.sys/buckets/gone");
    for (const path of ["gone", "docs/deleted", ".minio.sys/config/iam/users/bert"]) minio.remove(path);
    for (const path of ["docs/added/a", "docs/replaced"]) minio.object(path, { ...NEW, id: undefined });
    minio.object("docs/undone", OLD);
    minio.user("anna", "readonly");
  });
  expect(await check(minio.roots)).toMatchObject({
    buckets: ["docs"],
    objects: ["docs/added/a=new", "docs/replaced=new", "docs/undone=old"],
    users: [{ name: "anna", isEnabled: true, policies: ["readonly"] }],
    obstacles: [],
    remnants: 6,
  });
  const half = await check(minio.roots.slice(0, 2));
  expect(half).toMatchObject({ buckets: ["docs"], objects: [], users: [{ name: "anna", isEnabled: false, policies: [] }] });
  for (const name of ["gone", "docs/added/a", "docs/deleted", "docs/replaced", "docs/undone", "bert/identity.json"])
    expect(half.obstacles.join("\n")).toContain(`${name}: MinIO's drives disagree`);
});

test("a lock needs a quorum of its own, and a drive that has missed it still gives its shard", async () => {
  const minio = newSet(3, 1);
  minio.object("docs/a", OLD);
  minio.without([0], () => minio.object("docs/a", { ...OLD, headers: { "x-amz-object-lock-legal-hold": "ON" } }));
  const object = readVoted(openDrives(minio.roots.slice(0, 3)), "docs/a");
  expect(object.versions[0].content.headers.get("x-amz-object-lock-legal-hold")).toBe("ON");
  expect(String(await recordIn(object))).toBe("old");
  expect(() => readVoted(openDrives(minio.roots.slice(0, 2)), "docs/a")).toThrow("which tags and lock");
});

test("two rivals with half of the drives each are undecided", () => {
  const minio = newSet();
  minio.object("docs/a", { body: "old" });
  minio.without([0, 1], () => minio.object("docs/a", { body: "new" }));
  expect(() => readVoted(openDrives(minio.roots), "docs/a")).toThrow("cannot be decided");
});

test("unreadable files and directories abstain, and are reported if too few drives remain", async () => {
  const minio = newSet();
  for (const path of ["docs/a", "docs/folder/b"]) minio.object(path, OLD);
  const breakDrive = (root: string): void => {
    rmSync(join(root, "docs/folder"), { recursive: true });
    for (const path of ["docs/a/xl.meta", "docs/folder"]) writeFileSync(join(root, path), "");
  };
  minio.roots.slice(0, 2).forEach(breakDrive);
  expect(await check(minio.roots)).toMatchObject({ objects: ["docs/a=old", "docs/folder/b=old"], obstacles: [] });
  expect(readVoted(openDrives(minio.roots), "docs/a").hasEveryVote).toBe(false);
  breakDrive(minio.roots[2]);
  expect((await check(minio.roots)).obstacles.map((text) => text.split(":")[0])).toEqual([
    "docs/a",
    "docs/folder",
    "docs/folder/b",
  ]);
});

test("a drive cannot vote against an object until its healing has finished", async () => {
  const minio = newSet();
  minio.drives[0].object("docs/a", OLD);
  const mark = (Finished: boolean) =>
    writeFileSync(join(minio.roots[1], ".minio.sys/buckets/.healing.bin"), encode({ Finished }));
  mark(false);
  expect((await check(minio.roots.slice(0, 3))).obstacles).toEqual([MISSING, expect.stringContaining("cannot be decided")]);
  expect(() => openDrives(minio.roots.slice(0, 2))).toThrow("has 1 complete drive");
  mark(true);
  expect(await check(minio.roots.slice(0, 3))).toMatchObject({ objects: [], obstacles: [MISSING], remnants: 1 });
});

test("pools are merged by version ID, and none may be missing", async () => {
  const [first, second] = [newSet(), newSet()];
  const list = Buffer.concat([Buffer.from([1, 0, 1, 0]), encode({ pls: [{ cl: "/a{1...4}" }, { cl: "/b{1...4}" }] })]);
  for (const pool of [first, second]) pool.object(".minio.sys/pool.bin", { body: list });
  first.bucket("earlier");
  for (const [pool, version] of [
    [first, NEW],
    [second, OLD],
  ] as const) {
    pool.object("docs/both", version);
    pool.object("docs/null", { ...version, id: undefined });
  }
  for (const roots of [first.roots.concat(second.roots), second.roots.concat(first.roots)]) {
    const objects = ["docs/both=new", "docs/null=new"];
    expect(await check(roots)).toMatchObject({ buckets: ["docs", "earlier"], objects, obstacles: [] });
    expect(readVoted(openDrives(roots), "docs/both").versions).toMatchObject([{ id: OLD.id }, { id: NEW.id }]);
  }
  await expect(check(second.roots)).rejects.toThrow("MinIO had 2 pools");
});

test("foreign, duplicate and surplus drives are refused, and so is a set with fewer than half of its drives", () => {
  const [minio, other, copy] = [newSet(), newSet(), newDir()];
  other.writeFormat([other.roots], "other");
  cpSync(minio.root, copy, { recursive: true });
  expect(() => openDrives([...minio.roots, ...other.roots])).toThrow("different MinIOs");
  expect(() => openDrives([minio.root, copy])).toThrow("the same drive");
  expect(() => openDrives([...minio.roots, newDir()])).toThrow("no valid .minio.sys/format.json");
  expect(() => openDrives([minio.root])).toThrow("one of several drives");
  for (const set of [minio, other]) set.writeFormat([minio.roots, other.roots]);
  expect(() => openDrives(minio.roots)).toThrow("has 0 complete drives");
  expect(findDrives([`${dirname(other.root)}/data{1...4}`, ...minio.roots]).roots).toEqual([...minio.roots, ...other.roots]);
});

test.if(LONG)("qdfs import copies from half of the drives with --leave-out, and lists the names on fewer", async () => {
  const minio = newSet();
  minio.object("docs/a", OLD, { ...NEW, body: [Buffer.from("new")] });
  minio.user("anna", "readonly");
  const preview = (roots: string[]) => runCommand(builtBinary(), ["import", "--dry-run", ...roots], { env: { HOME: newDir() } });
  expect(await preview(minio.roots)).toMatchObject({ exit: 0 });
  expect(await preview(minio.roots.slice(1))).toMatchObject({ exit: 4, stderr: MISSING });
  expect((await preview([minio.root])).stderr).toContain("docs/a: too many drives are missing");
  await using cluster = await startSmallCluster();
  expect(await cluster.rows(["import", "--leave-out", ...minio.roots.slice(2)])).toMatchObject([{ versions: 2, users: 1 }]);
  expect(await textOf(cluster, "/docs/a")).toBe("new");
});
