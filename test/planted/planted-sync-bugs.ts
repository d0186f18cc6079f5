/** Mistakes of `sync` and other copies between trees, one for each guard of a deletion or overwrite. */
import type { UnitTestBug } from "./planted-bug.ts";

const DELETIONS = "test/host/sync/deletions.test.ts";
const LOCAL_FILES = "test/host/sync/local-files.test.ts";
const EXISTING_FILE = "test/host/local/existing-file.test.ts";
const LEFT_OUT = "test/host/minio/left-out.test.ts";

export const SYNC_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  // Whether anything may be deleted.
  {
    name: "sync-deletes-unasked",
    wrong: "a sync deletes without --delete",
    edits: [{ file: "src/cli/commands/files/sync.ts", find: "delete: this.deletes,", replace: "delete: true," }],
    test: DELETIONS,
  },
  {
    name: "sync-dry-run-writes",
    wrong: "a dry run copies and deletes",
    edits: [{ file: "src/host/sync/sync-tree.ts", find: "options.dryRun ? DRY_RUN : writerOf", replace: "writerOf" }],
    test: DELETIONS,
  },
  {
    name: "sync-deletes-own-source",
    wrong: "--delete is accepted although the source is inside the target",
    edits: [{ file: "src/cli/commands/files/sync.ts", find: "(inner === source && !deletes)", replace: "inner === source" }],
    test: DELETIONS,
  },
  {
    name: "sync-wrong-pattern-accepted",
    wrong: "--delete is accepted with a pattern that fails to protect its files",
    edits: [
      {
        file: "src/cli/commands/files/sync.ts",
        find: "this.deletes && mistakes.some(({ exposesFiles }) => exposesFiles)",
        replace: "false",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-file-as-source-in-cluster",
    wrong: "a file in the cluster is taken for a source directory",
    edits: [{ file: "src/cli/commands/files/sync.ts", find: "refusesFile: true", replace: "refusesFile: false" }],
    test: DELETIONS,
  },
  {
    name: "sync-file-as-local-source",
    wrong: "a local file is not refused as a source directory",
    edits: [{ file: "src/host/sync/walk.ts", find: 'if (top.kind !== "directory")', replace: "if (false)" }],
    test: DELETIONS,
  },
  {
    name: "sync-deletes-after-failure",
    wrong: "a sync deletes although a file could not be copied",
    edits: [
      {
        file: "src/host/sync/sync-tree.ts",
        find: "const deletes = report.batch.failed === 0;",
        replace: "const deletes = true;",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-unreadable-directory-overlooked",
    wrong: "a directory that cannot be read counts as empty",
    edits: [
      {
        file: "src/host/sync/walk.ts",
        find: "options.failed(entry.location, asLocalFailure(error, entry.location));",
        replace: "",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-left-out-unreported",
    wrong: "objects that a move has left out do not keep a sync from deleting",
    edits: [{ file: "src/host/sync/sync-tree.ts", find: "await sides.source.reportLeftOut?.(report.onFailure);", replace: "" }],
    test: DELETIONS,
  },
  {
    name: "sync-empty-source-accepted",
    wrong: "a source without files empties the target",
    edits: [{ file: "src/host/sync/extras.ts", find: "if (wasSourceEmpty) throw emptySource(sides);", replace: "" }],
    test: DELETIONS,
  },
  {
    name: "sync-directory-counts-as-content",
    wrong: "a source that has only lost+found does not count as empty",
    edits: [
      {
        file: "src/host/sync/sync-tree.ts",
        find: 'if (item.kind !== "directory") isSourceEmpty',
        replace: 'if (item.name !== "") isSourceEmpty',
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-incomplete-last-listing-accepted",
    wrong: "an incomplete listing decides which local files are spared",
    edits: [
      {
        file: "src/host/sync/extras.ts",
        find: "source.items(refusing)",
        replace: "source.items(failed)",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-incomplete-listing-forgotten",
    wrong: "a side does not note that its listing was incomplete",
    edits: [
      {
        file: "src/host/sync/cluster-side.ts",
        find: "if (failure !== undefined) return failed(this.#root, failure); if (isEmpty) {",
        replace: "if (isEmpty) {",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-incomplete-page-forgotten",
    wrong: "a file is deleted because an incomplete page lacks it",
    edits: [
      {
        file: "src/host/sync/ordered-lookups.ts",
        find: "limit: LIST_PAGE_MAX }",
        replace: "limit: LIST_PAGE_MAX, allowIncomplete: true }",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-unmounted-source-overlooked",
    wrong: "all files count as deleted after their directory was unmounted",
    edits: [
      {
        file: "src/host/sync/local-side.ts",
        find: "this.#listed !== undefined && identityOf(this.#root) !== this.#listed",
        replace: "false",
      },
    ],
    test: LOCAL_FILES,
  },
  // Which items are deleted.
  {
    name: "sync-source-unasked",
    wrong: "an item is deleted although the source has it",
    edits: [
      {
        file: "src/host/sync/extras.ts",
        find: "(await source.find(item)) === undefined || source.isAlias(item.name)",
        replace: "true",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-root-deleted",
    wrong: "the root of the target is deleted if the source has no marker",
    edits: [{ file: "src/host/sync/extras.ts", find: 'item.name === "" || ', replace: "" }],
    test: DELETIONS,
  },
  {
    name: "sync-impossible-name-deleted",
    wrong: "an item is deleted because the source cannot hold its name",
    edits: [{ file: "src/host/sync/extras.ts", find: "failed(item.location, error); return false;", replace: "return true;" }],
    test: DELETIONS,
  },
  {
    name: "sync-failed-lookup-deletes",
    wrong: "an item is deleted if the source fails to look it up",
    edits: [
      {
        file: "src/host/sync/extras.ts",
        find: 'error.code !== "BAD_PATH") throw error;',
        replace: 'error.code !== "BAD_PATH") return true;',
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-local-error-means-missing",
    wrong: "any error of the local disk means that a file is missing",
    edits: [
      {
        file: "src/host/sync/local-side.ts",
        find: "if (isMissing(error)) return undefined;",
        replace: 'if (systemCode(error) !== "") return undefined;',
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-left-out-means-missing",
    wrong: "a left-out object counts as missing if the record cannot be read",
    edits: [{ file: "src/host/sync/cluster-side.ts", find: "this.#mayHaveLeftOut = true;", replace: "" }],
    test: LEFT_OUT,
  },
  {
    name: "sync-alias-deleted",
    wrong: "a local file is deleted although the source has it under an alias",
    edits: [{ file: "src/host/sync/extras.ts", find: " || target.isAlias(unmarked(key))", replace: "" }],
    test: DELETIONS,
  },
  {
    name: "sync-unmarked-directory-deleted",
    wrong: "a local directory is deleted because it has no marker at the source",
    edits: [{ file: "src/host/sync/extras.ts", find: "[...above.map(markerOf), keyOf(listed)]", replace: "[keyOf(listed)]" }],
    test: DELETIONS,
  },
  {
    name: "sync-excluded-local-file-deleted",
    wrong: "an excluded local file is deleted",
    edits: [{ file: "src/host/sync/walk.ts", find: "if (isIgnored || (", replace: "if ((" }],
    test: DELETIONS,
  },
  {
    name: "sync-excluded-stored-file-deleted",
    wrong: "an excluded file in the cluster is deleted",
    edits: [
      {
        file: "src/host/sync/cluster-side.ts",
        find: "if (this.#options.ignored?.(item) !== true) yield item; else",
        replace: 'if (item.location !== "") yield item; else',
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-occupied-directory-deleted",
    wrong: "a directory is deleted although an excluded file stays in it",
    edits: [{ file: "src/host/sync/sync-tree.ts", find: "if (!target.occupied.has(directory.name)) await", replace: "await" }],
    test: DELETIONS,
  },
  {
    name: "sync-irregular-file-deleted",
    wrong: "a local pipe, socket or unfinished download is deleted",
    edits: [
      { file: "src/host/sync/walk.ts", find: "!(withAbandoned && isAbandoned(entry.name)) &&", replace: "!withAbandoned &&" },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-running-download-deleted",
    wrong: "the temporary file of a running process counts as abandoned",
    edits: [
      { file: "src/host/local/replace-file.ts", find: "host === HOST && !isRunning(Number(pid))", replace: "host === HOST" },
    ],
    test: LOCAL_FILES,
  },
  {
    name: "sync-foreign-download-deleted",
    wrong: "the temporary file of another machine counts as abandoned",
    edits: [
      {
        file: "src/host/local/replace-file.ts",
        find: "host === HOST && !isRunning(Number(pid))",
        replace: "host !== undefined && !isRunning(Number(pid))",
      },
    ],
    test: LOCAL_FILES,
  },
  {
    name: "sync-deletes-behind-link",
    wrong: "files behind a symbolic link in the target are deleted",
    edits: [
      {
        file: "src/host/sync/walk.ts",
        find: "const isFollowed = follow && entry.isSymbolicLink();",
        replace: "const isFollowed = entry.isSymbolicLink();",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-newer-version-deleted",
    wrong: "a file in the cluster is deleted although it was replaced since it was listed",
    edits: [{ file: "src/host/sync/cluster-side.ts", find: "{ ifVersion, by: author() }", replace: "{ by: author() }" }],
    test: DELETIONS,
  },
  {
    name: "sync-resized-file-deleted",
    wrong: "a local file is deleted although its size has changed since it was listed",
    edits: [{ file: "src/host/sync/local-side.ts", find: "now.sizeBytes !== sizeBytes || ", replace: "" }],
    test: DELETIONS,
  },
  {
    name: "sync-rewritten-file-deleted",
    wrong: "a local file is deleted although its time has changed since it was listed",
    edits: [{ file: "src/host/sync/local-side.ts", find: " || now.modifiedAtMs !== modifiedAtMs", replace: "" }],
    test: DELETIONS,
  },
  {
    name: "sync-filled-directory-deleted",
    wrong: "a local directory is deleted with a file that is new in it",
    edits: [{ file: "src/host/sync/local-side.ts", find: "rmdir(location)", replace: "rm(location, { recursive: true })" }],
    test: DELETIONS,
  },
  // Which files are overwritten.
  {
    name: "sync-alias-overwritten",
    wrong: "a file overwrites an earlier one whose name differs only in case",
    edits: [
      {
        file: "src/host/sync/name-claims.ts",
        find: "listed !== undefined && similar[0] !== undefined",
        replace: 'listed === "" && similar[0] !== undefined',
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-alias-in-flight-overlooked",
    wrong: "a name is checked before the earlier file of a similar name is written",
    edits: [{ file: "src/host/sync/name-claims.ts", find: "if (similar.length > 0) await options.written();", replace: "" }],
    test: DELETIONS,
  },
  {
    name: "sync-dry-run-renames",
    wrong: "a dry run renames a local file to its alias",
    edits: [{ file: "src/host/sync/name-claims.ts", find: " && !options.dryRun", replace: "" }],
    test: DELETIONS,
  },
  {
    name: "sync-writes-through-link",
    wrong: "a large file overwrites what a symbolic link in its place leads to",
    edits: [
      {
        file: "src/host/sync/local-side.ts",
        find: "attributes, true, download.large",
        replace: "attributes, false, download.large",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-writes-below-link",
    wrong: "files are written into a directory that a symbolic link leads to",
    edits: [
      {
        file: "src/host/local/local-tree.ts",
        find: "if (!lstatSync(directory).isDirectory()) throw fileInTheWay(directory);",
        replace: "",
      },
    ],
    test: LOCAL_FILES,
  },
  {
    name: "sync-name-leads-out",
    wrong: "a name with .. leads out of the local directory",
    edits: [{ file: "src/host/local/local-tree.ts", find: '"/./", "/../",', replace: '"/./",' }],
    test: DELETIONS,
  },
  {
    name: "sync-pipe-replaced",
    wrong: "a file replaces a local pipe or device",
    edits: [
      {
        file: "src/host/local/local-target.ts",
        find: "kind !== undefined && !kind.isFile() && !kind.isSymbolicLink()",
        replace: "false",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "sync-small-download-replaces",
    wrong: "a small download replaces a file that it was to keep",
    edits: [{ file: "src/host/sync/local-side.ts", find: "if (keepsExisting) refuseExisting(location.file);", replace: "" }],
    test: EXISTING_FILE,
  },
  {
    name: "sync-large-download-replaces",
    wrong: "a large download replaces a file that has appeared meanwhile",
    edits: [{ file: "src/host/local/existing-file.ts", find: "yield* bytes; refuseExisting(target);", replace: "yield* bytes;" }],
    test: EXISTING_FILE,
  },
];
