import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { listingFailure } from "../../../client/files/incomplete.ts";
import { codeOf, type Exit, QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { parseDirectoryPath, parseName, parseVersionedPath } from "../../../core/base/path.ts";
import { isMarker } from "../../../core/base/register-name.ts";
import { formatCount, formatFiles } from "../../../core/base/units.ts";
import type { Version } from "../../../core/wire/generated/messages.ts";
import type { WritePurpose } from "../../../frontends/buckets/rule-guard.ts";
import { deletedContent, lastContent, storedId } from "../../../frontends/buckets/versions.ts";
import { requireRestorable } from "../../../frontends/past/restorable.ts";
import { author } from "../../../host/local/author.ts";
import { WriteCommand } from "../../base/write-command.ts";
import { atFlag, checkMoment } from "../../flags/at-flag.ts";
import { topDirectoryFlag } from "../../flags/options.ts";
import { openMoment } from "../../locations/open-moment.ts";
import { type Candidate, candidatesOf, expandPatterns, typedItems } from "../../locations/patterns.ts";
import { meansAllBuckets, requireConsent, spellsNoName, sweptByPaths } from "../../locations/top-directory.ts";
import { onVersion, type TypedFile } from "../../locations/typed-files.ts";
import { BatchReport, forEachItem, manyAtOnce } from "../../output/batch-report.ts";
import type { Output } from "../../output/output.ts";
import { attemptAny, previewRestore, Rollback, sayRestored } from "../../transfers/roll-back.ts";

const FOR_DIRECTORIES = "use -r to restore everything below it";

export class RestoreCommand extends WriteCommand {
  static override paths = [["restore"]];
  static override usage = Command.Usage({
    details: `
      Makes an earlier version current again, by copying it to a new version, so nothing is lost. Without @V, it undeletes a
      file from the trash, or else brings back the file that was moved away from PATH. It first reads the version, and refuses one that is damaged or that a lifecycle rule would delete
      again at once.

      With -r, it undeletes every deleted file below a directory. With -r and --at, it rolls every file below the directory back
      to that point in time. Files that were created later stay, unless you add --delete. To resume after an interruption, run
      the same command again; --at must then be an absolute time. A file that somebody writes meanwhile is left alone, and
      public ACLs are not restored.

      --delete deletes nothing unless everything was restored. It also keeps any newer file that may be the only copy of an old
      file, for example because the old file was renamed and its history has expired. With --force, such files are deleted too,
      and missing history does not prevent the deletion. Any other failure still does. In the top directory, --delete needs --yes.
    `,
    examples: [
      ["List the versions", "$0 versions /notes.txt"],
      ["Restore the first version", "$0 restore /notes.txt@1"],
      ["Undelete a file", "$0 restore /draft.txt"],
      ["Undelete all files that match a pattern", "$0 restore '/photos/*.raw'"],
      ["Undelete a whole directory", "$0 restore -r /photos"],
      ["Show what an undo would change", "$0 restore -r --at 2h --delete --dry-run /docs"],
      ["Undo everything from the last two hours", "$0 restore -r --at 2h --delete /docs"],
    ],
  });

  readonly recursive = Option.Boolean("-r,--recursive", false, { description: "restore everything below a directory" });
  readonly at = atFlag("each file");
  readonly deletes = Option.Boolean("--delete", false, { description: "with -r and --at, delete files that did not exist then" });
  readonly dryRun = Option.Boolean("-n,--dry-run", false, { description: "with -r or --at, only print what would be done" });
  readonly force = Option.Boolean("--force", false, { description: "with --delete, delete even if history is missing" });
  readonly yes = topDirectoryFlag();
  readonly moved = Option.Boolean("--moved", false, { description: "with -r, also restore the old names of moved files" });
  readonly noVerify = Option.Boolean("--no-verify", false, { description: "do not read the content first, which is faster" });
  readonly files = Option.Rest({ name: "PATH[@V]", required: 1 });

  protected override readonly mutates = true;

  protected override writePurpose(): WritePurpose {
    return this.at === undefined ? "write" : "rollback";
  }

  override async run(output: Output): Promise<Exit> {
    checkMoment(this.at);
    if (this.deletes && !(this.recursive && this.at !== undefined))
      throw new QdfsError("BAD_USAGE", "--delete needs -r and --at");
    if (this.dryRun && !this.recursive && this.at === undefined) throw new QdfsError("BAD_USAGE", "--dry-run needs --at or -r");
    if (this.force && !this.deletes) throw new QdfsError("BAD_USAGE", "--force needs --delete");
    if (this.moved && (!this.recursive || this.at !== undefined))
      throw new QdfsError("BAD_USAGE", "--moved needs -r, and cannot be used with --at");
    if (this.recursive) return await this.#restoreTrees(output);
    // The trash lists deleted directories, too, by the names of their markers.
    const wanted = typedItems(
      this.files,
      (text) => (isMarker(text) ? { path: parseName(text), version: 0 } : parseVersionedPath(text)),
      "files",
    );
    return await this.withClient(async (client) => {
      const moment = await openMoment(client, output, this.at);
      if (moment !== undefined) {
        const rollback = new Rollback(moment, output, this);
        const found = await expandPatterns(client, output, wanted, (directory) => moment.names(directory, { filesOnly: true }));
        return await forEachItem(output, found, (file) => rollback.file(file, FOR_DIRECTORIES));
      }
      const files = await expandPatterns(client, output, wanted, (directory, { version }) =>
        restorable(client, directory, version !== 0),
      );
      const restoreOne = await restorer(client, output, this);
      return await forEachItem(output, files, async ({ path, version }) => {
        try {
          await restoreOne({ path, version });
        } catch (error) {
          if (codeOf(error) !== "NOT_FOUND" || !(await isDeletedDirectory(client, path))) throw error;
          throw new QdfsError("BAD_USAGE", `${path} was a directory: ${FOR_DIRECTORIES}`, { path });
        }
      });
    });
  }

  async #restoreTrees(output: Output): Promise<Exit> {
    const wanted = typedItems(this.files, (text) => ({ path: parseDirectoryPath(text) }), "trees");
    if (this.deletes && wanted.some((item) => meansAllBuckets(item, true))) requireConsent(this);
    return await this.withClient(async (client) => {
      const moment = await openMoment(client, output, this.at);
      if (moment !== undefined) {
        const rollback = new Rollback(moment, output, this);
        const found = await expandPatterns(client, output, wanted, (directory) => moment.names(directory, { orNow: true }));
        const swept = this.deletes ? await sweptByPaths(client, wanted, found, true) : undefined;
        if (swept !== undefined) {
          if (wanted.some(spellsNoName)) requireConsent(this);
          const { warnOfEmptying } = await import("../../locations/deletion-warnings.ts");
          await warnOfEmptying(client, output, this, `${swept}, unless it existed at that time`);
        }
        return await rollback.trees(found.map(({ path }) => path));
      }
      const report = new BatchReport(output);
      const restoreOne = await restorer(client, output, this);
      const locations = (directory: Path) => withDirectories(restorable(client, directory, false, this.moved), directory);
      for (const { path } of await expandPatterns(client, output, wanted, locations))
        await restoreTrash(client, output, report, path, this.moved, restoreOne);
      output.notice(`${formatFiles(report.done)} ${this.dryRun ? "would be " : ""}restored`);
      return report.finish();
    });
  }
}

async function isDeletedDirectory(client: Client, path: Path): Promise<boolean> {
  for await (const deleted of client.trash(path, { limit: 1, withMoved: true })) return deleted.path !== path;
  return false;
}

/** The deleted paths below a directory. With `orExists`, the existing ones follow. */
async function* restorable(client: Client, directory: Path, orExists: boolean, withMoved = orExists): AsyncIterable<Path> {
  for await (const { path } of client.trash(directory, { withMoved })) yield path;
  if (orExists) for await (const { path } of client.list(directory, { recursive: true })) yield path;
}

/** Each path, after all directories above it. */
async function* withDirectories(names: AsyncIterable<Path>, top: Path): AsyncIterable<Candidate> {
  for await (const name of names) yield* candidatesOf(name, top);
}

async function restoreTrash(
  client: Client,
  output: Output,
  report: BatchReport,
  directory: Path,
  withMoved: boolean,
  restoreOne: RestoreOne,
): Promise<void> {
  const takesMoved = withMoved || (await hasOnlyOldNames(client, directory));
  const trash = client.trash(directory, { withMoved: takesMoved, allowIncomplete: true });
  const listed = new Set<Path>();
  await manyAtOnce(output, directory, trash, ({ path, moved }) => {
    listed.add(path);
    return attemptAny(report, path, () => restoreOne({ path, version: 0 }, moved));
  });
  output.failLater(listingFailure(directory, trash));
  let skipped = 0;
  if (!takesMoved && trash.incomplete === "")
    for await (const { path, moved } of client.trash(directory, { withMoved: true, allowIncomplete: true }))
      if (moved && !listed.has(path)) skipped += 1;
  if (skipped > 0) output.notice(`skipped the old names of moved files (${formatCount(skipped)}); add --moved to restore them`);
  if (report.isEmpty && trash.incomplete === "")
    throw new QdfsError("NOT_FOUND", `no deleted file below ${directory} is kept`, { path: directory });
}

/** Whoever names a directory that has neither files nor a trash can only mean what was moved out of it. */
async function hasOnlyOldNames(client: Client, directory: Path): Promise<boolean> {
  const first = { recursive: true, limit: 1, allowIncomplete: true };
  for (const listing of [client.trash(directory, first), client.list(directory, first)])
    if (((await ifFound(Array.fromAsync(listing))) ?? []).length > 0 || listing.incomplete !== "") return false;
  return true;
}

/** With `isMoved`, version 0 is the file that was moved away, even if the name also keeps a deleted one. */
type RestoreOne = (file: TypedFile, isMoved?: boolean) => Promise<void>;

async function restorer(client: Client, output: Output, { dryRun, noVerify }: RestoreCommand): Promise<RestoreOne> {
  const [{ Buckets }, { realRuntime }] = await Promise.all([
    import("../../../frontends/buckets/buckets.ts"),
    import("../../../adapters/runtime/runtime.ts"),
  ]);
  const store = { client, buckets: new Buckets(client, realRuntime("quiet")) };
  if (dryRun)
    return async ({ path, version }, isMoved = false) => {
      const { source } = await sourceOf(client, path, version, isMoved);
      if (source === undefined) throw new QdfsError("NOT_FOUND", `${path} is no longer in the trash`, { path });
      await requireRestorable(store, path, source, false);
      await previewRestore(client, output, path, source.version);
    };
  const restoring =
    (isMoved: boolean) =>
    async ({ path, version }: TypedFile) => {
      const { source, tombstone } = (await ifFound(sourceOf(client, path, version, isMoved))) ?? {};
      if (source !== undefined) await requireRestorable(store, path, source, !noVerify);
      if (source === undefined || tombstone === undefined) return await client.restore(path, version, { by: author() });
      // If somebody has restored or written the file meanwhile, their version stays.
      return await client.restore(path, source.version, { by: author(), ifVersion: storedId(tombstone) });
    };
  return async (file, isMoved = false) =>
    await sayRestored(client, output, await onVersion(client, output, file, restoring(isMoved), FOR_DIRECTORIES));
}

/**
 * The version that would be restored, and the tombstone that it would follow. If there is none, `Client.restore` explains why.
 */
async function sourceOf(
  client: Client,
  path: Path,
  version: number,
  isMoved: boolean,
): Promise<{ readonly source?: Version | undefined; readonly tombstone?: Version }> {
  if (version !== 0) return { source: await client.head(path, { version }) };
  const [tombstone] = await client.versions(path, { limit: 1 });
  if (!tombstone?.tombstone) return {};
  return { source: await (isMoved ? lastContent : deletedContent)({ client }, path), tombstone };
}
