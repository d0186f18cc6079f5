/** The runbooks of docs/operations/runbooks.md, on machines in namespaces. Nobody pastes a token. */
import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { builtBinary, until } from "../../support/harness.ts";
import { BUCKET, untilSettled } from "../machine-objects.ts";
import { refused, startedCluster, type, untilSuggested } from "../machine-runbooks.ts";
import { TestNetwork, WITH_MACHINES } from "../machines.ts";

useFewPartitions();

/** Kills the DataNode of one disk, and empties it. The machine must end a SuperNode there itself. Returns the other servers. */
function failDisk(machine, { processes }, disk) {
  const isOnDisk = ({ dataDir }) => dataDir.includes(`/${disk}/`);
  const { id, pid } = processes.find((one) => isOnDisk(one) && /^dn-/.test(one.id));
  process.kill(pid, "SIGKILL");
  machine.wipe(disk);
  return { name: id, others: processes.filter((one) => !isOnDisk(one)) };
}

async function untilThreeCopies(machine) {
  const belowN = async () => JSON.parse((await machine.run(["doctor", "--json"])).stdout.toString()).files.belowN;
  await until(async () => (await belowN()) === 0, "three copies of everything");
}

test.if(WITH_MACHINES)("a disk and then a machine are replaced while a client writes", async () => {
  await using network = await TestNetwork.create(3);
  const [node1, node2, node3] = network.machines;
  const args = [...network.list(3, 2), "--bucket", BUCKET];
  const { readies, objects } = await startedCluster(network, args);
  const writer = objects.keepWriting([node1, node3]);
  expect(await refused(node1, ["replace", "dn-1"])).toContain("dn-1 is running");
  expect(await refused(node1, ["replace", "node7"])).toContain("its machines are node");

  // The first disk of node3 also holds its SuperNode.
  const { name, others } = failDisk(node3, readies[2], "data1");
  await untilSuggested(node1, `qdfs replace ${name}`);
  expect(await node1.ok(["replace", name, "--dry-run"])).toContain(`to be replaced: ${name} (node3:/`);
  expect(readdirSync(join(node3.disks, "data1"))).not.toContain("dn1");
  const disk = `node3:${network.mount}/data1`;
  expect(await type(node1, "replace-disk", { "node1:/mnt/disk2": disk })).toBe(
    `${name} was replaced by dn-7; every file has 3 copies\n`,
  );
  expect(node3.pids()).toContainValues(others.map(({ pid }) => pid));
  expect((await node1.rows(["status"]))[0]).toMatchObject({ state: "ok", rebalance: null });
  await objects.compare(node3);

  await node2.crash();
  node2.wipe();
  await node2.start(args).ready;
  await untilSuggested(node3, "qdfs replace node2");
  // The first run is interrupted as soon as a new DataNode has joined.
  const interrupted = node3.exec([
    "sh",
    "-c",
    `"$0" replace node2 & until "$0" nodes | grep -q ^dn-8; do :; done; kill -9 $!`,
    builtBinary(),
  ]);
  expect((await interrupted).exit).toBe(0);
  expect(await type(node3, "replace-machine")).toEndWith("every file has 3 copies\n");
  await untilSettled(node2, 6);
  expect(await writer.stop()).toBeGreaterThan(10);
  // A put is acknowledged with two copies, so repair may still have to bring the third to the writer's last objects.
  await untilThreeCopies(node1);
  expect((await node1.rows(["doctor"]))[0]).toMatchObject({ healthy: true });

  // Without node1, every file is read from a disk that has been replaced.
  await node1.crash();
  await objects.compare(node2);
});

test.if(WITH_MACHINES)(
  "the survivor of three machines returns to service, and the lost ones form no second cluster",
  async () => {
    await using network = await TestNetwork.create(3);
    const [node1, node2, node3] = network.machines;
    const args = [...network.list(3, 2), "--bucket", BUCKET];
    const { objects } = await startedCluster(network, args);
    // A put is acknowledged with two copies. Whatever has not reached the survivor may be lost.
    await untilThreeCopies(node2);

    await node1.crash();
    expect(await refused(node2, ["recover", "--accept-loss"])).toContain("are a majority");
    await node3.crash();
    await untilSuggested(node2, "qdfs recover");
    expect(await refused(node2, ["recover"])).toMatch(/may be lost.*1 copy instead of 3.*--accept-loss/s);
    expect(await type(node2, "lost-majority")).toEndWith("the cluster is in service, and now keeps 1 copy of each file\n");
    await objects.putSome(node2);
    await objects.compare(node2);
    await node2.ok(["token", "create", "--name", "afterwards"]);
    expect(await node2.ok(["recover"])).toContain("in service");

    // node1 returns while the survivor answers, and then remembers its refusal without the survivor.
    for (const isSurvivorUp of [true, false]) {
      if (!isSurvivorUp) await node2.stop();
      const returned = node1.start(args);
      expect(await returned.exited).not.toBe(0);
      expect(returned.log()).toContain("node1 was given up");
    }
    // node3 returns while nobody can tell it, and stops when the survivor is back.
    const unaware = node3.start(args);
    await until(() => node3.pids().length > 3, "the servers of node3");
    await node2.start(args).ready;
    expect(await unaware.exited).not.toBe(0);
    expect([unaware.log().includes("node3 was given up"), node3.servers()]).toEqual([true, []]);
    await until(() => node3.pids().length === 0, "the disk helper of node3 has ended");
    await objects.compare(node2);

    for (const machine of [node1, node3]) machine.wipe();
    await network.startAll(args, [node1, node3]);
    await untilSettled(node2, 6);
    await node2.crash();
    await objects.compare(node3);
  },
);

test.if(WITH_MACHINES)("on one machine, the disk with the only SuperNode is replaced", async () => {
  await using network = await TestNetwork.create(1);
  const [node1] = network.machines;
  const { readies, objects } = await startedCluster(network, [
    `${network.mount}/data{1...3}`,
    "--supernodes",
    "1",
    "--bucket",
    BUCKET,
  ]);
  const { name, others } = failDisk(node1, readies[0], "data1");
  await untilSuggested(node1, `qdfs replace ${name}`);
  expect(await type(node1, "replace-disk", { "node1:/mnt/disk2": name })).toEndWith("every file has 3 copies\n");
  expect(node1.pids()).toContainValues(others.map(({ pid }) => pid));
  expect(readdirSync(join(node1.disks, "data1/super"))).toContain("map.db");
  await objects.putSome(node1);
  await objects.compare(node1);
  expect(await node1.ok(["ls", `/${BUCKET}`])).toContain("object-1");
});

test.if(WITH_MACHINES)("a replacement that begins while the failed disk's SuperNode still answers rebuilds it, too", async () => {
  await using network = await TestNetwork.create(1);
  const [node1] = network.machines;
  const { readies, objects } = await startedCluster(network, [
    `${network.mount}/data{1...3}`,
    "--supernodes",
    "1",
    "--bucket",
    BUCKET,
  ]);
  const { name } = failDisk(node1, readies[0], "data1");
  expect(await node1.ok(["replace", name])).toEndWith("every file has 3 copies\n");
  await objects.compare(node1);
});

test.if(WITH_MACHINES)("with 4+2, a new disk gets its shards, and a recovery says that large files are lost", async () => {
  await using network = await TestNetwork.create(3);
  const [node1, node2, node3] = network.machines;
  const args = [...network.list(3, 2), "--bucket", BUCKET, "--storage", "4+2", "--drop-copies-after", "0s"];
  const { readies, objects } = await startedCluster(network, args);
  await node1.ok(["put", "-", "/small"], { stdin: "in the head" });
  await node1.ok(["storage", "--until-done"]);
  const { name } = failDisk(node1, readies[0], "data2");
  expect(await node2.rows(["replace", name])).toMatchObject([{ state: "replaced", chunksShortOfShards: 0 }]);

  // With one machine down, every read needs the shards of the new disk.
  await node3.crash();
  await objects.compare(node1);
  await node2.crash();
  expect(await refused(node1, ["recover"])).toContain("Erasure-coded files are lost");
  expect(await node1.ok(["recover", "--accept-loss"])).toContain("`qdfs doctor` names the large files that are lost");
  expect(await node1.ok(["cat", "/small"])).toBe("in the head");
  expect((await node1.run(["doctor"])).stdout.toString()).toContain("object-5");
});
