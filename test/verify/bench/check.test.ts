import { describe, expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { type BenchCheck, type HistoryBounds, KeptHistory } from "../../../src/verify/bench/check.ts";
import type { Operation } from "../../../src/verify/bench/observer.ts";
import { type PlanFlags, planOf } from "../../../src/verify/bench/plan.ts";
import { reportOf } from "../../../src/verify/bench/report.ts";
import type { BenchResult } from "../../../src/verify/bench/result.ts";
import { runBench } from "../../../src/verify/bench/run.ts";
import { contentBlock, Values } from "../../../src/verify/bench/values.ts";
import { LONG } from "../../support/long.ts";
import { FakeTarget, ORIGIN } from "./fakes.ts";

function setUp() {
  const world = new FakeRuntime();
  const target = new FakeTarget(world.timers);
  target.delayMs = () => 1 + world.random.unit();
  const run = (flags: PlanFlags): Promise<BenchResult> =>
    world.until(runBench(target, planOf({ duration: "300ms", files: "5", ...flags, check: true }), world, { origin: ORIGIN }));
  return { world, target, run };
}

async function checkOf(run: Promise<BenchResult>): Promise<BenchCheck> {
  const { check } = await run;
  if (check === undefined) throw new Error("no check");
  return check;
}

describe("bench --check", () => {
  test("judges every operation, the preload included, and finds a file system of one map consistent", async () => {
    const { run, target } = setUp();
    const { check, operations } = await run({ mix: "balanced", inFlight: "4" });
    expect(check).toMatchObject({ verdict: "ok", files: 5, operationsOpen: 0, filesGivenUp: 0, notKept: 0, violations: [] });
    expect(check?.operationsChecked).toBe(operations.put.count + operations.get.count + 5);
    expect(target.contents.length).toBe(operations.put.count + 5);
  });

  test("accepts failures and unknown outcomes", async () => {
    const { run, target } = setUp();
    let turn = 0;
    const put = target.put.bind(target);
    target.put = async (path, bytes) => {
      turn++;
      if (turn <= 5 || turn % 3 === 0) return await put(path, bytes);
      if (turn % 3 === 1) throw new QdfsError("STORAGE_FULL", "planted: nothing was done");
      if (turn % 6 === 2) void put(path, bytes); // it is applied after the client has given up waiting
      throw new QdfsError("OUTCOME_UNKNOWN", "planted");
    };
    const check = await checkOf(run({ mix: "balanced" }));
    expect(check.verdict).toBe("ok");
    expect(check.operationsOpen).toBeGreaterThan(10);
    expect(check.operationsExempt).toBeGreaterThan(10);
  });

  test("finds a put that was reported as failed but can be read", async () => {
    const { run, target } = setUp();
    const put = target.put.bind(target);
    let turn = 0;
    target.put = async (path, bytes) => {
      const done = await put(path, bytes);
      if (++turn === 20) throw new QdfsError("QUORUM_UNAVAILABLE", "planted: it was done");
      return done;
    };
    const { verdict, violations } = await checkOf(run({ mix: "balanced", files: "1" }));
    expect(verdict).toBe("violated");
    expect(violations[0]?.contradiction).toMatch(/returned the value of a put that had definitely failed/);
  });

  test("finds a stale read, and the report shows it", async () => {
    const { run, target } = setUp();
    const get = target.get.bind(target);
    const before = new Map<string, Awaited<ReturnType<typeof get>>>();
    let turn = 0;
    target.get = async (path) => {
      const now = await get(path);
      const old = before.get(path);
      if (old === undefined) before.set(path, now);
      return ++turn === 100 && old !== undefined ? old : now;
    };
    const result = await run({ mix: "balanced" });
    expect(result.check).toMatchObject({ verdict: "violated", filesViolated: 1 });
    expect(result.check?.violations[0]?.operations).toHaveLength(2);
    const lines = reportOf(result).join("\n");
    expect(lines).toMatch(/^check: VIOLATED: 1 file not linearizable; checked: [\d,]+ operations on 5 files$/m);
    expect(lines).toMatch(
      /^\/bench\/\w+\/f\d+: a stale read: it returned version \d+ after client \d's \w+ had returned with version \d+$/m,
    );
  });

  test("finds content that is mixed from two puts", async () => {
    const { run, target } = setUp();
    const get = target.get.bind(target);
    let other: Uint8Array | undefined;
    let turn = 0;
    target.get = async (path) => {
      const file = await get(path);
      const bytes = file.bytes.slice();
      if (++turn === 50 && other !== undefined) bytes.set(other.subarray(4096), 4096);
      other = file.bytes;
      return { ...file, bytes };
    };
    const { verdict, violations } = await checkOf(run({ mix: "read-heavy", size: "16KiB" }));
    expect(verdict).toBe("violated");
    expect(violations[0]?.contradiction).toMatch(/returned a value that no put wrote/);
  });

  test("finds a listing that lacks a file, unless it said so", async () => {
    for (const complete of [true, false]) {
      const { run, target } = setUp();
      const list = target.list.bind(target);
      let turn = 0;
      target.list = async (directory, node, each) => {
        let shown = 0;
        const lacking = node === null && ++turn === 10;
        await list(directory, node, (path, version) => void (lacking && shown++ === 3 ? undefined : each(path, version)));
        return complete;
      };
      const check = await checkOf(run({ mix: "state-query" }));
      expect(check.listingsChecked).toBeGreaterThan(100);
      expect(check).toMatchObject(complete ? { verdict: "violated", listingsViolated: 1 } : { verdict: "ok" });
    }
  });
});

describe("bench --operations … --check", () => {
  const operations = "get=5,put=2,rm,create,replace,restore,ls";

  test.if(LONG)("judges changes of every kind and listings of single directories, and finds a consistent system ok", async () => {
    const { run } = setUp();
    const result = await run({ operations, files: "120", duration: "2s" });
    expect(result.check).toMatchObject({ verdict: "ok", files: 120, operationsOpen: 0, violations: [] });
    expect(result.check?.listingsChecked).toBe(result.operations.ls.count);
    for (const { count, errors } of Object.values(result.operations)) expect([count > 20, errors]).toEqual([true, 0]);
    const refused = Object.entries(result.operations).filter((entry) => entry[1].refused > 0);
    expect(refused.map(([kind]) => kind)).toEqual(["get", "rm", "create", "replace", "restore"]);
    expect(reportOf(result).join("\n")).toMatch(/^refused because of the file's state: get \d+, rm \d+/m);
  });

  test("leaves changes of unknown outcome open", async () => {
    const { run, target, world } = setUp();
    const remove = target.remove.bind(target);
    target.remove = async (path) => {
      const isDone = world.random.unit() < 0.5;
      if (isDone) await remove(path);
      throw new QdfsError("OUTCOME_UNKNOWN", "planted");
    };
    const { check } = await run({ operations });
    expect(check?.verdict).toBe("ok");
    expect(check?.operationsOpen).toBeGreaterThan(10);
  });

  test("knows that versions begin at 1 again if the run outlasts the grace time of deleted files", async () => {
    for (const tombstoneGraceMs of [200, 10_000]) {
      const { run, target } = setUp();
      target.tombstoneGraceMs = tombstoneGraceMs;
      const remove = target.remove.bind(target);
      target.remove = async (path) => {
        const removed = await remove(path);
        target.versions.delete(path);
        return removed;
      };
      expect((await checkOf(run({ operations: "get,put,rm", clients: "1" }))).verdict).toBe(
        tombstoneGraceMs === 200 ? "ok" : "violated",
      );
    }
  });

  const lies: Readonly<Record<string, (target: FakeTarget) => void>> = {
    "a removal that removes nothing": (target) => {
      target.remove = async (path) => ({ version: (target.versions.get(path)?.length ?? 0) + 1, node: "dn-1" });
    },
    "a create that overwrites": (target) => {
      const put = target.put.bind(target);
      target.put = (path, bytes, condition) => put(path, bytes, condition && "absent" in condition ? undefined : condition);
    },
    "a replacement of any version": (target) => {
      const put = target.put.bind(target);
      target.put = (path, bytes, condition) => put(path, bytes, condition && "version" in condition ? undefined : condition);
    },
    "a restore of another version": (target) => {
      const restore = target.restore.bind(target);
      target.restore = (path, version) => restore(path, version + 1);
    },
    "a removal that is refused though the file is there": (target) => {
      target.remove = () => Promise.reject(new QdfsError("NOT_FOUND", "planted"));
    },
    "a listing that shows what was removed": (target) => {
      target.list = async (directory, _, each) => {
        for (const [path, versions] of target.versions) if (path.startsWith(directory)) each(path, versions.length);
        return true;
      };
    },
  };
  for (const [lie, plant] of Object.entries(lies)) {
    test(`finds ${lie}`, async () => {
      const { run, target } = setUp();
      plant(target);
      expect((await checkOf(run({ operations, duration: LONG ? "300ms" : "30ms" }))).verdict).toBe("violated");
    });
  }
});

describe("a history in memory", () => {
  function operation(
    kind: "put" | "get",
    callNs: number,
    returnNs: number,
    version: number,
    more: Partial<Operation> = {},
  ): Operation {
    const valueId = `v${version}`;
    return {
      client: 1,
      kind,
      path: "/f",
      node: "dn-1",
      version,
      valueId,
      callNs,
      returnNs,
      outcome: "ok",
      code: null,
      files: null,
      ...more,
    };
  }

  function judged(bounds: Partial<HistoryBounds>, operations: readonly Operation[]): BenchCheck {
    const kept = new KeptHistory({ operationsMax: 100, entriesMax: 100, ...bounds });
    for (const done of operations) kept.operation(done);
    return kept.judge();
  }

  test("that is full is judged as it was at that moment, and never called ok", () => {
    const until = [operation("put", 0, 1, 1), operation("put", 2, 40, 3), operation("get", 30, 50, 3)];
    // The put of version 2 was under way at 50, and the put of version 4 was not. The get saw something that came after the end.
    const after = [operation("put", 10, 60, 2), operation("put", 55, 65, 4), operation("get", 45, 70, 4)];
    expect(judged({}, [...until, ...after])).toMatchObject({ verdict: "ok", operationsChecked: 6, notKept: 0 });
    const cut = judged({ operationsMax: 3 }, [...until, ...after]);
    expect(cut).toMatchObject({ verdict: "unknown", operationsChecked: 4, operationsOpen: 1, notKept: 3, violations: [] });
  });

  test("that is full still shows a violation", () => {
    const stale = [operation("put", 0, 1, 1), operation("put", 2, 3, 2), operation("get", 4, 5, 1)];
    expect(judged({ operationsMax: 3 }, [...stale, operation("get", 6, 7, 2)])).toMatchObject({
      verdict: "violated",
      notKept: 1,
    });
  });

  test("stores a listing that shows nothing new at no cost", () => {
    const kept = new KeptHistory({ operationsMax: 10, entriesMax: 3 });
    const listing = (versions: number[]) => ({
      client: 1,
      kind: "ls" as const,
      path: "/",
      callNs: 10,
      returnNs: 20,
      entries: versions.map((version, index) => ({ path: `/f${index}`, version })),
    });
    for (let i = 0; i < 5; i++) kept.listing(listing([1, 1]));
    kept.listing(listing([1, 2]));
    expect(kept.judge()).toMatchObject({ listingsChecked: 5, notKept: 1 });
  });
});

describe("contents", () => {
  test.each([8, 100, 4096, 4097, 4098, 10_000])("of %d bytes identify their put, and no other bytes do", (sizeBytes) => {
    const values = new Values({ kind: "fixed", bytes: sizeBytes }, contentBlock(seededRandom(1)));
    const [first, second] = [values.next(), values.next()];
    expect(values.idOf(first)).toMatch(/^[0-9a-f]{16}$/);
    expect(values.idOf(second)).not.toBe(values.idOf(first));
    for (const at of [0, 3, 4, 7, sizeBytes >> 1, sizeBytes - 1]) {
      const damaged = second.with(at, (second[at] ?? 0) ^ 1);
      if (at > 3) expect(values.idOf(damaged)).toStartWith("damaged:");
      expect(values.idOf(damaged)).not.toBe(values.idOf(second));
    }
    expect(values.idOf(second.subarray(0, sizeBytes - 1))).toStartWith("damaged:");
    if (sizeBytes > 4096) {
      const mixed = first.slice();
      mixed.set(second.subarray(4096), 4096);
      expect(values.idOf(mixed)).toStartWith("damaged:");
    }
    expect(new Values({ kind: "fixed", bytes: sizeBytes }, contentBlock(seededRandom(2))).idOf(first)).toStartWith("damaged:");
  });
});
