/** The background workers of the DataNodes, as `qdfs status --workers` shows them. */
import { nodeName } from "../base/ids.ts";
import { type Column, tableLines } from "../base/table.ts";
import { formatSize } from "../base/units.ts";
import type { NodeStatus, WorkerReport } from "../wire/messages.ts";

export interface WorkerRow extends WorkerReport {
  /** The DataNode's name, such as "dn-1". */
  readonly node: string;
}

const COLUMNS: readonly Column<WorkerRow>[] = [
  { title: "NODE", cell: ({ node }) => node },
  { title: "WORKER", cell: ({ name }) => name },
  { title: "STATE", cell: ({ state }) => state },
  { title: "DONE", cell: ({ done, unit }) => formatAmount(done, unit) },
  { title: "REMAINING", cell: ({ remaining, unit }) => (remaining === 0 ? "" : formatAmount(remaining, unit)) },
];

export function workerRows(nodes: readonly NodeStatus[]): readonly WorkerRow[] {
  return nodes.flatMap(({ node, workers = [] }) =>
    workers.map(({ name, state, unit, done, remaining }) => ({
      node: nodeName(node.number),
      name,
      state,
      unit,
      done,
      remaining,
    })),
  );
}

/** A table of all workers, and a line that names the DataNodes without a report. */
export function formatWorkers(nodes: readonly NodeStatus[]): readonly string[] {
  const rows = workerRows(nodes);
  const silent = nodes.filter(({ workers = [] }) => workers.length === 0).map(({ node }) => nodeName(node.number));
  return [
    ...(rows.length === 0 ? [] : tableLines(rows, COLUMNS)),
    ...(silent.length === 0
      ? []
      : [`no workers reported by ${silent.join(", ")} (not up, an older release, or no SuperNode leads)`]),
  ];
}

function formatAmount(count: number, unit: string): string {
  return unit === "bytes" ? formatSize(count) : `${count} ${count === 1 ? unit.replace(/s$/, "") : unit}`;
}
