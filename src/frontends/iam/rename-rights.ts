/**
 * A moved file leaves its versions at the old name. They are not deleted content of the old folder, so whoever reads them there
 * must also be allowed to read the file where it is now. Versions that S3 lists keep their rights.
 */
import type { FileVersion } from "../../client/types.ts";
import { codeOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { fileIdOf } from "../../core/register/file-id.ts";
import { MOVES_MAX, type MoveRecord, moveOf } from "../../core/wire/rename-record.ts";
import { bucketOf } from "../buckets/bucket-name.ts";
import { keptVersions, recentVersions, type WithClient } from "../buckets/versions.ts";
import { isShownByS3 } from "../s3-protocol/find-version.ts";
import { S3Error } from "../s3-protocol/s3-error.ts";
import { nameOf, type Target } from "../s3-protocol/target.ts";
import type { Authorizer } from "./authorize.ts";
import { contextFor } from "./condition-values.ts";

/** A file may have millions of versions. A move is looked for in this many after a version, and in the newest ones. */
const LATER_VERSIONS_MAX = 100;

export class MovedOutOfReachError extends S3Error {
  constructor() {
    super("AccessDenied", "This file was moved to a place that you may not read. An administrator can restore it.");
  }
}

interface Place {
  readonly path: Path;
  readonly version: FileVersion;
  /** False if the file has been deleted or replaced there. */
  readonly isCurrent: boolean;
}

/** The refusal does not name the new place, which the caller may not know. @throws S3Error AccessDenied */
export async function refuseMovedAway(authorizer: Authorizer, target: Target, version: number): Promise<void> {
  if (await isMovedOutOfReach(authorizer, target, version)) throw new MovedOutOfReachError();
}

export async function isMovedOutOfReach(authorizer: Authorizer, target: Target, version: number): Promise<boolean> {
  if (reachesEverything(authorizer)) return false;
  const [store, path] = [authorizer.gateway, nameOf(target)];
  const end = (await versionsFrom(store, path, version)).find(({ tombstone }) => tombstone);
  const move = end && moveOf(end);
  if (move === undefined || (await isShownByS3(store, path, await store.buckets.versioned(target.bucket), version))) return false;
  try {
    return !(await mayFollow(authorizer, move));
  } catch (error) {
    // A gateway that is limited to some buckets cannot look into the others.
    if (codeOf(error) !== "ACCESS_DENIED") throw error;
    return true;
  }
}

/** Whether the caller is an operator's key, which no prefix or session policy limits. */
function reachesEverything({ context: { signer } }: Authorizer): boolean {
  if (signer === undefined || signer.caller.kind === "user" || signer.session?.policy !== undefined) return false;
  return signer.caller.rights?.prefixes.includes("/") ?? true;
}

/** Whether the caller may read a moved file where it is now, or was last. False if a name on its way keeps no trace of it. */
async function mayFollow(authorizer: Authorizer, first: MoveRecord): Promise<boolean> {
  let move = first;
  for (let moves = 0; moves < MOVES_MAX; moves += 1) {
    const { to: path, fileId } = move;
    const versions = await versionsFrom(authorizer.gateway, path, move.version);
    const isOfFile = (one: FileVersion): boolean => (one.tombstone ? moveOf(one)?.fileId : fileIdOf(one)) === fileId;
    const arrival = versions.findIndex(isOfFile);
    if (arrival === -1) return false;
    const end = versions.slice(arrival).find(({ tombstone }) => tombstone);
    const next = end && moveOf(end);
    // If an upload has replaced the file here, only that upload has moved on. Then both places count.
    if (next?.fileId !== fileId) {
      const version = versions.findLast((one) => !one.tombstone && isOfFile(one));
      const place = version && { path, version, isCurrent: version === versions.at(-1) };
      if (place === undefined || !(await mayRead(authorizer, place))) return false;
    }
    if (next === undefined) return true;
    move = next;
  }
  return false;
}

/** The kept versions from this number on, oldest first, within LATER_VERSIONS_MAX. The last one is the current version. */
async function versionsFrom(store: WithClient, path: Path, first: number): Promise<readonly FileVersion[]> {
  const recent = await recentVersions(store, path);
  const below = Math.min(recent.at(-1)?.version ?? 0, first + LATER_VERSIONS_MAX + 1);
  const earlier = below > first ? await keptVersions(store, path, { below, limit: below - first }) : [];
  return [...recent, ...earlier].filter(({ version }) => version >= first).reverse();
}

/** Deleted and replaced content also needs the right to delete it, as it does in the trash and in views of the past. */
async function mayRead(authorizer: Authorizer, { path, version, isCurrent }: Place): Promise<boolean> {
  const bucket = bucketOf(path);
  if (bucket === undefined) return false;
  for (const action of isCurrent ? (["GetObject"] as const) : (["GetObject", "DeleteObject"] as const)) {
    const need = { action, bucket, key: path.slice(bucket.length + 2) };
    if (!(await authorizer.asIf(contextFor(authorizer.context, need)).allowsFor(version, need))) return false;
  }
  return true;
}
