/** `qdfs server` with a list, on machines in namespaces: the first start, later starts, and starts that must be refused. */
import { expect, test } from "bun:test";
import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { builtBinary, PATIENCE_MS, until } from "../../support/harness.ts";
import { SEED } from "../../support/seed.ts";
import { BUCKET, presign, StoredObjects, statusOf, untilSettled } from "../machine-objects.ts";
import { newSecret, ROOT_KEY, type TestMachine, TestNetwork, WITH_MACHINES } from "../machines.ts";

useFewPartitions();

const ORDERS = ["123", "132", "213", "231", "312", "321"];
const WITH_BUCKET = ["--bucket", BUCKET];

/** The names and hashes of all files on a machine's disks. */
function contentOf({ disks }: TestMachine): readonly string[] {
  const describe = (path: string) => (statSync(path).isFile() ? `${path} ${Bun.hash(readFileSync(path))}` : path);
  return readdirSync(disks, { recursive: true })
    .map((name) => describe(join(disks, name)))
    .sort();
}

function signIn({ console: page }: TestMachine, key: typeof ROOT_KEY): Promise<number> {
  return statusOf(`${page}/api/sign-in`, { method: "POST", headers: { origin: page }, body: new URLSearchParams(key) });
}

test.if(WITH_MACHINES).each(ORDERS)(
  "machines that start in the order %s found one cluster, and start again so",
  async (order) => {
    await using network = await TestNetwork.create(3);
    const [a, b, c] = [...order].map((digit) => network.machines[Number(digit) - 1]);
    const args = [...network.list(3), ...WITH_BUCKET];
    const first = a.start(args);
    await first.says("waiting for");
    const second = b.start(args);
    for (const run of [first, second]) await run.says(`waiting for ${c.name} to start`);
    expect(await statusOf(`${a.s3}/minio/health/live`)).toBe(200);
    expect(await statusOf(`${a.s3}/minio/health/cluster`)).toBe(503);
    expect(await statusOf(presign(b, "early", "PUT"), { method: "PUT", body: "x" })).toBe(503);
    expect(network.machines.flatMap(contentOf)).toEqual([]);
    const ready = await Promise.all([first.ready, second.ready, c.start(args).ready]);
    expect(new Set(ready.map(({ clusterId }) => clusterId)).size).toBe(1);
    const objects = new StoredObjects();
    await objects.putSome(c);
    await untilSettled(b, 3);

    // Two of three are a quorum, and members need no secret.
    await Promise.all(network.machines.map((machine) => machine.crash()));
    rmSync(network.secretFile);
    const again = a.start(args);
    await again.says("SuperNode");
    await Promise.all([again.ready, b.start(args).ready]);
    await objects.compare(a);
    await objects.putSome(b);
    await c.start(args).ready;
    await objects.compare(c);
  },
);

test.if(WITH_MACHINES).each([1, 2, 3])(
  "machines that crash at random moments of the first start found one cluster (%i)",
  async (round) => {
    const seed = SEED + round;
    process.stderr.write(`the same pauses again: QDFS_SEED=${SEED}\n`);
    const random = seededRandom(seed);
    await using network = await TestNetwork.create(3);
    const args = [...network.list(3), ...WITH_BUCKET];
    // The steps of a start show on the disk, so each crash comes shortly after one of them, however slow the machine is.
    const steps = ["super/identity.json", "super/keys.json", "machine.json", "dn1/identity.json", "dn1/keys.json", "dn1/place"];
    const crashAndRestart = async (machine: TestMachine) => {
      const has = (step: string) => statSync(join(machine.disks, "data1", step), { throwIfNoEntry: false }) !== undefined;
      for (let crashes = 0; crashes < 4; crashes += 1) {
        const run = machine.start(args);
        const left = steps.filter((step) => !has(step));
        await Promise.race([until(() => left.length === 0 || left.some(has), `${machine.name} goes on`), run.ready]);
        await Bun.sleep(random.unit() ** 2 * 1_500);
        await machine.crash();
      }
      return await machine.start(args).ready;
    };
    const ready = await Promise.all(network.machines.map(crashAndRestart));
    expect(new Set(ready.map(({ clusterId }) => clusterId)).size).toBe(1);
    const objects = new StoredObjects();
    for (const machine of network.machines) await objects.putSome(machine);
    await untilSettled(network.machines[2], 3);
    await objects.compare(network.machines[0]);
  },
);

test.if(WITH_MACHINES)("a first machine that has lost its disks founds nothing, and replaces nobody by itself", async () => {
  await using network = await TestNetwork.create(3);
  const [node1, node2, node3] = network.machines;
  const args = [...network.list(3), ...WITH_BUCKET];
  await network.startAll(args);
  const objects = new StoredObjects();
  await objects.putSome(node1);
  const { clusterId, nodes } = await untilSettled(node1, 3);
  await Promise.all(network.machines.map((machine) => machine.crash()));
  renameSync(join(node1.disks, "data1"), join(node1.disks, "unmounted"));
  node1.wipe("data1");

  const run = node1.start(args);
  await run.says("waiting for node2 and node3 to start");
  await Bun.sleep(3_000); // time for a founding that must not happen
  expect(readdirSync(join(node1.disks, "data1"))).toEqual([]);
  await network.startAll(args, [node2, node3]);
  expect(await run.ready).toMatchObject({ clusterId, processes: [] });
  await run.says("qdfs replace dn-");
  await objects.compare(node1);
  await objects.putSome(node1);
  expect(readdirSync(join(node1.disks, "data1"))).toEqual(["machine.json"]);
  expect((await node1.rows(["nodes"])).map(({ id }) => id)).toEqual(nodes.map(({ id }) => id));

  // The disk was only unmounted, and comes back while the machine runs.
  const [mountPoint, disk] = ["data1", "unmounted"].map((name) => join(network.mount, name));
  expect((await node1.exec(["mount", "--bind", disk, mountPoint])).exit).toBe(0);
  await untilSettled(node1, 3);
  await node2.crash();
  await objects.compare(node3);
});

test.if(WITH_MACHINES)(
  "with two disks on each machine and 4+2, every machine serves everything, and any one may fail",
  async () => {
    await using network = await TestNetwork.create(3);
    const [node1, node2, node3] = network.machines;
    const [list, ...secret] = network.list(3, 2);
    const flags = [...WITH_BUCKET, "--storage", "4+2", "--direct-shards"];
    const config = join(node3.disks, "qdfs.toml");
    writeFileSync(config, `[server]\nvolumes = ["${list}"]\ncluster-secret-file = "${network.secretFile}"\n`);
    const secretText = readFileSync(network.secretFile, "utf8").trim();
    const other = {
      MINIO_VOLUMES: list,
      QDFS_CLUSTER_SECRET: secretText,
      MINIO_ROOT_USER: "other",
      MINIO_ROOT_PASSWORD: "other-password",
    };
    const runs = [
      node1.start([list, ...secret, ...flags]),
      node2.start(flags, other),
      node3.start(["--config", config, ...flags], {}),
    ];
    const ready = await Promise.all(runs.map((run) => run.ready));
    const objects = new StoredObjects();
    await objects.putSome(node2);
    await untilSettled(node3, 6);
    expect(await node2.ok(["storage"])).toContain("4+2");

    // The root key is that of the first machine.
    const otherKey = { accessKey: "other", secretKey: "other-password" };
    expect(runs.map((run) => run.log().includes("rootKeyIgnored"))).toEqual([false, true, false]);
    expect(await statusOf(presign(node2, "object-1", "GET", otherKey))).toBe(403);
    for (const machine of network.machines) expect(await signIn(machine, ROOT_KEY)).toBe(200);
    expect(await signIn(node2, otherKey)).not.toBe(200);

    const shown = JSON.stringify([ready, runs.map((run) => run.log())]);
    const commandLines = network.machines.flatMap((machine) =>
      machine.pids().map((pid) => readFileSync(`/proc/${pid}/cmdline`, "utf8")),
    );
    for (const text of [shown, ...commandLines]) expect(text).not.toMatch(/qdfs1-|qdfs-secret-|root-password/);
    expect((await node1.run(["status", "--supernode", "node2:7000"])).exit).toBe(Exit.DENIED);

    for (const machine of network.machines) {
      await machine.crash();
      const next = network.machines[(network.machines.indexOf(machine) + 1) % 3];
      await objects.compare(next);
      await machine.start([list, ...flags]).ready;
      await untilSettled(next, 6);
    }
    const changed = { accessKey: ROOT_KEY.accessKey, secretKey: "changed-password" };
    await node1.stop();
    await node1.start([list, ...flags], { MINIO_ROOT_USER: changed.accessKey, MINIO_ROOT_PASSWORD: changed.secretKey }).ready;
    await until(async () => (await signIn(node3, changed)) === 200, "the web console of node3 has the new root key");
    expect(await signIn(node3, ROOT_KEY)).not.toBe(200);
    expect(await statusOf(presign(node3, "object-1", "GET", changed))).toBe(200);
  },
);

test.if(WITH_MACHINES && process.getuid?.() === 0)(
  "root and the owner of the directories need no token, and others do",
  async () => {
    await using network = await TestNetwork.create(1);
    const [machine] = network.machines;
    const binary = join(machine.disks, "qdfs");
    cpSync(builtBinary(), binary);
    const disks = [1, 2].map((at) => join(network.mount, `disk${at}`));
    await machine.exec(["install", "-d", "-o", "1234", "-m", "755", ...disks]);
    const as = (user: number) => ["setpriv", "--reuid", `${user}`, "--regid", `${user}`, "--clear-groups", binary];
    const server = machine.exec([...as(1234), "server", ...disks], { timeoutMs: PATIENCE_MS });
    await until(async () => (await statusOf(`${machine.s3}/minio/health/cluster`)) === 200, "the server is ready");
    for (const user of [0, 1234])
      expect((await machine.exec([...as(user), "token", "ls"])).stdout.toString()).toContain("machine-");
    const refused = await machine.exec([...as(4321), "token", "ls"]);
    expect(refused).toMatchObject({ exit: Exit.DENIED, stderr: expect.stringContaining("as root or as the owner") });
    expect((await machine.exec([...as(4321), "ls", "--supernode", "127.0.0.1:7000"])).exit).toBe(Exit.DENIED);
    expect(machine.exposedPorts()).toEqual([9000, 9001]);
    await machine.crash();
    await server;
  },
);

test.if(WITH_MACHINES)("a wrong secret, a wrong list and foreign directories are refused, and nothing is changed", async () => {
  await using network = await TestNetwork.create(4);
  const [node1, node2, node3, node4] = network.machines;
  const refusal = async (machine: TestMachine, args: readonly string[]) => {
    const before = contentOf(machine);
    const run = machine.start(args);
    const exit = await run.exited;
    expect(contentOf(machine)).toEqual(before);
    return `${exit} ${run.log()}`;
  };
  const wrongFile = `${network.secretFile}-wrong`;
  writeFileSync(wrongFile, newSecret());
  const wrong = (machines: number) => [network.list(machines)[0], "--cluster-secret-file", wrongFile];
  const args = [...network.list(3), ...WITH_BUCKET];
  const runs = [node1, node2].map((machine) => machine.start(args));
  await runs[0].says("waiting for node3 to start");
  expect(await refusal(node3, wrong(3))).toMatch(/^8 .*secret of this machine differs from that of node1/s);
  await Promise.all([...runs, node3.start(args)].map((run) => run.ready));
  const objects = new StoredObjects();
  await objects.putSome(node1);

  expect(await refusal(node4, network.list(3))).toMatch(/^2 .*this machine, node4, is not in the list/s);
  expect(await refusal(node4, wrong(4))).toMatch(/^8 .*secret of this machine differs/s);
  expect(await refusal(node4, network.list(4).slice(0, 1))).toMatch(/^2 .*needs the cluster secret/s);
  mkdirSync(join(node4.disks, "data1/.minio.sys"), { recursive: true });
  expect(await refusal(node4, network.list(4))).toMatch(/^7 .*MinIO.*qdfs mirror/s);
  node4.wipe();
  await node4.start([join(network.mount, "data1")]).ready;
  await node4.stop();
  expect(await refusal(node4, network.list(4))).toMatch(/^2 .*different clusters.*on node4/s);

  await node3.stop();
  expect(await refusal(node3, wrong(3))).toMatch(/^8 .*has another cluster secret/s);
  expect(await refusal(node3, [join(network.mount, "data1")])).toMatch(/^2 .*belongs to the machine node3/s);
  cpSync(join(node4.disks, "data1"), join(node3.disks, "data2"), { recursive: true });
  await node3.start(network.list(3, 2)).says("data2 on node3 is not used: its disk belongs to cluster");
  await node3.stop();
  await node3.start(args).ready;
  await untilSettled(node3, 3);
  await objects.compare(node3);
});

test.if(WITH_MACHINES)("a machine whose accounts are revoked creates new ones, and its old token stays refused", async () => {
  await using network = await TestNetwork.create(3);
  const [node1, , node3] = network.machines;
  const args = [...network.list(3), ...WITH_BUCKET];
  await network.startAll(args);
  const objects = new StoredObjects();
  await objects.putSome(node3);
  const { token } = JSON.parse(readFileSync(join(node3.disks, "data1/machine.json"), "utf8"));
  const { nodes } = await untilSettled(node1, 3);
  await node3.stop();
  const names = (await node1.rows(["token", "ls"])).map(({ name }) => name).filter((name) => name.includes("node3"));
  expect(names.map((name) => name.split("-")[0]).sort()).toEqual(["gateway", "machine"]);
  for (const name of [...names, nodes.find(({ hostId }) => hostId === "node3").id]) await node1.ok(["token", "revoke", name]);

  await node3.start(args).ready;
  expect((await untilSettled(node3, 3)).nodes.map(({ id }) => id)).toEqual(nodes.map(({ id }) => id));
  await objects.compare(node3);
  expect((await node1.run(["status"], { env: { QDFS_SUPERNODE: token } })).exit).toBe(Exit.DENIED);
});

test.if(WITH_MACHINES)("a machine starts although its temporary directory is mounted noexec", async () => {
  await using network = await TestNetwork.create(1);
  const [node1] = network.machines;
  const TMPDIR = join(network.mount, "tmp");
  expect(await node1.exec(["mount", "--mkdir", "-t", "tmpfs", "-o", "noexec", "tmpfs", TMPDIR])).toMatchObject({ exit: 0 });
  expect(await node1.start(network.list(1), { TMPDIR }).ready).toMatchObject({ machine: "node1" });
});
