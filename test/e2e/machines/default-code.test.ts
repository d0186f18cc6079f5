/** What owners do with the erasure code that a store on four or six disks gets without a flag. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { bytesOf, until } from "../../support/harness.ts";
import { BUCKET, presign, StoredObjects, statusOf } from "../machine-objects.ts";
import { TestNetwork, WITH_MACHINES } from "../machines.ts";
import { SeveralDisks } from "./several-disks.ts";

useFewPartitions();

const numbers = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

for (const [disks, code] of [
  [4, "2+2"],
  [6, "4+2"],
] as const) {
  // A store is as good as new after each replacement, so it serves for all pairs.
  describe.if(WITH_MACHINES)(`${disks} disks`, () => {
    let network: TestNetwork;
    let store: SeveralDisks;
    beforeAll(async () => {
      network = await TestNetwork.create(1);
      store = await SeveralDisks.mount(network, disks);
      await store.create();
    });
    afterAll(() => network?.[Symbol.asyncDispose]());

    const pairs = numbers(disks).flatMap((second) => numbers(second - 1).map((first) => [first, second]));
    test.each(pairs)("keep all objects without the disks %d and %d", async (first, second) => {
      const { machine, objects } = store;
      expect(await machine.rows(["storage"])).toMatchObject([{ code, directShards: true }]);
      await machine.ok(["repair"]);
      await machine.ok(["storage", "set", code, "--drop-copies-after", "0s", "--until-done"]);
      const names = [await store.nodeOn(first), await store.nodeOn(second)];
      await store.takeAway(first, second);
      for (const disk of [first, second]) await store.insertNew(disk);
      await machine.ok(["replace", ...names]);
      await store.untilWhole(disks === 4 ? 3 : 5);
      for (const sizeBytes of [900, 70_000, 300_000]) expect(await objects.putIfRoom(machine, 1, sizeBytes)).toBe(true);
      await store.expectReadable();
      await machine.ok(["storage", "set", code, "--until-done"]);
      expect(await machine.ok(["storage"])).toContain("2 disks may fail without loss of data");
    });
  });

  test.if(WITH_MACHINES)(`one of ${disks} disks can be drained after the command that the refusal prints`, async () => {
    await using network = await TestNetwork.create(1);
    const store = await SeveralDisks.mount(network, disks);
    const { machine } = store;
    await store.create();
    const name = await store.nodeOn(disks);
    const { exit, stderr } = await machine.run(["drain", name]);
    const [, words = ""] = /first run: qdfs (.*)/.exec(stderr) ?? [];
    expect([exit === 0, words]).toEqual([false, `storage set ${disks === 4 ? `auto --without ${name}` : "3+2"}`]);
    await machine.ok(words.split(" "));
    await machine.ok(["drain", name]);
    await machine.ok(["remove", name]);
    await store.takeAway(disks);
    await store.expectReadable();
  });
}

test.if(WITH_MACHINES)(
  "four machines choose a code when the last one starts, and one can retire as the refusal says",
  async () => {
    await using network = await TestNetwork.create(4);
    const [node1, , , node4] = network.machines;
    const args = [...network.list(4), "--bucket", BUCKET];
    const runs = network.machines.slice(0, 3).map((machine) => machine.start(args));
    await runs[0].says("waiting for node4");
    await Promise.all([...runs, node4.start(args)].map(({ ready }) => ready));
    expect(await node1.rows(["storage"])).toMatchObject([{ code: "2+2", directShards: true }]);
    const objects = new StoredObjects();
    await objects.putSome(node4);
    const { stderr } = await node1.run(["retire", node4.name]);
    expect(stderr).toContain("without node4, only 3 DataNodes would be left");
    await node1.ok(/keep fewer copies: qdfs (.*)/.exec(stderr)?.[1].split(" ") ?? []);
    await node1.ok(["retire", node4.name]);
    await node4.crash();
    await objects.compare(node1);
  },
);

test.if(WITH_MACHINES)("a store that grows keeps its code, and says which command gives more space", async () => {
  await using network = await TestNetwork.create(1);
  const store = await SeveralDisks.mount(network, 6);
  const all = store.list;
  store.list = [`${network.mount}/data{1...4}`];
  await store.create();
  store.list = all;
  await (await store.boot()).says("run: qdfs storage set 4+2");
  expect(await store.machine.rows(["storage"])).toMatchObject([{ code: "2+2" }]);
  expect(await store.machine.rows(["storage", "set", "auto"])).toMatchObject([
    { to: { code: "4+2", directShards: true }, quorum: { from: { n: 4 }, to: { n: 5 } } },
  ]);
  await store.untilWhole(5);
});

test.if(WITH_MACHINES)("snapshots of one disk after another keep earlier files, and the doctor names broken ones", async () => {
  await using network = await TestNetwork.create(1);
  const store = await SeveralDisks.mount(network, 4);
  const { machine } = store;
  await store.create();
  const later: string[] = [];
  for (const disk of numbers(4)) {
    store.signal(`data${disk}/`, "SIGSTOP"); // This makes the copy a snapshot.
    await store.copy(disk, 10 + disk);
    store.signal(`data${disk}/`, "SIGCONT");
    for (const _ of numbers(disk < 4 ? 8 : 0)) {
      const body = bytesOf(2_000_000, later.push(`later-${later.length}.bin`));
      expect(await statusOf(presign(machine, later.at(-1), "PUT"), { method: "PUT", body })).toBe(200);
    }
  }
  await machine.crash();
  await store.takeAway(...numbers(4));
  for (const disk of numbers(4)) await store.bringBack(10 + disk, disk);
  await store.boot("--restored");
  await until(async () => (await statusOf(`${machine.s3}/minio/health/cluster/read`)) === 200, "files can be read");
  const report = (await machine.run(["doctor", "--limit", "100"])).stdout.toString();
  await store.expectReadable();
  const broken = [];
  for (const [index, name] of later.entries()) {
    const { exit, stdout, stderr } = await machine.run(["cat", `/${BUCKET}/${name}`]);
    if (exit === 0) expect(stdout.equals(bytesOf(2_000_000, index + 1))).toBe(true);
    else if (!stderr.includes("does not exist")) broken.push(name);
  }
  // Only the last snapshot has shards of the last files, and it has most of their names.
  expect(broken).not.toBeEmpty();
  expect(broken.filter((name) => !report.includes(name))).toEqual([]);
});

test.if(WITH_MACHINES)("a store that is still making its copies does not say that it survives a failure", async () => {
  await using network = await TestNetwork.create(1);
  const store = await SeveralDisks.mount(network, 3);
  const all = store.list;
  store.list = [`${network.mount}/data1`];
  await store.create();
  await store.objects.putIfRoom(store.machine, 20, 5_000_000);
  store.list = all;
  await (await store.boot("--rebalance-rate", "1MiB")).says("without loss of data");
  expect(await store.machine.ok(["storage"])).toMatch(/2 disks only once all disks are up.*no disk may fail without loss/s);
});
