/** Each of these mistakes disables one condition before the deletions of a purge. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

export const PURGE_GUARD_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/frontends/console/files/trash.ts", "test/frontends/console/trash.test.ts", [
    [
      "a repeated purge of an old name takes a deleted file",
      "isMoved ? undefined :",
      "false ? undefined :",
      "a repeated request",
    ],
  ]),
  ...disabledGuards("src/core/register/deleted-file.ts", "test/datanode/garbage/purge-guards.test.ts", [
    ["a purge takes the first name of a restored file", "? move : deletion", "? deletion : deletion", "its first name"],
  ]),
  ...disabledGuards("src/client/files/listing.ts", "test/datanode/garbage/purge-guards.test.ts", [
    ["the trash silently lacks a file at an unreadable old name", "this.incomplete ||= `the old", "void `the old", "cannot read"],
  ]),
  ...disabledGuards("src/datanode/coordinator/coordinator.ts", "test/datanode/garbage/purge-guards.test.ts", [
    ["a version that is current again is discarded as old", "newest.current.version > old.version &&", "", "current again"],
  ]),
  ...disabledGuards("src/datanode/garbage/expiry/no-trash-collector.ts", "test/datanode/garbage/purge-guards.test.ts", [
    ["a later deletion is erased with an earlier one", "head.current.writtenAtMs <= deletedAtMs &&", "", "bare tombstone"],
    ["a tombstone with versions is erased early", "&& head.history.length === 0", "", "bare tombstone"],
    ["a tombstone with an archive is erased early", "&& newestArchived(head) === 0", "", "bare tombstone"],
    ["a tombstone goes while its client may retry", "add(erase, TOMBSTONE_KEPT_MS)", "add(erase, 0)", "bare tombstone"],
    ["a sweep erases fresh tombstones", "nowMs - TOMBSTONE_KEPT_MS", "nowMs", "a sweep leaves"],
  ]),
  ...disabledGuards("src/datanode/garbage/expiry/purge.ts", "test/datanode/garbage/purge-guards.test.ts", [
    ["a sweep purges a bucket that has a trash again", "this.#isAutomatic && !settings.hasNoTrash", "false", "trash again"],
    ["a sweep cuts off downloads", 'this.#isAutomatic ? "replaced"', 'false ? "replaced"', "a sweep leaves"],
    [
      "a purge ignores an archive without settings",
      "&& newestArchived(head) === 0) return false",
      ") return false",
      "lost its settings",
    ],
    ["a purge erases delete markers", "isFile && (await this.#skips(name, seen))", "false", "delete marker"],
    ["a dry run aborts uploads", "this.#scope.dryRun || (await this.#parts", "(await this.#parts", "dry run"],
    ["a dry run removes parts", "else if (!dryRun) await", "else await", "dry run"],
    ["a dry run collects chunks", "if (dryRun) return;", "", "dry run"],
    ["a purge takes the archive of any file", "!isCovered(head) ||", "", "archived versions"],
    ["a purge takes a version that was current a moment ago", "hasStayedOld(version, head, newest) &&", "", "then deleted"],
    ["a purge takes young archived versions", "version.writtenAtMs > this.#scope.beforeMs", "false", "archived versions"],
    ["a purge takes the archive of a re-created file", "this.#scope.versions || isCovered(newest)", "true", "archive of"],
    ["a purge takes the history of a re-created file", "if (!covers(scope, head)) return [];", "", "written again"],
    [
      "a purge takes the history of a reused name",
      "&& current.operation.random === head.current.operation.random",
      "",
      "written again",
    ],
    [
      "a purge takes the old name of a live file",
      "return deletion?.tombstone && deletion.writtenAtMs",
      "return deletion?.writtenAtMs",
      "old name",
    ],
    [
      "a purge takes the old name of a recent deletion",
      "deletion?.tombstone && deletion.writtenAtMs <= beforeMs",
      "deletion?.tombstone",
      "old name",
    ],
    ["a purge of old versions takes a deleted file", "version > deletion.version", "true", "earlier deleted file"],
    ["a purge takes a deleted file outside its path", "{ ...this.#scope, trash: false }", "this.#scope", "earlier deleted file"],
    [
      "a purge takes a recent deletion at an old name",
      "undefined && deletion.writtenAtMs <= beforeMs",
      "undefined",
      "earlier deleted file",
    ],
    ["an old name counts as trash", "versions || (trash && !hasVersions)", "versions || trash", "old name"],
    ["a purge takes recent deletions", "&& head.current.writtenAtMs <= beforeMs", "", "recently deleted"],
    ["a purge aborts young uploads", "&& upload.current.writtenAtMs <= beforeMs", "", "running upload"],
    ["a purge removes the parts of running uploads", "if (isLive(upload)) {", "if (false) {", "inline parts"],
    ["a purge aborts uploads outside its path", "if (isAtOrBelow(fileOf(name), prefix))", "", "running upload"],
    [
      "a purge aborts an upload that has begun again",
      "remove(upload, OPERATION_BUDGET_MS, head.current)",
      "remove(upload, OPERATION_BUDGET_MS)",
      "begins again",
    ],
    ["a purge collects chunks outside its path", "isAtOrBelow(fileOf(owner), this.#scope.prefix)", "true", "running upload"],
    ["a purge collects the chunks of running puts", "put && isSpared", "false && isSpared", "running upload"],
    ["every purge aborts puts", "isAborted = uploads &&", "isAborted =", "running upload"],
    ["a purge aborts young puts", "&& nowMs - quietMs <= beforeMs", "", "running upload"],
    ["a purge collects chunks that are being proposed", 'put?.stage !== "proposing"', "true", "being proposed"],
    [
      "a purge erases tombstones that it does not cover",
      "return covers(scope, head) && head.history",
      "return head.history",
      "recently deleted",
    ],
    ["a purge erases a tombstone with locked versions", "&& head.history.length === 0", "", "locked version"],
    ["a purge erases a tombstone with a locked archive", "&& newestArchived(head) === 0;", ";", "locked version"],
  ]),
  ...disabledGuards("src/datanode/garbage/expiry/purge.ts", "test/datanode/garbage/purge.test.ts", [
    ["a purge ignores versioning", "settings.periods.length === 0 &&", "", "unless it is named"],
    ["a purge ignores locks in the archive", "if (this.#isLocked(version))", "if (false)", "unless it is named"],
    ["a purge ignores locks in the head", "!this.#isLocked(version)", "true", "unless it is named"],
    ["a dry run discards archived versions", 'this.#scope.dryRun ? "discarded"', 'false ? "discarded"', "unless it is named"],
    ["a dry run drops versions", "dropped.length > 0 && !this.#scope.dryRun", "dropped.length > 0", "only counts"],
    ["a dry run erases tombstones", "if (this.#scope.dryRun) return;", "", "only counts"],
    ["emptying the trash drops old versions", "return versions && hasVersions", "return hasVersions", "only the kinds"],
    ["purging versions empties the trash", ": trash;", ": true;", "only the kinds"],
    ["a purge takes recently replaced versions", ".writtenAtMs <= scope.beforeMs", ".writtenAtMs <= Infinity", "only the kinds"],
  ]),
  ...disabledGuards("src/client/files/multipart.ts", "test/client/multipart.test.ts", [
    ["P21: a completion takes a replaced inline part", "checksumOf(content) !== version.checksum", "false", "has replaced"],
  ]),
  ...disabledGuards("src/datanode/coordinator/decider.ts", "test/client/multipart.test.ts", [
    ["P21: inline parts go while their upload is open", "this.#mutate.remove && isMultipart", "isMultipart", "outlives"],
  ]),
  ...disabledGuards("src/datanode/garbage/expiry/purge-scan.ts", "test/datanode/garbage/purge.test.ts", [
    ["a purge takes names that only begin like its path", "prefix: markerOf(prefix),", "prefix: prefix,", "only counts"],
    ["a purge of a directory takes everything", 'prefix === "/" ?', "true ?", "only counts"],
  ]),
  ...disabledGuards("src/datanode/garbage/expiry/purge-service.ts", "test/datanode/garbage/purge-guards.test.ts", [
    ["P81: a purge forgets its counts with its last answer", "if (answered) return answered;", "", "arrives twice"],
    [
      "a request continues a purge with another scope",
      "[id, prefix, beforeMs, trash, versions, uploads, versioned, dryRun]",
      "[id]",
      "same ID",
    ],
    ["a purge continues without its client", "> ABANDONED_MS", "> Infinity", "client has gone"],
  ]),
];
