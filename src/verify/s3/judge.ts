/** Turns the histories of a feature's keys into its verdict. */
import { formatMany } from "../../core/base/units.ts";
import { isLike } from "./evidence.ts";
import type { Feature, Finding } from "./features.ts";
import { countErrors, isChange, isRead, overlap, type S3Operation } from "./history.ts";
import { counterexample, searchKey } from "./search.ts";

type History = readonly S3Operation[];

/** The shortest counterexample of this many keys is shown. */
const COUNTEREXAMPLES_MAX = 6;
/** After this many searches have given up, the feature's other keys are not searched. */
const GIVEN_UP_MAX = 5;

export function judgeFeature({ mix: [tested] }: Feature, histories: readonly History[]): Finding {
  const violated: History[] = [];
  let givenUp = 0;
  for (const history of histories) {
    const found = givenUp < GIVEN_UP_MAX ? searchKey(history) : "gave up";
    if (found === "no order") violated.push(history);
    if (found === "gave up") givenUp++;
  }
  const unexplained = violated.filter((history) => searchKey(withOptionalCompletions(history)) !== "order");
  // Without the reads, only conditions can contradict each other. So a stale read is never reported as a race.
  const racy = unexplained
    .map((history) => history.filter((operation) => !isRead(operation)))
    .filter((writes) => searchKey(writes) === "no order");
  const isRace = (history: History): boolean => searchKey(withSeparateChecks(withOptionalCompletions(history))) !== "no order";
  if (racy.length > 0 && unexplained.every(isRace)) return { verdict: "racy", operations: shortest(racy) };
  if (unexplained.length > 0) return { verdict: "violated", operations: shortest(unexplained) };
  if (violated.length > 0) {
    const reason = "a write during an upload won over its completion, which AWS allows";
    return { verdict: "violated", reason, operations: shortest(violated) };
  }
  if (givenUp > 0)
    return { verdict: "unknown", reason: `too many orders to try for ${formatMany(givenUp, "key")}; use fewer clients` };
  const done = histories.flat().filter(({ outcome }) => outcome === "ok");
  const isTested = (operation: S3Operation): boolean => isLike(tested, operation);
  if (!done.some(isTested) || !done.some((operation) => isChange(operation) && operation.value !== null)) {
    // Conflicts come from the contention, and the advice helps against them.
    const [error] = countErrors(histories.flat().filter(({ status }) => status !== 409));
    const detail = error === undefined ? "; run longer, or with fewer clients" : `: ${error.response}`;
    return { verdict: "unknown", reason: `too few requests succeeded${detail}` };
  }
  const hasRace = (history: History): boolean => {
    const writes = history.filter(
      (operation) => !isRead(operation) && (operation.outcome !== "failed" || operation.status === 409),
    );
    const tests = writes.filter(isTested);
    return tests.some((write) => writes.some((other) => other.client !== write.client && overlap(write, other)));
  };
  if (!tested.condition || histories.some(hasRace)) return { verdict: "ok" };
  return { verdict: "unknown", reason: "no writes to a key were concurrent; use more clients" };
}

/** AWS documents that a successful completion may have no effect if the key was written after the upload began. */
function withOptionalCompletions(history: History): History {
  return history.map((operation) => {
    const { uploadNs, expected, outcome } = operation;
    if (uploadNs === undefined || expected !== undefined || outcome !== "ok") return operation;
    const mayLose = history.some((other) => isChange(other) && overlap(operation, other, uploadNs));
    return mayLose ? { ...operation, outcome: "unknown" } : operation;
  });
}

/** The history as a service would produce it that checks a condition and writes in two steps. */
function withSeparateChecks(history: History): History {
  return history.flatMap((operation): History => {
    if (operation.expected === undefined || !isChange(operation)) return [operation];
    const write = { ...operation, expected: undefined };
    const wasTrue = operation.outcome === "ok" && operation.kind !== "delete";
    return wasTrue ? [{ ...write, kind: "get", value: operation.expected }, write] : [write];
  });
}

function shortest(histories: readonly History[]): History {
  const examples = histories.slice(0, COUNTEREXAMPLES_MAX).map(counterexample);
  return examples.reduce((best, example) => (example.length < best.length ? example : best));
}
