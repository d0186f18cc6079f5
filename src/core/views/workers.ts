/** The background workers of the servers, as `qdfs status --workers` shows them. */
import { nodeName } from "../base/ids.ts";
import { type Column, tableLines } from "../base/table.ts";
import { oneLine } from "../base/text.ts";
import { formatDuration, formatSize } from "../base/units.ts";
import { superNodeName } from "../cluster/map/supernodes.ts";
import type { StatusReply, WorkerReport } from "../wire/generated/messages.ts";

export interface WorkerRow extends Required<WorkerReport> {
  /** The server's name, such as "dn-1" or "sn-1". */
  readonly node: string;
}

const COLUMNS: readonly Column<WorkerRow>[] = [
  { title: "node", cell: ({ node }) => node },
  { title: "worker", cell: ({ name }) => name },
  { title: "state", cell: ({ state }) => state },
  { title: "done", cell: ({ done, unit }) => formatAmount(done, unit) },
  { title: "remaining", cell: ({ remaining, unit }) => (remaining === 0 ? "" : formatAmount(remaining, unit)) },
  { title: "failures", cell: ({ failures }) => (failures === 0 ? "" : `${failures}`) },
  {
    title: "last error",
    cell: ({ lastError, lastErrorAgeMs }) => lastError && `${formatDuration(lastErrorAgeMs)} ago: ${oneLine(lastError)}`,
  },
];

export function workerRows({ nodes, supernodes = [] }: StatusReply): readonly WorkerRow[] {
  const rowsOf = (node: string, workers: readonly WorkerReport[] = []): readonly WorkerRow[] =>
    workers.map(({ name, state, unit, done, remaining, failures = 0, lastError = "", lastErrorAgeMs = 0, overdueMs = 0 }) => ({
      node,
      name,
      state,
      unit,
      done,
      remaining,
      failures,
      lastError,
      lastErrorAgeMs,
      overdueMs,
    }));
  return [
    ...supernodes.flatMap(({ number, workers }) => rowsOf(superNodeName(number), workers)),
    ...nodes.flatMap(({ node, workers }) => rowsOf(nodeName(node.number), workers)),
  ];
}

/** A table of all workers, and a line that names the DataNodes without a report. */
export function formatWorkers(status: StatusReply): readonly string[] {
  const rows = workerRows(status);
  const silent = status.nodes.filter(({ workers = [] }) => workers.length === 0).map(({ node }) => nodeName(node.number));
  return [
    ...(rows.length === 0 ? [] : tableLines(rows, COLUMNS)),
    ...(silent.length === 0 ? [] : [`no workers reported by ${silent.join(", ")} (not up, or no SuperNode leads)`]),
  ];
}

function formatAmount(count: number, unit: string): string {
  return unit === "bytes" ? formatSize(count) : `${count} ${count === 1 ? unit.replace(/s$/, "") : unit}`;
}
