/** The layouts of a store on several disks, and their recovery. tolerance.test.ts checks how many disks may fail. */
import { expect, test } from "bun:test";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { TestNetwork, WITH_MACHINES } from "../machines.ts";
import { SeveralDisks } from "./several-disks.ts";

useFewPartitions();

/** The first disks have the SuperNodes, so their loss is the worst case. */
const firstDisks = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

test.if(WITH_MACHINES)("three disks keep all but the latest writes after the loss of two, as their start says", async () => {
  await using network = await TestNetwork.create(1);
  const store = await SeveralDisks.mount(network, 3);
  expect((await store.boot()).log()).toContain("all but the latest writes survive the loss of 2 disks");
  await store.objects.putSome(store.machine);
  await store.machine.ok(["repair"]);
  await store.takeAway(...firstDisks(2));
  await store.machine.ok(["recover", "--accept-loss"]);
  await store.expectReadable();
});

test.if(WITH_MACHINES)("an EC:3 store gets its six copies back by the command that its recovery prints", async () => {
  await using network = await TestNetwork.create(1);
  const store = await SeveralDisks.mount(network, 6);
  const { machine } = store;
  store.env = { MINIO_STORAGE_CLASS_STANDARD: "EC:3" };
  await store.create();
  await machine.ok(["storage", "set", "3+3", "--drop-copies-after", "0s", "--until-done"]);
  await store.takeAway(4, 5, 6);
  const { exit, stdout, stderr } = await machine.run(["recover", "--accept-loss"]);
  expect(exit, stderr).toBe(0);
  expect(stdout.toString()).toContain("now keeps 3 copies of each file");
  expect(stderr).not.toMatch(/empty place|in shards|in progress/);
  const [, raise = ""] = /does not return to 6 copies by itself.* run: qdfs (.*)/.exec(stderr) ?? [];
  expect(raise).toBe("storage set auto");
  await store.expectReadable();

  for (const disk of [4, 5, 6]) await store.insertNew(disk);
  await store.boot();
  const doctor = async (): Promise<string> => (await machine.run(["doctor"])).stdout.toString();
  await store.untilWhole(5);
  expect(await doctor()).toContain(`> qdfs ${raise}\n`);
  await machine.ok(raise.split(" "));
  expect(await doctor()).not.toContain("too few copies");
  await store.untilWhole(5);
  expect(await machine.ok(["storage"])).toContain("3 disks may fail without loss of data");
  await store.expectReadable();
});

test.if(WITH_MACHINES)("a store with copies keeps them, and the command that it prints on another port sets a code", async () => {
  await using network = await TestNetwork.create(1);
  const store = await SeveralDisks.mount(network, 4);
  const log = (await store.boot("--port", "7300", "--storage", "copies")).log();
  const [, directory, words] = /run: QDFS_SERVER_DIR=(\S+) qdfs (storage set [\w+ -]+)/.exec(log) ?? [];
  store.machine.variables.QDFS_SERVER_DIR = directory;
  await store.boot("--port", "7300");
  expect(await store.machine.rows(["storage"])).toMatchObject([{ code: "copies" }]);
  await store.machine.ok(words.split(" "));
  expect(await store.machine.rows(["storage"])).toMatchObject([{ code: "2+2", directShards: true }]);
});

test.if(WITH_MACHINES)("a first start that is killed again and again gets the default code before it serves", async () => {
  await using network = await TestNetwork.create(1);
  const store = await SeveralDisks.mount(network, 4);
  // The pauses end the starts at different steps of the founding.
  for (const pauseMs of [500, 1_000, 1_500, 2_000]) {
    store.machine.start(store.list).ready.catch(() => {});
    await Bun.sleep(pauseMs);
    await store.machine.crash();
  }
  await store.boot();
  expect(await store.machine.rows(["storage"])).toMatchObject([{ code: "2+2", directShards: true }]);
});

test.if(WITH_MACHINES)("three disks are replaced at once, although two of five SuperNodes have no majority", async () => {
  await using network = await TestNetwork.create(1);
  const store = await SeveralDisks.mount(network, 5);
  await store.create("--quorum", "majority,n=5", "--storage", "copies");
  await store.machine.ok(["repair"]);
  const names = await Promise.all(firstDisks(3).map((disk) => store.nodeOn(disk)));
  await store.takeAway(...firstDisks(3));
  for (const disk of firstDisks(3)) await store.insertNew(disk);
  await store.machine.ok(["replace", ...names, "--accept-loss"]);
  await store.untilWhole(5);
  await store.expectReadable();
});

test.if(WITH_MACHINES)("a store that has grown from one disk to four starts without the first", async () => {
  await using network = await TestNetwork.create(1);
  const store = await SeveralDisks.mount(network, 4);
  const all = store.list;
  store.list = [`${network.mount}/data1`];
  await store.create();
  await store.machine.stop();
  store.list = all;
  await (await store.boot()).says("now makes 3 copies");
  await store.untilWhole(3);
  await store.takeAway(1);
  await store.create();
  await store.expectReadable();
});
