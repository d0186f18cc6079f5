/** An audit entry in MinIO's format. What MinIO does not record is in the field `qdfs`. */

import { STATUS_CODES } from "node:http";
import type { Pairs } from "../redaction.ts";
import type { RequestDetails } from "../request-details.ts";

/** One line of JSON, with its line feed. */
export function auditLine(details: RequestDetails, clusterId: string): string {
  const { accessKey, user, parentKey, displayName, error, reason, statement, source, target, changes, status } = details;
  const requestHeader = joined(details.requestHeaders);
  const { Host: requestHost, ...otherHeaders } = requestHeader;
  const responseHeader = joined(details.responseHeaders);
  const firstByteNs = nanoseconds(details.firstByteMs);
  const durationNs = nanoseconds(details.durationMs);
  const entry = {
    version: "1",
    deploymentid: clusterId,
    time: new Date(details.timeMs).toISOString(),
    event: "",
    trigger: "incoming",
    api: {
      name: details.minioName,
      bucket: details.bucket,
      object: details.key ?? details.objects?.at(-1)?.key,
      objects: details.objects?.map(({ key, versionId, error }) => ({ objectName: key, versionId, error })),
      status: STATUS_CODES[status],
      statusCode: status,
      rx: details.receivedBytes,
      tx: details.sentBytes,
      timeToFirstByte: `${firstByteNs}ns`,
      timeToFirstByteInNS: firstByteNs,
      timeToResponse: `${durationNs}ns`,
      timeToResponseInNS: durationNs,
    },
    remotehost: details.client,
    requestID: details.requestId,
    userAgent: requestHeader["User-Agent"],
    requestPath: decoded(details.path),
    requestHost,
    requestQuery: details.query.length === 0 ? undefined : joined(details.query),
    requestHeader: otherHeaders,
    responseHeader: { ...responseHeader, ETag: responseHeader.ETag?.replaceAll('"', "") },
    // Queries count a request with `accessKey` as one of that user, so a key whose signature was refused is only in `qdfs`.
    accessKey: user && accessKey,
    parentUser: details.parentUser,
    qdfs: {
      api: details.api,
      operation: details.operation,
      user,
      displayName,
      refusedKey: user === undefined ? accessKey : undefined,
      parentKey,
      source,
      target,
      changes,
      error,
      reason,
      statement,
    },
  };
  return `${JSON.stringify(entry)}\n`;
}

function joined(pairs: Pairs): Readonly<Record<string, string>> {
  const values = new Map<string, string>();
  for (const [name, value] of pairs) values.set(name, values.has(name) ? `${values.get(name)},${value}` : value);
  return Object.fromEntries(values);
}

function nanoseconds(timeMs: number): string {
  return Math.round(timeMs * 1e6).toString();
}

function decoded(path: string): string {
  try {
    return decodeURIComponent(path);
  } catch {
    return path;
  }
}
