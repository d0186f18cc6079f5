import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { decide, WINDOW_OPERATIONS } from "../../../src/core/register/decide.ts";
import { absentHead, newestStamp } from "../../../src/core/register/head.ts";
import { selectRestored } from "../../../src/core/register/restored-heads.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import type { Head, Mutate, Promised } from "../../../src/core/wire/generated/messages.ts";
import { ballot, someBytes, testVersion } from "../../client/fakes.ts";

type Step = (head: Head) => Head;
const SET = { nodes: [1, 2, 3], w: 2, r: 2 };
let clock = 0;

function mutated(head: Head, change: Partial<Mutate>): Head {
  clock += 1;
  const operation = { stamp: clock, random: clock.toString(16).padStart(16, "0") };
  const mutate = { path: "/f", operation, attempt: 1, budgetMs: 1, ack: 0, ...change };
  const decision = decide(head, mutate, { keepVersions: 3, keepSinceMs: 0, nowMs: clock });
  if (!("head" in decision)) throw new Error(`the operation is ${decision.kind}`);
  return decision.head;
}

const content = someBytes(3);
const currentOf = ({ current }: Head) => ({ version: current.version, random: current.operation.random });
const put: Step = (head) => mutated(head, { put: { version: { ...testVersion(0, content), writtenAtMs: clock }, content } });
const remove: Step = (head) => mutated(head, { remove: { writtenAtMs: clock, by: "" } });
const discard: Step = (head) => mutated(head, { discard: currentOf(head) });
const amend: Step = (head) => mutated(head, { amend: { ...currentOf(head), headers: { etag: "e" } } });
const refuse: Step = (head) => mutated(head, { restore: { version: 999_999, writtenAtMs: clock, by: "" } });
const recreate: Step = (head) => put(absentHead(newestStamp(remove(head))));
const putMany: Step = (head) => after(head, new Array<Step>(WINDOW_OPERATIONS + 1).fill(put));

function after(head: Head, steps: readonly Step[]): Head {
  return steps.reduce((before, step) => step(before), head);
}

function held(counter: number, head: Head, chosen = true): Promised {
  return { ballot: ballot(counter), head: headCodec.encode(head), chosen, forgotten: 0 };
}

/** The answers are those of the DataNodes 1, 2 and so on. */
function select(promises: readonly Promised[]) {
  return selectRestored(new Map(promises.map((promised, at) => [at + 1, promised])), SET);
}

/** Two replicas hold `higher` at the higher ballot, and one holds `lower`. */
function restored(higher: Head, lower: Head, isMarked = true): string {
  const selected = select([held(9, higher), held(5, lower, isMarked), held(9, higher)]);
  return `${selected?.kept.ballot.counter === 5 ? "lower" : "higher"} ${selected?.order ?? "proven"}`;
}

const old = put(put(absentHead(0)));

test.each(Object.entries({ put, remove, discard, amend }))(
  "the change %p wins over a repaired head, and is not listed",
  (_, step) => {
    expect(restored(old, step(old))).toBe("lower proven");
  },
);

test("a file that was re-created, or changed more often than a head remembers, is kept and listed", () => {
  expect([restored(old, recreate(old)), restored(old, putMany(old))]).toEqual(["lower conflict", "lower conflict"]);
});

test("a recorded refusal and a settled absence are no changes", () => {
  const written = put(old);
  expect([restored(refuse(old), written), restored(absentHead(0), written)]).toEqual(["lower proven", "lower proven"]);
});

test("if both sides have written, the later version is kept, and the file is listed", () => {
  const [first, second] = [put(old), put(old)];
  expect([restored(first, second), restored(second, first)]).toEqual(["lower conflict", "higher conflict"]);
});

test("a proposal that may never have been chosen is listed, and wins only if it was built on a lost change", () => {
  expect(restored(old, put(old), false)).toBe("higher conflict");
  expect(restored(old, { ...put(put(old)), combined: 1 }, false)).toBe("higher conflict");
  expect(restored(old, put(put(old)), false)).toBe("lower proven");
});

test("a proposal that has lost against another one raises no alarm", () => {
  expect(restored(put(old), put(old), false)).toBe("higher assumed");
});

test("a write that W replicas hold needs no chosen mark", () => {
  const written = held(5, put(old), false);
  expect(select([held(9, old), written, written])).toEqual({ kept: written, order: "proven" });
});

test("an overruled proposal stays overruled if only a joining and a leaving replica hold it", () => {
  const [settled, proposed] = [held(9, old), held(5, put(old), false)];
  expect(select([settled, settled, proposed, proposed])?.kept).toBe(settled);
});

test("two heads at the same ballot are compared, too", () => {
  const newer = held(5, put(old));
  expect(select([held(5, old), newer])?.kept).toBe(newer);
});

test("an older head does not hide a damaged one", () => {
  expect(select([{ ...held(9, old), head: Uint8Array.of(255) }, held(7, old), held(5, put(old))])).toBeUndefined();
});

test("a chosen descendant wins at either ballot, and there is no conflict without a fork", async () => {
  const steps = fc.array(fc.constantFrom(put, remove, discard, amend, refuse, recreate, putMany), { maxLength: 5 });
  const property = fc.property(steps, steps, (before, since) => {
    const ancestor = after(old, before);
    const descendant = after(put(ancestor), since);
    expect(restored(ancestor, descendant)).toStartWith("lower");
    expect(restored(descendant, ancestor)).toMatch(/^higher (proven|assumed)$/);
  });
  await fc.assert(property, { seed: 1 });
});
