/**
 * Recognizes a forked history: a directory was put back to an older state, and formed quorums before it met a server that knew
 * better (P26, P34). The evidence is incarnations and commit counts, never timestamps. Pure.
 */

import type { NodeNumber } from "../../base/ids.ts";
import type { ClusterMap, HeardDisk } from "../../wire/generated/messages.ts";
import { validateLineage } from "./lineage.ts";
import { areForked, gapIn } from "./votes.ts";

/** What one DataNode knows of the cluster's history. */
export interface NodeHistory {
  readonly number: NodeNumber;
  readonly map: ClusterMap;
  readonly heard: readonly HeardDisk[];
}

export interface Fork {
  /** The DataNodes whose disks lack changes that they had confirmed. Empty if there is no evidence against any disk. */
  readonly rolledBack: readonly NodeNumber[];
  /** The DataNodes that know of changes from before the fork which the other side lacks. Empty if that is unknown. */
  readonly witnesses: readonly NodeNumber[];
}

/** Whether two records show that one disk has served in two histories. A record that is merely behind contradicts nothing. */
export function contradict(a: HeardDisk, b: HeardDisk): boolean {
  if (a.diskId !== b.diskId || a.node !== b.node) return false;
  const lists = ({ runs = [] }: HeardDisk, run: string): boolean => runs.some(({ id }) => id === run);
  const haveBranched = !lists(a, b.run) && !lists(b, a.run) && (a.runs ?? []).some(({ id }) => lists(b, id));
  return haveBranched || showsLoss(a, b) || showsLoss(b, a);
}

/** Whether `record` shows that the disk had lost commits when it served as `other` describes. */
function showsLoss(record: HeardDisk, { run, runs = [] }: HeardDisk): boolean {
  return record.refusedRuns?.includes(run) === true || validateLineage(record, runs) === "older";
}

/** Undefined if there is only one history. A disk that was refused before it served with another one has caused no fork. */
export function forkAmong(newest: ClusterMap, nodes: readonly NodeHistory[]): Fork | undefined {
  const current = nodes.filter(({ map }) => map.generation === newest.generation);
  const maps = [newest, ...current.map(({ map }) => map)];
  const rivalsOf = ({ map }: NodeHistory): readonly ClusterMap[] => maps.filter((other) => areForked(map, other));
  const records = current.flatMap(({ heard }) => heard);
  const byNode = Map.groupBy(records, ({ node }) => node);
  const against = (record: HeardDisk): readonly HeardDisk[] =>
    byNode.get(record.node)?.filter((other) => contradict(record, other)) ?? [];
  const disputed = records.filter((record) => against(record).length > 0);
  if (disputed.length === 0 && current.every((node) => rivalsOf(node).length === 0)) return undefined;
  const proofs = records.filter(
    (record) => record.refusedRuns?.length || against(record).some((other) => showsLoss(record, other)),
  );
  const rolledBack = [...new Set([...disputed, ...proofs].map(({ node }) => node))];
  const isWitness = (node: NodeHistory): boolean =>
    proofs.length > 0
      ? node.heard.some((record) => proofs.includes(record))
      : rivalsOf(node).some((rival) => gapIn(rival, node.map) === "older");
  const witnesses = current.filter(isWitness).map(({ number }) => number);
  return { rolledBack, witnesses: witnesses.filter((number) => !rolledBack.includes(number)) };
}
