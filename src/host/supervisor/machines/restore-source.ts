/**
 * Chooses the SuperNode of a machine that starts with --restored. Its cluster map replaces those of the others, so an outdated
 * one would bring back revoked keys.
 */
import { asFailure } from "../../../core/base/failure.ts";
import { isNewerMap } from "../../../core/cluster/map/map.ts";
import { isRemovedMember, isSoleVoter, memberWith } from "../../../core/cluster/map/supernodes.ts";
import { gapIn } from "../../../core/cluster/map/votes.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import { type ServerDirectory, storedMapOf } from "./directories.ts";
import type { MachineOptions } from "./machine-options.ts";

export interface StoredMap {
  readonly diskId: string;
  readonly map: ClusterMap;
}

/** Returns `first`, unless a further SuperNode has a later map. None of them may be running. */
export function chooseRestoreSource(
  first: ServerDirectory,
  further: readonly ServerDirectory[],
  { keyFiles, say }: Pick<MachineOptions, "keyFiles" | "say">,
): ServerDirectory {
  if (further.length === 0) return first;
  const stored = [first, ...further].flatMap((directory) => {
    try {
      const map = storedMapOf(directory, keyFiles);
      return map && directory.identity ? [{ directory, diskId: directory.identity.diskId, map }] : [];
    } catch (error) {
      say(`the restore cannot read the cluster map in ${directory.path}: ${asFailure(error).message}`);
      return [];
    }
  });
  return latestOf(stored)?.directory ?? first;
}

/** The member with the latest map, or the first of those with the same one. Pure. */
export function latestOf<Stored extends StoredMap>(stored: readonly Stored[]): Stored | undefined {
  const isRemoved = ({ map, diskId }: StoredMap): boolean => {
    const self = memberWith(map, diskId);
    if (self === undefined) return Boolean(map.members?.length);
    return stored.some((other) => other.map.generation === map.generation && isRemovedMember(other.map, self));
  };
  let latest: Stored | undefined;
  for (const one of stored) if (!isRemoved(one) && (latest === undefined || isLater(one, latest))) latest = one;
  return latest;
}

/** A sole voter stores a new map even in a start that is then refused, so an older copy of it can have the higher version. */
function isLater(one: StoredMap, than: StoredMap): boolean {
  const haveBranched = one.map.generation === than.map.generation && gapIn(one.map, than.map) && gapIn(than.map, one.map);
  const isAlone = ({ map, diskId }: StoredMap): boolean => isSoleVoter(map, diskId);
  return haveBranched && isAlone(one) !== isAlone(than) ? isAlone(than) : isNewerMap(one.map, than.map);
}
