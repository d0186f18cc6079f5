/**
 * Sends traces to a collector: OTLP over HTTP, in JSON (opentelemetry.io/docs/specs/otlp). Spans that have ended wait in a queue
 * of limited length until the collector has taken them. While it does not answer, further ones are dropped and counted.
 */

import { backoffMs } from "../../core/base/concurrency/backoff.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { codeOf, isErrorCode, isFault, messageOf } from "../../core/base/errors.ts";
import { metric } from "../../core/base/metrics/exposition.ts";
import { redactedUrl } from "../../core/base/redact.ts";
import { formatTraceContext, parseTraceContext } from "../../core/base/trace-context.ts";
import { VERSION } from "../../core/base/version.ts";
import type { Cancel, Runtime, Span, Step, Tracer } from "../../core/ports.ts";

const QUEUE_MAX = 4_096;
const BATCH_MAX = 512;
/** How long finished spans are batched before they are sent. */
const PAUSE_MS = 1_000;
const PAUSE_MS_MAX = 30_000;
const ANSWER_MS = 10_000;
/** How long an exiting process may wait for the collector. */
const CLOSE_MS = 500;
/** The wall clock has a resolution of 1 ms. A larger difference from the monotonic clock means that it was adjusted. */
const CLOCK_SLACK_MS = 2;

const KINDS = { internal: 1, server: 2, client: 3 } as const satisfies Record<Step["kind"], number>;
const STATUS_ERROR = 2;
/** Transient HTTP statuses: the collector may accept the same spans later. */
const PASSING: ReadonlySet<number> = new Set([429, 502, 503, 504]);

/** Gives each request a time limit, and ends all of them on `close`. */
export interface TimedRequests {
  run<T>(limitMs: number, run: (signal: AbortSignal) => Promise<T>): Promise<T>;
  close(): void;
}

export interface OtlpOptions {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Describes this process, as in `{ "service.name": "qdfs" }`. */
  readonly resource: Readonly<Record<string, string | number>>;
  /** Whether to record a trace. `isParentSampled` is the caller's decision, or undefined if the trace starts here. */
  readonly samples: (traceId: string, isParentSampled: boolean | undefined) => boolean;
}

function otlpAttributes(attributes: Readonly<Record<string, string | number>>): readonly object[] {
  return Object.entries(attributes).map(([key, value]) => ({
    key,
    value: typeof value === "number" ? { intValue: String(Math.round(value)) } : { stringValue: value },
  }));
}

function nanoseconds(ms: number): string {
  return `${Math.round(ms * 1_000)}000`;
}

/** Refusals such as "the file exists" are not failures. */
function hasFailed(outcome: string): boolean {
  return isErrorCode(outcome) ? isFault(outcome) : /^5\d\d$/.test(outcome);
}

export class OtlpTracer implements Tracer {
  readonly #runtime: Runtime;
  readonly #options: OtlpOptions;
  readonly #requests: TimedRequests;
  #queue: object[] = [];
  #sent = 0;
  #dropped = 0;
  /** Consecutive failures. */
  #failures = 0;
  #sending: Promise<void> | undefined;
  #cancelPause: Cancel | undefined;
  #isClosed = false;
  /**
   * The wall-clock time at which the monotonic clock was zero. Span times are derived from it, so they stay ordered within a
   * millisecond.
   */
  #originMs = 0;

  constructor(runtime: Runtime, options: OtlpOptions, requests: TimedRequests) {
    this.#runtime = runtime;
    this.#options = options;
    this.#requests = requests;
  }

  begin({ name, kind, parent, attributes }: Step): Span | undefined {
    const { clock, random } = this.#runtime;
    const above = parseTraceContext(parent);
    const traceId = above?.traceId ?? random.hex(32);
    if (!this.#options.samples(traceId, above?.isSampled)) return undefined;
    const spanId = random.hex(16);
    const startMs = clock.monotonicMs();
    return {
      context: formatTraceContext({ traceId, spanId, isSampled: true }),
      end: (outcome) => {
        const originMs = this.#origin();
        this.#add({
          traceId,
          spanId,
          ...(above && { parentSpanId: above.spanId }),
          name,
          kind: KINDS[kind],
          startTimeUnixNano: nanoseconds(originMs + startMs),
          endTimeUnixNano: nanoseconds(originMs + clock.monotonicMs()),
          attributes: otlpAttributes({ ...attributes, "qdfs.outcome": outcome }),
          ...(hasFailed(outcome) && { status: { code: STATUS_ERROR, message: outcome } }),
        });
      },
    };
  }

  async during<Result>(step: Step, work: (context: string | undefined) => Promise<Result>): Promise<Result> {
    const span = this.begin(step);
    if (span === undefined) return await work(step.parent);
    let outcome = "done";
    try {
      return await work(span.context);
    } catch (error) {
      outcome = codeOf(error) ?? "BUG";
      throw error;
    } finally {
      span.end(outcome);
    }
  }

  metrics(): string {
    return metric("qdfs_trace_spans_total", "Trace spans that the collector has accepted, or that were dropped.", [
      ['{outcome="sent"}', this.#sent],
      ['{outcome="dropped"}', this.#dropped],
    ]);
  }

  /** Sends what is left, but does not wait long for the collector. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelPause?.();
    const rest = async () => {
      await this.#sending;
      await this.#sendAll();
    };
    await withTimeout(this.#runtime.timers, CLOSE_MS, rest());
    this.#requests.close();
  }

  #origin(): number {
    const { clock } = this.#runtime;
    const originMs = clock.wallMs() - clock.monotonicMs();
    if (Math.abs(originMs - this.#originMs) > CLOCK_SLACK_MS) this.#originMs = originMs;
    return this.#originMs;
  }

  #add(span: object): void {
    if (this.#queue.length >= QUEUE_MAX) {
      this.#dropped += 1;
      return;
    }
    this.#queue.push(span);
    if (this.#sending !== undefined || this.#isClosed) return;
    if (this.#queue.length >= BATCH_MAX && this.#failures === 0) this.#sendNow();
    else this.#cancelPause ??= this.#runtime.timers.after(PAUSE_MS, () => this.#sendNow());
  }

  #sendNow(): void {
    this.#cancelPause?.();
    this.#cancelPause = undefined;
    this.#sending = this.#sendAll().then(() => {
      this.#sending = undefined;
      if (this.#queue.length === 0 || this.#isClosed) return;
      const { random, timers } = this.#runtime;
      const pauseMs = backoffMs(random, PAUSE_MS, this.#failures, PAUSE_MS_MAX);
      this.#cancelPause = timers.after(pauseMs, () => this.#sendNow());
    });
  }

  /** Resolves when the queue is empty, or when the collector does not take more now. */
  async #sendAll(): Promise<void> {
    while (this.#queue.length > 0) {
      const spans = this.#queue.slice(0, BATCH_MAX);
      const answer = await this.#post(spans);
      if (answer === "later") return;
      this.#queue = this.#queue.slice(spans.length);
      if (answer === "taken") this.#sent += spans.length;
      else this.#dropped += spans.length;
    }
  }

  async #post(spans: readonly object[]): Promise<"taken" | "refused" | "later"> {
    const { url, headers, resource } = this.#options;
    const scopeSpans = [{ scope: { name: "qdfs", version: VERSION }, spans }];
    const body = JSON.stringify({ resourceSpans: [{ resource: { attributes: otlpAttributes(resource) }, scopeSpans }] });
    try {
      const status = await this.#requests.run(ANSWER_MS, async (signal) => {
        const all = { "content-type": "application/json", ...headers };
        // After a redirect, the request would go on as a GET without the spans, and a login page would answer with 200.
        const response = await fetch(url, { method: "POST", headers: all, body, redirect: "manual", signal });
        await response.arrayBuffer(); // otherwise the connection cannot be used again
        return response.status;
      });
      if (status >= 200 && status < 300) {
        this.#failures = 0;
        return "taken";
      }
      this.#failed(`the collector answers with status ${status}`);
      return PASSING.has(status) ? "later" : "refused";
    } catch (error) {
      this.#failed(messageOf(error));
      return "later";
    }
  }

  /** Only the first of several failures is logged. */
  #failed(why: string): void {
    if (this.#failures === 0) this.#runtime.log.warn("traces cannot be sent", { to: redactedUrl(this.#options.url), why });
    this.#failures += 1;
  }
}
