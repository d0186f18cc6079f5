/** The metrics of S3 for Prometheus: the requests of each operation, how objects are sent, and how many gateways answer. */
import { durations, metric, type Sample } from "../../core/base/metrics/exposition.ts";
import { Histogram } from "../../core/base/metrics/histogram.ts";
import { BucketTraffic } from "./bucket-traffic.ts";
import type { RequestRecord } from "./log/request-record.ts";

const METHODS: ReadonlySet<string> = new Set(["GET", "HEAD", "PUT", "POST", "DELETE", "OPTIONS"]);

class OperationCounts {
  readonly times = new Histogram();
  /** By their labels. */
  readonly errors = new Map<string, number>();
  requests = 0;
  receivedBytes = 0;
  sentBytes = 0;
}

export class RequestMeter {
  readonly buckets = new BucketTraffic();
  readonly #times = new Map<string, Histogram>();
  readonly #operations = new Map<string, OperationCounts>();
  #zeroCopyBytes = 0;

  /** The response is about to begin. */
  answered(record: RequestRecord, tookMs: number): void {
    const labels = `method="${METHODS.has(record.method) ? record.method : "other"}",status="${record.status}"`;
    let times = this.#times.get(labels);
    if (times === undefined) {
      times = new Histogram();
      this.#times.set(labels, times);
    }
    times.observe(tookMs);
    this.#countsOf(record).times.observe(tookMs);
  }

  /** The response has been sent, or has broken off. */
  ended(record: RequestRecord, nowMs: number): void {
    const { status, error } = record;
    const counts = this.#countsOf(record);
    counts.requests += 1;
    counts.receivedBytes += record.receivedBytes;
    counts.sentBytes += record.sentBytes;
    if (status >= 400 || (status < 300 && error !== undefined)) {
      const labels = `status="${status}",code="${error ?? "Unknown"}"`;
      counts.errors.set(labels, (counts.errors.get(labels) ?? 0) + 1);
    }
    this.buckets.count(record, nowMs);
  }

  sentWithoutCopy(sizeBytes: number): void {
    this.#zeroCopyBytes += sizeBytes;
  }

  /** Without those of the buckets. */
  metrics(): string {
    const operations = [...this.#operations].map(([name, counts]) => [`operation="${name}"`, counts] as const);
    const each = (figure: "requests" | "receivedBytes" | "sentBytes"): readonly Sample[] =>
      operations.map(([label, counts]) => [`{${label}}`, counts[figure]]);
    return [
      metric(
        "qdfs_s3_requests_total",
        "S3 requests that have ended, by operation, such as GetObject. Other requests count as Admin, STS or Unknown.",
        each("requests"),
      ),
      metric(
        "qdfs_s3_errors_total",
        "S3 requests that have failed, by operation, status and error code. IncompleteResponse is a download that broke off.",
        operations.flatMap(([label, { errors }]) => [...errors].map(([more, count]): Sample => [`{${label},${more}}`, count])),
      ),
      metric("qdfs_s3_received_bytes_total", "Bytes in the bodies of S3 requests, by operation.", each("receivedBytes")),
      metric("qdfs_s3_sent_bytes_total", "Bytes in the bodies of S3 responses, by operation.", each("sentBytes")),
      durations(
        "qdfs_s3_operation_duration_seconds",
        "Time to the first byte of the response to S3 requests, by operation. It includes the time of an upload.",
        operations.map(([label, { times }]) => [label, times]),
      ),
      durations("qdfs_s3_request_duration_seconds", "The same time, by method and status.", [...this.#times]),
      metric("qdfs_s3_zero_copy_bytes_total", "Bytes of S3 objects that were sent from the page cache without a copy.", [
        ["", this.#zeroCopyBytes],
      ]),
    ].join("");
  }

  /** The operations of the other APIs are named as the client has typed them, so their number has no bound. */
  #countsOf({ api, operation }: RequestRecord): OperationCounts {
    const name = api === "s3" ? operation || "Unknown" : api === "sts" ? "STS" : "Admin";
    let counts = this.#operations.get(name);
    if (counts === undefined) {
      counts = new OperationCounts();
      this.#operations.set(name, counts);
    }
    return counts;
  }
}

/** The processes behind the port, of which there are several with `--gateways`. */
export function gatewayCountMetrics(answering: number, restarts: number): string {
  return (
    metric("qdfs_s3_gateways", "Gateway processes that answer on this port.", [["", answering]]) +
    metric("qdfs_s3_gateway_restarts_total", "How often a gateway process has died or failed to start.", [["", restarts]])
  );
}
