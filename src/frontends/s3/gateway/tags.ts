/** Reads and changes the tags of objects and buckets. A change creates no new version of an object. */

import { checkedTags, TAGGING, type Tags, tagsIn, tagsOf, validateTags } from "../../s3-protocol/attributes.ts";
import { canRead } from "../../s3-protocol/client-exceptions.ts";
import type { XmlNode } from "../../s3-protocol/parse-xml.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { targetOf } from "../../s3-protocol/target.ts";
import { xml } from "../../s3-protocol/xml.ts";
import type { Call, S3Response } from "./call.ts";
import { versionHeaders } from "./versioning.ts";
import { amendObject, requiredVersion } from "./versions.ts";

const BUCKET_TAGS_MAX = 50;

function taggingXml(tags: Tags): string {
  return xml("Tagging", { TagSet: { Tag: tags.map(([Key, Value]) => ({ Key, Value })) } });
}

export async function getTagging(call: Call): Promise<S3Response> {
  const version = await requiredVersion(call, targetOf(call));
  const headers = versionHeaders(await call.buckets.versioned(call.request.bucket), version);
  return { headers, body: taggingXml([...tagsOf(version.headers[TAGGING] ?? "")]) };
}

export async function putTagging(call: Call): Promise<S3Response> {
  const tags = tagsIn((await call.document()).first("TagSet"));
  return { headers: await amendObject(call, { [TAGGING]: checkedTags(tags) }) };
}

export async function deleteTagging(call: Call): Promise<S3Response> {
  return { status: 204, headers: await amendObject(call, { [TAGGING]: "" }) };
}

/** @throws S3Error InvalidTag */
export function bucketTagsIn(set: XmlNode | undefined): Tags {
  const tags = tagsIn(set);
  validateTags(tags, BUCKET_TAGS_MAX);
  return tags;
}

export async function getBucketTagging({ buckets, request }: Call): Promise<S3Response> {
  const { tags = [] } = await buckets.requireCurrent(request.bucket);
  if (tags.length === 0) throw new S3Error("NoSuchTagSet", "The bucket has no tags.");
  return { body: taggingXml(tags) };
}

export async function putBucketTagging({ buckets, request, by, document }: Call): Promise<S3Response> {
  const tags = bucketTagsIn((await document()).first("TagSet"));
  await buckets.change(request.bucket, () => ({ tags }), by);
  return { status: canRead(request, "noContentAfterTagging") ? 204 : 200 };
}

export async function deleteBucketTagging({ buckets, request, by }: Call): Promise<S3Response> {
  await buckets.change(request.bucket, () => ({ tags: undefined }), by);
  return { status: 204 };
}
