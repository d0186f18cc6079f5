/** Plans moves so that they pass over DataNodes without room. What counts as room depends on the partition (trash-first.ts). */
import type { NodeNumber } from "../../core/base/ids.ts";
import { configurationOf, isReplica } from "../../core/cluster/map/map.ts";
import { type Move, movesOf } from "../../core/cluster/map/rebalance-plan.ts";
import { isGone } from "../../core/cluster/map/standing.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import type { LastHeartbeat, MoveBudget } from "./rebalance-budget.ts";

/** The DataNodes to pass over in all moves, and the longer list for the moves that spare the trash. */
export interface Avoided {
  readonly always: readonly NodeNumber[];
  readonly forTrash: readonly NodeNumber[];
}

/** The DataNodes that cannot take the place of a lost one, and those that have stopped taking data that is moved to them. */
export function shortOfSpace(
  map: ClusterMap,
  heartbeat: LastHeartbeat,
  newBudget: () => MoveBudget,
): Readonly<Record<"noRoom" | "stalled", Avoided>> {
  const { autoPurge } = map.policy;
  const numbers = map.nodes.map(({ number }) => number);
  const stalled = numbers.filter((node) => heartbeat(node)?.alarms.some(({ kind }) => kind === "repair-waits"));
  const candidates = map.nodes.some(isGone) ? numbers : [];
  const budget = candidates.length + stalled.length > 0 ? newBudget() : undefined;
  return {
    noRoom: {
      always: candidates.filter((node) => budget?.lacksRoom(node, "move")),
      forTrash: candidates.filter((node) => budget?.lacksRoom(node, autoPurge ? "trash" : "move")),
    },
    stalled: { always: stalled.filter((node) => !autoPurge || budget?.lacksRoom(node, "move")), forTrash: stalled },
  };
}

/**
 * Even a rebuild that may purge prefers DataNodes on which it need not. A new disk does not get the same partitions as the old
 * one, so the other disks would otherwise fill up before they can hand anything on.
 */
export function planMoves(map: ClusterMap, noRoom: Avoided, sparesTrash: (partition: number) => boolean): readonly Move[] {
  const tight = new Set(noRoom.forTrash);
  const isHarmless = ({ partition, to }: Move): boolean =>
    to.nodes.every((node) => !tight.has(node) || isReplica(configurationOf(map, partition), node));
  const harmless = new Set((tight.size === 0 ? [] : movesOf(map, tight)).filter(isHarmless).map(({ partition }) => partition));
  const avoidsTight = (partition: number): boolean => harmless.has(partition) || sparesTrash(partition);
  return planAvoiding(noRoom, avoidsTight, (avoided) => movesOf(map, avoided));
}

/** Runs `plan` with the list of DataNodes that applies to each partition. */
export function planAvoiding<Step extends { readonly partition: number }>(
  { always, forTrash }: Avoided,
  sparesTrash: (partition: number) => boolean,
  plan: (avoided: ReadonlySet<NodeNumber>) => readonly Step[],
): readonly Step[] {
  const steps = plan(new Set(always));
  if (forTrash.length === always.length) return steps;
  const sparing = plan(new Set(forTrash)).filter(({ partition }) => sparesTrash(partition));
  return [...steps.filter(({ partition }) => !sparesTrash(partition)), ...sparing];
}
