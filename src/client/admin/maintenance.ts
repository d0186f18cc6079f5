/** Scrub and repair on an operator's request: control calls to every DataNode concerned. */
import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { nodeOf } from "../../core/cluster/map/map.ts";
import { OPERATION_BUDGET_MS, REPAIR_PATHS_MAX } from "../../core/limits.ts";
import { holdersOf } from "../../core/register/holdings.ts";
import type { Finding, ScrubReport } from "../../core/wire/generated/messages.ts";
import { type ReadPorts, readStrong } from "../files/read.ts";

export interface NodeScrub extends ScrubReport {
  readonly node: string;
}

export interface NodeRepair {
  readonly node: string;
  /** What was wrong, and whether it is repaired. */
  readonly findings: readonly Finding[];
  /** Files that could not be fully repaired now. The node keeps trying. */
  readonly unrepaired: readonly Path[];
  /** Why the node could not run the repair. */
  readonly failure?: string;
}

/** The progress of a node's scrub. `start` begins a new pass first. @throws QdfsError CLUSTER_UNREACHABLE, NOT_ALLOWED */
export async function scrubNode({ holder }: ReadPorts, node: NodeNumber, start: boolean): Promise<NodeScrub> {
  try {
    return { node: nodeName(node), ...(await holder.server(nodeOf(holder.map, node).grpc).scrub({ start })) };
  } catch (error) {
    if (!(error instanceof QdfsError) || error.code !== "CLUSTER_UNREACHABLE") throw error;
    throw nodeUnreachable(nodeName(node), error.message, error.details);
  }
}

/** The error for one DataNode that does not answer. The usual advice for this code is about SuperNodes. */
export function nodeUnreachable(node: string, why: string, details: QdfsError["details"] = {}): QdfsError {
  const hint = `\`qdfs doctor\` says what is wrong with ${node}, and what to do`;
  return new QdfsError("CLUSTER_UNREACHABLE", `${node}: ${why}`, { hint, ...details, node });
}

/** Makes one node compare and repair its copies of these files. Throws ACCESS_DENIED; other failures are in the result. */
export async function repairAt(ports: ReadPorts, node: NodeNumber, paths: readonly Path[]): Promise<NodeRepair> {
  const { holder } = ports;
  const server = holder.server(nodeOf(holder.map, node).grpc);
  const findings: Finding[] = [];
  const unrepaired: Path[] = [];
  try {
    for (let at = 0; at < paths.length; at += REPAIR_PATHS_MAX) {
      let pending: readonly Path[] = paths.slice(at, at + REPAIR_PATHS_MAX);
      let found = new Map<string, Finding>();
      for (let since = 0; pending.length > 0;) {
        const reply = await server.repair({ paths: pending, since });
        found = new Map([...found, ...reply.findings.map((finding) => [keyOf(finding), finding] as const)]);
        unrepaired.push(...reply.unrepaired);
        ({ pending, since } = reply);
      }
      findings.push(...found.values());
    }
  } catch (error) {
    if (!isOperatingFailure(error) || codeOf(error) === "ACCESS_DENIED") throw error;
    return { node: nodeName(node), findings, unrepaired, failure: messageOf(error) };
  }
  return { node: nodeName(node), findings, unrepaired };
}

/**
 * Makes every replica of the file and of its chunks compare and repair its copy. @throws QdfsError NOT_FOUND, QUORUM_UNAVAILABLE
 */
export async function repairFile(ports: ReadPorts, path: Path): Promise<readonly NodeRepair[]> {
  const { holder } = ports;
  const { head } = await readStrong(ports, { path, version: 0, want: "head", budgetMs: OPERATION_BUDGET_MS });
  if (head === undefined || head.current.version === 0) throw new QdfsError("NOT_FOUND", `${path} does not exist`, { path });
  const holders = holdersOf(holder.map, path, head);
  return await Promise.all([...holders].sort((a, b) => a - b).map((node) => repairAt(ports, node, [path])));
}

function keyOf({ what, path, name }: Finding): string {
  return `${what} ${name} ${path}`;
}
