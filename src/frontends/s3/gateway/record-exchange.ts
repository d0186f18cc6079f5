/** Completes the record of a request with what its URL, its headers and its response say. */

import { formatValues } from "../../../core/access/audit-values.ts";
import { LOCK } from "../../../core/cluster/retention/locks.ts";
import { TAGGING } from "../../s3-protocol/attributes.ts";
import { GRANT_READ } from "../../s3-protocol/canned-acl.ts";
import type { XmlNode } from "../../s3-protocol/parse-xml.ts";
import { type S3Request, withHeadersOfUrl } from "../../s3-protocol/request.ts";
import { decodedSource } from "../../s3-protocol/target.ts";
import { formatTags, type RequestRecord, targetIn } from "../log/request-record.ts";
import { BYPASS, type S3Response } from "./call.ts";
import { operationOf } from "./operations.ts";

/** The headers that decide who can read an object, or whether it can be deleted. */
const LOGGED_HEADERS = [
  "x-amz-acl",
  GRANT_READ,
  TAGGING,
  LOCK.MODE,
  LOCK.UNTIL,
  LOCK.HOLD,
  BYPASS,
  "x-amz-bucket-object-lock-enabled",
];

/** `request` is undefined if it could not be parsed. */
export function recordExchange(
  record: RequestRecord,
  request: S3Request | undefined,
  { status = 200, headers }: S3Response,
): void {
  record.status = status;
  record.requestId = headers?.["x-amz-request-id"] ?? "";
  if (request === undefined || record.api === "sts") return;
  const { path, query } = request;
  if (record.api === "admin") {
    record.operation = path.split("/").slice(4).join("/");
    record.bucket = query.get("bucket");
    record.target ??= targetIn(query);
    return;
  }
  record.bucket ??= request.bucket;
  record.key ??= request.key;
  record.versionId = headers?.["x-amz-version-id"] ?? query.get("versionId");
  if (request.method !== "GET" && request.method !== "HEAD") recordHeaders(record, request);
  const source = request.headers.get("x-amz-copy-source") ?? query.get("x-amz-copy-source");
  try {
    // A request with a wrong signature is refused before its operation is looked up.
    record.operation ||= request.method === "OPTIONS" ? "Preflight" : operationOf(withHeadersOfUrl(request)).name;
    if (source !== undefined) record.source ??= decodedSource(source.split("?", 1)[0] ?? "").replace(/^\/?/, "/");
  } catch {
    // A malformed request is recorded without these fields.
  }
}

function recordHeaders(record: RequestRecord, { headers, query }: S3Request): void {
  for (const name of LOGGED_HEADERS) {
    const value = headers.get(name) ?? query.get(name);
    if (value === undefined) continue;
    const text = name === TAGGING ? formatTags(value) : formatValues({ [name.replace("x-amz-", "")]: value });
    record.value = `${text} ${record.value ?? ""}`.trim();
  }
}

/** Records a document that is stored as a setting, as in `Status=ON`. */
export function recordDocument(record: RequestRecord | undefined, document: XmlNode, { key }: S3Request): void {
  // As in `formatTags`, the tags of an object are recorded without their values.
  if (record !== undefined) record.value = elementsIn(document, key ? "Value" : undefined);
}

function elementsIn({ children }: XmlNode, omitted: string | undefined): string {
  return children
    .filter(({ name }) => name !== omitted)
    .map((one) => (one.children.length > 0 ? `${one.name}(${elementsIn(one, omitted)})` : formatValues({ [one.name]: one.text })))
    .join(" ");
}
