/**
 * Adds the metadata and tags of each object to a listing with `metadata=true`. This is an extension of MinIO, on which
 * `mc find --tags` depends. The catalogue has neither, so it costs one read for each object.
 */
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import { forListing, keptVersions } from "../../buckets/versions.ts";
import { type OperationRequest, permissionFor } from "../../iam/needs.ts";
import { isMovedOutOfReach } from "../../iam/rename-rights.ts";
import { headersOf, TAGGING, tagsOf } from "../../s3-protocol/attributes.ts";
import { nameOf } from "../../s3-protocol/target.ts";
import { isTrue } from "../../s3-protocol/values.ts";
import { asXmlText, type XmlElements } from "../../s3-protocol/xml.ts";
import type { Call } from "./call.ts";

export interface ListedObject {
  readonly key: string;
  /** Undefined in a listing of current objects. */
  readonly versionId?: string;
  /** The number of the listed version. */
  readonly version: number;
}

/** The right to list a bucket does not reveal metadata, so each object is authorized like a HeadObject. */
const operation: OperationRequest["operation"] = {
  name: "HeadObject",
  action: "GetObject",
  query: new Set(["versionId"]),
  headers: new Set(),
};
/** The headers that are listed. A name that is not valid in XML would make the whole page unreadable. */
const SHOWN = /^(?:content-(?:type|disposition|encoding|language)|cache-control|x-amz-(?:storage-class|meta-[\w.-]+))$/;

/** The additional elements of each entry, in the same order. They are empty unless the request asks for metadata. */
export async function listedMetadata(
  call: Call,
  entries: readonly (ListedObject | undefined)[],
): Promise<readonly XmlElements[]> {
  const elements: XmlElements[] = [];
  if (!isTrue("metadata", call.request.query.get("metadata"))) return elements;
  await forEachConcurrently(entries.entries(), FILES_IN_FLIGHT, async ([at, object]) => {
    elements[at] = object === undefined ? {} : await elementsOf(call, object);
  });
  return elements;
}

async function elementsOf(call: Call, { key, versionId, version: number }: ListedObject): Promise<XmlElements> {
  const target = { bucket: call.request.bucket, key, versionId, atMs: call.request.atMs };
  const query = new Map(versionId === undefined ? [] : [["versionId", versionId]]);
  const request = { ...call.request, method: "HEAD", key, query, headers: new Map<string, string>() };
  const authorizer = call.authorizer.asIf({ request, operation });
  const [version] = await keptVersions(forListing(call), nameOf(target), { below: number + 1, limit: 1 });
  if (version?.version !== number) return {}; // the version was deleted after it was listed
  if (!(await authorizer.allowsFor(version, permissionFor("GetObject", target)))) return {};
  if (target.atMs !== undefined && (await isMovedOutOfReach(authorizer, target, number))) return {};
  const showsTags = await authorizer.allowsFor(version, permissionFor("GetObjectTagging", target));
  const headers = Object.entries(headersOf(request, version)).filter(([name]) => SHOWN.test(name));
  const tags = new URLSearchParams([...tagsOf(version.headers[TAGGING] ?? "")]);
  return {
    UserMetadata: Object.fromEntries(headers.map(([name, value]) => [spelled(name), asXmlText(value)])),
    UserTags: showsTags && tags.size > 0 ? tags.toString() : undefined,
  };
}

/** MinIO's clients expect user metadata in Go's canonical case (`X-Amz-Meta-Colour`), and other headers in lower case. */
function spelled(name: string): string {
  return name.startsWith("x-amz-meta-") ? name.toLowerCase().replace(/(?<=^|-)[a-z]/g, (first) => first.toUpperCase()) : name;
}
