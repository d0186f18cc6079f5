/** Decides what a mirror does next, and how long it pauses afterwards. follower.ts carries the steps out. Pure. */
import type { MirrorState } from "../../buckets/mirrors.ts";
import type { Changes } from "./source.ts";

/** The pauses between two requests to the feed: after changes, and after none. */
export const BUSY_PAUSE_MS = 200;
export const IDLE_PAUSE_MS = 1_000;

type StoredState = Pick<MirrorState, "everyMs" | "isAccepted" | "repairAskedAtMs" | "comparedAtMs" | "overflow">;

export interface LoopState {
  /** The mirror's register as it was when the step began. */
  readonly stored: StoredState;
  readonly isPassDue: boolean;
  /** The access key may now read tags or locks that it could not read during the last full pass. */
  readonly mayReadMore: boolean;
  /** What became of the differences that the daily comparison has found. */
  readonly suspects: "none" | "handled" | "need-pass";
}

export type Step =
  /** List both sides, and compare the headers of every object. */
  | { readonly kind: "compare-all" }
  /** List both sides, and update only the objects whose listings differ. */
  | { readonly kind: "compare-listings" }
  /** Apply one page of the change feed. */
  | { readonly kind: "follow-feed"; readonly page: Changes };

/** `page` is undefined if the source has no change feed. */
export function nextStep({ stored, isPassDue, mayReadMore, suspects }: LoopState, page: Changes | undefined): Step {
  const isFirstPass = stored.comparedAtMs === 0;
  if (isFirstPass || isPassRequested(stored) || mayReadMore || suspects === "need-pass") return { kind: "compare-all" };
  if (page === undefined) return { kind: "compare-listings" };
  if (page.isGap) return { kind: "compare-all" };
  // More keys have failed than the register can list, so only a pass finds them again.
  if (stored.overflow !== undefined && isPassDue) return { kind: "compare-all" };
  return { kind: "follow-feed", page };
}

/** Whether the source need not even be asked, because it has no change feed and nothing calls for a pass yet. */
export function isBetweenPasses(
  stored: StoredState,
  { isPassDue, hasComparison }: { readonly isPassDue: boolean; readonly hasComparison: boolean },
): boolean {
  return stored.everyMs !== undefined && !isPassRequested(stored) && !isPassDue && !hasComparison;
}

/** Whether an operator has asked for a repair since all objects were last compared. */
export function isRepairRequested({ repairAskedAtMs = 0, comparedAtMs }: StoredState): boolean {
  return repairAskedAtMs > comparedAtMs;
}

function isPassRequested(stored: StoredState): boolean {
  return stored.isAccepted === true || isRepairRequested(stored);
}

export function pauseMsAfter(page: Changes | undefined): number {
  if (page === undefined) return IDLE_PAUSE_MS;
  if (page.hasMore) return 0;
  return page.keys.length > 0 || page.isGap ? BUSY_PAUSE_MS : IDLE_PAUSE_MS;
}
