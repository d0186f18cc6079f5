/** Checks that a whole machine can leave, before the first of its servers does. Pure. */

import { QdfsError } from "../../base/errors.ts";
import { type NodeNumber, nodeName } from "../../base/ids.ts";
import { shellCommand } from "../../base/shell.ts";
import { andList } from "../../base/text.ts";
import { formatCopies, formatMany } from "../../base/units.ts";
import { type ClusterMap, LeaveStep, type Node, NodeState, Standing } from "../../wire/generated/messages.ts";
import { formatFewerCopies, requireCodeFits } from "../capacity/storage-plan.ts";
import { salvageAdvice } from "../map/salvage.ts";
import { deadOf, placeable } from "../map/standing.ts";
import { hasSeveral, superNodesOf } from "../map/supernodes.ts";
import { leavePlan, withStanding } from "./leave.ts";
import { accountsOf, machineOf, machinesIn, nodesOn, superNodesOn } from "./machines.ts";

export interface Retirement {
  /** The DataNodes that are still to be drained, or declared dead. */
  readonly nodes: readonly NodeNumber[];
  readonly superNodes: readonly number[];
  /** The number of machines that hold data afterwards. */
  readonly machinesLeft: number;
  /** The map once the retirement has begun. */
  readonly after: ClusterMap;
}

export function unknownMachine(map: ClusterMap, machine: string): QdfsError {
  const names = andList(machinesIn(map));
  return new QdfsError("NOT_FOUND", `the cluster has no machine ${JSON.stringify(machine)}; its machines are ${names}`);
}

/** @throws QdfsError NOT_FOUND, WRONG_STATE; CLUSTER_WAITING: too few DataNodes would be left */
export function planRetirement(map: ClusterMap, machine: string, isDead: boolean): Retirement {
  const [all, superNodes] = [nodesOn(map, machine), superNodesOn(map, machine)];
  if (all.length + superNodes.length + accountsOf(map, machine).length === 0) throw unknownMachine(map, machine);
  if (superNodes.length === superNodesOf(map).length)
    throw refusal(`${machine} has the only SuperNode`, "first extend the list to three machines, which then all run one");
  const nodes = all.filter(({ number }) => !deadOf(map).has(number));
  const staying = placeable(map).filter((node) => machineOf(node) !== machine).length;
  if (nodes.length > 0 && staying > 0 && staying < map.policy.n) {
    const left = `only ${formatMany(staying, "DataNode")} would be left for ${formatCopies(map.policy.n)}`;
    const lowering = formatFewerCopies(
      map,
      nodes.map(({ number }) => number),
      staying,
    );
    const fewer =
      isDead && !hasSeveral(map) && 2 * staying <= map.policy.n
        ? "qdfs recover --accept-loss, which loses the writes that only the lost machine had"
        : `${lowering}${isDead && lowering.startsWith("qdfs quorum") ? " --no-wait" : ""}`;
    const hint = `first add a machine or a disk to the list, or keep fewer copies: ${fewer}`;
    throw new QdfsError("CLUSTER_WAITING", `without ${machine}, ${left}. Nothing was changed`, {
      hint: salvageAdvice(map) ?? hint,
    });
  }
  const drain = (before: ClusterMap, { number }: Node): ClusterMap => withStanding(before, number, Standing.DRAINING);
  // The advice must hold for all disks of the machine, and not only for the first one that cannot be drained.
  const steps = nodes.map((_, index) => nodes.slice(0, index + 1).reduce(drain, map));
  if (!isDead && nodes.every(({ state }) => state !== NodeState.DOWN)) requireCodeFits(map, steps, `without ${machine}`);
  let after = map;
  for (const { number, state } of nodes) {
    const name = nodeName(number);
    if (isDead && state !== NodeState.DOWN)
      throw refusal(`${name} is running on ${machine}`, "leave out --dead, or switch the machine off");
    if (!isDead && state === NodeState.DOWN)
      throw refusal(
        `${name} is down, so it cannot hand over its data`,
        shellCommand`start it. If its disk is lost: qdfs remove --dead ${name}. If the machine is lost: qdfs retire ${machine} --dead`,
      );
    leavePlan(after, number, isDead ? LeaveStep.REMOVE_DEAD : LeaveStep.DRAIN);
    after = withStanding(after, number, isDead ? Standing.DEAD : Standing.DRAINING);
  }
  return {
    nodes: nodes.map(({ number }) => number),
    superNodes: superNodes.map(({ number }) => number),
    machinesLeft: new Set(placeable(after).map(machineOf)).size,
    after,
  };
}

function refusal(why: string, hint: string): QdfsError {
  return new QdfsError("WRONG_STATE", `${why}. Nothing was changed`, { hint });
}
