import { relative, resolve } from "node:path";
import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { type Exit, ignoreFailure, QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { parseDirectoryPath, ROOT } from "../../../core/base/path.ts";
import { markerOf } from "../../../core/base/register-name.ts";
import { nameBelow } from "../../../core/base/relative-path.ts";
import { ClusterSide, type ClusterSideOptions } from "../../../host/sync/cluster-side.ts";
import { type FilteredTrees, filterMistakes } from "../../../host/sync/filter-mistakes.ts";
import { type IgnoreFilter, ignoredBy } from "../../../host/sync/ignored.ts";
import type { KnownCopies } from "../../../host/sync/known-copies.ts";
import { LocalSide, type LocalSideOptions } from "../../../host/sync/local-side.ts";
import { LackingProperties } from "../../../host/sync/properties.ts";
import type { TreeItem, TreeSide } from "../../../host/sync/side.ts";
import { WriteCommand } from "../../base/write-command.ts";
import { compatibilityFlag, topDirectoryFlag } from "../../flags/options.ts";
import { unencryptedFlag } from "../../flags/unencrypted-flag.ts";
import { widerAccessFlag } from "../../flags/wider-access-flag.ts";
import { type Location, NAMED, parseLocation } from "../../locations/clusters.ts";
import type { Deletion } from "../../locations/deletion-warnings.ts";
import { noteStayingBucket } from "../../locations/staying-bucket.ts";
import { requireConsent, sweptBySync } from "../../locations/top-directory.ts";
import type { Output } from "../../output/output.ts";
import { syncRecordOf } from "../../transfers/sync-record.ts";
import { copyTree } from "../../transfers/tree-report.ts";

/** A warning names at most this many files and directories. */
const NAMES_SHOWN_MAX = 10;

const NOT_A_BACKUP = "a sync carries no earlier versions, bucket settings, users, keys or encryption; `qdfs backup --to` does";

export class SyncCommand extends WriteCommand {
  static override paths = [["sync"]];
  static override usage = Command.Usage({
    details: `
      Synchronizes the directory TARGET with SOURCE, and copies only the files that have changed. A path in the cluster is
      written as qdfs:/PATH, or as NAME:/PATH for a named cluster (see \`qdfs help cluster\`). Within one cluster, \`qdfs cp
      -r\` needs less time and space, because its copies share chunks.

      A file is copied if its content differs, even if its size and its modification time are the same. If only the time
      differs, the time and the permission bits are copied, and the cluster keeps no new version. The command records in
      ~/.cache/qdfs/sync which files it has compared, and does not read them again until they change. In a container, set
      XDG_CACHE_HOME to a volume. With --checksum, it ignores that record, and compares permission bits instead of times. Without
      that flag, it does not notice a file in which only the permission bits have changed.

      Between clusters, files keep their content type, headers, metadata, tags and ETag. A local copy has none of these, and no
      copy has locks, ACLs, owners, earlier versions, bucket settings, users or keys. The command says what the copy lacks.
      \`qdfs backup --to\` saves the whole store.

      Each file is replaced atomically, but the directory as a whole is not. After an interruption, run the same command again.

      --delete deletes nothing if a file could not be copied, or if SOURCE has no files, which may mean that a disk is not
      mounted. If TARGET is qdfs:/ or /, it needs --yes. Before it empties whole buckets, the command names those without a trash,
      and prints the command that brings the other files back. A bucket with settings stays, empty, until \`qdfs bucket rm\`.

      On a case-insensitive file system, a file whose name has changed only in case is renamed. Of two names that differ only in
      case, the second is skipped, and the command fails.

      Patterns have the syntax of .gitignore. Excluded files are neither copied nor deleted. With --include alone, only matching
      files are synchronized. Together with --exclude, --include makes exceptions to the exclusions. The command warns of a
      pattern that can never match, such as ./uploads in place of /uploads. If that pattern was meant to protect files from
      --delete, the command changes nothing and fails.
    `,
    examples: [
      ["Back up a directory", "$0 sync photos qdfs:/photos"],
      ["Also delete files that no longer exist in the source", "$0 sync --delete photos qdfs:/photos"],
      ["Show what would happen", "$0 sync --delete --dry-run photos qdfs:/photos"],
      ["Restore the backup", "$0 sync qdfs:/photos photos"],
      ["Copy to another cluster", "$0 sync qdfs:/photos office:/photos"],
      ["Exclude some files", "$0 sync --exclude node_modules --exclude '*.tmp' . qdfs:/work"],
    ],
  });

  readonly deletes = Option.Boolean("--delete", false, { description: "delete what is in TARGET but not in SOURCE" });
  readonly byChecksum = Option.Boolean("--checksum", false, {
    description: "compare content and permission bits instead of times; reads all files of the same size",
  });
  readonly force = Option.Boolean("-f,--force", false, {
    description: "copy to a cluster even if a file and a directory get the same name there",
  });
  readonly dryRun = Option.Boolean("-n,--dry-run", false, { description: "only print what would be done" });
  readonly exclude = Option.Array("--exclude", [], { description: "PATTERN exclude matching files; may be repeated" });
  readonly include = Option.Array("--include", [], { description: "PATTERN include matching files; may be repeated" });
  readonly acceptsWiderAccess = widerAccessFlag();
  readonly acceptsUnencrypted = unencryptedFlag();
  readonly yes = topDirectoryFlag();
  readonly habitual = compatibilityFlag("-a,-r,-P,--archive,--recursive,--progress");
  readonly source = Option.String({ name: "SOURCE" });
  readonly target = Option.String({ name: "TARGET" });

  protected override readonly mutates = true;

  protected override get needsNamedStore(): boolean {
    return this.deletes && !this.dryRun;
  }

  override async run(output: Output): Promise<Exit> {
    const [source, target] = [parseLocation(this.source), parseLocation(this.target)];
    if (source === undefined && target === undefined) {
      const path = NAMED.exec(this.target)?.[2] ?? this.target;
      const example = path.startsWith("/") ? path : `/${path}`;
      throw new QdfsError("BAD_USAGE", `both places are local; in the cluster, TARGET is qdfs:${example}`);
    }
    if (this.deletes && target !== undefined && parseDirectoryPath(target.path) === ROOT) requireConsent(this);
    if (this.deletes && target === undefined && resolve(this.target) === "/") requireConsent(this, "all over this machine");
    const ignored = ignoredBy(this.exclude, this.include);
    return await this.withClients(source, target, async (client, other) => {
      const from = sideOf(client, this.source, source, { ignored, refusesFile: true });
      if (source !== undefined && target !== undefined && client.map.clusterId === other.map.clusterId)
        refuseOverlap(parseDirectoryPath(source.path), parseDirectoryPath(target.path), this.deletes, ignored);
      if (source !== undefined && target !== undefined) {
        const { checkSync } = await import("../../locations/bucket-copy.ts");
        const directory = parseDirectoryPath(source.path);
        await checkSync({ client, directory }, { client: other, directory: parseDirectoryPath(target.path) }, this);
      }
      const deletion = { cluster: target?.cluster ?? this.cluster, supernode: this.supernode, dryRun: this.dryRun };
      const to = sideOf(other, this.target, target, {
        ignored,
        refusesCollisions: !this.force,
        withAbandoned: true,
        onBucketStays: (bucket) => noteStayingBucket(output, deletion, bucket),
      });
      await this.#checkFilters(output, {
        roots: [...spellingsOf(this.source, source), ...spellingsOf(this.target, target)],
        scan: async (see) => {
          const watching =
            (isInSource: boolean): IgnoreFilter =>
            (item) => {
              see(item, isInSource);
              return ignored(item);
            };
          await readThrough(sideOf(client, this.source, source, { ignored: watching(true) }));
          await readThrough(sideOf(other, this.target, target, { ignored: watching(false) }));
        },
      });
      const swept = (await this.#sweptFromTop(client, source, other, target).catch(ignoreFailure)) ?? [];
      await warnBefore(other, output, deletion, swept);
      const lacks = new LackingProperties();
      const known = this.#knownCopies(from, to, other);
      using _saving = savedAtEnd(known, output);
      const report = await copyTree({ source: from, target: to }, output, {
        same: this.byChecksum ? "content and mode" : "content and time",
        known,
        delete: this.deletes,
        keepsCustomerKeyFiles: true,
        dryRun: this.dryRun,
        lacks,
      });
      if (this.dryRun && target !== undefined && (report.totals.files || report.totals.deleted))
        await other.checkWritable(markerOf(parseDirectoryPath(target.path)));
      if (lacks.text !== "") output.notice(`the copy ${this.dryRun ? "would lack" : "lacks"} ${lacks.text}`);
      if (source !== undefined) output.notice(NOT_A_BACKUP);
      if (output.options.json) output.row({ event: "done", ...report.totals, ...(lacks.text !== "" && { lacks: lacks.kinds }) });
      return report.finish();
    });
  }

  /** The record of the local directory, or else of the target. */
  #knownCopies(from: TreeSide, to: TreeSide, { map }: Client): KnownCopies | undefined {
    if (this.byChecksum) return undefined;
    const local = [from, to].find(({ isLocal }) => isLocal);
    return syncRecordOf(local ? resolve(local.locationOf("")) : `${map.clusterId}:${to.locationOf("")}`);
  }

  /** See `sweptBySync`. `client` belongs to the source, and `other` to the target. */
  async #sweptFromTop(
    client: Client,
    source: Location | undefined,
    other: Client,
    target: Location | undefined,
  ): Promise<readonly TreeItem[]> {
    if (!this.deletes || target === undefined || parseDirectoryPath(target.path) !== ROOT) return [];
    const from = sideOf(client, this.source, source, {});
    if (!(await from.exists())) return [];
    return await sweptBySync(other, ignoredBy(this.exclude, this.include), async (item) => {
      // In a cluster, `find` misses a directory that has no marker.
      if (!from.isLocal && item.kind === "directory") return await new ClusterSide(client, from.locationOf(item.name)).exists();
      return (await from.find(item).catch(ignoreFailure)) !== undefined;
    });
  }

  /** @throws QdfsError BAD_USAGE: --delete would reach files that a pattern was meant to protect */
  async #checkFilters(output: Output, trees: FilteredTrees): Promise<void> {
    const mistakes = await filterMistakes(this, trees);
    for (const { flag, pattern, message } of mistakes) output.warning(message, { flag, pattern, message });
    if (this.deletes && mistakes.some(({ exposesFiles }) => exposesFiles))
      throw new QdfsError("BAD_USAGE", "nothing was copied or deleted, because a pattern would not limit --delete", {
        hint: "correct the pattern, and try it with --dry-run",
      });
  }
}

/** Also saves the record if a signal ends the process, so that the next run does not read what this one has copied. */
function savedAtEnd(known: KnownCopies | undefined, output: Output): Disposable {
  const save = (): void => {
    process.off("exit", save);
    const failure = known?.save();
    if (failure) output.notice(`the next sync reads these files again, unless XDG_CACHE_HOME is writable: ${failure.message}`);
  };
  process.on("exit", save);
  return { [Symbol.dispose]: save };
}

async function warnBefore(client: Client, output: Output, deletion: Deletion, swept: readonly TreeItem[]): Promise<void> {
  if (swept.length === 0) return;
  const names = swept.slice(0, NAMES_SHOWN_MAX).map(({ location }) => location);
  const more = swept.length > names.length ? ` and ${swept.length - names.length} more` : "";
  const { warnOfEmptying } = await import("../../locations/deletion-warnings.ts");
  await warnOfEmptying(client, output, deletion, `from the top directory what the source lacks: ${names.join(", ")}${more}`);
}

function spellingsOf(text: string, location: Location | undefined): readonly string[] {
  if (location !== undefined) return [text, location.path, `.${location.path}`];
  return [text, resolve(text), `~/${relative(process.env.HOME ?? "/", text)}`];
}

/** Lists a tree. Unreadable items are skipped here, because the copy reports them. */
async function readThrough(side: TreeSide): Promise<void> {
  if (await side.exists()) for await (const _ of side.items(() => {}));
}

/** @throws QdfsError BAD_USAGE: each sync would copy the copy again, or delete its own source */
function refuseOverlap(source: Path, target: Path, deletes: boolean, ignored: IgnoreFilter): void {
  const [outer, inner] = source.length < target.length ? [source, target] : [target, source];
  if (inner === outer || !(outer === ROOT || inner.startsWith(markerOf(outer)))) return;
  const name = nameBelow(outer, inner);
  if ((inner === source && !deletes) || ignored({ name, kind: "directory" })) return;
  const why =
    inner === target ? `${source} cannot go into itself` : `${source} would be deleted itself, because it is in ${target}`;
  throw new QdfsError("BAD_USAGE", why, { hint: `--exclude /${name} leaves it out` });
}

function sideOf(
  client: Client,
  text: string,
  location: Location | undefined,
  options: ClusterSideOptions & LocalSideOptions,
): TreeSide {
  if (location === undefined) return new LocalSide(text, options);
  return new ClusterSide(client, parseDirectoryPath(location.path), options);
}
