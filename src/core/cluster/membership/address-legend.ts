/** Messages call DataNodes by their names. The legend below a message says where these are. Pure. */
import { nodeName } from "../../base/ids.ts";
import type { ClusterMap, Node } from "../../wire/generated/messages.ts";
import { NO_ADDRESS } from "../map/map.ts";
import { machineOf } from "./machines.ts";
import { formatPlace, machineName, nodeLabelIn, placeOf } from "./places.ts";
import { lastAddressOf } from "./replacement.ts";

/** A message gives the addresses of at most this many DataNodes. */
const SHOWN_MAX = 12;

/**
 * A line with the addresses and disks of the DataNodes that a message names, or undefined if there is nothing to add. The message
 * itself is not rewritten, because it may contain file names and commands.
 */
export function addressLegend(message: string, map: ClusterMap): string | undefined {
  const words = new Set(message.match(/[\w/-]+/g));
  const named = map.nodes.filter((node) => words.has(nodeName(node.number)) && lastAddressOf(node) !== NO_ADDRESS);
  const isExplained = (node: Node): boolean =>
    message.includes(`${nodeName(node.number)} at ${lastAddressOf(node)}`) || message.includes(nodeLabelIn(map, node.number));
  return named.every(isExplained) ? undefined : formatAddresses(map, named);
}

function formatAddresses(map: ClusterMap, nodes: readonly Node[]): string {
  const shown = nodes.slice(0, SHOWN_MAX).map((node) => {
    const place = placeOf(map, node);
    const disk = machineName(node) === machineOf(node) ? place.directory : formatPlace(place);
    return `${nodeName(node.number)} is ${lastAddressOf(node)}${place.directory ? ` (${disk})` : ""}`;
  });
  return `${shown.join(", ")}${nodes.length > SHOWN_MAX ? "; `qdfs nodes` lists the others" : ""}`;
}
