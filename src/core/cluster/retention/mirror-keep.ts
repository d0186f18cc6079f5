/**
 * The guarantee of `qdfs bucket set --keep` and `qdfs mirror --keep`: each version stays for some time after it was superseded.
 * DataNodes treat the bucket as if it had versioning, although S3 clients do not see that. The lifecycle collector discards
 * the versions whose time is over (P61). All times are cluster times (P59). Pure.
 */
import type { Version } from "../../wire/generated/messages.ts";
import type { Periods } from "./versioning.ts";

export interface Keep {
  /** 0: an operator has turned the guarantee off. */
  readonly forMs: number;
  /** When the mirror ended. Later versions are not covered, and the guarantee is over `forMs` after this time. */
  readonly endedAtMs?: number;
  /** The bucket's past is exact from this time on (window.ts). Undefined: versions are kept, but no time is exact yet. */
  readonly sinceMs?: number;
  /** While the length changes, servers may know the old or the new one. The window then has this, the shorter of them. */
  readonly shorterMs?: number;
  /** It was set on the bucket, not by a mirror, so it does not end with one. */
  readonly isOwn?: boolean;
  /** When it was set on the bucket. Versions that were already old count as superseded then. Unlike `sinceMs`, it never moves. */
  readonly beganAtMs?: number;
}

type Times = Pick<Version, "writtenAtMs" | "receivedAtMs">;

/** Whether the guarantee can still cover a version. */
export function isKeeping(keep: Keep | undefined, nowMs: number): boolean {
  return keep !== undefined && keep.forMs > 0 && nowMs < (keep.endedAtMs ?? Number.POSITIVE_INFINITY) + keep.forMs;
}

/** The periods in which DataNodes keep every version: those of the bucket's versioning, and that of the guarantee. */
export function keptPeriods(versioned: Periods, keep: Keep | undefined, nowMs: number): Periods {
  return isKeeping(keep, nowMs) ? [{ fromMs: 0, toMs: keep?.endedAtMs }, ...versioned] : versioned;
}

/** For how long `qdfs bucket set --keep` keeps the bucket's past. Undefined: it is off, or only a mirror has set it. */
export function ownKeepMs(keep: Keep | undefined): number | undefined {
  return keep?.isOwn && keep.forMs > 0 && keep.endedAtMs === undefined ? keep.forMs : undefined;
}

/** Whether a replaced or deleted version still counts against the bucket's quota. */
export function countsOldVersions({ versioned, keep }: { readonly versioned: Periods; readonly keep?: Keep }): boolean {
  return versioned.length > 0 || ownKeepMs(keep) !== undefined;
}

/** Whether the version was written before the mirror ended. */
export function isCovered({ endedAtMs = Number.POSITIVE_INFINITY }: Keep, { writtenAtMs }: Times): boolean {
  return writtenAtMs < endedAtMs;
}

/**
 * Until when the guarantee keeps a version that `next` has superseded; 0: not at all. The time counts from the arrival of `next`,
 * because its write time comes from the source, and may be long ago.
 */
export function keptUntilMs(keep: Keep | undefined, version: Times, next: Times): number {
  if (keep === undefined || !isCovered(keep, version)) return 0;
  const supersededAtMs = next.receivedAtMs || next.writtenAtMs;
  return Math.min(Math.max(supersededAtMs, keep.beganAtMs ?? 0), keep.endedAtMs ?? Infinity) + keep.forMs;
}
