import { describe, expect, test } from "bun:test";
import { parseRange } from "../../src/cli/flags/options.ts";
import { parseTarget } from "../../src/cli/locations/targets.ts";
import { forEachItem } from "../../src/cli/output/batch-report.ts";
import { Output, table } from "../../src/cli/output/output.ts";
import { inParallel } from "../../src/core/base/concurrency/parallel.ts";
import { AssertionFailed, QdfsError } from "../../src/core/base/errors.ts";
import { asFailure, worseOf } from "../../src/core/base/failure.ts";
import { segmentsBelow } from "../../src/core/base/relative-path.ts";
import { isoTime } from "../../src/core/base/units.ts";
import { isLocalName } from "../../src/host/local/local-tree.ts";

async function* numbers(count: number): AsyncIterable<number> {
  for (let index = 0; index < count; index++) yield index;
}

describe("many files in parallel", () => {
  test("stay within both limits, and all are processed", async () => {
    let running = 0;
    let weight = 0;
    let most = 0;
    let heaviest = 0;
    let done = 0;
    const weigh = (item: number) => item % 7;
    await inParallel(numbers(200), { count: 5, weight: 12 }, weigh, async (item) => {
      running += 1;
      weight += weigh(item);
      most = Math.max(most, running);
      heaviest = Math.max(heaviest, weight);
      await Bun.sleep(item % 3);
      running -= 1;
      weight -= weigh(item);
      done += 1;
    });
    expect(done).toBe(200);
    expect(most).toBe(5);
    expect(heaviest).toBeLessThanOrEqual(12);
  });

  test("an item above the size limit runs alone", async () => {
    let running = 0;
    await inParallel(
      numbers(5),
      { count: 5, weight: 10 },
      () => 1000,
      async () => {
        running += 1;
        expect(running).toBe(1);
        await Bun.sleep(1);
        running -= 1;
      },
    );
  });

  test("a rejection ends the run, once the running items have ended", async () => {
    let ended = 0;
    const work = inParallel(
      numbers(100),
      { count: 4, weight: 100 },
      () => 0,
      async (item) => {
        await Bun.sleep(item === 0 ? 1 : 5);
        ended += 1;
        if (item === 0) throw new AssertionFailed("broken");
      },
    );
    expect(work).rejects.toThrow("broken");
    await work.catch(() => {});
    expect(ended).toBe(4);
  });
});

test("what need not go in turn runs at the same time", async () => {
  const output = new Output({ json: false, quiet: true, verbose: false });
  const both = Promise.withResolvers<void>();
  let running = 0;
  const work = async () => {
    running += 1;
    if (running === 2) both.resolve();
    await both.promise;
  };
  expect(await forEachItem(output, [{ path: "a" }, { path: "b" }], work, 2)).toBe(0);
});

test("the worst of several failures decides the exit code, and the first one if they are equal", () => {
  const missing = new QdfsError("NOT_FOUND", "1");
  const corrupt = new QdfsError("CORRUPT", "2");
  const unknown = new QdfsError("OUTCOME_UNKNOWN", "3");
  expect([missing, unknown, corrupt, missing].reduce((worst, next) => worseOf(worst, next))).toBe(corrupt);
  expect(worseOf(missing, new QdfsError("NOT_FOUND", "4"))).toBe(missing);
  expect(asFailure(new TypeError("oops")).code).toBe("BUG");
});

describe("targets", () => {
  test("a trailing / means a directory", () => {
    expect(parseTarget("/a/b/")).toEqual({ path: "/a/b", directory: true });
    expect(parseTarget("a/b")).toEqual({ path: "/a/b", directory: false });
    expect(parseTarget("/")).toEqual({ path: "/", directory: true });
    expect(() => parseTarget("")).toThrow("it does not name a file");
  });

  test("a listed path becomes segments below its directory, and nothing else does", () => {
    expect(segmentsBelow("/a", "/a/b/c")).toEqual(["b", "c"]);
    expect(segmentsBelow("/", "/a")).toEqual(["a"]);
    expect(segmentsBelow("/a/b", "/a/b")).toEqual(["b"]);
    for (const path of ["/ab/c", "/b", "a/b"]) expect(() => segmentsBelow("/a", path)).toThrow();
  });

  test("no local file is called like a stored name that leads elsewhere", () => {
    for (const name of ["../../etc/passwd", "a/../b", "./a", "a//b", "/a", "a\0"]) expect(isLocalName(name)).toBe(false);
  });
});

test("ranges count from 0 and include both ends", () => {
  expect(parseRange("8-8")).toEqual({ start: 8, end: 8 });
  expect(parseRange("5-")).toEqual({ start: 5, end: Number.MAX_SAFE_INTEGER });
  for (const text of ["", "-", "-5", "5", "9-8", "a-b", "1-2-3"]) expect(() => parseRange(text)).toThrow();
});

test("tables line up, whatever the script", () => {
  const rows = [
    { name: "日本", size: "1" },
    { name: "a", size: "100" },
  ];
  const text = table(rows, [
    { title: "name", cell: ({ name }) => name },
    { title: "size", cell: ({ size }) => size, right: true },
  ]);
  expect(text).toBe("name  size\n日本     1\na      100");
});

test("times are ISO 8601, and a missing time is null", () => {
  expect(isoTime(1_700_000_000_123)).toBe("2023-11-14T22:13:20.123Z");
  expect(isoTime(0)).toBeNull();
});
