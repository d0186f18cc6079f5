/** The part of docs/reference/performance.md about mounts. No sentence here may assume a result. */
import { formatRoundSize } from "../../core/base/units.ts";
import { type Block, markdownTable, wrap } from "../markdown.ts";
import { type MountTimes, SQLITE_COMMITS, type Workload } from "./mounts.ts";

export function mountBlocks({ settings, seconds }: MountTimes): readonly Block[] {
  const [files, few] = [settings.files, settings.files / 10].map((count) => count.toLocaleString("en-US"));
  const rows: readonly (readonly [Workload, string])[] = [
    ["untar", `\`tar -x\` of ${files} small files`],
    ["list", "`ls -lR` of them"],
    ["remove", "`rm -r` of them"],
    ["clone", `\`git clone\` of ${few} files`],
    ["rsync", `\`rsync -a\` of ${few} files`],
    ["write", `write ${formatRoundSize(settings.largeBytes)} and fsync`],
    ["read", "read it"],
    ["change", "change 8 bytes in it and fsync"],
    ["save", "50 times, write a file and rename it over another"],
    ["sqlite", `${SQLITE_COMMITS + 1} commits of SQLite`],
  ];
  const cell = (value: number | undefined) => value?.toLocaleString("en-US", { maximumSignificantDigits: 2 }) ?? "–";
  return [
    ["## Mounts"],
    wrap(`Seconds, as medians of ${settings.rounds} rounds. With qdfs, each close waits until two of three copies are flushed. SeaweedFS
      keeps one copy here, and does not flush it. The kernel's pages of the large file are dropped before it is read.`),
    markdownTable(
      ["", "`qdfs mount`", "`weed mount`", "`qdfs put`, `qdfs cat`"],
      rows.map(([name, title]) => [title, ...[seconds.qdfs, seconds.seaweedfs, seconds.command].map((all) => cell(all[name]))]),
    ),
  ];
}
