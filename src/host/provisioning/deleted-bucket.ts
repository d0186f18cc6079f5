/** Decides whether a start may create a deleted bucket again as a public one. */
import type { Client } from "../../client/client.ts";
import { codeOf } from "../../core/base/errors.ts";
import { bucketName, markerOf } from "../../core/base/register-name.ts";
import { decodeSettings } from "../../core/bucket-settings/settings.ts";
import { requireComplete } from "../../frontends/buckets/buckets.ts";
import { keptVersions } from "../../frontends/buckets/versions.ts";

/** A bucket with more deleted names than this is assumed to have old content. */
const EXAMINED_MAX = 100;

/** Returns undefined if the bucket may be public, or has not been deleted. @throws BucketError ServiceUnavailable */
export async function findReasonToStayPrivate(client: Client, name: string): Promise<string | undefined> {
  const marker = markerOf(`/${name}`);
  const [current, previous] = await keptVersions({ client }, marker, { limit: 2 });
  if (current !== undefined && !current.tombstone) return undefined;
  const wasPublic = await readLastAccess(client, name, previous?.writtenAtMs ?? 0);
  if (wasPublic === false) return "it was not public when it was deleted";
  if (wasPublic === undefined && (await hasOldContent(client, marker)))
    return "its former access is unknown, and its trash may still hold objects";
  return undefined;
}

/** Whether the bucket was public. Its settings are in place if only its directory is gone, and otherwise in the trash. */
async function readLastAccess(client: Client, name: string, createdAtMs: number): Promise<boolean | undefined> {
  const register = bucketName(`/${name}`);
  const [current, previous] = await keptVersions({ client }, register, { limit: 2 });
  // A directory that was made after the settings had been deleted was private.
  if (current?.tombstone && createdAtMs > current.writtenAtMs) return false;
  if (current?.tombstone && (await hasWritesAfter(client, markerOf(`/${name}`), current.writtenAtMs))) return false;
  const last = current?.tombstone ? previous : current;
  if (last === undefined || last.tombstone) return undefined;
  try {
    const { publicRead, publicAccessBlock } = decodeSettings((await client.read(register, { version: last.version })).bytes);
    return publicRead && !publicAccessBlock?.restrictPublicBuckets;
  } catch (error) {
    if (codeOf(error) === "NOT_FOUND") return undefined;
    throw error;
  }
}

/** `qdfs put` makes a directory without a marker, so only its files show that it has existed. */
async function hasWritesAfter(client: Client, marker: string, atMs: number): Promise<boolean> {
  for (let after = marker; ;) {
    const { entries, more, incomplete } = await client.names(marker, { after, deleted: true, deletedSinceMs: atMs });
    if (entries.some(({ writtenAtMs }) => writtenAtMs > atMs)) return true;
    requireComplete(incomplete);
    const last = entries.at(-1);
    if (!more || last === undefined) return false;
    after = last.name;
  }
}

async function hasOldContent(client: Client, marker: string): Promise<boolean> {
  const { entries, more, incomplete } = await client.names(marker, { after: marker, deleted: true, limit: EXAMINED_MAX });
  for (const { name } of entries) {
    const versions = await keptVersions({ client }, name, { limit: 2 });
    if (versions.length > 1 || versions[0]?.tombstone === false) return true;
  }
  requireComplete(incomplete);
  return more;
}
