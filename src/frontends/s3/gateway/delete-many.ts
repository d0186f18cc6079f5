/** Deletes up to 1,000 objects or versions with one request. */

import { inParallel } from "../../../core/base/concurrency/parallel.ts";
import { notSigned } from "../../iam/decider.ts";
import type { OperationRequest } from "../../iam/needs.ts";
import type { XmlNode } from "../../s3-protocol/parse-xml.ts";
import { asS3Error, S3Error } from "../../s3-protocol/s3-error.ts";
import { header } from "../../s3-protocol/target.ts";
import { isTrue } from "../../s3-protocol/values.ts";
import { type XmlElements, xml } from "../../s3-protocol/xml.ts";
import { outcomeOf, recordObject } from "../log/request-record.ts";
import { BYPASS, type Call, type S3Response } from "./call.ts";
import { IF_SIZE } from "./conditions.ts";
import { deleteObject } from "./objects.ts";
import { resolveKey } from "./resolve-keys.ts";

const KEYS_MAX = 1_000;
/** Each object is authorized like a single delete. */
const operation: OperationRequest["operation"] = {
  name: "DeleteObject",
  action: "DeleteObject",
  query: new Set(["versionId"]),
  headers: new Set(["if-match", IF_SIZE, BYPASS]),
};
const BOUNDS = { count: 32, weight: Number.POSITIVE_INFINITY };

export async function deleteObjects(call: Call): Promise<S3Response> {
  const { request, buckets, signer } = call;
  // Each object is authorized separately. Without a bucket policy, no anonymous delete can be allowed.
  const hasPolicy = (await call.owners.gateway.policies.of(request.bucket)) !== undefined;
  if (signer === undefined && !hasPolicy) throw notSigned();
  if (signer?.caller.kind === "user" && signer.caller.policies.granting.length === 0 && !hasPolicy)
    await call.authorizer.require({ action: "DeleteObject", bucket: request.bucket, key: "" });
  if (!hasPolicy) await buckets.require(request.bucket);
  const sent = await call.document();
  const objects = sent.all("Object");
  if (objects.length === 0 || objects.length > KEYS_MAX)
    throw new S3Error("MalformedXML", `The request must name 1 to ${KEYS_MAX} objects.`);
  const isQuiet = isTrue("Quiet", sent.textOf("Quiet"));
  isTrue(BYPASS, header(call, BYPASS));
  const results: XmlElements[] = new Array(objects.length);
  const work = async ([at, object]: [number, XmlNode]) => {
    results[at] = await remove(call, object);
  };
  // Oldest first: discards of old versions share a commit (P38), but each discard of the current one needs its own.
  const numbers = objects.map((object) => Number.parseInt(object.textOf("VersionId") ?? "", 10) || 0);
  const ordered = [...objects.entries()].sort(([a], [b]) => (numbers[a] ?? 0) - (numbers[b] ?? 0));
  await inParallel(ordered, BOUNDS, () => 1, work);
  return { body: xml("DeleteResult", ...results.filter(({ Error: failed }) => failed !== undefined || !isQuiet)) };
}

/** Each object may have conditions, like a single delete. Returns an element named Deleted or Error. */
async function remove(call: Call, object: XmlNode): Promise<XmlElements> {
  const [sentKey = "", etag, size, VersionId] = ["Key", "ETag", "Size", "VersionId"].map((name) => object.textOf(name));
  const headers = new Map([...call.request.headers].filter(([name]) => name === BYPASS));
  if (etag !== undefined) headers.set("if-match", etag);
  if (size !== undefined) headers.set(IF_SIZE, size.trim());
  const query = new Map(VersionId === undefined ? [] : [["versionId", VersionId]]);
  let Key = sentKey;
  try {
    if (Key === "") throw new S3Error("InvalidArgument", "The key of an object is missing.");
    Key = await resolveKey(call.owners, { bucket: call.request.bucket, key: sentKey, versionId: VersionId });
    const request = { ...call.request, method: "DELETE", key: Key, headers, query };
    const authorizer = call.authorizer.asIf({ request, operation });
    const store = await authorizer.permit();
    const { headers: done = {} } = await deleteObject({ ...call, ...store, request, authorizer });
    const isMarker = done["x-amz-delete-marker"] !== undefined;
    const marker = isMarker ? { DeleteMarker: true, DeleteMarkerVersionId: done["x-amz-version-id"] } : {};
    recordObject(call.record, { key: Key, versionId: VersionId });
    return { Deleted: { Key, VersionId, ...marker } };
  } catch (thrown) {
    const error = await call.owners.errorFor(thrown);
    const { code: Code, message: Message } = asS3Error(error);
    recordObject(call.record, { key: Key, versionId: VersionId, ...outcomeOf(error, "s3") });
    return { Error: { Key, VersionId, Code, Message } };
  }
}
