import { describe, expect, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { MemoryNodeStore, type MemoryNodeStoreOptions } from "../../src/adapters/storage/memory/memory-node-store.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { ABSENT, sameBallot } from "../../src/core/register/ballot.ts";
import { BallotCounter } from "../../src/core/register/counter.ts";
import { decide } from "../../src/core/register/decide.ts";
import { absentHead } from "../../src/core/register/head.ts";
import { LeapBudget } from "../../src/core/register/leap-budget.ts";
import { headCodec } from "../../src/core/wire/codec.ts";
import { type AnswerBody, type Ballot, type RequestBody, Want } from "../../src/core/wire/generated/messages.ts";
import { REPLICA_QUEUE_BYTES_MAX } from "../../src/datanode/replica/commit-queue.ts";
import { Replica } from "../../src/datanode/replica/replica.ts";
import { NODE_MAP } from "../adapters/conformance/node-writes.ts";
import { codeFrom, refusalOf } from "../support/refusal.ts";

const COMMIT_MS = 5;
const ballot = (counter: number, node = 1): Ballot => ({ configuration: 1, counter, node });

class Bench {
  readonly runtime = new FakeRuntime();
  readonly store: MemoryNodeStore;
  readonly counter: BallotCounter;
  readonly replica: Replica;
  commits = 0;
  /** The number of the configuration that is in force for every file. */
  configuration = 1;

  constructor(options: Pick<MemoryNodeStoreOptions, "bytesMax"> = {}, from?: MemoryNodeStore) {
    this.store =
      from ??
      new MemoryNodeStore({
        timers: this.runtime.timers,
        commitMs: () => {
          this.commits += 1;
          return COMMIT_MS;
        },
        ...options,
      });
    this.counter = new BallotCounter(this.store.diskState.ceiling, new LeapBudget(this.runtime.clock));
    this.replica = new Replica({
      runtime: this.runtime,
      store: this.store,
      counter: this.counter,
      onFatal: (error) => this.onFatal(error),
      maps: {
        numberOf: () => this.configuration,
        numberOfPartition: () => this.configuration,
        partitionOf: () => 0,
        awaitsComparison: () => false,
      },
    });
    void this.replica.write({ ceiling: this.counter.ceilingFor(this.counter.ceiling) });
    this.runtime.runUntilIdle();
    this.commits = 0;
  }

  onFatal(error: unknown): void {
    throw error;
  }

  /** Submits a request. The result shows the answer as soon as there is one. */
  ask(body: RequestBody): { answer: AnswerBody | undefined } {
    const asked: { answer: AnswerBody | undefined } = { answer: undefined };
    this.replica.submit(body, (answer) => {
      expect(asked.answer).toBeUndefined();
      asked.answer = answer;
    });
    return asked;
  }

  now(body: RequestBody): AnswerBody {
    const asked = this.ask(body);
    this.runtime.runUntilIdle();
    if (asked.answer === undefined) throw new Error("no answer");
    return asked.answer;
  }
}

let drawn = 0;
const TERMS = { keepVersions: 10, keepSinceMs: 0, nowMs: 0 };

function accept(path: string, at: Ballot, text = "x"): RequestBody {
  drawn += 1;
  const random = drawn.toString(16).padStart(16, "0");
  const content = new TextEncoder().encode(text);
  const { current } = absentHead(0);
  const put = { version: { ...current, tombstone: false, sizeBytes: content.length }, content };
  const decision = decide(absentHead(0), { path, operation: { stamp: 1, random }, attempt: 1, budgetMs: 1, ack: 0, put }, TERMS);
  if (decision.kind !== "changed") throw new Error(decision.kind);
  return { accept: { path, ballot: at, head: headCodec.encode(decision.head), content, random, inline: true } };
}

const prepare = (path: string, at: Ballot): RequestBody => ({ prepare: { path, ballot: at } });
const read = (path: string): RequestBody => ({ read: { path, want: Want.CONTENT, version: 0 } });

/** A put and its removal, by operations with these stamps. */
function removal(path: string, at: Ballot, stamps: readonly [number, number]): RequestBody {
  const [put, removed] = stamps.map((stamp) => ({ stamp, random: stamp.toString(16).padStart(16, "0") }));
  if (put === undefined || removed === undefined) throw new Error("expected two stamps");
  const { current } = absentHead(0);
  const some = { path, attempt: 1, budgetMs: 1, ack: 0 };
  const version = { ...current, tombstone: false };
  const made = decide(absentHead(0), { ...some, operation: put, put: { version, content: new Uint8Array(0) } }, TERMS);
  if (made.kind !== "changed") throw new Error(made.kind);
  const gone = decide(made.head, { ...some, operation: removed, remove: { writtenAtMs: 1, by: "" } }, TERMS);
  if (gone.kind !== "changed") throw new Error(gone.kind);
  const head = headCodec.encode(gone.head);
  return { accept: { path, ballot: at, head, content: new Uint8Array(0), random: removed.random, inline: false } };
}

describe("a replica that is asked to erase a tombstone (P14)", () => {
  const erase = (bench: Bench, path: string, at: Ballot, remove: boolean, forgotten = 0): boolean | undefined => {
    let answer: AnswerBody | undefined;
    bench.replica.erase({ path, ballot: at, forgotten, remove, configuration: 1 }, (body) => {
      answer = body;
    });
    bench.runtime.runUntilIdle();
    return answer?.erased?.ready;
  };

  test("is ready if it holds exactly that tombstone, and erases it, leaving a floor and the newest stamp", () => {
    const bench = new Bench();
    bench.now(removal("/a", ballot(5), [40, 41]));
    expect([erase(bench, "/a", ballot(4), true), erase(bench, "/a", ballot(5), false)]).toEqual([false, true]);
    expect(bench.now(read("/a")).held?.ballot).toEqual(ballot(5)); // being ready changes nothing
    expect(erase(bench, "/a", ballot(5), true)).toBe(true);
    expect(bench.store.erasures()).toEqual(new Map([[0, { floor: ballot(5), forgotten: 41 }]]));
    expect(bench.now(removal("/a", ballot(5), [40, 41])).refused?.floor).toEqual(ballot(5)); // a late accept
    expect(bench.now(prepare("/a", ballot(6))).promised).toMatchObject({ ballot: ABSENT, forgotten: 41 });
    expect(bench.now(read("/a")).held).toMatchObject({ ballot: ABSENT, forgotten: 41 });
  });

  test("is not ready if it holds something newer, or something that is not a tombstone", () => {
    const bench = new Bench();
    bench.now(accept("/a", ballot(5)));
    expect([erase(bench, "/a", ballot(5), true), erase(bench, "/a", ballot(4), true)]).toEqual([false, false]);
    expect(bench.now(read("/a")).held?.ballot).toEqual(ballot(5));
  });

  test("is ready if it holds nothing, after it has made sure to take nothing older and to remember `forgotten`", () => {
    const bench = new Bench();
    expect(erase(bench, "/a", ballot(5), false, 41)).toBe(true);
    expect(bench.now(accept("/a", ballot(4))).refused).toBeDefined();
    expect(bench.now(prepare("/a", ballot(6))).promised?.forgotten).toBe(41);
    expect(bench.store.erasures().get(0)).toEqual({ floor: ballot(5), forgotten: 41 });
  });

  test("waits for an accept of that file that is being committed", () => {
    const bench = new Bench();
    bench.now(removal("/a", ballot(5), [40, 41]));
    bench.ask(accept("/a", ballot(6)));
    expect(erase(bench, "/a", ballot(5), true)).toBe(false);
    expect(bench.now(read("/a")).held?.ballot).toEqual(ballot(6));
  });
});

describe("replica", () => {
  test("answers an accept only when it is durable, and one fsync serves all that arrived together (I1)", () => {
    const bench = new Bench();
    const asked = Array.from({ length: 100 }, (_, i) => bench.ask(accept(`/f${i}`, ballot(1))));
    bench.runtime.advance(COMMIT_MS - 1);
    expect(asked.every(({ answer }) => answer === undefined)).toBe(true);
    bench.runtime.advance(1);
    expect(asked.every(({ answer }) => answer?.accepted)).toBe(true);
    expect(bench.commits).toBe(1);
  });

  test("a prepare that meets an uncommitted accept waits for the commit and shows its value (P1)", () => {
    const bench = new Bench();
    const accepted = bench.ask(accept("/a", ballot(1)));
    const prepared = bench.ask(prepare("/a", ballot(2, 2)));
    const read_ = bench.ask(read("/a"));
    bench.runtime.advance(COMMIT_MS - 1);
    expect([accepted.answer, prepared.answer, read_.answer]).toEqual([undefined, undefined, undefined]);
    bench.runtime.runUntilIdle();
    expect(prepared.answer?.promised?.ballot).toEqual(ballot(1));
    expect(read_.answer?.held).toMatchObject({ ballot: ballot(1), contentHeld: true });
  });

  test("reads of other files do not wait for a commit", () => {
    const bench = new Bench();
    bench.now(accept("/old", ballot(1), "old"));
    bench.ask(accept("/new", ballot(2)));
    const other = bench.ask(read("/old"));
    bench.runtime.settle();
    expect(new TextDecoder().decode(other.answer?.held?.content)).toBe("old");
  });

  test("nothing after a crash contradicts what was promised or accepted before it (I2)", () => {
    const before = new Bench();
    before.now(prepare("/a", ballot(7)));
    const lost = before.ask(accept("/a", ballot(7)));
    before.runtime.settle();
    before.store.crash();
    before.runtime.runUntilIdle();
    expect(lost.answer).toBeUndefined();

    const restarted = new Bench({}, before.store);
    expect(restarted.counter.ceilingAtStart).toBeGreaterThan(7);
    expect(restarted.store.register("/a")).toBeUndefined();
    const delayed = new Promise<AnswerBody>((resolve) => restarted.replica.submit(accept("/a", ballot(7)), resolve));
    restarted.runtime.runUntilIdle();
    before.runtime.runUntilIdle();
    return delayed.then((answer) => expect(answer.refused).toBeTruthy());
  });

  test("a prepare at or above the ceiling is answered after the ceiling has been raised on disk (P3)", () => {
    const bench = new Bench();
    const { ceiling } = bench.counter;
    const asked = bench.ask(prepare("/a", ballot(ceiling + 10)));
    bench.runtime.advance(COMMIT_MS - 1);
    expect(asked.answer).toBeUndefined();
    bench.runtime.advance(1);
    expect(asked.answer?.promised).toBeTruthy();
    expect(bench.store.diskState.ceiling).toBeGreaterThan(ceiling + 10);
  });

  test("an accept that promises a ballot above the ceiling raises the ceiling in its own commit (P3, P7)", () => {
    const bench = new Bench();
    const next = bench.counter.ceiling + 5;
    const { accept: body } = accept("/a", ballot(1));
    if (!body) throw new Error("expected an accept");
    expect(bench.now({ accept: { ...body, next } })).toMatchObject({ accepted: {} });
    expect([bench.commits, bench.store.diskState.ceiling > next]).toEqual([1, true]);
    const restarted = new Bench({}, bench.store);
    expect(restarted.now({ prepare: { path: "/a", ballot: ballot(next, 2) } })).toMatchObject({ refused: {} });
  });

  test("the ceiling on disk never falls, whatever was requested before it was raised (P3)", () => {
    const bench = new Bench();
    const low = bench.counter.ceilingFor(bench.counter.ceiling);
    bench.ask({ prepare: { path: "/a", ballot: ballot(low + 10) } });
    void bench.replica.write({ ceiling: low });
    bench.runtime.runUntilIdle();
    void bench.replica.write({ ceiling: low });
    bench.runtime.runUntilIdle();
    expect(bench.store.diskState.ceiling).toBe(bench.counter.ceiling);
    expect(bench.store.diskState.ceiling).toBeGreaterThan(low + 10);
  });

  test("refuses requests while too many bytes wait for its disk, and takes them again afterwards", () => {
    const bench = new Bench();
    const text = "x".repeat(64 * 1024);
    const asked = Array.from({ length: REPLICA_QUEUE_BYTES_MAX / text.length + 10 }, (_, i) =>
      bench.ask(accept(`/f${i}`, ballot(1), text)),
    );
    const refused = asked.filter(({ answer }) => answer?.failure?.code === "OVERLOADED");
    expect(refused.length).toBeGreaterThan(0);
    expect(refused.length).toBeLessThan(20);
    bench.runtime.runUntilIdle();
    expect(asked.filter(({ answer }) => answer?.accepted).length).toBe(asked.length - refused.length);
    expect(bench.now(accept("/later", ballot(1), text))).toMatchObject({ accepted: {} });
  });

  test("on a full disk an accept fails, reads are answered, and the promise remains", () => {
    const bench = new Bench({ bytesMax: 300 });
    bench.now(prepare("/a", ballot(1)));
    const accepted = bench.ask(accept("/a", ballot(1), "x".repeat(1000)));
    const looked = bench.ask(prepare("/a", ballot(2)));
    bench.runtime.runUntilIdle();
    expect(accepted.answer?.failure).toMatchObject({ code: "STORAGE_FULL" });
    expect(looked.answer?.promised?.ballot.counter).toBe(0);
    expect(bench.replica.full).toBe(true);
    expect(bench.now(accept("/a", ballot(2), "small")).accepted).toBeTruthy();
    expect(bench.replica.full).toBe(false);
  });

  test("a hint shows at once and is written with the next commit, for exactly its ballot", () => {
    const bench = new Bench();
    bench.now(accept("/a", ballot(1)));
    bench.replica.chosen({ path: "/a", ballot: ballot(9) });
    expect(bench.now(read("/a")).held?.chosen).toBe(false);
    bench.replica.chosen({ path: "/a", ballot: ballot(1) });
    bench.now(accept("/b", ballot(2)));
    bench.now(accept("/a", ballot(10)));
    bench.replica.chosen({ path: "/a", ballot: ballot(10) });
    expect(bench.now(read("/a")).held?.chosen).toBe(true);
    bench.now(accept("/b", ballot(11)));
    expect(bench.store.register("/a")?.chosen).toBe(true);
  });

  test("learns a chosen value that it missed, even over a promise, and never goes back", async () => {
    const bench = new Bench();
    bench.now(prepare("/a", ballot(50)));
    const { accept: missed } = accept("/a", ballot(5));
    if (!missed) throw new Error("expected an accept");
    const learned = bench.replica.learn({ ...missed, operationId: missed.random, configuration: 1 });
    bench.runtime.runUntilIdle();
    await learned;
    const held = bench.now(read("/a")).held;
    expect(held && sameBallot(held.ballot, ballot(5)) && held.chosen).toBe(true);
    expect(bench.now(accept("/a", ballot(50))).accepted).toBeTruthy();
    const late = bench.replica.learn({ ...missed, operationId: missed.random, configuration: 1 });
    bench.runtime.runUntilIdle();
    await late;
    expect(bench.now(read("/a")).held?.ballot).toEqual(ballot(50));
  });

  test("refuses waiting requests of the old configuration once it has adopted a newer one (P5)", async () => {
    const bench = new Bench();
    bench.now(accept("/a", ballot(10)));
    const map = { ...NODE_MAP, version: 9 };
    const adopted = bench.replica.write({ map }, () => {
      bench.configuration = 2;
    });
    bench.runtime.settle(); // the commit that adopts the new map is under way
    const late = bench.ask(accept("/a", ballot(11)));
    const newer = bench.ask(accept("/a", { ...ballot(3), configuration: 2 }));
    bench.runtime.runUntilIdle();
    await adopted;
    expect(bench.store.diskState.map?.version).toBe(9);
    expect(late.answer?.failure?.code).toBe("CONFIGURATION_STALE");
    expect(newer.answer?.accepted).toBeTruthy();
    expect(bench.store.register("/a")?.ballot.configuration).toBe(2);
  });

  test("drops its old data of a partition that it joins, in the commit that adopts the map (P15)", async () => {
    const bench = new Bench();
    bench.now(accept("/a", ballot(10)));
    bench.now(accept("/b", ballot(11)));
    const adopted = bench.replica.write(() => ({ map: NODE_MAP, dropped: ["/a"] }));
    bench.runtime.runUntilIdle();
    await adopted;
    expect([bench.store.register("/a"), bench.store.register("/b")?.ballot]).toEqual([undefined, ballot(11)]);
  });
});

describe("a replica that is being repaired", () => {
  const { accept: value } = accept("/a", ballot(5));
  const repair = { ...value, operationId: value.random, configuration: 1 };

  test.each([
    ["learn", repair],
    ["fill", repair],
    ["storeForgottenFloor", { partition: 0, number: 1, forgotten: 7 }],
  ])("takes nothing that was fetched in an earlier configuration: %s", async (method, request) => {
    const bench = new Bench();
    const submit = () => codeFrom(bench.runtime.until(bench.replica[method](request), 1_000));
    expect(await submit()).toBeUndefined();
    bench.configuration = 2;
    expect(await submit()).toBe("CONFIGURATION_STALE");
  });

  test("takes back only the bytes of versions that its head names", async () => {
    const { replica, runtime, store } = new Bench();
    await runtime.until(replica.learn({ ...repair, content: null }), 1_000);
    for (const operationId of [value.random, "f".repeat(16)])
      await runtime.until(replica.fill({ ...repair, operationId }), 1_000);
    expect(store.rows.contents("/a")).toEqual([value.random]);
  });

  test("refuses bytes while its head is damaged, so that nobody takes them for stored", async () => {
    const { replica, runtime, store } = new Bench();
    await runtime.until(replica.learn({ ...repair, content: null }), 1_000);
    store.rows.damageHead("/a");
    expect(await codeFrom(runtime.until(replica.fill({ ...repair, operationId: value.random }), 1_000))).toBe("CORRUPT");
    expect(store.rows.contents("/a")).toEqual([]);
  });

  test("does not report bytes as missing while it commits them", () => {
    const bench = new Bench();
    bench.ask({ accept: value });
    expect(bench.now({ fetch: { path: "/a", random: value.random } }).fetched).toEqual({ held: true, content: value.content });
  });

  test("survives a hint about a damaged row", () => {
    const { replica, store } = new Bench();
    using _ = spyOn(store, "choose").mockImplementation(() => {
      throw new QdfsError("CORRUPT", "the row is damaged");
    });
    expect(refusalOf(() => replica.chosen({ path: "/a", ballot: value.ballot }))).toBeUndefined();
  });
});

test("a read that waited for an accept shows the old value if the disk had no room for the new one", () => {
  const bench = new Bench({ bytesMax: 500 });
  bench.now(accept("/a", ballot(1)));
  bench.ask(accept("/a", ballot(2), "x".repeat(1000)));
  expect(bench.now({ read: { path: "/a", want: Want.HEAD, version: 0 } }).held?.ballot).toEqual(ballot(1));
});

test("a commit that fails for another reason than a full disk ends the DataNode, and gets no answer", () => {
  const bench = new Bench();
  const error = new Error("the flush has failed");
  using _ = spyOn(bench.store, "commit").mockImplementation(() => Promise.reject(error));
  using onFatal = spyOn(bench, "onFatal").mockImplementation(() => {});
  const asked = bench.ask(accept("/a", ballot(1)));
  bench.runtime.runUntilIdle();
  expect(asked.answer).toBeUndefined();
  expect(onFatal).toHaveBeenCalledWith(error);
});
