/**
 * Histories for property tests. Clients record them while a register executes one operation at a time. Some are then falsified.
 */
import * as fc from "fast-check";
import type { RecordedOperation } from "../../../src/verify/check/history.ts";
import { Register, type Wish } from "./register.ts";

interface Event {
  readonly wish: Wish;
  /** How long before its moment the operation was called, and how long after it the operation returned. */
  readonly before: number;
  readonly after: number;
  /** What its client learns. `lost`: nothing, and the operation was not done. `failed`: that it was not done. */
  readonly fate: "told" | "untold" | "lost" | "failed" | "early" | "eventual";
  readonly client: number;
  readonly erased: boolean;
}

export interface Shape {
  readonly operations: number;
  /** How many steps before and after its moment an operation begins and ends, at most. */
  readonly overlap: number;
  /** Per 100 operations. */
  readonly untold: number;
  readonly removals: boolean;
  readonly erasures?: boolean;
}

const small = fc.integer({ min: 1, max: 4 });

function wish(shape: Shape): fc.Arbitrary<Wish> {
  const precondition = fc.oneof(
    { weight: 2, arbitrary: fc.constant({}) },
    { weight: 1, arbitrary: fc.constant({ precondition: { absent: true } as const }) },
    { weight: 1, arbitrary: small.map((version) => ({ precondition: { version } })) },
  );
  const put = precondition.map((when): Wish => ({ kind: "put", ...when }));
  const rm = precondition.filter((when) => !("precondition" in when && "absent" in when.precondition));
  return fc.oneof(
    { weight: 4, arbitrary: put },
    { weight: 4, arbitrary: fc.constant<Wish>({ kind: "get" }) },
    { weight: 1, arbitrary: small.map((of): Wish => ({ kind: "get", of })) },
    ...(shape.removals
      ? [
          { weight: 2, arbitrary: rm.map((when): Wish => ({ kind: "rm", ...when })) },
          { weight: 1, arbitrary: small.map((of): Wish => ({ kind: "restore", of })) },
        ]
      : []),
  );
}

function event(shape: Shape): fc.Arbitrary<Event> {
  const distance = fc.integer({ min: 0, max: 10 * shape.overlap });
  const fate = fc.oneof(
    { weight: 100 - shape.untold, arbitrary: fc.constant("told" as const) },
    { weight: shape.untold, arbitrary: fc.constantFrom("untold", "lost", "failed", "early", "eventual") },
  );
  const erased = shape.erasures ? fc.boolean() : fc.constant(false);
  return fc.record({
    wish: wish(shape),
    before: distance,
    after: distance,
    fate,
    client: fc.integer({ min: 1, max: 5 }),
    erased,
  });
}

/** A history that has a valid order: the one in which the register executed the operations, ten apart. */
export function trueHistory(shape: Shape): fc.Arbitrary<RecordedOperation[]> {
  return fc.array(event(shape), { minLength: 1, maxLength: shape.operations, size: "max" }).map(play);
}

function play(events: readonly Event[]): RecordedOperation[] {
  const register = new Register();
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it generates each kind of operation
  return events.map(({ wish, before, after, fate, client, erased }, index) => {
    if (erased && register.isRemoved) register.erase();
    const moment = 10 * index;
    const written = wish.kind === "put" ? `v${index}` : null;
    const asked = { client, path: "/f", ...wish, valueId: written, callNs: moment - before };
    const returnNs = moment + after;
    const isGet = wish.kind === "get";
    if (fate === "failed" || (isGet && fate === "lost")) return { ...asked, version: null, returnNs, outcome: "fail" };
    if (fate === "lost") return { ...asked, version: null, returnNs: null, outcome: "unknown" };
    const answer = register.execute(written === null ? wish : { ...wish, valueId: written });
    if (fate === "untold" && !isGet) return { ...asked, version: null, returnNs: null, outcome: "unknown" };
    const guarantee = fate === "early" && !isGet ? "early-ack" : fate === "eventual" && isGet ? "eventual" : undefined;
    const valueId = written ?? answer.valueId;
    return { ...asked, returnNs, ...answer, valueId, ...(guarantee === undefined ? {} : { guarantee }) };
  });
}

interface Corruption {
  readonly at: number;
  readonly with: number;
  readonly kind: "version" | "value" | "time" | "outcome" | "swap" | "nothing" | "silence";
}

/** A history in which some answers and times are changed. It may have a valid order or not. */
export function spoiltHistory(shape: Shape): fc.Arbitrary<RecordedOperation[]> {
  const index = fc.nat({ max: shape.operations - 1 });
  const kind = fc.constantFrom<Corruption["kind"][]>("version", "value", "time", "outcome", "swap", "nothing", "silence");
  const problems = fc.array(fc.record({ at: index, with: index, kind }), { minLength: 1, maxLength: 3 });
  return fc.tuple(trueHistory(shape), problems).map(([history, applied]) => applied.reduce(spoil, history));
}

function spoil(history: RecordedOperation[], problem: Corruption): RecordedOperation[] {
  const at = problem.at % history.length;
  const [operation, other] = [history[at], history[problem.with % history.length]];
  if (operation === undefined || other === undefined) return history;
  return history.with(at, spoiltOperation(operation, other, problem.kind));
}

function spoiltOperation(operation: RecordedOperation, other: RecordedOperation, kind: Corruption["kind"]): RecordedOperation {
  const answered = operation.outcome === "ok" || operation.refusal !== undefined;
  const { version, valueId, returnNs } = operation;
  switch (kind) {
    case "version":
      return answered && version !== null ? { ...operation, version: other.version ?? version + 1 } : operation;
    case "value":
      return operation.kind === "get" && valueId !== null ? { ...operation, valueId: other.valueId ?? "nobody's" } : operation;
    case "time":
      return returnNs === null ? operation : { ...operation, callNs: returnNs - 1 };
    case "outcome": {
      const { refusal: _, ...rest } = operation;
      if (operation.kind === "get" || returnNs === null) return operation;
      return operation.outcome === "ok" ? { ...rest, version: null, outcome: "fail" } : { ...rest, version: null, outcome: "ok" };
    }
    case "swap": {
      if (returnNs === null || other.returnNs === null) return operation;
      return { ...operation, callNs: other.callNs, returnNs: other.returnNs };
    }
    case "nothing":
      return operation.kind === "get" && operation.outcome === "ok" ? { ...operation, version: null, valueId: null } : operation;
    case "silence":
      // A recorder that is not told versions, so the search has to manage without them.
      return valueId !== null ? { ...operation, version: null } : operation;
  }
}
