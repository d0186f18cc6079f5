import { describe, expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { Acceptor } from "../../../src/core/register/acceptor.ts";
import { ABSENT } from "../../../src/core/register/ballot.ts";
import { BallotCounter } from "../../../src/core/register/counter.ts";
import { mayFold } from "../../../src/core/register/folded.ts";
import { LeapBudget } from "../../../src/core/register/leap-budget.ts";
import { propose, type Replicas } from "../../../src/core/register/proposer.ts";
import type { AnswerBody, Ballot, Configuration, RequestBody } from "../../../src/core/wire/generated/messages.ts";

const ballot = (counter: number, node = 1): Ballot => ({ configuration: 1, counter, node });
const configuration = (n: number, w: number, r: number): Configuration => ({
  number: 1,
  sets: [{ nodes: Array.from({ length: n }, (_, i) => i + 1), w, r }],
});
const VALUE = { head: Uint8Array.of(1), content: new Uint8Array(0), random: "0123456789abcdef", inline: false };
const HOME = 1;
const runtime = new FakeRuntime();

/** Replicas that answer when the test tells them to. */
class Scripted implements Replicas {
  readonly asked = new Map<number, RequestBody>();
  readonly #answers = new Map<number, (answer: AnswerBody | QdfsError) => void>();

  call(node: number, _: number, body: RequestBody): Promise<AnswerBody> {
    this.asked.set(node, body);
    return new Promise((resolve, reject) => {
      this.#answers.set(node, (answer) => (answer instanceof QdfsError ? reject(answer) : resolve(answer)));
    });
  }

  inOrder(nodes: readonly number[]): number[] {
    return [...nodes];
  }

  hedging() {
    return { afterMs: 50, mayReplace: () => true };
  }

  async answer(node: number, answer: AnswerBody | QdfsError): Promise<void> {
    this.#answers.get(node)?.(answer);
    await Bun.sleep(0);
  }
}

const TAKEN: AnswerBody = { accepted: {} };
const REFUSED: AnswerBody = { refused: { floor: ballot(9, 3) } };

/** `waitMs`: how long our own replica waits for further ones. */
function folded(waitMs = 0, n = 3, w = 2) {
  const replicas = new Scripted();
  const { timers } = runtime;
  const round = {
    path: "/a",
    configuration: configuration(n, w, 2),
    ballot: ballot(5),
    replicas: configuration(n, w, 2).sets[0]?.nodes ?? [],
  };
  const proposed = propose(round, VALUE, replicas, () => {}, { self: HOME, base: ballot(3), forgotten: 0, waitMs, timers });
  return { replicas, proposed };
}

describe("an accept with phase 1 in it (P24)", () => {
  test("may be sent only if two promises are a phase 1, the configuration is not joint, and the sender is a replica", () => {
    expect(mayFold(configuration(3, 2, 2), HOME)).toBe(true);
    expect(mayFold(configuration(3, 2, 2), 4)).toBe(false);
    expect(mayFold(configuration(3, 3, 1), HOME)).toBe(false);
    expect(mayFold(configuration(5, 3, 3), HOME)).toBe(false);
    const [set] = configuration(3, 2, 2).sets;
    if (set === undefined) throw new Error("no replica set");
    expect(mayFold({ number: 2, sets: [set, set] }, HOME)).toBe(false);
  });

  test("goes to the others, marked with its base, and our own replica accepts after the first of them", async () => {
    const { replicas, proposed } = folded();
    expect([...replicas.asked.keys()].sort()).toEqual([2, 3]);
    expect(replicas.asked.get(2)?.accept?.base).toEqual(ballot(3));
    await replicas.answer(3, TAKEN);
    expect(replicas.asked.get(HOME)?.accept?.ballot).toEqual(ballot(5));
    expect(replicas.asked.get(HOME)?.accept?.base).toBeUndefined();
    await replicas.answer(2, TAKEN);
    expect(await proposed).toEqual({ kind: "chosen", acks: 2 });
  });

  test("is chosen without our own replica if the others are quick, and then goes there, too", async () => {
    const { replicas, proposed } = folded(1);
    await replicas.answer(3, TAKEN);
    expect(replicas.asked.has(HOME)).toBe(false);
    await replicas.answer(2, TAKEN);
    expect(await proposed).toEqual({ kind: "chosen", acks: 2 });

    expect(replicas.asked.get(HOME)?.accept?.ballot).toEqual(ballot(5));
  });

  test("goes to our own replica as soon as another one is late or refuses", async () => {
    const late = folded(1);
    await late.replicas.answer(3, TAKEN);
    runtime.advance(1);
    expect(late.replicas.asked.has(HOME)).toBe(true);
    const refused = folded(1);
    await refused.replicas.answer(3, TAKEN);
    await refused.replicas.answer(2, REFUSED);
    expect(refused.replicas.asked.has(HOME)).toBe(true);
    await refused.replicas.answer(HOME, TAKEN);
    expect(await refused.proposed).toEqual({ kind: "chosen", acks: 2 });
  });

  test("that too many refuse never goes to our own replica", async () => {
    const { replicas, proposed } = folded(1, 4, 3);
    await replicas.answer(4, TAKEN);
    for (const node of [2, 3]) await replicas.answer(node, REFUSED);
    runtime.advance(10);
    expect(await proposed).toEqual({ kind: "refused", floor: ballot(9, 3), mayHaveTaken: true });
    expect(replicas.asked.has(HOME)).toBe(false);
  });

  test("that every other replica refuses has not been accepted anywhere, because our own is never asked", async () => {
    const { replicas, proposed } = folded();
    await replicas.answer(2, REFUSED);
    await replicas.answer(3, REFUSED);
    expect(await proposed).toEqual({ kind: "refused", floor: ballot(9, 3), mayHaveTaken: false });
    expect(replicas.asked.has(HOME)).toBe(false);
  });

  test("that one refuses and the other takes is chosen together with our own", async () => {
    const { replicas, proposed } = folded();
    await replicas.answer(2, REFUSED);
    expect(replicas.asked.has(HOME)).toBe(false);
    await replicas.answer(3, TAKEN);
    await replicas.answer(HOME, TAKEN);
    expect(await proposed).toEqual({ kind: "chosen", acks: 2 });
  });

  test("that reached nobody has definitely failed, but one that may have reached a replica has not", async () => {
    const refusedConnection = new QdfsError("NODE_UNREACHABLE", "connection refused");
    const dead = folded();
    await dead.replicas.answer(2, refusedConnection);
    await dead.replicas.answer(3, refusedConnection);
    expect((await dead.proposed).kind).toBe("failed");
    const silent = folded();
    await silent.replicas.answer(2, refusedConnection);
    await silent.replicas.answer(3, new QdfsError("NODE_SILENT", "timed out"));
    expect((await silent.proposed).kind).toBe("undecided");
    expect(silent.replicas.asked.has(HOME)).toBe(false);
  });

  test("is checked like a prepare and an accept in one: above every floor, and nothing newer than its base is held", () => {
    const counter = new BallotCounter(0, new LeapBudget(runtime.clock));
    counter.raise(counter.ceilingFor(0));
    const acceptor = new Acceptor(counter);
    const verdict = (b: Ballot, base: Ballot, accepted: Ballot) =>
      acceptor.acceptWithPrepare("/a", b, base, { ballot: accepted }).kind;
    expect(verdict(ballot(5), ABSENT, ABSENT)).toBe("ok");
    expect(verdict(ballot(5), ballot(3), ballot(3))).toBe("ok");
    expect(verdict(ballot(5), ballot(3), ballot(2, 2))).toBe("ok"); // it missed the base
    expect(verdict(ballot(5), ballot(3), ballot(3, 2))).toBe("refused"); // it holds something newer than the base
    expect(verdict(ballot(5), ABSENT, ballot(1))).toBe("refused");
    expect(verdict(ballot(3), ballot(3), ballot(3))).toBe("refused"); // not above the accepted ballot
    expect(acceptor.prepare("/a", ballot(7, 2), { ballot: ABSENT }).kind).toBe("ok");
    // it has promised this ballot already; only a plain accept is taken
    expect(verdict(ballot(7, 2), ABSENT, ABSENT)).toBe("refused");
    expect(acceptor.accept("/a", ballot(7, 2), { ballot: ABSENT }).kind).toBe("ok");
    expect(verdict(ballot(8), ABSENT, ABSENT)).toBe("ok");
  });
});
