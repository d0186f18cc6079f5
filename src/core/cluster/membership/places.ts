/** Where a DataNode is, as its owner knows it: a machine and the path of a disk. Every view gets these names from here. Pure. */
import { type NodeNumber, nodeName, parseNodeName } from "../../base/ids.ts";
import { andList } from "../../base/text.ts";
import { type ClusterMap, type Node, NodeState } from "../../wire/generated/messages.ts";
import { isLocalOnly } from "../map/hosts.ts";
import { NO_ADDRESS } from "../map/map.ts";
import { deadOf } from "../map/standing.ts";
import { machineOf, superNodesOn } from "./machines.ts";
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

/** For a sentence, which names a place only if its path is known: the machine alone says little beside a number. */
export function nodeInSentence(map: PlacesMap, number: NodeNumber): string {
  const node = map.nodes.find((one) => one.number === number);
  return node && placeOf(map, node).directory ? nodeLabelIn(map, number) : nodeName(number);
}

/** Adds the place to a line that begins with the name of a DataNode, as in "dn-2 is down" or "dn-2: no bad copies". */
export function withPlace(map: PlacesMap, line: string): string {
  return line.replace(/^dn-\d+(?=:|$| [^(])/, (name) => nodeInSentence(map, parseNodeName(name) ?? 0));
}

export interface SilentMachine {
  readonly name: string;
  readonly nodes: readonly NodeNumber[];
  readonly superNodes: readonly number[];
}

/**
 * The machines with several servers, of which none answers. A cluster's only machine is never one of them, because somebody there
 * has answered.
 */
export function silentMachines(
  map: ClusterMap,
  isNodeSilent: (number: NodeNumber) => boolean,
  isSuperNodeSilent: (number: number) => boolean,
): readonly SilentMachine[] {
  const dead = deadOf(map);
  const machines = Map.groupBy(
    map.nodes.filter(({ number }) => !dead.has(number)),
    machineName,
  );
  return [...(machines.size > 1 ? machines : [])].flatMap(([name, own]) => {
    const nodes = own.map(({ number }) => number);
    // Machines that were named with --host-id may share a host, and then nobody knows which of them has its SuperNodes.
    const hosts = [...new Set(own.map(machineOf))].filter((host) =>
      map.nodes.every((node) => machineOf(node) !== host || machineName(node) === name),
    );
    const superNodes = hosts.flatMap((host) => superNodesOn(map, host)).map(({ number }) => number);
    const isSilent = nodes.every(isNodeSilent) && superNodes.every(isSuperNodeSilent);
    return name !== "" && isSilent && nodes.length + superNodes.length > 1 ? [{ name, nodes, superNodes }] : [];
  });
}

/** A sentence gives the places of at most this many DataNodes. */
const PLACES_MAX = 3;

/** The subject and the verb of a sentence about these DataNodes, with `verbs` for one and for several. */
export function formatNodes(
  map: PlacesMap,
  numbers: readonly NodeNumber[],
  verbs: readonly [string, string],
  machines: readonly SilentMachine[] = [],
): string {
  const others = numbers.filter((number) => !machines.some(({ nodes }) => nodes.includes(number))).sort((a, b) => a - b);
  const subjects = [
    ...machines.map(({ name }) => `the machine ${name}`),
    ...others.map((number) => (others.length > PLACES_MAX ? nodeName(number) : nodeInSentence(map, number))),
  ];
  return `${andList(subjects)} ${verbs[subjects.length === 1 ? 0 : 1]}`;
}
