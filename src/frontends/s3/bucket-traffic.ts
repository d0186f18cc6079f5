/** The requests and bytes of each bucket. The first gateway of a port counts for all, so that the port has one bound. */
import { labelValue, metric } from "../../core/base/metrics/exposition.ts";
import type { RequestRecord } from "./log/request-record.ts";

const BUCKETS_MAX = 1_000;
/** When the table is full, a bucket without requests for this long loses its row. So deleted buckets make room. */
const IDLE_MS = 60 * 60_000;
/** The row of the buckets beyond the bound. */
const OTHERS = "*";

export interface Traffic {
  requests: number;
  receivedBytes: number;
  sentBytes: number;
  /** When the latest request was counted, by the monotonic clock. */
  usedAtMs: number;
}

export class BucketTraffic {
  readonly #bucketsMax: number;
  #rows = new Map<string, Traffic>();

  constructor(bucketsMax: number = BUCKETS_MAX) {
    this.#bucketsMax = bucketsMax;
  }

  /** Clients choose the names, so only a request that a bucket has answered counts for it. */
  count(record: RequestRecord, nowMs: number): void {
    const { bucket, receivedBytes, sentBytes } = record;
    if (bucket && isAnsweredByBucket(record)) this.#add(bucket, 1, receivedBytes, sentBytes, nowMs);
  }

  /** Returns the counts, and begins again at zero. */
  take(): ReadonlyMap<string, Traffic> {
    const rows = this.#rows;
    this.#rows = new Map();
    return rows;
  }

  /** Adds what another gateway has taken. */
  merge(rows: ReadonlyMap<string, Traffic>, nowMs: number): void {
    for (const [bucket, row] of rows) this.#add(bucket, row.requests, row.receivedBytes, row.sentBytes, nowMs);
  }

  metrics(nowMs: number): string {
    if (this.#rows.size >= this.#bucketsMax)
      for (const [bucket, { usedAtMs }] of this.#rows) if (nowMs - usedAtMs >= IDLE_MS) this.#rows.delete(bucket);
    const each = (figure: keyof Traffic) =>
      [...this.#rows].map(([bucket, row]) => [`{bucket=${labelValue(bucket)}}`, row[figure]] as const);
    return [
      metric(
        "qdfs_bucket_requests_total",
        "S3 requests that a bucket has answered: those that succeeded, and those for a missing object. Buckets beyond 1,000 count as `*`.",
        each("requests"),
      ),
      metric("qdfs_bucket_received_bytes_total", "Bytes in the bodies of those requests.", each("receivedBytes")),
      metric("qdfs_bucket_sent_bytes_total", "Bytes in the bodies of the responses to them.", each("sentBytes")),
    ].join("");
  }

  #add(bucket: string, requests: number, receivedBytes: number, sentBytes: number, nowMs: number): void {
    const row = this.#rows.get(bucket) ?? this.#newRow(this.#rows.size < this.#bucketsMax ? bucket : OTHERS);
    row.requests += requests;
    row.receivedBytes += receivedBytes;
    row.sentBytes += sentBytes;
    row.usedAtMs = nowMs;
  }

  #newRow(name: string): Traffic {
    const row = this.#rows.get(name) ?? { requests: 0, receivedBytes: 0, sentBytes: 0, usedAtMs: 0 };
    this.#rows.set(name, row);
    return row;
  }
}

/** A preflight can succeed without a bucket, and a batch without any permission. */
function isAnsweredByBucket({ api, method, status, error, objects }: RequestRecord): boolean {
  if (api !== "s3" || method === "OPTIONS") return false;
  return status < 400 ? (objects?.some((object) => object.error === undefined) ?? true) : error === "NoSuchKey";
}
