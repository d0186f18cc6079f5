/** What servers report at /metrics. `promtool check metrics` has the same rules. */
import { expect, test } from "bun:test";
import { amounts, durations, metric, withNumberedLabels } from "../../../src/core/base/metrics/exposition.ts";
import { Histogram } from "../../../src/core/base/metrics/histogram.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";
import { ScriptedCluster } from "../../supernode/scripted-cluster.ts";

/** The type of each metric, by name. */
function typesIn(text: string): ReadonlyMap<string, string> {
  return new Map([...text.matchAll(/^# TYPE (\w+) (\w+)$/gm)].map(([, name = "", type = ""]) => [name, type]));
}

test("counters, and only these, have names that end in _total", async () => {
  const superNode = (await ScriptedCluster.of(3)).superNode.metrics();
  const dataNode = new MemoryCluster().member(1).node.metrics();
  for (const text of [superNode, dataNode]) {
    const types = typesIn(text);
    expect(types.size).toBeGreaterThan(10);
    for (const [name, type] of types) expect([name, type === "counter"]).toEqual([name, name.endsWith("_total")]);
  }
  const shared = [...typesIn(superNode).keys()].filter((name) => typesIn(dataNode).has(name));
  // Sums over all servers would mean nothing if both kinds had the same series. Those of workers differ in their label.
  expect(shared.filter((name) => !name.startsWith("qdfs_worker_"))).toEqual([]);
  const workersIn = (text) => new Set(text.match(/worker="[^"]+"/g));
  expect([...workersIn(superNode).intersection(workersIn(dataNode))]).toEqual([]);
});

test("a histogram counts what is at or below each bound, in seconds", () => {
  const took = new Histogram();
  for (const ms of [0.01, 1, 1.1, 99_000]) took.observe(ms);
  const lines = durations("took_seconds", "Time.", [['kind="read"', took]]).split("\n");
  expect(lines.slice(0, 3)).toEqual([
    "# HELP took_seconds Time.",
    "# TYPE took_seconds histogram",
    'took_seconds_bucket{kind="read",le="0.000125"} 1',
  ]);
  expect(lines).toContain('took_seconds_bucket{kind="read",le="0.001"} 2');
  expect(lines).toContain('took_seconds_bucket{kind="read",le="0.002"} 3');
  expect(lines.slice(-5)).toEqual([
    'took_seconds_bucket{kind="read",le="32.768"} 3',
    'took_seconds_bucket{kind="read",le="+Inf"} 4',
    'took_seconds_sum{kind="read"} 99.00211',
    'took_seconds_count{kind="read"} 4',
    "",
  ]);
  const sizes = new Histogram();
  sizes.observe(3);
  expect(amounts("sizes", "Sizes.", [["", sizes]])).toContain('sizes_bucket{le="2"} 0\nsizes_bucket{le="4"} 1\n');
  expect(metric("seen_total", "Seen.", [["", 3]])).toEndWith("# TYPE seen_total counter\nseen_total 3\n");
});

test("labels with names get numbers, also if a name has quotes, and other labels stay", () => {
  const text = 'a{bucket="x\\",kind=\\"y"} 1\nb{kind="get",bucket="z"} 2\nc{target="/mnt",bucket="z"} 3\n';
  const numbered = 'a{bucket="#12"} 1\nb{kind="get",bucket="#1"} 2\nc{target="#4",bucket="#1"} 3\n';
  expect(withNumberedLabels(text, ["bucket", "target"], ({ length }) => length)).toBe(numbered);
});
