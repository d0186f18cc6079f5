/** The web console's API calls that count the space of a bucket or folder, and free it. */
import { ignoreFailure, QdfsError } from "../../../core/base/errors.ts";
import { ROOT } from "../../../core/base/path.ts";
import { markerOf, unmarked } from "../../../core/base/register-name.ts";
import { inlineLimitOf } from "../../../core/cluster/capacity/inline-limit.ts";
import { isKeeping } from "../../../core/cluster/retention/mirror-keep.ts";
import type { NodeStatus } from "../../../core/wire/generated/messages.ts";
import { bucketOf } from "../../buckets/bucket-name.ts";
import { spaceOfKind, unfinishedUploadBytes, usageOf } from "../../buckets/usage.ts";
import type { FreedSpace, Space, StoreSpace, UploadSpace } from "../models/admin-model.ts";
import type { ConsoleRequest, Rights } from "../requests/call.ts";
import { settingsOf } from "../requests/deletion-rules.ts";
import { type Need, onFolder, onObject } from "../requests/needs.ts";

/** How many deleted buckets are named. The totals include all. */
const DELETED_BUCKETS_MAX = 100;
/** The most chunks, by estimate, that a DataNode scans only because a page is open. Tests lower it. */
export const UNASKED_SCAN = { rowsMax: 50_000 };

/** A caller that may list all of a folder could add up its sizes itself. */
export function toCount(folder: string): Need {
  return onFolder("ListBucket", folder, { isRecursive: true });
}

/** The sums include files that a policy may hide key by key, so only those who could change that policy see them. */
export async function maySeeKeptSpace(rights: Rights, folder: string): Promise<boolean> {
  return (
    rights.isManager &&
    (await rights.allows(onFolder("ListBucketVersions", folder, { isRecursive: true }))) &&
    (await rights.allows(onObject("DeleteObject", `${markerOf(folder)}*`)))
  );
}

/** Old versions and the trash are counted only for whole buckets. */
export async function spaceOf(request: ConsoleRequest, folder: string): Promise<Space> {
  const { client, rights } = request;
  const path = unmarked(folder);
  const showsKept = path === `/${bucketOf(markerOf(path))}` && (await maySeeKeptSpace(rights, path));
  const count = async (): Promise<Space> => {
    const { versioned = [] } = (await settingsOf(request, markerOf(path))) ?? {};
    const { reply, sizes } = showsKept ? await usageOf(client, path) : { reply: await client.usage(path), sizes: undefined };
    // The usage of a path includes a file of that name, which the right to list the folder does not cover.
    const file = await client.head(path).catch(rights.isOperator ? ignoreFailure : undefined);
    if (reply.incomplete !== "") return { count: null };
    return {
      count: { objects: reply.files - (file ? 1 : 0), sizeBytes: reply.sizeBytes - (file?.sizeBytes ?? 0) },
      ...(sizes && { kept: { ...sizes, hadVersioning: versioned.length > 0 } }),
    };
  };
  return (await count().catch(ignoreFailure)) ?? { count: null };
}

/** Every DataNode scans its whole index of chunks for this. So a large store is counted only if the query has `anyway`. */
export async function uploadSpace({ client, query }: ConsoleRequest, folder: string): Promise<UploadSpace> {
  if (!query.has("anyway")) {
    const { nodes } = await client.status({ eventual: true });
    const isLarge = ({ files, usedBytes }: NodeStatus): boolean =>
      Math.min(files + usedBytes / client.map.policy.chunkSizeBytes, usedBytes / inlineLimitOf(client.map)) >
      UNASKED_SCAN.rowsMax;
    if (nodes.some(isLarge)) return { sizeBytes: null, isSkipped: true };
  }
  return { sizeBytes: await unfinishedUploadBytes(client, unmarked(folder)) };
}

export async function storeSpace({ client }: ConsoleRequest): Promise<StoreSpace> {
  const whole = await usageOf(client, ROOT).catch(ignoreFailure);
  if (whole?.reply.incomplete !== "") return { sizes: null, deletedBuckets: [] };
  const existing = new Set(await Array.fromAsync(client.list(ROOT), ({ path }) => path));
  const deletedBuckets: StoreSpace["deletedBuckets"][number][] = [];
  let counted = 0;
  for await (const { path, directory } of client.trash(ROOT, { recursive: false })) {
    if (!directory || existing.has(path)) continue;
    const { trashBytes } = (await usageOf(client, path)).sizes;
    if (trashBytes > 0) deletedBuckets.push({ name: path.slice(1), sizeBytes: trashBytes });
    if (++counted === DELETED_BUCKETS_MAX) break;
  }
  const reclaimable = {
    trashBytes: spaceOfKind(client, whole.reply, "trash"),
    oldVersionBytes: spaceOfKind(client, whole.reply, "old-versions"),
  };
  return { sizes: whole.sizes, reclaimable, deletedBuckets };
}

/**
 * Does what `qdfs purge` does for a bucket. The query has some of `trash`, `versions` and `uploads`, and `versioned` if the user
 * has agreed to delete what versioning keeps. @throws QdfsError BAD_USAGE, WRONG_STATE, QUORUM_UNAVAILABLE
 */
export async function freeSpace(request: ConsoleRequest, name: string): Promise<FreedSpace> {
  const { query } = request;
  const path = `/${name}`;
  const { client, buckets } = await request.permit(onObject("DeleteObjectVersion", `${path}/*`));
  const kinds = { trash: query.has("trash"), versions: query.has("versions"), uploads: query.has("uploads") };
  const deletesPast = kinds.trash || kinds.versions;
  if (!deletesPast && !kinds.uploads) throw new QdfsError("BAD_USAGE", "Choose what to delete.");
  if (isKeeping((await buckets.requireCurrent(name)).keep, client.timeMs()) && deletesPast)
    throw new QdfsError("WRONG_STATE", "Nothing was deleted, because --keep protects the past of this bucket.");
  const uploadBytes = kinds.uploads ? await unfinishedUploadBytes(client, path) : null;
  const purged = await client.purge(path, { ...kinds, noWait: true, versioned: query.has("versioned") ? [path] : [] });
  const { skipped, absent, failures, waitingTombstones, movingPartitions, causes, lockedVersions } = purged;
  if (skipped.includes(path))
    throw new QdfsError(
      "WRONG_STATE",
      "This bucket has or had versioning. Confirm that the versions which it keeps are deleted too.",
    );
  if (absent.length + failures + waitingTombstones + movingPartitions > 0) {
    const reasons = [...absent.map(({ node }) => `${node} did not take part`), ...causes].join("; ") || "data is being moved";
    throw new QdfsError("QUORUM_UNAVAILABLE", `Not all of the space was freed: ${reasons}. Try again later.`);
  }
  return {
    sizeBytes: purged.trashBytes + purged.oldVersionBytes,
    lockedVersions,
    ...(purged.movedBytes ? { movedBytes: purged.movedBytes } : {}),
    ...(kinds.uploads && { uploadBytes }),
  };
}
