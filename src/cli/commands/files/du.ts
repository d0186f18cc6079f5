import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { listingFailure } from "../../../client/files/incomplete.ts";
import { type Exit, ignoreFailure } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { parseDirectoryPath, ROOT, typedName } from "../../../core/base/path.ts";
import type { Column } from "../../../core/base/table.ts";
import { formatFiles, formatSize } from "../../../core/base/units.ts";
import { shareOnDisks } from "../../../core/cluster/capacity/share-on-disks.ts";
import { RECLAIMABLE_COLUMNS } from "../../../core/views/files.ts";
import { Buckets } from "../../../frontends/buckets/buckets.ts";
import { type BucketOldData, oldDataByBucket } from "../../../frontends/buckets/old-data.ts";
import { bytesUnderKeep, usageOf } from "../../../frontends/buckets/usage.ts";
import { refuseMissing } from "../../../host/sync/existence.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { compatibilityFlag } from "../../flags/options.ts";
import { expandPatterns, typedItems } from "../../locations/patterns.ts";
import { forEachItem } from "../../output/batch-report.ts";
import { type Output, table } from "../../output/output.ts";

/** The SuperNode computes these sizes from the number of copies. The others are measured on the disks. */
const COUNTED_AS_COPIES: readonly string[] = ["old-versions", "trash", "moved"];

const BUCKETS_SHOWN = 20;
const BUCKET_COLUMNS: readonly Column<BucketOldData>[] = [
  { title: "bucket", cell: ({ name }) => typedName(`/${name}`) },
  { title: "current", cell: ({ currentBytes }) => formatSize(currentBytes), right: true },
  { title: "old versions", cell: ({ oldVersionBytes }) => formatSize(oldVersionBytes), right: true },
  { title: "trash", cell: ({ trashBytes }) => formatSize(trashBytes), right: true },
];

export class DuCommand extends ClientCommand {
  static override paths = [["du"]];
  static override usage = Command.Usage({
    details: `
      Counts the files under each DIR (default: /), and shows their logical size and the disk space that all their replicas use.
      With erasure coding, the disk space is an estimate, based on the fraction of the whole cluster's chunks that are
      erasure-coded.

      Old versions and the trash are shown separately, with their logical sizes. All deleted files count as trash, even in a
      bucket with versioning or --keep. "moved" is the size of the versions that moved files have left at their old names. These
      versions share their data with the new names.

      --reclaimable also shows what will be deleted, and when: old versions and the trash. For /, it adds
      unfinished uploads, and unreferenced chunks. DataNodes count those two in the background, so the figures can be a few
      minutes old. An unfinished upload keeps its chunks for 7 days, so that the same put can resume it. Files can share chunks,
      so less space may be freed than the sizes say. \`qdfs purge\` frees the space immediately.

      For /, --reclaimable also lists the ${BUCKETS_SHOWN} buckets with the most old data, with logical sizes. --json has up to 1,000.
    `,
    examples: [
      ["Show the usage of the whole cluster", "$0 du"],
      ["Show the usage of some directories", "$0 du /photos /docs"],
      ["Show the space that will be freed", "$0 du --reclaimable"],
    ],
  });

  readonly habitual = compatibilityFlag("-h,-s,--human-readable,--summarize");
  readonly reclaimable = Option.Boolean("--reclaimable", false, {
    description: "also show what will be deleted, and when",
  });
  readonly prefixes = Option.Rest({ name: "DIR" });

  override async run(output: Output): Promise<Exit> {
    const typed = this.prefixes.length === 0 ? ["/"] : this.prefixes;
    const wanted = typedItems(typed, (text) => ({ path: parseDirectoryPath(text) }), "trees");
    return await this.withClient(async (client) => {
      const share = client.map.storage ? shareOnDisks(client.map, await client.status({ eventual: true })) : 1;
      return await forEachItem(output, await expandPatterns(client, output, wanted), ({ path }) =>
        this.#count(client, output, path, share),
      );
    });
  }

  async #count(client: Client, output: Output, path: Path, share: number): Promise<void> {
    const { realRuntime } = await import("../../../adapters/runtime/runtime.ts");
    const buckets = new Buckets(client, realRuntime("quiet"));
    const { reply: usage, sizes } = await usageOf(client, path);
    const { files, sizeBytes, storedBytes, incomplete } = usage;
    const pastBytes = sizes.oldVersionBytes + sizes.trashBytes + sizes.movedBytes;
    // During an outage, reading the settings would only wait for timeouts.
    const keptBytes = pastBytes > 0 && incomplete === "" ? await bytesUnderKeep(client, buckets, path) : 0;
    output.failLater(listingFailure(path, usage));
    if (files === 0 && incomplete === "" && !this.reclaimable) await refuseMissing(client, path);
    const diskBytes = Math.round(share * storedBytes);
    const stored =
      share === 1
        ? `${formatSize(storedBytes)} stored`
        : `about ${formatSize(diskBytes)} stored, ${formatSize(storedBytes)} as copies`;
    const kept = keptBytes > 0 ? ` (${formatSize(keptBytes)} under --keep)` : "";
    const old = sizes.oldVersionBytes > 0 ? `  old versions: ${formatSize(sizes.oldVersionBytes)}` : "";
    const trash = sizes.trashBytes > 0 ? `  trash: ${formatSize(sizes.trashBytes)}` : "";
    const moved = sizes.movedBytes > 0 ? `  moved: ${formatSize(sizes.movedBytes)}` : "";
    const words = `${typedName(path)}  ${formatFiles(files)}  ${formatSize(sizeBytes)}  (${stored})${old}${trash}${moved}${kept}`;
    if (!this.reclaimable) return output.row({ path, files, sizeBytes, storedBytes, diskBytes, ...sizes }, words);
    const isAllKept = keptBytes >= pastBytes;
    const withKeep = (usual: string): string =>
      keptBytes === 0 ? usual : isAllKept ? "not before the time of --keep is over" : `${usual}, except under --keep`;
    const reclaimable = (usage.reclaimable ?? []).map(({ why, count, sizeBytes: bytes, when }) => ({
      why,
      count,
      sizeBytes: bytes,
      diskBytes: COUNTED_AS_COPIES.includes(why) ? Math.round(share * bytes) : bytes,
      when: COUNTED_AS_COPIES.includes(why) ? withKeep(when) : when,
    }));
    const onDisks = reclaimable.map((row) => ({ ...row, sizeBytes: row.diskBytes }));
    const text = `${words}\n\n${table(onDisks, RECLAIMABLE_COLUMNS)}`;
    const byBucket = path === ROOT ? await countBuckets(client, output, incomplete) : undefined;
    output.row(
      { path, files, sizeBytes, storedBytes, diskBytes, ...sizes, reclaimable, ...byBucket },
      text + formatBuckets(byBucket?.buckets),
    );
  }
}

async function countBuckets(
  client: Client,
  output: Output,
  incomplete: string,
): Promise<{ readonly buckets: readonly BucketOldData[]; readonly bucketsComplete: boolean }> {
  // During an outage, each count would wait for a timeout.
  const counted = incomplete === "" ? await oldDataByBucket(client).catch(ignoreFailure) : undefined;
  const { buckets = [], isComplete = false } = counted ?? {};
  if (!isComplete) output.notice("not all buckets were counted separately; `qdfs du /BUCKET` counts one");
  return { buckets, bucketsComplete: isComplete };
}

function formatBuckets(buckets: readonly BucketOldData[] = []): string {
  if (buckets.length === 0) return "";
  const more = buckets.length > BUCKETS_SHOWN ? `\n… and ${buckets.length - BUCKETS_SHOWN} more, which --json lists` : "";
  return `\n\n${table(buckets.slice(0, BUCKETS_SHOWN), BUCKET_COLUMNS)}${more}`;
}
