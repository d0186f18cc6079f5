/** What `qdfs explain --json` and the library return. */
import type { Explanation } from "./admin/explain.ts";

/** `failure` is text, and `read.asked` repeats the answers in `replicas`, in order of arrival. */
export function explanationRow({ read, failure, ...explanation }: Explanation) {
  const asked = explanation.replicas
    .flatMap(({ node, answeredMs, answer = "" }) => (answeredMs === undefined ? [] : [{ node, elapsedMs: answeredMs, answer }]))
    .sort((a, b) => a.elapsedMs - b.elapsedMs);
  return { ...explanation, read: read && { ...read, asked }, failure: failure?.message };
}
