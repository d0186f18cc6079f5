/** The way of a request from a gateway through a SuperNode to a trace, in virtual time. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../../src/adapters/runtime/fake-runtime.ts";
import { Trace } from "../../../../src/client/admin/trace.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { REPORT_WAIT_MS } from "../../../../src/core/limits.ts";
import { RequestLog } from "../../../../src/frontends/s3/log/request-log.ts";
import { newRecord } from "../../../../src/frontends/s3/log/request-record.ts";
import { SuperNodeLink } from "../../../../src/frontends/s3/supernode-link.ts";
import { TraceFeed } from "../../../../src/frontends/s3/trace/feed.ts";
import { SILENT_MS, TRACE_LEASE_MS, TraceRelay } from "../../../../src/supernode/monitoring/trace-relay.ts";

const ALL = { user: "", bucket: "", statuses: [], durationMsMin: 0 };

class World {
  runtime = new FakeRuntime();
  relays = new Map(["a", "b"].map((address) => [address, new TraceRelay(this.runtime)]));
  calls = 0;

  async call(address, ask, isCut = false) {
    this.calls += 1;
    if (isCut) throw new QdfsError("CLUSTER_UNREACHABLE", "no connection");
    return await ask(this.relays.get(address));
  }

  gateway(name, address) {
    const { runtime } = this;
    const log = new RequestLog(runtime, {});
    const state = { isCut: false };
    const send = (to, request) => this.call(to, (relay) => relay.feed(request), state.isCut);
    const reportPorts = (request) => this.call(address, (relay) => relay.report(request), state.isCut);
    const feed = new TraceFeed({ timers: runtime.timers, log, process: 1, send });
    feed.collect(name);
    const link = new SuperNodeLink({
      runtime,
      calls: { reportToAny: async (request) => ({ ...(await reportPorts(request)), address }), at: () => ({ reportPorts }) },
      gateway: { id: runtime.random.hex(8), name, processes: 1 },
      onTraces: (target) => feed.follow(target),
    });
    const serve = (key, { tookMs = 0, ...fields } = {}) => {
      const record = { ...newRecord("s3", "GET", "10.0.0.1"), bucket: "photos", key, status: 200, ...fields };
      const exchange = { target: "/", httpVersion: "1.1", rawHeaders: [], responseHeaders: {}, firstByteMs: 0 };
      if (log.hasListeners) log.announce(record, runtime.clock.monotonicMs() - tookMs, exchange);
    };
    return Object.assign(state, { log, serve, stop: () => this.run(feed.close().then(() => link.stop())) });
  }

  async run(promise) {
    let isSettled = false;
    const settle = () => {
      isSettled = true;
    };
    promise.then(settle, settle);
    expect(this.runtime.advanceUntil(() => isSettled, 20_000)).toBeTrue();
    return await promise;
  }

  trace(filter = {}, isCut = () => false) {
    const read = (address, { filter, isLast }) =>
      this.call(address, (relay) => (isLast ? relay.end(filter.id) : relay.read(filter)), isCut(address));
    const sources = { runtime: this.runtime, addresses: () => [...this.relays.keys()], refreshAddresses: async () => {}, read };
    return this.run(Trace.open(sources, { ...ALL, ...filter }));
  }

  /** The keys of the requests, and the texts of the notices. */
  async shown(trace, afterMs = 100) {
    this.runtime.advance(afterMs);
    return (await this.run(trace.take(0))).map((event) => event.message ?? JSON.parse(event.request.details).key);
  }
}

test("without a trace, a gateway collects nothing and makes no calls besides its reports", async () => {
  const world = new World();
  const gateway = world.gateway("one", "a");
  const expectIdle = () => {
    world.runtime.advance(1_000);
    const before = world.calls;
    world.runtime.advance(REPORT_WAIT_MS - 2_000);
    expect([gateway.log.hasListeners, world.calls]).toEqual([false, before]);
  };
  expectIdle();
  const trace = await world.trace();
  expect(gateway.log.hasListeners).toBeTrue();
  await world.run(trace.close());
  expectIdle();
});

test("gateways stop collecting when the reader of a trace has vanished", async () => {
  const world = new World();
  const gateway = world.gateway("one", "a");
  let isGone = false;
  await world.trace({}, () => isGone);
  isGone = true;
  world.runtime.advance(TRACE_LEASE_MS + 2_000);
  expect(gateway.log.hasListeners).toBeFalse();
});

test("each trace gets what its filter wants from the gateways of all SuperNodes", async () => {
  const world = new World();
  const [one, two] = [world.gateway("one", "a"), world.gateway("two", "b")];
  const filters = [{ user: "anna" }, { bucket: "other" }, { statuses: ["403", "5xx"] }, { durationMsMin: 100 }];
  const traces = [];
  for (const filter of filters) traces.push(await world.trace(filter));
  expect(traces[0].heard).toEqual(["one", "two"]);
  one.serve("plain", { status: 404, tookMs: 99 });
  one.serve("of anna", { who: "user:anna" });
  one.serve("denied", { status: 403, accessKey: "anna" });
  world.runtime.advance(50);
  two.serve("copied", { source: "/other/a" });
  two.serve("failed", { status: 503, bucket: "other", tookMs: 100 });
  const shown = [];
  for (const trace of traces) shown.push(await world.shown(trace));
  expect(shown).toEqual([["of anna", "denied"], ["copied", "failed"], ["denied", "failed"], ["failed"]]);
});

test("a gateway that starts during a trace is heard from its first request to its last", async () => {
  const world = new World();
  const trace = await world.trace();
  const gateway = world.gateway("late", "b");
  gateway.serve("first");
  expect((await world.shown(trace)).sort()).toEqual(["first", "the gateway late is heard from now on"]);
  gateway.serve("last");
  await gateway.stop();
  expect(await world.shown(trace, 3 * SILENT_MS)).toEqual(["last"]);
});

test("a trace is told of a gateway that cannot be heard, but not of one that is idle", async () => {
  const world = new World();
  const [cut] = [world.gateway("cut", "a"), world.gateway("idle", "a")];
  const trace = await world.trace();
  cut.isCut = true;
  cut.serve("lost");
  const silent = "the gateway cut cannot be heard, so its requests are missing";
  expect(await world.shown(trace, 3 * SILENT_MS)).toEqual([silent]);
  expect(await world.shown(await world.trace())).toEqual([silent]);
  cut.isCut = false;
  expect(await world.shown(trace, 2_000)).toEqual([
    "the gateway cut is heard from now on",
    expect.stringContaining("up to 1 request"),
  ]);
});

test("a trace reports the outage of a SuperNode, and goes on after its restart", async () => {
  const world = new World();
  const gateway = world.gateway("one", "a");
  const trace = await world.trace();
  world.relays.get("a").stop();
  expect(await world.shown(trace, 2_000)).toEqual([expect.stringContaining("the SuperNode at a does not answer")]);
  world.relays.set("a", new TraceRelay(world.runtime));
  expect(await world.shown(trace, 6_000)).toEqual(["the SuperNode at a answers again", "the gateway one is heard from now on"]);
  gateway.serve("after");
  expect(await world.shown(trace)).toEqual(["after"]);
  await expect(world.trace({}, () => true)).rejects.toMatchObject({ code: "CLUSTER_UNREACHABLE" });
});

test("a reader that falls behind is told exactly how many requests it has missed", async () => {
  const world = new World();
  const gateway = world.gateway("one", "a");
  const trace = await world.trace();
  const statement = { Sid: "s".repeat(60_000) };
  // The first burst overflows the queue of the gateway, and the second one that of the reader.
  for (const _ of [1, 2]) {
    for (let count = 0; count < 200; count++) gateway.serve("large", { statement });
    world.runtime.advance(1_000);
  }
  const events = await world.run(trace.take(0));
  expect(events.length).toBeLessThan(200);
  expect(events.at(-1)).toMatchObject({ kind: "dropped", count: 400 - (events.length - 1) });
});

test("a read that has waited returns no request, because its caller may have lost its right meanwhile", async () => {
  const world = new World();
  const [relay, filter] = [world.relays.get("a"), { ...ALL, id: "x" }];
  await relay.read(filter);
  const waiting = relay.read(filter);
  const requests = [{ callers: [], buckets: [], status: 200, durationMs: 1, details: "{}" }];
  relay.feed({ gateway: "g", process: 1, traces: ["x"], requests, dropped: 0 });
  expect([(await waiting).requests, (await relay.read(filter)).requests]).toEqual([[], requests]);
});
