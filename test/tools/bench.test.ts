import { expect, test } from "bun:test";
import { contentsOf, drive, longestGapMs } from "../../src/tools/bench/load.ts";
import type { StoreResult } from "../../src/tools/bench/measure.ts";
import { WORKLOADS } from "../../src/tools/bench/mounts.ts";
import { mountBlocks } from "../../src/tools/bench/mounts-page.ts";
import { formatHeadlines, formatPage, type Run } from "../../src/tools/bench/page.ts";
import { diaryIn } from "../support/diary.ts";

const MIB = 2 ** 20;

function store(name: string, api: "s3" | "own", putsPerSec: readonly number[], more: Partial<StoreResult> = {}): StoreResult {
  const round = (perSec: number) => ({ count: 10, failed: 0, perSec, p99Ms: 5, writtenBytes: 2048 });
  const loads = [
    { sizeBytes: 4096, kind: "put" as const, inFlight: 32, rounds: putsPerSec.map(round) },
    { sizeBytes: 64 * MIB, kind: "get" as const, inFlight: 1, rounds: [round(2)] },
  ];
  const description = { name, api, version: "1.0", servers: "3", copies: "3", flushed: "2 copies" };
  return { ...description, loads, diskRatios: {}, memoryMib: { idle: 50 }, longestWaitMs: { killed: 30 }, ...more };
}

function runOf(...stores: StoreResult[]): Run {
  const sizes = [
    { bytes: 4096, inFlight: [32], objects: 1 },
    { bytes: 64 * MIB, inFlight: [1], objects: 1 },
  ] as const;
  return {
    machine: { cores: 2, processor: "Some CPU", memoryBytes: 8 * 2 ** 30, fileSystem: "ext4", flushMs: 0.25 },
    settings: { sizes, rounds: 3, durationMs: 1000, awayMs: 4000, treeFiles: 5000 },
    stores,
    commands: [{ what: "`qdfs cat`", ms: 21.04 }],
  };
}

const betterRows = (run: Run) => formatPage(run).match(/^\|.*\*\*.*$/gm);

test("the page has the median of the rounds, and large objects in MiB/s", () => {
  const page = formatPage(runOf(store("qdfs", "s3", [9000, 1234, 100]), store("Other", "s3", [20])));
  expect(page).toContain("| put 4 KiB, 32 at a time, per second | 1,230 | 20 |");
  expect(page).toContain("| get 64 MiB, 1 at a time, MiB/s | 128 | 128 |");
  expect(page).toContain("| put 64 MiB, 1 at a time, MiB/s | – | – |");
});

test("others are bold with a higher rate or a lower cost, through the same interface", () => {
  const others = [
    store("Fast", "s3", [200]),
    store("Small", "s3", [50], { memoryMib: { idle: 10 } }),
    store("Own", "own", [300]),
  ];
  expect(betterRows(runOf(store("qdfs", "s3", [100]), store("qdfs", "own", [400]), ...others))).toEqual([
    "| put 4 KiB, 32 at a time, per second | 100 | **200** | 50 |",
    "| memory when idle, MiB | 50 | 50 | **10** |",
  ]);
  expect(betterRows(runOf(store("qdfs", "s3", [100]), store("Equal", "s3", [100])))).toBeNull();
});

test("the page says when operations failed, and when a writer waited until the node was back", () => {
  const rounds = [{ count: 1, failed: 7, perSec: 1, p99Ms: 1, writtenBytes: 1 }];
  const failing = store("qdfs", "s3", [], {
    loads: [{ sizeBytes: 4096, kind: "put", inFlight: 32, rounds }],
    longestWaitMs: { frozen: 3999.9 },
  });
  const page = formatPage(runOf(failing)).replaceAll(/\s+/g, " ");
  expect(page).toContain("do not count: 7 of qdfs (S3).");
  expect(page).toContain("frozen, ms | 4,000 or more |");
});

test("the page names its machine, keeps no diary, and is the same from a saved run", () => {
  const run = runOf(
    store("qdfs", "s3", [0], { diskRatios: { 4096: Number.NaN } }),
    store("MinIO", "s3", [1], { version: "RELEASE.2025-01-20" }),
  );
  const page = formatPage(run);
  expect(page).toContain("2 cores (Some CPU)");
  expect(diaryIn(page)).toEqual([]);
  expect(page.split("\n").filter((line) => !line.startsWith("|") && line.length > 130)).toEqual([]);
  expect(formatPage(JSON.parse(JSON.stringify(run)))).toBe(page);
});

test("the README gets the figures of qdfs through both interfaces", () => {
  const run = runOf(store("Other", "s3", [7]), store("qdfs", "s3", [100]), store("qdfs", "own", [400]));
  expect(formatHeadlines(run)).toContain("| puts of 4 KiB per second, 32 at a time | 100 | 400 |");
});

test("a wait counts from the fault, and ends when the node is back", () => {
  expect(longestGapMs([5, 12, 40, 45], 10, 50)).toBe(28);
  expect(longestGapMs([5, 12, 90], 10, 50)).toBe(38);
  expect(longestGapMs([], 10, 50)).toBe(40);
});

test("operations that fail are counted apart", async () => {
  let calls = 0;
  const rate = await drive(2, 5, async () => {
    if (calls++ === 0) throw new Error("refused");
  });
  expect(rate).toMatchObject({ failed: 1, count: calls - 1 });
});

test("no two objects have the same content", () => {
  const content = contentsOf(4096);
  expect(new Set(Array.from({ length: 100 }, () => Bun.hash(content()))).size).toBe(100);
});

test("take-overs are shown by command and fault, with all that failed", () => {
  const answer = (fault: string, ms: number, failed = false) => ({ fault, command: "ls", ms, failed });
  const answers = [answer("killed", 90), answer("killed", 70), answer("killed", 80), answer("frozen", 1500, true)];
  const counts = (failed: number) => ({ tried: 10, failed });
  const takeOvers = {
    count: 3,
    answers,
    requests: { put: counts(1), get: counts(2), list: counts(3) },
    notifications: counts(4),
  };
  const page = formatPage({ ...runOf(store("qdfs", "s3", [1])), takeOvers });
  expect(page).toContain("| `qdfs ls` | 80 | 90 | 1,500 | 1,500 | 1 of 4 |");
  expect(page).toContain("| 1 of 10 | 2 of 10 | 3 of 10 | 4 of 10 |");
});

test("large objects have a column for each store, and a dash for what it does not do", () => {
  const stores = [
    { name: "copies", medians: { getLarge: 1234.5, diskRatio: 3.001 } },
    { name: "coded", medians: { getLarge: 900, diskRatio: 1.504, rebuild: 55 } },
  ];
  const largeObjects = { settings: { largeBytes: 512 * MIB, rounds: 3, durationMs: 1000 }, stores };
  const page = formatPage({ ...runOf(store("qdfs", "s3", [1])), largeObjects });
  expect(page).toContain("| get 512 MiB, MiB/s | 1,230 | 900 |");
  expect(page).toContain("after the coding has ended | 3 | 1.5 |");
  expect(page).toContain("shards per second | – | 55 |");
  expect(diaryIn(page)).toEqual([]);
});

test("mounts have a row for each workload, and a dash where no command does the same", () => {
  const times = (seconds) => Object.fromEntries(Object.keys(WORKLOADS).map((name) => [name, seconds]));
  const seconds = { qdfs: times(1.234), seaweedfs: times(0.5), command: { write: 2 } };
  const lines = mountBlocks({ settings: { files: 2000, largeBytes: 2 ** 28, rounds: 3 }, seconds }).flat();
  expect(lines.filter((line) => line.includes("| 1.2 | 0.5 |"))).toHaveLength(Object.keys(WORKLOADS).length);
  expect(lines).toContain("| write 256 MiB and fsync | 1.2 | 0.5 | 2 |");
  expect(lines).toContain("| `tar -x` of 2,000 small files | 1.2 | 0.5 | – |");
});
