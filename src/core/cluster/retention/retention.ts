/**
 * How long old versions, deleted files and orphaned chunks are kept, according to the policy in the map. Clocks decide
 * when they are due. Whether it is safe to delete them never depends on a clock (P14, P22).
 */

import { formatDuration } from "../../base/units.ts";
import { ORPHAN_AGE_DEFAULT_MS, TOMBSTONE_GRACE_DEFAULT_MS } from "../../limits.ts";
import type { Policy } from "../../wire/generated/messages.ts";
import { withCompressFlag } from "../capacity/compression.ts";

/** With automatic purging, a running put says this often that it still needs its chunks (P60). */
export const PUT_KEEP_ALIVE_MS = 10_000;

/** The limit for `keepVersions`. The versions are listed in the file's head, which has to stay small. */
export const KEEP_VERSIONS_MAX = 1_000;

/** What an operator asks for; undefined fields stay as they are. */
export interface Retention {
  readonly keepVersions?: number | undefined;
  /** 0: the age of a version does not matter, only `keepVersions`. */
  readonly keepForMs?: number | undefined;
  readonly tombstoneGraceMs?: number | undefined;
  readonly orphanAgeMs?: number | undefined;
  /** Whether all of this gives way when a disk runs low (P60). */
  readonly autoPurge?: boolean | undefined;
  /** With `autoPurge`, writes push old data out while less than this percentage of a file system is free. */
  readonly keepFreePercent?: number | undefined;
  /** `--compress` reaches the policy in the same way as the flags for retention. */
  readonly compress?: boolean | undefined;
  /** A shorter trash applies even if it purges files at once. */
  readonly yes?: true | undefined;
}

/** Returns the policy with the requested retention, or the same object if nothing changes. */
export function withRetention(before: Policy, asked: Retention): Policy {
  const policy = withCompressFlag(before, asked.compress);
  const keepVersions = asked.keepVersions ?? policy.keepVersions;
  const graceMs = asked.tombstoneGraceMs ?? tombstoneGraceMs(policy);
  const ageMs = asked.orphanAgeMs ?? orphanAgeMs(policy);
  const keepForMs = asked.keepForMs ?? policy.keepForMs ?? 0;
  const autoPurge = asked.autoPurge ?? policy.autoPurge ?? false;
  const keepFreePercent = asked.keepFreePercent ?? policy.keepFreePercent ?? 0;
  const same =
    keepFreePercent === (policy.keepFreePercent ?? 0) &&
    autoPurge === (policy.autoPurge ?? false) &&
    keepVersions === policy.keepVersions &&
    keepForMs === (policy.keepForMs ?? 0) &&
    graceMs === tombstoneGraceMs(policy) &&
    ageMs === orphanAgeMs(policy);
  return same
    ? policy
    : { ...policy, keepVersions, keepForMs, tombstoneGraceMs: graceMs, orphanAgeMs: ageMs, autoPurge, keepFreePercent };
}

/**
 * Versions that were superseded before this time are dropped with the file's next change; 0: age does not matter.
 * `agoMs` returns the date of a given age.
 */
export function keptSinceMs({ keepForMs = 0 }: Policy, agoMs: (ageMs: number) => number): number {
  return keepForMs === 0 ? 0 : Math.max(0, agoMs(keepForMs));
}

/** How long a deleted file stays in the trash. */
export function tombstoneGraceMs({ tombstoneGraceMs }: Policy): number {
  return tombstoneGraceMs || TOMBSTONE_GRACE_DEFAULT_MS;
}

/** Says that automatic purging has shortened the trash. */
export function formatTrashReach(policy: Policy, reachMs: number): string {
  const reach = `${formatDuration(reachMs)} instead of ${formatDuration(tombstoneGraceMs(policy))}`;
  return `the trash and old versions reach back only ${reach}: older ones were purged to make room`;
}

/** How long a chunk that no version names is left alone: the upload of a large file may still be under way. */
export function orphanAgeMs({ orphanAgeMs }: Policy): number {
  return orphanAgeMs || ORPHAN_AGE_DEFAULT_MS;
}
