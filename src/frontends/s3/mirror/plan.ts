/**
 * Decides what the mirror target lacks of one object. The mirror only adds versions, so the target may have some that the source
 * has discarded. Each copied version records its origin, which is its ID and time at the source. Pure.
 */
import type { FileVersion } from "../../../client/types.ts";
import { unreachable } from "../../../core/base/errors.ts";
import type { RemoteObject } from "../../s3-client/listing.ts";
import { originIn } from "../../s3-protocol/attributes.ts";
import { type Matcher, matcher, timeOf, unseenVersions } from "../import/matching.ts";

export interface Plan {
  /** The versions and delete markers to add, oldest first. */
  readonly missing: readonly RemoteObject[];
  /** The source has nothing of the object any more, so the target gets a deletion. */
  readonly removes: boolean;
  /** The current object is deleted, or goes back to an older version. */
  readonly isLoss: boolean;
  /** Those of `missing` that are stored on top of a newer version. */
  readonly setBack?: ReadonlySet<RemoteObject>;
}

/** The time that a stored version had at the source. Undefined for a deletion, and for what was written here. */
export function originTimeOf({ headers }: FileVersion): number | undefined {
  const origin = originIn(headers);
  return origin && (timeOf(origin) ?? 0);
}

/** How the target's object relates to the source's. `newer` has the source's versions that it has yet to get, oldest first. */
type Relation =
  /** The source has no version of the object, not even a delete marker. */
  | { readonly kind: "gone" }
  | { readonly kind: "up-to-date" }
  /** The source has moved on, so `newer` ends with its current version. */
  | { readonly kind: "behind"; readonly newer: readonly RemoteObject[]; readonly current: RemoteObject }
  /** The source has returned to an earlier version, which is not among `newer`. */
  | {
      readonly kind: "gone-back";
      readonly newer: readonly RemoteObject[];
      readonly current: RemoteObject;
      /** The source's current version has an earlier time than the newest version of the target. */
      readonly isOlder: boolean;
    };

/** `versions`: those of the source, oldest first. `stored`: those of the target, newest first, down to the first that matches. */
export function planFor(versions: readonly RemoteObject[], stored: readonly FileVersion[]): Plan {
  const [top] = stored;
  // The target can lose only an object that it has, and that is not deleted.
  const isLive = top !== undefined && !top.tombstone;
  const relation = classify(versions, stored);
  switch (relation.kind) {
    case "gone":
      return { missing: [], removes: isLive, isLoss: isLive };
    case "up-to-date":
      return { missing: [], removes: false, isLoss: false };
    case "behind":
      return { missing: relation.newer, removes: false, isLoss: isLive && relation.current.isDeleteMarker === true };
    case "gone-back": {
      // Versions can only be appended, so the source's current version is stored on top of the newer ones.
      const { newer, current, isOlder } = relation;
      const isLoss = isLive && (isOlder || current.isDeleteMarker === true);
      return { missing: [...newer, current], removes: false, isLoss, setBack: new Set([current]) };
    }
    default:
      return unreachable(relation);
  }
}

function classify(versions: readonly RemoteObject[], stored: readonly FileVersion[]): Relation {
  const current = versions.at(-1);
  if (current === undefined) return { kind: "gone" };
  const indexOf = matcher(versions);
  const { later, isCurrent } = unseenVersions(versions, stored, indexOf);
  const newestMs = newestTimeMs(versions, stored, indexOf);
  const isOlder = (version: RemoteObject): boolean => (timeOf(version) ?? newestMs) < newestMs;
  // Older versions are not fetched, because the target's own rules may have discarded them.
  const newer = later.filter((version) => !isOlder(version));
  if (newer.length === 0 && isCurrent) return { kind: "up-to-date" };
  if (newer.at(-1) === current) return { kind: "behind", newer, current };
  return { kind: "gone-back", newer, current, isOlder: isOlder(current) };
}

/** The time, by the source's clock, of the newest version that the target has from there. It is 0 if the target has none. */
function newestTimeMs(versions: readonly RemoteObject[], stored: readonly FileVersion[], indexOf: Matcher): number {
  // A source that was restored or moved may list a version with another time than the one that was recorded here.
  const times = stored.map((version) => timeOf(versions[indexOf(version)] ?? {}) ?? originTimeOf(version));
  return times.find((atMs) => atMs !== undefined) ?? 0;
}

/** The source's versions with content that are not among `stored`. */
export function lackingVersions(versions: readonly RemoteObject[], stored: readonly FileVersion[]): readonly RemoteObject[] {
  const found = new Set(stored.map(matcher(versions)));
  return versions.filter(({ isDeleteMarker }, at) => !isDeleteMarker && !found.has(at));
}

/** Adds the earlier versions that the target lacks. Versions can only be appended, so the current one must follow them again. */
export function withEarlierVersions(plan: Plan, versions: readonly RemoteObject[], stored: readonly FileVersion[]): Plan {
  const planned = new Set(plan.missing);
  const earlier = lackingVersions(versions, stored).filter((version) => !planned.has(version));
  if (earlier.length === 0) return plan;
  const missing = [...earlier, ...(planned.size > 0 ? planned : versions.slice(-1))];
  return { ...plan, missing, setBack: new Set(missing) };
}
