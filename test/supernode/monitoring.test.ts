/** What a SuperNode remembers of the past (src/supernode/monitoring). */
import { describe, expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { Histogram } from "../../src/core/base/metrics/histogram.ts";
import { LOW_SPACE_BYTES } from "../../src/core/limits.ts";
import { LoadHistory } from "../../src/supernode/monitoring/load-history.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { heartbeat, ScriptedCluster } from "./scripted-cluster.ts";

const LAST_MINUTES = { spanMs: 900_000, nodes: true };
const LAST_DAY = { spanMs: 86_400_000, nodes: false };

/** A DataNode that counts how long its reads took. */
class Reporter {
  readonly #runtime: FakeRuntime;
  readonly #history: LoadHistory;
  readonly #number: number;
  #times = new Histogram();
  #run = 1;

  constructor(runtime: FakeRuntime, history: LoadHistory, number: number) {
    this.#runtime = runtime;
    this.#history = history;
    this.#number = number;
    this.report();
  }

  restart(): void {
    this.#run += 1;
    this.#times = new Histogram();
  }

  report(...tookMs: readonly number[]): void {
    for (const ms of tookMs) this.#times.observe(ms);
    const readTimes = [...this.#times.counts];
    this.#history.heard(this.#number, { run: `${this.#run}`, readTimes, writeTimes: [] });
    this.#runtime.advance(500);
  }
}

describe("the history of the load", () => {
  test("has the reads of each step, also if a heartbeat came twice or a DataNode was restarted", () => {
    const runtime = new FakeRuntime();
    const history = new LoadHistory(runtime.clock);
    const [one, two] = [new Reporter(runtime, history, 1), new Reporter(runtime, history, 2)];
    one.report(1, 1, 1, 100);
    one.report();
    two.report(8);
    one.restart();
    one.report(1);
    runtime.advance(10_000 - runtime.clock.monotonicMs());
    const { stepMs, endMs, series } = history.reply(LAST_MINUTES);
    expect([stepMs, endMs]).toEqual([5_000, runtime.clock.wallMs()]);
    expect(series.map(({ node, reads }) => [node, reads])).toEqual([
      [0, [6, 0]],
      [1, [5, 0]],
      [2, [1, 0]],
    ]);
    expect(series[0]?.readP50Us[0]).toBeWithin(750, 1_250);
    expect(series[0]?.readP99Us[0]).toBeWithin(80_000, 125_000);
    expect([series[0]?.readP99Us[1], series[0]?.writes]).toEqual([0, [0, 0]]);
  });

  test("keeps 15 minutes in short steps and a day in minutes, however long it runs", () => {
    const runtime = new FakeRuntime();
    const history = new LoadHistory(runtime.clock);
    const one = new Reporter(runtime, history, 1);
    for (let minute = 0; minute < 2 * 1_440; minute += 1) {
      one.report(1);
      runtime.advance(59_500);
    }
    const [day] = history.reply(LAST_DAY).series;
    expect([day?.reads.length, new Set(day?.reads)]).toEqual([1_440, new Set([1])]);
    const [minutes] = history.reply(LAST_MINUTES).series;
    expect([minutes?.reads.length, minutes?.reads.reduce((sum, count) => sum + count)]).toEqual([180, 15]);
    expect(history.reply({ spanMs: 60_000, nodes: false }).series[0]?.reads).toHaveLength(12);
    runtime.advance(3 * 86_400_000);
    expect(new Set(history.reply(LAST_DAY).series[0]?.reads)).toEqual(new Set([0]));
    history.keep(new Set());
    expect(history.reply(LAST_MINUTES).series.map(({ node }) => node)).toEqual([0]);
  });

  test("comes from the operations of clients", async () => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    cluster.runtime.advance(2_000); // each DataNode has sent a heartbeat
    for (const path of ["/a", "/b", "/c"]) await cluster.until(client.put(path, Buffer.from("1")));
    await cluster.until(client.read("/a"));
    const refused = client.put("/a", Buffer.from("2"), { ifAbsent: true });
    await cluster.until(refused.catch(() => undefined));
    const metrics = [1, 2, 3].map((number) => cluster.member(number).node.metrics()).join("");
    expect(metrics).toContain('_count{operation="put",outcome="ALREADY_EXISTS"} 1\n');
    cluster.runtime.advance(10_000);
    const [all, ...nodes] = (await cluster.until(client.history(LAST_MINUTES))).series;
    const total = (counts: readonly number[] = []) => counts.reduce((sum, count) => sum + count, 0);
    expect([total(all?.reads), total(all?.writes), nodes.length]).toEqual([1, 3, 3]);
    expect(Math.max(...(all?.writeP99Us ?? []))).toBeGreaterThan(0);
  });
});

describe("the events", () => {
  const told = (cluster: ScriptedCluster) => cluster.events.find({ after: 0, sinceMs: 0, limit: 0 });
  const kinds = (cluster: ScriptedCluster) => told(cluster).map(({ kind, node }) => `${kind} ${node}`);

  test("say who came and went, and whether files were available", async () => {
    const cluster = await ScriptedCluster.of(3);
    expect(kinds(cluster).slice(0, 2)).toEqual(["supernode-started 0", "node-joined 1"]);
    const before = told(cluster).at(-1)?.serial ?? 0;
    for (const reach of ["unreachable", "up"] as const) {
      for (const number of [2, 3]) cluster.node(number).reach = reach;
      cluster.runtime.advance(12_000);
    }
    const { events } = await cluster.until(cluster.superNode.events({ after: before, sinceMs: 0, limit: 0 }));
    const counted = events.map(({ kind }) => kind).sort();
    expect(counted).toEqual(["files-available", "files-unavailable", "node-down", "node-down", "node-up", "node-up"]);
    expect(events.find(({ kind }) => kind === "files-unavailable")?.severity).toBe("critical");
  });

  test("do not call it a failure if DataNodes were stopped", async () => {
    const cluster = await ScriptedCluster.of(3);
    for (const number of [2, 3]) {
      cluster.node(number).reach = "unreachable";
      await cluster.superNode.heartbeat(heartbeat(number, { leaving: true }));
    }
    expect(kinds(cluster).slice(-3)).toEqual(["node-stopped 2", "node-stopped 3", "files-stopped 0"]);
    expect(cluster.runtime.lines.filter((line) => line.includes("warn"))).toEqual([]);
  });

  test("say that files cannot be read only once that is so", async () => {
    const cluster = await ScriptedCluster.of(4, "n=4,w=3,r=2");
    for (const number of [2, 3, 4]) {
      cluster.node(number).reach = "unreachable";
      await cluster.superNode.heartbeat(heartbeat(number, { leaving: true }));
    }
    expect(told(cluster).flatMap(({ words }) => (words.startsWith("some files") ? [words] : []))).toEqual([
      "some files cannot be written: DataNodes were stopped",
      "some files cannot be read or written: DataNodes were stopped",
    ]);
  });

  test("name full disks as the cause if all DataNodes are up", async () => {
    const cluster = await ScriptedCluster.of(3);
    for (const number of [2, 3]) await cluster.superNode.heartbeat(heartbeat(number, { freeBytes: 0 }));
    const outages = told(cluster).filter(({ words }) => words.startsWith("some files"));
    expect(outages.map(({ kind, words }) => [kind, words])).toEqual([
      ["files-unavailable", "some files cannot be written: too few of their replicas have room"],
    ]);
  });

  test("say which alarm rose and fell, without the names of files", async () => {
    const cluster = await ScriptedCluster.of(3);
    const alarm = { kind: "corrupt", count: 1, words: ["/secret is damaged"] };
    for (const alarms of [[alarm], [alarm], []]) await cluster.superNode.heartbeat(heartbeat(2, { alarms }));
    await cluster.superNode.heartbeat(heartbeat(3, { freeBytes: LOW_SPACE_BYTES - 1 }));
    const raised = told(cluster).filter(({ kind }) => kind.startsWith("alarm"));
    expect(raised.map(({ kind, words }) => [kind, words])).toEqual([
      ["alarm-raised", "dn-2: copies are damaged, missing or unreadable, and not repaired yet"],
      ["alarm-cleared", "dn-2: no longer: copies are damaged, missing or unreadable, and not repaired yet"],
      ["alarm-raised", "dn-3: little disk space is left"],
    ]);
  });

  test("tell of repaired copies together", async () => {
    const cluster = await ScriptedCluster.of(3);
    const report = (badCopiesRepaired: number) => cluster.superNode.heartbeat(heartbeat(2, { badCopiesRepaired }));
    await report(7);
    for (let minute = 0; minute < 3; minute += 1) {
      for (const more of [1, 2]) await report(7 + 2 * minute + more);
      cluster.runtime.advance(61_000);
    }
    const repaired = told(cluster).filter(({ kind }) => kind === "copies-repaired");
    expect(repaired.length).toBeWithin(1, 4);
    expect(repaired[0]?.words).toMatch(/^dn-2 has repaired \d cop(y that was|ies that were) damaged, missing or outdated$/);
  });
});

test("the status says how quickly the DataNodes answer each other, if somebody wants to know, and only what is still true", async () => {
  const cluster = await ScriptedCluster.of(3);
  const peers = [{ number: 1, lookUpMs: 1, acceptMs: 2, lookUpDeviationMs: 0, acceptDeviationMs: 0 }];
  for (const number of [2, 3]) await cluster.superNode.heartbeat(heartbeat(number, { peers }));
  const seen = async (wanted: boolean) => {
    const { nodes } = await cluster.until(cluster.superNode.status({ eventual: true, peers: wanted }));
    return nodes.map((node) => node.peers);
  };
  expect(await seen(true)).toEqual([[], peers, peers]);
  expect(await seen(false)).toEqual([[], [], []]);
  cluster.node(3).reach = "unreachable";
  cluster.runtime.advance(12_000);
  expect((await seen(true))[2]).toEqual([]);
});
