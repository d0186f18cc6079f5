/** Who sends a request to a server. Callers prove their identity only in a secure cluster. */
import type { Caller, Gate } from "../ports.ts";

/** `authorization`: the header of that name. @throws QdfsError ACCESS_DENIED */
export function callerBehind(gate: Gate | undefined, authorization: string | null, address: string): Caller {
  return gate === undefined ? { address, node: 0 } : gate.callerOf(authorization, address);
}
