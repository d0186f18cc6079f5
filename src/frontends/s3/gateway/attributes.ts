/** Answers GetObjectAttributes: facts about an object that would otherwise need several requests. */

import type { FileVersion } from "../../../client/types.ts";
import { checksumElements, checksumHeaders, etagOf, PARTS, partSizes, STORAGE_CLASS } from "../../s3-protocol/attributes.ts";
import { partChecksums } from "../../s3-protocol/part-checksums.ts";
import { invalidValue } from "../../s3-protocol/s3-error.ts";
import { header, targetOf } from "../../s3-protocol/target.ts";
import { xml } from "../../s3-protocol/xml.ts";
import type { Call, S3Response } from "./call.ts";
import { checkConditions } from "./conditions.ts";
import { openedVersion } from "./customer-keys.ts";
import { versionHeaders } from "./versioning.ts";
import { requiredVersion } from "./versions.ts";

const ATTRIBUTES = ["ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize"];
const PARTS_LISTED_MAX = 1_000;

export async function getObjectAttributes(call: Call): Promise<S3Response> {
  const asked = (header(call, "x-amz-object-attributes") ?? "").split(",").map((name) => name.trim());
  const unknown = asked.find((name) => !ATTRIBUTES.includes(name));
  if (unknown !== undefined) throw invalidValue("x-amz-object-attributes", unknown);
  const version = openedVersion(call, await requiredVersion(call, targetOf(call)));
  checkConditions(call, version);
  // Only headers append the number of parts to a composite checksum.
  const elements = Object.entries(checksumElements(checksumHeaders(version.headers)));
  const checksum = Object.fromEntries(elements.map(([name, value]) => [name, value.replace(/-\d+$/, "")]));
  const values = {
    ETag: etagOf(version),
    Checksum: Object.keys(checksum).length > 0 ? checksum : undefined,
    ObjectParts: version.headers[PARTS] === undefined ? undefined : partsOf(call, version),
    StorageClass: version.headers[STORAGE_CLASS] ?? "STANDARD",
    ObjectSize: version.sizeBytes,
  };
  return {
    headers: {
      ...versionHeaders(await call.buckets.versioned(call.request.bucket), version),
      "last-modified": new Date(version.writtenAtMs).toUTCString(),
    },
    body: xml("GetObjectAttributesResponse", Object.fromEntries(Object.entries(values).filter(([name]) => asked.includes(name)))),
  };
}

/** One page of the object's list of parts, selected by `x-amz-part-number-marker` and `x-amz-max-parts`. */
function partsOf(call: Call, version: FileVersion) {
  const [sizes, checksums] = [partSizes(version), partChecksums(version)];
  const after = number(call, "x-amz-part-number-marker", 0);
  const limit = Math.min(number(call, "x-amz-max-parts", PARTS_LISTED_MAX), PARTS_LISTED_MAX);
  const page = sizes.slice(after, after + limit);
  const last = after + page.length;
  return {
    PartsCount: sizes.length,
    PartNumberMarker: after,
    NextPartNumberMarker: last,
    MaxParts: limit,
    IsTruncated: last < sizes.length,
    Part: page.map((Size, at) => ({ PartNumber: after + at + 1, Size, ...checksumElements(checksums[after + at] ?? {}) })),
  };
}

function number(call: Call, name: string, otherwise: number): number {
  const text = header(call, name) ?? String(otherwise);
  if (!/^\d{1,9}$/.test(text)) throw invalidValue(name, text);
  return Number(text);
}
