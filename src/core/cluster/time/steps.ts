/**
 * The record of the steps that the cluster time has made, and the questions that it answers (P59). Each DataNode stores one, and
 * sends it in its `ClockReport`. Its lists are sorted and bounded. Where a bound loses detail, the answers err on the side that
 * keeps data. Pure.
 */
import { CLOCK_AGREEMENT_MS } from "../../limits.ts";
import type { ClockSteps, TimeSpan } from "../../wire/generated/messages.ts";

export const NO_STEPS: ClockSteps = { jumps: [], setbacks: [], runs: [] };

/** The length of each list of the record. */
export const STEPS_MAX = 128;

/** The total size of the unconfirmed jumps. */
export function doubtMs(steps: ClockSteps): number {
  return doubtBeforeMs(steps, Number.POSITIVE_INFINITY);
}

/** The part of the unconfirmed jumps that a date includes. Only the rest has happened since that date. */
export function doubtBeforeMs({ jumps }: ClockSteps, dateMs: number): number {
  return jumps.reduce((sum, { fromMs, toMs }) => sum + Math.max(0, Math.min(dateMs, toMs) - fromMs), 0);
}

/** The date that versions got at a time which includes no unconfirmed jump. */
export function dateAtMs({ jumps }: ClockSteps, trackedMs: number): number {
  return jumps.reduce((dateMs, { fromMs, toMs }) => (dateMs > fromMs ? dateMs + toMs - fromMs : dateMs), trackedMs);
}

/** The step back that makes a time ambiguous, if any. Dates in its span do not show in which order versions were written. */
export function setbackOver({ setbacks }: ClockSteps, timeMs: number): TimeSpan | undefined {
  return setbacks.find(({ fromMs, toMs }) => fromMs <= timeMs && timeMs <= toMs);
}

/** The future dates that versions may already have. A margin covers DataNodes that have seen the same steps a little later. */
export function datesAhead({ runs }: ClockSteps, nowMs: number): readonly TimeSpan[] {
  return runs
    .filter(({ toMs }) => toMs > nowMs)
    .map(({ fromMs, toMs }) => ({ fromMs: fromMs - CLOCK_AGREEMENT_MS, toMs: toMs + CLOCK_AGREEMENT_MS }));
}

/** Records that the cluster time has run through `run`, and has then stepped to `nextMs`. */
export function withStep(steps: ClockSteps, run: TimeSpan, nextMs: number): ClockSteps {
  return withHistoryOf(steps, { runs: [run], setbacks: nextMs < run.toMs ? [{ fromMs: nextMs, toMs: run.toMs }] : [] });
}

/** Adds the runs and setbacks of another record. Jumps cannot be added, because each DataNode counts them from its own time. */
export function withHistoryOf(steps: ClockSteps, { runs, setbacks }: Omit<ClockSteps, "jumps">): ClockSteps {
  return { ...steps, runs: unionOf([...steps.runs, ...runs]), setbacks: unionOf([...steps.setbacks, ...setbacks]) };
}

/** Records an unconfirmed jump. In a full list, one jump counts as a part of the next, so the data between them ages later. */
export function withJump(steps: ClockSteps, jump: TimeSpan): ClockSteps {
  const overlapMs = Math.max(0, (steps.jumps.at(-1)?.toMs ?? 0) - jump.fromMs);
  const jumps = bounded([...steps.jumps, { fromMs: jump.fromMs + overlapMs, toMs: jump.toMs + overlapMs }], (first, second) => ({
    fromMs: second.fromMs - (first.toMs - first.fromMs),
    toMs: second.toMs,
  }));
  return { ...steps, jumps };
}

/** Takes back the newest jumps until at most `leftMs` of them remain. */
export function withDoubtUpTo(steps: ClockSteps, leftMs: number): ClockSteps {
  const jumps: TimeSpan[] = [];
  let restMs = leftMs;
  for (const { fromMs, toMs } of steps.jumps) {
    if (restMs > 0) jumps.push({ fromMs, toMs: Math.min(toMs, fromMs + restMs) });
    restMs -= toMs - fromMs;
  }
  return { ...steps, jumps };
}

function unionOf(spans: readonly TimeSpan[]): readonly TimeSpan[] {
  const join = (first: TimeSpan, second: TimeSpan): TimeSpan => ({ ...first, toMs: Math.max(first.toMs, second.toMs) });
  const union: TimeSpan[] = [];
  for (const span of spans.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = union.at(-1);
    if (last === undefined || last.toMs < span.fromMs) union.push(span);
    else union[union.length - 1] = join(last, span);
  }
  return bounded(union, join);
}

/** Joins neighbours until the list is short enough. It chooses where the spans are densest, so that the errors spread evenly. */
function bounded(spans: TimeSpan[], join: (first: TimeSpan, second: TimeSpan) => TimeSpan): readonly TimeSpan[] {
  while (spans.length > STEPS_MAX) {
    const gapsMs = spans.map(({ fromMs }, at) => fromMs - (spans[at - 1]?.toMs ?? 0));
    const costsMs = gapsMs.map((gapMs, at) => gapMs + (gapsMs[at + 1] ?? Number.POSITIVE_INFINITY));
    const at = costsMs.indexOf(Math.min(...costsMs));
    spans.splice(at, 2, spans.slice(at, at + 2).reduce(join));
  }
  return spans;
}
