/** The metrics of S3 for Prometheus: how long requests take, how objects are sent, and how many gateways answer them. */
import { durations, metric } from "../../core/base/metrics/exposition.ts";
import { Histogram } from "../../core/base/metrics/histogram.ts";

const METHODS: ReadonlySet<string> = new Set(["GET", "HEAD", "PUT", "POST", "DELETE", "OPTIONS"]);

export class RequestMeter {
  readonly #times = new Map<string, Histogram>();
  #zeroCopyBytes = 0;

  observe(method: string, status: number, tookMs: number): void {
    const labels = `method="${METHODS.has(method) ? method : "other"}",status="${status}"`;
    let times = this.#times.get(labels);
    if (times === undefined) {
      times = new Histogram();
      this.#times.set(labels, times);
    }
    times.observe(tookMs);
  }

  sentWithoutCopy(sizeBytes: number): void {
    this.#zeroCopyBytes += sizeBytes;
  }

  metrics(): string {
    const help = "Time to the first byte of the response to S3 requests, by method and status.";
    return (
      durations("qdfs_s3_request_duration_seconds", help, [...this.#times]) +
      metric("qdfs_s3_zero_copy_bytes_total", "Bytes of S3 objects that were sent from the page cache without a copy.", [
        ["", this.#zeroCopyBytes],
      ])
    );
  }
}

/** The processes behind the port, of which there are several with `--gateways`. */
export function gatewayCountMetrics(answering: number, restarts: number): string {
  return (
    metric("qdfs_s3_gateways", "Gateway processes that answer on this port.", [["", answering]]) +
    metric("qdfs_s3_gateway_restarts_total", "How often a gateway process has died or failed to start.", [["", restarts]])
  );
}
