/** Names the S3 operation that a call of the web console amounts to, and the values that it sets. */
import type { FileVersion } from "../../../client/types.ts";
import { formatValues } from "../../../core/access/audit-values.ts";
import { ignoreFailure } from "../../../core/base/errors.ts";
import { idOf } from "../../buckets/versions.ts";
import type { RequestRecord } from "../../s3/log/request-record.ts";
import type { ConsoleRequest } from "./call.ts";

const CALLS_BY_OPERATION: Readonly<Record<string, readonly string[]>> = {
  GetObject: ["GET content", "GET preview", "GET view", "GET zip"],
  PutObject: ["PUT content", "POST create-folder"],
  UploadPart: ["PUT part"],
  CompleteMultipartUpload: ["POST upload"],
  AbortMultipartUpload: ["POST abort-upload"],
  CopyObject: ["POST restore", "POST restore-files", "POST rollback-files"],
  RenameObject: ["POST move-files"],
  DeleteObject: ["POST remove"],
  DeleteObjects: ["POST remove-files", "POST remove-unchanged-files", "POST purge-files", "POST free-space"],
  PutObjectTagging: ["POST tags"],
  PutObjectLegalHold: ["POST legal-hold"],
  CreateBucket: ["POST create-bucket"],
  DeleteBucket: ["POST remove-bucket"],
  PutBucketLifecycleConfiguration: ["POST lifecycle-rule", "POST remove-lifecycle-rule"],
  PutBucketCors: ["POST cors-rule", "POST remove-cors-rule"],
  PutObjectLockConfiguration: ["POST retention"],
  PutBucketPolicy: ["POST bucket-policy", "POST public"],
  DeleteBucketPolicy: ["POST remove-bucket-policy"],
};
const OPERATIONS = new Map(Object.entries(CALLS_BY_OPERATION).flatMap(([name, calls]) => calls.map((call) => [call, name])));
const BUCKET_OPTIONS = Object.entries({ versions: "PutBucketVersioning", public: "PutBucketPolicy" });

/** The query parameters that say what a call does. Others are not logged, so a client cannot add a misleading one. */
const PARAMETERS: ReadonlyMap<string, readonly string[]> = new Map([
  ["POST change-bucket", ["versions", "public", "exclusive", "quota", "strict"]],
  ["POST public", ["public"]],
  ["POST legal-hold", ["status"]],
  ["POST free-space", ["versions", "trash", "uploads", "versioned"]],
  ["POST create-key", ["role", "bucket", "ttl"]],
  ["POST temporary-key", ["ttl"]],
  ["POST restore", ["version"]],
  ["POST rollback-files", ["at"]],
]);

/** The fields of forms that are logged. None of them can hold a secret. */
const FIELDS = [
  "text",
  "policy",
  "status",
  "ttl",
  "path",
  "level",
  "keep",
  "mode",
  "period",
  "unit",
  "group",
  "kind",
  "holder",
].concat(["policy", "group", "user"].flatMap((kind) => [`add-${kind}`, `remove-${kind}`]));

export function changeOf(call: string, query: URLSearchParams): Pick<RequestRecord, "s3Operation" | "value"> {
  const ofOptions =
    call === "POST change-bucket" ? BUCKET_OPTIONS.flatMap(([field, name]) => (query.has(field) ? name : [])) : [];
  const given = (PARAMETERS.get(call) ?? []).map((name) => [name, query.get(name) ?? undefined]);
  return { s3Operation: OPERATIONS.get(call) ?? ofOptions.join(" "), value: formatValues(Object.fromEntries(given)) };
}

export function recordValues(record: RequestRecord | undefined, values: Readonly<Record<string, unknown>>): void {
  if (record !== undefined) record.value = formatValues(values) || record.value;
}

export function recordForm(record: RequestRecord | undefined, sent: Readonly<Record<string, unknown>>): void {
  recordValues(record, Object.fromEntries(FIELDS.map((name) => [name, sent[name]])));
}

/** Without versioning, the S3 ID of every version is "null". So the number of the version is logged, too. */
export async function recordVersion({ record, buckets }: ConsoleRequest, version: FileVersion): Promise<void> {
  if (record === undefined) return;
  recordValues(record, { version: version.version });
  const settings = record.bucket && record.key ? await buckets.settings(record.bucket).catch(ignoreFailure) : undefined;
  record.versionId = settings && idOf(settings.versioned, version);
}
