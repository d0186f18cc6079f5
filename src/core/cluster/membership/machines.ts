/** The machines of `qdfs server`, as the cluster map shows them: their servers and their accounts. Pure. */
import { type Account, type ClusterMap, type Node, Standing } from "../../wire/generated/messages.ts";
import { hostOf } from "../map/hosts.ts";
import { NO_ADDRESS } from "../map/map.ts";
import { standingOf } from "../map/standing.ts";
import { superNodesOf } from "../map/supernodes.ts";
import { lastAddressOf } from "./replacement.ts";

const ACCOUNT_NAME = /^(?:machine|gateway)-(.*)-[\da-f]{6}$|^join-(.*)-[\da-f]{6}-\d+$/;

export function machineOf(node: Node): string {
  return hostOf(lastAddressOf(node));
}

export function nodesOn({ nodes }: Pick<ClusterMap, "nodes">, machine: string): readonly Node[] {
  return nodes.filter((node) => node.hostId === machine || machineOf(node) === machine);
}

export function superNodesOn(map: ClusterMap, machine: string): ReturnType<typeof superNodesOf> {
  return superNodesOf(map).filter(({ address }) => hostOf(address) === machine);
}

/** The hosts of all servers in the map. */
export function machinesIn({ nodes, supernodes }: ClusterMap): readonly string[] {
  const addresses = [...nodes.map(lastAddressOf), ...supernodes].filter((address) => address !== NO_ADDRESS);
  return [...new Set(addresses.map(hostOf))];
}

/** Whether an operator has removed the DataNode of this disk. That is permanent, so even an outdated map can prove it. */
export function isRemovedDisk({ nodes, gone = [] }: ClusterMap, diskId: string): boolean {
  return [...gone, ...nodes.filter((node) => standingOf(node) === Standing.DEAD)].some((one) => one.diskId === diskId);
}

/** The form of a machine's name in the names of its accounts. */
export function accountLabel(machine: string): string {
  return machine.replaceAll(/[^\w.-]/g, "-").slice(0, 40);
}

/** The label of the machine that has created this account. Undefined for other accounts. */
export function labelIn({ name, role }: Pick<Account, "name" | "role">): string | undefined {
  const [, own, ofJoin] = ["reader", "editor", "writer"].includes(role) ? [] : (ACCOUNT_NAME.exec(name) ?? []);
  return own ?? ofJoin;
}

/** Whether a long name has the same label as that of another machine, so that their accounts cannot be told apart. */
export function sharesLabel(map: ClusterMap, machine: string): boolean {
  return machinesIn(map).some((other) => other !== machine && accountLabel(other) === accountLabel(machine));
}

/** The accounts that certainly belong to a machine of this name. */
export function accountsOf(map: ClusterMap, machine: string): readonly Account[] {
  return sharesLabel(map, machine) ? [] : (map.accounts ?? []).filter((account) => labelIn(account) === accountLabel(machine));
}
