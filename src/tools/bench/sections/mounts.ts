import { formatRoundSize } from "../../../core/base/units.ts";
import { MIB } from "../../../core/limits.ts";
import { type Block, markdownTable } from "../../markdown.ts";
import { BINARY } from "../../repository.ts";
import { type MountTimes, measureMounts, SQLITE_COMMITS, type Workload } from "../mounts.ts";
import { executableOf } from "../programs.ts";
import { type Section, say } from "../section.ts";
import { WEED } from "../stores/seaweedfs.ts";

export const mounts: Section<"rounds"> = {
  summary: "mounts beside SeaweedFS, which needs FUSE, git, rsync and sqlite3",
  defaults: { rounds: 3 },
  programs: [WEED],
  async measure({ setupOf, cleanup }, { rounds, quick }) {
    const sizes = quick ? { files: 100, largeBytes: 16 * MIB } : { files: 2000, largeBytes: 256 * MIB };
    const qdfs = setupOf("qdfs-mount", BINARY, cleanup);
    const seaweedfs = setupOf("weed-mount", await executableOf(WEED, say), cleanup);
    return mountBlocks(await measureMounts({ qdfs, seaweedfs }, { ...sizes, rounds }, say));
  },
};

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
    markdownTable(
      ["", "`qdfs mount`", "`weed mount`", "`qdfs put`, `qdfs cat`"],
      rows.map(([name, title]) => [title, ...[seconds.qdfs, seconds.seaweedfs, seconds.command].map((all) => cell(all[name]))]),
    ),
  ];
}
