/** The load of the cluster over time, as rows for people and scripts. */
import { nodeName } from "../base/ids.ts";
import type { Column } from "../base/table.ts";
import { formatCount, formatDuration, formatTime } from "../base/units.ts";
import type { HistoryReply, Series } from "../wire/generated/messages.ts";

const US_PER_MS = 1_000;
const MS_PER_SEC = 1_000;

/** One step. Times are null if there was no such operation. */
export interface HistoryRow {
  /** When the step ended. */
  readonly time: string;
  /** The DataNode's name, or null for the whole cluster. */
  readonly node: string | null;
  readonly readsPerSec: number;
  readonly writesPerSec: number;
  readonly readP50Ms: number | null;
  readonly readP99Ms: number | null;
  readonly writeP50Ms: number | null;
  readonly writeP99Ms: number | null;
}

/** The steps of a series, the oldest first. */
export function historyRows({ stepMs, endMs }: HistoryReply, series: Series): readonly HistoryRow[] {
  const { node, reads, writes, readP50Us, readP99Us, writeP50Us, writeP99Us } = series;
  const perSec = (count = 0) => Math.round((10 * count * MS_PER_SEC) / stepMs) / 10;
  const ms = (us = 0) => (us === 0 ? null : us / US_PER_MS);
  return reads.map((count, at) => ({
    time: new Date(endMs - (reads.length - 1 - at) * stepMs).toISOString(),
    node: node === 0 ? null : nodeName(node),
    readsPerSec: perSec(count),
    writesPerSec: perSec(writes[at]),
    readP50Ms: ms(readP50Us[at]),
    readP99Ms: ms(readP99Us[at]),
    writeP50Ms: ms(writeP50Us[at]),
    writeP99Ms: ms(writeP99Us[at]),
  }));
}

export function formatResponseTime(ms: number | null): string {
  return ms === null ? "-" : formatDuration(ms);
}

export function formatRate(perSec: number): string {
  return formatCount(perSec < 10 ? perSec : Math.round(perSec));
}

export const HISTORY_COLUMNS: readonly Column<HistoryRow>[] = [
  { title: "time", cell: ({ time }) => formatTime(Date.parse(time)) },
  { title: "reads/s", cell: ({ readsPerSec }) => formatRate(readsPerSec), right: true },
  { title: "p50", cell: ({ readP50Ms }) => formatResponseTime(readP50Ms), right: true },
  { title: "p99", cell: ({ readP99Ms }) => formatResponseTime(readP99Ms), right: true },
  { title: "writes/s", cell: ({ writesPerSec }) => formatRate(writesPerSec), right: true },
  { title: "p50", cell: ({ writeP50Ms }) => formatResponseTime(writeP50Ms), right: true },
  { title: "p99", cell: ({ writeP99Ms }) => formatResponseTime(writeP99Ms), right: true },
];
