/** Chooses the commands with which a cluster of `qdfs server` gets over the permanent loss of disks and machines. */

import { type NodeNumber, nodeName } from "../base/ids.ts";
import { NO_ADDRESS, nodeOf } from "../cluster/map/map.ts";
import { distinctSets } from "../cluster/map/replica-sets.ts";
import { SALVAGE_RUNBOOK } from "../cluster/map/salvage.ts";
import { deadOf, losesWrites, placeable } from "../cluster/map/standing.ts";
import { hasSeveral } from "../cluster/map/supernodes.ts";
import { accountLabel, labelIn, machineOf, machinesIn, nodesOn, truncatedLabel } from "../cluster/membership/machines.ts";
import { largestWriteQuorum } from "../cluster/quorum/quorum-in-force.ts";
import {
  lostDiskChoice,
  lostMachineChoice,
  RECOVERY_WITH_LOSS,
  RECOVERY_WITHOUT_SPARE,
  replacement,
  replacementWithLoss,
  retirement,
} from "./disk-advice.ts";
import { awayIn, outcomeOf } from "./exposure.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import { isListed } from "./launch.ts";
import { answering, ledStatus, type Observations } from "./observations.ts";

/** A new machine has its accounts before its servers have joined. */
const JOINING_MS = 3_600_000;
export const SALVAGE = `qdfs get -r --consistency eventual / DIR   # only if none of these disks comes back: see ${SALVAGE_RUNBOOK}`;

/**
 * The commands that give up these DataNodes. All failed ones must be replaced together if data may be lost, or if the SuperNodes
 * have lost their majority with them.
 */
export function replaceHints(observations: Observations, lost: readonly NodeNumber[], lacksMajority: boolean): readonly string[] {
  const { map } = observations;
  const live = answering(observations);
  const silent = new Set(map.nodes.flatMap(({ number }) => (live.has(number) ? [] : [number])));
  const nameOf = (number: NodeNumber): string => {
    const node = nodeOf(map, number);
    const isMachine = node.grpc !== NO_ADDRESS && nodesOn(map, machineOf(node)).every((other) => silent.has(other.number));
    return isMachine ? machineOf(node) : nodeName(number);
  };
  const outcome = outcomeOf(map, live);
  // `qdfs replace` refuses to give up the last replica of a partition.
  if (outcome.lost.length > 0) return [SALVAGE];
  const names = [...new Set([...silent].filter((number) => !deadOf(map).has(number)).map(nameOf))];
  if (!survivorsSufficeByMap(observations)) {
    const canRecover = (!hasSeveral(map) || machinesIn(map).length === 1) && outcome.unreadable.length > 0;
    return [replacementWithLoss(names), ...(canRecover ? [RECOVERY_WITH_LOSS] : [])];
  }
  if (lacksMajority && names.length > 1)
    return [
      replacement(names, "only if all these disks are lost, after you have mounted empty ones"),
      ...withoutSpareHints(observations),
    ];
  const staying = placeable(map).filter(({ number }) => live.has(number));
  const canShrink = ledStatus(observations) !== undefined && staying.length >= map.policy.n;
  const hints = lost.flatMap((number) => {
    const [name, { grpc, vacated }] = [nameOf(number), nodeOf(map, number)];
    if (vacated && grpc === NO_ADDRESS) return [replacement(name, "finishes its replacement")];
    const { replace, shrink } = name === nodeName(number) ? lostDiskChoice(map, number) : lostMachineChoice(name);
    return canShrink && shrink !== undefined ? [replace, shrink] : [replace];
  });
  return [...new Set(hints), ...withoutSpareHints(observations)];
}

/** Whether the DataNodes that answer have every acknowledged write, and enough shards of every chunk. */
export function survivorsHaveEverything(observations: Observations): boolean {
  return survivorsSufficeByMap(observations) && !hasUnreachableChunks(observations);
}

/** The map does not show damaged copies, shards that have yet to move, or the stripes of a former code. */
function hasUnreachableChunks({ status, files }: Observations): boolean {
  const { unreadable = 0, unanswered = 0 } = status?.storage ?? {};
  const { thin = [], fewShards = [] } = files ?? {};
  // All replicas of a lost version have answered, so no silent disk can have it.
  const lacksCopies = thin.some(({ copies, lostVersion }) => copies === 0 && lostVersion === undefined);
  return unreadable > unanswered || fewShards.length > 0 || lacksCopies;
}

function survivorsSufficeByMap(observations: Observations): boolean {
  const { map } = observations;
  const live = answering(observations);
  const silent = new Set(awayIn(map, live));
  return !distinctSets(map).some((set) => losesWrites(set, silent)) && outcomeOf(map, live).fewShards.length === 0;
}

/** The way on without a new disk, if the survivors are enough for a read, but too few for a write, as one disk of two is. */
export function withoutSpareHints(observations: Observations): readonly string[] {
  const { map } = observations;
  const canRecover = !hasSeveral(map) || (isListed(map) && machinesIn(map).length === 1);
  const areTooFew = answering(observations).size < largestWriteQuorum(map);
  // If no SuperNode is left, a recovery only rebuilds one. The finding about the SuperNodes names that step.
  const hasSuperNode = observations.superNodes.some(({ answer }) => typeof answer !== "string");
  if (!canRecover || !areTooFew || !hasSuperNode || !survivorsSufficeByMap(observations)) return [];
  return [hasUnreachableChunks(observations) ? RECOVERY_WITH_LOSS : RECOVERY_WITHOUT_SPARE];
}

/** Reports the accounts of machines whose servers were removed one by one. */
export function machineFindings({ map, accounts = [], wallMs }: Observations): readonly DoctorFinding[] {
  if (!isListed(map)) return [];
  const present = new Set(machinesIn(map).flatMap((machine) => [accountLabel(machine), truncatedLabel(machine)]));
  const settled = accounts.filter(({ madeAtMs }) => wallMs - madeAtMs > JOINING_MS);
  return [...Map.groupBy(settled, labelIn)].flatMap(([label, own]) => {
    if (label === undefined || present.has(label)) return [];
    return finding("machine-left", "note", `${label} has no servers in the cluster, but its accounts are still valid`, {
      examples: own.map(({ name }) => name),
      fix: [retirement(label)],
    });
  });
}
