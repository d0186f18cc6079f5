import { describe, expect, test } from "bun:test";
import { HistogramLogReader } from "hdr-histogram-js";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { HistogramLog } from "../../../src/verify/bench/histogram-log.ts";
import { pageOf } from "../../../src/verify/bench/page.ts";
import { type PlanFlags, planOf } from "../../../src/verify/bench/plan.ts";
import type { BenchResult } from "../../../src/verify/bench/result.ts";
import { runBench } from "../../../src/verify/bench/run.ts";
import { LONG } from "../../support/long.ts";
import { FakeTarget, ORIGIN } from "./fakes.ts";

async function resultOf(flags: PlanFlags, command = ORIGIN.command): Promise<{ result: BenchResult; log: string }> {
  const world = new FakeRuntime();
  const target = new FakeTarget(world.timers);
  target.delayMs = () => 1 + 10 * world.random.unit();
  target.fault = (kind) => (kind === "get" && world.random.unit() < 0.01 ? new QdfsError("NODE_SILENT", "planted") : undefined);
  let log = "";
  const histograms = new HistogramLog((text) => {
    log += text;
  });
  const ports = {
    origin: { ...ORIGIN, command },
    started: (wallMs: number) => histograms.begin(wallMs, ["a comment"]),
    interval: histograms.interval.bind(histograms),
  };
  return { result: await world.until(runBench(target, planOf({ duration: "5s", files: "50", ...flags }), world, ports)), log };
}

describe("the page", () => {
  test("needs no other file: no script, no link, nothing that is fetched", async () => {
    const page = pageOf((await resultOf({})).result);
    expect(page).not.toMatch(/https?:|\/\/\w|<script|<link|<img|<iframe|<object|<use|@import|url\(|src=|href=/i);
    expect(page).toContain(`content="default-src 'none'; style-src 'unsafe-inline'"`);
    expect(page).toContain("prefers-color-scheme: dark");
  });

  test("has its tags in order", async () => {
    for (const flags of [{}, { mix: "state-query" }, { only: "put", duration: "100ms" }, { check: true, untilStable: true }]) {
      const page = pageOf((await resultOf({ duration: LONG ? "5s" : "2s", ...flags })).result);
      const open: string[] = [];
      for (const [, closing, name = "", rest = ""] of page.matchAll(/<(\/?)([a-z][a-z0-9]*)([^>]*)>/g)) {
        if (closing === "/") expect(open.pop()).toBe(name);
        else if (!["meta", "br"].includes(name) && !rest.endsWith("/")) open.push(name);
      }
      expect(open).toEqual([]);
      expect(page).not.toMatch(/NaN|Infinity|undefined|\[object/);
    }
  });

  test("shows the course, the percentiles and the nodes, with the conditions and the command", async () => {
    const { result } = await resultOf({ check: true, warmUp: "1s" });
    const page = pageOf(result);
    for (const part of ["Throughput over time", "Latency over time", "Latency percentiles", "per node over time", "dn-3"]) {
      expect(page).toContain(part);
    }
    for (const part of [
      "N=3 W=2 R=2",
      "fsync",
      "4.0 KiB",
      "8 in flight",
      "2 cores",
      "NODE_SILENT",
      "check: ok",
      "after 1 s of warm-up",
    ]) {
      expect(page).toContain(part);
    }
    expect(page.match(/<svg /g)?.length).toBe(4);
    expect(page).toContain(result.command);
  });

  test("shows text as text, not as HTML", async () => {
    const page = pageOf((await resultOf({}, `qdfs bench --html '<script>alert("&")</script>'`)).result);
    expect(page).not.toContain("<script");
    expect(page).toContain("&#60;script&#62;");
  });
});

describe("the histogram log", () => {
  test("is read by HdrHistogram's reader, and adds up to the result", async () => {
    const { result, log } = await resultOf({ warmUp: "1s" });
    const lines = log.split("\n");
    expect(log).toContain("#[Histogram log format version 1.3]\n");
    expect(lines.filter((line) => line.startsWith("Tag=put,")).length).toBe(5);
    const reader = new HistogramLogReader(log);
    const counts: Record<string, number> = {};
    let maxUs = 0;
    for (;;) {
      const histogram = reader.nextIntervalHistogram();
      if (histogram === null) break;
      counts[histogram.tag] = (counts[histogram.tag] ?? 0) + histogram.totalCount;
      if (histogram.tag === "put") maxUs = Math.max(maxUs, histogram.maxValue);
    }
    expect(counts).toEqual({ put: result.operations.put.count, get: result.operations.get.count });
    expect(maxUs / 1000).toBeCloseTo(result.operations.put.maxMs, 1);
  });
});
