/** The web console's API calls that list, create, change and delete buckets. */

import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { ignoreFailure, QdfsError } from "../../../core/base/errors.ts";
import { BucketError } from "../../../core/bucket-settings/bucket-error.ts";
import { isKeeping } from "../../../core/cluster/retention/mirror-keep.ts";
import { applyOptions, optionsOf, parseOptions } from "../../buckets/bucket-options.ts";
import type { Bucket as StoredBucket } from "../../buckets/buckets.ts";
import { openedByAcls } from "../../buckets/public-acls.ts";
import { usageOf } from "../../buckets/usage.ts";
import { endGrantsWith } from "../../iam/grants/ending.ts";
import { requireMayGrant, requireMayRemove } from "../../iam/no-widening.ts";
import { type BucketSize, SETTING_ACTIONS } from "../models/admin-model.ts";
import type { Bucket, MeasuredBucket } from "../models/model.ts";
import { type ConsoleRequest, notManager, type UncheckedRequest } from "../requests/call.ts";
import { asConsoleError } from "../requests/failures.ts";
import { atField, parseField } from "../requests/fields.ts";
import { onBucket, onFolder } from "../requests/needs.ts";
import { removeLoneMarkers } from "./delete-markers.ts";
import { publicReach } from "./public-reach.ts";
import { maySeeKeptSpace, spaceOf, toCount } from "./space.ts";

/** Counting a bucket involves all servers. */
const COUNTED_AT_ONCE = 4;

const KEEPS_MOVED =
  "Versioning still keeps moved files at their old names in this bucket. " +
  "An administrator can delete those versions with “Free space” on the bucket's page. The files stay at their new names.";

export async function listBuckets(request: UncheckedRequest): Promise<readonly Bucket[]> {
  return await Promise.all((await request.rights.visibleBuckets()).map((bucket) => shownBucket(request, bucket)));
}

export async function bucketSizes({ rights, permit, signal }: UncheckedRequest): Promise<readonly BucketSize[]> {
  const sizes: BucketSize[] = [];
  await forEachConcurrently(await rights.visibleBuckets(), COUNTED_AT_ONCE, async ({ name }) => {
    if (signal.aborted || !(await rights.allows(toCount(`/${name}`)))) return;
    // The bucket may have been deleted since the listing.
    const permitted = await permit(toCount(`/${name}`)).catch(ignoreFailure);
    sizes.push({ name, count: null, ...(permitted && (await spaceOf(permitted, `/${name}`))) });
  });
  return sizes;
}

export async function oneBucket(request: ConsoleRequest, name: string): Promise<MeasuredBucket> {
  const { buckets, rights } = request;
  const settings = await buckets.requireCurrent(name);
  const isAllowed = await Promise.all(SETTING_ACTIONS.map((action) => rights.allows(onBucket(action, name))));
  return {
    ...(await shownBucket(request, { ...settings, name })),
    usedBytes: (await maySeeKeptSpace(rights, `/${name}`)) ? ((await buckets.usedBytes(name)) ?? null) : null,
    allowed: SETTING_ACTIONS.filter((_, index) => isAllowed[index]),
  };
}

export async function createBucket(request: ConsoleRequest, name: string, own: ConsoleRequest): Promise<object> {
  const { buckets, by } = request;
  await atField("name", buckets.create(name, by, false, {}, endGrantsWith(own.client, request.runtime, name, by, "creation")));
  return {};
}

/** Settings that the request does not name stay as they are. All rights and values are checked before the first change. */
export async function changeBucket(request: UncheckedRequest, name: string): Promise<object> {
  const { query, rights } = request;
  const toPublish = onBucket("PutBucketPolicy", name);
  const needs = { strict: undefined, versions: onBucket("PutBucketVersioning", name), public: toPublish, quota: undefined };
  const named = Object.entries(needs).filter(([field]) => query.has(field));
  if ((query.has("quota") || query.has("strict")) && !rights.isManager) throw notManager();
  const [first = onBucket("GetBucketLocation", name), ...others] = named.flatMap(([, need]) => need ?? []);
  const { buckets, policies, by } = await request.permit(first, ...others);
  const context = rights.authorizerFor(toPublish)?.context;
  if (context && query.get("public") === "read") {
    requireMayGrant(context, [{ action: "GetObject", bucket: name }]);
    // A Deny that names the user does not stop its unsigned requests.
    requireMayRemove(context, await policies.of(name));
  }
  const changes = named.map(
    ([field]) => [field, parseField(field, () => parseOptions({ [field]: query.get(field) ?? "" }))] as const,
  );
  try {
    for (const [field, options] of changes)
      await atField(field, applyOptions(buckets, name, { ...options, isExclusive: query.has("exclusive") }, by));
  } finally {
    await request.settingsChanged();
  }
  return {};
}

/**
 * As in S3, deleting a bucket that has a policy requires the right to remove that policy. `own` is the console's own access,
 * which only ends the grants of the bucket.
 */
export async function removeBucket(request: ConsoleRequest, name: string, own: ConsoleRequest): Promise<object> {
  const authorizer = request.rights.authorizerFor(onBucket("DeleteBucket", name));
  const policy = authorizer && (await request.policies.of(name));
  if (authorizer && policy) {
    await authorizer.requirePolicyRight(name);
    requireMayRemove(authorizer.context, policy);
  }
  await removeLoneMarkers(request, name);
  const endGrants = endGrantsWith(own.client, request.runtime, name, request.by, "deletion");
  await request.buckets.remove(name, request.by, endGrants).catch(async (error: unknown) => {
    const isNotEmpty = error instanceof BucketError && error.code === "BucketNotEmpty";
    throw isNotEmpty && (await keepsOnlyMoved(request, name).catch(ignoreFailure))
      ? new QdfsError("WRONG_STATE", KEEPS_MOVED)
      : error;
  });
  await request.settingsChanged();
  return {};
}

/** Whether the old names of moved files are why a bucket is not empty, although it shows neither files nor a trash. */
async function keepsOnlyMoved({ client, buckets, rights }: ConsoleRequest, name: string): Promise<boolean> {
  const path = `/${name}`;
  const { versioned, keep } = await buckets.requireCurrent(name);
  if (versioned.length === 0 || isKeeping(keep, client.timeMs())) return false;
  if (!(await rights.allows(onFolder("ListBucketVersions", path, { isRecursive: true })))) return false;
  const { reply, sizes } = await usageOf(client, path);
  return reply.files === 0 && sizes.trashBytes === 0 && sizes.movedBytes > 0;
}

/** @throws QdfsError BAD_USAGE */
export function validateBucket(name: string): string {
  if (name !== "" && !name.includes("/")) return name;
  throw new QdfsError("BAD_USAGE", `${JSON.stringify(name)} is not the name of a bucket, such as photos`, { field: "name" });
}

async function shownBucket(request: UncheckedRequest, bucket: StoredBucket): Promise<Bucket> {
  const { rights } = request;
  const { name, createdAtMs } = bucket;
  const { public: access, versions, trash, quotaBytes } = optionsOf(bucket);
  return {
    name,
    createdAtMs,
    trash,
    ...((await rights.allows(onBucket("GetBucketPolicy", name))) && {
      public: access,
      openedByAcls: openedByAcls(bucket),
      everybody: await publicReach(request, name, bucket).catch((error: unknown) => ignoreFailure(asConsoleError(error))),
    }),
    ...((await rights.allows(onBucket("GetBucketVersioning", name))) && { versions }),
    ...(rights.isManager && { quotaBytes, strict: !bucket.exemptsWriters }),
  };
}
