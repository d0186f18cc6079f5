/** The part of docs/reference/performance.md about large objects. No sentence here may assume a result. */
import { formatRoundSize } from "../../core/base/units.ts";
import { type Block, markdownTable, wrap } from "../markdown.ts";
import { type LargeFigure, type LargeObjects, MEDIUM_IN_FLIGHT } from "./large-objects.ts";
import { PART_BYTES, PARTS_IN_FLIGHT } from "./s3-client.ts";

export function largeObjectBlocks({ settings, stores }: LargeObjects): readonly Block[] {
  const [large, often] = [formatRoundSize(settings.largeBytes), `${MEDIUM_IN_FLIGHT} at a time, MiB/s`];
  const rows: readonly (readonly [LargeFigure, string])[] = [
    ["putMib", `put 1 MiB, ${often}`],
    ["getQuarter", `get 256 KiB, ${often}`],
    ["getMib", `get 1 MiB, ${often}`],
    ["putLarge", `put ${large} in parts of ${formatRoundSize(PART_BYTES)}, ${PARTS_IN_FLIGHT} at a time, MiB/s`],
    ["putProcessorMs", "CPU time of all servers during that put, ms for each MiB"],
    ["codingProcessorMs", "CPU time for coding afterwards, ms for each MiB"],
    ["getLarge", `get ${large}, MiB/s`],
    ["diskRatio", "bytes on disk for a byte of it, after the coding has ended"],
    ["getDegraded", `get ${large} with a disk missing, MiB/s`],
    ["rebuild", "rebuild of that disk, MiB of its shards per second"],
  ];
  const cell = (value: number | undefined) => value?.toLocaleString("en-US", { maximumSignificantDigits: 3 }) ?? "–";
  return [
    ["## Large objects and erasure coding"],
    wrap(`All through S3, as medians of ${settings.rounds} rounds. With 4+2, qdfs has six DataNodes, and drops the copies of a chunk as
      soon as its shards are stored. Puts write copies in both cases. Gets read objects that have been coded, except that those of
      256 KiB always stay copies.`),
    markdownTable(
      ["", ...stores.map(({ name }) => name)],
      rows.map(([figure, title]) => [title, ...stores.map(({ medians }) => cell(medians[figure]))]),
    ),
    wrap(`The missing disk is a DataNode that was killed. Its rebuild is measured once, from the start of a new DataNode and
      \`qdfs remove --dead\` until the status shows that no shard is missing.`),
  ];
}
