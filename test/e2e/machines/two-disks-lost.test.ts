/** New stores lose as many disks as they allow under load, serve without them, and replace them without --accept-loss. */
import { expect, test } from "bun:test";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { until } from "../../support/harness.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { BUCKET, presign, StoredObjects, statusOf, untilSettled } from "../machine-objects.ts";
import { ROOT_KEY, type TestMachine, TestNetwork, WITH_MACHINES } from "../machines.ts";
import { SeveralDisks } from "./several-disks.ts";

useFewPartitions();

const USER = { accessKey: "anna", secretKey: "the-secret-of-anna" };
const WRITERS = 8;

async function addUser(machine: TestMachine): Promise<void> {
  await machine.ok(["user", "add", USER.accessKey, "--policy", "readwrite", "--secret-key-file", "-"], { stdin: USER.secretKey });
}

/** Uploads objects, and changes the bucket's settings, until each writer has failed once. */
async function startLoad(machine: TestMachine) {
  const acknowledged: string[] = [];
  const s3 = new S3Caller({ endpoint: machine.s3, ...ROOT_KEY });
  const upload = async (writer: number): Promise<void> => {
    for (let count = 0; ; count += 1) {
      const name = `load-${writer}-${count}`;
      if ((await statusOf(presign(machine, name, "PUT"), { method: "PUT", body: name })) !== 200) return;
      acknowledged.push(name);
    }
  };
  const changeSettings = async (): Promise<void> => {
    for (let count = 0; ; count += 1) {
      const body = `<Tagging><TagSet><Tag><Key>count</Key><Value>${count}</Value></Tag></TagSet></Tagging>`;
      const response = await s3.send("PUT", `/${BUCKET}?tagging`, { body, keepalive: false }).catch(() => undefined);
      if (!response?.ok) return;
    }
  };
  const ended = Promise.all([changeSettings(), ...Array.from({ length: WRITERS }, (_, writer) => upload(writer))]);
  await until(() => acknowledged.length >= 5 * WRITERS, "the load runs");
  return { acknowledged, ended };
}

/** Checks all but the objects of the load, which may be in doubt. Those must be listed. */
async function expectServed(machine: TestMachine, objects: StoredObjects, listed: readonly string[]): Promise<void> {
  await objects.compare(machine);
  const user = new S3Caller({ endpoint: machine.s3, ...USER });
  for (const path of ["/", `/${BUCKET}?tagging`, `/${BUCKET}/object-2`])
    expect([path, (await user.send("GET", path, { keepalive: false })).status]).toEqual([path, 200]);
  const session = await user.send("POST", "/", {
    service: "sts",
    body: "Action=AssumeRole&Version=2011-06-15",
    keepalive: false,
  });
  expect(await session.text()).toContain("<SessionToken>");
  for (const query of ["prefix=load-", "versions&prefix=load-"]) {
    const page = await (await user.send("GET", `/${BUCKET}?${query}`, { keepalive: false })).text();
    expect(
      listed.filter((name) => !page.includes(`<Key>${name}</Key>`)),
      page.slice(0, 500),
    ).toEqual([]);
  }
  const signIn = { method: "POST", headers: { origin: machine.console }, body: new URLSearchParams(USER) };
  expect(await statusOf(`${machine.console}/api/sign-in`, signIn)).toBe(200);
  expect(await machine.ok(["user", "ls"])).toContain(USER.accessKey);
  expect(await machine.ok(["ls", `/${BUCKET}`])).toContain("object-5");
}

async function expectAllRead(machine: TestMachine, names: readonly string[]): Promise<void> {
  for (const name of names) expect(await (await fetch(presign(machine, name), { keepalive: false })).text()).toBe(name);
}

const PAIRS_OF_FOUR = [1, 2, 3].flatMap((first) => [2, 3, 4].filter((second) => second > first).map((second) => [first, second]));

test
  .if(WITH_MACHINES)
  .each([...PAIRS_OF_FOUR.map((lost) => [4, lost.join(" and ")] as const), [5, "1 and 2"] as const, [6, "1 and 2"] as const])(
  "a store on %d disks survives the loss of disks %s",
  async (count, names) => {
    const lost = names.split(" and ").map(Number);
    await using network = await TestNetwork.create(1);
    const store = await SeveralDisks.mount(network, count);
    const { machine, objects } = store;
    await store.create();
    await addUser(machine);
    await store.untilWhole(count === 4 ? 3 : 5);
    const load = await startLoad(machine);
    await machine.crash();
    await load.ended;
    await store.takeAway(...lost);
    await store.boot();
    if (count > 4) await objects.putSome(machine);
    else expect(await statusOf(presign(machine, "object-2", "PUT"), { method: "PUT", body: Buffer.alloc(300_000) })).toBe(503);
    await expectServed(machine, objects, load.acknowledged);
    if (count > 4) await expectAllRead(machine, load.acknowledged);

    for (const disk of lost) await store.insertNew(disk);
    await machine.ok(["replace", ...lost.map((disk) => `${network.mount}/data${disk}`)]);
    await store.untilWhole(count === 4 ? 3 : 5);
    await objects.putSome(machine);
    await objects.compare(machine);
    await expectAllRead(machine, load.acknowledged);
  },
);

test.if(WITH_MACHINES)("four machines with one disk each survive the loss of two with SuperNodes", async () => {
  await using network = await TestNetwork.create(4);
  const args = [...network.list(4), "--bucket", BUCKET];
  await network.startAll(args);
  const [first, second, third] = network.machines;
  const objects = new StoredObjects();
  await objects.putSome(third);
  await addUser(third);
  await untilSettled(third, 4, 3, 4);
  const load = await startLoad(third);
  await Promise.all([first.crash(), second.crash()]);
  await load.ended;
  await expectServed(third, objects, load.acknowledged);

  await third.ok(["recover", "--only-supernodes"]);
  for (const machine of [first, second]) {
    machine.wipe();
    machine.start(args);
  }
  await third.ok(["replace", first.name, second.name]);
  expect((await untilSettled(third, 4, 3, 4)).quorum).toMatchObject({ n: 4, w: 3, r: 2 });
  await objects.putSome(first);
  await objects.compare(second);
  await expectAllRead(first, load.acknowledged);
});
