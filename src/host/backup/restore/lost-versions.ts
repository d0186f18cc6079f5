/** Finds the saved versions of a file that the store has lost, although it still has the file. It writes nothing. */
import type { Client } from "../../../client/client.ts";
import type { Path } from "../../../core/base/ids.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { isArchived, lastNumber } from "../../../core/register/archived.ts";
import { NO_VERSION } from "../../../core/register/head.ts";
import { Kind, type Version } from "../../../core/wire/generated/messages.ts";
import { ownId, storedId } from "../../../frontends/buckets/versions.ts";
import { damageOf } from "../../../frontends/past/readable.ts";
import { originIn } from "../../../frontends/s3-protocol/attributes.ts";
import type { Line, SavedVersion } from "../format/records.ts";
import { idsOf, isSameContent } from "./plan-file.ts";

export interface LostVersion {
  readonly saved: SavedVersion;
  /** The version as the store should have it. */
  readonly wanted: Version;
}

export interface LostRecords {
  /** Whether the file has fallen back to a state from before the backup. */
  readonly isOlder: boolean;
  /** The versions that the file's head lists, but whose own records are gone. */
  readonly versions: readonly LostVersion[];
}

export const NOTHING_LOST: LostRecords = { isOlder: false, versions: [] };

/**
 * The line must be from this store. A discarded version is no loss: the head then remembers that its number was used, and
 * no longer lists it. `stored` is newest first.
 */
export async function findLostRecords(
  client: Client,
  { path, versions }: Line,
  stored: readonly Version[],
): Promise<LostRecords> {
  const [top, current, storedIds] = [stored[0], versions.at(-1), idsOf(stored)];
  const absent = versions.filter((saved) => !storedIds.has(ownId(saved)));
  const head = top && absent.length > 0 ? await client.records.head(path) : undefined;
  if (head === undefined || top === undefined || current === undefined) return NOTHING_LOST;
  // Numbers begin again after a file was erased, and an imported version can have any date.
  const isPredecessor =
    versions.some((saved) => ownId(saved) === ownId(storedId(top))) ||
    (top.writtenAtMs < current.writtenAtMs && originIn(top.headers) === undefined);
  const fitsIn = ({ version, writtenAtMs }: SavedVersion): boolean =>
    stored.every((one) => one.version !== version && (one.version - version) * (one.writtenAtMs - writtenAtMs) >= 0);
  return {
    isOlder: isPredecessor && lastNumber(head) < current.version && absent.includes(current),
    versions: absent
      .filter((saved) => isArchived(head, saved.version) && fitsIn(saved))
      .map((saved) => ({ saved, wanted: asStored(saved) })),
  };
}

/** Reads those of the stored versions that the backup has, and returns the ones without an intact copy. */
export async function findUnreadable(
  client: Client,
  path: Path,
  { versions }: Line,
  stored: readonly Version[],
): Promise<readonly LostVersion[]> {
  const savedById = new Map(versions.map((saved) => [ownId(saved), saved]));
  const lost: LostVersion[] = [];
  for (const wanted of stored) {
    const saved = [...idsOf([wanted])].map((id) => savedById.get(id)).find((one) => one && isSameContent(wanted, one));
    if (saved?.sizeBytes && (await ifFound(damageOf(client, path, wanted.version))) !== undefined) lost.push({ saved, wanted });
  }
  return lost;
}

function asStored({ random, kind, versionId, pieces, ...attributes }: SavedVersion): Version {
  const operation = { stamp: 0, random };
  return {
    ...NO_VERSION,
    ...attributes,
    operation,
    tombstone: kind === "deleted",
    kind: kind === "link" ? Kind.LINK : Kind.FILE,
  };
}
