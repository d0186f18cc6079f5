/** The part of docs/reference/performance.md about take-overs. No sentence here may assume a result. */
import { formatCount } from "../../core/base/units.ts";
import { type Block, markdownTable, wrap } from "../markdown.ts";
import { FAULTS, median } from "./load.ts";
import type { Counts, TakeOvers } from "./take-overs.ts";

const formatMs = (ms: number): string => formatCount(Math.round(ms));
const formatCounts = ({ tried, failed }: Counts): string => `${formatCount(failed)} of ${formatCount(tried)}`;

export function takeOverBlocks({ count, answers, requests, notifications }: TakeOvers): readonly Block[] {
  const rows = [...Map.groupBy(answers, ({ command }) => command)].map(([command, all]) => [
    `\`qdfs ${command}\``,
    ...FAULTS.flatMap((fault) => {
      const times = all.flatMap((answer) => (answer.fault === fault ? [answer.ms] : []));
      return [formatMs(median(times)), formatMs(Math.max(...times))];
    }),
    formatCounts({ tried: all.length, failed: all.filter(({ failed }) => failed).length }),
  ]);
  return [
    ["## When the leading SuperNode fails"],
    wrap(`A secure cluster has three SuperNodes, four DataNodes and a gateway. Its leader is killed with SIGKILL ${count} times, and frozen
      with SIGSTOP ${count} times. At that moment, four commands start together, with the leader as their first address. The times are
      in ms, until the command has ended. \`ls\` has failed unless it is complete. The others do not wait for partitions to move.`),
    markdownTable(["command", ...FAULTS.flatMap((fault) => [`${fault}, median`, `${fault}, longest`]), "failed"], rows),
    wrap("Meanwhile an S3 client works, and sends nothing twice. Its bucket notifies a webhook of each put."),
    markdownTable(
      ["puts that failed", "gets that failed", "listings that failed", "puts that the webhook missed"],
      [[requests.put, requests.get, requests.list, notifications].map(formatCounts)],
    ),
  ];
}
