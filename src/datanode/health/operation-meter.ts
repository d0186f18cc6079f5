/**
 * How long operations take at this DataNode, by outcome, and how many requests of each kind arrive. Every request from outside
 * passes here. Only operations are timed: the other requests are their steps, which `Peers` and `Replica` measure.
 */

import { type ChangeKind, changeIn } from "../../core/access/table.ts";
import { isFault } from "../../core/base/errors.ts";
import { LineLimit } from "../../core/base/line-limit.ts";
import { durations, metric } from "../../core/base/metrics/exposition.ts";
import { addCounts, BUCKETS, Histogram } from "../../core/base/metrics/histogram.ts";
import { parseTraceContext } from "../../core/base/trace-context.ts";
import type { Caller, Clock, Runtime } from "../../core/ports.ts";
import { errorOf } from "../../core/wire/failure.ts";
import { type AnswerBody, type RequestBody, Want } from "../../core/wire/generated/messages.ts";
import type { Reply } from "../replica/commit-batch.ts";

const SLOW_OPERATION_MS = 1_000;

/** The kinds of requests that are counted separately, the most frequent first. */
const KINDS = [
  "read",
  "accept",
  "mutate",
  "prepare",
  "settle",
  "fetch",
  "confirm",
  "blocks",
] as const satisfies (keyof RequestBody)[];

type Operation = "read" | "settle" | ChangeKind;

/**
 * The operation that a request stands for, or undefined if it is only a step of one. A read sends R requests, and counts as the
 * one that asks for more than the ballot.
 */
function operationIn({ read, mutate, settle }: RequestBody): Operation | undefined {
  if (read) return read.want === Want.BALLOT || read.want === Want.SHARD ? undefined : "read";
  if (mutate) return changeIn(mutate);
  return settle ? "settle" : undefined;
}

/** The outcome of a request: "done" or an error code, as in the audit log. */
export function outcomeOf({ failure, mutated }: AnswerBody): string {
  return failure?.code ?? (mutated?.outcome.refusal || "done");
}

export class OperationMeter {
  readonly #clock: Clock;
  readonly #log: OperationLog;
  readonly #times = new Map<Operation, Map<string, Histogram>>();
  readonly #requests = new Float64Array(KINDS.length);

  constructor(runtime: Pick<Runtime, "clock" | "log">) {
    this.#clock = runtime.clock;
    this.#log = new OperationLog(runtime);
  }

  /** Wraps `reply`, so that the request's latency is recorded when it is answered. */
  timed(request: RequestBody, reply: Reply, caller: Caller): Reply {
    this.#count(request);
    const operation = operationIn(request);
    if (operation === undefined) return reply;
    const startMs = this.#clock.monotonicMs();
    return (answer) => {
      const tookMs = this.#clock.monotonicMs() - startMs;
      this.#histogram(operation, outcomeOf(answer)).observe(tookMs);
      if (answer.failure || tookMs >= SLOW_OPERATION_MS) this.#log.ended(operation, request, answer, tookMs, caller);
      reply(answer);
    };
  }

  #count(request: RequestBody): void {
    for (let kind = 0; kind < KINDS.length; kind += 1) {
      if (!request[KINDS[kind] ?? "read"]) continue;
      this.#requests[kind] = (this.#requests[kind] ?? 0) + 1;
      return;
    }
  }

  #histogram(operation: Operation, outcome: string): Histogram {
    let outcomes = this.#times.get(operation);
    if (outcomes === undefined) {
      outcomes = new Map();
      this.#times.set(operation, outcomes);
    }
    let histogram = outcomes.get(outcome);
    if (histogram === undefined) {
      histogram = new Histogram();
      outcomes.set(outcome, histogram);
    }
    return histogram;
  }

  /** The histogram counts of all successful reads, or of all successful changes. Heartbeats carry them. */
  timesOf(what: "reads" | "writes"): readonly number[] {
    const counts = new Float64Array(BUCKETS);
    for (const [operation, outcomes] of this.#times) {
      const done = outcomes.get("done");
      const isRead = operation === "read";
      if (done !== undefined && operation !== "settle" && isRead === (what === "reads")) addCounts(counts, done.counts);
    }
    return [...counts.subarray(0, counts.findLastIndex((count) => count > 0) + 1)];
  }

  metrics(): string {
    const series = [...this.#times].flatMap(([operation, outcomes]) =>
      [...outcomes].map(([outcome, histogram]) => [`operation="${operation}",outcome="${outcome}"`, histogram] as const),
    );
    const requests = KINDS.map((kind, index) => [`{kind="${kind}"}`, this.#requests[index] ?? 0] as const);
    return [
      durations(
        "qdfs_operation_duration_seconds",
        "Latency of reads and writes at the DataNode that received them. The label outcome is done or an error code.",
        series,
      ),
      metric("qdfs_requests_total", "Requests received, by kind. One read or write causes several requests.", requests),
    ].join("");
  }
}

/**
 * Logs operations that have failed, and those that were slow. The lines contain the id that is also in the client's error. So an
 * operator can follow one operation through the logs of all servers.
 */
class OperationLog {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #failures = new LineLimit(10, 1_000);
  /** Limits the log lines about slow operations, because all operations are slow when the machine is overloaded. */
  readonly #slow = new LineLimit(1, 10_000);

  constructor(runtime: Pick<Runtime, "clock" | "log">) {
    this.#runtime = runtime;
  }

  /** Logs the operation if it has failed or was slow. `what` names it, for example "put". */
  ended(
    what: string,
    { mutate, read, settle, trace }: RequestBody,
    { failure }: AnswerBody,
    tookMs: number,
    caller: Caller,
  ): void {
    const error = failure ? errorOf(failure) : undefined;
    const hasFailed = error !== undefined && isFault(error.code);
    if (!hasFailed && tookMs < SLOW_OPERATION_MS) return;
    const { clock, log } = this.#runtime;
    const more = (hasFailed ? this.#failures : this.#slow).next(clock.monotonicMs());
    if (more === undefined) return;
    log.warn(hasFailed ? "an operation failed" : "an operation was slow", {
      what,
      path: (mutate ?? read ?? settle)?.path,
      ...(mutate && { operation: mutate.operation.random }),
      ...(trace && { trace: parseTraceContext(trace)?.traceId }),
      from: caller.address,
      ...(caller.grant && { by: caller.grant.name }),
      tookMs: Math.round(tookMs),
      ...(error && { code: error.code, why: error.message }),
      ...more,
    });
  }
}
