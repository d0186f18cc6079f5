/** The attributes of a version that can change in place. Pure. */
import { withoutLock } from "../cluster/retention/locks.ts";
import type { SetAttributes, Version } from "../wire/generated/messages.ts";

export const NS_PER_MS = 1_000_000;

export function withAttributes(version: Version, { mode, modified, owner, metadata, removed }: SetAttributes): Version {
  const entries = Object.entries({ ...version.metadata, ...metadata }).filter(([key]) => !removed.includes(key));
  return {
    ...version,
    ...(mode && { mode: mode.bits }),
    ...(modified && { modifiedAtMs: modified.ms, modifiedNs: modified.ns }),
    ...(owner && { owner }),
    metadata: Object.fromEntries(entries),
  };
}

/** Whether two versions have the same attributes. Object locks are ignored, because a copy does not inherit them. */
export function sameAttributes(a: Version, b: Version): boolean {
  return (
    a.mode === b.mode &&
    a.modifiedAtMs === b.modifiedAtMs &&
    a.modifiedNs === b.modifiedNs &&
    a.owner?.uid === b.owner?.uid &&
    a.owner?.gid === b.owner?.gid &&
    sameTexts(a.metadata, b.metadata) &&
    sameTexts(withoutLock(a.headers), withoutLock(b.headers))
  );
}

export function sameTexts(a: Version["metadata"], b: Version["metadata"]): boolean {
  return Object.keys(a).length === Object.keys(b).length && Object.entries(a).every(([key, value]) => b[key] === value);
}
