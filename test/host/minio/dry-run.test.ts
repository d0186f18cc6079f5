/** The forecast of `qdfs import --dry-run DIR…`, and whether a start in place keeps it. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { diskSpace } from "../../../src/adapters/storage/files/disk-space.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { KIB, MIB } from "../../../src/core/limits.ts";
import { shardName } from "../../../src/core/wire/stripe.ts";
import { estimateDowntime } from "../../../src/host/minio/downtime.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { mountSmallDisk } from "../../../src/verify/chaos/processes/small-disk.ts";
import { builtBinary, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { onSmallDisk } from "../../support/small-disk.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { Deployment } from "./deployment.ts";
import { DriveSetWriter } from "./drive-set.ts";
import { send } from "./requests.ts";
import { MinioWriter, uuid } from "./writer.ts";

const newDir = temporaryDirs();

async function dryRun(...words: string[]) {
  const { exit, stdout, stderr } = await runCommand(builtBinary(), ["import", "--dry-run", ...words], {
    env: { HOME: newDir() },
  });
  return { exit, stdout: stdout.toString(), stderr };
}

async function forecastOf(roots: string[]) {
  return JSON.parse((await dryRun("--json", "--no-verify", ...roots)).stdout.trim().split("\n").at(-1)).inPlace;
}

/** Shrinks each tmpfs until exactly the stated room is free. */
async function leaveStatedRoom(roots: string[]): Promise<void> {
  for (const { drives, freeBytes, neededBytes } of (await forecastOf(roots)).fileSystems)
    await Bun.$`mount -o remount,size=${diskSpace(drives[0]).sizeBytes - freeBytes + neededBytes} ${drives[0]}`;
  expect(await forecastOf(roots)).toMatchObject({ fits: true, fitsToPrepare: false });
}

async function startOn(volume: string, port: number) {
  return await launch(volume, ["--port", String(port)], builtBinary(), { HOME: newDir() });
}

function mountDrives(cleanup: DisposableStack, top: string, count: number): void {
  for (let number = 1; number <= count; number++) {
    const disk = mountSmallDisk(join(top, `data${number}`), 1024 * MIB);
    if ("refused" in disk) throw new Error(`this test needs to mount a tmpfs: ${disk.refused}`);
    cleanup.use(disk);
  }
}

const freePorts = () => freePort(Array.from({ length: 199 }, (_, index) => index + 1));

test("a dry run forecasts the room and the downtime, and verifies the content unless --no-verify is given", async () => {
  const minio = new MinioWriter(newDir());
  minio.object("photos/a", { body: Buffer.alloc(200_000) });
  writeFileSync(join(minio.root, `photos/a/${uuid(1_000)}/part.1`), "damage", { flag: "r+" });
  const [quick, full] = await Promise.all([dryRun("--no-verify", minio.root), dryRun(minio.root)]);
  for (const { stdout } of [quick, full]) expect(stdout).toMatch(/^a start in place fits on .*\nS3 is down .*\nthis assumes /);
  expect([quick.exit, quick.stderr]).toEqual([0, expect.stringContaining("was not verified")]);
  expect([full.exit, full.stderr]).toEqual([4, expect.stringContaining("photos/a: it is damaged")]);
});

test("if the copy does not fit, a dry run exits with 0, and names a second disk and earlier copies", () =>
  onSmallDisk(90 * MIB, async ({ path }) => {
    new MinioWriter(path).object("photos/a", { body: "a" });
    mkdirSync(join(path, ".qdfs.old"));
    const { exit, stdout, stderr } = await dryRun(path, "--root-user", "the boss");
    expect([exit, stdout]).toEqual([0, expect.stringContaining(`does not fit on ${path}:`)]);
    expect(stderr).toContain(`qdfs import --prepare ${path} --root-user 'the boss'`);
    expect(stderr).toContain(`${path}/.qdfs.old`);
  }));

test.if(LONG)("the printed imports copy a full volume onto a second disk", () =>
  onSmallDisk(90 * MIB, async ({ path }) => {
    const body = randomBytes(200_000);
    new MinioWriter(path).object("photos/a", { body });
    const [disk, HOME] = [newDir(), newDir()];
    await using server = await launch(disk, [], builtBinary(), { HOME });
    const { supernode } = await server.ready;
    for (const command of (await dryRun(path, "--root-user", server.accessKey)).stderr.match(/qdfs import .*/g))
      await Bun.$`/bin/sh -c ${command.replace("qdfs", builtBinary())}`.env({ HOME, QDFS_SUPERNODE: supernode }).quiet();
    expect((await send(server, "GET", "photos/a")).bytes).toEqual(body);
  }),
);

test("preparing shortens the estimate only for content in separate files, and a slow scan lengthens it", () => {
  const [small, large] = [
    { versions: 1e6, sizeBytes: 1e9 },
    { versions: 1e5, sizeBytes: 1e12 },
  ];
  const inline = { all: small, inFiles: { versions: 0, sizeBytes: 0 }, preparableBytes: 0, drives: 4 };
  expect(estimateDowntime(inline).preparedMs).toBeWithin(28 * 60_000, 30 * 60_000);
  expect(estimateDowntime({ ...inline, scanMs: 3_600_000 }).preparedMs).toBeGreaterThan(7_200_000);
  const { preparedMs, unpreparedMs } = estimateDowntime({
    all: large,
    inFiles: large,
    preparableBytes: large.sizeBytes,
    drives: 1,
  });
  expect(preparedMs).toBeLessThan(unpreparedMs / 10);
});

test("on one drive, the estimate expects no gain from preparing objects that qdfs stores inline", async () => {
  const gainOf = async (sizeBytes: number) => {
    const minio = new MinioWriter(newDir());
    minio.object("photos/a", { body: Buffer.alloc(sizeBytes) });
    const { unpreparedMs, preparedMs } = (await forecastOf([minio.root])).downtime;
    return unpreparedMs - preparedMs;
  };
  expect(await Promise.all([255 * KIB, 256 * KIB].map(gainOf))).toEqual([0, 3]);
});

test.if(LONG)("the stated room is enough on one drive, for objects that qdfs stores inline", async () => {
  using cleanup = new DisposableStack();
  const top = newDir();
  mountDrives(cleanup, top, 1);
  const minio = new MinioWriter(join(top, "data1"));
  const body = randomBytes(68 * KIB);
  for (let index = 0; index < 4_000; index++) minio.object(`photos/${index}`, { body });
  await leaveStatedRoom([minio.root]);
  await using server = await startOn(minio.root, await freePorts());
  await server.ready;
  expect((await send(server, "GET", "photos/3999")).bytes).toEqual(body);
  expect(diskSpace(minio.root).freeBytes / MIB).toBeGreaterThan(64);
});

test.if(LONG)("the stated room is enough on four drives, for photos and for small objects", async () => {
  using cleanup = new DisposableStack();
  const top = newDir();
  mountDrives(cleanup, top, 4);
  const minio = new DriveSetWriter(top);
  const bodies = [900 * KIB, 300 * KIB, 70_000, 9_000].map((sizeBytes) => randomBytes(sizeBytes));
  for (let index = 0; index < 480; index++) minio.object(`photos/${index}`, { body: bodies[index % 4] });
  await leaveStatedRoom(minio.roots);
  await using server = await startOn(join(top, "data{1...4}"), await freePorts());
  await server.ready;
  for (const [index, body] of bodies.entries()) expect((await send(server, "GET", `photos/${index}`)).bytes).toEqual(body);
  // The DataNodes' reserve is untouched, and the forecast has not asked for much more than was used.
  for (const root of minio.roots) expect(diskSpace(root).freeBytes / MIB).toBeWithin(64, 104);
});

test.if(LONG).each([1, 4])(
  "the stated room is enough on %d drives after a kill in the middle of a large object",
  async (count) => {
    using cleanup = new DisposableStack();
    const top = newDir();
    mountDrives(cleanup, top, count);
    const first = join(top, "data1");
    const minio = count === 1 ? new MinioWriter(first) : new DriveSetWriter(top);
    const [roots, volume] = count === 1 ? [[first], first] : [minio.roots, join(top, "data{1...4}")];
    const body = randomBytes(320 * MIB);
    minio.object("films/a", { body });
    await leaveStatedRoom(roots);
    const [port, { freeBytes }] = [await freePorts(), diskSpace(first)];
    {
      await using server = await startOn(volume, port);
      await server.says("MinIO's directory");
      await until(() => diskSpace(first).freeBytes < freeBytes - 60 * MIB, "a part of the object is stored");
      await server.kill();
    }
    // Depending on its moment, the kill leaves files that have no index row yet. These make sure that there are some.
    const [chunks] = new Bun.Glob("*/chunks").scanSync({ cwd: join(first, ".qdfs"), onlyFiles: false, absolute: true });
    const stray = body.subarray(0, 4 * MIB);
    for (const chunk of [0, 1, 2, 3].map((index) => `00112233aabbccdd-${index}`)) {
      const name = count === 1 ? chunk : shardName(chunk, { digest: "ab".repeat(32), checksums: [checksumOf(stray)] }, 0);
      writeFileSync(join(chunks, "00", name), stray);
    }
    expect((await forecastOf(roots)).fits).toBe(true);
    await using server = await startOn(volume, port);
    await server.ready;
    expect(server.log()).toContain("freeing the chunks");
    expect((await send(server, "GET", "films/a")).bytes.equals(body)).toBe(true);
  },
);

test.if(LONG)("a dry run finds no damage beside a real MinIO that replaces and deletes objects", async () => {
  const deployment = new Deployment(newDir(), { pools: [4] });
  await using minio = await deployment.start();
  await send(minio, "PUT", "photos");
  let isRunning = true;
  const writers = [0, 1, 2, 3].map(async (writer) => {
    for (let step = 0; isRunning; step++) {
      const path = `photos/${writer}/${step % 2}/a`;
      const body = randomBytes(step % 3 === 0 ? 100 : 600_000);
      const { status } = await (step % 5 === 0 ? send(minio, "DELETE", path) : send(minio, "PUT", path, { body }));
      expect(status).toBeLessThan(300);
    }
  });
  const runs = [];
  for (let run = 0; run < 15; run++) runs.push(await dryRun(...deployment.drives));
  isRunning = false;
  await Promise.all(writers);
  expect(runs.filter(({ exit }) => exit !== 0)).toEqual([]);
  expect(runs.map(({ stderr }) => stderr).join()).toContain("changed during the dry run");
});
