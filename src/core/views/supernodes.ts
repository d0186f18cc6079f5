/** The SuperNodes of a cluster: who leads, and how many more may fail. */
import type { Column } from "../base/table.ts";
import { formatDuration } from "../base/units.ts";
import { superNodeName } from "../cluster/map/supernodes.ts";
import type { StatusReply } from "../wire/generated/messages.ts";

type Known = Pick<StatusReply, "supernodes" | "supernodesMayFail">;

export interface SuperNodeRow {
  readonly id: string;
  readonly grpc: string;
  readonly state: "up" | "down";
  readonly leads: boolean;
  /** False if the SuperNode is not a voter and only serves listings. */
  readonly votes: boolean;
  readonly leaving: boolean;
  /** If the SuperNode is down, the time since it was last heard. */
  readonly silentMs: number;
  /** The program version; empty if unknown. */
  readonly version: string;
}

export function superNodeRows({ supernodes = [] }: Known): readonly SuperNodeRow[] {
  return supernodes.map(({ number, address, up, leads, votes, leaving, silentMs, version }) => ({
    id: superNodeName(number),
    grpc: address,
    state: up ? "up" : "down",
    leads,
    votes,
    leaving,
    silentMs,
    version,
  }));
}

/** The fields of the SuperNodes' rows whose changes are worth reporting to a watcher. */
export function superNodeNews(status: Known): readonly object[] {
  return superNodeRows(status).map(({ silentMs: _, ...row }) => row);
}

/** `sn-2 leads`, `none leads`. */
export function formatLeader({ supernodes = [] }: Known): string {
  const leader = supernodes.find(({ leads }) => leads);
  return `${leader === undefined ? "none" : superNodeName(leader.number)} leads`;
}

/** `1 more may fail`. */
export function formatMayFail({ supernodesMayFail = 0 }: Known): string {
  return `${supernodesMayFail || "no"} more may fail`;
}

/** Empty for a sole SuperNode. */
export function formatSuperNodes(status: Known): readonly string[] {
  const count = status.supernodes?.length ?? 0;
  return count < 2 ? [] : [`${count} SuperNodes: ${formatLeader(status)}, ${formatMayFail(status)}`];
}

export function formatSuperNodeState({ state, leads, votes, leaving, silentMs }: SuperNodeRow): string {
  if (state === "down") return `down for ${formatDuration(silentMs)}${leaving ? ", leaving" : ""}`;
  return `${leads ? "leads" : votes ? "stands by" : "only lists"}${leaving ? ", leaving" : ""}`;
}

export const SUPERNODE_COLUMNS: readonly Column<SuperNodeRow>[] = [
  { title: "SuperNode", cell: ({ id }) => id },
  { title: "state", cell: formatSuperNodeState },
  { title: "address", cell: ({ grpc }) => grpc },
];
