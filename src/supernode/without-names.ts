/**
 * What the SuperNode says about the cluster can contain names of files and chunks. Callers who may only see some directories get
 * the same answers without these names, and without the paths of the disks.
 */
import { covers } from "../core/access/table.ts";
import { nodeName } from "../core/base/ids.ts";
import { type AlarmKind, formatAlarm } from "../core/cluster/health/alarm.ts";
import type { Grant } from "../core/ports.ts";
import type { NodeStatus, StatusReply, WorkerReport } from "../core/wire/generated/messages.ts";

/** The kinds of alarm whose text describes only the DataNode, and never names a file or chunk. */
const NAMELESS: readonly string[] = [
  "disk-full",
  "scrub-late",
  "file-copy",
  "suspect",
  "down",
  "flapping",
  "low-space",
  "full-soon",
  "repair-waits",
  "replacement-waits",
  "not-admitted",
  "other-level",
  "refused",
  "elsewhere",
] satisfies readonly AlarmKind[];

function seesAll(grant: Grant | undefined): boolean {
  return grant === undefined || covers(grant, "/");
}

/** Removes the names from an answer's description of what it may lack. */
export function withoutNames<Answer extends { readonly incomplete: string }>(answer: Answer, grant: Grant | undefined): Answer {
  if (answer.incomplete === "" || seesAll(grant)) return answer;
  return { ...answer, incomplete: "recent writes may be missing" };
}

function withoutWorkerErrors<Server extends { readonly workers?: readonly WorkerReport[] }>(server: Server): Server {
  return server.workers ? { ...server, workers: server.workers.map((worker) => ({ ...worker, lastError: "" })) } : server;
}

function withoutDataDir(node: NodeStatus): NodeStatus {
  return { ...node, directory: undefined, ...(node.fileSystem && { fileSystem: { ...node.fileSystem, dataDir: "" } }) };
}

export function statusWithoutNames(status: StatusReply, grant: Grant | undefined): StatusReply {
  if (seesAll(grant)) return status;
  const { rebalance, garbage, storage, supernodes } = status;
  const raised = status.raised.map(({ node, alarm }) => ({
    node,
    alarm: NAMELESS.includes(alarm.kind) ? alarm : { kind: alarm.kind, count: alarm.count, words: [] },
  }));
  return {
    ...withoutNames(status, grant),
    nodes: status.nodes.map(withoutWorkerErrors).map(withoutDataDir),
    ...(supernodes && { supernodes: supernodes.map(withoutWorkerErrors) }),
    raised,
    alarms: raised.flatMap(({ node, alarm }) => formatAlarm(alarm).map((words) => `${nodeName(node)}: ${words}`)),
    rebalance: rebalance && { ...rebalance, waitsFor: [] },
    ...(storage && { storage: { ...storage, waitsFor: [] } }),
    garbage: garbage && { ...garbage, waitsFor: "" },
  };
}
