/** Tables of the health of servers and machines (doctor/health-rows.ts). */
import type { Column } from "../base/table.ts";
import { formatDuration, formatSize } from "../base/units.ts";
import { signed } from "../doctor/clocks.ts";
import type { HealthRow, HostRow } from "../doctor/health-rows.ts";

export const SERVER_COLUMNS: readonly Column<HealthRow>[] = [
  { title: "server", cell: ({ id }) => id },
  { title: "disk", cell: ({ disk }) => disk },
  { title: "state", cell: ({ state, full }) => (full ? `${state}, full` : state) },
  { title: "version", cell: ({ version }) => version ?? "-" },
  { title: "clock", cell: formatClock, right: true },
  { title: "used", cell: ({ usedBytes }) => (usedBytes === null ? "-" : formatSize(usedBytes)), right: true },
  { title: "free", cell: ({ freeBytes }) => (freeBytes === null ? "-" : formatSize(freeBytes)), right: true },
  { title: "impact if it fails", cell: ({ ifItDied }) => ifItDied.words },
];

export const MACHINE_COLUMNS: readonly Column<HostRow>[] = [
  { title: "machine", cell: ({ machine }) => machine },
  { title: "DataNodes", cell: ({ nodes }) => nodes.join(", ") },
  { title: "impact if it fails", cell: ({ ifItDied }) => ifItDied.words },
];

/** The server's clock, relative to this machine's. */
function formatClock({ clockAheadMs, clockErrorMs }: HealthRow): string {
  if (clockAheadMs === null || clockErrorMs === null) return "-";
  return `${signed(clockAheadMs)} ± ${formatDuration(clockErrorMs)}`;
}
