import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { QdfsError } from "../../src/core/base/errors.ts";
import { DiskModel, HARD_DISK, STATE_BYTES } from "../../src/tools/bench/disks/model.ts";
import { Figures } from "../../src/tools/bench/figures.ts";
import { headlinesOf, requireLongRounds, scheduleOf } from "../../src/tools/bench/headlines.ts";
import { applyLoad, putAndGet, valuesOf } from "../../src/tools/bench/load.ts";
import { PERFORMANCE_PAGE } from "../../src/tools/bench/page.ts";
import { partName } from "../../src/tools/bench/section.ts";
import { PUBLISHED, SECTIONS } from "../../src/tools/bench/sections/index.ts";
import { emptyPart, partOf, withPart } from "../../src/tools/markdown.ts";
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
  expect(figures.comparison("times")).toContain("| row | 4 | 2 | 0.50 |");
  figures.cost("CPU").note("row", "qdfs", 7);
  expect(figures.comparison("rates")).toContain("| row | 4 | 2 | 2.00 | 7; – |");
});

const HEADLINE = "put 4 KiB, 32 at a time, per second";

/** The performance page after a run in which each round has given the rates of qdfs and MinIO. */
function pageAfter(rounds: readonly (readonly [number, number])[], seconds: number): string {
  const figures = new Figures();
  for (const row of [HEADLINE, "another row"]) {
    for (const [ours, theirs] of rounds) {
      figures.note(row, "qdfs", ours, seconds);
      figures.note(row, "MinIO", theirs, seconds);
    }
  }
  return withPart(read(PERFORMANCE_PAGE), partName("container"), figures.comparison("rates"));
}

const FIVE_ROUNDS = [
  [123, 100],
  [160, 200],
  [75, 50],
  [110, 100],
  [140, 100],
] as const;
const quotedFrom = (page: string) => headlinesOf(page).filter((line) => line.startsWith(`| one disk: ${HEADLINE} |`));

test("the README shows a ratio with one decimal, and its range over the rounds", () => {
  const page = pageAfter(FIVE_ROUNDS, 3);
  requireLongRounds(page, "container");
  expect(quotedFrom(page)).toEqual([`| one disk: ${HEADLINE} | 123 | 100 | 1.2 (0.8–1.5) |`]);
});

test("a row of the README is refused with fewer than five rounds, or with rounds of less than three seconds", () => {
  for (const page of [pageAfter(FIVE_ROUNDS.slice(1), 3), pageAfter(FIVE_ROUNDS, 2.9)]) {
    expect(() => requireLongRounds(page, "container")).toThrow(HEADLINE);
    expect(quotedFrom(page)).toEqual([]);
  }
});

test("the README quotes the performance page", () => {
  expect(partOf(read("README.md"), partName("npm run bench"))).toEqual(headlinesOf(read(PERFORMANCE_PAGE)));
});

test("the README ends with the worst rate, cost and idle cost, in whichever table they are", () => {
  const part = (heading: string, name: string, ...lines: string[]): string =>
    withPart(`## ${heading}\n\n${emptyPart(partName(name)).join("\n")}\n`, partName(name), lines);
  const page = [
    part(
      "Disks",
      "a",
      "|  | qdfs | MinIO | ratio | CPU µs: qdfs; MinIO |",
      "| --- | --- | --- | --- | --- |",
      "| put, MiB/s | 900 | 1,000 | 0.90 | 8,000; 2,000 |",
      "| get, per second | 5,000 | 100 | 50.00 | –; – |",
    ),
    "|  | qdfs | MinIO |\n| not measured, per second | 1 | 100 |",
    part("Events", "b", "|  | qdfs | MinIO |", "| Kafka, events/s | 600 | 1,200 |", "| Kafka, ms | 10 | 3,000 |"),
    part("An idle server", "c", "|  | qdfs | MinIO |", "| 1 disk, % | 0.2 | 0.1 |", "| 4 disks, % | 2 | 0.1 |"),
  ].join("\n");
  expect(headlinesOf(page).slice(2)).toEqual([
    "| events: Kafka, events/s | 600 | 1,200 | 0.50 |",
    "| disks: put, CPU µs per MiB | 8,000 | 2,000 | 0.25 |",
    "| an idle server: 4 disks, % | 2 | 0.1 | 0.05 |",
  ]);
});

test("flags can lengthen the rows of the README, but shorten only the others", () => {
  const schedule = (rounds: number, seconds: number) => scheduleOf("container", { rounds, seconds, quick: false });
  expect(schedule(1, 0.5)(HEADLINE)).toEqual({ rounds: 5, seconds: 3 });
  expect(schedule(7, 4)(HEADLINE)).toEqual({ rounds: 7, seconds: 4 });
  expect(schedule(1, 0.5)("another row")).toEqual({ rounds: 1, seconds: 0.5 });
});

test("the performance page has the tables of the published sections, and names the others", () => {
  const page = read(PERFORMANCE_PAGE);
  expect([...page.matchAll(/^<!-- figures of (.+) -->/gm)].map(([, name]) => name)).toEqual([...PUBLISHED.keys()]);
  for (const name of PUBLISHED.keys()) expect(partOf(page, partName(name)).join(" ")).toContain("Measured by `npm run bench");
  for (const name of SECTIONS.keys().filter((one) => !PUBLISHED.has(one))) expect(page).toContain(`\`${name}\``);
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
