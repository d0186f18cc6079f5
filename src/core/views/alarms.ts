/** The alarms of a status for its owner: with the places of the disks, and only once for a machine that is down. */
import { nodeName, parseNodeName } from "../base/ids.ts";
import { andList } from "../base/text.ts";
import { superNodeName } from "../cluster/map/supernodes.ts";
import { nodeLabelIn, type SilentMachine } from "../cluster/membership/places.ts";
import type { ClusterMap } from "../wire/generated/messages.ts";

/** An alarm about one server begins with its name. */
const ABOUT_SERVER = /^([ds]n-\d+): (.*)$/s;

export function formatAlarms(map: ClusterMap, alarms: readonly string[], silent: readonly SilentMachine[]): readonly string[] {
  const lines = new Map<string, string>();
  for (const alarm of alarms) {
    const [, server = "", words = ""] = ABOUT_SERVER.exec(alarm) ?? [];
    const number = parseNodeName(server);
    const machine = silent.find((one) => serversOf(one).includes(server));
    if (machine === undefined) lines.set(alarm, number === undefined ? alarm : `${nodeLabelIn(map, number)}: ${words}`);
    // The servers of one machine have the same alarms, apart from times and names.
    else {
      const key = `${machine.name} ${words.startsWith("down") ? "down" : words.replaceAll(/[\d.,]+/g, "")}`;
      const subject = words.startsWith("down") ? `${machine.name} (${andList(serversOf(machine))})` : machine.name;
      if (!lines.has(key) || number !== undefined) lines.set(key, `${subject}: ${words}`);
    }
  }
  return [...lines.values()];
}

function serversOf({ nodes, superNodes }: SilentMachine): readonly string[] {
  return [...nodes.map(nodeName), ...superNodes.map(superNodeName)];
}
