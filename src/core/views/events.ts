/** What has happened to the cluster, as rows for people and scripts. */
import { nodeName } from "../base/ids.ts";
import { oneLine } from "../base/text.ts";
import { formatTime } from "../base/units.ts";
import type { ClusterEvent } from "../wire/generated/messages.ts";

export interface EventRow {
  readonly serial: number;
  readonly time: string;
  readonly severity: string;
  readonly kind: string;
  readonly node: string | null;
  readonly words: string;
}

export function eventRow({ serial, atMs, severity, kind, node, words }: ClusterEvent): EventRow {
  return { serial, time: new Date(atMs).toISOString(), severity, kind, node: node === 0 ? null : nodeName(node), words };
}

export function eventLine({ time, severity, words }: EventRow): string {
  const mark = severity === "critical" ? "!!" : severity === "warning" ? "! " : "  ";
  return `${formatTime(Date.parse(time))} ${mark} ${oneLine(words)}`;
}
