/** Clusters of `qdfs server` grow when their list is edited, while a client writes. The machines run in namespaces. */
import { expect, test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { PutBucketPolicyCommand, S3Client } from "@aws-sdk/client-s3";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { writeMoveRecord } from "../../../src/host/minio/migration-record.ts";
import { MinioWriter } from "../../host/minio/writer.ts";
import { PARTITIONS_OF_PROCESSES, useFewPartitions } from "../../support/few-partitions.ts";
import { until } from "../../support/harness.ts";
import { SEED } from "../../support/seed.ts";
import { BUCKET, presign, StoredObjects, statusOf, untilSettled } from "../machine-objects.ts";
import { ROOT_KEY, type TestMachine, TestNetwork, WITH_MACHINES } from "../machines.ts";

useFewPartitions();

const WITH_BUCKET = ["--bucket", BUCKET];
const CAMERA = { accessKey: "camera-key", secretKey: "camera-secret" };
const ANNA = { accessKey: "anna", secretKey: "annas-secret" };

/** Gives the cluster a further key, a user, a bucket policy and a link. Returns a function that checks all of them. */
async function addAccess(machine: TestMachine): Promise<(through: TestMachine) => Promise<void>> {
  const withSecret = ({ secretKey }: typeof ANNA) => ({ env: { QDFS_S3_SECRET_KEY: secretKey } });
  await machine.ok(
    ["key", "create", "--role", "writer", "--name", "camera", "--access-key", CAMERA.accessKey],
    withSecret(CAMERA),
  );
  await machine.ok(["user", "add", ANNA.accessKey, "--policy", "readonly", "--secret-key-file", "-"], { stdin: ANNA.secretKey });
  const credentials = { accessKeyId: ROOT_KEY.accessKey, secretAccessKey: ROOT_KEY.secretKey };
  const s3 = new S3Client({ endpoint: machine.s3, region: "us-east-1", forcePathStyle: true, credentials });
  const Statement = [{ Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: `arn:aws:s3:::${BUCKET}/object-2` }];
  await s3.send(new PutBucketPolicyCommand({ Bucket: BUCKET, Policy: JSON.stringify({ Version: "2012-10-17", Statement }) }));
  s3.destroy();
  const link = presign(machine, "object-3", "GET", CAMERA);
  return async (through) => {
    const put = (key: typeof ANNA) => statusOf(presign(through, "by-key", "PUT", key), { method: "PUT", body: "x" });
    expect({
      link: through === machine ? await statusOf(link) : 200,
      key: await put(CAMERA),
      userReads: await statusOf(presign(through, "object-3", "GET", ANNA)),
      userWrites: await put(ANNA),
      allowedByPolicy: await statusOf(`${through.s3}/${BUCKET}/object-2`),
      notAllowed: await statusOf(`${through.s3}/${BUCKET}/object-3`),
    }).toEqual({ link: 200, key: 200, userReads: 200, userWrites: 403, allowedByPolicy: 200, notAllowed: 403 });
  };
}

test.if(WITH_MACHINES)("one machine grows to three, and three to four, while a client writes", async () => {
  await using network = await TestNetwork.create(4);
  const [node1, node2, node3, node4] = network.machines;
  await node1.start([join(network.mount, "data1"), ...WITH_BUCKET]).ready;
  const objects = new StoredObjects();
  await objects.putSome(node1);
  const checkAccess = await addAccess(node1);
  await checkAccess(node1);
  let writer = objects.keepWriting([node1]);

  // The machine is also rebooted, so nothing but its own record proves that the old servers have ended.
  await node1.crash();
  const first = node1.start(network.list(3));
  await first.ready;
  await checkAccess(node1);
  await node2.start(network.list(3)).ready;
  await first.says("Waiting for those of node3");
  await Bun.sleep(6_000); // time for a migration that must not begin
  // The only copy stays where it is until three can be made.
  expect((await node2.rows(["nodes"])).map(({ leads }) => leads)).toEqual([PARTITIONS_OF_PROCESSES, 0]);
  await node3.start(network.list(3)).ready;
  await untilSettled(node3, 3);
  expect(await writer.stop()).toBeGreaterThan(10);
  await checkAccess(node3);
  await node1.crash();
  await objects.compare(node2);

  // The lists differ while the machines restart in turn.
  writer = objects.keepWriting([node2, node3]);
  await network.startAll(network.list(4), [node1, node4]);
  await node2.stop();
  await node2.start(network.list(4)).ready;
  const { nodes } = await untilSettled(node4, 4);
  expect(await writer.stop()).toBeGreaterThan(10);
  expect(nodes.map(({ leads }) => leads > 0)).toEqual([true, true, true, true]);
  await node3.crash();
  await objects.compare(node4);
  await checkAccess(node4);
});

test.if(WITH_MACHINES)("a growth that is interrupted again and again goes on, and never exposes an open port", async () => {
  process.stderr.write(`the same pauses again: QDFS_SEED=${SEED}\n`);
  const random = seededRandom(SEED);
  await using network = await TestNetwork.create(3);
  const [node1, node2, node3] = network.machines;
  await node1.start([join(network.mount, "data1"), ...WITH_BUCKET]).ready;
  const objects = new StoredObjects();
  await objects.putSome(node1);
  const checkAccess = await addAccess(node1);
  const waiting = [node2, node3].map((machine) => machine.start(network.list(3)));
  await waiting[0].says("waiting for node1 to start");
  await node1.stop();

  const has = (file: string) => existsSync(join(node1.disks, "data1", file));
  const fingerprint = () => readFileSync(join(node1.disks, "data1/dn1/place"), "utf8");
  let before = "";
  const steps = [
    () => has("super/keys.json"),
    () => has("dn1/keys.json"),
    () => fingerprint() !== before,
    () => has("machine.json"),
  ];
  for (const step of steps) {
    before = fingerprint();
    const run = node1.start(network.list(3));
    const look = () => {
      const exposed = node1.exposedPorts();
      if (!has("machine.json")) expect(exposed.filter((port) => port !== 7100 && port !== 9000)).toEqual([]);
      return step();
    };
    await Promise.race([until(look, "the growth goes on"), run.ready]);
    await Bun.sleep(random.unit() ** 2 * 1_000);
    await node1.crash();
  }
  await Promise.all([node1.start(network.list(3)), ...waiting].map((run) => run.ready));
  await untilSettled(node2, 3);
  for (const port of [7000, 7101]) expect((await node2.run(["ls", "--supernode", `node1:${port}`])).exit).toBe(Exit.DENIED);
  await checkAccess(node1);
  await node1.crash();
  await objects.compare(node3);
});

test.if(WITH_MACHINES).each([
  [1, ["dn1"]],
  [3, ["dn1", "dn3"]],
])("a store with %d DataNodes grows although %j could not store their keys at the first attempt", async (count, keyless) => {
  await using network = await TestNetwork.create(3);
  const [node1, node2, node3] = network.machines;
  await node1.start([join(network.mount, "data1"), "--nodes", String(count), ...WITH_BUCKET]).ready;
  const objects = new StoredObjects();
  await objects.putSome(node1);
  await node1.stop();

  // The failed write leaves the same state as a crash right after the SuperNode has given out the keys.
  const obstacles = keyless.map((name) => join(node1.disks, "data1", name, "keys.json.new"));
  for (const path of obstacles) mkdirSync(path);
  await expect(node1.start(network.list(3)).ready).rejects.toThrow("keys.json");
  for (const path of obstacles) rmSync(path, { recursive: true });

  await network.startAll(network.list(3));
  await untilSettled(node2, count + 2);
  expect((await node2.run(["ls", "--supernode", "node1:7101"])).exit).toBe(Exit.DENIED);
  await objects.compare(node3);
});

test.if(WITH_MACHINES)("six encrypted disks of one machine use 4+2, take a seventh, and then get two more machines", async () => {
  await using network = await TestNetwork.create(3);
  const [node1, node2, node3] = network.machines;
  const keyFile = `${network.secretFile}.key`;
  await Bun.write(keyFile, crypto.getRandomValues(new Uint8Array(32)));
  const flags = [...WITH_BUCKET, "--encrypt", "--key-file", keyFile];
  await node1.start([`${network.mount}/data{1...6}`, "--storage", "4+2", "--direct-shards", ...flags]).ready;
  expect(await node1.ok(["storage"])).toContain("4+2");
  expect(readFileSync(join(node1.disks, "data1/machine.json"), "utf8")).not.toMatch(/qdfs1-|qdfs-secret-/);
  const objects = new StoredObjects();
  await objects.putSome(node1);
  await node1.stop();

  // An emptied disk waits, while a new one joins.
  node1.wipe("data6");
  const run = node1.start([`${network.mount}/data{1...7}`, ...flags]);
  await run.says("data6/dn1 is empty, but should hold dn-");
  await run.ready;
  await until(async () => (await node1.rows(["nodes"])).length === 7, "the seventh disk has joined");
  await objects.compare(node1);
  const lost = /should hold (dn-\d+)/.exec(run.log())?.[1] ?? "";
  await until(async () => (await node1.run(["remove", "--dead", lost])).exit === 0, `${lost} is removed`);
  await untilSettled(node1, 7);
  await node1.stop();

  const [others, ...secret] = network.list(3, 2);
  const list = [`http://node1${network.mount}/data{1...7}`, others.replace("{1...3}", "{2...3}")];
  await network.startAll([...list, ...secret, ...flags]);
  await untilSettled(node2, 11);
  await objects.compare(node3);
});

test.if(WITH_MACHINES)(
  "a cluster that was copied from MinIO grows to two machines and then three, keeps its root key, and removes MinIO's files",
  async () => {
    await using network = await TestNetwork.create(3);
    const [node1, node2, node3] = network.machines;
    const minio = new MinioWriter(join(node1.disks, "data1"));
    minio.bucket(BUCKET);
    minio.object(`${BUCKET}/old`, { body: "from MinIO" });
    minio.user("anna", "readonly");
    mkdirSync(join(minio.root, ".qdfs"));
    writeMoveRecord(join(minio.root, ".qdfs"), { state: "copying" });
    await expect(node1.start(network.list(2)).ready).rejects.toThrow("unfinished copy");
    await node1.start([join(network.mount, "data1")]).ready;
    const objects = new StoredObjects();
    await objects.putSome(node1);
    await node1.stop();

    await Promise.all([node1, node2].map((machine) => machine.start(network.list(2), {}).ready));
    await until(async () => (await node2.status()).quorum.n === 2, "there are two copies");
    const removing = [...network.list(3), "--remove-minio"];
    const third = node3.start(removing, {});
    await third.says("node1 still runs with a shorter list");
    for (const machine of [node1, node2]) {
      await machine.stop();
      await machine.start(network.list(3), {}).ready;
    }
    await third.says("--remove-minio has no effect");
    await untilSettled(node3, 3);
    await node1.stop();
    await node1.start(removing, {}).says("--remove-minio deleted 1 object");
    expect(existsSync(join(minio.root, BUCKET))).toBe(false);
    await node1.crash();
    await objects.compare(node3);
    const anna = { accessKey: "anna", secretKey: "anna-secret" };
    expect(await (await fetch(presign(node3, "old", "GET", anna))).text()).toBe("from MinIO");
  },
);
