/** Reads from a map which content is stored inline, with its head, instead of in chunks. Pure. */

import type { ClusterMap } from "../../wire/messages.ts";

/** The most content of a known size that a writer stores inline. */
export function inlineLimitOf(map: ClusterMap): number {
  return map.policy.inlineLimitBytes;
}
