/** Disks and addresses that are missing, late or swapped, with real mounts. The machines have no fstab entries for them. */
import { expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { until } from "../../support/harness.ts";
import { BUCKET, StoredObjects, untilSettled } from "../machine-objects.ts";
import { SUBNETS, type TestMachine, TestNetwork, WITH_MACHINES } from "../machines.ts";

useFewPartitions();

/** The disks are mounted below `shelf`, so that they keep their files while they are not at their mount points. */
async function disksOf(network: TestNetwork, machine: TestMachine, ...names: string[]) {
  const each = (script: string, chosen: string[]) =>
    machine.shell(`cd ${network.mount}; for d in ${(chosen.length > 0 ? chosen : names).join(" ")}; do ${script}; done`);
  const mount = (...chosen: string[]) => each("mount --bind shelf/$d $d", chosen);
  await each("mkdir -p $d shelf/$d; mount -t tmpfs disk shelf/$d", []);
  await mount();
  return {
    mount,
    unmount: (...chosen: string[]) => each("umount --lazy $d", chosen),
    strayFiles: () => names.flatMap((name) => readdirSync(join(machine.disks, name))),
  };
}

async function untilReported(machine: TestMachine, kind: string) {
  const findings = async () =>
    JSON.parse((await machine.run(["doctor", "--json", "--limit", "0"])).stdout.toString() || "{}").findings;
  return await until(async () => (await findings())?.find((finding) => finding.kind === kind), kind);
}

for (const volumes of ["data1", "data{1...2}"])
  test.if(WITH_MACHINES)(
    `a server on ${volumes} writes nothing into mount points, and waits for its disks and address`,
    async () => {
      await using network = await TestNetwork.create(1);
      const [machine] = network.machines;
      const disks = await disksOf(network, machine, "data1", "data2");
      const args = [join(network.mount, volumes), "--bucket", BUCKET, "--address", `${machine.address}:9000`];
      const first = machine.start(args);
      await first.ready;
      const objects = new StoredObjects();
      await objects.putSome(machine);

      await disks.unmount();
      await first.says(volumes === "data1" ? "is its disk mounted?" : "no disk is mounted at");
      const namesDisk = async () => (await machine.run(["doctor"])).stderr.includes(`${network.mount}/data1 on 127.0.0.1`);
      await until(namesDisk, "the doctor names the disk");
      await disks.mount();
      await until(async () => (await machine.run(["doctor"])).exit === 0, "the cluster is healthy");
      await objects.putSome(machine);

      await machine.crash();
      await disks.unmount();
      const waiting = machine.start(args);
      await until(namesDisk, "the doctor names the awaited disk");
      await machine.stop();
      expect(await waiting.exited).toBe(0);
      const second = machine.start(args);
      await second.says(`no disk is mounted at ${network.mount}/data1`);
      await disks.mount();
      await second.ready;

      await machine.stop();
      await machine.moveTo(SUBNETS[1]);
      const third = machine.start(args);
      await third.says("is an address of this machine");
      await machine.moveTo(SUBNETS[0]);
      await third.ready;
      await objects.compare(machine);
      expect(disks.strayFiles()).toEqual([]);
    },
  );

test.if(WITH_MACHINES)(
  "a server with one directory reports why its DataNode fails, and stops although a child hangs",
  async () => {
    await using network = await TestNetwork.create(1);
    const [machine] = network.machines;
    const directory = join(network.mount, "data");
    const run = machine.start([directory]);
    const [superNode] = (await run.ready).processes as { pid: number }[];
    await machine.shell(`mount -t tmpfs empty ${directory}/dn1`);
    expect((await untilReported(machine, "disk-failed")).disk).toMatchObject({ directory, nodes: ["dn-1"] });
    process.kill(superNode.pid, "SIGSTOP");
    await machine.stop();
    expect([await run.exited, machine.servers()]).toEqual([0, []]);
    await until(() => machine.pids().length === 0, "the disk helper has ended");
  },
);

test.if(WITH_MACHINES)(
  "another machine's doctor names an unmounted or foreign disk, which returns without a restart",
  async () => {
    await using network = await TestNetwork.create(3);
    const [node1, node2, node3] = network.machines;
    const disks = await disksOf(network, node2, "data1");
    const directory = join(network.mount, "data1");
    const args = [`http://${SUBNETS[0]}.{1...3}${directory}`, "--cluster-secret-file", network.secretFile, "--bucket", BUCKET];
    await network.startAll(args);
    const objects = new StoredObjects();
    await objects.putSome(node1);

    await node2.crash();
    await disks.unmount();
    await node2.moveTo(SUBNETS[1]);
    const run = node2.start(args);
    await run.says("waiting for a listed address");
    await node2.moveTo(SUBNETS[0]);
    await run.ready;
    await objects.putSome(node2);
    const { disk, what } = await untilReported(node1, "disk-unmounted");
    expect(disk).toMatchObject({ machine: node2.address, directory, nodes: [expect.stringMatching(/^dn-/)] });
    expect(await node1.ok(["status"])).toContain(what);
    expect((await node2.run(["doctor"])).stderr).toContain(disk.error);

    await node2.shell(`mount --bind ${node3.disks}/data1 ${directory}`);
    expect((await untilReported(node1, "disk-foreign")).disk.error).toContain(`belongs to the machine ${node3.address}`);
    await disks.unmount();
    await disks.mount();
    await untilSettled(node1, 3);
    await objects.compare(node2);
    expect(disks.strayFiles()).toEqual([]);
  },
);

test.if(WITH_MACHINES)(
  "a SuperNode ends when its disk is unmounted, and then creates no cluster in the mount point",
  async () => {
    await using network = await TestNetwork.create(1);
    const [machine] = network.machines;
    const disks = await disksOf(network, machine, "data1");
    const log = join(machine.disks, "log");
    const start = () => machine.exec(["sh", "-c", `"$0" supernode --data ${network.mount}/data1 2> ${log}`, machine.binary]);
    const clusterId = () => until(async () => (await machine.status().catch(() => undefined))?.clusterId, "it serves");
    const first = start();
    const before = await clusterId();
    await disks.unmount();
    expect([(await first).exit, readFileSync(log, "utf8")]).toEqual([7, expect.stringContaining("was unmounted")]);
    const second = start();
    await until(() => readFileSync(log, "utf8").includes("waiting for the disk"), "it waits");
    await disks.mount();
    expect(await clusterId()).toBe(before);
    await machine.crash();
    await second;
    expect(disks.strayFiles()).toEqual([]);
  },
);
