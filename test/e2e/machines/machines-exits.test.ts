/** Lost SuperNodes, retired machines and new addresses (docs/operations/runbooks.md), on machines in namespaces. */

import { expect, test } from "bun:test";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PutBucketPolicyCommand, S3Client } from "@aws-sdk/client-s3";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { until } from "../../support/harness.ts";
import { BUCKET, presign, statusOf, untilSettled } from "../machine-objects.ts";
import { refused, startedCluster, type, untilSuggested } from "../machine-runbooks.ts";
import { ROOT_KEY, SUBNETS, TestNetwork, WITH_MACHINES } from "../machines.ts";

useFewPartitions();

const readJson = (machine, path) => JSON.parse(readFileSync(join(machine.disks, path), "utf8"));
const nodeOn = (machine, disk) => `dn-${readJson(machine, `${disk}/dn1/identity.json`).node}`;

async function untilHealthy(machine) {
  await until(async () => (await machine.run(["doctor"])).exit === 0, "a healthy cluster");
}

/** The machines in the names of the administrators' accounts. */
async function accountOwners(machine) {
  return (await machine.rows(["token", "ls"])).flatMap(({ name }) => /^machine-(.*)-\w+$/.exec(name)?.[1] ?? []).sort();
}

test.if(WITH_MACHINES)(
  "the loss of two SuperNodes with their disks, and then of all three, costs no healthy DataNode",
  async () => {
    await using network = await TestNetwork.create(3);
    const [node1, node2, node3] = network.machines;
    const args = [...network.list(3, 2), "--bucket", BUCKET];
    const { objects } = await startedCluster(network, args);
    await untilHealthy(node3);
    const failed = [node1, node2].map((machine) => nodeOn(machine, "data1")).sort();
    for (const machine of [node1, node2]) {
      await machine.crash();
      machine.wipe("data1");
      machine.start(args);
    }
    await untilSuggested(node3, "qdfs recover --only-supernodes   # on node3,");
    await type(node3, "lost-supernodes");
    await untilSuggested(node3, `qdfs replace ${failed.join(" ")} --accept-loss`);
    expect(await node3.ok(["replace", ...failed, "--accept-loss"])).toEndWith("every file has 3 copies\n");
    await untilSettled(node3, 6);

    for (const machine of network.machines) {
      await machine.crash();
      const maps = ["data1", "data2"].map((disk) => join(machine.disks, disk, "super/map.db")).filter(existsSync);
      expect(maps).toHaveLength(1);
      rmSync(`${maps[0]}-wal`, { force: true });
      // With an intact copy, a SuperNode would restore its map by itself.
      for (const file of [maps[0], join(maps[0], "../map.copy")]) writeFileSync(file, "damaged".repeat(1_000));
    }
    for (const machine of network.machines) machine.start(args);
    await untilSuggested(node2, "qdfs recover --only-supernodes");
    await type(node2, "lost-supernodes");
    await untilSettled(node1, 6);
    await objects.compare(node1);
  },
);

test.if(WITH_MACHINES)("after the loss of all first disks, the other disks get SuperNodes again", async () => {
  await using network = await TestNetwork.create(3);
  const [node1] = network.machines;
  await network.startAll(network.list(3, 2));
  await Promise.all(network.machines.map((machine) => machine.crash()));
  for (const machine of network.machines) machine.wipe("data1");
  const runs = network.machines.map((machine) => machine.start(network.list(3, 2)));
  for (const run of runs) await run.says("the heartbeat to the SuperNode failed");
  await untilSuggested(node1, "qdfs recover --accept-loss");
  expect(await refused(node1, ["recover", "--only-supernodes"])).toContain("too few DataNodes answer");
  expect(await refused(node1, ["recover"])).toContain("rebuilt without dn-");
  await type(node1, "lost-majority");
  const countUp = async () =>
    JSON.parse((await node1.run(["doctor", "--json", "--limit", "0"])).stdout).supernodes.filter(({ state }) => state === "up")
      .length;
  await until(async () => (await countUp()) === 3, "three SuperNodes");
  await untilSuggested(node1, "qdfs get -r --consistency eventual / DIR");
});

test.if(WITH_MACHINES)("the second of two machines goes on without the first, which had the only SuperNode", async () => {
  await using network = await TestNetwork.create(2);
  const [node1, node2] = network.machines;
  const args = [...network.list(2), "--bucket", BUCKET];
  const { objects } = await startedCluster(network, args);
  await node1.crash();
  await untilSuggested(node2, "qdfs recover --accept-loss   # on node2,");
  await type(node2, "lost-majority");
  await objects.putSome(node2);
  expect(await accountOwners(node2)).toEqual(["node2"]);
  node1.wipe();
  await node1.start(args).ready;
  await until(async () => (await node1.status()).quorum.n === 2, "two copies");
  await objects.compare(node1);
});

test.if(WITH_MACHINES)("the only SuperNode moves off a disk that is retired", async () => {
  await using network = await TestNetwork.create(1);
  const [node1] = network.machines;
  const { objects } = await startedCluster(network, [`${network.mount}/data{1...4}`, "--supernodes", "1", "--bucket", BUCKET]);
  await node1.ok(["drain", nodeOn(node1, "data1")]);
  const removal = await node1.run(["remove", nodeOn(node1, "data1")]);
  expect(removal).toMatchObject({ exit: 0, stderr: expect.stringContaining("the cluster secret, which cannot be revoked") });
  await node1.crash();
  node1.wipe("data1");
  await node1.start([`${network.mount}/data{2...4}`]).ready;
  await untilHealthy(node1);
  await objects.compare(node1);
});

test.if(WITH_MACHINES)("retired machines lose their accounts, and neither rejoin nor reset the root key", async () => {
  await using network = await TestNetwork.create(5);
  const [node1, node2, node3, node4, node5] = network.machines;
  const args = [...network.list(5), "--bucket", BUCKET, "--storage", "copies"];
  const { objects } = await startedCluster(network, args);
  const Statement = [{ Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: `arn:aws:s3:::${BUCKET}/*` }];
  const client = new S3Client({
    endpoint: node1.s3,
    region: "us-east-1",
    forcePathStyle: true,
    credentials: { accessKeyId: ROOT_KEY.accessKey, secretAccessKey: ROOT_KEY.secretKey },
  });
  await client.send(new PutBucketPolicyCommand({ Bucket: BUCKET, Policy: JSON.stringify({ Version: "2012-10-17", Statement }) }));
  expect(await refused(node2, ["retire", "node5", "--dead"])).toContain("is running on node5");
  await node5.crash();
  await untilSuggested(node2, "qdfs retire node5 --dead");
  await node2.ok(["retire", "node5", "--dead"]);
  expect(await type(node1, "retire", { node4: "node1" })).toContain("node1 was retired");
  expect(await accountOwners(node2)).toEqual(["node2", "node3", "node4"]);
  expect(await refused(node2, ["retire", "node4"])).toContain("only 2 DataNodes would be left");
  await node1.stop();

  const key = { accessKey: "new-user", secretKey: "new-password" };
  const shorter = args.with(0, args[0].replace("1...5", "2...4"));
  for (const machine of [node4, node3, node2]) {
    await machine.stop();
    await machine.start(shorter, { MINIO_ROOT_USER: key.accessKey, MINIO_ROOT_PASSWORD: key.secretKey }).ready;
  }
  await untilSettled(node2, 3);
  for (const returned of [node1.start(args), node5.start(args)]) {
    await returned.says("has left cluster");
    expect(await returned.exited).not.toBe(0);
  }
  expect(await accountOwners(node2)).toEqual(["node2", "node3", "node4"]);
  // With empty disks it stays out until another machine lists it.
  node1.wipe();
  const wiped = node1.start(args);
  await wiped.says("no other machine lists node1");
  expect(await accountOwners(node2)).toEqual(["node2", "node3", "node4"]);
  const urls = [presign(node2, "object-2"), presign(node2, "object-2", "GET", key), `${node2.s3}/${BUCKET}/object-2`];
  expect(await Promise.all(urls.map((url) => statusOf(url)))).toEqual([403, 200, 200]);
  await node2.stop();
  await node2.start(shorter).ready;
  await objects.compare(node2);
  await node4.stop();
  await node4.start(args).ready;
  await wiped.ready;
});

test.if(WITH_MACHINES)("a dying disk of three machines with one each is replaced, and its token is revoked", async () => {
  await using network = await TestNetwork.create(3);
  const [node1, node2] = network.machines;
  const args = [...network.list(3), "--bucket", BUCKET];
  const { objects } = await startedCluster(network, args);
  const [name, { token }] = [nodeOn(node2, "data1"), readJson(node2, "data1/machine.json")];
  expect(await refused(node1, ["replace", name])).toMatch(/^(?!.*drain).*mount an empty disk/s);
  await node2.stop();
  await node2.shell(`cd ${network.mount}; mv data1 old; mkdir data1`);
  await node2.start(args).ready;
  expect(await node1.run(["replace", name])).toMatchObject({
    exit: 0,
    stderr: expect.stringContaining("copy of the cluster secret"),
  });
  expect(await refused(node1, ["status", "--supernode", token])).toContain("revoked");
  await objects.compare(node2);

  // A machine whose token is revoked while it runs restarts its gateway with a new one.
  for (const account of await node1.rows(["token", "ls"]))
    if (account.name.includes("-node2-")) await node1.ok(["token", "revoke", account.name]);
  await until(async () => (await accountOwners(node1)).includes("node2"), "new accounts");
  await until(async () => (await statusOf(presign(node2, "object-2"))) === 200, "the gateway serves");

  await node2.stop();
  await node2.shell(`cd ${network.mount}; rm -r data1; mv old data1`);
  await node2.start(args).says("node2 has left cluster");
});

test.if(WITH_MACHINES)("machines move to new addresses and names, without the cluster secret", async () => {
  await using network = await TestNetwork.create(3);
  const [node1, node2, node3] = network.machines;
  const listOf = (hosts) => hosts.map((host) => `http://${host}${network.mount}/data1`);
  const addresses = () => network.machines.map(({ address }) => address);
  const args = [...listOf(addresses()), ...network.list(3).slice(1), "--bucket", BUCKET];
  const { objects } = await startedCluster(network, args);
  const renumber = async (hosts, moved) => {
    const runs = network.machines.map((machine) => machine.start(listOf(hosts)));
    for (const at of moved) await runs[at].says("qdfs renumber");
    await untilSuggested(node1, "qdfs renumber");
    await type(node1, "renumber");
    await Promise.all(runs.map(({ ready }) => ready));
    await untilSettled(node2, 3);
    await until(async () => (await accountOwners(node3)).join() === hosts.toSorted().join(), "renamed accounts");
    await objects.putSome(node3);
    await objects.compare(node2);
  };
  // The old addresses still lead to these two machines, of which one has been rebooted.
  await Promise.all([node1.stop(), node2.stop(), node3.crash()]);
  await renumber([node1.address, "node2", "node3"], [1, 2]);

  await Promise.all(network.machines.map((machine) => machine.crash()));
  for (const machine of network.machines) await machine.moveTo(SUBNETS[1]);
  await renumber(addresses(), [0, 1, 2]);

  // A removed SuperNode joins again with the key in its old directory.
  await node1.ok(["remove", "sn-2"]);
  await untilSettled(node1, 3);
  await objects.compare(node1);
});
