import { medianOf } from "../../../core/base/metrics/median.ts";
import { formatCount } from "../../../core/base/units.ts";
import { type Block, markdownTable } from "../../markdown.ts";
import { BINARY } from "../../repository.ts";
import { FAULTS } from "../faults.ts";
import { type Section, say } from "../section.ts";
import { type Counts, measureTakeOvers, type TakeOvers } from "../take-overs.ts";

const formatMs = (ms: number): string => formatCount(Math.round(ms));
const formatCounts = ({ tried, failed }: Counts): string => `${formatCount(failed)} of ${formatCount(tried)}`;

export const failover: Section<"rounds"> = {
  summary: "failures of the leading SuperNode",
  defaults: { rounds: 30 },
  programs: [],
  measure: async ({ setupOf, cleanup }, { rounds }) =>
    takeOverBlocks(await measureTakeOvers(setupOf("failover", BINARY, cleanup), rounds, say)),
};

export function takeOverBlocks({ answers, requests, notifications }: TakeOvers): readonly Block[] {
  const rows = [...Map.groupBy(answers, ({ command }) => command)].map(([command, all]) => [
    `\`qdfs ${command}\``,
    ...FAULTS.flatMap((fault) => {
      const times = all.flatMap((answer) => (answer.fault === fault ? [answer.ms] : []));
      return [formatMs(medianOf(times)), formatMs(Math.max(...times))];
    }),
    formatCounts({ tried: all.length, failed: all.filter(({ failed }) => failed).length }),
  ]);
  return [
    markdownTable(["command", ...FAULTS.flatMap((fault) => [`${fault}, median`, `${fault}, longest`]), "failed"], rows),
    markdownTable(
      ["puts that failed", "gets that failed", "listings that failed", "puts that the webhook missed"],
      [[requests.put, requests.get, requests.list, notifications].map(formatCounts)],
    ),
  ];
}
