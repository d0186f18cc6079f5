/** Alerts that were written for MinIO keep working. The tests run MinIO and Prometheus, and need root to mount disks. */
import { expect, test } from "bun:test";
import { mkdirSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freeAddress } from "../../src/tools/bench/daemon.ts";
import { PORT_OFFSETS } from "../../src/tools/bench/stores/several-disks.ts";
import { freePort } from "../../src/tools/free-port.ts";
import { run } from "../../src/tools/run-command.ts";
import { installClients } from "../frontends/s3/clients/install.ts";
import { ServedS3 } from "../frontends/s3/served.ts";
import { Deployment } from "../host/minio/deployment.ts";
import { bash, eventually, RunningProcess } from "../install/shell.ts";
import { builtBinary, scratch } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { launch } from "../support/qdfs-server.ts";
import { installed } from "./promtool.ts";

const V3_PATHS = ["", "/cluster", "/cluster/health", "/cluster/erasure-set", "/system", "/system/drive"];
const PATHS = ["v2/metrics/cluster", "prometheus/metrics", ...V3_PATHS.map((path) => `metrics/v3${path}`)];

/** The names of the gauges with their labels, in which the server's own address is replaced. */
async function gaugesAt(endpoint: string, path: string): Promise<string[]> {
  const text = (await (await fetch(`${endpoint}/minio/${path}`)).text()).replaceAll(new URL(endpoint).host, "ADDRESS");
  const samples = [...text.matchAll(/^(minio_\w+)\S*/gm)];
  return samples.flatMap(([series, name]) => (text.includes(`# TYPE ${name} gauge`) ? series : []));
}

test.if(LONG)("MinIO has the same gauges with the same labels at each URL", async () => {
  using dir = scratch();
  // MinIO's version 3 omits every gauge that is 0, so a drive must be offline. A single node never is.
  const deployment = new Deployment(dir.path, { pools: [4] });
  const options = { variables: { MINIO_PROMETHEUS_AUTH_TYPE: "public" } };
  await (await deployment.start(options))[Symbol.asyncDispose]();
  deployment.takeAway(deployment.drives[3]);
  await using minio = await deployment.start(options);
  await using s3 = await ServedS3.start({ metricsAccess: { isPublic: true } });
  for (const path of PATHS) {
    const [theirs, ours] = await Promise.all([minio, s3.gateway].map(({ endpoint }) => gaugesAt(endpoint, path)));
    const current = ours.map((series) => series.replace("cluster_disk_", "cluster_drive_"));
    const unknown = current.filter((series) => !theirs.includes(series) && series !== "minio_cluster_health_nodes_offline_count");
    expect([path, unknown, ours.length > 0]).toEqual([path, [], true]);
  }
});

const RULES = {
  DriveV2: 'avg_over_time(minio_cluster_drive_offline_total{job="v2"}[20s]) > 0',
  DriveV3: "minio_cluster_health_drives_offline_count > 0",
  OwnDrive: "minio_system_drive_offline_count > 0",
  HealthV2: "minio_cluster_health_status < 1",
  HealthV3: "minio_cluster_erasure_set_overall_health < 1",
  Node: "minio_cluster_nodes_offline_total > 0 or minio_cluster_health_nodes_offline_count > 0",
  Space: "minio_cluster_capacity_usable_free_bytes / minio_cluster_capacity_usable_total_bytes < 0.4",
  Scrape: "up == 0",
};

/** Scrapes both versions with Prometheus' default timeout. */
async function startPrometheus(directory: string, target: string, token: string) {
  const jobs = Object.entries({ v2: "/minio/v2/metrics/cluster", v3: "/minio/metrics/v3" });
  const files = {
    "rules.yml": { groups: [{ name: "minio", rules: Object.entries(RULES).map(([alert, expr]) => ({ alert, expr })) }] },
    "prometheus.yml": {
      global: { scrape_interval: "10s", evaluation_interval: "1s" },
      rule_files: ["rules.yml"],
      scrape_configs: jobs.map(([job_name, metrics_path]) => ({
        job_name,
        metrics_path,
        bearer_token: token,
        static_configs: [{ targets: [target] }],
      })),
    },
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), JSON.stringify(content));
  const address = await freeAddress();
  const flags = ["--config.file=prometheus.yml", "--storage.tsdb.path=samples", `--web.listen-address=${address}`];
  const server = new RunningProcess([await installed("prometheus"), ...flags], { cwd: directory, env: {} });
  const query = async (text: string) =>
    (await (await fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(text)}`)).json()).data.result;
  const firing = async (): Promise<string[]> => (await query("ALERTS")).map(({ metric }) => metric.alertname).sort();
  return Object.assign(server, {
    read: async (text: string): Promise<number> => Number((await query(text))[0].value[1]),
    untilFiring: (...alerts: string[]) => eventually(async () => expect(await firing()).toEqual(alerts.sort())),
  });
}

test.if(LONG)("MinIO's alerts fire in Prometheus when disks fill up and fail, until no server is left", async () => {
  using dir = scratch();
  using mounts = new DisposableStack();
  const disks = [1, 2, 3].map((number) => join(dir.path, `disk${number}`));
  for (const disk of disks) {
    mkdirSync(disk);
    run(["mkfs.ext4", "-q", "-m", "0", `${disk}.img`, "2G"]);
    run(["mount", "-o", "loop", `${disk}.img`, disk]);
    mounts.defer(() => void run(["umount", "--lazy", disk]));
    // disk-faults fails only disks that have this mark.
    writeFileSync(join(disk, "lost+found/test-disk"), "");
  }
  const faults = join(dir.path, "disk-faults");
  run(["cc", "-o", faults, join(import.meta.dir, "../e2e/bad-year/disk-faults.c")]);
  const flags = ["--port", String(await freePort(PORT_OFFSETS))];
  await using server = await launch(join(dir.path, "disk{1...3}"), flags, builtBinary(), { HOME: dir.path });
  await server.ready;

  // Unlike the root key, a user can be looked up only with a quorum.
  if (Bun.which("mc") === null) await installClients();
  const script = `mc alias set root ${server.endpoint} ${server.accessKey} ${server.secretKey}
    mc admin user add root chief chief-secret
    mc admin policy attach root consoleAdmin --user chief
    mc alias set chief ${server.endpoint} chief chief-secret
    mc admin prometheus generate chief`;
  const job = await new RunningProcess(bash(script), { env: { PATH: process.env.PATH, HOME: dir.path, MC_UPDATE: "off" } }).ok();
  await using prometheus = await startPrometheus(dir.path, new URL(server.endpoint).host, /bearer_token: (\S+)/.exec(job)[1]);
  await eventually(async () => expect(await prometheus.read("minio_cluster_drive_online_total")).toBe(3));
  const { blocks, bsize } = statfsSync(disks[0]);
  expect((await prometheus.read("minio_cluster_capacity_raw_total_bytes")) / (blocks * bsize)).toBeCloseTo(3, 1);
  expect(await prometheus.read("minio_cluster_nodes_online_total")).toBe(1);
  await prometheus.untilFiring();

  for (const disk of disks) run(["fallocate", "-l", "1200M", join(disk, "lost+found/other-program")]);
  await prometheus.untilFiring("Space");

  const ofDrives = ["DriveV2", "DriveV3", "OwnDrive"];
  run([faults, "cut", disks[0]]);
  await prometheus.untilFiring("Space", ...ofDrives);
  expect(await prometheus.read("minio_cluster_drive_offline_total")).toBe(1);

  run([faults, "cut", disks[1]]);
  await prometheus.untilFiring("Space", "HealthV2", "HealthV3", ...ofDrives);
  expect(await prometheus.read("minio_cluster_drive_offline_total")).toBe(2);

  run([faults, "cut", disks[2]]);
  await prometheus.untilFiring("HealthV2", "HealthV3", ...ofDrives);
  expect(await prometheus.read("minio_cluster_drive_offline_total")).toBe(3);
  expect(await prometheus.read("min(min_over_time(up[1h]))")).toBe(1);
});
