import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { QdfsError } from "../../src/core/base/errors.ts";
import { DiskModel, HARD_DISK, STATE_BYTES } from "../../src/tools/bench/disks/model.ts";
import { longestGapMs } from "../../src/tools/bench/faults.ts";
import { Figures } from "../../src/tools/bench/figures.ts";
import { applyLoad, putAndGet, valuesOf } from "../../src/tools/bench/load.ts";
import { WORKLOADS } from "../../src/tools/bench/mounts.ts";
import { headlinesOf, PERFORMANCE_PAGE, partName } from "../../src/tools/bench/page.ts";
import { takeOverBlocks } from "../../src/tools/bench/sections/failover.ts";
import { SECTIONS } from "../../src/tools/bench/sections/index.ts";
import { mountBlocks } from "../../src/tools/bench/sections/mounts.ts";
import { partOf, withPart } from "../../src/tools/markdown.ts";
import { ROOT } from "../../src/tools/repository.ts";

const read = (file: string) => readFileSync(join(ROOT, file), "utf8");

function figuresOf(rows: Record<string, [ours: number, theirs: number]>): Figures {
  const figures = new Figures();
  for (const [row, [ours, theirs]] of Object.entries(rows)) {
    figures.note(row, "qdfs", ours);
    figures.note(row, "MinIO", theirs);
  }
  return figures;
}

test("a table has the medians of the rounds, and a dash for what was not measured", () => {
  const figures = new Figures();
  for (const value of [9000, 1234, 100]) figures.note("put", "a", value);
  figures.note("get", "b", 1.504);
  expect(figures.table().slice(2)).toEqual(["| put | 1,230 | – |", "| get | – | 1.5 |"]);
});

test("the ratio is above 1 if qdfs has the higher rate or the shorter time", () => {
  const figures = figuresOf({ row: [4, 2] });
  expect(figures.comparison("rates", { cost: figuresOf({ row: [7, 8] }) })).toContain("| row | 4 | 2 | 2.00 | 7; 8 |");
  expect(figures.comparison("times")).toContain("| row | 4 | 2 | 0.50 |");
});

test("the README gets its fixed rows, and the row in which qdfs is furthest behind", () => {
  const headlines = (ours: number) => {
    const parts = {
      container: figuresOf({ "put 4 KiB, 32 at a time": [3000, 1000], other: [ours + 1, 10] }).comparison("rates"),
      hdd: figuresOf({ faster: [2, 1] }).comparison("rates"),
      cluster: figuresOf({ worst: [ours, 10] }).comparison("rates"),
      jobs: figuresOf({ "no speed": [1, 0.11] }).table(),
    };
    const page = Object.entries(parts).reduce(
      (text, [name, lines]) => withPart(text, partName(name), lines),
      read(PERFORMANCE_PAGE),
    );
    return headlinesOf(page).slice(2);
  };
  const fixed = "| one server: put 4 KiB, 32 at a time | 3,000 | 1,000 | 3.00 |";
  expect(headlines(5)).toEqual([fixed, "| three machines: worst | 5 | 10 | 0.50 |"]);
  expect(headlines(10)).toEqual([fixed]);
});

test("each section has a part of the manual, which names its command", () => {
  for (const [name, { page = PERFORMANCE_PAGE }] of SECTIONS)
    expect(partOf(read(page), partName(name)).join(" ")).toContain(`npm run bench -- --only ${name}`);
});

test("a modelled disk charges for bytes, flushes and distant requests, once it has a kind", () => {
  const state = new Uint8Array(STATE_BYTES);
  const [served, watched] = [new DiskModel(state), new DiskModel(state)];
  expect(served.flush() + served.transfer("write", 0, 150_000)).toBe(0);
  watched.kind = HARD_DISK;
  expect(served.transfer("read", 150_000, 150_000)).toBe(1);
  expect(served.transfer("read", 1e9, 150_000)).toBe(9);
  expect(served.transfer("write", 0, 150_000)).toBe(3);
  expect(served.flush()).toBe(10);
  expect([watched.flushes, watched.seeks]).toEqual([2, 2]);
});

test("a wait counts from the fault, and ends when the node is back", () => {
  expect(longestGapMs([5, 12, 40, 45], 10, 50)).toBe(28);
  expect(longestGapMs([5, 12, 90], 10, 50)).toBe(38);
  expect(longestGapMs([], 10, 50)).toBe(40);
});

test("a load with failed requests or wrong sizes gives no figure", async () => {
  const client = {
    put: () => Promise.reject(new QdfsError("NOT_ALLOWED", "refused")),
    get: async () => ({ version: null, node: "a", bytes: new Uint8Array(1) }),
  };
  const [put, get] = putAndGet(64, 1);
  await expect(applyLoad(client, put, 200)).rejects.toThrow("NOT_ALLOWED");
  await expect(applyLoad(client, get, 200)).rejects.toThrow("wrong size");
});

test("contents cannot be compressed, and differ even if their memory is reused", () => {
  const values = valuesOf(65_537);
  const first = values.next();
  const id = values.idOf(first);
  expect(Bun.zstdCompressSync(first).length).toBeGreaterThanOrEqual(first.length);
  values.reuse(first);
  expect(values.next()).toBe(first);
  expect(values.idOf(first)).toMatch(/^[\da-f]{16}$/);
  expect(values.idOf(first)).not.toBe(id);
  expect(values.next()).not.toBe(first);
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
  const page = takeOverBlocks(takeOvers).flat();
  expect(page).toContain("| `qdfs ls` | 80 | 90 | 1,500 | 1,500 | 1 of 4 |");
  expect(page).toContain("| 1 of 10 | 2 of 10 | 3 of 10 | 4 of 10 |");
});

test("mounts have a row for each workload, and a dash where no command does the same", () => {
  const times = (seconds) => Object.fromEntries(Object.keys(WORKLOADS).map((name) => [name, seconds]));
  const seconds = { qdfs: times(1.234), seaweedfs: times(0.5), command: { write: 2 } };
  const lines = mountBlocks({ settings: { files: 2000, largeBytes: 2 ** 28, rounds: 3 }, seconds }).flat();
  expect(lines.filter((line) => line.includes("| 1.2 | 0.5 |"))).toHaveLength(Object.keys(WORKLOADS).length);
  expect(lines).toContain("| write 256 MiB and fsync | 1.2 | 0.5 | 2 |");
  expect(lines).toContain("| `tar -x` of 2,000 small files | 1.2 | 0.5 | – |");
});
