/**
 * What the listeners of the request log learn about a request: traces and audit webhooks. It is plain data without secrets, so
 * it may be sent to other processes and shown as it is.
 */

import { isUserAuthor, userNameIn } from "../../../core/cluster/user-authors.ts";
import { minioName } from "./minio-names.ts";
import { cleanErrorBody, cleanPairs, cleanText, type Pairs, pairsOf } from "./redaction.ts";
import type { RequestRecord, Subject } from "./request-record.ts";

/** A request and its response as they were sent, with their secrets. */
export interface Exchange {
  /** The path and the query. */
  readonly target: string;
  /** As in "1.1". */
  readonly httpVersion: string;
  /** Alternating names and values. */
  readonly rawHeaders: readonly string[];
  readonly responseHeaders: Readonly<Record<string, string>>;
  /** Only the document of an error is looked at. */
  readonly responseBody?: unknown;
  /** The time from the start of the request until its response began. */
  readonly firstByteMs: number;
}

export interface RequestDetails extends Readonly<Subject> {
  readonly api: RequestRecord["api"];
  /** Amazon's name of the operation, or the path of an admin call. It is empty if the request is malformed. */
  readonly operation: string;
  /** MinIO's name of the operation, such as PutBucket or AddUser. */
  readonly minioName: string;
  readonly requestId: string;
  /** When the request began, by the wall clock. */
  readonly timeMs: number;
  readonly firstByteMs: number;
  readonly durationMs: number;
  readonly client: string;
  readonly accessKey?: string | undefined;
  /** For temporary credentials, the access key that began the session. */
  readonly parentKey?: string | undefined;
  /** The authenticated user, or the name of the S3 key. Undefined: the request is anonymous, or its signature was refused. */
  readonly user?: string | undefined;
  /** The user to whom a service account or a session belongs. For a session of an S3 key, that key. */
  readonly parentUser?: string | undefined;
  readonly displayName?: string | undefined;
  /** What an administrative call is about, and what it has changed. */
  readonly target?: string | undefined;
  readonly changes?: string | undefined;
  readonly method: string;
  readonly httpVersion: string;
  /** Still encoded. */
  readonly path: string;
  /** Decoded, in the order of the request. */
  readonly query: Pairs;
  /** Header names are spelled as in Go, such as X-Amz-Date. A name may be repeated. */
  readonly requestHeaders: Pairs;
  readonly responseHeaders: Pairs;
  readonly status: number;
  /** The sizes of the bodies. */
  readonly receivedBytes: number;
  readonly sentBytes: number;
  /** The document of an error, reduced to its code and its message. */
  readonly errorBody?: string | undefined;
  /** The objects of a batch. If one of them was denied, `reason` and `statement` are those of the first. */
  readonly objects?: readonly Readonly<Subject>[] | undefined;
}

/** `endMs`: when the request ended, by the wall clock. */
export function detailsOfRequest(record: RequestRecord, exchange: Exchange, endMs: number, durationMs: number): RequestDetails {
  const { api, method, requestId, accessKey, parentKey, who, displayName, status, receivedBytes, sentBytes } = record;
  const [path = "", ...query] = exchange.target.split("?");
  const headers = (pairs: Pairs): Pairs => cleanPairs(pairs, accessKey).map(([name, value]) => [goSpelling(name), value]);
  const user = who && userNameIn(who);
  const denied = record.objects?.find(({ reason }) => reason !== undefined) ?? record;
  return {
    ...cleanSubject({ ...record, reason: denied.reason, statement: denied.statement }),
    api,
    operation: cleanText(record.operation),
    minioName: cleanText(minioName(record)),
    requestId,
    timeMs: endMs - durationMs,
    firstByteMs: exchange.firstByteMs,
    durationMs,
    client: cleanText(record.client),
    accessKey,
    parentKey,
    user,
    parentUser: isUserAuthor(who ?? "") && user !== accessKey ? user : parentKey,
    displayName,
    target: cleanOptional(record.target),
    changes: cleanOptional(record.changes),
    method,
    httpVersion: exchange.httpVersion,
    // A request for a proxy has a whole URL here, which may contain a password.
    path: path.startsWith("/") ? cleanText(path, PATH_CHARS_MAX) : "",
    query: cleanPairs([...new URLSearchParams(query.join("?"))], accessKey),
    requestHeaders: headers(pairsOf(exchange.rawHeaders)),
    responseHeaders: headers(Object.entries(exchange.responseHeaders)),
    status,
    receivedBytes,
    sentBytes,
    errorBody: cleanErrorBody(record, exchange.responseBody),
    // A statement can be long, so it is not repeated for each object.
    objects: record.objects?.map((object) => cleanSubject({ ...object, statement: undefined })),
  };
}

/** Room for the longest key if all its bytes are percent-encoded. */
const PATH_CHARS_MAX = 3_200;

function cleanSubject({ bucket, key, versionId, source, error, reason, statement }: Subject): Subject {
  return {
    bucket: cleanOptional(bucket),
    key: cleanOptional(key),
    versionId: cleanOptional(versionId),
    source: cleanOptional(source),
    error,
    reason: cleanOptional(reason),
    statement,
  };
}

function cleanOptional(text: string | undefined): string | undefined {
  return text ? cleanText(text) : undefined;
}

function goSpelling(name: string): string {
  if (name.toLowerCase() === "etag") return "ETag";
  return name.startsWith("*") ? name : name.toLowerCase().replace(/(?:^|-)[a-z]/g, (start) => start.toUpperCase());
}
