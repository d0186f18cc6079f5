/** Follows "A full server" in docs/operations/runbooks.md, on small file systems that are really full. */
import { expect, test } from "bun:test";
import { MIB } from "../../../src/core/limits.ts";
import { block } from "../../install/shell.ts";
import { until } from "../../support/harness.ts";
import { BUCKET, StoredObjects, statusOf } from "../machine-objects.ts";
import { type } from "../machine-runbooks.ts";
import { TestNetwork, WITH_MACHINES } from "../machines.ts";

const FOR_ROOM = block("docs/operations/runbooks.md", "room-start").trim();
const ONE_DISK = "qdfs server /data1";
const TWO_DISKS = "qdfs server /data1 /data2";

/** Starts a server that has some objects and a user. Its disks data1, data2 … have these sizes. */
async function serverOn(network: TestNetwork, sizes: readonly string[], firstCommand = ONE_DISK) {
  const [machine] = network.machines;
  const objects = new StoredObjects();
  const shell = (script: string) => machine.shell(`cd ${network.mount}; ${script}`);
  const restart = async (command: string) => {
    await machine.stop();
    const args = command.replaceAll("/data", `${network.mount}/data`).split(" ").slice(2);
    const server = machine.start([...args, "--bucket", BUCKET]);
    await server.ready;
    const hasReported = async () =>
      (await machine.rows(["nodes"])).filter(({ usedBytes, freeBytes }) => usedBytes + freeBytes > 0).length;
    await until(async () => (await hasReported()) === command.split("/data").length - 1, "all disks have joined");
    return server;
  };
  const untilWritable = async () => {
    await until(async () => (await statusOf(`${machine.s3}/minio/health/cluster`)) === 200, "no disk is full");
  };
  for (const [index, size] of sizes.entries()) await shell(`mount --mkdir -t tmpfs -o size=${size} disk data${index + 1}`);
  expect((await restart(firstCommand)).log()).not.toContain("added disk");
  await objects.putSome(machine);
  await machine.ok(["user", "add", "alice"]);
  return {
    machine,
    shell,
    restart,
    compare: () => objects.compare(machine),
    async fill(objectSizes = [MIB, 60_000]) {
      for (const sizeBytes of objectSizes) expect(await objects.putIfRoom(machine, 1_000, sizeBytes)).toBe(false);
    },
    /** Waits until the disks have dropped the data that has moved away, which they do in several rounds. */
    async untilMoved(copies = 1) {
      const freeMib = async () => Number(await shell("df --output=avail -m data1 | tail -1"));
      await until(async () => (await freeMib()) > 80 && (await machine.status()).rebalance === null, "data has moved");
      const mostCopies = () => {
        const chunks = [...sizes.keys()].map((index) => `data${index + 1}/dn1/chunks`).join(" ");
        return shell(`find ${chunks} -ignore_readdir_race -type f -printf '%f\\n' | sort | uniq -c | sort -n | tail -1`);
      };
      await until(async () => Number.parseInt(await mostCopies(), 10) === copies, "no chunk has a spare copy");
    },
    /** Writes work before and after a restart with this command, and nothing is lost. */
    async expectRoom(command: string, copies = 1) {
      await untilWritable();
      await objects.putSome(machine);
      const server = await restart(command);
      await untilWritable();
      expect(await objects.putIfRoom(machine, 40, MIB / 4)).toBe(true);
      await objects.compare(machine);
      expect(await machine.ok(["user", "ls"])).toContain("alice");
      expect((await machine.status()).quorum.n).toBe(copies);
      expect(server.log()).not.toContain("added disk");
    },
  };
}

test.if(WITH_MACHINES)("a full server gets room from an enlarged file system, and from a larger disk", async () => {
  await using network = await TestNetwork.create(1);
  const server = await serverOn(network, ["120m", "1g"]);
  await server.fill();
  await server.shell("mount -o remount,size=160m data1");
  await server.expectRoom(ONE_DISK);
  await server.fill();
  await server.machine.stop();
  await type(server.machine, "larger-disk", { "/mnt/new": `${network.mount}/data2`, "/data1": `${network.mount}/data1` });
  await server.shell("umount data1; mount --bind data2 data1");
  await server.restart(ONE_DISK);
  await server.expectRoom(ONE_DISK);
});

test.if(WITH_MACHINES)("a full server gets room from a second disk", async () => {
  await using network = await TestNetwork.create(1);
  const server = await serverOn(network, ["160m", "1g"]);
  await server.fill();
  const started = await server.restart(FOR_ROOM);
  await type(server.machine, "room");
  await started.says("the added disk is used for room: every file keeps 1 copy");
  await server.untilMoved();
  await server.expectRoom(FOR_ROOM);
});

// The second copy does not fit on the smaller disk, so the change of the quorum never ends.
for (const size of ["1g", "140m"])
  test.if(WITH_MACHINES)(
    `a disk of ${size} that was added as a copy gives room after the commands that the start prints`,
    async () => {
      await using network = await TestNetwork.create(1);
      const server = await serverOn(network, ["180m", size]);
      // Chunks are placed at random. With chunks of 1 MiB, the share of a disk that holds only 50 MiB does not always fit on it.
      await server.fill([MIB / 4, 60_000]);
      const started = await server.restart(TWO_DISKS);
      await started.says("the added disk is used for copies, not for room");
      for (const command of block("docs/operations/runbooks.md", "room").trim().split("\n"))
        expect(started.log()).toContain(`\`${command}\``);
      const outcome = size === "1g" ? /n=2.*in force since/ : /dn-2 has no room|kept for clients' writes/;
      await until(async () => outcome.test(await server.machine.ok(["quorum"])), "the copying has ended or stalled");
      const command = size === "1g" ? TWO_DISKS : FOR_ROOM;
      if (command === FOR_ROOM) await server.restart(command);
      await type(server.machine, "room");
      await server.untilMoved();
      await server.expectRoom(command);
    },
  );

test.if(WITH_MACHINES)("two full disks get room from a third one, and keep two copies", async () => {
  await using network = await TestNetwork.create(1);
  const server = await serverOn(network, ["180m", "180m", "1g"], TWO_DISKS);
  await server.fill();
  const command = FOR_ROOM.replace("/data2", "/data2 /data3").replace("n=1", "n=2");
  const started = await server.restart(command);
  await type(server.machine, "room", { "n=1": "n=2" });
  await started.says("the added disk is used for room: every file keeps 2 copies");
  expect(started.log()).not.toContain("adds copies");
  await server.untilMoved(2);
  await server.expectRoom(command, 2);
});

test.if(WITH_MACHINES)("small puts end with status 507 when the smaller of two disks fills up", async () => {
  await using network = await TestNetwork.create(1);
  const server = await serverOn(network, ["115m", "1g"], TWO_DISKS);
  await server.fill([60_000]);
  await server.compare();
});

test.if(WITH_MACHINES)("a server leaves a disk that another program has filled to the last byte", async () => {
  await using network = await TestNetwork.create(1);
  const server = await serverOn(network, ["160m", "1g"]);
  const takeAllSpace = () => server.shell("! cat /dev/zero >> data1/other-program");
  await server.machine.stop();
  await takeAllSpace();
  await server.restart(FOR_ROOM);
  for (const step of ["room", "leave-full-disk"]) {
    await takeAllSpace();
    await type(server.machine, step, { " /data1": ` ${network.mount}/data1` });
  }
  await server.expectRoom(FOR_ROOM.replace(" /data1", ""));
});

test.if(WITH_MACHINES)("three full machines get room from another disk in each, and keep three copies", async () => {
  await using network = await TestNetwork.create(3);
  const [first] = network.machines;
  const objects = new StoredObjects();
  for (const machine of network.machines)
    for (const [index, size] of ["150m", "1g"].entries())
      await machine.shell(`mount --mkdir -t tmpfs -o size=${size} disk ${network.mount}/data${index + 1}`);
  await network.startAll([...network.list(3), "--bucket", BUCKET]);
  await objects.putSome(first);
  expect(await objects.putIfRoom(first, 1_000, MIB)).toBe(false);
  for (const machine of network.machines) {
    await machine.stop();
    await machine.start(network.list(3, 2)).ready;
  }
  const disksWith = async (bytes: number) => (await first.rows(["nodes"])).filter(({ freeBytes }) => freeBytes > bytes).length;
  await until(async () => (await disksWith(0)) === 6, "all disks have joined");
  await first.ok(["weights", "size"]);
  await until(async () => (await disksWith(75 * MIB)) === 6, "data has moved");
  expect(await objects.putIfRoom(first, 40, MIB / 4)).toBe(true);
  await objects.compare(first);
  expect((await first.status()).quorum.n).toBe(3);
});
