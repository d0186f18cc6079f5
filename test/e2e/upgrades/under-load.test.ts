/** A cluster of 0.11.0 is upgraded one server at a time, while clients write and read. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { STORE_LEVEL } from "../../../src/core/cluster/levels/store-level.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { canMount, TestMount } from "../../frontends/mount/harness.ts";
import { builtBinary } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_11_0, releaseOf } from "../../support/old-release.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { BUCKET, untilSettled } from "../machine-objects.ts";
import { ROOT_KEY, type TestMachine, TestNetwork, WITH_MACHINES } from "../machines.ts";
import { Load } from "./load.ts";
import { Server, Store } from "./store.ts";

/** The values of --replace-after, which a restart must stay below. On a busy host, a whole machine needs most of a minute. */
const REPLACE_AFTER_MS = { machines: 90_000, servers: 20_000 };
/** A leader needs some seconds to find a DataNode down, and then waits for --replace-after. */
const BEYOND_MS = 25_000;
const UPGRADE_NOW = "Upgrade all servers now";
const REPLACES = "re-creating the copies";

test.if(WITH_MACHINES).each([
  { count: 3, pausesAfter: 0, how: "without a pause" },
  { count: 5, pausesAfter: 3, how: "with a pause beyond --replace-after" },
])("$count machines lose nothing $how", async ({ count, pausesAfter }) => {
  await using network = await TestNetwork.create(count);
  const { machines } = network;
  const args = [...network.list(count), "--bucket", BUCKET];
  for (const machine of machines) machine.binary = releaseOf(RELEASE_0_11_0.commit);
  await network.startAll(args);
  await untilSettled(machines[0], count);
  const gateways = machines.map(({ s3 }) => new S3Caller({ endpoint: s3, ...ROOT_KEY }));
  await using load = new Load(gateways);
  await load.untilPuts(40, "acknowledged");

  const runs = [];
  for (const machine of machines) {
    await machine.stop();
    machine.binary = builtBinary();
    runs.push(machine.start([...args, `--replace-after=${REPLACE_AFTER_MS.machines}ms`]));
    if (runs.length < count) await runs.at(-1).says(UPGRADE_NOW);
    await load.untilPuts(4 * count, "ended");
    if (runs.length === pausesAfter) await load.slowly(REPLACE_AFTER_MS.machines + BEYOND_MS);
  }
  await Promise.all(runs.map(({ ready }) => ready));
  expect(await untilSettled(machines[0], count)).toMatchObject({ storeLevel: STORE_LEVEL });
  await load.untilPuts(40, "acknowledged");
  await load.check(gateways[0]);
  for (const run of runs) expect(run.log()).not.toContain(REPLACES);
});

test.if(WITH_MACHINES)("a forgotten machine cannot give up the upgraded ones", async () => {
  await using network = await TestNetwork.create(3);
  const [forgotten, ...others] = network.machines;
  const args = network.list(3);
  for (const machine of network.machines) machine.binary = releaseOf(RELEASE_0_11_0.commit);
  await network.startAll(args);
  await untilSettled(forgotten, 3);
  const upgrade = async (machines: readonly TestMachine[]) => {
    await Promise.all(machines.map((machine) => machine.stop()));
    for (const machine of machines) machine.binary = builtBinary();
    await network.startAll(args, machines);
  };
  await upgrade(others);
  await others[0].shell(`echo later | ${builtBinary()} put - /file`);

  expect(await forgotten.run(["recover", "--accept-loss"])).toMatchObject({
    stderr: expect.stringContaining("Upgrade qdfs on this machine"),
  });
  await upgrade([forgotten]);
  await untilSettled(forgotten, 3);
  expect(await forgotten.ok(["cat", "/file"])).toBe("later\n");
});

/** A cluster with one SuperNode, and a gateway of each version. */
async function separateServers(stack: AsyncDisposableStack, dataNodes: number) {
  const superFlags = [`--replace-after=${REPLACE_AFTER_MS.servers}ms`, `--expect=${dataNodes}`];
  const options = { kind: "separate servers", minor: 11, dataNodes, superFlags };
  const store = stack.use(await Store.found(releaseOf(RELEASE_0_11_0.commit), options));
  await store.ok(["bucket", "create", BUCKET]);
  const port = await freePort();
  const gateway = new Server(["s3", "--port", `${port}`, "--gateways", "1"], [], store.gateway.env);
  stack.defer(() => gateway.kill());
  return {
    store,
    startGateway: () => gateway.start(builtBinary()).ready,
    s3: new S3Caller({ endpoint: `http://127.0.0.1:${port}`, ...store.rootKey }),
  };
}

// An old SuperNode takes an upgraded DataNode for lost, and replaces it. A new one waits for the old DataNodes.
test.if(LONG).each([
  { when: "first", order: [0, 1, 2, 3, 4], pausesAfter: 3 },
  { when: "last", order: [1, 2, 3, 4, 0], pausesAfter: 1 },
])(
  "separate servers lose nothing if their only SuperNode is upgraded $when, with a long pause",
  async ({ order, pausesAfter }) => {
    await using stack = new AsyncDisposableStack();
    const { store, startGateway, s3 } = await separateServers(stack, 4);
    const load = stack.use(new Load([store.s3, store.s3, s3, s3]));
    await load.untilPuts(40, "acknowledged");
    for (const index of order) {
      await store.servers[index].stop();
      const run = store.servers[index].start(builtBinary());
      await (index === order.at(-1) ? run.ready : run.says(UPGRADE_NOW));
      if (index === 0) await startGateway();
      await load.untilPuts(12, "ended");
      if (index === pausesAfter) await load.slowly(REPLACE_AFTER_MS.servers + BEYOND_MS);
    }
    store.binary = builtBinary();
    await store.untilStatus(({ state, storeLevel, rebalance }) => state === "ok" && storeLevel === STORE_LEVEL && !rebalance);
    await load.untilPuts(40, "acknowledged");
    await load.check(s3);
    expect(store.servers[0].run.log()).not.toContain(REPLACES);
  },
);

test.if(LONG && canMount)(
  "a mount, a gateway and a command of 0.11.0 are refused, whether they run already or start",
  async () => {
    await using stack = new AsyncDisposableStack();
    const { store, startGateway, s3 } = await separateServers(stack, 3);
    const old = { binary: store.binary, env: store.env, dir: store.dir };
    const mount = stack.use(await TestMount.start(old, `/${BUCKET}`));
    const putThroughGateway = (body: string) =>
      store.s3.send("PUT", `/${BUCKET}/object`, { body }).then(
        ({ ok }) => ok,
        () => false,
      );
    writeFileSync(join(mount.path, "file"), "before");
    expect(await putThroughGateway("before")).toBe(true);

    await Promise.all(store.servers.map((server) => server.stop()));
    await Promise.all(store.servers.map((server) => server.start(builtBinary()).ready));
    await startGateway();
    const write = await Bun.$`dd of=${join(mount.path, "file")} conv=fsync < ${Buffer.from("after")}`.quiet().nothrow();
    expect([write.exitCode === 0, await putThroughGateway("after")]).toEqual([false, false]);
    const refusal = "Upgrade qdfs on this machine";
    expect(await store.run(["put", "-", `/${BUCKET}/object`], "after")).toMatchObject({
      stderr: expect.stringContaining(refusal),
    });
    await store.gateway.kill();
    await expect(store.gateway.start(old.binary).ready).rejects.toThrow(refusal);
    await expect(TestMount.start(old, `/${BUCKET}`)).rejects.toThrow(refusal);
    for (const name of ["file", "object"]) expect(await (await s3.send("GET", `/${BUCKET}/${name}`)).text()).toBe("before");
  },
);
