/**
 * The health and the capacity of a cluster in MinIO's terms: a drive is a DataNode, and a node is a host in the addresses of the
 * servers. The figures come from the servers' own answers, so they stay true without a quorum or a SuperNode.
 */
import type { Client } from "../../client/client.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { roomBytesOf, type SpaceReport, totalSizeBytesOf } from "../../core/cluster/capacity/total-space.ts";
import { fittingBytesOf } from "../../core/cluster/capacity/usable-space.ts";
import type { ObservedMap } from "../../core/cluster/health/health.ts";
import { hostOf, isLocalOnly } from "../../core/cluster/map/hosts.ts";
import { NO_ADDRESS } from "../../core/cluster/map/map.ts";
import { standingOf } from "../../core/cluster/map/standing.ts";
import { superNodeName, superNodesOf } from "../../core/cluster/map/supernodes.ts";
import { type Node, Standing } from "../../core/wire/generated/messages.ts";
import { canReadAll, canWriteAll } from "./health.ts";

const LOCAL_HOST = "localhost";

/** What the servers have answered to one round of requests. */
export interface ServerAnswers {
  readonly map: ObservedMap;
  readonly answering: ReadonlySet<NodeNumber>;
  /** The metrics of each server, by its name. The text is undefined if the server did not answer. */
  readonly metrics: ReadonlyMap<string, string | undefined>;
}

interface Count {
  readonly online: number;
  readonly offline: number;
  readonly total: number;
}

interface Capacity {
  readonly totalBytes: number;
  readonly freeBytes: number;
}

export interface ClusterFigures {
  /** Every file can be listed and read. */
  readonly isReadable: boolean;
  /** Every file can be listed, read and written. */
  readonly isHealthy: boolean;
  readonly nodes: Count;
  readonly drives: Count;
  /** The drives of the gateway's machine. A gateway that runs on its own stands for all drives. */
  readonly ownDrives: Count;
  /** The capacities count only the drives that are online. */
  readonly raw: Capacity;
  readonly usable: Capacity;
}

export type Probes = Pick<Client, "map" | "untilAnswering" | "serverMetrics">;

export async function askServers(client: Probes): Promise<ServerAnswers> {
  let seen: Omit<ServerAnswers, "metrics"> = { map: client.map, answering: new Set() };
  const [metrics] = await Promise.all([
    client.serverMetrics(),
    client.untilAnswering((map, answering) => {
      seen = { map, answering };
      return drivesOf(map).every(({ number }) => answering.has(number));
    }),
  ]);
  return { ...seen, metrics };
}

/** `machine` is the gateway's host, if the gateway runs together with the servers of that host. */
export function figuresOf(answers: ServerAnswers, machine?: string): ClusterFigures {
  const { map, answering, metrics } = answers;
  const drives = drivesOf(map);
  const isOnline = ({ number }: Node): boolean => answering.has(number);
  const addresses = [...superNodesOf(map).map(({ address }) => address), ...drives.map(({ grpc }) => grpc)];
  const hosts = new Set(addresses.flatMap((address) => (address === NO_ADDRESS ? [] : hostNameOf(address))));
  const ownDrives = drives.filter(({ grpc }) => machine === undefined || [machine, LOCAL_HOST].includes(hostNameOf(grpc)));
  const canList = answeringSuperNodes(answers).length > 0;

  const reports = drives.filter(isOnline).flatMap((node) => spaceReportIn(metrics.get(nodeName(node.number)), node) ?? []);
  const totalBytes = fittingBytesOf(map, reports, totalSizeBytesOf);
  return {
    isReadable: canList && canReadAll(map, answering),
    isHealthy: canList && canWriteAll(map, answering),
    nodes: count([...hosts], runningHosts(answers, machine)),
    drives: count(drives, isOnline),
    ownDrives: count(ownDrives, isOnline),
    raw: { totalBytes: totalSizeBytesOf(reports), freeBytes: roomBytesOf(reports) },
    usable: { totalBytes, freeBytes: Math.min(totalBytes, fittingBytesOf(map, reports, roomBytesOf)) },
  };
}

/** Returns a function that says whether anything answers at a host. The gateway's own machine runs, even without disks. */
export function runningHosts(answers: ServerAnswers, machine: string | undefined): (host: string) => boolean {
  const nodes = drivesOf(answers.map).filter(({ number }) => answers.answering.has(number));
  const addresses = [...answeringSuperNodes(answers), ...nodes.map(({ grpc }) => grpc)];
  const running = new Set([machine, ...addresses.map(hostOf)]);
  return (host) => isLocalOnly(host) || running.has(host);
}

/** Their addresses. */
function answeringSuperNodes({ map, metrics }: ServerAnswers): readonly string[] {
  return superNodesOf(map).flatMap(({ number, address }) => (metrics.get(superNodeName(number)) === undefined ? [] : address));
}

/** A failed DataNode counts until an operator gives it up, even after others have taken over its data. */
export function drivesOf({ nodes }: ObservedMap): readonly Node[] {
  return nodes.filter((node) => standingOf(node) !== Standing.DEAD);
}

function hostNameOf(address: string): string {
  const host = hostOf(address);
  return isLocalOnly(host) ? LOCAL_HOST : host;
}

function count<Item>(items: readonly Item[], isOnline: (item: Item) => boolean): Count {
  const online = items.filter(isOnline).length;
  return { online, offline: items.length - online, total: items.length };
}

/** Reads a DataNode's space from its metrics. A DataNode that names no file system counts as having its own. */
function spaceReportIn(text: string | undefined, node: Node): SpaceReport | undefined {
  if (text === undefined) return undefined;
  const read = (name: string): number => Number(new RegExp(`^qdfs_${name}_bytes (\\S+)$`, "m").exec(text)?.[1] ?? 0);
  const [, device, used] = /^qdfs_file_system_used_bytes\{device="(.*)"\} (\S+)$/m.exec(text) ?? [];
  const fileSystem = device === undefined ? null : { device, usedBytes: Number(used) };
  // A file system that compresses holds more content than it uses space.
  const usedBytes = Math.min(read("stored"), fileSystem?.usedBytes ?? Number.POSITIVE_INFINITY);
  return { node, usedBytes, freeBytes: read("free"), capacityBytes: read("capacity"), fileSystem };
}
