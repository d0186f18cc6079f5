/** What a DataNode's disk remembers of the time, in a form that version 0.4.0 can use, too (P59). Pure. */
import * as v from "valibot";
import type { ClockSteps } from "../../wire/generated/messages.ts";
import { NO_STEPS, STEPS_MAX } from "./steps.ts";

export interface StoredTime {
  /** The tracked time of the last commit; 0: unknown. */
  readonly writtenAtMs: number;
  /** 0: no jump is unconfirmed. HAS_JUMPS, or the size of a jump that version 0.4.0 has refused. */
  readonly clockJumpMs: number;
  /** A `StepRecord` in JSON. Version 0.4.0 neither reads nor changes it. */
  readonly clockSteps?: string | undefined;
}

/** Version 0.4.0 takes this for a refused jump of 1 ms. So it expires by the tracked time, and dates versions by the clock. */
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

/** A damaged record counts as missing. Its jumps are void if version 0.4.0 has confirmed or measured a jump since. */
export function recordIn({ clockJumpMs, clockSteps }: StoredTime): StepRecord {
  const parsed = v.safeParse(RecordText, clockSteps);
  if (!parsed.success) return { steps: NO_STEPS, runFromMs: 0, aheadMs: 0 };
  const record = parsed.output;
  if (clockJumpMs === HAS_JUMPS || record.steps.jumps.length === 0) return record;
  return { ...record, steps: { ...record.steps, jumps: [] }, aheadMs: 0 };
}
