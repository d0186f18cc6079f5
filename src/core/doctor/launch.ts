/**
 * Commands that depend on how the servers were started: by `qdfs server` or `qdfs up`, or by a systemd unit of the Debian
 * package. A server that is down cannot say that, so the doctor assumes that it was started like those that answer.
 */

import { groupBy } from "../base/group-by.ts";
import { shellCommand } from "../base/shell.ts";
import type { ObservedMap } from "../cluster/health/health.ts";
import { hostOf } from "../cluster/map/hosts.ts";
import type { Launch } from "../wire/messages.ts";

/** The units that run one role each. The others run all servers of their machine. */
const ROLE_UNITS = { datanode: "qdfs-datanode", supernode: "qdfs-supernode" } as const;
const UNITS: readonly string[] = ["qdfs", "qdfs-server", ...Object.values(ROLE_UNITS)];

function isRoleUnit(unit: string | undefined): boolean {
  return unit === ROLE_UNITS.datanode || unit === ROLE_UNITS.supernode;
}

/** The way in which most of these servers were started. Units of other packages are ignored. */
export function commonLaunch(launches: readonly Launch[]): Launch | undefined {
  const known = launches.map(({ unit, ...rest }) => ({ ...rest, unit: UNITS.includes(unit) ? unit : "" }));
  const groups = [...groupBy(known, ({ listed, unit }) => `${listed} ${unit}`).values()];
  return groups.sort((a, b) => b.length - a.length)[0]?.[0];
}

/** Whether `qdfs server` or `qdfs up` runs the server. Servers of 0.5.0 do not report `storeData`. */
export function isSupervised(launch: Launch | null | undefined): boolean {
  return Boolean(launch?.storeData || launch?.listed || launch?.supervisedNodes);
}

export function isListed({ launch }: ObservedMap): boolean {
  return launch?.listed ?? false;
}

/** The command that starts the server at this address again. Undefined: it was started by hand, with a command of its own. */
export function managedStart(map: ObservedMap, role: keyof typeof ROLE_UNITS, address: string): string | undefined {
  const { listed = false, unit = "", supervisedNodes = 0 } = map.launch ?? {};
  const host = hostOf(address);
  const own = isRoleUnit(unit) ? ROLE_UNITS[role] : unit;
  if (own !== "")
    return shellCommand`systemctl start ${own}   # on ${host}; if it runs already, read its log: journalctl -u ${own}`;
  if (listed) return shellCommand`qdfs server LIST   # the usual command of ${host}, if it does not run; else read its log`;
  // In a larger cluster, this server may be one of those that were added by hand.
  if (supervisedNodes === 0 || map.nodes.length > supervisedNodes) return undefined;
  return "qdfs server DIR   # if the server stays down, read the log of your `qdfs server` or `qdfs up`, and restart that command";
}

/** How a cluster with a list of directories grows. */
export function longerList({ launch }: ObservedMap, what: string): string {
  if (!launch?.unit) return `qdfs server LIST   # restart one machine after the other, with ${what} added to the list`;
  const restart = shellCommand`systemctl restart ${launch.unit}`;
  return `${restart}   # on one machine after the other, with ${what} added to "volumes" in /etc/qdfs/server.toml`;
}

/** The start of a SuperNode's command with the package's user and settings. Undefined: it is not run by the package. */
export function packagedSuperNode({ launch }: ObservedMap): string | undefined {
  if (!isRoleUnit(launch?.unit)) return undefined;
  return "runuser -u qdfs -- qdfs supernode --config /etc/qdfs/qdfs.toml";
}
