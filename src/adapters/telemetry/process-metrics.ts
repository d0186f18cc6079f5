/** What every server reports at /metrics about its process. Names without `qdfs` are standard among Prometheus clients. */
import { readdirSync } from "node:fs";
import { untilNextTickMs } from "../../core/base/concurrency/sleep.ts";
import { durations, metric } from "../../core/base/metrics/exposition.ts";
import { Histogram } from "../../core/base/metrics/histogram.ts";
import { VERSION } from "../../core/base/version.ts";
import type { Cancel, Runtime, Tracer } from "../../core/ports.ts";
import { traffic } from "./traffic.ts";

const SAMPLE_MS = 250;
const startedSec = Date.now() / 1_000 - process.uptime();

/** Measures event loop delay. A server does nearly all its work in one thread, so blocking that thread delays all requests. */
export class EventLoopWatch {
  readonly #runtime: Runtime;
  readonly #delays = new Histogram();
  #cancel: Cancel = () => undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#arm();
  }

  #arm(): void {
    const { clock, timers, rest } = this.#runtime;
    const delayMs = untilNextTickMs(clock.monotonicMs(), SAMPLE_MS);
    const dueMs = clock.monotonicMs() + delayMs;
    const sample = (): void => {
      this.#delays.observe(Math.max(0, clock.monotonicMs() - dueMs));
      this.#arm();
    };
    // A resting process is late on purpose, and delays no request.
    this.#cancel = rest.postpone(SAMPLE_MS, () => this.#arm()) ?? timers.after(delayMs, sample);
  }

  stop(): void {
    this.#cancel();
  }

  metrics(): string {
    const help = "Event loop lag: how late a scheduled task ran, sampled four times a second unless the process rests.";
    const resting = Number(this.#runtime.rest.isResting);
    return (
      durations("qdfs_event_loop_delay_seconds", help, [["", this.#delays]]) +
      metric(
        "qdfs_resting",
        "1 while the process rests because nobody uses it, and otherwise 0. Gateways on one port are added up.",
        [["", resting]],
      )
    );
  }
}

export function processMetrics(tracer?: Tracer): string {
  const { user, system } = process.cpuUsage();
  const files = openFiles();
  return [
    metric("qdfs_build_info", "The version of the program, as a label.", [[`{version="${VERSION}"}`, 1]]),
    metric("qdfs_received_bytes_total", "Bytes received as chunks, S3 objects and internal requests.", [
      ["", traffic.receivedBytes],
    ]),
    metric("qdfs_sent_bytes_total", "Bytes sent as chunks, S3 objects and internal responses.", [["", traffic.sentBytes]]),
    metric("process_start_time_seconds", "When the process started, Unix epoch.", [["", startedSec]]),
    metric("process_cpu_seconds_total", "CPU time used.", [["", (user + system) / 1e6]]),
    metric("process_resident_memory_bytes", "Memory in use.", [["", process.memoryUsage.rss()]]),
    ...(files === undefined ? [] : [metric("process_open_fds", "Open files and connections.", [["", files]])]),
    tracer?.metrics() ?? "",
  ].join("");
}

/** The number of open file descriptors. Undefined if this system does not report it. */
function openFiles(): number | undefined {
  try {
    return readdirSync("/proc/self/fd").length;
  } catch {
    return undefined;
  }
}
