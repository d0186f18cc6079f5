/** The further SuperNodes of a single machine: how they come and go, and that stale ones never lead. */
import { expect, test } from "bun:test";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { builtBinary, until } from "../../support/harness.ts";
import { RELEASE_0_7_0, releaseOf } from "../../support/old-release.ts";
import { statusOf, untilSettled } from "../machine-objects.ts";
import { refused, untilSuggested } from "../machine-runbooks.ts";
import { TestNetwork, WITH_MACHINES } from "../machines.ts";
import { SeveralDisks } from "./several-disks.ts";

useFewPartitions();

const USUAL = ["data1/super", "data2/super.2", "data3/super.3"];

function withDisks(count: number, name: string, run: (store: SeveralDisks, network: TestNetwork) => Promise<void>): void {
  test.if(WITH_MACHINES)(name, async () => {
    await using network = await TestNetwork.create(1);
    await run(await SeveralDisks.mount(network, count), network);
  });
}

withDisks(2, "an existing store changes only on request, and can step back", async (store) => {
  const { machine } = store;
  machine.binary = releaseOf(RELEASE_0_7_0.commit);
  await store.create();
  machine.binary = builtBinary();
  await store.boot();
  await untilSuggested(machine, "qdfs server … --supernodes 3");
  await untilSuggested(machine, "qdfs quorum set read-optimized,n=2");
  expect(await store.superNodeDirectories()).toEqual(["data1/super"]);

  await machine.ok(["quorum", "set", "read-optimized,n=2"]);
  await store.boot("--supernodes", "3");
  await store.untilWhole(2);
  await store.takeAway(1);
  await store.boot();
  await store.expectReadable();

  await store.bringBack(1);
  await store.boot("--supernodes", "1");
  await store.untilWhole(1);
  await store.expectReadable();
});

withDisks(2, "a SuperNode that has joined just before a crash lets its disk serve alone", async (store, { mount }) => {
  const { machine } = store;
  await store.create("--supernodes", "1");
  await machine.stop();
  const { child } = machine.start([...store.list, "--supernodes", "3"]);
  await until(() => store.signal(USUAL[1], 0), "the second SuperNode starts");
  // Neither the machine's record nor the map of the second DataNode will have it.
  child.kill("SIGSTOP");
  expect(store.signal("data2/dn1", "SIGSTOP")).toBe(true);
  const identity = () => machine.shell(`cat ${mount}/${USUAL[1]}/identity.json || true`);
  await until(async () => /"clusterId": "\w/.test(await identity()), "it has joined");
  await machine.crash();
  await store.takeAway(1);
  await store.boot();
  await store.expectReadable();
});

withDisks(3, "a replaced sole SuperNode does not acknowledge a revocation", async (store) => {
  const { machine } = store;
  await store.create("--supernodes", "1");
  await machine.ok(["token", "create", "--name", "anna", "--role", "reader"]);
  await store.takeAway(1);
  await until(async () => (await statusOf(`${machine.s3}/minio/health/cluster`)) === 503, "the health check fails");
  await machine.ok(["recover", "--only-supernodes"]);
  await machine.crash();
  await store.takeAway(2, 3);
  await store.bringBack(1);
  machine.start(store.list);
  await until(async () => (await machine.run(["token", "ls"])).exit === 0, "the old SuperNode answers");
  expect(await refused(machine, ["token", "revoke", "anna"])).toContain("that may not last");
});

withDisks(
  3,
  "busy ports stop no start, and SuperNodes follow their disks, a restore and a new secret",
  async (store, network) => {
    const { machine } = store;
    const listener = "Bun.listen({ hostname: '127.0.0.1', port: 7001, socket: { data() {} } }); console.log()";
    const squatter = Bun.spawn([...machine.entering, process.execPath, "-e", listener]);
    await squatter.stdout.getReader().read();
    await machine.start([...store.list, "--console-address", "127.0.0.1:7002"]).ready;
    expect(await store.superNodeDirectories()).toEqual(["data1/super"]);
    await store.create();
    await store.untilWhole(3);

    await machine.crash();
    await store.takeAway(1, 2, 3);
    for (const disk of [1, 2, 3]) await store.bringBack(disk, (disk % 3) + 1);
    await store.boot();
    await store.untilWhole(3);
    expect((await machine.rows(["status"]))[0].supernodes.map(({ id }) => id)).toEqual(["sn-1", "sn-2", "sn-3"]);
    for (const flags of [["--restored"], ["--cluster-secret-file", network.secretFile]]) {
      await store.boot(...flags);
      await store.untilWhole(3);
      await store.expectReadable();
    }
  },
);

withDisks(3, "the SuperNodes follow another --port", async (store) => {
  await store.create();
  // The machine is not rebooted, because DataNodes with a new address would then wait for `qdfs admit` (P35).
  for (const port of ["8000", "7000"]) {
    await store.machine.stop();
    await store.machine.start([...store.list, "--port", port]).ready;
    await store.expectReadable();
  }
  await store.untilWhole(3);
});

withDisks(5, "SuperNodes have left a disk when its drain or removal ends", async (store) => {
  const { machine } = store;
  await store.create("--quorum", "read-optimized,n=2", "--storage", "copies");
  expect(await store.superNodeDirectories()).toEqual(USUAL);
  const retire = async (disk: number, expected: string[]): Promise<void> => {
    await machine.ok(["drain", await store.nodeOn(disk)]);
    expect(await store.superNodeDirectories()).toEqual(expected);
    await machine.ok(["remove", await store.nodeOn(disk)]);
    await store.takeAway(disk);
  };
  await retire(2, ["data1/super", "data3/super.3", "data4/super.2"]);
  await store.takeAway(3);
  const dead = await store.nodeOn(3);
  await untilSuggested(machine, `qdfs replace ${dead}`);
  await until(async () => (await machine.run(["remove", "--dead", dead, "--dry-run"])).exit === 0, `${dead} is down`);
  await machine.ok(["remove", "--dead", dead]);
  expect(await store.superNodeDirectories()).toEqual(["data1/super", "data4/super.2", "data5/super.3"]);
  await retire(1, ["data4/super", "data5/super.3"]);
  await store.untilWhole(2);
  await store.expectReadable();
});

withDisks(3, "two of three disks are replaced at once, but only if the loss is accepted", async (store) => {
  const { machine } = store;
  await store.create();
  await machine.ok(["repair"]);
  const names = [await store.nodeOn(1), await store.nodeOn(2)];
  await store.takeAway(1, 2);
  await store.insertNew(1);
  expect(await refused(machine, ["replace", names[0]])).toContain("data2 is not usable");
  await store.insertNew(2);
  expect(await refused(machine, ["replace", ...names])).toContain("--accept-loss");
  await machine.ok(["replace", ...names, "--accept-loss"]);
  // The first SuperNode goes to the new disk whose DataNode serves first.
  expect([USUAL, ["data1/super.2", "data2/super", USUAL[2]]]).toContainEqual(await store.superNodeDirectories());
  await store.untilWhole(3);
  await store.expectReadable();
});

for (const lost of [1, 2])
  withDisks(2, `after the loss of disk ${lost} of two, a recovery lets the other take writes`, async (store, network) => {
    const { machine } = store;
    await store.create();
    await store.takeAway(lost);
    await machine.ok(["recover", "--accept-loss"]);
    await store.objects.putSome(machine);
    for (const disk of [lost, 3]) await store.insertNew(disk);
    store.list = [`${network.mount}/data{1...3}`];
    await store.boot();
    expect((await untilSettled(machine, 3)).quorum).toMatchObject({ w: 2, r: 2 });
    await store.expectReadable();
  });

withDisks(3, "a single machine with a URL hands its further SuperNodes over to new machines", async (store, network) => {
  store.list = network.list(1, 3);
  await store.create();
  expect(await store.superNodeDirectories()).toEqual(USUAL);
  await store.machine.stop();
  for (const _ of [2, 3]) await network.addMachine();
  await network.startAll([store.list[0], `http://node{2...3}${network.mount}/data1`, ...store.list.slice(1)]);
  const addresses = async () => (await untilSettled(store.machine, 5)).supernodes.map(({ grpc }) => grpc).sort();
  await until(async () => (await addresses()).join() === "node1:7000,node2:7000,node3:7000", "each machine has a SuperNode");
  await store.expectReadable();
});
