/** A client for tests whose subject is not how soon a client gives up. */
import { type Client, connect } from "../../src/client/connect.ts";
import { OPERATION_BUDGET_MS } from "../../src/core/limits.ts";
import { whenReachable } from "./patience.ts";

/** Connects to a running cluster, without a cached map. The client does not take slow servers for missing ones. */
export function patientClient(options: Parameters<typeof connect>[0]): Promise<Client> {
  return whenReachable(() => connect({ cacheDir: null, retryTimeoutMs: OPERATION_BUDGET_MS, ...options }));
}
