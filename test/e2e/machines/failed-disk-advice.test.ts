/** Runs what the doctor prints when a disk of one machine has failed or is outdated. No step may bring back a revoked token. */
import { expect, test } from "bun:test";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { until } from "../../support/harness.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { BUCKET, statusOf } from "../machine-objects.ts";
import { refused } from "../machine-runbooks.ts";
import { ROOT_ENV, ROOT_KEY, TestNetwork, WITH_MACHINES } from "../machines.ts";
import { SeveralDisks } from "./several-disks.ts";

useFewPartitions();

const COPY = 9;

function withDisks(count: number, name: string, run: (store: SeveralDisks, mount: string) => Promise<void>): void {
  test.if(WITH_MACHINES)(name, async () => {
    await using network = await TestNetwork.create(1);
    const store = await SeveralDisks.mount(network, count);
    await store.create();
    await run(store, network.mount);
  });
}

/** Waits until the doctor says `words` and suggests a command that begins with `start`. `follow` runs that line in a shell. */
async function advice({ machine }: SeveralDisks, words: string, start: string) {
  let report = "";
  const find = async (): Promise<string | undefined> => {
    report = (await machine.run(["doctor"])).stdout.toString();
    return report.includes(words) ? report.match(/(?<=> )qdfs .*/g)?.find((line) => line.startsWith(start)) : undefined;
  };
  const line = await until(find, "", 90_000).catch(() => {
    throw new Error(`the doctor does not advise ${start}: ${report}`);
  });
  const follow = async (): Promise<void> => {
    const { exit, stderr } = await machine.exec(["sh", "-c", line.replace("qdfs", machine.binary)]);
    expect(exit, stderr).toBe(0);
  };
  return { report, follow };
}

/** Starts the machine with a copy of the first disk that lacks some objects, and the revocation of anna's token. */
async function bootWithOldCopy(store: SeveralDisks, putBack: () => Promise<unknown>): Promise<void> {
  const { machine } = store;
  await machine.ok(["token", "create", "--name", "anna", "--role", "reader"]);
  await machine.stop();
  await store.copy(1, COPY);
  await store.boot();
  await machine.ok(["token", "revoke", "anna", "--wait", "1m"]);
  await store.objects.putSome(machine);
  await machine.stop();
  await putBack();
  await store.boot();
}

const CURES: Record<string, (store: SeveralDisks, replace: () => Promise<void>, mount: string) => Promise<unknown>> = {
  async "emptying and replacing it"({ machine }, replace, mount) {
    await machine.shell(`cd ${mount}; mkdir kept; mv data1/* kept`);
    await replace();
  },
  async "the newer disk"(store) {
    await store.takeAway(1);
    await store.bringBack(1);
    await store.boot();
  },
  "a restore": (store) => store.boot("--restored"),
};

for (const count of [2, 3])
  for (const [name, cure] of Object.entries(CURES))
    withDisks(count, `an old copy of the first of ${count} disks is cured by ${name}`, async (store, mount) => {
      await bootWithOldCopy(store, () => store.takeAway(1).then(() => store.bringBack(COPY, 1)));
      const { report, follow } = await advice(store, "data1 on 127.0.0.1 is not used: it is an older copy", "qdfs replace");
      expect(report).not.toContain("--restored");
      await cure(store, follow, mount);
      await store.untilWhole(count);
      expect(await store.machine.ok(["token", "ls"])).not.toContain("anna");
      await store.expectReadable();
    });

withDisks(2, "if only a SuperNode is an old copy, the advice keeps the DataNode of its disk", async (store, mount) => {
  await bootWithOldCopy(store, () => store.machine.shell(`cd ${mount}; rm -r data1/super; cp -a shelf/${COPY}/super data1`));
  const { report, follow } = await advice(store, "its SuperNode is an older copy", "qdfs recover --only-supernodes");
  expect(report).not.toContain("--restored");
  await follow();
  await store.untilWhole(2);
  expect(await store.machine.ok(["token", "ls"])).not.toContain("anna");
});

withDisks(3, "the doctor names a failed directory while a further SuperNode leads", async (store) => {
  await store.takeAway(1);
  const { follow } = await advice(store, "data1 on 127.0.0.1 is not used", "qdfs replace");
  await store.insertNew(1);
  await follow();
  await store.untilWhole(3);
  await store.expectReadable();
});

for (const lost of [1, 2])
  withDisks(2, `without disk ${lost} of two and without a spare, the advice lets the other take writes`, async (store) => {
    const { machine } = store;
    await store.takeAway(lost);
    const named = `data${lost} on 127.0.0.1 is not used`;
    const { follow } = await advice(store, named, "qdfs recover --accept-loss");
    if (lost === 2) {
      await advice(store, ": down, no heartbeat", "qdfs recover");
      expect(await refused(machine, ["remove", "--dead", await store.nodeOn(lost)])).toContain("qdfs recover --dry-run");
      await machine.ok(["quorum", "set", "n=1", "--no-wait"]);
    }
    await follow();
    await store.objects.putSome(machine);
    await store.expectReadable();
    expect((await machine.run(["doctor"])).stdout.toString()).toContain(named);
    await store.insertNew(lost);
    await until(async () => (await machine.run(["status", "--json"])).stdout.includes('"n":2'), "N is raised again");
    await store.untilWhole(2);
  });

for (const [what, key] of Object.entries({
  password: { ...ROOT_KEY, secretKey: "another-password" },
  user: { ...ROOT_KEY, accessKey: "another-user" },
}))
  withDisks(2, `a changed root ${what} replaces the previous one while a disk is missing`, async (store) => {
    const { machine } = store;
    const path = `/${BUCKET}/object-5`;
    const statement = { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: `arn:aws:s3:::${BUCKET}/object-5` };
    const policy = JSON.stringify({ Version: "2012-10-17", Statement: [statement] });
    expect((await store.s3.send("PUT", `/${BUCKET}?policy`, { body: policy })).status).toBe(204);
    const created = await machine.ok(["key", "create", "--name", "anna", "--role", "reader", "--json"]);
    const { accessKey, secretKey } = JSON.parse(created.split("\n")[0]);
    const others = [key, { accessKey, secretKey }].map((one) => new S3Caller({ endpoint: machine.s3, ...one }));
    const urls = [...[store.s3, ...others].map((caller) => caller.presign("GET", path)), machine.s3 + path];
    const signIn = (one: typeof key): Promise<number> =>
      statusOf(`${machine.console}/api/sign-in`, {
        method: "POST",
        headers: { origin: machine.console },
        body: new URLSearchParams(one),
      });
    const expectOnlyPreviousRefused = async (): Promise<void> => {
      expect(await Promise.all(urls.map((url) => statusOf(url)))).toEqual([403, 200, 200, 200]);
      expect([await signIn(ROOT_KEY), await signIn(key)]).toEqual([401, 200]);
    };
    await machine.stop();
    await store.takeAway(1);
    const variables = { MINIO_ROOT_USER: key.accessKey, MINIO_ROOT_PASSWORD: key.secretKey };
    const run = machine.start(store.list, variables);
    await run.ready;
    await run.says("the new root key works, but cannot be stored yet");
    await expectOnlyPreviousRefused();

    await store.bringBack(1);
    await run.says("the new root key is now stored");
    await machine.stop();
    await machine.start(store.list, {}).ready;
    await expectOnlyPreviousRefused();
  });

withDisks(2, "a newly declared bucket waits for the missing disk, while the other buckets are served", async (store) => {
  const { machine } = store;
  await machine.stop();
  await store.takeAway(2);
  const run = machine.start([...store.list, "--bucket", "awaited"], ROOT_ENV);
  await run.ready;
  await run.says("the declared bucket awaited cannot be set up yet");
  await store.expectReadable();

  await store.bringBack(2);
  await run.says("the declared bucket awaited is now ready");
  expect(await statusOf(store.s3.presign("GET", "/awaited"))).toBe(200);
});
