import { Command, Option } from "clipanion";
import type { PurgeOutcome } from "../../../client/admin/purge.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { parseDirectoryPath, ROOT, typedName } from "../../../core/base/path.ts";
import { isAtOrBelow } from "../../../core/base/register-name.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { formatMany, formatSize } from "../../../core/base/units.ts";
import { author } from "../../../host/local/author.ts";
import { windowsOf } from "../../administration/windows.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { parseAgeOrDate } from "../../flags/at-flag.ts";
import { looksLikePattern } from "../../locations/patterns.ts";
import type { Output } from "../../output/output.ts";
import { startProgress } from "../../output/progress.ts";
import { formatPurged, requirePurged } from "../../output/purged.ts";

export class PurgeCommand extends ClientCommand {
  static override paths = [["purge"]];
  static override usage = Command.Usage({
    details: `
      Frees disk space now, by permanently deleting the trash and the old versions of PATH. PATH is a file, a directory, or /
      for the whole cluster. This cannot be undone. The current version of a file always stays: use \`qdfs rm\` to delete files.
      The command also works when the disks are full.

      --trash, --versions and --uploads choose what is purged. The default is --trash and --versions. A moved file leaves
      versions at its old name. --versions purges them. Once the moved file has been deleted, --trash purges them with
      it, even outside PATH. --uploads aborts unfinished puts and multipart uploads, even those that are still running, unless --older excludes them.

      Locked versions stay. A bucket is skipped if it keeps its history (\`qdfs bucket set --keep\`) or has ever had versioning,
      unless you name it with --versioned. After such a purge, the history of the whole bucket reaches back only to the time of
      --older, or without --older to the time of the purge. A client that is reading a version when it is purged gets an error.

      Small files are stored in the databases of the DataNodes, which overwrite the purged ones. The command waits for that,
      and exits with code 12 if a DataNode cannot do it. A large database takes long, so use --no-wait if you only need the
      space. See docs/operations/space.md#erase-an-object-everywhere.

      If a DataNode is down, the others free their space, and the command names the missing DataNode and exits with code 5. Run
      the command again when the DataNode is back. In a secure cluster, purging needs an administrator's token.
    `,
    examples: [
      ["Show what would be deleted in the whole cluster", "$0 purge / --dry-run"],
      ["The trash and old versions of a directory", "$0 purge /photos"],
      ["What was deleted or replaced more than a day ago", "$0 purge / --older 1d"],
      ["Also in a bucket with versioning", "$0 purge /photos --versioned photos"],
      ["Abort the unfinished puts of a file", "$0 purge /photos/film.mov --uploads"],
    ],
  });

  readonly trash = Option.Boolean("--trash", false, { description: "empty the trash" });
  readonly versions = Option.Boolean("--versions", false, { description: "delete the old versions of existing and moved files" });
  readonly uploads = Option.Boolean("--uploads", false, { description: "abort unfinished puts and multipart uploads" });
  readonly older = Option.String("--older", {
    description: "TIME only what was deleted, replaced or begun before then, as in 7d or 2026-12-01",
  });
  readonly versioned = Option.Array("--versioned", [], {
    description: "BUCKET also purge this bucket, although it has versioning or --keep; can be repeated",
  });
  readonly dryRun = Option.Boolean("-n,--dry-run", false, { description: "only count what would be purged" });
  readonly noWait = Option.Boolean("--no-wait", false, { description: "do not wait until the purged content is overwritten" });
  readonly file = Option.String({ name: "PATH" });

  protected override readonly mutates = true;

  protected override get needsNamedStore(): boolean {
    return !this.dryRun;
  }

  override async run(output: Output): Promise<Exit> {
    // An empty variable in a script must not purge everything.
    if (this.file === "") throw new QdfsError("BAD_USAGE", "PATH is empty. The whole cluster is /");
    const path = parseDirectoryPath(this.file);
    const { ageMs: olderMs, dateMs: untilMs } = this.older === undefined ? {} : parseAgeOrDate(this.older, "--older");
    const versioned = this.versioned.map((name) => parseBucket(name, path));
    const { uploads, dryRun, noWait } = this;
    const isDefault = !this.trash && !this.versions && !uploads;
    const kinds = { trash: this.trash || isDefault, versions: this.versions || isDefault, uploads };
    return await this.withClient(async (client) => {
      // An empty variable in "/$BUCKET" leads here, but so does routine cleaning, so -q may hide this.
      if (path === ROOT && !dryRun) output.notice("purging the whole cluster, which cannot be undone");
      const progress = startProgress(output, "purged", "bytes");
      let shownBytes = 0;
      const onProgress = ({ trashBytes, oldVersionBytes }: Pick<PurgeOutcome, "trashBytes" | "oldVersionBytes">): void => {
        progress.advance(trashBytes + oldVersionBytes - shownBytes);
        shownBytes = trashBytes + oldVersionBytes;
      };
      let isWiping = false;
      const onWiping = (): void => {
        if (!isWiping)
          output.notice("waiting until the DataNodes have overwritten the purged content. Ctrl-C does not stop them");
        isWiping = true;
      };
      const purged = await (await windowsOf(client))
        .purge(path, { ...kinds, olderMs, untilMs, versioned, dryRun, noWait, onProgress, onWiping }, author(), (text) =>
          output.notice(text),
        )
        .finally(() => progress.stop());
      const lines = [`${typedName(path)}: ${formatPurged(purged, kinds, dryRun)}`, ...formatLeft(purged, path, uploads)];
      if (client.map.storage && purged.absent.length > 0)
        lines.push("shards stay on the other disks, too, until the missing DataNodes return or are replaced");
      output.row({ path, dryRun, ...purged }, lines.join("\n"));
      requirePurged(purged);
      if (looksLikePattern(this.file))
        output.notice("purge takes no patterns, so only a file or directory of exactly this name is meant");
      // In other tools, `purge` deletes a directory, so point the user to `rm -r`.
      if (isDefault && path !== ROOT) output.notice("files that exist are not touched: `qdfs rm -r` deletes them");
      return Exit.DONE;
    });
  }
}

/** @throws QdfsError BAD_USAGE */
function parseBucket(name: string, purged: Path): Path {
  const bucket = parseDirectoryPath(name);
  if (bucket === ROOT || bucket.includes("/", 1))
    throw new QdfsError("BAD_USAGE", `--versioned takes the name of a bucket, such as photos, not ${JSON.stringify(name)}`);
  if (isAtOrBelow(bucket, purged) || isAtOrBelow(purged, bucket)) return bucket;
  throw new QdfsError("BAD_USAGE", `--versioned names ${typedName(bucket)}, but only ${typedName(purged)} is purged`);
}

/** Describes what the purge kept on purpose, and how to delete that, too. */
function formatLeft(purged: PurgeOutcome, path: Path, uploads: boolean): readonly string[] {
  const { lockedVersions, skipped, hasMoreSkipped, unfinishedBytes } = purged;
  const lines = skipped.map((bucket) => `skipped, because it has versioning or --keep: ${typedName(bucket)}`);
  if (hasMoreSkipped) lines.push("more such buckets may have been skipped, because this list is full");
  if (skipped.length > 0) lines.push("to purge such a bucket, add --versioned BUCKET");
  if (lockedVersions > 0) lines.push(`kept: ${formatMany(lockedVersions, "locked version")}`);
  if (unfinishedBytes > 0) {
    const advice = uploads
      ? ""
      : `; to abort them, including those that are running: ${shellCommand`qdfs purge ${typedName(path)} --uploads`}`;
    lines.push(`kept: ${formatSize(unfinishedBytes)} on disks for unfinished uploads${advice}`);
  }
  return lines;
}
