/** Tells from the cluster's status what keeps a change from ending, so that a command need not wait for ever (goals.ts). Pure. */

import { sumBy } from "../../core/base/arithmetic.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { nodeName } from "../../core/base/ids.ts";
import { andList } from "../../core/base/text.ts";
import { formatMany } from "../../core/base/units.ts";
import { isGone, standingOf } from "../../core/cluster/map/standing.ts";
import { nodeLabel } from "../../core/cluster/membership/places.ts";
import { NodeState, Standing, type StatusReply } from "../../core/wire/generated/messages.ts";

/** The most damaged copies that an error names. */
const EXAMPLES_MAX = 3;

/** A fingerprint that changes while data is moved, verified or repaired, but not because clients write. */
export function progressMark({ rebalance, storage, nodes }: StatusReply): string {
  const draining = nodes.filter(({ node }) => standingOf(node) === Standing.DRAINING);
  const repaired = sumBy(nodes, ({ rebuiltBytes = 0, badCopiesRepaired }) => rebuiltBytes + badCopiesRepaired);
  const shardsLeft = sumBy(draining, ({ shards = 0 }) => shards);
  return [rebalance?.moved, rebalance?.files, rebalance?.chunks, storage?.moving, repaired, shardsLeft].join();
}

/** Data without an intact copy, for which its partition keeps all replicas (P65). */
export function lostData({ rebalance }: StatusReply): QdfsError | undefined {
  if (!rebalance?.lost) return undefined;
  const hint =
    "`qdfs doctor` names the versions that cannot be read, and how to discard them. The change then ends by itself. Keep all disks until it has";
  const what = `the change cannot end, because data could not be verified: ${rebalance.waitsFor.join("; ")}`;
  return new QdfsError("CORRUPT", what, { hint });
}

/** What keeps copies or shards from reaching their new places. */
export function blockedMove(status: StatusReply): QdfsError | undefined {
  const { rebalance, storage } = status;
  const forShards = new Set([...(storage?.waitsFor ?? []), ...(storage?.collectingWaitsFor ?? []).map(nodeName)]);
  const shards = [
    ...(forShards.size > 0 ? [`shards wait for ${andList([...forShards])}`] : []),
    ...formatUnreadable(status),
    ...formatDown(status),
  ];
  // Partitions that move without a complaint may be taking a long inventory.
  const isMoving = Boolean(rebalance?.moving) && rebalance?.waitsFor.length === 0;
  const waits = isMoving ? [] : [...(rebalance?.waitsFor ?? []), ...shards];
  // A full disk can hold a change up without any complaint, for example if it has no room for the cluster map.
  const reasons = waits.length > 0 ? waits : formatFull(status);
  return lostData(status) ?? (reasons.length === 0 ? undefined : unfinished(reasons.join("; ")));
}

/** The error of a command that has stopped waiting for a change. */
export function unfinished(why: string): QdfsError {
  const hint = "do not wipe any disk yet. The cluster continues by itself, and `qdfs doctor` says what it needs";
  return new QdfsError("CLUSTER_WAITING", `the change has not ended, and makes no progress: ${why}`, { hint });
}

/** Damage that a rebuild has left, so that the disk that was given up may have the last intact copy. */
export function unrepairedDamage(status: StatusReply): QdfsError | undefined {
  const damaged = status.raised.filter(({ alarm }) => alarm.kind === "corrupt" || alarm.kind === "unreadable");
  const examples = damaged.flatMap(({ node, alarm }) => alarm.words.map((words) => `${nodeName(node)}: ${words}`));
  const unreadable = formatUnreadable(status);
  if (damaged.length + unreadable.length === 0) return undefined;
  const down = formatDown(status);
  const why = [...unreadable, ...examples.slice(0, EXAMPLES_MAX), ...down].join("; ");
  const code = down.length > 0 || status.storage?.unanswered ? "CLUSTER_WAITING" : "CORRUPT";
  const hint = "do not wipe the old disk. `qdfs doctor` names the files, and says what to do";
  return new QdfsError(code, `the old disk has left the cluster, but may have the last intact copy of some data: ${why}`, {
    hint,
  });
}

function formatUnreadable({ storage }: StatusReply): readonly string[] {
  return storage?.unreadable ? [`too few shards of ${formatMany(storage.unreadable, "chunk")} are within reach`] : [];
}

/** A DataNode that leaves needs no room. */
export function formatFull({ nodes }: StatusReply): readonly string[] {
  const full = nodes.filter(({ node }) => node.full && node.state === NodeState.UP && standingOf(node) === Standing.MEMBER);
  return full.length === 0 ? [] : [`no room is left on ${andList(full.map(nodeLabel))}`];
}

function formatDown({ nodes }: StatusReply): readonly string[] {
  return nodes.flatMap(({ node }) =>
    node.state === NodeState.DOWN && !isGone(node) ? [`${nodeName(node.number)} is down`] : [],
  );
}
