/** What a DataNode's disk remembers of the time (P59). Pure. */
import * as v from "valibot";
import type { ClockSteps } from "../../wire/generated/messages.ts";
import { NO_STEPS, STEPS_MAX } from "./steps.ts";

export interface StoredTime {
  /** The tracked time of the last commit; 0: unknown. */
  readonly writtenAtMs: number;
  /** 0: no jump is unconfirmed. HAS_JUMPS, or on an old disk the size of a jump that was refused. */
  readonly clockJumpMs: number;
  /** A `StepRecord` in JSON. Old disks lack it. */
  readonly clockSteps?: string | undefined;
}

/** The record has the unconfirmed jumps. */
export const HAS_JUMPS = 1;

export interface StepRecord {
  readonly steps: ClockSteps;
  /** The cluster time just after its last step; 0: the disk is older than its record. */
  readonly runFromMs: number;
  /** How far the cluster time is ahead of the tracked time. */
  readonly aheadMs: number;
}

const Time = v.pipe(v.number(), v.safeInteger());
const Spans = v.pipe(v.array(v.object({ fromMs: Time, toMs: Time })), v.maxLength(STEPS_MAX));
const RecordText = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ steps: v.object({ jumps: Spans, setbacks: Spans, runs: Spans }), runFromMs: Time, aheadMs: Time }),
);

/** A damaged record counts as missing. Its jumps are void unless `clockJumpMs` is HAS_JUMPS. */
export function recordIn({ clockJumpMs, clockSteps }: StoredTime): StepRecord {
  const parsed = v.safeParse(RecordText, clockSteps);
  if (!parsed.success) return { steps: NO_STEPS, runFromMs: 0, aheadMs: 0 };
  const record = parsed.output;
  if (clockJumpMs === HAS_JUMPS || record.steps.jumps.length === 0) return record;
  return { ...record, steps: { ...record.steps, jumps: [] }, aheadMs: 0 };
}
