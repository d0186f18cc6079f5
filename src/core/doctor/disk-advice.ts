/**
 * Words the commands that add, empty, replace or remove a disk, for each way of running a store. Messages that cannot know the
 * way refer to `qdfs doctor` or ADDING_GUIDE instead. test/e2e/disks/advice.test.ts lists the commands and their tests.
 */

import { type NodeNumber, nodeName } from "../base/ids.ts";
import { shellCommand, shellQuote } from "../base/shell.ts";
import { oneLine } from "../base/text.ts";
import { isLoopback, parseAddress } from "../base/units.ts";
import { isOpen } from "../cluster/accounts.ts";
import type { ObservedMap } from "../cluster/health/health.ts";
import { nodeOf } from "../cluster/map/map.ts";
import { hostOf } from "../cluster/map/placement.ts";
import { distinctSets } from "../cluster/map/replica-sets.ts";
import { hasOnlyCopies, losesWrites, placeable, standingOf } from "../cluster/map/standing.ts";
import { canDrain } from "../cluster/membership/replacement.ts";
import { REPLICAS_DEFAULT } from "../cluster/quorum/quorum-spec.ts";
import { type Node, NodeState, Standing } from "../wire/generated/messages.ts";
import { directoryOf, helmUpgrade, isListed, wayOf } from "./launch.ts";
import { otherPortOf } from "./other-port.ts";

export const ONE_COPY_RISK = "the loss of any one disk then loses the store";
const SAME_FLAGS = "restart like this, with your other flags";

/** A command, and what its reader must know. */
type Step = readonly [command: string, ...remarks: (string | false | undefined)[]];

function line([command, ...remarks]: Step): string {
  const remark = remarks.filter(Boolean).join("; ");
  return remark === "" ? command : `${command}   # ${oneLine(remark)}`;
}

/** Adds `count` DataNodes. Without `quorum`, the second and third disk of `qdfs server` become copies. */
function growth(map: ObservedMap, count: number, quorum?: string): Step {
  switch (wayOf(map)) {
    case "directory":
    case "list":
      return longerList(map, count, quorum);
    case "up":
      return moreChildren(map, count);
    case "chart":
      return [helmUpgrade(map, `datanode.replicas=${replicasFor(map.nodes) + count}`)];
    case "separate": {
      const repeat = count > 1 && `add ${count} DataNodes in this way`;
      if (!isOpen(map)) return ["qdfs token create --node", "prints the command for another DataNode", repeat];
      return [shellCommand`qdfs datanode --port 0 --data DIR --supernode ${map.supernodes.join(",")}`, repeat];
    }
  }
}

/**
 * The lowest `datanode.replicas` of the chart that runs these DataNodes. A pod that has lost its volume is in the map twice, but
 * only one of the two has its address.
 */
function replicasFor(nodes: readonly Node[]): number {
  return Math.max(0, ...nodes.map(({ grpc }) => Number(/-datanode-(\d+)\./.exec(grpc)?.[1] ?? -1) + 1));
}

/** The command that brings back the pod of a DataNode, if a lowered `datanode.replicas` can explain why it does not answer. */
export function removedPodHints(map: ObservedMap, number: NodeNumber, live: ReadonlySet<NodeNumber>): readonly string[] {
  const running = Math.max(1, replicasFor(map.nodes.filter((node) => live.has(node.number))));
  if (wayOf(map) !== "chart" || replicasFor([nodeOf(map, number)]) <= running) return [];
  return [line([...growth(map, 0), "if an upgrade has lowered this value", "with Argo CD or Flux, set it in your repository"])];
}

function longerList(map: ObservedMap, count: number, quorum: string | undefined): Step {
  const added = count === 1 ? ["NEW_DIR"] : Array.from({ length: count }, (_, index) => `NEW_DIR${index + 1}`);
  const isList = wayOf(map) === "list";
  const inTurn = machineCount(map) > 1 && "one machine after the other";
  const dropQuorum = isList && quorum === undefined && map.policy.n < REPLICAS_DEFAULT && "drop any quorum setting";
  if (map.launch?.unit) {
    const setting = quorum === undefined ? "" : `, and set quorum = "${quorum}",`;
    const edit = `first add ${added.join(" ")} to "volumes"${setting} in /etc/qdfs/server.toml`;
    return [shellCommand`systemctl restart ${map.launch.unit}`, edit, dropQuorum, inTurn];
  }
  const words = [isList ? "LIST" : directoryOf(map), ...added, ...(quorum === undefined ? [] : ["--quorum", quorum])];
  // A list does not keep the port that a single directory has chosen.
  const port = isList ? undefined : otherPortOf(map);
  if (port !== undefined) words.push("--port", String(port));
  return [shellCommand`qdfs server ${words}`, SAME_FLAGS, dropQuorum, inTurn];
}

function moreChildren(map: ObservedMap, count: number): Step {
  const { storeNodes, supervisedNodes, storeCommand, storeData, unit } = map.launch ?? {};
  const before = storeNodes || supervisedNodes || map.nodes.length;
  const places = Array.from({ length: count }, (_, index) => shellQuote(`${storeData || "DIR"}/dn${before + index + 1}`));
  const mount = `first mount ${count === 1 ? "the new disk" : "the new disks"} at ${places.join(", ")}`;
  if (unit) return [shellCommand`systemctl restart ${unit}`, mount, `set nodes = ${before + count} in its file in /etc/qdfs`];
  const start = storeCommand === "server" ? ["server"] : ["up", "--data"];
  return [shellCommand`qdfs ${start} ${directoryOf(map)} --nodes ${before + count}`, mount, SAME_FLAGS];
}

function machineCount(map: ObservedMap): number {
  return new Set(placeable(map).map(hostOf)).size;
}

/** The command that adds a DataNode, and keeps the number of copies. `remark` says where or why. */
export function addition(map: ObservedMap, remark?: string): string {
  const { n, w, r } = map.policy;
  const kept = n === 1 ? "majority,n=1" : `n=${n},w=${w},r=${r}`;
  const [command, ...how] = growth(map, 1, n < REPLICAS_DEFAULT ? kept : undefined);
  return line([command, remark, ...how, n === 1 && ONE_COPY_RISK]);
}

/** The commands for an owner who wants more disks. Copies come first, because more disks without them only add risk. */
export function waysToGrow(map: ObservedMap): readonly string[] {
  if (map.policy.n >= REPLICAS_DEFAULT) return [addition(map)];
  return [...moreCopies(map), addition(map, "do this instead only if you need room rather than copies")];
}

/** The commands that give up DataNodes of a store without a list. `fate` completes "only if it". */
export function removalOfLost(map: ObservedMap, lost: readonly NodeNumber[], fate: string): readonly string[] {
  const condition = `only if it ${fate}`;
  const others = placeable(map).filter(({ number, state }) => state !== NodeState.DOWN && !lost.includes(number));
  if (others.length >= map.policy.n) return lost.map((number) => deadRemoval(number, condition));
  const added = addition(map, `only if ${lost.map(nodeName).join(" or ")} ${fate}, add a DataNode in its place`);
  return [added, ...lost.map((number) => deadRemoval(number, `after that, and ${condition}`))];
}

/** The commands with which another disk gives room. */
export function moreRoom(map: ObservedMap): readonly string[] {
  const machines = machineCount(map);
  const isOnEach = machines > 1 && machines <= map.policy.n;
  const isMirrored = wayOf(map) === "list" && machines === 1 && map.policy.n === 2 && placeable(map).length === 2;
  const oneCopy: Step = [
    "qdfs quorum set majority,n=1",
    "instead, only if the second disk was meant for room and not for a copy",
    "first restart with --quorum majority,n=1",
    ONE_COPY_RISK,
  ];
  return [
    addition(map, isOnEach ? "every machine has a copy of everything, so add a disk to each" : "another disk gives room"),
    ...(isMirrored ? [line(oneCopy)] : []),
    "qdfs weights size   # after that, so that larger disks take more of the data; then drain any DataNode that stays full",
  ];
}

/** The commands for a quorum that tolerates the loss of a DataNode, with `spares` more DataNodes than copies. */
export function moreCopies(map: ObservedMap, spares = 0): readonly string[] {
  const n = Math.max(REPLICAS_DEFAULT, map.policy.n);
  const missing = n + spares - placeable(map).length;
  const raise = shellCommand`qdfs quorum set majority,n=${n}`;
  // The chart computes its disruption budget from its own value.
  if (wayOf(map) === "chart") {
    const copies = `quorum.copies=${n}`;
    return [missing > 0 ? `${line(growth(map, missing))} --set ${copies}` : helmUpgrade(map, copies), raise];
  }
  if (missing <= 0) return [raise];
  if (wayOf(map) !== "directory") return [line(growth(map, missing)), raise];
  return [line([...growth(map, missing), "keeps three copies: see docs/start/cluster.md"])];
}

/** The command that spreads the copies over more machines. */
export function moreMachines(map: ObservedMap): string {
  const isLocal = map.supernodes.every((address) => isLoopback(parseAddress(address).host));
  if (!isLocal) return addition(map, "on another machine");
  if (wayOf(map) === "separate")
    return "qdfs supernode --host HOST --data DIR   # restart all servers with --host. Then other machines can join";
  return "qdfs server URLS --cluster-secret-file FILE   # on three machines: see docs/start/cluster.md#from-one-machine-to-three";
}

/** The command that moves all data off a DataNode. With "NODE", the reader chooses which. */
export function drain(node: NodeNumber | "NODE", remark: string): string {
  return line([shellCommand`qdfs drain ${node === "NODE" ? node : nodeName(node)}`, remark]);
}

/** The command that puts a draining or drained DataNode back into use. */
export function drainCancellation(number: NodeNumber, remark?: string): string {
  return line([shellCommand`qdfs drain --cancel ${nodeName(number)}`, remark]);
}

/** The commands that empty a DataNode which still runs. If the drain would be refused, a disk is added first. */
export function emptying(map: ObservedMap, number: NodeNumber, condition: string): readonly string[] {
  if (canDrain(map, number)) return [drain(number, condition)];
  return [addition(map, condition), drain(number, "after that. Keep its disk until then: it may have the only copies")];
}

/** The command that removes a drained DataNode. */
export function removal(map: ObservedMap, number: NodeNumber): string {
  const way = wayOf(map);
  return line([
    shellCommand`qdfs remove ${nodeName(number)}`,
    way === "list" && "then take its directory off the list",
    way === "chart" && "then lower datanode.replicas if it is the last pod, and delete its claim and its pod",
  ]);
}

/** The command that removes a DataNode without draining it. */
function deadRemoval(number: NodeNumber, condition: string): string {
  return line([shellCommand`qdfs remove --dead ${nodeName(number)}`, condition]);
}

/** The command that replaces the DataNodes or the machines of these names. */
export function replacement(names: string | readonly string[], remark: string): string {
  return line([shellCommand`qdfs replace ${names}`, remark]);
}

/** The command that replaces DataNodes or machines which may have had the only copies of some writes. */
export function replacementWithLoss(names: readonly string[]): string {
  return line([
    shellCommand`qdfs replace ${names} --accept-loss`,
    "only if all these disks are lost, after you have mounted empty ones. Data that only they had is lost",
  ]);
}

export const RECOVERY_WITH_LOSS =
  "qdfs recover --accept-loss   # only if they are lost: serves without replacements, but with fewer copies, and without the data that only they had";

export const RECOVERY_WITHOUT_SPARE =
  "qdfs recover --accept-loss   # only if what is down is lost, and you have no replacement: takes writes again, with fewer copies. Data that was acknowledged is kept";

/** After a loss, the owner of a list either replaces what is lost, or continues without it. */
interface Choice {
  readonly replace: string;
  /** It is missing if the command would be refused, as when the erasure code needs all disks. */
  readonly shrink?: string;
}

export function lostDiskChoice(map: ObservedMap, number: NodeNumber): Choice {
  const replace = replacement(nodeName(number), "only if its disk is lost, after you have mounted an empty one");
  // Only a running DataNode can report that it holds no shards, so repeating its drain would not help.
  if (map.storage && standingOf(nodeOf(map, number)) === Standing.DRAINING)
    return { replace, shrink: deadRemoval(number, "only if its disk is wiped or lost, and you have taken it off the list") };
  return canDrain(map, number) ? { replace, shrink: drain(number, "if you have taken it off the list") } : { replace };
}

export function lostMachineChoice(machine: string): Choice {
  return {
    replace: replacement(machine, "only if its disks are lost, after you have started it with empty ones"),
    shrink: line([shellCommand`qdfs retire ${machine} --dead`, "only if it is lost, and gets no replacement"]),
  };
}

/** The command that retires a machine whose servers have all been removed. */
export function retirement(machine: string): string {
  return line([shellCommand`qdfs retire ${machine}`, "only if it has left permanently"]);
}

/** How to get rid of a disk that still runs. In a list without enough other disks for a drain, it is replaced if that is safe. */
export function dyingDiskHints(map: ObservedMap, number: NodeNumber, condition: string): readonly string[] {
  if (!isListed(map) || canDrain(map, number)) return emptying(map, number, condition);
  const absent = map.nodes.filter((node) => node.number === number || node.state === NodeState.DOWN);
  const without = new Set(absent.map((node) => node.number));
  if (distinctSets(map).some((set) => set.nodes.includes(number) && losesWrites(set, without)))
    return emptying(map, number, condition);
  return [replacement(nodeName(number), "only if its disk is dying, after you have mounted an empty one instead")];
}

/** The way out for a database that stays damaged or unreadable. A drain is none, because it cannot copy what it cannot read. */
export function lastResortHints(
  map: ObservedMap,
  number: NodeNumber,
  damaged: readonly NodeNumber[],
  condition = "if the alarm stays",
): readonly string[] {
  const directory = map.nodes.length === 1 ? directoryOf(map) : "DIR";
  const salvage = (flags: readonly string[], why: string): string =>
    line([
      shellCommand`qdfs salvage ${[directory, ...flags]}`,
      why,
      "stop the server first",
      directory === "DIR" && `DIR is the directory of ${nodeName(number)}`,
    ]);
  if (hasOnlyCopies(map, number)) return [salvage([], condition)];
  const without = new Set([
    number,
    ...damaged,
    ...map.nodes.flatMap((node) => (node.state === NodeState.DOWN ? node.number : [])),
  ]);
  if (distinctSets(map).some((set) => set.nodes.includes(number) && losesWrites(set, without)))
    return [salvage(["--accept-loss"], `${condition}, and only if the other replicas are lost or damaged, too`)];
  const keep = "keep the old disk until this has finished";
  if (isListed(map))
    return [replacement(nodeName(number), `${condition}, after you have mounted an empty disk instead; ${keep}`)];
  const remove = deadRemoval(number, `${condition}; stop it first, and ${keep}`);
  return canDrain(map, number) ? [remove] : [addition(map, condition), remove];
}

/** The command that takes this cluster's flags for retention. */
export function serverCommandOf({ launch }: Pick<ObservedMap, "launch">): string {
  return launch?.listed ? "server LIST" : launch?.supervisedNodes ? "server DIR" : "supernode --data DIR";
}
