/** The next command for a user whose cluster is not running, or still has too few DataNodes. */
import { detailsOf } from "../../core/base/error-details.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { formatAddress, formatMany, isAddress, isLoopback, parseAddress, SUPERNODE_PORT } from "../../core/base/units.ts";
import { hostOf } from "../../core/cluster/map/hosts.ts";
import { type ClusterMap, NodeState } from "../../core/wire/generated/messages.ts";

/** The port of the first DataNode in the manual's examples. */
const FIRST_NODE_PORT = 5001;
/** The ports that users know best, and therefore give to --supernode. */
const OTHER_PORTS: Readonly<Record<number, string>> = { 9000: "S3", 9001: "the console" };

/** How to start the cluster at these addresses, if `error` says that none of its servers answers. */
export function howToStart(error: unknown, addresses: readonly string[]): string | undefined {
  const { isKnown, otherLevel } = detailsOf(error, "CLUSTER_UNREACHABLE");
  if (isKnown === undefined || otherLevel !== undefined) return undefined;
  const [only = "", other] = addresses;
  const typed = !isKnown && other === undefined && isAddress(only) ? parseAddress(only) : undefined;
  if (typed !== undefined && typed.port in OTHER_PORTS) {
    const meant = shellCommand`--supernode ${formatAddress(typed.host, SUPERNODE_PORT)}`;
    return `${typed.port} is usually the port of ${OTHER_PORTS[typed.port]}, but commands need that of the SuperNode: try ${meant}`;
  }
  const port = localPort(addresses);
  if (port === undefined) return "start the cluster's servers, or check the address and the firewall";
  const flag = port === SUPERNODE_PORT ? [] : ["--port", String(port)];
  const start = `\`${shellCommand`qdfs up ${flag}`}\` in another terminal starts`;
  return isKnown
    ? `a cluster ran here before: start it with the same command, in the same directory. Otherwise, ${start} one`
    : `${start} a cluster on this machine`;
}

/** How to complete a new cluster, if it is still waiting for DataNodes. */
export function howToComplete({ partitions, nodes, policy, supernodes, security }: ClusterMap): string | undefined {
  if (partitions.length > 0) return undefined;
  const port = security ? undefined : localPort(supernodes);
  if (port === undefined) return "start the remaining machines or DataNodes; `qdfs nodes` lists those that have joined";
  const flag = port === SUPERNODE_PORT ? [] : ["--supernode", ...supernodes];
  let free = FIRST_NODE_PORT;
  while (free === port || nodes.some(({ grpc }) => grpc.endsWith(`:${free}`))) free += 1;
  const start = `start each DataNode on a port of its own, as in \`${shellCommand`qdfs datanode --port ${free} ${flag}`}\``;
  const live = nodes.filter(({ state }) => state !== NodeState.DOWN).length;
  // With --expect, a cluster waits although it has enough DataNodes for its quorum.
  if (policy.n === 1 || live >= policy.n) return start;
  const lower = shellCommand`qdfs quorum set n=1 ${flag}`;
  return `${start}.\n  Each file is stored on ${formatMany(policy.n, "DataNode")}. For a trial with one, run \`${lower}\`, or start a new SuperNode with --quorum n=1`;
}

/** The port, if there is one address, without a token, and it is on this machine. */
function localPort([address = "", other]: readonly string[]): number | undefined {
  return other === undefined && isAddress(address) && isLoopback(hostOf(address)) ? parseAddress(address).port : undefined;
}
