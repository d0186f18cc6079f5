/** Traces and logs of real processes, from the client to the disks. */

import { expect, test } from "bun:test";
import { Exit } from "../../src/core/base/errors.ts";
import { type CollectedSpan, Collector, factOf } from "../adapters/telemetry/collector.ts";
import { bytesOf, fails, putText, startCluster, until } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { S3Gateway } from "../support/s3-gateway.ts";

const CALLER = "00f067aa0ba902b7";

test.if(LONG)("a put is one trace from the client to the disks, and the logs name the one that failed", async () => {
  using collector = new Collector();
  const env = { OTEL_EXPORTER_OTLP_ENDPOINT: collector.url };
  const json = ["--log-format", "json"];
  await using cluster = await startCluster({ nodes: 0, wait: false, superFlags: json, env });
  for (let count = 0; count < 3; count += 1) await cluster.addNode(...json).start();
  await cluster.waitFor(({ state, nodes }) => state === "ok" && nodes.length === 3);

  const traced = (traceId: string) => ({ env: { TRACEPARENT: `00-${traceId}-${CALLER}-01` } });
  const below = (parent: CollectedSpan | undefined, name: string) =>
    collector.spans.filter(
      (span) => span.name === name && span.traceId === parent?.traceId && span.parentSpanId === parent.spanId,
    );

  const small = "1".repeat(32);
  await putText(cluster, "/a", "hello", traced(small));
  const put = await until(() => collector.spans.find(({ name, traceId }) => name === "put" && traceId === small), "the put");
  expect(put).toMatchObject({ parentSpanId: CALLER, service: "qdfs", kind: 3 });
  const [coordinated] = await until(
    () => below(put, "coordinate put").length === 1 && below(put, "coordinate put"),
    "its coordinator",
  );
  const accepts = () => below(coordinated, "accept");
  const commits = () => accepts().flatMap((accept) => below(accept, "commit"));
  await until(() => commits().length === 3, "the commits of all replicas");
  expect(new Set(accepts().map((accept) => factOf(accept, "qdfs.node")))).toEqual(new Set(["dn-1", "dn-2", "dn-3"]));
  expect(new Set([coordinated, ...accepts()].map((span) => span && factOf(span, "qdfs.operation"))).size).toBe(1);

  const large = "2".repeat(32);
  await cluster.ok(["put", "-", "/large"], { stdin: bytesOf(200_000), ...traced(large) });
  const sent = () => collector.spans.filter(({ name, traceId }) => name === "send chunk" && traceId === large);
  await until(() => sent().flatMap((span) => below(span, "PUT /chunks")).length >= 2, "the chunk at two DataNodes");

  // S3 clients may know nothing of traces. Then the gateway begins one.
  await using gateway = await S3Gateway.start(cluster);
  expect((await gateway.send("PUT", "/photos")).status).toBe(200);
  const stored = await gateway.send("PUT", "/photos/a", { body: "x" });
  const traceId = stored.headers.get("x-amz-request-id");
  const served = await until(
    () => collector.spans.find((span) => span.name === "S3 PUT" && span.traceId === traceId),
    "its span",
  );
  const [change] = await until(() => below(served, "put").length === 1 && below(served, "put"), "its put");
  await until(() => below(change, "coordinate put").length === 1, "the coordinator of its put");

  for (const node of cluster.nodes.slice(1)) await node.stop("SIGKILL");
  const failed = "3".repeat(32);
  const { stderr } = await fails(cluster, Exit.UNAVAILABLE, ["put", "-", "/a"], { stdin: "x", ...traced(failed) });
  const [, operation] = /operation ([0-9a-f]{16}), trace 3{32} in the logs of the servers/.exec(stderr) ?? [];
  const log = cluster.node(0).stderr().trim().split("\n");
  const lines = log.map((line): Record<string, unknown> => JSON.parse(line));
  expect(lines.filter(({ time, level, message }) => !time || !level || !message)).toEqual([]);
  const line = lines.find((one) => one.operation === operation);
  expect(line).toMatchObject({
    message: "an operation failed",
    what: "put",
    path: "/a",
    trace: failed,
    code: "QUORUM_UNAVAILABLE",
  });

  await cluster.node(0).stop("SIGTERM");
  const last = cluster.node(0).stderr().trim().split("\n").at(-1) ?? "";
  expect(JSON.parse(last)).toMatchObject({ level: "info", message: "qdfs datanode dn-1: SIGTERM, stopping" });
});
