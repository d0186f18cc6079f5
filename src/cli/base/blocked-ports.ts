/** Recognises that only the given port of a cluster can be reached, as through an SSH tunnel or one published port. */
import type { HttpPort } from "../../adapters/transport/server-hints.ts";
import { addressesIn, tokenIn } from "../../core/access/token.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import { type ErrorCode, QdfsError } from "../../core/base/errors.ts";
import { type ClusterMap, NodeState } from "../../core/wire/generated/messages.ts";
import { processTimers } from "../../host/supervisor/time-limit.ts";

/** The command has already failed, and its error should not come much later. */
const PORT_PROBE_MS = 1_000;
/** This is below the grace period of --timeout, after which a definite failure would be reported as an unknown outcome. */
const NODE_PROBE_MS = 300;

const NODE_FAILURES: readonly ErrorCode[] = ["QUORUM_UNAVAILABLE", "NODE_UNREACHABLE", "NODE_SILENT", "WRONG_CLUSTER"];

const ADVICE =
  "if a tunnel or a firewall lets only one port through, add --grpc to put, get, cat, ls, rm, versions or bench. " +
  "Other commands need both ports of every server";

/** A better error than `error`, if a given address answers but the HTTP port that it names does not lead to it. */
export async function blockedPortError(error: unknown, given: readonly string[]): Promise<QdfsError | undefined> {
  if (!(error instanceof QdfsError)) return undefined;
  if (error.code === "WRONG_CLUSTER") return new QdfsError(error.code, error.message, { ...error.details, hint: ADVICE });
  // A token is also refused if the HTTP port belongs to another secure cluster.
  const refusedAt = error.code === "ACCESS_DENIED" && tokenIn(given) ? detailsOf(error).address : undefined;
  const suspects = addressesIn(given).filter((address) => error.code === "CLUSTER_UNREACHABLE" || address === refusedAt);
  const message = (await Promise.all(suspects.map((address) => describeBlockedPort(address, address === refusedAt)))).find(
    Boolean,
  );
  return message === undefined ? undefined : new QdfsError(error.code, message, { ...error.details, hint: ADVICE });
}

async function describeBlockedPort(address: string, hasRefused: boolean): Promise<string | undefined> {
  const port = await probePort(address, PORT_PROBE_MS);
  if (port === undefined || (hasRefused && port.server === undefined)) return undefined;
  if (port.isGrpcProxy) return `${address} answers like a proxy that lets only gRPC through`;
  if (!(await isReachable(port.http, PORT_PROBE_MS)))
    return `the server at ${address} answers, but its other port, ${port.http}, cannot be reached from here`;
  const { describeWrongRedirect } = await import("../../adapters/transport/cluster-header.ts");
  return (await hasOtherKeys(port)) ? describeWrongRedirect(address, port.http) : undefined;
}

async function probePort(address: string, timeoutMs: number): Promise<HttpPort | undefined> {
  const { findHttpPort } = await import("../../adapters/transport/server-hints.ts");
  return await findHttpPort(address, AbortSignal.timeout(timeoutMs)).catch(() => undefined);
}

/** Whether only one of the two ports has TLS, or they have different CAs. */
async function hasOtherKeys({ http, server, cas = [] }: HttpPort): Promise<boolean> {
  const target = await probePort(http, PORT_PROBE_MS);
  if (target === undefined) return false;
  if ((target.server === undefined) !== (server === undefined)) return true;
  if (cas.length === 0) return false;
  const { introductionOf } = await import("../../adapters/transport/server-hints.ts");
  const ca = (await introductionOf(http, AbortSignal.timeout(PORT_PROBE_MS)).catch(() => undefined))?.ca;
  return typeof ca === "string" && !cas.includes(ca);
}

async function isReachable(address: string, timeoutMs: number): Promise<boolean> {
  const { acceptsConnection } = await import("../../adapters/transport/tcp.ts");
  return await acceptsConnection(address, processTimers, timeoutMs);
}

/** A hint for a failed operation, if the addresses of the running DataNodes lead to another cluster, or all to nothing. */
export async function blockedNodesHint(code: ErrorCode, { clusterId, nodes }: ClusterMap): Promise<string | undefined> {
  const running = nodes.filter(({ state }) => state !== NodeState.DOWN);
  if (!NODE_FAILURES.includes(code) || running.length === 0) return undefined;
  const [accepted, ports] = await Promise.all([
    Promise.all(running.map(({ http }) => isReachable(http, NODE_PROBE_MS))),
    Promise.all(running.map(({ grpc }) => probePort(grpc, NODE_PROBE_MS))),
  ]);
  const { NO_CLUSTER } = await import("../../adapters/transport/cluster-header.ts");
  if (ports.some((port) => ![undefined, NO_CLUSTER, clusterId].includes(port?.clusterId)))
    return `from here, the address of a DataNode leads to another cluster; ${ADVICE}`;
  return accepted.includes(true)
    ? undefined
    : `the given address answers, but no DataNode does. They may have just stopped, but ${ADVICE}`;
}
