/** The guards of a move on several drives. Most tests replace the copy itself with one put, which is much quicker. */

import { afterAll, afterEach, beforeAll, expect, mock, spyOn, test } from "bun:test";
import { existsSync, mkdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { openTakeover, planMove, removeMinioFiles } from "../../../src/cli/machines/minio-drives.ts";
import { localizeSingleHost } from "../../../src/cli/machines/single-host.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { formatCode } from "../../../src/core/cluster/capacity/storage.ts";
import { requireCodeFits, withStorage } from "../../../src/core/cluster/capacity/storage-plan.ts";
import { firstAssignment } from "../../../src/core/cluster/map/placement.ts";
import { formatQuorumSpec, parseQuorumSpec } from "../../../src/core/cluster/quorum/quorum-spec.ts";
import { FREE_BYTES_MIN, KIB, MIB } from "../../../src/core/limits.ts";
import { NodeState } from "../../../src/core/wire/generated/messages.ts";
import { formatOrigin, UPLOAD } from "../../../src/frontends/s3-protocol/attributes.ts";
import { Move } from "../../../src/host/minio/migration.ts";
import { readMoveRecord, writeMoveRecord } from "../../../src/host/minio/migration-record.ts";
import { Pace } from "../../../src/host/minio/pace.ts";
import { describeLowerTolerance, describeSaferLayout, matchMinio } from "../../../src/host/minio/parity.ts";
import { PlannedRoom } from "../../../src/host/minio/planned-room.ts";
import { MoveProgress } from "../../../src/host/minio/progress.ts";
import { findAwaitedRedundancy } from "../../../src/host/minio/readiness.ts";
import { SpaceEstimate } from "../../../src/host/minio/room.ts";
import { MinioVolume } from "../../../src/host/minio/volume.ts";
import { inspectDirectory } from "../../../src/host/supervisor/machines/directories.ts";
import { parseMachineList } from "../../../src/host/supervisor/machines/machine-list.ts";
import { newCluster } from "../../../src/supernode/membership/first-map.ts";
import { mapOf, nodeOf, POLICY } from "../../core/cluster/maps.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { useLightClusters } from "../../support/light-clusters.ts";
import { codeFrom, refusalOf } from "../../support/refusal.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { DriveSetWriter } from "./drive-set.ts";
import { hashesIn, MinioWriter, uuid } from "./writer.ts";

useLightClusters();

const newDir = temporaryDirs();
const runtime = realRuntime("quiet");
const output = { options: {}, notice() {}, warning() {} };
const CONTENT = { body: [Buffer.from("content")] };
const PART = `${uuid(1_000)}/part.1`;
const ALL = [0, 1, 2, 3];

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start();
  await s3.client.put("/photos/a", CONTENT.body[0], { headers: () => ({ [UPLOAD]: formatOrigin({}) }) });
});
afterEach(() => mock.restore());
afterAll(() => s3?.[Symbol.asyncDispose]());

const inspect = (roots: string[]) => roots.map((root) => inspectDirectory(root, undefined));
const started = () => ({ address: s3.client.map.supernodes[0], runtime, signal: new AbortController().signal });

/** The last drive has missed that `a` was replaced, and that `gone` and a user were deleted. */
function createDrives(k = 2, m = 2) {
  const top = newDir();
  const minio = new DriveSetWriter(top, k, m);
  const { roots } = minio;
  minio.bucket("photos");
  minio.without([k + m - 1], () => minio.object("photos/a", CONTENT));
  for (const path of ["photos/a", "photos/gone"]) minio.drives.at(-1).object(path, { ...CONTENT, atMs: 1_000 });
  minio.drives.at(-1).user("revoked", "readwrite");
  const move = async (listed = roots, hooks = undefined) => {
    spyOn(Move.prototype, "copy").mockResolvedValue({});
    const volume = new MinioVolume(listed, { leaveOut: true });
    const parts = { runtime, output, pace: new Pace(), progress: new MoveProgress(), onObstacle() {}, leavesOut: true };
    await volume.copyInto({ client: s3.client, by: "test" }, parts, hooks);
    return () => volume.removeOriginals(s3.client, new Pace());
  };
  const holdersOf = (path: string) => [...roots.keys()].filter((index) => existsSync(join(roots[index], path)));
  return { top, minio, roots, move, holdersOf };
}

test("--remove-minio deletes the copied objects and the stale remnants from all drives", async () => {
  const { roots, move } = createDrives();
  expect(await (await move())()).toMatchObject({ deletedObjects: 1, keptObjects: 0, areRecordsKept: false });
  for (const root of roots) expect(Object.keys(hashesIn(root))).toEqual([".minio.sys/format.json"]);
});

test("a machine that was started without --remove-minio deletes nothing", async () => {
  const { roots, move, holdersOf } = createDrives();
  await move();
  await removeMinioFiles({ directories: inspect(roots) }, started(), { removeMinio: false }, output);
  expect(holdersOf("photos/a")).toEqual(ALL);
});

test("stale remnants stay if a drive has not voted", async () => {
  const { roots, move, holdersOf } = createDrives();
  await (await move(roots.slice(1)))();
  expect({ a: holdersOf("photos/a"), gone: holdersOf("photos/gone") }).toEqual({ a: ALL, gone: [3] });
});

test("an undecided key, and an object that has changed on one drive, stay on all drives", async () => {
  const { minio, roots, move, holdersOf } = createDrives();
  minio.object("photos/split", { body: "old", atMs: 1_000 });
  minio.without([0, 1], () => minio.object("photos/split", { body: "new" }));
  const remove = await move();
  utimesSync(join(roots[2], "photos/a", PART), 1, 1);
  expect(await remove()).toMatchObject({ deletedObjects: 0, keptObjects: 2, areRecordsKept: true });
  expect({ a: holdersOf("photos/a"), split: holdersOf("photos/split") }).toEqual({ a: ALL, split: ALL });
});

test("an interrupted removal has deleted the stale drive's files first, and continues without a quorum", async () => {
  const { roots, move, holdersOf } = createDrives();
  const part = join(roots[2], "photos/a", PART);
  rmSync(part);
  mkdirSync(part); // not even root can unlink a directory
  const remove = await move();
  expect([await codeFrom(remove()), holdersOf("photos/a")]).toEqual(["LOCAL_FILE", [2]]);
  rmSync(part, { recursive: true });
  expect(await remove()).toMatchObject({ deletedObjects: 1, keptObjects: 0 });
});

test("an object stays until its copy has all replicas and shards, and checked parity", async () => {
  const { move, holdersOf } = createDrives();
  const remove = await move();
  const stripe = { k: 2, m: 2 };
  const stat = await s3.client.stat("/photos/a");
  spyOn(s3.client, "stat").mockResolvedValueOnce({ ...stat, replicas: [{ state: "current" }, { state: "absent" }] });
  spyOn(s3.client, "chunkHealth")
    .mockResolvedValueOnce({ chunkCopies: 0, coded: [] })
    .mockResolvedValueOnce({ chunkCopies: 1, coded: [{ stripe, shards: 3 }] })
    .mockResolvedValueOnce({ chunkCopies: 1, coded: [{ stripe: { ...stripe, unchecked: true }, shards: 4 }] })
    .mockResolvedValueOnce({ chunkCopies: 1, coded: [{ stripe, shards: 4 }] });
  for (const lacks of ["a head", "a copy", "a shard", "the check"])
    expect([(await remove()).notRedundant, holdersOf("photos/a")], lacks).toEqual([1, ALL]);
  expect((await remove()).deletedObjects).toBe(1);
});

test("the removal waits for all disks and for the check of the parity, but not for temporary copies", async () => {
  const [own] = (await s3.client.status()).nodes;
  const storage = { k: 2, m: 2, moving: 0, waitingPlaces: 0, waitingBytes: 1, current: true };
  const status = { nodes: [{ ...own, freeBytes: 1 }], storage };
  expect(findAwaitedRedundancy(status)).toBeUndefined();
  expect(findAwaitedRedundancy({ ...status, nodes: [{ ...own, node: { ...own.node, state: NodeState.DOWN } }] })).toBe("dn-1");
  expect(findAwaitedRedundancy({ ...status, rebalance: {} })).toBe("the rebalancing to finish");
  for (const shards of [{ moving: 1 }, { waitingPlaces: 1 }])
    expect(findAwaitedRedundancy({ ...status, storage: { ...storage, ...shards } })).toBe("missing shards to be rebuilt");
  expect(findAwaitedRedundancy({ ...status, storage: { ...storage, uncheckedBytes: 1 } })).toContain("parity");
});

test("a run of MinIO on any drive stops the removal and the next start", async () => {
  const { roots, move, holdersOf } = createDrives();
  const remove = await move();
  const volume = new MinioVolume(roots, {});
  utimesSync(join(roots[2], ".minio.sys/tmp"), 1, 1);
  expect([await codeFrom(remove()), holdersOf("photos/a"), await volume.findMinioRun()]).toEqual(["WRONG_STATE", ALL, roots[2]]);
  expect(() => new MinioVolume(roots, {})).toThrow(`MinIO has run on ${roots[2]}`);
});

test("a move is done only after its last step, and then one intact record prevents a second copy", async () => {
  const { roots, move } = createDrives();
  await expect(move(roots, { prepare() {}, checkSize() {}, finish: () => Promise.reject(new Error("cut")) })).rejects.toThrow(
    "cut",
  );
  expect(new MinioVolume(roots, {}).isDone).toBe(false);
  const unfinished = readMoveRecord(join(roots[2], ".qdfs"));
  await move();
  rmSync(roots[0], { recursive: true });
  writeFileSync(join(roots[1], ".qdfs/moved.json"), "damaged");
  writeMoveRecord(join(roots[2], ".qdfs"), unfinished);
  expect((await openTakeover(inspect(roots), parseMachineList(roots), {}, output)).volume.isDone).toBe(true);
  expect(readMoveRecord(join(roots[2], ".qdfs")).state).toBe("done");
});

test("no move begins with a missing drive, on several hosts, or beside an existing store", async () => {
  const { roots, holdersOf } = createDrives();
  const [list, hosts] = [parseMachineList(roots), parseMachineList(["http://node{1...2}/data"])];
  const blank = newDir();
  await expect(openTakeover(inspect([...roots.slice(1), blank]), list, {}, output)).rejects.toThrow(
    new RegExp(`cannot find 1 drive.* in ${blank}`),
  );
  expect(await openTakeover(inspect(roots), hosts, {}, output)).toBeUndefined();
  expect(inspect(roots)[0].failure.details.hint).toMatch(/qdfs mirror.*qdfs import/);
  expect(await openTakeover([...inspect(roots), { ...inspect([newDir()])[0], record: {} }], list, {}, output)).toBeUndefined();
  expect(holdersOf(".qdfs")).toEqual([]);
  await openTakeover(inspect(roots), list, {}, output);
  expect(inspect(roots).flatMap(({ failure }) => failure ?? [])).toEqual([]);
  await expect(openTakeover(inspect(roots), hosts, {}, output)).rejects.toThrow("unfinished copy");
});

test("a list with MinIO's only drive, or with an unusable directory, is left untouched", async () => {
  const paths = [new MinioWriter(newDir()).root, newDir()];
  expect(await openTakeover(inspect(paths), parseMachineList(paths), {}, output)).toBeUndefined();
  const { roots, holdersOf } = createDrives();
  const unusable = { ...inspect(paths)[1], failure: new QdfsError("DATA_DIR_UNUSABLE", "it is read-only") };
  await expect(openTakeover([...inspect(roots), unusable], parseMachineList(roots), {}, output)).rejects.toThrow("read-only");
  expect(holdersOf(".qdfs")).toEqual([]);
});

test.if(process.platform === "linux")("no move begins while MinIO runs on a range of URLs", async () => {
  const { top, roots } = createDrives();
  const command = [
    process.execPath,
    "-e",
    "console.log('started'); await Bun.stdin.text()",
    "server",
    `http://a${top}/data{1...4}`,
  ];
  await using standIn = Bun.spawn(command, { argv0: "minio", stdin: "pipe", stdout: "pipe" });
  await standIn.stdout.getReader().read();
  expect(() => new MinioVolume(roots, {})).toThrow("MinIO is running");
});

test("no store begins on objects without .minio.sys, but an existing store or a whole volume in a folder is no obstacle", () => {
  const { top, roots } = createDrives();
  expect(inspect([top])[0].failure).toBeUndefined();
  rmSync(join(roots[0], ".minio.sys"), { recursive: true });
  expect(inspect(roots)[0].failure?.message).toEqual(expect.stringContaining(".minio.sys is missing"));
  writeFileSync(join(roots[0], "node_count"), "1");
  expect(inspect(roots)[0].failure).toBeUndefined();
});

test.each([
  ["1+1", undefined, "read-optimized,n=2", ["0+0 undefined"]],
  ["2+1", undefined, "majority,n=3", ["2+1 true"]],
  ["5+1", undefined, "majority,n=3", ["5+1 true"]],
  ["2+2", undefined, "n=4,w=3,r=2", ["2+2 true"]],
  ["4+2", undefined, "majority,n=5", ["4+2 true"]],
  ["3+3", undefined, "n=6,w=4,r=3", ["3+3 true"]],
  ["5+5", undefined, "majority,n=9", ["6+4 true"]],
  ["3+3", { k: 4, m: 2, directShards: true }, "majority,n=5", ["4+2 true"]],
  ["3+3", { k: 4, m: 2, directShards: false }, "majority,n=5", ["4+2 false"]],
])(
  "MinIO's %s with the flags %j gets the quorum %s, and the codes and direct shards %j",
  async (code, storage, quorum, steps) => {
    const { roots } = createDrives(...code.split("+").map(Number));
    const plan = planMove(roots, { storage }, output);
    const set = [];
    const client = {
      status: async () => ({ nodes: [] }),
      refreshMap: async () => ({ policy: plan.quorum }),
      setStorage: async ({ k, m, directShards }) => set.push(`${k}+${m} ${directShards}`),
    };
    const hooks = plan.hooksFor(started(), async () => {});
    await hooks.prepare(client, true);
    await hooks.finish(client);
    expect([formatQuorumSpec(plan.quorum), set]).toEqual([quorum, steps]);
  },
);

test.each([
  ["n=3", { k: 4, m: 2 }, undefined, "n=6,w=4,r=3 3+3"],
  ["n=6,w=4,r=3", { k: 3, m: 3 }, "n=3,w=2,r=2", "n=3,w=2,r=2 4+2"],
])("a move that began with the quorum %s and the code %j continues with the flag %p", async (earlier, code, flag, expected) => {
  const nodes = [1, 2, 3, 4, 5, 6].map((number) => ({ ...nodeOf(number), hostId: "own" }));
  const policy = { ...POLICY, ...parseQuorumSpec(earlier) };
  let map = withStorage({ ...mapOf(3, 1), nodes, policy, partitions: firstAssignment(nodes, policy, 8) }, code);
  // This leader has the real checks of a code and a quorum.
  const client = {
    status: async () => ({ nodes: [] }),
    refreshMap: async () => map,
    async setStorage(request) {
      map = withStorage(map, request);
    },
    async setQuorum({ n, w, r, name }) {
      const next = { ...map, policy: { ...map.policy, n, w, r, name } };
      requireCodeFits(map, [next], "with it");
      map = next;
    },
  };
  const plan = planMove(createDrives(3, 3).roots, { quorum: flag && parseQuorumSpec(flag) }, output);
  await plan.hooksFor(started(), async () => {}).prepare(client, true);
  expect(`${formatQuorumSpec(map.policy)} ${formatCode(map.storage)}`).toBe(expected);
});

test("a copy that is much larger than MinIO's data needs an explicit choice", () => {
  const { roots } = createDrives();
  const check = (hasFlag: boolean, finalBytes: number, minioBytes: number) => () =>
    planMove(roots, { quorum: hasFlag ? parseQuorumSpec("n=3") : undefined }, output)
      .hooksFor(started())
      .checkSize({ finalBytes, peakBytes: 0 }, minioBytes);
  expect(refusalOf(check(false, 16e9, 10e9))).toBe("WRONG_STATE");
  for (const harmless of [check(true, 16e9, 10e9), check(false, 15e9, 10e9), check(false, 3e6, 1e6)])
    expect(harmless).not.toThrow();
});

test("a move that keeps a lower parity says what the default would cost", () => {
  expect(describeSaferLayout(matchMinio({ k: 5, m: 1 }, 6), 6)).toMatch(
    /1 drive may fail.* 2 may.* 1\.5 times their size instead of 1\.2$/,
  );
  expect(describeSaferLayout(matchMinio({ k: 4, m: 2 }, 6), 6)).toBeUndefined();
});

test("the move says where it tolerates fewer failed drives than MinIO", () => {
  expect(describeLowerTolerance({ k: 1, m: 1 }, parseQuorumSpec("read-optimized,n=2"), { k: 0, m: 0 })).toEqual([]);
  expect(describeLowerTolerance({ k: 2, m: 2 }, parseQuorumSpec("n=3"), { k: 2, m: 2 })).toEqual([
    "qdfs can read all objects with up to 1 failed drive, but MinIO tolerated 2",
  ]);
});

function estimateOne(sizeBytes: number, directShards = true): SpaceEstimate {
  const { map } = s3.client;
  const [first] = map.partitions;
  const partitions = ALL.map((spared) => ({
    ...first,
    sets: [{ ...first.sets[0], nodes: ALL.filter((node) => node !== spared) }],
  }));
  const storage = { k: 2, m: 2, directShards, holders: ALL };
  const nodes = ALL.map((number) => ({ number }));
  const estimate = new SpaceEstimate({ nodes, partitions, storage, policy: { n: 3, chunkSizeBytes: 4 * MIB } });
  estimate.addVersions(sizeBytes);
  return estimate;
}

test("the peak of space counts small objects as copies, and the copies that precede shards", () => {
  const factorOf = (bytes: number, isDirect?: boolean) => Math.floor(estimateOne(bytes, isDirect).peakBytes / bytes);
  expect([factorOf(200 * KIB), factorOf(600 * KIB), factorOf(8 * MIB), factorOf(8 * MIB, false)]).toEqual([3, 2, 2, 5]);
});

test("the forecast for twelve drives counts small objects as shards, and not as nine copies", () => {
  const { quorum, code } = matchMinio({ k: 8, m: 4 }, 12);
  const drives = Array.from({ length: 12 }, (_, device) => ({ root: `/d${device}`, device, totalBytes: 2 ** 40 }));
  const { estimate } = new PlannedRoom(newCluster(quorum, realRuntime("quiet").random), code, drives);
  estimate.addVersions(200 * KIB);
  expect(quorum.n).toBe(9);
  expect(estimate.peakBytes / (200 * KIB)).toBeWithin(9 / 5, 2.3);
});

test("each file system must hold the shares of all its drives", () => {
  const check = (devices: number[], roomsMib: number[]) => () => {
    const nodes = ALL.map((number) => {
      const space = { usedBytes: 0, capacityBytes: 0, freeBytes: FREE_BYTES_MIN + roomsMib[number] * MIB };
      return { node: { number, hostId: "host" }, fileSystem: { device: devices[number] }, ...space };
    });
    estimateOne(8 * MIB, false).requireRoomOn(nodes, "");
  };
  expect(check(ALL, [13, 13, 13, 13])).not.toThrow();
  expect(check(ALL, [99, 99, 99, 11])).toThrow("the file system of dn-3,");
  expect(check([0, 1, 2, 2], [13, 13, 13, 13])).toThrow("the file system of dn-2 and dn-3,");
});

test("the URLs of one host count as plain directories, unless its disks belong to a named machine", async () => {
  const nameOf = async (url: string, ...directories: object[]) =>
    (await localizeSingleHost(parseMachineList([url]), { inspect: async () => directories }))[0].name;
  expect(await nameOf("http://node1/data{1...2}", {}, {})).toBe("127.0.0.1");
  expect(await nameOf("http://node1/data{1...2}", { fault: "failed" }, { record: { name: "127.0.0.1" } })).toBe("127.0.0.1");
  expect(await nameOf("http://node1/data{1...2}", {}, { record: { name: "node1" } })).toBe("node1");
  expect(await nameOf("http://node{1...2}/data", {})).toBe("node1");
});
