/** The machines of `qdfs server`, as the cluster map shows them: their servers and their accounts. Pure. */
import { createHash } from "node:crypto";
import { type Account, type ClusterMap, type Node, Standing } from "../../wire/generated/messages.ts";
import { hostOf } from "../map/hosts.ts";
import { NO_ADDRESS } from "../map/map.ts";
import { standingOf } from "../map/standing.ts";
import { superNodesOf } from "../map/supernodes.ts";
import { lastAddressOf } from "./replacement.ts";

const ACCOUNT_NAME = /^(?:machine|gateway)-(.*)-[\da-f]{6}$|^join-(.*)-[\da-f]{6}-\d+$/;
const LABEL_CHARS_MAX = 40;
const DIGEST_CHARS = 8;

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

/** The form of a machine's name in the names of its accounts. A digest tells a long name from similar ones. */
export function accountLabel(machine: string): string {
  if (machine.length <= LABEL_CHARS_MAX) return truncatedLabel(machine);
  const digest = createHash("sha256").update(machine).digest("hex").slice(0, DIGEST_CHARS);
  return `${truncatedLabel(machine).slice(0, -DIGEST_CHARS - 1)}-${digest}`;
}

/** The label in accounts from before store level 8. A machine renames those when it starts, so only a stopped one keeps them. */
export function truncatedLabel(machine: string): string {
  return machine.replaceAll(/[^\w.-]/g, "-").slice(0, LABEL_CHARS_MAX);
}

/** The label of the machine that has created this account. Undefined for other accounts. */
export function labelIn({ name, role }: Pick<Account, "name" | "role">): string | undefined {
  const [, own, ofJoin] = ["reader", "editor", "writer"].includes(role) ? [] : (ACCOUNT_NAME.exec(name) ?? []);
  return own ?? ofJoin;
}

/** Whether another machine may own the accounts with this label. */
function isSharedLabel(map: ClusterMap, machine: string, label: string): boolean {
  return machinesIn(map).some(
    (other) =>
      other !== machine && (accountLabel(other) === label || (truncatedLabel(other) === label && !hasPresentLabel(map, other))),
  );
}

function hasPresentLabel({ accounts = [] }: ClusterMap, machine: string): boolean {
  const label = accountLabel(machine);
  return accounts.some((account) => account.role === "admin" && labelIn(account) === label);
}

/** Whether the machine may have accounts that cannot be told from those of another machine. */
export function sharesLabel(map: ClusterMap, machine: string): boolean {
  return isSharedLabel(map, machine, hasPresentLabel(map, machine) ? accountLabel(machine) : truncatedLabel(machine));
}

/** The accounts that certainly belong to a machine of this name. */
export function accountsOf(map: ClusterMap, machine: string): readonly Account[] {
  const labels = [accountLabel(machine), truncatedLabel(machine)].filter((label) => !isSharedLabel(map, machine, label));
  return (map.accounts ?? []).filter((account) => labels.includes(labelIn(account) ?? ""));
}
