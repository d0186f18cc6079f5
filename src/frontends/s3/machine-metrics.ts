/** Names machines and disks in the metrics, so that an alert says where to go, and a dead machine is one alert. Pure. */
import { nodeName } from "../../core/base/ids.ts";
import { labelValue, metric } from "../../core/base/metrics/exposition.ts";
import { hostOf } from "../../core/cluster/map/hosts.ts";
import { superNodeName, superNodesOf } from "../../core/cluster/map/supernodes.ts";
import { machineOf } from "../../core/cluster/membership/machines.ts";
import { machineName, nodeLabel, type Place } from "../../core/cluster/membership/places.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { drivesOf, runningHosts, type ServerAnswers } from "./cluster-figures.ts";

/** The labels that say which server a sample is about. A SuperNode's `server` does not, because it reports on the others. */
const SUBJECT = /(?<=[{,])(?:server="(dn-\d+)"|(?:super)?node="([ds]n-\d+)")/g;

/** Adds the label `machine` to the samples about a server, and `place` to those about a DataNode. `places` has the paths. */
export function withPlaces(text: string, map: ClusterMap, places: readonly Place[]): string {
  const labels = new Map<string, string>();
  for (const { number, address } of superNodesOf(map))
    labels.set(superNodeName(number), `,machine=${labelValue(machineAt(map, hostOf(address)))}`);
  for (const node of map.nodes) {
    const { directory } = places.find((place) => place.node.number === node.number) ?? {};
    const place = nodeLabel({ node, directory });
    labels.set(nodeName(node.number), `,machine=${labelValue(machineName(node))},place=${labelValue(place)}`);
  }
  return text.replace(
    SUBJECT,
    (label: string, server?: string, other?: string) => label + (labels.get(server ?? other ?? "") ?? ""),
  );
}

/** `ownHost` is the gateway's host, if the gateway runs together with the servers of that host. */
export function machineMetrics(answers: ServerAnswers, ownHost: string | undefined): string {
  const isRunning = runningHosts(answers, ownHost);
  const up = new Map<string, boolean>();
  for (const node of drivesOf(answers.map)) up.set(machineName(node), up.get(machineName(node)) || isRunning(machineOf(node)));
  up.delete("");
  return metric(
    "qdfs_machine_up",
    "In the metrics of the whole cluster, for each machine with DataNodes: 1 if any of its servers answers the gateway.",
    [...up].map(([name, isUp]) => [`{machine=${labelValue(name)}}`, Number(isUp)]),
  );
}

export function ownMachineMetrics(map: ClusterMap, ownHost: string | undefined): string {
  return metric(
    "qdfs_s3_machine_info",
    "The machine of a cluster that this gateway belongs to, as a label.",
    ownHost === undefined ? [] : [[`{machine=${labelValue(machineAt(map, ownHost))}}`, 1]],
  );
}

/** The name that the DataNodes at this host have for their machine. */
function machineAt({ nodes }: ClusterMap, host: string): string {
  const node = nodes.find((one) => machineOf(one) === host);
  return node === undefined ? host : machineName(node);
}
