/** Plans moves so that they pass over DataNodes without room. What counts as room depends on the partition (trash-first.ts). */
import type { NodeNumber } from "../../core/base/ids.ts";
import { isGone } from "../../core/cluster/map/standing.ts";
import type { ClusterMap } from "../../core/wire/messages.ts";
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
