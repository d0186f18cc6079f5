/** Checks that the directories of a machine fit together, and fit its name and secret. Pure. */
import { machineKeyOf } from "../../../core/access/cluster-secret.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { nodeName } from "../../../core/base/ids.ts";
import { andList } from "../../../core/base/text.ts";
import { isLoopback } from "../../../core/base/units.ts";
import { hostOf } from "../../../core/cluster/map/hosts.ts";
import { NO_ADDRESS } from "../../../core/cluster/map/map.ts";
import { standingOf } from "../../../core/cluster/map/standing.ts";
import { hasSeveral } from "../../../core/cluster/map/supernodes.ts";
import { type ClusterMap, Standing } from "../../../core/wire/generated/messages.ts";
import { clusterIdsOf, type Directory, hasData, isMember } from "./directories.ts";
import { LOCAL_MACHINE } from "./machine-list.ts";
import type { MachineRecord } from "./machine-record.ts";
import { type OwnState, twoClusters } from "./start-plan.ts";

export interface Holdings extends Pick<OwnState, "clusterId" | "holds"> {
  readonly record: MachineRecord | undefined;
}

export interface OwnFacts {
  readonly name: string;
  readonly secret: string | undefined;
  readonly directories: readonly Directory[];
  /** Reads the map of this machine's SuperNode, if it has one. */
  readonly storedMap: () => ClusterMap | undefined;
}

/** @throws QdfsError WRONG_CLUSTER, ACCESS_DENIED, BAD_USAGE, DATA_DIR_UNUSABLE */
export function holdingsOf({ name, secret, directories, storedMap }: OwnFacts): Holdings {
  const owners = directories.flatMap((directory) => clusterIdsOf(directory).map((id) => ({ id, path: directory.path })));
  const clusterId = owners[0]?.id ?? "";
  if (owners.some(({ id }) => id !== clusterId))
    throw twoClusters(
      `the directories belong to different clusters: ${andList(owners.map(({ id, path }) => `${path} to ${id}`))}`,
    );
  const record = newestRecord(directories);
  for (const { path, record: own } of directories)
    if (own !== undefined && own.name !== name && own.name !== LOCAL_MACHINE && record?.renames?.[own.name] !== name)
      throw otherMachine(path, own.name, name);
  // A cluster of plain directories is founded again when it gets a network address, or a secret in place of its generated one.
  const isOtherSecret = record !== undefined && secret !== undefined && record.machineKey !== machineKeyOf(secret);
  if (record?.name === name && !(isOtherSecret && record.secret !== undefined)) {
    if (isOtherSecret) throw otherSecret(directories, clusterId);
    return { clusterId, holds: "member", record };
  }
  const map = storedMap();
  if (map === undefined && record !== undefined)
    throw new QdfsError(
      "DATA_DIR_UNUSABLE",
      `no listed directory has the SuperNode of cluster ${clusterId}. Is a disk not mounted?`,
    );
  const hasDataNode = directories.some(({ dataNodes }) => dataNodes.some(isMember));
  if (map === undefined || !isStandalone(map, record))
    return { clusterId, holds: clusterId === "" ? "empty" : "unrecorded", record };
  // A founding that was interrupted before it wrote the record has admitted nobody, so it begins again.
  if (map.nodes.length === 0 && !hasDataNode && record === undefined) return { clusterId: "", holds: "empty", record };
  requireWhole(map, directories);
  return { clusterId, holds: "standalone", record };
}

/** A record on an empty directory may be on the mount point of a disk, so those beside data come first. */
export function newestRecord(directories: readonly Directory[]): MachineRecord | undefined {
  const rank = (directory: Directory): number => Number(hasData(directory));
  const recorded = directories.filter(({ record }) => record !== undefined);
  return recorded.sort((a, b) => rank(b) - rank(a) || (b.record?.revision ?? 0) - (a.record?.revision ?? 0))[0]?.record;
}

/** A store with one directory has no record, and may have served other machines at the one host of all its servers. */
function isStandalone({ supernodes, nodes }: ClusterMap, record: MachineRecord | undefined): boolean {
  const hosts = [...supernodes, ...nodes.map(({ grpc }) => grpc)].filter((address) => address !== NO_ADDRESS).map(hostOf);
  return new Set(hosts.filter((host) => !isLoopback(host))).size <= (record === undefined ? 1 : 0);
}

/** A cluster can get new addresses and keys only if all its servers are in the listed directories. */
function requireWhole(map: ClusterMap, directories: readonly Directory[]): void {
  const refuse = (why: string, hint: string) => new QdfsError("BAD_USAGE", `${why}. Nothing was changed`, { hint });
  // The founding removes the further SuperNodes that the machine has started itself.
  if (hasSeveral(map) && newestRecord(directories)?.superNodes === undefined)
    throw refuse(
      "this cluster has several SuperNodes on one machine, which cannot move to other addresses",
      "start it as before, and remove all but the first, as in: qdfs remove sn-2",
    );
  if (map.security?.former)
    throw refuse("this cluster is replacing its keys", "start it as before, and run: qdfs security secure");
  const present = new Set(directories.flatMap(({ dataNodes }) => dataNodes.map(({ identity }) => identity?.diskId)));
  const missing = map.nodes.filter((node) => standingOf(node) !== Standing.DEAD && !present.has(node.diskId));
  if (missing.length > 0)
    throw refuse(
      `no listed directory has the data of ${andList(missing.map(({ number }) => nodeName(number)))}`,
      "mount and list all directories of this cluster, or start it as before and remove what is gone",
    );
}

function otherMachine(path: string, recorded: string, name: string): QdfsError {
  const now = name === LOCAL_MACHINE ? "the command has no list of machines" : `this machine is ${name} in the list`;
  const hint = `start it with the list of URLs that has http://${recorded}${path}`;
  return new QdfsError("BAD_USAGE", `${path} belongs to the machine ${recorded}, but ${now}. Nothing was changed`, { hint });
}

function otherSecret(directories: readonly Directory[], clusterId: string): QdfsError {
  const path = directories.find(({ record }) => record !== undefined)?.path;
  const hint =
    "give it the secret of that cluster, or none. To join another cluster, use other, empty directories, and keep these, which hold its files";
  const why = `${path} belongs to cluster ${clusterId}, which has another cluster secret. Nothing was changed`;
  return new QdfsError("ACCESS_DENIED", why, { hint });
}
