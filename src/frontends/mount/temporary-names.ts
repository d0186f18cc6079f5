/**
 * rsync, git and `sed -i` create a file with O_EXCL, write it once, and rename it at once. Nothing stays under such a temporary
 * name. Every other name keeps its versions, because an editor saves by renaming the old file away.
 */

import type { Client } from "../../client/client.ts";
import { codeOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import type { Clock } from "../../core/ports.ts";
import { fileIdOf } from "../../core/register/file-id.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import type { Node } from "./node.ts";

/** The longest time between the last commit of a temporary file and its rename. */
export const TEMPORARY_MS = 1_000;
/** How many versions to search. A temporary file has only an empty version and those of one save. */
const VERSIONS_MAX = 100;

/** Whether the name counts as temporary if the file is renamed now. */
export function isTemporary(node: Node, clock: Pick<Clock, "monotonicMs">): boolean {
  const isWrittenOnce = node.isExclusive && node.commits <= 1 && node.cache.generation === 0;
  return isWrittenOnce && clock.monotonicMs() - node.committedMs < TEMPORARY_MS;
}

/**
 * Discards what versioning has kept of a temporary name after its rename: the versions up to `moved`, and the delete marker
 * that follows. Earlier and later files of that name stay, and so does a version that somebody has locked.
 */
export async function discardTemporary(client: Client, path: Path, moved: Version): Promise<void> {
  const kept = await client.versions(path, { limit: VERSIONS_MAX });
  const own = kept.filter((one) => one.version <= moved.version && fileIdOf(one) === fileIdOf(moved));
  const marker = kept.find(({ version, tombstone }) => tombstone && version === moved.version + 1);
  if (own.length === 0) return;
  // Without its delete marker, the version before ours would be current again. That is harmless only if it is a deletion, too.
  const before = kept.find((one) => one.version < moved.version && !own.includes(one));
  const isMarkerNeeded = before === undefined ? kept.length === VERSIONS_MAX : !before.tombstone;
  try {
    for (const { version, operation } of marker === undefined || isMarkerNeeded ? own : [...own, marker])
      await client.removeVersion(path, { version, random: operation.random }, { takesBack: true });
  } catch (error) {
    if (codeOf(error) !== "NOT_ALLOWED") throw error;
  }
}
