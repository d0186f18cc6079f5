/** Which requests a trace wants. Gateways send only what some trace wants, and the SuperNode gives each trace its share. */
import type { TracedRequest, TraceFilter } from "../wire/generated/messages.ts";

export function isWantedBy(filter: TraceFilter, request: Omit<TracedRequest, "details">): boolean {
  const { user, bucket, statuses, durationMsMin } = filter;
  const status = String(request.status);
  return (
    (user === "" || request.callers.includes(user)) &&
    (bucket === "" || request.buckets.includes(bucket)) &&
    (statuses.length === 0 || statuses.includes(status) || statuses.includes(`${status[0]}xx`)) &&
    request.durationMs >= durationMsMin
  );
}
