/**
 * The bytes of versions that no head names any more are dropped (P23), whatever happened in between. Hints find the accept that
 * they belong to.
 */
import { describe, expect, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { MemoryNodeStore } from "../../../src/adapters/storage/memory/memory-node-store.ts";
import { BallotCounter } from "../../../src/core/register/counter.ts";
import { decide } from "../../../src/core/register/decide.ts";
import { absentHead } from "../../../src/core/register/head.ts";
import { LeapBudget } from "../../../src/core/register/leap-budget.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import type { Ballot, Head } from "../../../src/core/wire/generated/messages.ts";
import { Replica } from "../../../src/datanode/replica/replica.ts";

const ballot = (counter: number): Ballot => ({ configuration: 1, counter, node: 1 });
const id = (digit: string): string => digit.repeat(16);
const ROOM_BYTES = 1_000_000;

function put(base: Head, random: string, keepVersions: number): Head {
  const version = { ...absentHead(0).current, tombstone: false, sizeBytes: 1 };
  const operation = { stamp: 10, random };
  const mutate = { path: "/a", operation, attempt: 1, budgetMs: 1000, ack: 0, put: { version, content: Uint8Array.of(1) } };
  const decision = decide(base, mutate, { keepVersions, keepSinceMs: 0, nowMs: 0 });
  if (decision.kind !== "changed") throw new Error(decision.kind);
  return decision.head;
}

class Bench {
  readonly runtime = new FakeRuntime();
  readonly store: MemoryNodeStore;
  readonly replica: Replica;

  /** `disk`: what an earlier process has left. */
  constructor(disk?: MemoryNodeStore) {
    this.store = new MemoryNodeStore({ timers: this.runtime.timers, commitMs: () => 5, bytesMax: ROOM_BYTES });
    if (disk !== undefined) this.store.copyFrom(disk);
    const counter = new BallotCounter(0, new LeapBudget(this.runtime.clock));
    this.replica = new Replica({
      runtime: this.runtime,
      store: this.store,
      counter,
      onFatal: (error) => {
        throw error;
      },
      maps: { numberOf: () => 1, numberOfPartition: () => 1, partitionOf: () => 0, awaitsComparison: () => false },
    });
    void this.replica.write({ ceiling: counter.ceilingFor(0) });
    this.runtime.runUntilIdle();
  }

  /** Submits an accept without waiting for its commit. */
  submit(path: string, counter: number, head: Head): void {
    const { random } = head.current.operation;
    const accept = {
      path,
      ballot: ballot(counter),
      head: headCodec.encode(head),
      content: Uint8Array.of(1),
      random,
      inline: true,
    };
    this.replica.submit({ accept }, () => {});
  }

  accept(path: string, counter: number, head: Head): void {
    this.submit(path, counter, head);
    this.runtime.runUntilIdle();
  }

  chosen(path: string, counter: number): void {
    this.replica.chosen({ path, ballot: ballot(counter) });
  }
}

const ONE = put(absentHead(0), id("1"), 1);
const TWO = put(ONE, id("2"), 1);
const THREE = put(TWO, id("3"), 1);

describe("a replica", () => {
  test("keeps a hint for an accept that waits behind a commit of others", () => {
    const bench = new Bench();
    bench.submit("/other", 2, ONE);
    bench.runtime.advance(1); // the commit is under way
    bench.submit("/a", 3, ONE);
    bench.chosen("/a", 3);
    bench.runtime.runUntilIdle();
    expect(bench.store.register("/a")?.chosen).toBe(true);
  });

  test("keeps the bytes of a dropped version until the head that dropped it is known to be chosen (P23)", () => {
    const bench = new Bench();
    for (const [index, head] of [ONE, TWO, THREE].entries()) bench.accept("/a", 2 + index, head);
    bench.accept("/b", 5, ONE);
    expect(bench.store.rows.contents("/a")).toEqual([id("1"), id("2"), id("3")]);
    bench.chosen("/a", 4);
    bench.accept("/c", 6, ONE);
    expect(bench.store.rows.contents("/a")).toEqual([id("2"), id("3")]);
  });

  test("drops the bytes of a version that was never chosen when a longer history replaces it", () => {
    const bench = new Bench();
    const first = put(absentHead(0), id("1"), 10);
    bench.accept("/a", 2, first);
    bench.chosen("/a", 2);
    bench.accept("/a", 3, put(first, id("2"), 10)); // never chosen
    bench.accept("/a", 5, put(put(first, id("3"), 10), id("4"), 10));
    bench.chosen("/a", 5);
    bench.accept("/b", 6, ONE);
    expect(bench.store.rows.contents("/a")).toEqual([id("1"), id("4")]);
  });

  test("drops what a crash has left behind when the scrub finds it", () => {
    const before = new Bench();
    for (const [index, head] of [ONE, TWO, THREE].entries()) before.accept("/a", 2 + index, head);
    before.chosen("/a", 4);
    before.store.maintain();
    const after = new Bench(before.store);
    const held = after.store.rows.contents("/a");
    expect(held).toEqual([id("1"), id("2"), id("3")]);
    after.replica.found("/a", headCodec.encode(THREE), held);
    after.accept("/b", 5, ONE);
    expect(after.store.rows.contents("/a")).toEqual([id("2"), id("3")]);
  });

  test("keeps the bytes of all versions if the chosen head cannot be read", () => {
    const bench = new Bench();
    for (const [index, head] of [ONE, TWO, THREE].entries()) bench.accept("/a", 2 + index, head);
    bench.chosen("/a", 4);
    const damaged = { ...bench.store.register("/a"), head: Uint8Array.of(255) };
    using _ = spyOn(bench.store, "register").mockImplementation((path) => (path === "/a" ? damaged : undefined));
    bench.accept("/b", 5, ONE);
    expect(bench.store.rows.contents("/a")).toEqual([id("1"), id("2"), id("3")]);
  });

  test("drops them on a full disk, even if the accept that came with them does not fit", () => {
    const bench = new Bench();
    for (const [index, head] of [ONE, TWO, THREE].entries()) bench.accept("/a", 2 + index, head);
    bench.store.bytesMax = 10;
    bench.chosen("/a", 4);
    bench.accept("/b", 6, ONE);
    expect(bench.store.register("/b")).toBeUndefined();
    expect(bench.store.rows.contents("/a")).toEqual([id("2"), id("3")]);
  });

  test("drops them even if a hint for the previous value arrives late", () => {
    const bench = new Bench();
    bench.accept("/a", 2, ONE);
    bench.accept("/a", 3, TWO);
    bench.submit("/a", 4, THREE);
    bench.runtime.advance(1); // the commit is under way
    bench.chosen("/a", 3);
    bench.runtime.runUntilIdle();
    bench.accept("/b", 5, ONE);
    bench.chosen("/a", 4);
    bench.accept("/c", 6, ONE);
    expect(bench.store.rows.contents("/a")).toEqual([id("2"), id("3")]);
  });
});
