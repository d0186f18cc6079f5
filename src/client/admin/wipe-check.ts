/**
 * Establishes that the disks of dead DataNodes may be wiped. A rebuild reads the data that it restores, and what it cannot read
 * raises an alarm. So it is usually enough that the rebuild has ended, and that no damage is left. Otherwise a scrub decides.
 */

import { sumBy } from "../../core/base/arithmetic.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { formatSize } from "../../core/base/units.ts";
import { thinStripes } from "../../core/cluster/capacity/storage.ts";
import { deadOf, isGone } from "../../core/cluster/map/standing.ts";
import { HEARTBEAT_MS, STALLED_CHANGE_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { type ClusterMap, NodeState, type ScrubReport, type StatusReply } from "../../core/wire/generated/messages.ts";
import type { Goal } from "./goals.ts";
import { unfinished, unrepairedDamage } from "./obstacles.ts";
import { poll } from "./replace.ts";

/** A DataNode that has sent no heartbeat for this long counts as down. */
const ALARM_DELAY_MS = 20 * HEARTBEAT_MS;

export interface WipeCheckPorts {
  readonly runtime: Pick<Runtime, "clock" | "timers">;
  readonly scrub: (node: NodeNumber, start: boolean) => Promise<ScrubReport>;
  /** Waits as `untilReached` does. */
  readonly wait: (goal: Goal) => Promise<StatusReply>;
  readonly onProgress: (text: string) => void;
}

export interface Rebuild {
  /** The end of the rebuild. */
  readonly goal: Goal;
  /** The DataNodes that the command gives up, and the map from before it did so. */
  readonly dead: readonly NodeNumber[];
  readonly before: ClusterMap;
}

/** What a scrub must read. It begins with the database, which has the small files and shows which chunks are missing. */
type Depth = "nothing" | "database" | "everything";

/**
 * Resolves with the last status when no data depends on the old disks.
 * @throws QdfsError CORRUPT if they may have the last intact copy of something; CLUSTER_WAITING if that cannot be known now
 */
export async function untilSafeToWipe(ports: WipeCheckPorts, rebuild: Rebuild): Promise<StatusReply> {
  const goal = withoutDamage(rebuild.goal);
  const status = await ports.wait(goal);
  const nodes = status.nodes.flatMap(({ node }) => (node.state === NodeState.DOWN || isGone(node) ? [] : [node.number]));
  const reports = await untilChecked(ports, nodes, depthFor(rebuild, status));
  // A finding may be only a missed write. If it is damage, a heartbeat brings its alarm.
  if (reports.some(({ unrepaired }) => unrepaired > 0)) await sleep(ports.runtime.timers, ALARM_DELAY_MS);
  return await ports.wait(goal);
}

function withoutDamage(goal: Goal): Goal {
  return {
    usesReports: true,
    isReached: (status) => goal.isReached(status) && unrepairedDamage(status) === undefined,
    obstacle: (status) => (goal.isReached(status) ? unrepairedDamage(status) : goal.obstacle?.(status)),
  };
}

function depthFor({ dead, before }: Rebuild, { nodes, policy, storage }: StatusReply): Depth {
  // Nothing was read for shards that have no new holder, or for copies that a lower N has made unnecessary.
  const isNotRebuilt = before.partitions.some(({ sets: [from] }) => {
    const survivors = from?.nodes.filter((node) => !dead.includes(node)).length ?? 0;
    return survivors >= policy.n && survivors !== from?.nodes.length;
  });
  if (isNotRebuilt || (storage && thinStripes(storage) > 0)) return "everything";
  // After a restart, a DataNode remembers only its damaged chunks. One may have restarted unseen if an earlier command began
  // this.
  const isResumed = dead.length === 0 || dead.some((node) => deadOf(before).has(node));
  const hasRestarted = nodes.some(({ node }) =>
    before.nodes.some(({ number, run }) => number === node.number && run?.id !== node.run?.id),
  );
  return isResumed || hasRestarted ? "database" : "nothing";
}

/** Waits until these DataNodes have read as far as `depth`, and have tried to repair everything that they suspect. */
async function untilChecked(ports: WipeCheckPorts, nodes: readonly NodeNumber[], depth: Depth): Promise<readonly ScrubReport[]> {
  const { clock, timers } = ports.runtime;
  const reports = new Map<NodeNumber, ScrubReport>();
  const hasRead = ({ running, chunks }: ScrubReport): boolean =>
    depth === "nothing" || !running || (depth === "database" && chunks > 0);
  let [waiting, mark, changedMs] = [nodes, "", clock.monotonicMs()];
  for (let start = depth !== "nothing"; ; start = false) {
    for (const node of waiting) {
      const report = await poll<ScrubReport>(ports, STALLED_CHANGE_MS, () => ports.scrub(node, start));
      reports.set(node, report);
      if (hasRead(report) && report.untried === 0) waiting = waiting.filter((other) => other !== node);
    }
    const all = [...reports.values()];
    if (waiting.length === 0) return all;
    const readBytes = sumBy(all, ({ bytes }) => bytes);
    const now = [readBytes, sumBy(all, ({ untried }) => untried)].join();
    if (now !== mark) [mark, changedMs] = [now, clock.monotonicMs()];
    else if (clock.monotonicMs() - changedMs >= STALLED_CHANGE_MS)
      throw unfinished(`${waiting.map(nodeName).join(", ")} cannot finish checking the remaining data`);
    if (depth !== "nothing")
      ports.onProgress(
        `the old disk has left the cluster. Before you wipe it, a scrub checks the remaining data: ${formatSize(readBytes)} read`,
      );
    await sleep(timers, HEARTBEAT_MS);
  }
}
