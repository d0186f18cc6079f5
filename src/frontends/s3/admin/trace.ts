/** The call of `mc admin trace`: an endless answer with a line of JSON for each request of any gateway. */

import type { Trace, TraceEvent } from "../../../client/admin/trace.ts";
import { oneLine } from "../../../core/base/text.ts";
import type { TraceFilter } from "../../../core/wire/generated/messages.ts";
import type { S3Request } from "../../s3-protocol/request.ts";
import { asS3Error } from "../../s3-protocol/s3-error.ts";
import type { S3Response } from "../gateway/call.ts";
import type { Pairs } from "../log/redaction.ts";
import type { TracedDetails } from "../trace/feed.ts";
import { invalidArgument } from "./admin-error.ts";

/** MinIO's kinds of entries. mc shows the message of a "bootstrap" entry, so notices have that kind. */
const TYPE = { s3: 4, bootstrap: 4096 } as const;
const KEEP_ALIVE_MS = 1_000;
const UNITS_MS: Readonly<Record<string, number>> = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1e3, m: 60e3, h: 3_600e3 };
const DURATION_TERM = /(\d{1,20}(?:\.\d{1,20})?)(ns|us|µs|ms|s|m|h)/g;

export interface TraceCall {
  readonly query: S3Request["query"];
  open(filter: Omit<TraceFilter, "id">): Promise<Pick<Trace, "take" | "close">>;
  /** Rejects if the caller may not trace any more. */
  requireRight(): Promise<void>;
  /** Fires when the gateway stops. */
  readonly stopping: AbortSignal;
  nowMs(): number;
}

/** @throws AdminError, and as Trace.open */
export async function answerTrace(call: TraceCall): Promise<S3Response> {
  const { query } = call;
  if (query.get("s3") !== "true" && query.get("all") !== "true")
    throw invalidArgument("qdfs traces only requests. Leave out --call, or use --call s3.");
  const statuses = query.get("err") === "true" ? ["4xx", "5xx"] : [];
  const firstByteMsMin = durationIn(query, "threshold-ttfb");
  const trace = await call.open({ user: "", bucket: "", statuses, durationMsMin: durationIn(query, "threshold") });
  const headers = { "content-type": "text/event-stream", "x-accel-buffering": "no" };
  return { headers, body: lines(call, trace, firstByteMsMin) };
}

/** Reads a duration as Go prints it, such as 1m30s or 1.5ms. */
function durationIn(query: S3Request["query"], name: string): number {
  const text = query.get(name) ?? "";
  if (text !== "0" && text.replace(DURATION_TERM, "") !== "") throw invalidArgument(`The parameter ${name} is not a duration.`);
  return text.matchAll(DURATION_TERM).reduce((sum, [, number, unit = ""]) => sum + Number(number) * (UNITS_MS[unit] ?? 0), 0);
}

async function* lines(call: TraceCall, trace: Pick<Trace, "take" | "close">, firstByteMsMin: number): AsyncGenerator<Uint8Array> {
  const notice = (message: string): object => {
    return { type: TYPE.bootstrap, nodename: "qdfs", funcname: "qdfs.Notice", time: timeOf(call.nowMs()), msg: message };
  };
  const lineOf = (event: TraceEvent): string => {
    if (event.kind !== "request") return jsonLine(notice(event.message));
    const details: TracedDetails = JSON.parse(event.request.details);
    return details.firstByteMs < firstByteMsMin ? "" : jsonLine(entryOf(details));
  };
  const close = (): void => void trace.close();
  call.stopping.addEventListener("abort", close);
  try {
    yield Buffer.from(" ");
    while (!call.stopping.aborted) {
      const events = await trace.take(KEEP_ALIVE_MS);
      await call.requireRight();
      yield Buffer.from(events.map(lineOf).join("") || " ");
    }
  } catch (error) {
    const { message, cause } = asS3Error(error);
    if (cause !== undefined) throw error;
    yield Buffer.from(jsonLine(notice(`the trace has ended: ${message}`)));
  } finally {
    call.stopping.removeEventListener("abort", close);
    await trace.close();
  }
}

/** mc prints all texts as they are, so control characters are escaped here. */
function jsonLine(entry: object): string {
  return `${JSON.stringify(entry, (_, value: unknown) => (typeof value === "string" ? oneLine(value) : value))}\n`;
}

function entryOf(details: TracedDetails): object {
  const { method, path, client, timeMs, durationMs, receivedBytes, sentBytes, errorBody } = details;
  const [time, dur] = [timeOf(timeMs), nanoseconds(durationMs)];
  const rawquery = String(new URLSearchParams(details.query.map(([name, value]): [string, string] => [name, value])));
  const proto = `HTTP/${details.httpVersion}`;
  const body = errorBody && Buffer.from(oneLine(errorBody.replace("?>\n", "?>"))).toString("base64");
  return {
    type: TYPE.s3,
    nodename: details.gateway,
    funcname: `${details.api}.${details.minioName}`,
    time,
    path,
    dur,
    bytes: receivedBytes + sentBytes,
    error: details.reason,
    http: {
      request: { time, proto, method, path, rawquery, headers: byName(details.requestHeaders), client },
      response: { time: timeOf(timeMs + durationMs), headers: byName(details.responseHeaders), body, statuscode: details.status },
      stats: {
        inputbytes: receivedBytes,
        outputbytes: sentBytes,
        latency: dur,
        timetofirstbyte: nanoseconds(details.firstByteMs),
      },
    },
  };
}

function byName(headers: Pairs): Record<string, string[]> {
  const groups = Map.groupBy(headers, ([name]) => name);
  return Object.fromEntries(groups.entries().map(([name, pairs]) => [name, pairs.map(([, value]) => value)]));
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString();
}

function nanoseconds(ms: number): number {
  return Math.round(ms * 1e6);
}
