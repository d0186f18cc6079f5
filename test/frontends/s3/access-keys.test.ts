/** The access keys that a gateway knows. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { AccessKeys, type KnownKey } from "../../../src/frontends/iam/access-keys.ts";

test("are read every second if there are requests, every hour if not, and kept while nobody answers", async () => {
  const runtime = new FakeRuntime();
  let reads = 0;
  let stored: ReadonlyMap<string, KnownKey> | undefined = new Map([["AKEY", { secret: "a/secret+key", owner: "camera" }]]);
  const read = async () => {
    reads += 1;
    if (stored === undefined) throw new QdfsError("CLUSTER_UNREACHABLE", "no SuperNode answers");
    return stored;
  };
  const keys = new AccessKeys(read, new Map(), runtime.clock);
  const readsIn = async (seconds: number) => {
    const before = reads;
    for (let second = 0; second < seconds; second += 1) {
      await Promise.all([keys.refresh(), keys.refresh()]);
      runtime.advance(1_000);
    }
    return reads - before;
  };
  expect(await readsIn(5)).toBe(5);
  expect([keys.get("AKEY")?.owner, [...keys.owners()]]).toEqual(["camera", ["camera"]]);

  stored = undefined;
  expect(await readsIn(20)).toBe(2);
  expect(keys.get("AKEY")).toBeDefined();

  stored = new Map();
  const stop = keys.keepFresh(runtime.timers);
  reads = 0;
  runtime.advance(2.5 * 3_600_000);
  expect([reads, keys.get("AKEY")]).toEqual([2, undefined]);
  stop();
  runtime.advance(10 * 3_600_000);
  expect(reads).toBe(2);
});

test("after a failed read, a key is only said to be missing once the keys have been read", async () => {
  let isReachable = false;
  const read = async () => {
    if (!isReachable) throw new QdfsError("CLUSTER_UNREACHABLE", "too slow");
    return new Map([["NEW", { accessKey: "NEW", name: "writer", owner: "writer", secret: "" }]]);
  };
  const keys = new AccessKeys(read, new Map(), { monotonicMs: () => 0 });
  await expect(keys.requireCurrent()).rejects.toThrow("too slow");
  isReachable = true;
  await keys.requireCurrent();
  expect(keys.hasKeyNamed("writer")).toBe(true);
});

test("a key that was created just after a read is not said to be missing", async () => {
  let stored = new Map();
  const keys = new AccessKeys(async () => stored, new Map(), { monotonicMs: () => 0 });
  await keys.refresh();
  stored = new Map([["NEW", { accessKey: "NEW", name: "writer", owner: "writer", secret: "" }]]);
  await keys.requireCurrent();
  expect(keys.hasKeyNamed("writer")).toBe(true);
});
