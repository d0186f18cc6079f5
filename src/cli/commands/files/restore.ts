import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import type { PastFile } from "../../../client/files/past.ts";
import { codeOf, type Exit, QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { parseDirectoryPath, parseName, parseVersionedPath, typedName } from "../../../core/base/path.ts";
import { directoriesAbove, isMarker } from "../../../core/base/register-name.ts";
import { formatFiles, isoTime } from "../../../core/base/units.ts";
import type { ListEntry } from "../../../core/wire/messages.ts";
import { author } from "../../../host/local/author.ts";
import { refuseMissing } from "../../../host/sync/existence.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { atFlag, parseMoment, sayMoment } from "../../flags/at-flag.ts";
import { expanded, typedItems } from "../../locations/patterns.ts";
import { onVersion, type TypedFile, versionAtTime } from "../../locations/typed-files.ts";
import { BatchReport, forEachItem, manyAtOnce } from "../../output/batch-report.ts";
import { type Output, sayIncomplete } from "../../output/output.ts";
import { adviseIfInterrupted } from "../../process/signals.ts";

const FOR_DIRECTORIES = "use -r to restore everything below it";

export class RestoreCommand extends ClientCommand {
  static override paths = [["restore"]];
  static override usage = Command.Usage({
    details: `
      Makes an earlier version current again, by copying it to a new version, so nothing is lost. Without @V, it undeletes a
      file from the trash.

      With -r, it undeletes every deleted file below a directory. With -r and --at, it rolls every file below the directory back
      to that point in time. Files that were created later stay, unless you add --delete. To resume after an interruption, run
      the same command again; --at must then be an absolute time.
    `,
    examples: [
      ["List the versions", "$0 versions /notes.txt"],
      ["Restore the first version", "$0 restore /notes.txt@1"],
      ["Undelete a file", "$0 restore /draft.txt"],
      ["Undelete all files that match a pattern", "$0 restore '/photos/*.raw'"],
      ["Undelete a whole directory", "$0 restore -r /photos"],
      ["Undo everything from the last two hours", "$0 restore -r --at 2h --delete /docs"],
    ],
  });

  readonly recursive = Option.Boolean("-r,--recursive", false, { description: "restore everything below a directory" });
  readonly at = atFlag("each file");
  readonly deletes = Option.Boolean("--delete", false, { description: "with -r and --at, delete files that did not exist then" });
  readonly files = Option.Rest({ name: "PATH[@V]", required: 1 });

  protected override readonly mutates = true;

  override async run(output: Output): Promise<Exit> {
    const atMs = this.at === undefined ? undefined : parseMoment(this.at);
    if (this.deletes && !(this.recursive && atMs !== undefined)) throw new QdfsError("BAD_USAGE", "--delete needs -r and --at");
    if (this.recursive) return await this.#restoreTrees(output, atMs);
    // The trash lists deleted directories, too, by the names of their markers.
    const wanted = typedItems(this.files, (text) =>
      isMarker(text) ? { path: parseName(text), version: 0 } : parseVersionedPath(text),
    );
    return await this.withClient(async (client) => {
      const files = await expanded(client, wanted, (directory, _, { version }) =>
        restorable(client, directory, version !== 0 || atMs !== undefined),
      );
      return await forEachItem(output, files, async ({ path, version }) => {
        const then = atMs === undefined ? version : await versionAtTime(client, path, atMs, FOR_DIRECTORIES);
        try {
          await restoreOne(client, output, { path, version: then });
        } catch (error) {
          if (codeOf(error) !== "NOT_FOUND" || !(await isDeletedDirectory(client, path))) throw error;
          throw new QdfsError("BAD_USAGE", `${path} was a directory: ${FOR_DIRECTORIES}`, { path });
        }
      });
    });
  }

  async #restoreTrees(output: Output, atMs: number | undefined): Promise<Exit> {
    const wanted = typedItems(this.files, (text) => ({ path: parseDirectoryPath(text) }));
    return await this.withClient(async (client) => {
      const report = new BatchReport(output);
      if (atMs !== undefined) sayMoment(output, client, atMs);
      const locations = (directory: Path) => withDirectories(restorable(client, directory, atMs !== undefined));
      for (const { path: directory } of await expanded(client, wanted, locations)) {
        if (atMs === undefined) await restoreTrash(client, output, report, directory);
        else await this.#restoreTree(client, output, report, directory, atMs);
      }
      output.notice(`${formatFiles(report.done)} restored`);
      return report.finish();
    });
  }

  async #restoreTree(client: Client, output: Output, report: BatchReport, directory: Path, atMs: number): Promise<void> {
    let isEmpty = true;
    // In a later run, `2h` would mean a different time.
    adviseIfInterrupted(`run the same command with --at ${isoTime(atMs)} to continue`);
    try {
      await manyAtOnce(output, directory, client.past(directory, atMs), async (file) => {
        isEmpty = false;
        await this.#restorePast(client, output, report, file);
      });
    } finally {
      adviseIfInterrupted(undefined);
    }
    if (isEmpty) await refuseMissing(client, directory);
  }

  async #restorePast(client: Client, output: Output, report: BatchReport, file: PastFile): Promise<void> {
    const { path, past, now, isDropped } = file;
    if (isDropped) return report.fail(path, new QdfsError("NOT_FOUND", "the version of that time is no longer kept", { path }));
    if (past !== undefined && !isSame(past, now)) await restoreAny(client, output, report, { path, version: past.version });
    if (
      past !== undefined ||
      now === undefined ||
      !this.deletes ||
      this.files.some((one) => path === `${parseDirectoryPath(one)}/`)
    )
      return;
    await report.attemptDirectory(path, async () => {
      await client.remove(path, { ifVersion: { version: now.version }, by: author() });
      output.row({ path, deleted: true }, `${typedName(path)} deleted`);
      return true;
    });
  }
}

async function isDeletedDirectory(client: Client, path: Path): Promise<boolean> {
  for await (const deleted of client.trash(path, { limit: 1 })) return deleted.path !== path;
  return false;
}

/** The deleted paths below a directory. With `orExists`, the existing ones follow. */
async function* restorable(client: Client, directory: Path, orExists: boolean): AsyncIterable<Path> {
  for await (const { path } of client.trash(directory)) yield path;
  if (orExists) for await (const { path } of client.list(directory, { recursive: true })) yield path;
}

/** Each path, after all directories above it. */
async function* withDirectories(paths: AsyncIterable<Path>): AsyncIterable<Path> {
  for await (const path of paths) {
    yield* directoriesAbove(path);
    if (!isMarker(path)) yield path;
  }
}

function isSame(past: ListEntry, now: ListEntry | undefined): boolean {
  const signature = ({ checksum, sizeBytes, modifiedAtMs, link }: ListEntry) =>
    `${checksum} ${sizeBytes} ${modifiedAtMs} ${link}`;
  return now !== undefined && signature(past) === signature(now);
}

async function restoreTrash(client: Client, output: Output, report: BatchReport, directory: Path): Promise<void> {
  const trash = client.trash(directory);
  await manyAtOnce(output, directory, trash, ({ path }) => restoreAny(client, output, report, { path, version: 0 }));
  sayIncomplete(output, trash);
  if (report.isEmpty) throw new QdfsError("NOT_FOUND", `no deleted file below ${directory} is kept`, { path: directory });
}

/** Restores a file, or the marker of a directory, which does not count as a file. */
async function restoreAny(client: Client, output: Output, report: BatchReport, file: TypedFile): Promise<void> {
  const restoring = () => restoreOne(client, output, file);
  if (!isMarker(file.path)) return await report.attempt(file.path, restoring);
  await report.attemptDirectory(file.path, async () => {
    await restoring();
    return true;
  });
}

async function restoreOne(client: Client, output: Output, file: TypedFile): Promise<void> {
  const restoring = ({ path, version }: TypedFile) => client.restore(path, version, { by: author() });
  const { path, version, restored } = await onVersion(client, file, restoring, FOR_DIRECTORIES);
  // The details of the new version are printed only with --json.
  const versions = output.options.json ? await client.versions(path) : [];
  const made = versions.find((candidate) => candidate.version === version);
  output.row(
    {
      path,
      version,
      restored,
      // Missing if so many newer versions were written meanwhile that this one is not kept any more.
      ...(made && {
        sizeBytes: made.sizeBytes,
        modifiedAt: isoTime(made.modifiedAtMs),
        deleted: made.tombstone,
        by: made.by,
      }),
    },
    `${typedName(path)}@${restored} → ${typedName(path)}@${version}`,
  );
}
