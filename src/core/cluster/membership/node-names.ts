/** Finds the DataNodes that a person means by a name, a disk, a machine or an address. Pure. */
import { QdfsError } from "../../base/errors.ts";
import { type NodeNumber, nodeName, parseNodeName } from "../../base/ids.ts";
import { andList } from "../../base/text.ts";
import { isAddress, parseAddress } from "../../base/units.ts";
import { type ClusterMap, type Node, NodeState } from "../../wire/generated/messages.ts";
import { nodesOn } from "./machines.ts";
import { machineName, placeOf } from "./places.ts";
import { lastAddressOf } from "./replacement.ts";

/** `[MACHINE:]/PATH`. An IPv6 address is in brackets. */
const DISK = /^(?:\[([^\]]+)\]:|([^/:]+):)?(\/(?!\/).*)$/s;
/** A host name or an IP address, but not `dn-2` or `2`. */
const MACHINE = /^(?!(?:dn-)?\d*$)(?:[\w.-]+|[\da-f]*:[\da-f]*:[\da-f:]*)$/i;

/** Finds a DataNode in a map. @throws QdfsError NOT_FOUND: there is none at that place; BAD_USAGE: there are several */
export type NodeSelector = (map: ClusterMap) => NodeNumber;

/** Like parseNodesSelector, for a command that takes one DataNode. */
export function parseNodeSelector(text: string): NodeSelector {
  const select = parseNodesSelector(text);
  return (map) => onlyOne(map, select(map), text);
}

/**
 * Parses every way to name DataNodes:
 * - by name, as `dn-2` or `2`, which need not be in the map;
 * - by disk, as `/mnt/disk2` or `nas:/mnt/disk2`;
 * - by machine, as `nas`;
 * - by address, as `HOST:PORT`, or as `PORT` if no DataNode ever had that number.
 *
 * The selector returns at least one, or throws NOT_FOUND.
 * @throws QdfsError BAD_USAGE
 */
export function parseNodesSelector(text: string): (map: ClusterMap) => readonly NodeNumber[] {
  const numbers = (nodes: readonly Node[]): readonly NodeNumber[] => nodes.map(({ number }) => number);
  const number = parseNodeName(text);
  if (number !== undefined)
    return (map) => {
      const atPort = number < map.nextNode ? [] : map.nodes.filter((node) => lastAddressOf(node).endsWith(`:${text}`));
      return atPort.length === 0 ? [number] : numbers(atPort);
    };
  const address = text.replace(/^(?:https?|grpc):\/\/([^/]*)\/?$/i, "$1");
  const [, inBrackets, machine = inBrackets, path] = DISK.exec(text) ?? [];
  if (path === undefined && !isAddress(address) && !MACHINE.test(text))
    throw new QdfsError(
      "BAD_USAGE",
      `${JSON.stringify(text)} names no DataNode. Write dn-N, /mnt/disk2, MACHINE:/mnt/disk2 or HOST:PORT`,
    );
  return (map) => {
    const found =
      path !== undefined ? nodesIn(map, machine, path) : isAddress(address) ? nodesAt(map, address) : nodesOfMachine(map, text);
    if (found.length > 0) return numbers(found);
    const hint =
      map.nodes.length === 0 ? "no DataNode has joined yet" : "`qdfs status` lists the DataNodes with their machines and disks";
    if (namesMachine(text))
      throw new QdfsError("BAD_USAGE", `${JSON.stringify(text)} is neither a DataNode nor a machine of the cluster`, { hint });
    throw new QdfsError("NOT_FOUND", `the cluster has no DataNode at ${address}`, { hint });
  };
}

export function namesMachine(text: string): boolean {
  return MACHINE.test(text) && !isRelativeDisk(text);
}

export function namesDisk(text: string): boolean {
  return DISK.test(text);
}

/** As in `./d2` or `data/d2`, which only the command line can resolve. A word without a slash is a machine. */
export function isRelativeDisk(text: string): boolean {
  return /^(?:\.\.?$|[^/:]+\/)/.test(text);
}

/** A machine may be called as `qdfs status` calls it, or by its host or its host ID. */
export function nodesOfMachine(map: ClusterMap, machine: string): readonly Node[] {
  const listed = nodesOn(map, machine);
  return map.nodes.filter((node) => listed.includes(node) || machineName(node).toLowerCase() === machine.toLowerCase());
}

/** The DataNodes with this directory. Without any, those below it, because a mount point stands for the directories on it. */
function nodesIn(map: ClusterMap, machine: string | undefined, path: string): readonly Node[] {
  const wanted = `${path}/`.replaceAll(/\/+/g, "/");
  const places = (machine === undefined ? map.nodes : nodesOfMachine(map, machine)).map((node) => placeOf(map, node));
  const known = places.filter(({ directory }) => directory);
  // `qdfs server` prints the subdirectory in which it keeps the DataNode.
  const exact = known.filter(({ directory }) => ["", "dn1/", ".qdfs/dn1/"].some((inner) => wanted === `${directory}/${inner}`));
  const below = known.filter(({ directory }) => wanted !== "/" && directory?.startsWith(wanted));
  return (exact.length > 0 ? exact : below).map(({ node }) => node);
}

/** The DataNodes with this gRPC or HTTP address. Host names other than localhost are not resolved. */
export function nodesAt({ nodes }: ClusterMap, address: string): readonly Node[] {
  if (!isAddress(address)) return [];
  const wanted = canonical(address);
  return nodes.filter((node) => [lastAddressOf(node), node.http].some((one) => isAddress(one) && canonical(one) === wanted));
}

/** @throws QdfsError BAD_USAGE */
export function onlyOne(map: ClusterMap, found: readonly NodeNumber[], text: string): NodeNumber {
  const [first = 0, second] = found;
  if (second === undefined) return first;
  // The message has no paths, because a server may make it for a caller who must not see them.
  const nodes = map.nodes.filter(({ number }) => found.includes(number));
  // People copy the example, so it names the failed disk if there is one.
  const machines = new Set([...nodes.filter(({ state }) => state === NodeState.DOWN), ...nodes].map(machineName));
  const what =
    namesDisk(text) && machines.size > 1
      ? `its machine, too, as in ${[...machines][0]}:${text}`
      : "the name of the one that you mean";
  const place = parseNodeName(text) === undefined ? text : `port ${text}`;
  throw new QdfsError("BAD_USAGE", `${place} belongs to ${andList(found.map(nodeName))}: give ${what}`);
}

function canonical(address: string): string {
  const { host, port } = parseAddress(address.toLowerCase());
  return `${host === "localhost" || host === "::1" ? "127.0.0.1" : host} ${port}`;
}
