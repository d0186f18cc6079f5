/**
 * Decides which map a SuperNode starts with: the one on its disk, one recovered from the DataNodes if that is lost or a
 * backup, that of the cluster which it joins, or a new cluster's.
 */

import { QdfsError } from "../../core/base/errors.ts";
import { andList } from "../../core/base/text.ts";
import { isNewerMap } from "../../core/cluster/map/map.ts";
import { openSnapshot } from "../../core/cluster/map/snapshot.ts";
import {
  hasSeveral,
  isSoleVoter,
  leaderOf,
  memberWith,
  superNodeName,
  superNodesOf,
  withLeader,
  withoutOthers,
} from "../../core/cluster/map/supernodes.ts";
import { baseOf, promisedBy, termOf } from "../../core/cluster/map/votes.ts";
import type { QuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import type { Retention } from "../../core/cluster/retention/retention.ts";
import type { ControlDialer, Runtime } from "../../core/ports.ts";
import type { MapStore } from "../../core/supernode-ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { firstMap } from "../membership/first-map.ts";
import { type EarlyCalls, requireEnded, takeOver } from "../membership/incarnations.ts";
import { moved, removed, superseded } from "../membership/replaced.ts";
import { joinMembers } from "../voting/join.ts";
import type { NewAddresses } from "../voting/new-addresses.ts";
import { mapsAt, refuseIfServed } from "./generation-guard.ts";
import { findInterruptedStarts, withIncarnationAfter } from "./interrupted-start.ts";
import { recoverMap } from "./recovery.ts";
import { consultWitnesses, type WitnessParts } from "./witnesses.ts";

export interface JoinSettings {
  /** HOST:PORT of SuperNodes that are already members of the cluster. */
  readonly addresses: readonly string[];
  /** The SuperNode number in this server's certificate; undefined if it has none. */
  readonly number?: number | undefined;
  readonly isEncrypted?: boolean;
  readonly retention?: Retention | undefined;
}

export interface BeginParts extends Pick<WitnessParts, "witnesses"> {
  readonly runtime: Runtime;
  readonly control: ControlDialer;
  readonly maps: MapStore;
  /** The quorum from the command line, if given. */
  readonly quorum?: QuorumSpec | undefined;
  /** Whether the weights of a new cluster follow the sizes of its disks. */
  readonly weightsBySize?: boolean | undefined;
  /** HOST:PORT of DataNodes from which to recover the lost state. */
  readonly recoverFrom?: readonly string[] | undefined;
  /** See RecoveryParts. */
  readonly lostNodes?: readonly number[] | undefined;
  readonly newAddresses?: NewAddresses | undefined;
  /** All disks of the cluster were restored from a snapshot. */
  readonly restored?: boolean | undefined;
  /** Called before a restore, because the catalogue may list changes that the restored disks lack. The change logs rebuild it. */
  readonly dropCatalogue?: (() => void) | undefined;
  /** For an empty directory: how to become a member of an existing cluster. */
  readonly join?: JoinSettings | undefined;
  /** True if the other SuperNodes are permanently lost (P32). */
  readonly withoutOthers?: boolean | undefined;
  /** The identities of this SuperNode's disk and of this start. */
  readonly diskId: string;
  readonly incarnation: string;
  /** True if the previous process on this data directory has certainly ended. */
  readonly alone: boolean;
  readonly early: EarlyCalls;
  /** HOST:PORT of this SuperNode. */
  readonly address: string;
  /** Called with maps that a recovery finds. They say who takes part in the cluster. */
  readonly onMap?: ((map: ClusterMap) => void) | undefined;
  /** Timeout for a recovery to reach enough DataNodes, and for a join to reach the leader. */
  readonly timeoutMs: number;
}

/**
 * Returns the map to start with. A recovered map is already stored; that of a new cluster is not.
 * @throws QdfsError DATA_DIR_UNUSABLE (a recovery was requested but the stored map is not a backup, it is an older copy, or see
 * checkJoined), SUPERSEDED, BAD_QUORUM, STORAGE_FULL, WRONG_STATE (it has moved), or any error of recoverMap and joinMembers
 */
export async function beginMap(parts: BeginParts): Promise<ClusterMap> {
  const { runtime, control, maps, quorum, recoverFrom = [], join, diskId, address, timeoutMs } = parts;
  const stored = maps.load();
  if (stored === undefined && parts.withoutOthers === true)
    throw new QdfsError("BAD_USAGE", "--without-others needs the data directory of one of the SuperNodes, and this one is empty");
  if (stored !== undefined && !maps.isBackup) {
    if (parts.recoverFrom !== undefined) throw inUse(stored);
    if (join !== undefined) checkJoined(runtime, stored);
    await resume(parts, stored);
  } else if (stored === undefined && join !== undefined) {
    const { addresses, number = 0, isEncrypted: encrypted = false, retention } = join;
    const member = { number, address, diskId, encrypted };
    const { map } = await joinMembers({ runtime, control, addresses, timeoutMs, member, retention });
    await maps.save(map);
    requireSameAddress(map, diskId, address);
  } else if (stored !== undefined || parts.recoverFrom !== undefined) {
    const { onMap } = parts;
    const from = { addresses: recoverFrom, backup: stored, lostNodes: parts.lostNodes };
    const map = await recoverMap({ runtime, control, ...from, id: diskId, address, timeoutMs, onMap });
    await maps.save(map); // before any DataNode hears of it (I1)
  }
  return firstMap(maps, quorum, runtime.random, parts.weightsBySize);
}

/** Stores the first map of this incarnation, if this SuperNode is the only voter. Otherwise it starts as a standby. */
async function resume(parts: BeginParts, stored: ClusterMap): Promise<void> {
  const { runtime, control, maps, diskId, incarnation, early, address } = parts;
  const vote = maps.loadVote();
  const self = memberWith(stored, diskId);
  if (self === undefined && stored.members?.length) throw removed(stored, leaderOf(stored)); // it has issued that map itself
  if (parts.restored === true) {
    await refuseIfServed(runtime, control, stored);
    if (hasSeveral(stored)) await requireEnded(stored, address, runtime, control);
    parts.dropCatalogue?.();
    const opened = openSnapshot(stored, incarnation, address);
    await maps.save(self === undefined ? opened : withoutOthers(opened, { ...self, address })); // before any DataNode hears of it (I1)
    return;
  }
  if (parts.witnesses !== undefined) await consultWitnesses(parts, stored);
  const strikesOff = self !== undefined && parts.withoutOthers === true;
  const inForce = strikesOff ? await newestInForce(parts, stored, self.number) : stored;
  const base = strikesOff ? withoutOthers(baseOf(inForce, vote.accepted), self) : baseOf(stored, vote.accepted);
  if (!isSoleVoter(base, diskId)) {
    requireSameAddress(parts.newAddresses?.applyTo(stored) ?? stored, diskId, address);
    return;
  }
  const round = Math.max(promisedBy(vote, inForce).round, termOf(base).round) + 1;
  const interrupted = strikesOff ? await findInterruptedStarts(parts, inForce) : [];
  const begun = withIncarnationAfter(self === undefined ? base : withLeader(base, self.number, round), interrupted, incarnation);
  const alone = parts.alone && !strikesOff; // the others may only be cut off, and may issue maps
  await maps.save(begun); // before any DataNode hears of it (I1)
  await maps.save(await takeOver({ runtime, control, address, alone, early }, begun));
  const others = strikesOff ? superNodesOf(inForce).filter(({ number }) => number !== self.number) : [];
  if (others.length > 0) {
    const names = andList(others.map(({ number }) => superNodeName(number)));
    runtime.log.warn(`this SuperNode continues without ${names}. Others can join it with empty directories`);
  }
}

/**
 * --join may stay in the command of a member. But a directory whose cluster never had a second SuperNode has joined nothing: it
 * may have been started without the flag by mistake.
 * @throws QdfsError DATA_DIR_UNUSABLE: its cluster has no DataNodes either
 */
function checkJoined(runtime: Runtime, { clusterId, members = [], nodes }: ClusterMap): void {
  if (members.length > 0) return;
  const what = `this data directory has founded a cluster of its own, ${clusterId}`;
  if (nodes.length > 0) {
    runtime.log.warn(`--join changes nothing: ${what}. Only an empty directory can join`);
    return;
  }
  const way = "To keep this one, start without --join. To join another cluster, use an empty directory elsewhere";
  throw new QdfsError("DATA_DIR_UNUSABLE", `${what}, which has no DataNodes. ${way}`, { clusterId });
}

/**
 * The newest map that this member or a DataNode has (P32).
 * @throws QdfsError SUPERSEDED: another member runs, or that map has struck this one off
 */
async function newestInForce(parts: BeginParts, stored: ClusterMap, number: number): Promise<ClusterMap> {
  const { runtime, control, diskId, address, early } = parts;
  let newest = stored;
  let before: ClusterMap;
  do {
    before = newest; // a newer map may name more DataNodes
    for (const [, map] of await mapsAt(runtime, control, before, early.callers)) if (isNewerMap(map, newest)) newest = map;
  } while (newest !== before);
  if (newest.generation > stored.generation) throw superseded(stored, newest.generation);
  if (memberWith(newest, diskId) === undefined) throw removed(stored, number);
  await requireEnded(newest, address, runtime, control);
  return newest;
}

/** @throws QdfsError WRONG_STATE */
function requireSameAddress(map: ClusterMap, diskId: string, address: string): void {
  const self = memberWith(map, diskId);
  if (self !== undefined && self.address !== address) throw moved(self, address);
}

/** The stored map may be newer than anything the DataNodes know, so a recovery must not replace it. */
function inUse(map: ClusterMap): QdfsError {
  return new QdfsError(
    "DATA_DIR_UNUSABLE",
    `the data directory is not empty: it holds the map of cluster ${map.clusterId}. Start it without --recover-from, or recover into an empty directory`,
    { clusterId: map.clusterId },
  );
}
