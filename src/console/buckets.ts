/** The web console's API calls for buckets. */
import { QdfsError } from "../base/errors.ts";
import { applyOptions, optionsOf, parseOptions } from "../buckets/bucket-options.ts";
import type { Bucket as StoredBucket } from "../buckets/buckets.ts";
import type { ConsoleRequest, UncheckedRequest } from "./call.ts";
import type { Bucket, MeasuredBucket } from "./model.ts";

export async function listBuckets({ rights }: UncheckedRequest): Promise<readonly Bucket[]> {
  return (await rights.visibleBuckets()).map(shownBucket);
}

export async function oneBucket({ buckets }: ConsoleRequest, name: string): Promise<MeasuredBucket> {
  const settings = (await buckets.readSettings(name)) ?? (await buckets.require(name));
  return { ...shownBucket({ ...settings, name }), usedBytes: (await buckets.usedBytes(name)) ?? null };
}

export async function createBucket({ buckets, by }: ConsoleRequest, name: string): Promise<object> {
  await buckets.create(name, by);
  return {};
}

/** Settings that the request does not name stay as they are. */
export async function changeBucket({ buckets, query, by }: ConsoleRequest, name: string): Promise<object> {
  const { public: access, versions, quota } = Object.fromEntries(query);
  await applyOptions(buckets, name, parseOptions({ public: access, versions, quota }), by);
  return {};
}

export async function removeBucket({ buckets, by }: ConsoleRequest, name: string): Promise<object> {
  await buckets.remove(name, by);
  return {};
}

/** @throws QdfsError BAD_USAGE */
export function validateBucket(name: string): string {
  if (name !== "" && !name.includes("/")) return name;
  throw new QdfsError("BAD_USAGE", `${JSON.stringify(name)} is not the name of a bucket, such as photos`);
}

function shownBucket(bucket: StoredBucket): Bucket {
  return { name: bucket.name, createdAtMs: bucket.createdAtMs, ...optionsOf(bucket) };
}
