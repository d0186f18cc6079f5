/** Recognises that only the given port of a cluster can be reached, as through an SSH tunnel or one published port. */
import { addressesIn } from "../../core/access/token.ts";
import { type ErrorCode, QdfsError } from "../../core/base/errors.ts";
import { type ClusterMap, NodeState } from "../../core/wire/messages.ts";
import { processTimers } from "../../host/supervisor/time-limit.ts";

/** The command has already failed, and its error should not come much later. */
const PORT_PROBE_MS = 1_000;
/** This is below the grace period of --timeout, after which a definite failure would be reported as an unknown outcome. */
const NODE_PROBE_MS = 300;

const NODE_FAILURES: readonly ErrorCode[] = ["QUORUM_UNAVAILABLE", "NODE_UNREACHABLE", "NODE_SILENT"];

const ADVICE =
  "if a tunnel or a firewall lets only one port through, add --grpc to put, get, cat, ls, rm, versions or bench. " +
  "Other commands need both ports of every server";

/** A better error than `error`, if a given address answers but the HTTP port that it names does not. */
export async function blockedPortError(error: unknown, given: readonly string[]): Promise<QdfsError | undefined> {
  if (!(error instanceof QdfsError) || error.code !== "CLUSTER_UNREACHABLE") return undefined;
  const message = (await Promise.all(addressesIn(given).map(describeBlockedPort))).find(Boolean);
  return message === undefined ? undefined : new QdfsError(error.code, message, { ...error.details, hint: ADVICE });
}

async function describeBlockedPort(address: string): Promise<string | undefined> {
  const { findHttpPort } = await import("../../adapters/transport/server-hints.ts");
  const port = await findHttpPort(address, AbortSignal.timeout(PORT_PROBE_MS)).catch(() => undefined);
  if (port === undefined || (await isReachable(port.http, PORT_PROBE_MS))) return undefined;
  return `the server at ${address} answers, but its other port, ${port.http}, cannot be reached from here`;
}

async function isReachable(address: string, timeoutMs: number): Promise<boolean> {
  const { acceptsConnection } = await import("../../adapters/transport/tcp.ts");
  return await acceptsConnection(address, processTimers, timeoutMs);
}

/** A hint for a failed operation, if none of the DataNodes that the cluster believes to be running accepts a connection. */
export async function blockedNodesHint(code: ErrorCode, { nodes }: ClusterMap): Promise<string | undefined> {
  const running = nodes.filter(({ state }) => state !== NodeState.DOWN);
  if (!NODE_FAILURES.includes(code) || running.length === 0) return undefined;
  const accepted = await Promise.all(running.map(({ http }) => isReachable(http, NODE_PROBE_MS)));
  return accepted.includes(true)
    ? undefined
    : `the given address answers, but no DataNode does. They may have just stopped, but ${ADVICE}`;
}
