import type { Session } from "../ports.ts";

/** Whether a server is known not to answer now: it refuses connections, or requests have gone unanswered for too long. */
export function isAway({ state }: Pick<Session, "state">): boolean {
  return state === "silent" || state === "unreachable";
}
