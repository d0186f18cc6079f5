/**
 * Chooses what automatic purging takes next (P60): always the oldest candidates, and no more than is needed. Pure. What may be
 * purged at all is decided elsewhere, by the scan (file-candidates.ts) and again by each coordinator (reclaim-service.ts).
 */

import { assert } from "../../../core/base/errors.ts";
import type { Candidate } from "./file-candidates.ts";
import type { WriteCredit } from "./write-credit.ts";

export const BATCH_MAX = 256;

/** What the scans have found. */
export interface Listing {
  /** Oldest first. */
  readonly candidates: readonly Candidate[];
  /** The list lacks the large and the small files that were replaced after these times. */
  readonly throughMs: { readonly large: number; readonly small: number };
  /** Monotonic. */
  readonly nowMs: number;
  /** Whether a purge of the candidate would fail now. */
  isBlocked(candidate: Candidate): boolean;
  /** Whether to wait for blocked candidates, instead of purging newer ones in their place. */
  readonly waitsForBlocked: boolean;
}

export interface Missing {
  readonly bytes: number;
  readonly inodes: number;
}

export interface Choice {
  readonly batch: readonly Candidate[];
  /** Whether a blocked candidate had its turn. */
  readonly hasMetObstacle: boolean;
}

export function oldestFirst(a: Candidate, b: Candidate): number {
  return a.replacedAtMs - b.replacedAtMs;
}

export function sizeOf(candidates: readonly Candidate[]): number {
  return candidates.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/**
 * The oldest candidates that free enough space on a low disk. `keptPagesBytes` is given if the database keeps the pages of small
 * files instead of returning them to the disk. Small files then free nothing, and are purged only up to that size.
 */
export function lowDiskBatch(listing: Listing, needed: Missing, keptPagesBytes: number | undefined): Choice {
  assertOldestFirst(listing);
  assert(needed.bytes >= 0 && needed.inodes >= 0, "a disk lacks nothing or more");
  const missing = { ...needed };
  let missingPagesBytes = keptPagesBytes ?? Number.POSITIVE_INFINITY;
  let hasMetObstacle = false;
  const batch: Candidate[] = [];
  for (const candidate of listing.candidates) {
    const isSmall = candidate.sample === undefined;
    const needsSmall = missing.bytes > 0 && missingPagesBytes > 0;
    if (candidate.replacedAtMs > listedThroughMs(listing, needsSmall)) break;
    const isNeeded = isSmall ? needsSmall : missing.bytes > 0 || missing.inodes > 0;
    if (!isNeeded || batch.length >= BATCH_MAX || candidate.dueMs > listing.nowMs) continue;
    if (listing.isBlocked(candidate)) {
      hasMetObstacle = true;
      if (!listing.waitsForBlocked) continue;
    } else batch.push(candidate);
    if (isSmall) missingPagesBytes -= candidate.sizeBytes;
    if (!isSmall || keptPagesBytes === undefined) missing.bytes -= candidate.sizeBytes;
    missing.inodes -= candidate.inodes;
  }
  return { batch, hasMetObstacle };
}

interface Trash {
  /** All old data on the disk, and how much of it has to stay. */
  readonly sizeBytes: number;
  readonly keptBytes: number;
  readonly takesSmall: boolean;
}

/** The oldest candidates for which clients have written enough since, and the credit that is left after them. */
export function pushedOutBatch(
  listing: Listing,
  trash: Trash,
  credit: WriteCredit,
): Choice & { readonly creditLeft: WriteCredit } {
  assertOldestFirst(listing);
  const { keptBytes, takesSmall } = trash;
  const creditLeft = credit.copy();
  let leftBytes = trash.sizeBytes;
  let hasMetObstacle = false;
  const batch: Candidate[] = [];
  for (const candidate of listing.candidates) {
    const { dueMs, replacedAtMs, sample, sizeBytes } = candidate;
    if (sample === undefined && !takesSmall) continue;
    if (listing.isBlocked(candidate)) {
      hasMetObstacle = true;
      if (listing.waitsForBlocked) break;
      continue;
    }
    leftBytes -= sizeBytes;
    if (batch.length === BATCH_MAX || dueMs > listing.nowMs || replacedAtMs > listedThroughMs(listing, takesSmall)) break;
    if (leftBytes < keptBytes || !creditLeft.spend(sizeBytes, replacedAtMs)) break;
    batch.push(candidate);
  }
  return { batch, hasMetObstacle, creditLeft };
}

/** A later candidate has to wait, because the next scan may find older ones of the other kind. */
function listedThroughMs({ throughMs }: Listing, needsSmall: boolean): number {
  return needsSmall ? Math.min(throughMs.large, throughMs.small) : throughMs.large;
}

function assertOldestFirst({ candidates }: Listing): void {
  const hasOlderLater = candidates.some((one, at) => oldestFirst(one, candidates[at + 1] ?? one) > 0);
  assert(!hasOlderLater, "the candidates of automatic purging are listed oldest first");
}
