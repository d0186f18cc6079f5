/** `qdfs bench --check` and `qdfs check` judge real runs, on a healthy cluster and on one whose DataNodes die and freeze. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import type { BenchResult } from "../../../src/verify/bench/result.ts";
import type { RecordedOperation } from "../../../src/verify/check/history.ts";
import { parseHistoryLine } from "../../../src/verify/check/history-file.ts";
import type { Judgement } from "../../../src/verify/check/judge.ts";
import { countChanges, fails, scratch, startSmallCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await startSmallCluster();
});
afterAll(() => cluster?.stop());

async function checked(...args: readonly string[]): Promise<BenchResult> {
  const result = (await cluster.rows<BenchResult>(["bench", "--check", "--duration", "500ms", ...args])).at(-1);
  if (result === undefined) throw new Error("no result");
  return result;
}

test.if(LONG)("the answers of a healthy cluster are linearizable, on many files and on one", async () => {
  for (const files of ["100", "1"]) {
    const { check, operations } = await checked("--mix", "balanced", "--clients", "8", "--in-flight", "4", "--files", files);
    expect(check).toMatchObject({ verdict: "ok", files: Number(files), operationsOpen: 0, notKept: 0, violations: [] });
    expect(check?.operationsChecked).toBe(operations.put.count + operations.get.count + Number(files));
  }
});

test.if(LONG)("the listings of a healthy cluster show what was written", async () => {
  const { check, operations } = await checked("--mix", "state-query", "--clients", "2", "--files", "50");
  expect(check).toMatchObject({ verdict: "ok", operationsChecked: 50, listingsViolated: 0 });
  expect(check?.listingsChecked).toBeGreaterThan(operations.ls.count / 4 - 2);
});

test.if(LONG)("contents of several chunks are judged by all their bytes", async () => {
  const { check } = await checked("--mix", "balanced", "--clients", "2", "--files", "3", "--size", "6MiB");
  expect(check).toMatchObject({ verdict: "ok", files: 3 });
});

test("`qdfs check` judges the history in the same way, and shows the violation after one answer was changed", async () => {
  using dir = scratch();
  const file = join(dir.path, "history");
  const load = ["--mix", "balanced", "--clients", "4", "--files", "5", "--duration", "1s"];
  // On a busy machine, a run may end before any get of a file that was replaced.
  const { check, history, last } = await until(async () => {
    rmSync(file, { force: true });
    const { check } = await checked(...load, "--history", file);
    const history = readFileSync(file, "utf8")
      .trim()
      .split("\n")
      .map((line): RecordedOperation => JSON.parse(line));
    const [last] = history.filter(({ kind }) => kind === "get").sort((a, b) => (b.version ?? 0) - (a.version ?? 0));
    const isBefore = (put: RecordedOperation) =>
      put.kind === "put" && put.path === last?.path && put.version > 1 && put.outcome === "ok" && put.returnNs < last.callNs;
    return history.some(isBefore) && { check, history, last };
  }, "a get follows a replacement");
  const [judged] = await cluster.rows<Judgement>(["check", file]);
  expect(judged).toEqual(expect.objectContaining({ verdict: "ok", operationsChecked: check?.operationsChecked, files: 5 }));

  const first = history.find(({ kind, path }) => kind === "put" && path === last?.path);
  const stale = history.map((operation) =>
    operation === last ? { ...operation, version: first?.version, valueId: first?.valueId } : operation,
  );
  writeFileSync(file, stale.map((operation) => `${JSON.stringify(operation)}\n`).join(""));
  const { stdout } = await fails(cluster, Exit.VIOLATION, ["check", file]);
  expect(stdout.toString()).toStartWith("VIOLATED: 1 file not linearizable");
  expect(stdout.toString()).toContain(`${last?.path}: a stale read: it returned version 1 after`);
});

test.if(LONG)(
  "deletes, conditional puts, restores and listings are in the history and judged, while a DataNode is killed",
  async () => {
    using dir = scratch();
    const file = join(dir.path, "history");
    const load = [
      "--operations",
      "get=3,put,rm=3,create=2,replace,restore,ls", // so often that a few hundred operations have every kind and refusal
      "--files",
      "20",
      "--clients",
      "8",
      "--in-flight",
      "2",
    ];
    const untilChanges = await countChanges(cluster);
    const run = checked(...load, "--duration", "3s", "--history", file);
    await untilChanges(60);
    await cluster.node(0).stop("SIGKILL");
    await Bun.sleep(500); // the length of the outage
    await cluster.node(0).start();
    const { check, operations } = await run;
    expect(check).toMatchObject({ verdict: "ok", files: 20, violations: [] });
    expect(check?.listingsChecked).toBe(operations.ls.count);

    const lines = readFileSync(file, "utf8").trim().split("\n");
    const history = lines.map(parseHistoryLine);
    const has = (what: Partial<RecordedOperation>) => expect(history).toContainEqual(expect.objectContaining(what));
    has({ kind: "rm", outcome: "ok" });
    has({ kind: "rm", outcome: "fail", refusal: "not-found" });
    has({ kind: "put", outcome: "ok", precondition: { absent: true } });
    has({ kind: "put", outcome: "fail", precondition: { absent: true }, refusal: "exists" });
    has({ kind: "put", outcome: "ok", precondition: { version: expect.any(Number) } });
    has({ kind: "restore", outcome: "ok", of: expect.any(Number) });
    const [judged] = await cluster.rows<Judgement>(["check", file]);
    expect(judged).toMatchObject({ verdict: "ok", files: 20, listingsChecked: operations.ls.count });

    const lying = history.findIndex((line) => line.kind === "restore" && line.outcome === "ok");
    writeFileSync(
      file,
      lines
        .with(
          lying,
          (lines[lying] ?? "").replace(/"version":(\d+)/, (_, made) => `"version":${made - 1}`),
        )
        .join("\n"),
    );
    const { stdout } = await fails(cluster, Exit.VIOLATION, ["check", file]);
    expect(stdout.toString()).toStartWith("VIOLATED: 1 file not linearizable");
  },
);

// chaos.test.ts does the same with `qdfs chaos`.
test.if(LONG)("a cluster stays linearizable while DataNodes are killed, frozen and started again", async () => {
  const args = ["--mix", "balanced", "--clients", "8", "--in-flight", "2", "--files", "20", "--duration", "8s"];
  const untilChanges = await countChanges(cluster);
  const run = checked(...args);
  await untilChanges(60);
  // The pauses are the lengths of the faults, and the time between them.
  await cluster.node(0).stop("SIGKILL");
  await Bun.sleep(1500);
  await cluster.node(0).start();
  await Bun.sleep(1000);
  cluster.node(1).signal("SIGSTOP");
  await Bun.sleep(1500);
  cluster.node(1).signal("SIGCONT");
  await cluster.node(2).stop("SIGKILL");
  await cluster.node(2).start();
  const { check, operations } = await run;
  expect(check).toMatchObject({ verdict: "ok", files: 20, violations: [] });
  expect(operations.put.count).toBeGreaterThan(100);
});
