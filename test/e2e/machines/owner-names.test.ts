/** The owner of three machines with four disks each reads and types disks and machines. */
import { expect, test } from "bun:test";
import { mkdirSync, renameSync } from "node:fs";
import { join, relative } from "node:path";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { until } from "../../support/harness.ts";
import { untilSettled } from "../machine-objects.ts";
import { TestNetwork, WITH_MACHINES } from "../machines.ts";

useFewPartitions();

const SCREEN_LINES = 24;

test.if(WITH_MACHINES)("status and doctor name disks and a dead machine, and commands take their names", async () => {
  await using network = await TestNetwork.create(3);
  const [node1, , node3] = network.machines;
  const disk = `${network.mount}/data2`;
  await network.startAll(network.list(3, 4));
  await untilSettled(node1, 12);
  await node1.ok(["put", "-", "/docs/large"], { stdin: Buffer.alloc(4 << 20, "x") });
  const { id } = (await node1.rows(["nodes"])).find(({ machine, directory }) => machine === "node3" && directory === disk);
  const expectOneScreen = (status: string, state: string): void => {
    if (process.env.QDFS_SHOW_OUTPUT) process.stderr.write(status);
    expect(status.trimEnd().split("\n").length).toBeLessThanOrEqual(SCREEN_LINES);
    expect(status).toMatch(new RegExp(`^${id} +${state} +node3 +${disk} `, "m"));
    expect(status).not.toMatch(/\b(phi|flaps|home|partitions?|level)\b/);
  };
  expectOneScreen(await node1.ok(["status"]), "up");
  expect((await node1.rows(["drain", `node3:${disk}/`, "--dry-run"]))[0].node).toBe(id);
  expect((await node1.run(["drain", disk, "--dry-run"])).stderr).toContain("give its machine, too");
  expect(await node1.run(["replace", "NODE3"])).toMatchObject({ exit: 4, stderr: expect.stringContaining("is running") });
  expect(await node1.rows(["scrub", "--node", "node2", "--show"])).toHaveLength(4);
  for (const command of [["scrub", "--show"], ["events"], ["drain", id, "--dry-run"], ["repair", "--node", id]])
    expect(await node1.ok(command)).toContain(`${id} (node3:${disk})`);
  for (const command of [["stat"], ["repair"], ["explain", "get"], ["explain", "put"]])
    expect(await node1.ok([...command, "/docs/large"])).toMatch(/dn-\d+ \(node\d:\//);

  const [{ token }] = await node1.rows(["token", "create", "--role", "reader", "--prefix", "/docs", "--name", "guest"]);
  for (const command of ["status", "nodes", "doctor"]) {
    const { stdout } = await node1.run([command, "--json", "--supernode", token]);
    expect(stdout.toString()).toContain(id);
    expect(stdout.toString()).not.toContain(network.mount);
  }
  for (const command of [["stat"], ["explain", "get"]])
    expect(await node1.ok([...command, "/docs/large", "--supernode", token])).not.toContain(network.mount);

  await node3.crash();
  const isNoticed = async () => {
    const [{ nodes = [], supernodes = [] } = {}] = await node1.rows(["status"]).catch(() => []);
    return (
      [...nodes, ...supernodes].filter(({ state }) => state === "down").length === 5 && supernodes.some(({ leads }) => leads)
    );
  };
  await until(isNoticed, "the leader misses all servers of node3");
  const status = await node1.ok(["status"]);
  expectOneScreen(status, "down");
  expect(status).toStartWith("All files can be read and written, but the machine node3 does not answer.\n");
  expect(status.match(/^! .*/gm)).toEqual([expect.stringMatching(/^! node3 \(dn-.* and sn-\d\): down/)]);
  const doctor = (await node1.run(["doctor"])).stdout.toString();
  if (process.env.QDFS_SHOW_OUTPUT) process.stderr.write(doctor);
  expect(doctor.match(/^!.*/gm)).toEqual([expect.stringContaining("the machine node3 (dn-")]);
  expect(doctor).toContain(`node3:${disk}`);
  expect(doctor).toContain("> qdfs replace node3");
  expect(doctor.match(/> qdfs ls /g)).toHaveLength(1);
  expect((await node1.run(["replace", disk, "--dry-run"])).stderr).toContain(`as in node3:${disk}`);
  expect(await node1.ok(["remove", "--dead", id, "--dry-run"])).toStartWith(`${id} (node3:${disk}): `);
  expect((await node1.rows(["replace", `node3:${disk}`, "--dry-run"]))[0].nodes).toEqual([id]);
});

test.if(WITH_MACHINES)("a restart logs no failed heartbeats, and a disk is replaced by its path", async () => {
  await using network = await TestNetwork.create(1);
  const [machine] = network.machines;
  const list = [`${network.mount}/data{1...3}`];
  await machine.start(list).ready;
  await untilSettled(machine, 3);
  const { id } = (await machine.rows(["nodes"])).find(({ directory }) => directory === `${network.mount}/data2`);
  await machine.stop();
  const again = machine.start(list);
  await again.ready;
  expect(again.log()).not.toMatch(/warn .*(heartbeat|stored cluster map)/);

  await machine.stop();
  // The second disk is lost, the third one is mounted in its place, and the new one comes last.
  machine.wipe("data2");
  renameSync(join(machine.disks, "data3"), join(machine.disks, "data2"));
  mkdirSync(join(machine.disks, "data3"));
  await machine.start(list).ready;
  // The server is ready before the leader has heard both DataNodes, and knows the new place of the moved one.
  const isHeard = (node) => node.id !== id && node.state === "up" && /data[12]$/.test(node.directory);
  await until(async () => (await machine.rows(["nodes"]).catch(() => [])).filter(isHeard).length === 2, "two disks serve");
  const awaited = `${network.mount}/data3`;
  expect(await machine.ok(["status"])).toMatch(new RegExp(`^${id} .* ${awaited} `, "m"));
  expect((await machine.run(["doctor"])).stdout.toString()).toMatch(new RegExp(`^${id} +\\S+:${awaited} `, "m"));
  // Commands on a machine start in its root directory.
  const running = relative("/", `${network.mount}/data1`);
  expect(await machine.ok(["scrub", "--show", "--node", running])).toContain(`${network.mount}/data1`);
  await machine.ok(["ls", "/", "--node", running]);
  const { stdout, stderr } = await machine.run(["replace", relative("/", awaited)]);
  expect(stdout.toString(), stderr).toStartWith(`${id} was replaced by dn-4`);
  expect(stderr.split("\n").length).toBeLessThanOrEqual(SCREEN_LINES);
});
