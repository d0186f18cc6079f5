import { describe, expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { NO_BYTES } from "../../../src/core/base/bytes.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { replicasOf } from "../../../src/core/cluster/map/map.ts";
import { QUORUM_TIMEOUT_MS, READ_HEDGE_MS } from "../../../src/core/limits.ts";
import { ABSENT } from "../../../src/core/register/ballot.ts";
import { type ReadPace, type RegisterRead, readRegister } from "../../../src/core/register/reader.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import type { AnswerBody, Configuration } from "../../../src/core/wire/generated/messages.ts";
import { ballot, held, someBytes, testHead, testVersion } from "../../client/fakes.ts";

const HEDGE_MS = 3;
const head = testHead(testVersion(1, someBytes(8)));
const chosen = held(head, undefined);

interface Scene {
  /** By node. A node that is missing here does not answer. */
  readonly answers: Readonly<Record<number, AnswerBody>>;
  /** What the nodes answer when they are asked again. */
  readonly later?: Readonly<Record<number, AnswerBody | undefined>>;
  readonly silent?: readonly number[];
  /** How many hedges may be sent. */
  readonly budget?: number;
  /** By default configuration 1 with N=3, W=2, R=2. */
  readonly configuration?: Configuration;
}

const MAJORITY: Configuration = { number: 1, sets: [{ nodes: [1, 2, 3], w: 2, r: 2 }] };

function read({ answers, later = answers, silent = [], budget = 0, configuration = MAJORITY }: Scene) {
  const runtime = new FakeRuntime();
  const { timers, clock } = runtime;
  const asked: { readonly node: number; readonly atMs: number }[] = [];
  const observed: string[] = [];
  let left = budget;
  let settles = 0;
  const pace: ReadPace = {
    hedgeMs: HEDGE_MS,
    mayReplace: (late) => late.some((node) => silent.includes(node)) || left-- > 0,
    answered: (node, tookMs) => void observed.push(`${node} answered after ${tookMs}`),
    overdue: (node, tookMs) => void observed.push(`${node} overdue after ${tookMs}`),
  };
  const call = (node: number, _: unknown, timeoutMs: number): Promise<AnswerBody> =>
    new Promise((resolve, reject) => {
      const answer = (asked.some((before) => before.node === node) ? later : answers)[node];
      asked.push({ node, atMs: clock.monotonicMs() });
      if (answer !== undefined) timers.after(1, () => resolve(answer));
      else timers.after(timeoutMs, () => reject(new QdfsError("NODE_SILENT", "timed out")));
    });
  const done = readRegister({
    path: "/f",
    configuration,
    want: "head",
    version: 0,
    order: replicasOf(configuration),
    pace,
    stale: () => undefined,
    call,
    settle: async () => {
      settles += 1;
      return { ballot: ballot(9), head: headCodec.encode(head) };
    },
    timers,
    clock,
    budgetMs: 10_000,
  });
  const run = async (): Promise<{ readonly result: RegisterRead; readonly tookMs: number }> => {
    const result = await runtime.until(done);
    return { result, tookMs: clock.monotonicMs() };
  };
  return { run, asked, observed, settles: () => settles };
}

describe("a read with a replica that does not answer", () => {
  test("asks one more after the hedging delay, if the budget has a hedge left", async () => {
    const { run, asked, observed } = read({ answers: { 1: chosen, 3: chosen }, budget: 1 });
    expect((await run()).tookMs).toBe(HEDGE_MS + 1);
    expect(asked).toEqual([
      { node: 1, atMs: 0 },
      { node: 2, atMs: 0 },
      { node: 3, atMs: HEDGE_MS },
    ]);
    expect(observed).toEqual(["1 answered after 1", "2 overdue after 3", "3 answered after 1"]);
  });

  test("waits if the budget is empty, because the replica may just be busy", async () => {
    const { run } = read({ answers: { 1: chosen, 3: chosen } });
    expect((await run()).tookMs).toBe(QUORUM_TIMEOUT_MS + 1);
  });

  test("asks one more, even if the budget is empty, when the replica shows no sign of life", async () => {
    const { run } = read({ answers: { 1: chosen, 3: chosen }, silent: [2] });
    expect((await run()).tookMs).toBe(HEDGE_MS + 1);
  });

  test("has the file settled if R answers decide nothing and the last replica is late", async () => {
    const undecided = { 1: held(head, undefined, 5, false), 2: held(head, undefined, 4, false) };
    const hedged = read({ answers: undecided, budget: 1 });
    expect((await hedged.run()).result.settled).toBe(true);
    expect((await hedged.run()).tookMs).toBe(HEDGE_MS);
    expect(hedged.settles()).toBe(1);
    const later = read({ answers: undecided, silent: [3] });
    expect((await later.run()).tookMs).toBeLessThanOrEqual(READ_HEDGE_MS);
  });
});

describe("a read after the quorum has changed", () => {
  // Configuration 1 had W=4 and R=2, and configuration 2 was joint. Node 5 holds a ballot with counter 5, promised by nodes 3 and
  // 4.
  const wide: Configuration = { number: 3, sets: [{ nodes: [1, 2, 3, 4, 5], w: 2, r: 4 }] };
  const nothing: AnswerBody = { held: { ballot: ABSENT, head: NO_BYTES, chosen: true, content: NO_BYTES, contentHeld: false } };

  test("is not decided by N-R+1 holders of a ballot from before the change", async () => {
    const m = held(head, undefined, 5, false);
    const { run, settles } = read({
      answers: { 1: m, 2: m, 3: nothing, 4: nothing },
      configuration: wide,
      silent: [5],
      budget: 1,
    });
    expect((await run()).result.settled).toBe(true);
    expect(settles()).toBe(1);
  });

  test("is decided by them if the ballot is of the joint configuration, or known to be chosen", async () => {
    const joint = held(head, undefined, 5, false);
    if (joint.held) Object.assign(joint.held.ballot, { configuration: 2 });
    for (const m of [joint, chosen]) {
      const { run } = read({ answers: { 1: m, 2: m, 3: nothing, 4: nothing }, configuration: wide });
      expect((await run()).result.settled).toBe(false);
    }
  });
});

describe("a read during an erase", () => {
  const holdsNothing = (forgotten: number): AnswerBody => ({
    held: { ballot: ABSENT, head: NO_BYTES, chosen: true, content: NO_BYTES, contentHeld: false, forgotten },
  });

  test("asks the replica that shows a value again, even if it is chosen: a later value may have been erased since", async () => {
    const answers: Record<number, AnswerBody> = { 1: chosen, 2: holdsNothing(1) };
    const held = await read({ answers }).run();
    expect([held.result.settled, held.result.node, held.result.behind, held.tookMs]).toEqual([false, 1, [2], 2]);
    const erased = read({ answers, later: { 1: holdsNothing(1) } });
    expect((await erased.run()).result.settled).toBe(true);
    expect(erased.settles()).toBe(1);
    const silent = read({ answers, later: { 1: undefined } });
    expect((await silent.run()).result.settled).toBe(true);
  });

  test("returns a value at once if it is newer than everything that was erased", async () => {
    for (const [shown, forgotten] of [
      [chosen, 0] as const,
      [held(testHead(testVersion(7, someBytes(8))), undefined), 6] as const,
    ]) {
      expect((await read({ answers: { 1: shown, 2: holdsNothing(forgotten) } }).run()).tookMs).toBe(1);
    }
  });
});
