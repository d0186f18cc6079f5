/** What Prometheus' own checker says of our metrics, alerts and their tests. */
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { EventLoopWatch, processMetrics } from "../../src/adapters/telemetry/process-metrics.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { webhookAt } from "../frontends/s3/receiver.ts";
import { ServedS3 } from "../frontends/s3/served.ts";
import { ScriptedCluster } from "../supernode/scripted-cluster.ts";
import { LONG } from "../support/long.ts";
import { manualConfigs, promtool } from "./promtool.ts";

const read = (file: string) => readFileSync(join(import.meta.dir, file), "utf8");
const ofProcess = () => new EventLoopWatch(new FakeRuntime()).metrics() + processMetrics();
const ALERTS = read("../../docs/monitoring/alerts.yml");

test("each alert is made to fire", () => {
  const named = (text: string, key: string) => [...text.matchAll(new RegExp(`- ${key}: (\\w+)`, "g"))].map(([, name]) => name);
  const alerts = named(ALERTS, "alert");
  expect(alerts.length).toBeGreaterThan(10);
  expect([...new Set(named(read("alerts.yml"), "alertname"))].sort()).toEqual(alerts.sort());
});

// Only the long tests download it.
describe.if(LONG || Bun.which("promtool") !== null)("promtool", () => {
  const check = async (metrics: string) => await promtool(["check", "metrics"], import.meta.dir, metrics);

  test("accepts the alert rules, and sees each of them fire", async () => {
    expect(await promtool(["check", "rules", "../../docs/monitoring/alerts.yml"], import.meta.dir)).toContain("SUCCESS");
    expect(await promtool(["test", "rules", "alerts.yml"], import.meta.dir)).toContain("SUCCESS");
  });

  test("accepts the manual's job for Kubernetes", async () => {
    const [job, discovery] = manualConfigs();
    const config = job.replace(/ +static_configs.*\n/, discovery);
    expect(await promtool(["check", "config", "--syntax-only", "/dev/stdin"], import.meta.dir, config)).toContain("SUCCESS");
  });

  test("finds nothing wrong with the metrics of a SuperNode", async () => {
    expect(await check((await ScriptedCluster.of(3)).superNode.metrics() + ofProcess())).toBe("");
  });

  test("finds nothing wrong with the metrics of an S3 gateway", async () => {
    await using s3 = await ServedS3.start({
      metricsAccess: { token: "right" },
      targets: [webhookAt("index", "http://127.0.0.1:1/")],
    });
    await s3.send("PUT", "/photos");
    const metrics = await (await fetch(`${s3.gateway.endpoint}/.metrics`)).text();
    expect(metrics).toContain('qdfs_s3_request_duration_seconds_count{method="PUT",status="200"} 1\n');
    expect(await check(metrics)).toBe("");
    const ofCluster = await fetch(`${s3.gateway.endpoint}/minio/v2/metrics/cluster`, {
      headers: { authorization: "Bearer right" },
    });
    // MinIO's names break the conventions.
    expect(await check((await ofCluster.text()).replace(/^(# \w+ )?minio_.*\n/gm, ""))).toBe("");
  });

  test("finds nothing wrong with the metrics of a DataNode", async () => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    await cluster.until(client.put("/a", Buffer.from("1")));
    const all = [1, 2, 3].map((number) => cluster.member(number).node.metrics());
    expect(all.join("")).toContain('qdfs_operation_duration_seconds_count{operation="put",outcome="done"} 1\n');
    for (const metrics of all) expect(await check(metrics + ofProcess())).toBe("");
  });
});
