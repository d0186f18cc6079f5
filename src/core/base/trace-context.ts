/**
 * Where a request belongs in a trace, as a `traceparent` (W3C Trace Context): `00-<id of the trace>-<id of the span>-<flags>`.
 * The span is the step that has sent the request.
 */
export interface TraceContext {
  /** 32 hex digits. */
  readonly traceId: string;
  /** 16 hex digits. */
  readonly spanId: string;
  /** Whether the trace is recorded. The ids are in the log of a server in any case. */
  readonly isSampled: boolean;
}

/** Later versions may append fields. Ids of zeros are invalid. */
const FORM = /^(?!ff)([0-9a-f]{2})-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})($|-)/;

/** Undefined: the `traceparent` is missing or malformed. Callers may send anything. */
export function parseTraceContext(text: string | null | undefined): TraceContext | undefined {
  const [, version, traceId, spanId, flags = "", more] = (text && FORM.exec(text)) || [];
  if (traceId === undefined || spanId === undefined || (version === "00" && more !== "")) return undefined;
  return { traceId, spanId, isSampled: (Number.parseInt(flags, 16) & 1) === 1 };
}

export function formatTraceContext({ traceId, spanId, isSampled }: TraceContext): string {
  return `00-${traceId}-${spanId}-${isSampled ? "01" : "00"}`;
}

/** The same `traceparent`, if it is valid, without what later versions append. */
export function checkedTraceparent(text: string | null | undefined): string | undefined {
  const context = parseTraceContext(text);
  return context && formatTraceContext(context);
}
