/** What `qdfs status` says about the SuperNodes. */

import { andList } from "../../core/base/text.ts";
import { formatDuration } from "../../core/base/units.ts";
import { VERSION } from "../../core/base/version.ts";
import { isMajority, isVoter, leaderOf, mayFail, superNodeName, superNodesOf } from "../../core/cluster/map/supernodes.ts";
import type { ClusterMap, StatusReply, SuperNodeStatus, WorkerReport } from "../../core/wire/generated/messages.ts";
import type { Peers } from "./peers.ts";

/**
 * Adds this SuperNode's view of all SuperNodes to a status reply. `isLeader` is true if it believes that it is the leader.
 * `workers` are its own background workers; it does not know those of the other SuperNodes.
 */
export function withSuperNodes(
  status: StatusReply,
  map: ClusterMap,
  peers: Peers,
  isLeader: boolean,
  workers: readonly WorkerReport[],
): StatusReply {
  const hasMajority = isMajority(map, peers.isUp);
  // A standby hears only from the leader, so the other members may have been up until the leader fell silent.
  const watchedMs = isLeader || peers.isUp(leaderOf(map)) ? Infinity : peers.silentMs(leaderOf(map));
  const supernodes = superNodesOf(map).map(({ number, address, leaving = false }): SuperNodeStatus => {
    const isSelf = number === peers.number;
    const up = peers.isUp(number);
    const { version = "", mapVersion = 0 } = isSelf
      ? { version: VERSION, mapVersion: map.version }
      : (peers.lastReply(number) ?? {});
    const role = { leads: isSelf && isLeader && hasMajority, votes: isVoter(map, number) };
    const silentMs = up ? 0 : Math.round(Math.min(peers.silentMs(number), watchedMs));
    return {
      number,
      address,
      ...role,
      up,
      silentMs,
      version,
      mapVersion,
      leaving,
      ...(isSelf && workers.length > 0 && { workers }),
    };
  });
  const ofMembers = supernodes.flatMap(({ number, up, silentMs }) => {
    const alarms = up
      ? (peers.lastReply(number)?.alarms ?? [])
      : [peers.otherLevel(number) ?? `down, no answer for ${formatDuration(silentMs)}`];
    return alarms.map((alarm) => `${superNodeName(number)}: ${alarm}`);
  });
  const ofLeader = isLeader && hasMajority ? [] : [formatLeaderless(supernodes, hasMajority)];
  const alarms = [...ofLeader, ...ofMembers, ...status.alarms];
  return { ...status, alarms, supernodes, supernodesMayFail: mayFail(map, peers.isUp) };
}

function formatLeaderless(supernodes: readonly SuperNodeStatus[], hasMajority: boolean): string {
  if (hasMajority) return "no SuperNode leads: one is about to take over";
  const away = andList(supernodes.flatMap(({ number, votes, up }) => (votes && !up ? [superNodeName(number)] : [])));
  return `no SuperNode leads: without ${away} there is no majority. Reads, writes and listings do not need one, but the cluster cannot change (\`qdfs help recovery\`)`;
}
