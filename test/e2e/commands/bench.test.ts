/** `qdfs bench` as people and scripts use it. Only the mix `balanced` is a short test. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { HistogramLogReader } from "hdr-histogram-js";
import { BenchCommand } from "../../../src/cli/commands/testing/bench.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import type { BenchResult } from "../../../src/verify/bench/result.ts";
import {
  builtBinary,
  countChanges,
  fails,
  follow,
  isRunning,
  putText,
  scratch,
  startCluster,
  until,
} from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await startCluster();
});
afterAll(() => cluster?.stop());

async function bench(...args: readonly string[]): Promise<BenchResult> {
  const result = (await cluster.rows<BenchResult>(["bench", "--duration", "500ms", "--files", "100", ...args])).at(-1);
  if (result === undefined) throw new Error("no result");
  return result;
}

for (const mix of ["balanced", "read-heavy", "write-heavy", "state-query"]) {
  test.if(LONG || mix === "balanced")(`${mix} runs without an error and gives its figures`, async () => {
    const result = await bench("--mix", mix, "--clients", "4", "--size", "4KiB");
    expect(result).toMatchObject({
      mix,
      clients: 4,
      inFlight: 1,
      sizeBytes: 4096,
      files: 100,
      fsync: true,
      quorum: { n: 3, w: 2, r: 2 },
    });
    const kinds = Object.values(result.operations);
    expect(kinds.reduce((sum, { count }) => sum + count, 0)).toBeGreaterThan(0);
    for (const { count, errors, p50Ms, p95Ms, p99Ms, maxMs } of kinds) {
      expect(errors).toBe(0);
      if (count > 0) expect(0 < p50Ms && p50Ms <= p95Ms && p95Ms <= p99Ms && p99Ms <= maxMs).toBe(true);
    }
    if (mix === "state-query") expect(result.found?.files).toBeGreaterThanOrEqual(100);
    else expect(Object.values(result.perNode).reduce((sum, { puts }) => sum + puts, 0)).toBe(result.operations.put.count);
  });
}

test("--grpc reports the quorum and the DataNodes, passes the check, and refuses restores", async () => {
  const result = await bench("--grpc", "--mix", "balanced", "--files", "4", "--check");
  expect(result).toMatchObject({ grpc: true, quorum: { n: 3, w: 2, r: 2 }, check: { verdict: "ok" } });
  expect(result.operations).toMatchObject({ put: { errors: 0 }, get: { errors: 0 } });
  expect(Object.keys(result.perNode)).toEqual(["dn-1", "dn-2", "dn-3"]);
  const { stderr } = await fails(cluster, Exit.USAGE, ["bench", "--grpc", "--operations", "put,restore"]);
  expect(stderr).toContain("restore cannot be combined with --grpc");
});

test.if(LONG)("an open loop keeps its rate", async () => {
  const { operations } = await bench("--only", "put", "--rate", "100");
  expect(operations.put).toMatchObject({ count: 50, errors: 0 });
});

test.if(LONG)("the history lists each operation, and each get returns what the put of its version wrote", async () => {
  using dir = scratch();
  const file = join(dir.path, "history");
  const { operations } = await bench(
    "--mix",
    "balanced",
    "--clients",
    "2",
    "--in-flight",
    "4",
    "--files",
    "10",
    "--history",
    file,
  );
  const lines = readFileSync(file, "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  expect(lines.length).toBe(operations.put.count + operations.get.count + 10);
  const written = new Map<string, string>();
  for (const { kind, path, version, valueId } of lines) if (kind === "put") written.set(`${path}@${version}`, valueId);
  for (const { kind, path, version, valueId, callNs, returnNs, outcome } of lines) {
    expect(outcome).toBe("ok");
    expect(returnNs).toBeGreaterThan(callNs);
    if (kind === "get") expect(written.get(`${path}@${version}`)).toBe(valueId);
  }
});

test.if(LONG)("the trace has a line per operation, and the report shows its conditions", async () => {
  const { stdout } = await cluster.ok(["bench", "--mix", "balanced", "--duration", "200ms", "--files", "5", "--trace"]);
  expect(stdout.toString()).toMatch(/^client \d+ {2}(put|get) {2,3}\/bench\/\w+\/f\d+ {2}dn-\d {2}v\d+ {2}ok/m);
  expect(stdout.toString()).toContain("N=3 W=2 R=2");
});

test.if(LONG)("--cleanup leaves no file behind, not even in the trash, and keeps the trash of others", async () => {
  const other = `${(await bench("--files", "1", "--count", "1")).directory}/f0000000`;
  await cluster.ok(["rm", other]);
  const { directory } = await bench("--operations", "put=3,get,rm", "--cleanup");
  expect(await cluster.rows(["trash"])).toMatchObject([{ path: other }]);
  expect((await cluster.run(["ls", directory])).exit).toBe(3);
});

test.if(LONG)("--cleanup gives no gap to a paused watcher of another directory", async () => {
  const firstLine = async (...args: readonly string[]) => {
    const { promise, resolve } = Promise.withResolvers<{ position: string }>();
    const watcher = follow(cluster, ["watch", "/photos", ...args], resolve);
    return await promise.finally(watcher.kill);
  };
  const { position } = await firstLine();
  await bench("--files", "3", "--count", "1", "--cleanup");
  await putText(cluster, "/photos/a", "a");
  await cluster.ok(["ls"]); // waits until the SuperNode has read all changes
  expect(await firstLine("--after", position)).toMatchObject({ path: "/photos/a" });
});

describe.if(LONG)("several processes", () => {
  test("share --count", async () => {
    const rows = await cluster.rows<BenchResult>(["bench", "--only", "put", "--procs", "2", "--count", "51"]);
    expect(rows).toMatchObject([{ count: 51, operations: { put: { count: 51, errors: 0 } } }]);
  });

  test("measure together, and all their answers are judged", async () => {
    using dir = scratch();
    const [history, histogram] = [join(dir.path, "history"), join(dir.path, "run.hlog")];
    const given = [
      "--procs",
      "3",
      "--clients",
      "6",
      "--in-flight",
      "2",
      "--keys",
      "zipfian",
      "--size",
      "100-2KiB",
      "--warm-up",
      "200ms",
    ];
    const result = await bench(...given, "--files", "20", "--check", "--history", history, "--histogram", histogram);
    expect(result).toMatchObject({
      procs: 3,
      clients: 6,
      warmUpSec: 0.2,
      keys: "zipfian",
      sizeBytes: 1074,
      check: { verdict: "ok" },
    });
    const { put, get } = result.operations;
    expect([put.errors, get.errors]).toEqual([0, 0]);
    const lines = readFileSync(history, "utf8").trim().split("\n");
    // The preload and the warm-up count, too.
    expect(lines.length).toBeGreaterThan(put.count + get.count + 20);
    expect(result.check?.operationsChecked).toBe(lines.length);
    expect(new Set(lines.map((line) => JSON.parse(line).client)).size).toBeGreaterThanOrEqual(6);
    expect((await cluster.ok(["check", history])).stdout.toString()).toStartWith("ok");
    const counted = result.series.reduce((sum, row) => sum + (row.operations.put?.count ?? 0), 0);
    expect(counted).toBe(put.count);
    expect(histogramCounts(histogram)).toEqual({ put: put.count, get: get.count });
  });

  test("with state queries find the same files", async () => {
    const result = await bench("--mix", "state-query", "--procs", "2", "--files", "30", "--check", "--duration", "500ms");
    expect(result.check?.verdict).toBe("ok");
    expect(result.found?.files).toBeGreaterThanOrEqual(30);
  });

  test("stop at Ctrl-C with the result so far", async () => {
    const untilChanges = await countChanges(cluster);
    const run = startRun("--json", "--files", "20");
    await run.children(2);
    await untilChanges(200);
    run.process.kill("SIGINT");
    expect(await run.process.exited).toBe(Exit.INTERRUPTED);
    const result: BenchResult = JSON.parse(await run.process.stdout.text());
    expect(result.operations.put.count).toBeGreaterThan(0);
    expect(result.durationSec).toBeLessThan(60);
    await run.gone();
  });

  test("continue when one of them dies early or late, and the result names it and is judged", async () => {
    for (const changes of [0, 60]) {
      using dir = scratch();
      const history = join(dir.path, "history");
      const load = ["--operations", "get=5,put=3,rm,create,replace,restore,ls", "--files", "20", "--in-flight", "8"];
      const untilChanges = await countChanges(cluster);
      const run = startRun("--json", "--duration", "3s", "--check", "--history", history, ...load);
      const [first = 0] = await run.children(2);
      await untilChanges(changes);
      process.kill(first, "SIGKILL");
      expect(await run.process.exited).toBe(Exit.INTERRUPTED);
      const result: BenchResult = JSON.parse(await run.process.stdout.text());
      expect(result.missingProcesses?.map(({ message }) => message)).toEqual([
        expect.stringMatching(/^client process \d of 2 ended \(SIGKILL\)$/),
      ]);
      expect(await run.process.stderr.text()).toContain("the result covers the other client processes");
      expect(result.check).toMatchObject({ verdict: "ok", violations: [] });
      expect(result.operations.put.count).toBeGreaterThan(0);
      expect((await cluster.ok(["check", history])).stdout.toString()).toStartWith("ok");
      await run.gone();
    }
  });

  test.each(["SIGKILL", "SIGTERM"] as const)("end when their parent dies by %s, and leave nothing behind", async (signal) => {
    const run = startRun("--check");
    await run.children(2);
    run.process.kill(signal);
    await run.process.exited;
    await run.gone();
    expect(readdirSync(cluster.dir).filter((name) => name.startsWith("qdfs-bench-"))).toEqual([]);
  });

  test("are refused for what they cannot do", async () => {
    await fails(cluster, Exit.USAGE, ["bench", "--procs", "2", "--trace"]);
    await fails(cluster, Exit.USAGE, ["bench", "--procs", "4", "--clients", "3"]);
  });
});

test.if(LONG)("64 writers of one file get their turns", async () => {
  const { operations } = await bench("--only", "put", "--clients", "64", "--files", "1", "--duration", "1s");
  expect(operations.put.errors).toBe(0);
  expect(operations.put.count).toBeGreaterThanOrEqual(64);
});

test.if(LONG)("every example of `qdfs help bench` for a cluster runs", async () => {
  using dir = scratch();
  const env = { ...cluster.env, PATH: `${dirname(builtBinary())}:${process.env.PATH}` };
  for (const [, example] of BenchCommand.usage.examples ?? []) {
    if (example.includes("--s3")) continue; // bench-s3.test.ts has a service for these
    // Long enough, and with enough files, to see that it runs.
    const short = example
      .replaceAll("$0", "qdfs")
      .replace(/ --(duration|warm-up) \S+/g, "")
      .replaceAll(/qdfs bench(?! --compare)/g, "$& --duration 200ms")
      .replaceAll(/qdfs bench(?! --compare)(?![^;]*--files)/g, "$& --files 50");
    const shell = Bun.spawn(["bash", "-euo", "pipefail", "-c", short], { cwd: dir.path, env, stdout: "pipe", stderr: "pipe" });
    const [stdout, stderr] = await Promise.all([shell.stdout.text(), shell.stderr.text()]);
    expect([example, await shell.exited, stderr]).toEqual([example, 0, expect.any(String)]);
    if (example.includes("--compare")) expect(stdout).toMatch(/clients: A 8; B 32.*put p99 ms/s);
  }
  const page = readFileSync(join(dir.path, "run.html"), "utf8");
  expect(page).toContain("<svg ");
  expect(page).not.toMatch(/https?:/);
  expect(histogramCounts(join(dir.path, "run.hlog")).put).toBeGreaterThan(0);
});

test.if(LONG)("an output file that cannot be written is reported before the measurement starts", async () => {
  for (const flag of ["--html", "--histogram", "--history"]) {
    const { stderr } = await fails(cluster, Exit.LOCAL, ["bench", flag, "/nowhere/to/be/found"]);
    expect(stderr.toString()).not.toContain("measuring");
  }
});

/** Operations by kind, as HdrHistogram's own reader counts them. */
function histogramCounts(file: string): Record<string, number> {
  const reader = new HistogramLogReader(readFileSync(file, "utf8"));
  const counts: Record<string, number> = {};
  for (let histogram = reader.nextIntervalHistogram(); histogram !== null; histogram = reader.nextIntervalHistogram()) {
    counts[histogram.tag] = (counts[histogram.tag] ?? 0) + histogram.totalCount;
  }
  return counts;
}

/** Starts a run of two processes. It is a long run unless the flags say otherwise. */
function startRun(...flags: readonly string[]) {
  const load = flags.includes("--operations") ? [] : ["--only", "put", "--duration", "60s"];
  const args = ["bench", "--procs", "2", "--clients", "2", ...load, ...flags];
  const run = Bun.spawn([builtBinary(), ...args], {
    env: { ...cluster.env, TMPDIR: cluster.dir },
    stdout: "pipe",
    stderr: "pipe",
  });
  let seen: readonly number[] = [];
  return {
    process: run,
    /** Waits until this many children run. */
    children: async (count: number) => {
      seen = await until(() => [childrenOf(run.pid)].find(({ length }) => length === count), `${count} client processes`);
      return seen;
    },
    /** Waits until no child is left. */
    gone: () => until(() => !seen.some(isRunning), "the end of all client processes"),
  };
}

function childrenOf(pid: number): number[] {
  const { stdout } = Bun.spawnSync(["ps", "-A", "-o", "pid=,ppid="]);
  const rows = stdout.toString().trim().split("\n");
  return rows.map((row) => row.trim().split(/\s+/).map(Number)).flatMap(([child = 0, parent]) => (parent === pid ? [child] : []));
}
