/**
 * Passes the requests that gateways serve on to traces (`qdfs trace`, `mc admin trace`).
 *
 * Gateways are not members of the cluster, and servers cannot call them. So the SuperNode holds back its answer to the report of
 * a gateway's ports until a trace begins or ends. While there is one, each process of the gateway sends its requests here.
 * A gateway reports to only one SuperNode, so a trace reads from all of them. Nothing is stored.
 */

import { Pauses } from "../../core/base/concurrency/sleep.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { isWantedBy } from "../../core/cluster/trace-filter.ts";
import { MIB, REPORT_WAIT_MS } from "../../core/limits.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";
import type {
  FeedTraceReply,
  FeedTraceRequest,
  ReadTraceReply,
  ReportingGateway,
  ReportPortsReply,
  ReportPortsRequest,
  TracedRequest,
  TraceFilter,
} from "../../core/wire/generated/messages.ts";

export const TRACES_MAX = 64;
/** A trace that is not read for this long has ended. */
export const TRACE_LEASE_MS = 10_000;
/** A process that has sent nothing for this long is reported as silent. Even an idle one calls twice a second. */
export const SILENT_MS = 3_000;
export const QUEUED_CHARS_MAX = 4 * MIB;
const READ_WAIT_MS = 1_000;
/** Until then, traces are warned of a gateway that has vanished without saying so. */
const REMEMBERED_MS = 10 * 60_000;
const GATEWAYS_MAX = 1_000;
const PROCESSES_MAX = 256;
const NAME_CHARS_MAX = 300;

interface Gateway {
  readonly name: string;
  readonly processes: number;
  /** All times are monotonic. */
  readonly appearedMs: number;
  reportedMs: number;
  /** Its report, while that waits for an answer. */
  readonly waiting: Pauses;
  /** The last call of each process, and the traces whose filters it applied. */
  readonly feeds: Map<number, { readonly atMs: number; readonly traces: readonly string[] }>;
}

interface Trace {
  readonly filter: TraceFilter;
  readonly beganMs: number;
  readonly waiting: Pauses;
  queued: TracedRequest[];
  queuedChars: number;
  /** The requests so far, including those that were dropped. */
  count: number;
  /** Whether the next read has something to report. */
  hasNews: boolean;
  cancelLease: Cancel;
}

export class TraceRelay {
  readonly #runtime: Pick<Runtime, "clock" | "timers">;
  readonly #gateways = new Map<string, Gateway>();
  readonly #traces = new Map<string, Trace>();
  #isStopped = false;

  constructor(runtime: Pick<Runtime, "clock" | "timers">) {
    this.#runtime = runtime;
  }

  /** Notes a gateway, and tells it whether there are traces. @throws QdfsError SHUTTING_DOWN, OVERLOADED */
  async report({ gateway: given, waits, isTraced = false, isLast }: ReportPortsRequest): Promise<ReportPortsReply> {
    this.#requireRunning();
    if (given && isLast) this.#forget(({ name }) => name === given.name);
    else if (given) {
      const gateway = this.#note(given);
      if (waits && isTraced === this.#traces.size > 0) await gateway.waiting.for(REPORT_WAIT_MS);
      this.#requireRunning();
    }
    return { isTraced: this.#traces.size > 0 };
  }

  /** Takes the requests of one process. @throws QdfsError SHUTTING_DOWN */
  feed({ gateway: id, process, traces, requests, dropped }: FeedTraceRequest): FeedTraceReply {
    this.#requireRunning();
    const gateway = this.#gateways.get(id);
    const before = gateway?.feeds.get(process)?.traces;
    if (gateway !== undefined && process <= gateway.processes)
      gateway.feeds.set(process, { atMs: this.#nowMs, traces: traces.filter((one) => this.#traces.has(one)) });
    for (const trace of this.#traces.values()) {
      const wanted = requests.filter((request) => isWantedBy(trace.filter, request));
      trace.count += wanted.length + dropped;
      for (const request of wanted) {
        if (trace.queuedChars >= QUEUED_CHARS_MAX) break;
        trace.queued.push(request);
        trace.queuedChars += request.details.length;
      }
      const hasJoined = traces.includes(trace.filter.id) && !before?.includes(trace.filter.id);
      trace.hasNews ||= wanted.length + dropped > 0 || hasJoined;
      if (trace.hasNews) trace.waiting.end();
    }
    return { filters: [...this.#traces.values()].map(({ filter }) => filter) };
  }

  /** Begins or continues a trace. Waits briefly if there is nothing new. @throws QdfsError SHUTTING_DOWN, OVERLOADED */
  async read(filter: TraceFilter): Promise<ReadTraceReply> {
    this.#requireRunning();
    const known = this.#traces.get(filter.id);
    const trace = known ?? this.#begin(filter);
    trace.cancelLease();
    trace.cancelLease = this.#runtime.timers.after(TRACE_LEASE_MS, () => this.end(filter.id));
    const { queued: requests, count, hasNews } = trace;
    [trace.queued, trace.queuedChars, trace.hasNews] = [[], 0, false];
    // What arrives during the wait is left for the next call, so that nobody gets a request that ended after losing the right.
    if (!hasNews) await trace.waiting.for(READ_WAIT_MS);
    return { requests, count, isNew: known === undefined, ...this.#coverageOf(trace) };
  }

  end(id: string): void {
    const trace = this.#traces.get(id);
    if (trace === undefined) return;
    trace.cancelLease();
    trace.waiting.end();
    this.#traces.delete(id);
    if (this.#traces.size === 0) this.#answerReports();
  }

  /** Ends all waits, which would keep a stopping server from closing its connections. */
  stop(): void {
    this.#isStopped = true;
    for (const id of [...this.#traces.keys()]) this.end(id);
    this.#answerReports();
  }

  #begin(filter: TraceFilter): Trace {
    if (this.#traces.size >= TRACES_MAX) throw new QdfsError("OVERLOADED", `${TRACES_MAX} traces are running already`);
    const waiting = new Pauses(this.#runtime.timers);
    const trace = {
      filter,
      beganMs: this.#nowMs,
      waiting,
      queued: [],
      queuedChars: 0,
      count: 0,
      hasNews: true,
      cancelLease: () => {},
    };
    this.#traces.set(filter.id, trace);
    if (this.#traces.size === 1) this.#answerReports();
    return trace;
  }

  #note({ id, name, processes }: ReportingGateway): Gateway {
    this.#forget(({ reportedMs }) => this.#nowMs - reportedMs > REMEMBERED_MS);
    if (!this.#gateways.has(id) && this.#gateways.size >= GATEWAYS_MAX)
      throw new QdfsError("OVERLOADED", `${GATEWAYS_MAX} gateways have reported already`);
    const gateway = this.#gateways.get(id) ?? {
      name: name.slice(0, NAME_CHARS_MAX),
      processes: Math.min(processes, PROCESSES_MAX),
      appearedMs: this.#nowMs,
      reportedMs: 0,
      waiting: new Pauses(this.#runtime.timers),
      feeds: new Map(),
    };
    this.#gateways.set(id, gateway);
    gateway.reportedMs = this.#nowMs;
    gateway.waiting.end(); // this report replaces the previous one
    return gateway;
  }

  #forget(isGone: (gateway: Gateway) => boolean): void {
    for (const [id, gateway] of this.#gateways) {
      if (!isGone(gateway)) continue;
      gateway.waiting.end();
      this.#gateways.delete(id);
    }
  }

  #answerReports(): void {
    for (const { waiting } of this.#gateways.values()) waiting.end();
  }

  #coverageOf({ filter, beganMs }: Trace): Pick<ReadTraceReply, "heard" | "awaited" | "silent"> {
    const coverage = { heard: [] as string[], awaited: [] as string[], silent: [] as string[] };
    const nowMs = this.#nowMs;
    for (const { name, processes, appearedMs, reportedMs, feeds } of this.#gateways.values()) {
      if (nowMs - reportedMs > REMEMBERED_MS) continue;
      for (let number = 1; number <= processes; number++) {
        const feed = feeds.get(number);
        const isHeard = feed !== undefined && nowMs - feed.atMs < SILENT_MS && feed.traces.includes(filter.id);
        const isOverdue = nowMs - Math.max(beganMs, appearedMs) >= SILENT_MS;
        coverage[isHeard ? "heard" : isOverdue ? "silent" : "awaited"].push(processes > 1 ? `${name} (process ${number})` : name);
      }
    }
    return coverage;
  }

  #requireRunning(): void {
    if (this.#isStopped) throw new QdfsError("SHUTTING_DOWN", "the SuperNode is stopping");
  }

  get #nowMs(): number {
    return this.#runtime.clock.monotonicMs();
  }
}
