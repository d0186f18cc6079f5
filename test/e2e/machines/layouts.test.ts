/** A store on several disks tolerates as many failed disks as its first start has printed. */
import { expect, test } from "bun:test";
import { TestNetwork, WITH_MACHINES } from "../machines.ts";
import { SeveralDisks } from "./several-disks.ts";

const PROMISE = /(\d) disks? may fail without loss of data, and (\d) disks? without an outage/;

/** The first disks have the SuperNodes, so their loss is the worst case. */
const firstDisks = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

for (const { disks, code, env = {}, printed } of [
  { disks: 3, code: "copies", printed: [2, 1] },
  { disks: 4, code: "2+2", printed: [2, 1] },
  { disks: 6, code: "4+2", printed: [2, 1] },
  { disks: 8, code: "4+4", env: { MINIO_STORAGE_CLASS_STANDARD: "EC:4" }, printed: [4, 2] },
])
  test.if(WITH_MACHINES)(`${disks} disks with ${code} tolerate the failures that the start has printed`, async () => {
    await using network = await TestNetwork.create(1);
    const store = await SeveralDisks.mount(network, disks);
    const { machine, objects } = store;
    store.env = env;
    const [line, ...counts] = PROMISE.exec((await store.boot()).log()) ?? [];
    const [withoutLoss, withoutOutage] = counts.map(Number);
    expect([withoutLoss, withoutOutage]).toEqual(printed);
    const shown = await machine.ok(["storage"]);
    expect(shown).toStartWith(`${code}: `);
    expect(shown).toContain(line);
    await objects.putSome(machine);
    // Large objects must depend on their shards alone.
    if (code !== "copies") await machine.ok(["storage", "set", code, "--drop-copies-after", "0s", "--until-done"]);

    await store.takeAway(...firstDisks(withoutOutage));
    await store.expectReadable();
    await store.boot();
    await objects.putSome(machine);
    await store.expectReadable();

    await store.takeAway(...firstDisks(withoutLoss).slice(withoutOutage));
    await machine.ok(["recover", "--accept-loss"]);
    await store.expectReadable();
  });

test.if(WITH_MACHINES)("an EC:3 store gets its fourth copies back by the command that its recovery prints", async () => {
  await using network = await TestNetwork.create(1);
  const store = await SeveralDisks.mount(network, 6);
  const { machine } = store;
  store.env = { MINIO_STORAGE_CLASS_STANDARD: "EC:3" };
  await store.create();
  await machine.ok(["storage", "set", "3+3", "--drop-copies-after", "0s", "--until-done"]);
  await store.takeAway(4, 5, 6);
  const { exit, stdout, stderr } = await machine.run(["recover", "--accept-loss"]);
  expect(exit, stderr).toBe(0);
  expect(stdout.toString()).toContain("with 3 copies of each file");
  expect(stderr).not.toMatch(/empty place|in shards|in progress/);
  const [, raise = ""] = /does not return to 4 copies by itself.* run: qdfs (.*)/.exec(stderr) ?? [];
  expect(raise).toBe("quorum set majority,n=4");
  await store.expectReadable();

  for (const disk of [4, 5, 6]) await store.insertNew(disk);
  await store.boot();
  const doctor = async (): Promise<string> => (await machine.run(["doctor"])).stdout.toString();
  await store.untilWhole(3);
  expect(await doctor()).toContain(`> qdfs ${raise}\n`);
  await machine.ok(raise.split(" "));
  expect(await doctor()).not.toContain("too few copies");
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
  await store.create("--quorum", "majority,n=5");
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
