/** Identifies the sender of a request. Callers authenticate only in a secure cluster. */
import type { Caller, Gate } from "../../core/ports.ts";

/** Authenticates a caller by its Authorization header. @throws QdfsError ACCESS_DENIED */
export function authenticateCaller(gate: Gate | undefined, authorization: string | null, address: string): Caller {
  return gate === undefined ? { address, node: 0 } : gate.callerOf(authorization, address);
}
