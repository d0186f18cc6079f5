/** A real Prometheus with the manual's job and the shipped rules and dashboard watches machines and disks fail. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freeAddress } from "../../../src/tools/bench/daemon.ts";
import { eventually, RunningProcess } from "../../install/shell.ts";
import { installed, manualConfigs } from "../../monitoring/promtool.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { scratch } from "../../support/harness.ts";
import { BUCKET, presign, StoredObjects, statusOf } from "../machine-objects.ts";
import { ROOT_ENV, type TestMachine, TestNetwork, WITH_MACHINES } from "../machines.ts";
import { SeveralDisks } from "./several-disks.ts";

useFewPartitions();

const TOKEN = "token-of-the-test";
const ENV = { ...ROOT_ENV, QDFS_METRICS_TOKEN: TOKEN };
/** Every `for` of the rules, and every day of a forecast, lasts this long. So even the slowest alert gets its turn. */
const WAIT_SEC = 20;
/** The number of SuperNodes that three machines with two disks each get. */
const SUPERNODES = 5;
/** True throughout. */
const NO_BACKUP = "The files of the store have no backup";
const NO_REDUNDANCY = "If one more DataNode fails, some files cannot be read or written";
const LACKS_SHARDS = "N chunks lack shards, which are not being rebuilt";

const shipped = (file: string): string => readFileSync(join(import.meta.dir, "../../../docs/monitoring", file), "utf8");

async function startPrometheus(directory: string, machines: readonly TestMachine[]) {
  const targets = JSON.stringify(machines.map(({ s3 }) => new URL(s3).host));
  const [job] = manualConfigs();
  expect(job).toContain('["node1:9000", "node2:9000", "node3:9000"]');
  const global = "global: { scrape_interval: 5s, evaluation_interval: 1s }\nrule_files: [rules.yml]\n";
  writeFileSync(join(directory, "prometheus.yml"), global + job.replace("TOKEN", TOKEN).replace(/\["node1.*?\]/, targets));
  const rules = shipped("alerts.yml")
    .replace(/\bfor: \w+/g, `for: ${WAIT_SEC}s`)
    .replaceAll("86400", String(WAIT_SEC));
  writeFileSync(join(directory, "rules.yml"), rules);
  const address = await freeAddress();
  const flags = ["--config.file=prometheus.yml", "--storage.tsdb.path=samples", `--web.listen-address=${address}`];
  const server = new RunningProcess([await installed("prometheus"), ...flags], { cwd: directory, env: {} });
  const get = async (path: string) => {
    const answer = await (await fetch(`http://${address}/api/v1/${path}`)).json();
    expect(answer.error).toBeUndefined();
    return answer.data;
  };
  const query = async (text: string) => (await get(`query?query=${encodeURIComponent(text)}`)).result;
  const values = async (text: string): Promise<number[]> => (await query(text)).map(({ value }) => Number(value[1]));
  const fired = new Set<string>();
  let before: readonly string[] = [];

  /** Waits until exactly these alerts fire, and none is pending. No others may fire on the way, but those of the last state. */
  const untilAlerts = async (...summaries: string[]): Promise<void> => {
    await eventually(async () => {
      const alerts = (await get("alerts")).alerts.map(({ state, annotations }) => ({
        state,
        summary: annotations.summary.replace(/^\d+ chunks/, "N chunks"),
      }));
      for (const { state, summary } of alerts) if (state === "firing") fired.add(summary);
      const shown = alerts.map(({ state, summary }) => `${state}: ${summary}`).sort();
      expect(shown).toEqual(summaries.map((summary) => `firing: ${summary}`).sort());
    });
    expect([...fired].filter((summary) => !summaries.includes(summary) && !before.includes(summary))).toEqual([]);
    fired.clear();
    before = summaries;
  };
  return Object.assign(server, { query, values, untilAlerts });
}

type Prometheus = Awaited<ReturnType<typeof startPrometheus>>;

/** The queries of the dashboard by the title of their panel, with Grafana's variables filled in. */
function dashboard(): Map<string, string[]> {
  const fill = ({ expr }): string => expr.replaceAll("$__rate_interval", "5m").replaceAll("$job", "qdfs");
  return new Map(JSON.parse(shipped("grafana.json")).panels.map(({ title, targets }) => [title, targets.map(fill)]));
}

async function expectDashboard(prometheus: Prometheus, machines: readonly TestMachine[]): Promise<void> {
  const panels = dashboard();
  await eventually(async () => {
    for (const [title, queries] of panels)
      for (const query of queries) expect([title, (await prometheus.values(query)).some(Number.isFinite)]).toEqual([title, true]);
    // Nothing is counted once for each gateway.
    expect(await prometheus.values(panels.get("Free space")[0])).toHaveLength(2 * machines.length);
    expect(await prometheus.values(panels.get("Memory")[0])).toHaveLength(3 * machines.length + SUPERNODES);
    expect(await prometheus.values('sum(qdfs_s3_requests_total{operation="PutObject"})')).toEqual([10 * machines.length + 1]);
  });
}

test.if(WITH_MACHINES)("the loss of any of three machines fires the alerts that are true, and no others", async () => {
  using dir = scratch();
  await using network = await TestNetwork.create(3);
  const { machines, mount } = network;
  // The speed and the free space of the real disk would fire true alerts of their own.
  for (const machine of machines)
    await machine.shell(`cd ${mount}; for disk in data1 data2; do mkdir $disk; mount -t tmpfs disk $disk; done`);
  const start = (machine: TestMachine) => machine.start([...network.list(3, 2), "--bucket", BUCKET], ENV).ready;
  await Promise.all(machines.map(start));
  await machines[0].ok(["bucket", "set", BUCKET, "--quota", "1GiB"]);
  const objects = new StoredObjects();
  const use = async (): Promise<void> => {
    for (const machine of machines) {
      await objects.putSome(machine);
      expect(await statusOf(presign(machine, "missing"))).toBe(404);
    }
    expect((await machines[0].run(["put", "--if-absent", "/etc/hosts", `/${BUCKET}/object-1`])).exit).not.toBe(0);
  };
  await use();
  await using prometheus = await startPrometheus(dir.path, machines);
  await prometheus.untilAlerts(NO_BACKUP);
  await use();
  await statusOf(presign(machines[0], "small", "PUT"), { method: "PUT", body: "1" });
  await expectDashboard(prometheus, machines);

  const leaderOf =
    'qdfs_supernode_up and on (supernode) label_replace(qdfs_supernode_leads == 1, "supernode", "$1", "server", "(.*)")';
  const [{ metric: leader }] = await prometheus.query(leaderOf);
  for (const machine of machines.toSorted((a, b) => Number(b.name === leader.machine) - Number(a.name === leader.machine))) {
    // A dead machine does not even refuse connections.
    await machine.shell("ip link set eth0 down");
    await machine.crash();
    const isDown = `The machine ${machine.name} is down, or none of its servers answers`;
    await prometheus.untilAlerts(NO_BACKUP, isDown, NO_REDUNDANCY, LACKS_SHARDS);
    expect(await prometheus.values(dashboard().get("DataNodes down")[0])).toEqual([2]);
    await machine.shell("ip link set eth0 up");
    await start(machine);
    await prometheus.untilAlerts(NO_BACKUP);
  }
  expect(await prometheus.values('changes(ALERTS_FOR_STATE{alertname="QdfsNoBackup"}[1h])')).toEqual([0]);
});

test.if(WITH_MACHINES)("a single machine's alerts name a lost disk, and its own loss is one alert", async () => {
  using dir = scratch();
  await using network = await TestNetwork.create(1);
  const store = await SeveralDisks.mount(network, 3);
  store.env = ENV;
  await store.create();
  await store.untilWhole(3);
  await using prometheus = await startPrometheus(dir.path, [store.machine]);
  await prometheus.untilAlerts(NO_BACKUP);

  // The first disk has the first SuperNode.
  const node = await store.nodeOn(1);
  const [{ metric }] = await prometheus.query(`qdfs_node_up{node="${node}"}`);
  await store.takeAway(1);
  const isDown = [`${node} (${metric.machine}:${network.mount}/data1) is down`, `sn-1 (${metric.machine}) is down`];
  await prometheus.untilAlerts(NO_BACKUP, NO_REDUNDANCY, ...isDown);

  await store.machine.crash();
  await prometheus.untilAlerts("No DataNode reports: no file can be read or written, or Prometheus does not reach them");
});
