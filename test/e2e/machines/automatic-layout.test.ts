/** Five SuperNodes on several machines, and `qdfs storage set auto` in a store that has three copies. */
import { expect, test } from "bun:test";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { until } from "../../support/harness.ts";
import { BUCKET, StoredObjects } from "../machine-objects.ts";
import { type TestMachine, TestNetwork, WITH_MACHINES } from "../machines.ts";
import { SeveralDisks } from "./several-disks.ts";

useFewPartitions();

async function votersOf(machine: TestMachine): Promise<string[]> {
  const { supernodes } = await machine.status();
  return supernodes.flatMap(({ grpc, votes, state }) => (votes && state === "up" ? [grpc] : [])).sort();
}

async function startThreeMachines(network: TestNetwork) {
  const mount = (machine: TestMachine) =>
    machine.shell(`cd ${network.mount}; for disk in data1 data2; do mkdir -p $disk; mount -t tmpfs disk $disk; done`);
  await Promise.all(network.machines.map(mount));
  const args = [...network.list(3, 2), "--bucket", BUCKET];
  await network.startAll(args);
  const objects = new StoredObjects();
  await objects.putSome(network.machines[0]);
  return { args, objects, mount };
}

const FIVE = ["node1:7000", "node1:7001", "node2:7000", "node2:7001", "node3:7000"];

test.if(WITH_MACHINES)(
  "three machines with two disks each run five SuperNodes, and one with two of them is replaced",
  async () => {
    await using network = await TestNetwork.create(3);
    const [, node2, node3] = network.machines;
    const { args, objects, mount } = await startThreeMachines(network);
    expect(await votersOf(node3)).toEqual(FIVE);
    expect(await node3.status()).toMatchObject({ quorum: { n: 5, w: 3, r: 3 } });
    await node2.crash();
    await objects.putSome(node3);
    await mount(node2);
    await node2.start(args).ready;
    await node3.ok(["replace", "node2"]);
    await until(async () => (await votersOf(node3)).join() === FIVE.join(), "five SuperNodes vote again");
    await objects.compare(node2);
  },
);

test.if(WITH_MACHINES)("a machine with two of five SuperNodes recovers alone", async () => {
  await using network = await TestNetwork.create(3);
  const [node1, node2, node3] = network.machines;
  await startThreeMachines(network);
  await Promise.all([node2.crash(), node3.crash()]);
  const { exit, stderr } = await node1.run(["recover", "--accept-loss"]);
  expect(exit, stderr).toBe(0);
  expect(stderr).toContain("When the new disks have joined, run: qdfs storage set auto");
  await new StoredObjects().putSome(node1);
});

test.if(WITH_MACHINES)("a store that has grown to six disks survives two after the command that the doctor names", async () => {
  await using network = await TestNetwork.create(1);
  const store = await SeveralDisks.mount(network, 6);
  const { machine } = store;
  const all = store.list;
  store.list = [`${network.mount}/data{1...3}`];
  await store.create();
  store.list = all;
  await store.boot();
  await store.untilWhole(3);
  const doctor = async (): Promise<string> => (await machine.run(["doctor"])).stdout.toString();
  expect(await doctor()).toContain("> qdfs storage set auto\n");
  const [plan] = await machine.rows(["storage", "set", "auto", "--dry-run"]);
  expect(plan).toMatchObject({ to: { code: "4+2" }, quorum: { to: { n: 5 } }, superNodes: { from: 3, to: 5 } });
  expect(await machine.status()).toMatchObject({ quorum: { n: 3 } });

  await machine.ok(["storage", "set", "auto", "--drop-copies-after", "0s", "--until-done"]);
  await store.untilWhole(5);
  expect(await doctor()).not.toContain("storage set auto");
  await store.takeAway(1, 2);
  await store.objects.putSome(machine);
  await store.expectReadable();
});
