/** Translates between the names of DataNodes, which messages use, and their addresses, which people know. Pure. */
import { QdfsError } from "../../base/errors.ts";
import { type NodeNumber, nodeName, parseNodeName } from "../../base/ids.ts";
import { andList } from "../../base/text.ts";
import { isAddress, parseAddress } from "../../base/units.ts";
import type { ClusterMap, Node } from "../../wire/generated/messages.ts";
import { NO_ADDRESS } from "../map/map.ts";
import { lastAddressOf } from "./replacement.ts";

/** A message gives the addresses of at most this many DataNodes. */
const SHOWN_MAX = 12;

/** Finds a DataNode in a map. @throws QdfsError NOT_FOUND: none has the address; BAD_USAGE: several have it */
export type NodeSelector = (map: ClusterMap) => NodeNumber;

/**
 * Parses `dn-2`, `2`, `HOST:PORT` or `PORT`. A name need not be in the map. A number is a port only if no DataNode ever had it.
 * @throws QdfsError BAD_USAGE
 */
export function parseNodeSelector(text: string): NodeSelector {
  const number = parseNodeName(text);
  if (number !== undefined)
    return (map) => {
      const atPort = number < map.nextNode ? [] : map.nodes.filter((node) => lastAddressOf(node).endsWith(`:${text}`));
      return atPort.length === 0 ? number : onlyOne(map, atPort, `port ${text}`);
    };
  const address = text.replace(/^(?:https?|grpc):\/\/([^/]*)\/?$/i, "$1");
  if (!isAddress(address))
    throw new QdfsError(
      "BAD_USAGE",
      `${JSON.stringify(text)} is neither the name nor the address of a DataNode, such as dn-2 or 127.0.0.1:5001`,
    );
  return (map) => onlyOne(map, nodesAt(map, address), address);
}

/** The DataNodes with this gRPC or HTTP address. Host names other than localhost are not resolved. */
export function nodesAt({ nodes }: ClusterMap, address: string): readonly Node[] {
  if (!isAddress(address)) return [];
  const wanted = canonical(address);
  return nodes.filter((node) => [lastAddressOf(node), node.http].some((one) => isAddress(one) && canonical(one) === wanted));
}

/**
 * A line with the addresses of the DataNodes that a message names, or undefined if there is nothing to add. The message itself
 * is not rewritten, because it may contain file names and commands.
 */
export function addressLegend(message: string, { nodes }: ClusterMap): string | undefined {
  const words = new Set(message.match(/[\w/-]+/g));
  const named = nodes.filter((node) => words.has(nodeName(node.number)) && lastAddressOf(node) !== NO_ADDRESS);
  const isExplained = (node: Node): boolean => message.includes(`${nodeName(node.number)} at ${lastAddressOf(node)}`);
  return named.every(isExplained) ? undefined : formatAddresses(named);
}

function onlyOne(map: ClusterMap, found: readonly Node[], place: string): NodeNumber {
  const [first, second] = found;
  if (first === undefined)
    throw new QdfsError("NOT_FOUND", `the cluster has no DataNode at ${place}`, {
      hint: formatAddresses(map.nodes.filter((node) => lastAddressOf(node) !== NO_ADDRESS)) || "no DataNode has joined yet",
    });
  if (second === undefined) return first.number;
  const names = andList(found.map(({ number }) => nodeName(number)));
  throw new QdfsError("BAD_USAGE", `${place} belongs to ${names}: give the name of the one that you mean`);
}

function formatAddresses(nodes: readonly Node[]): string {
  const shown = nodes.slice(0, SHOWN_MAX).map((node) => `${nodeName(node.number)} is ${lastAddressOf(node)}`);
  return `${shown.join(", ")}${nodes.length > SHOWN_MAX ? "; `qdfs nodes` lists the others" : ""}`;
}

function canonical(address: string): string {
  const { host, port } = parseAddress(address.toLowerCase());
  return `${host === "localhost" || host === "::1" ? "127.0.0.1" : host} ${port}`;
}
