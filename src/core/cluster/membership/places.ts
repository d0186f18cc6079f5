/** Where a DataNode is, as its owner knows it: a machine and the path of a disk. Every view gets these names from here. Pure. */
import { type NodeNumber, nodeName } from "../../base/ids.ts";
import { type ClusterMap, type Node, NodeState } from "../../wire/generated/messages.ts";
import { isLocalOnly } from "../map/hosts.ts";
import { NO_ADDRESS } from "../map/map.ts";
import { machineOf } from "./machines.ts";
import { isGivenUp, lastAddressOf } from "./replacement.ts";

/** A NodeStatus is one. `directory` is empty if it is unknown, or if the caller may not see it. */
export interface Place {
  readonly node: Node;
  readonly directory?: string | undefined;
}

export type PlacesMap = Pick<ClusterMap, "nodes" | "directories">;

/** A host ID that nobody has chosen: the host name and a hash (src/adapters/runtime/host-id.ts). */
const OWN_HOST_ID = /^(.+)-[\da-f]{12}$/;

/** The name that the owner gave the machine, or else the host of its address, or on loopback its host name. Empty: unknown. */
export function machineName(node: Node): string {
  const { hostId = "" } = node;
  const hostName = OWN_HOST_ID.exec(hostId)?.[1];
  if (hostId !== "" && hostName === undefined) return hostId;
  const host = lastAddressOf(node) === NO_ADDRESS ? "" : machineOf(node);
  return host === "" || isLocalOnly(host) ? (hostName ?? host) : host;
}

/** A missing disk loses its path once another disk runs there, so that nobody pulls that one instead. */
export function placeOf({ nodes, directories = [] }: PlacesMap, node: Node): Place {
  const pathOf = ({ number }: Node): string => directories.find((one) => one.node === number)?.path ?? "";
  const directory = pathOf(node);
  const runsThere = (other: Node): boolean =>
    other.state === NodeState.UP && machineOf(other) === machineOf(node) && pathOf(other) === directory;
  const isStale = node.state === NodeState.DOWN && !isGivenUp(node) && nodes.some(runsThere);
  return { node, directory: isStale ? "" : directory };
}

/** `nas2:/mnt/disk3`, or as much of it as is known. */
export function formatPlace({ node, directory = "" }: Place): string {
  const machine = machineName(node);
  return [machine.includes(":") && directory !== "" ? `[${machine}]` : machine, directory].filter(Boolean).join(":");
}

/** `dn-7 (nas2:/mnt/disk3)` */
export function nodeLabel(place: Place): string {
  const where = formatPlace(place);
  return `${nodeName(place.node.number)}${where === "" ? "" : ` (${where})`}`;
}

/** As nodeLabel. A DataNode that is no member has only its name. */
export function nodeLabelIn(map: PlacesMap, number: NodeNumber): string {
  const node = map.nodes.find((one) => one.number === number);
  return node === undefined ? nodeName(number) : nodeLabel(placeOf(map, node));
}
