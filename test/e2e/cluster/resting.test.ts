/** Real servers come to rest, notice a failure that no client meets, and take a write right after one (P71). */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { REST_AFTER_MS, REST_PERIOD_MS } from "../../../src/core/base/concurrency/rest.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import type { ServerProcess } from "../../../src/tools/server-process.ts";
import { putText, startCluster, startSmallCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";

const metricsAt = async (url: string) => await (await fetch(url)).text();
const metricsOf = ({ ready }: ServerProcess) => metricsAt(`http://${ready.http}/metrics`);
const isResting = async (server: ServerProcess) => /^qdfs_resting 1$/m.test(await metricsOf(server));

async function untilResting({ supernodes, nodes }: LocalCluster): Promise<void> {
  await until(async () => {
    await Bun.sleep(500);
    return (await Promise.all([...supernodes, ...nodes].map(isResting))).every(Boolean);
  }, "all servers rest");
}

describe("a resting cluster", () => {
  let cluster: LocalCluster;
  beforeAll(async () => {
    cluster = await startCluster({ supernodes: 3 });
  });
  afterAll(() => cluster.stop());

  const victims = {
    DataNode: async () => cluster.node(1),
    leader: () => cluster.leader(),
    standby: async () => {
      const leader = await cluster.leader();
      return cluster.supernodes.find((one) => one !== leader);
    },
  };
  const cases = Object.keys(victims).flatMap((kind) =>
    (["SIGKILL", "SIGSTOP"] as const).map((signal) => [kind, signal] as const),
  );

  async function revive(victim: ServerProcess, signal: "SIGKILL" | "SIGSTOP"): Promise<void> {
    if (signal === "SIGSTOP") victim.signal("SIGCONT");
    else await victim.stop().then(() => victim.start());
    await cluster.waitFor(({ state, supernodesMayFail }) => state === "ok" && supernodesMayFail === 1);
  }

  for (const [kind, signal] of cases) {
    test.if(LONG || (kind === "leader" && signal === "SIGSTOP"))(`takes a write after a ${signal} of its ${kind}`, async () => {
      const victim = await victims[kind]();
      await untilResting(cluster);
      victim.signal(signal);
      await putText(cluster, `/${kind}/${signal}`, "written");
      expect(await textOf(cluster, `/${kind}/${signal}`)).toBe("written");
      expect(String((await cluster.ok(["ls", `/${kind}`])).stdout)).toContain(signal);
      await cluster.leader();
      await revive(victim, signal);
    });

    test.if(LONG)(`notices a ${signal} of its ${kind} without any client`, async () => {
      const victim = await victims[kind]();
      const others = cluster.supernodes.filter((one) => one !== victim);
      await untilResting(cluster);
      victim.signal(signal);
      // Reading the metrics wakes nobody.
      const missing = kind === "DataNode" ? /^qdfs_node_up\{.*\} 0$/m : /^qdfs_supernode_up\{.*\} 0$/m;
      const isNoticed = (text: string) => /^qdfs_supernode_leads(\{.*\})? 1$/m.test(text) && missing.test(text);
      await until(async () => (await Promise.all(others.map(metricsOf))).some(isNoticed), "a leader has noticed the failure");
      await revive(victim, signal);
    });
  }

  test.if(LONG).each(["SIGKILL", "SIGSTOP"] as const)("takes a write after a %s of one of two gateways", async (signal) => {
    await using victim = await S3Gateway.start(cluster);
    await using other = await S3Gateway.start(cluster);
    const bucket = `/${signal.toLowerCase()}`;
    expect((await victim.send("PUT", bucket)).status).toBe(200);
    await untilResting(cluster);
    await until(async () => /^qdfs_resting 1$/m.test(await metricsAt(`${other.ready.endpoint}/.metrics`)), "the gateway rests");
    process.kill(victim.ready.pid, signal);
    expect((await other.send("PUT", `${bucket}/a`, { body: "written" })).status).toBe(200);
    expect(await textOf(cluster, `${bucket}/a`)).toBe("written");
    if (signal === "SIGSTOP") process.kill(victim.ready.pid, "SIGCONT");
  });

  test.if(LONG)("rests and wakes without an event, an alarm or an election", async () => {
    await untilResting(cluster);
    const before = await cluster.rows(["events"]);
    await Bun.sleep(6 * REST_PERIOD_MS);
    await putText(cluster, "/waking", "written");
    await until(async () => !(await Promise.all(cluster.nodes.map(isResting))).some(Boolean), "all DataNodes are awake");
    await untilResting(cluster);
    expect(await cluster.rows(["events"])).toEqual(before);
    expect((await cluster.status()).state).toBe("ok");
  });
});

test.if(LONG)("one DataNode with --no-rest keeps the whole cluster awake", async () => {
  await using cluster = await startSmallCluster();
  await cluster.addNode("--no-rest").start();
  for (const endMs = performance.now() + 3 * REST_AFTER_MS; performance.now() < endMs; await Bun.sleep(1_000))
    expect(await metricsOf(cluster.supernode)).toMatch(/^qdfs_resting 0$/m);
  await putText(cluster, "/a", "written");
});
