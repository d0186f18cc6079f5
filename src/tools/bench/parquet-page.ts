/** The part of docs/reference/performance.md about ranged reads by DuckDB. No sentence here may assume a result. */
import { MIB } from "../../core/limits.ts";
import { type Block, markdownTable, wrap } from "../markdown.ts";
import type { ParquetQuery, ParquetTimes } from "./parquet.ts";

export function parquetBlocks({ settings, version, sizeBytes, stores }: ParquetQuery): readonly Block[] {
  const rows: readonly (readonly [Exclude<keyof ParquetTimes, "name">, string])[] = [
    ["firstMs", "the first query after the upload, ms"],
    ["laterMs", `later queries, median of ${settings.rounds}, ms`],
    ["processorMs", "CPU time of all servers for a later query, ms"],
  ];
  return [
    ["## A selective query over Parquet"],
    wrap(`DuckDB ${version} filters on one narrow column and sums another, in a Parquet file of ${Math.round(sizeBytes / MIB)} MiB with
      ${settings.rowGroups} row groups. It reads small ranges of every row group through S3. Each query runs in a new process, so
      DuckDB has nothing cached.`),
    markdownTable(
      ["", ...stores.map(({ name }) => name)],
      rows.map(([figure, title]) => [title, ...stores.map((store) => Math.round(store[figure]).toLocaleString("en-US"))]),
    ),
  ];
}
