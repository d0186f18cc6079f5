/**
 * Writes the record of each request to the access log, and those of changes and refusals to the audit log. Listeners, such as
 * traces, get the details of each request.
 */

import { LineLimit } from "../../../core/base/line-limit.ts";
import { metric } from "../../../core/base/metrics/exposition.ts";
import { isoTime } from "../../../core/base/units.ts";
import { userNameIn } from "../../../core/cluster/user-authors.ts";
import type { Cancel, Runtime } from "../../../core/ports.ts";
import type { AuditedRequest, AuditedRequests } from "../../../core/wire/generated/messages.ts";
import { BatchQueue } from "./batch-queue.ts";
import { detailsOfRequest, type Exchange, type RequestDetails } from "./request-details.ts";
import { type RequestRecord, type Subject, truncateText } from "./request-record.ts";

/** How many failed requests of unauthenticated clients a process logs in a second. The others are only counted. */
export const STRANGERS_PER_SEC_MAX = 100;
/** These store nothing that a reader can see, although their method is PUT or POST. */
const NOT_CHANGES: ReadonlySet<string> = new Set([
  "UploadPart",
  "CreateMultipartUpload",
  "PUT part",
  "POST zip",
  "POST move-access",
  "POST sign-in-start",
  "POST sign-out-start",
  "POST sign-out",
]);
/** Refusals of credentials whose status is 400. */
const TOKEN_ERRORS: ReadonlySet<string | undefined> = new Set(["InvalidToken", "ExpiredToken"]);

export interface LogDestinations {
  /** Appends whole lines to the access log. */
  readonly access?: ((lines: string) => Promise<void>) | undefined;
  readonly audit?: ((batch: AuditedRequests) => Promise<void>) | undefined;
}

/** Is called when a request has ended. It must neither throw nor take long. */
export type RequestListener = (details: RequestDetails) => void;

export class RequestLog {
  readonly #runtime: Runtime;
  readonly #access: BatchQueue<string> | undefined;
  readonly #audit: BatchQueue<AuditedRequest> | undefined;
  readonly #strangers = new LineLimit(STRANGERS_PER_SEC_MAX, 1_000);
  readonly #listeners = new Set<RequestListener>();

  constructor(runtime: Runtime, { access, audit }: LogDestinations) {
    this.#runtime = runtime;
    const gap = (dropped: number): string => (dropped === 0 ? "" : `${JSON.stringify({ time: this.#now(), dropped })}\n`);
    this.#access = access && new BatchQueue(runtime, "access log", (lines, dropped) => access(lines.join("") + gap(dropped)));
    this.#audit = audit && new BatchQueue(runtime, "audit log", (requests, dropped) => audit({ requests, dropped }));
  }

  /** Passes each request of this process that ends from now on to `listener`, until the result is called. */
  listen(listener: RequestListener): Cancel {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  get hasListeners(): boolean {
    return this.#listeners.size > 0;
  }

  /** If this is false, nobody needs the record of a request. */
  get isUsed(): boolean {
    return this.#access !== undefined || this.#audit !== undefined || this.hasListeners;
  }

  /** Tells the listeners of a request that has ended. Callers check `hasListeners` first, so that an unused log costs nothing. */
  announce(record: RequestRecord, startMs: number, exchange: Exchange): void {
    const { clock } = this.#runtime;
    const details = detailsOfRequest(record, exchange, clock.wallMs(), clock.monotonicMs() - startMs);
    for (const listener of this.#listeners) listener(details);
  }

  /** Logs a request that has ended. `startMs`: when it began, by the monotonic clock. Never throws, and never waits. */
  write(record: RequestRecord, startMs: number): void {
    const audit = isAudited(record) ? this.#audit : undefined;
    if (audit === undefined && this.#access === undefined) return;
    const { clock } = this.#runtime;
    const nowMs = clock.monotonicMs();
    const isOfStranger = record.who === undefined;
    const hasFailed = record.status >= 400 || record.objects?.every(({ error }) => error !== undefined);
    if (isOfStranger && hasFailed && this.#strangers.next(nowMs) === undefined) {
      this.#access?.drop();
      audit?.drop();
      return;
    }
    if (this.#access !== undefined) {
      const line = accessLine(record, this.#now(), nowMs - startMs);
      this.#access.add(line, line.length, isOfStranger);
    }
    if (audit === undefined) return;
    for (const subject of record.objects ?? [record]) {
      const entry = auditEntry(record, subject, clock.wallMs());
      audit.add(entry, JSON.stringify(entry).length, isOfStranger);
    }
  }

  /** Takes lines of the access log from another gateway on the same port. */
  append(lines: string): void {
    for (const line of lines.split("\n").slice(0, -1)) this.#access?.add(`${line}\n`, line.length, false);
  }

  async flush(): Promise<void> {
    await Promise.all([this.#access?.flush(), this.#audit?.flush()]);
  }

  #now(): string {
    return isoTime(this.#runtime.clock.wallMs()) ?? "";
  }

  get dropped(): { readonly access: number; readonly audit: number } {
    return { access: this.#access?.dropped ?? 0, audit: this.#audit?.dropped ?? 0 };
  }
}

export function requestLogMetrics(log: RequestLog | undefined): string {
  return metric("qdfs_s3_log_dropped_total", "Requests that the gateway has left out of the access log or the audit log.", [
    ['{log="access"}', log?.dropped.access ?? 0],
    ['{log="audit"}', log?.dropped.audit ?? 0],
  ]);
}

function isAudited({ method, operation, status, error }: RequestRecord): boolean {
  if (status === 401 || status === 403 || TOKEN_ERRORS.has(error)) return true;
  return (method === "PUT" || method === "POST" || method === "DELETE") && !NOT_CHANGES.has(operation);
}

function accessLine(record: RequestRecord, time: string, durationMs: number): string {
  const fields = {
    time,
    requestId: record.requestId,
    api: record.api,
    client: truncateText(record.client),
    accessKey: record.accessKey,
    parentKey: record.parentKey,
    user: record.who && userNameIn(record.who),
    displayName: record.displayName,
    method: record.method,
    operation: truncateText(record.operation),
    s3Operation: truncateText(record.s3Operation),
    value: loggedValue(record),
    bucket: truncateText(record.bucket),
    key: truncateText(record.key),
    versionId: truncateText(record.versionId),
    source: truncateText(record.source),
    at: record.atMs === undefined ? undefined : isoTime(record.atMs),
    target: truncateText(record.target),
    changes: truncateText(record.changes),
    status: record.status,
    receivedBytes: record.receivedBytes,
    sentBytes: record.sentBytes,
    durationMs: Math.round(durationMs * 100) / 100,
    error: record.error,
    // A statement can be long, so a batch shows only that of its first refusal.
    reason: truncateText(firstRefusal(record).reason),
    statement: firstRefusal(record).statement,
    objects: record.objects?.map(({ bucket, key, versionId, source, error }) => {
      return {
        bucket: truncateText(bucket),
        key: truncateText(key),
        versionId: truncateText(versionId),
        source: truncateText(source),
        error,
      };
    }),
  };
  return `${JSON.stringify(fields)}\n`;
}

/** Only a successful change of a bucket's setting gets room for a whole policy, so that other requests cannot flood the logs. */
function loggedValue({ value, status, who, bucket, key, objects }: RequestRecord): string | undefined {
  const isOfBucket = Boolean(bucket) && !key && objects === undefined;
  return truncateText(value, isOfBucket && status < 400 && who !== undefined ? 32_768 : undefined);
}

function firstRefusal(record: RequestRecord): Subject {
  return record.objects?.find(({ reason }) => reason !== undefined) ?? record;
}

function auditEntry(record: RequestRecord, subject: Subject, timeMs: number): AuditedRequest {
  const { api, operation, method, status } = record;
  const target = record.changes || record.target;
  const { bucket = record.bucket, key, error, reason, statement } = subject;
  const hasFailed = subject === record && status >= 400;
  return {
    timeMs: Math.floor(timeMs),
    who: record.who ?? "",
    from: truncateText(record.client) ?? "",
    accessKey: record.accessKey ?? "",
    parentKey: record.parentKey ?? "",
    what: truncateText(`${api}:${operation || method}${target ? ` ${target}` : ""}`) ?? "",
    path: bucket ? `/${truncateText(bucket)}${key ? `/${truncateText(key)}` : ""}` : "",
    source: truncateText(subject.source) ?? "",
    outcome: reason === undefined ? (error ?? (hasFailed ? `HTTP ${status}` : "done")) : "ACCESS_DENIED",
    reason: truncateText(statement === undefined ? reason : `${reason} ${JSON.stringify(statement)}`) ?? "",
    requestId: record.requestId,
    s3Operation: record.s3Operation ?? "",
    value: loggedValue(record) ?? "",
    versionId: truncateText(subject.versionId) ?? "",
  };
}
