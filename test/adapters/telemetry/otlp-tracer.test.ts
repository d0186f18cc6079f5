import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { otlpOptions } from "../../../src/adapters/telemetry/otlp-options.ts";
import { OtlpTracer } from "../../../src/adapters/telemetry/otlp-tracer.ts";
import { HttpRequests } from "../../../src/adapters/transport/http-requests.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import type { Step } from "../../../src/core/ports.ts";
import { until } from "../../support/patience.ts";
import { Collector, factOf } from "./collector.ts";

const STEP: Step = { name: "put", kind: "client", parent: undefined, attributes: { "qdfs.path": "/a", "qdfs.requests": 3 } };
const PARENT = { recorded: `00-${"a".repeat(32)}-${"b".repeat(16)}-01`, not: `00-${"a".repeat(32)}-${"b".repeat(16)}-00` };

function tracerFor(env: Readonly<Record<string, string>>) {
  const runtime = new FakeRuntime(1);
  const options = otlpOptions(env, "qdfs-test", runtime.log);
  if (options === undefined) throw new Error("there is no collector");
  // Requests take real time, so their deadlines are on a clock that stands still.
  return { runtime, tracer: new OtlpTracer(runtime, options, new HttpRequests(new FakeRuntime())) };
}

/** Waits for real answers while the time of the tracer goes on. */
async function advanceUntil(runtime: FakeRuntime, isDone: () => boolean): Promise<void> {
  await until(() => runtime.advanceUntil(isDone, 500), String(isDone));
}

test("spans reach the collector with their parents, times, facts and outcome", async () => {
  using collector = new Collector();
  const env = { OTEL_EXPORTER_OTLP_ENDPOINT: `${collector.url}/`, OTEL_EXPORTER_OTLP_HEADERS: "x-key=a%20b, x-other = 1" };
  const { runtime, tracer } = tracerFor({ ...env, OTEL_SERVICE_NAME: "files" });
  const span = tracer.begin(STEP);
  const failing = tracer.during({ ...STEP, parent: span?.context, kind: "server" }, async (context) => {
    runtime.advance(1.5);
    throw new QdfsError("STORAGE_FULL", context ?? "");
  });
  await expect(failing).rejects.toThrow(span?.context.slice(0, 36));
  span?.end("ALREADY_EXISTS");
  await advanceUntil(runtime, () => collector.spans.length === 2);
  const [inner, outer] = collector.spans;
  expect(span?.context).toBe(`00-${outer?.traceId}-${outer?.spanId}-01`);
  expect(outer).toMatchObject({ name: "put", kind: 3, service: "files" });
  expect(outer?.parentSpanId).toBeUndefined();
  expect(outer?.status).toBeUndefined(); // the caller was refused, and nothing has failed
  expect(inner).toMatchObject({ traceId: outer?.traceId, parentSpanId: outer?.spanId, kind: 2, status: { code: 2 } });
  expect(Number(BigInt(inner?.endTimeUnixNano ?? 0) - BigInt(inner?.startTimeUnixNano ?? 0))).toBeWithin(1_499_000, 1_502_000);
  expect(outer && ["qdfs.path", "qdfs.requests", "qdfs.outcome"].map((name) => factOf(outer, name))).toEqual([
    "/a",
    "3",
    "ALREADY_EXISTS",
  ]);
  const [headers] = collector.headers;
  expect([headers?.get("x-key"), headers?.get("x-other"), headers?.get("content-type")]).toEqual([
    "a b",
    "1",
    "application/json",
  ]);
});

test("a collector that is down costs a bounded queue and one line in the log, and gets the spans later", async () => {
  using collector = new Collector();
  collector.status = 503;
  const { runtime, tracer } = tracerFor({ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `${collector.url}/v1/traces` });
  for (let count = 0; count < 5_000; count += 1) tracer.begin(STEP)?.end("done");
  await advanceUntil(runtime, () => collector.headers.length >= 3);
  expect(runtime.lines.map((line) => line.slice(line.indexOf("warn"), line.indexOf(" to=")))).toEqual([
    "warn  traces cannot be sent",
  ]);
  expect(tracer.metrics()).toContain('qdfs_trace_spans_total{outcome="dropped"} 904\n');
  collector.status = 200;
  await advanceUntil(runtime, () => tracer.metrics().includes('{outcome="sent"} 4096\n'));
  expect(new Set(collector.spans.map(({ spanId }) => spanId)).size).toBe(4_096);
});

test("spans that are redirected to a login page have not arrived", async () => {
  using proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) => (url.endsWith("/login") ? new Response("Sign in") : Response.redirect("/login", 302)),
  });
  const { runtime, tracer } = tracerFor({ OTEL_EXPORTER_OTLP_ENDPOINT: proxy.url.href });
  tracer.begin(STEP)?.end("OK");
  await advanceUntil(runtime, () => runtime.lines.length > 0);
  expect(runtime.lines).toEqual([expect.stringContaining("status 302")]);
});

test("the end of a process sends what is left, and waits half a second at most", async () => {
  using collector = new Collector();
  const { tracer } = tracerFor({ OTEL_EXPORTER_OTLP_ENDPOINT: collector.url });
  tracer.begin(STEP)?.end("done");
  await tracer.close();
  expect(collector.spans).toHaveLength(1);

  const silent = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => {} } });
  const { runtime, tracer: other } = tracerFor({ OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${silent.port}` });
  other.begin(STEP)?.end("done");
  const closed = other.close();
  await Bun.sleep(20);
  runtime.advance(500);
  await closed;
  silent.stop(true);
});

test("a key in the headers or the address of the collector never reaches the log", () => {
  const { log, lines } = new FakeRuntime(1);
  const env = {
    OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "http://me:SECRET@127.0.0.1:4318/?key=SECRET",
    OTEL_EXPORTER_OTLP_PROTOCOL: "grpc",
    OTEL_EXPORTER_OTLP_HEADERS: '"a=SECRET%,b=1%202,Authorization: Bearer SECRET,c=SECRET%0Ax"',
  };
  expect(otlpOptions(env, "qdfs", log)?.headers).toEqual({ a: "SECRET%", b: "1 2" });
  expect(lines).toHaveLength(3);
  expect(lines.join()).not.toContain("SECRET");
});

test("the usual variables decide whether there are traces, and which", () => {
  const at = { OTEL_EXPORTER_OTLP_ENDPOINT: "http://127.0.0.1:4318" };
  const { log, lines } = new FakeRuntime(1);
  const off = [{}, { ...at, OTEL_SDK_DISABLED: "true" }, { ...at, OTEL_TRACES_EXPORTER: "none" }];
  expect(off.filter((env) => otlpOptions(env, "qdfs", log) !== undefined)).toEqual([]);
  expect(lines).toEqual([]);
  expect(otlpOptions({ OTEL_EXPORTER_OTLP_ENDPOINT: "collector" }, "qdfs", log)).toBeUndefined();
  expect(lines).toHaveLength(1);

  const recorded = (sampler: string, argument: string) => {
    const { tracer } = tracerFor({ ...at, OTEL_TRACES_SAMPLER: sampler, OTEL_TRACES_SAMPLER_ARG: argument });
    let own = 0;
    for (let count = 0; count < 2_000; count += 1) if (tracer.begin(STEP) !== undefined) own += 1;
    const below = (parent: string) => tracer.begin({ ...STEP, parent }) !== undefined;
    return { share: Math.round(own / 200) / 10, below: [below(PARENT.recorded), below(PARENT.not)] };
  };
  expect(recorded("", "")).toEqual({ share: 1, below: [true, false] });
  expect(recorded("parentbased_traceidratio", "0.3")).toEqual({ share: 0.3, below: [true, false] });
  expect(recorded("parentbased_always_off", "")).toEqual({ share: 0, below: [true, false] });
  expect(recorded("always_on", "")).toEqual({ share: 1, below: [true, true] });
  expect(recorded("always_off", "")).toEqual({ share: 0, below: [false, false] });
});
