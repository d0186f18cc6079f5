/** What the S3 check records of each request. S3 has no version numbers, so a write is identified by its content. */

/** The name of a content, such as `w3`, which is written to a key at most once. Null means that there is no object. */
export type Value = string | null;

export interface S3Operation {
  readonly client: number;
  readonly endpoint: string;
  /** `complete` is CompleteMultipartUpload. A listing is recorded as one read of each key that it covers. */
  readonly kind: "put" | "complete" | "delete" | "get" | "head" | "list";
  readonly key: string;
  /** What the request writes, or what it has read. */
  readonly value: Value;
  /** The condition of a write: a content for `If-Match`, or null for `If-None-Match: *`. */
  readonly expected?: Value | undefined;
  /** For a completion, the time when its upload was begun. */
  readonly uploadNs?: number | undefined;
  readonly callNs: number;
  /** Null if the request may still take effect. */
  readonly returnNs: number | null;
  /**
   * `refused`: the condition did not hold. `failed`: the request had no effect, and says nothing about the object. `unknown`: the
   * write may take effect once, or never.
   */
  readonly outcome: "ok" | "refused" | "failed" | "unknown";
  /** The HTTP status, or null without a response. */
  readonly status: number | null;
  /** The status with the S3 error code, or the reason why there was no response. */
  readonly response: string;
}

export function isRead({ kind }: Pick<S3Operation, "kind">): boolean {
  return kind === "get" || kind === "head" || kind === "list";
}

/** Whether the response tells something about the object. */
export function isAnswered({ outcome }: S3Operation): boolean {
  return outcome === "ok" || outcome === "refused";
}

export interface ErrorCount extends Pick<S3Operation, "endpoint" | "response"> {
  readonly count: number;
}

/** Groups the requests that failed or have an unknown outcome by endpoint and response. The most frequent group comes first. */
export function countErrors(operations: readonly S3Operation[]): readonly ErrorCount[] {
  // The operations of one listing have the same time of call.
  const requests = new Map(operations.filter((one) => !isAnswered(one)).map((one) => [one.callNs, one]));
  const counts = new Map<string, ErrorCount>();
  for (const { endpoint, response } of requests.values()) {
    const group = `${endpoint} ${response}`;
    counts.set(group, { endpoint, response, count: (counts.get(group)?.count ?? 0) + 1 });
  }
  return [...counts.values()].sort((a, b) => b.count - a.count);
}

/** Whether the operation has changed the object, or may have. */
export function isChange(operation: S3Operation): boolean {
  return !isRead(operation) && (operation.outcome === "ok" || operation.outcome === "unknown");
}

export function endNs({ returnNs }: S3Operation): number {
  return returnNs ?? Number.POSITIVE_INFINITY;
}

/** Whether `other` ran at some time between `startNs` and the return of `operation`. */
export function overlap(operation: S3Operation, other: S3Operation, startNs: number = operation.callNs): boolean {
  return other !== operation && other.callNs < endNs(operation) && startNs < endNs(other);
}

/** Whether a correct service can give this response while the key holds `current`. */
export function fits(operation: S3Operation, current: Value): boolean {
  const { kind, value, expected, outcome } = operation;
  if (isRead(operation)) return value === current;
  if (outcome === "refused") return expected !== current;
  // Services differ on whether a conditional delete of a missing object succeeds. It changes nothing either way.
  return expected === undefined || expected === current || (kind === "delete" && current === null);
}
