/** Findings about partitions that are moving to other replicas: changes that are stuck, and moves that cannot start. */

import { shellCommand } from "../base/shell.ts";
import { formatDuration, formatMany } from "../base/units.ts";
import { replicasOf } from "../cluster/map/map.ts";
import { deadOf, placeable, standingOf } from "../cluster/map/standing.ts";
import { formerQuorum } from "../cluster/quorum/quorum-in-force.ts";
import { formatQuorum, formatQuorumSpec } from "../cluster/quorum/quorum-spec.ts";
import { Standing } from "../wire/generated/messages.ts";
import { drainCancellation } from "./disk-advice.ts";
import { awayIn } from "./exposure.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import { answering, type Observations } from "./observations.ts";
import { giveUpHints, startHints } from "./servers.ts";

/** A change is stuck if nothing was copied for this long (`qdfs doctor`). Missing chunks were requested many times by then. */
export const STANDSTILL_MS = 120_000;

export function changeFindings(observations: Observations): readonly DoctorFinding[] {
  const { status, map } = observations;
  if (status === undefined) return [];
  const { joint, standstillMs, rebalance } = status;
  const waits = rebalance?.waitsFor ?? [];
  const live = answering(observations);
  const concerned = joint.flatMap(({ partition }) => {
    const configuration = map.partitions[partition];
    return configuration === undefined ? [] : replicasOf(configuration).filter((node) => !live.has(node));
  });
  const away = [...new Set(concerned)].toSorted((a, b) => a - b);
  const former = formerQuorum(map);
  if (former !== undefined && rebalance !== null && waits.length > 0 && (joint.length === 0 || away.length > 0)) {
    const what = `the change of the quorum to ${formatQuorum(map.policy)} waits, so ${formatQuorum(former)} still applies`;
    const fix = [...startHints(observations, awayIn(map, live)), ...undoHints(observations), ...cancelHints(observations)];
    return [finding("quorum-waits", "warning", what, { count: rebalance.moving + rebalance.waiting, examples: waits, fix })];
  }
  const fix = [
    ...startHints(observations, away),
    ...undoHints(observations),
    ...cancelHints(observations),
    ...giveUpHints(observations, away),
  ];
  if (joint.length > 0 && standstillMs >= STANDSTILL_MS) {
    const what = `${formatMany(rebalance?.moving ?? joint.length, "partition")} cannot finish changing replicas: nothing was copied for ${formatDuration(standstillMs)}`;
    const ages = joint.map(({ partition, forMs }) => `partition ${partition}: changing for ${formatDuration(forMs)}`);
    const count = rebalance?.moving ?? joint.length;
    return [
      finding("stuck", "warning", what, { count, examples: [...waits, ...ages], fix: fix.length > 0 ? fix : ["qdfs status"] }),
    ];
  }
  if (joint.length === 0 && rebalance !== null && waits.length > 0) {
    const what = `${formatMany(rebalance.waiting, "partition")} should be on other DataNodes, but cannot be moved now`;
    return [
      finding("not-movable", "warning", what, {
        count: rebalance.waiting,
        examples: waits,
        fix: [...startHints(observations, awayIn(map, live)), ...cancelHints(observations)],
      }),
    ];
  }
  if (rebalance === null) return [];
  const { moving, waiting, moved } = rebalance;
  return [
    finding("moving", "note", `moving ${moving} of ${formatMany(moving + waiting + moved, "partition")}`, {
      count: moving + waiting,
    }),
  ];
}

/** The command that takes back an unfinished change of the quorum. A recovery lowers the quorum, too, but has no way back. */
export function undoHints({ map }: Observations): readonly string[] {
  const former = formerQuorum(map);
  if (former === undefined || deadOf(map).size > 0 || placeable(map).length < former.n) return [];
  return [
    `${shellCommand`qdfs quorum set ${formatQuorumSpec(former)}`}   # takes back the change of the quorum, and loses nothing`,
  ];
}

/** The commands that take back the drains of running DataNodes, for when those cannot finish. */
export function cancelHints(observations: Observations): readonly string[] {
  const live = answering(observations);
  return observations.map.nodes
    .filter((node) => standingOf(node) === Standing.DRAINING && live.has(node.number))
    .map(({ number }) => drainCancellation(number, "only if it may stay: its data moves back"));
}
