/** Each of these mistakes disables one condition before the deletions of the garbage collectors. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

export const COLLECTOR_GUARD_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/datanode/garbage/expiry/tombstone-collector.ts", "test/datanode/garbage/tombstone-guards.test.ts", [
    ["the trash lasts an hour", "writtenAtMs >= graceMs;", "writtenAtMs >= 0;", "seven days"],
    ["a tombstone is not watched first", "if (watchedMs < watchMs", "if (Infinity < watchMs", "watched"],
    ["a second deletion inherits the watch of the first", "watched?.operationId === operationId ?", "watched ?", "watched"],
    [
      "a live file is watched like a tombstone",
      "this.#uploads.set(path, current.writtenAtMs); return;",
      "this.#uploads.set(path, current.writtenAtMs);",
      "seven days",
    ],
    ["a file expires like an upload", "if (isUpload(path)) this.#uploads", "this.#uploads", "a week"],
    ["an upload expires at once", "< UPLOAD_KEPT_MS;", "< 0;", "a week"],
    ["a newer tombstone is erased for a due one", "!sameBallot(accepted.ballot, ballot)", "false", "meanwhile"],
    ["a re-created file loses its history", "isSame(newest) ?", "true ?", "meanwhile"],
    [
      "a file that is deleted again loses its history",
      "&& sameOperation(current.operation, head.current.operation)",
      "",
      "meanwhile",
    ],
    ["the trash ends in a bucket with versioning", "await coordinator.keeps(path, head)", "false", "versioning"],
    ["the mark of a left-out object is purged", "|| head.leftOut", "", "left-out"],
    ["erasing begins before all replicas are ready", "late.length > 0", "false", "every replica"],
    ["a refusal to erase counts as consent", "erased?.ready === true", "true", "every replica"],
    ["a silent replica counts as ready to erase", "return messageOf(error);", "return undefined;", "every replica"],
    ["the home erases before the other replicas", "left.length > 0", "false", "every replica"],
    [
      "an expired upload is deleted without a precondition",
      "(name, OPERATION_BUDGET_MS, current)",
      "(name, OPERATION_BUDGET_MS)",
      "anew",
    ],
    ["a new upload expires with its predecessor", "current?.writtenAtMs !== writtenAtMs", "false", "anew"],
  ]),
  ...disabledGuards("src/datanode/garbage/expiry/tombstone-collector.ts", "test/datanode/garbage/purge-guards.test.ts", [
    ["a purge erases a newer tombstone", "|| !isDue(head)", "", "before its tombstone"],
  ]),
  ...disabledGuards("src/datanode/garbage/expiry/tombstone-collector.ts", "test/datanode/clocks.test.ts", [
    [
      "the trash ends by a DataNode's own clock",
      "this.#parts.clusterTime.passedMs(writtenAtMs)",
      "(this.#parts.runtime.clock.systemMs?.() ?? 0)",
      "a year ahead",
    ],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/orphan-watch.ts", "test/datanode/garbage/chunk-guards.test.ts", [
    ["orphans are collected at once", "orphan.sinceMs >= this.#ageMs", "orphan.sinceMs >= 0", "outlasts"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/orphan-watch.ts", "test/datanode/garbage/large-stores.test.ts", [
    ["a dropped version inherits the wait of its upload", "?.isWhole !== false", " === undefined", "whole hour"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/orphan-list.ts", "test/datanode/garbage/large-stores.test.ts", [
    ["the times of an earlier process are believed", "processId !== this.#processId ||", "", "earlier process"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/chunk-collector.ts", "test/datanode/garbage/chunk-guards.test.ts", [
    ["a put that outlasts the orphan age fails", "this.watch.forget(row.owner, uploadOf(row));", "", "outlasts"],
    ["chunks are deleted after a mere read", '"settleAnew"', '"settle"', "new ballot"],
    [
      "chunks are deleted whatever the settle shows",
      'ownedIn(owner, await this.#parts.coordinator.settledHead(owner, "settleAnew"))',
      "(_: string) => false",
      "committed",
    ],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/chunk-collector.ts", "test/datanode/garbage/auto-purge.test.ts", [
    ["a question about stripes finishes a put", "if (stripes) return;", "", "asks for its stripes"],
    ["an unfinished put is not recorded", "parts.unfinishedPuts.add(uploadOf(row))", "{}", "restarts twice"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/chunk-release.ts", "test/datanode/garbage/purge-guards.test.ts", [
    ["replaced chunks go at once", 'reason !== "replaced"', "true", "a sweep leaves"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/chunk-release.ts", "test/datanode/garbage/chunk-guards.test.ts", [
    ["discarded chunks go at once", "0 : DISCARDED_MS", "0 : 0", "discarded"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/chunk-collector.ts", "test/datanode/garbage/chunk-guards.test.ts", [
    ["a release takes the chunks of other owners", "fileOf(row.owner) === path &&", "", "another file"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/chunk-release.ts", "test/datanode/garbage/auto-purge.test.ts", [
    ["a large download gets no more time", "(1_000 * sizeBytes)", "(0 * sizeBytes)", "may be read: read$"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/chunk-release.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["keep-alives are ignored", "of running)", "of running.slice(0, 0))", "keep-alives"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/stray-collector.ts", "test/datanode/garbage/chunk-guards.test.ts", [
    ["a stray file is deleted at once", "&& ages >= 1", "", "without a row"],
    ["a named stray file is deleted", "owners.has(chunk) ||", "", "later page"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/owner-search.ts", "test/datanode/garbage/chunk-guards.test.ts", [
    ["only current versions keep stray files", "versionsOf(head)", "[head.current]", "later page"],
    ["only the first page of heads keeps stray files", 'while (after !== "")', "while (false)", "later page"],
    ["a missing list of heads counts as empty", "if (!scanned) throw", "if (!scanned) return; if (!scanned) throw", "lists no"],
    ["stray files are deleted without any replicas", "nodes.length === 0", "false", "no replicas"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/stray-collector.ts", "test/datanode/garbage/stray-files.test.ts", [
    ["a shard is deleted like a stray chunk", "strays.filter((name) => !isShardName(name))", "strays", "shard files"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/owner-search.ts", "test/datanode/garbage/stray-files.test.ts", [
    ["a stray file is deleted while replicas change", "number !== map.partitions[partition]?.number", "false", "have changed"],
    ["an unreadable head names no stray file", "if (!head) throw", "if (!head) return []; if (!head) throw", "cannot be read"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/chunk-collector.ts", "test/datanode/garbage/damaged-database.test.ts", [
    ["P66: a release frees the chunk of a hidden copy", "mayHideOwner?.(row) === true", "mayHideOwner === null", "row of a copy"],
    ["P66: every unnamed row counts as released", "this.#isReleased(row, head) ?", "true ?", "flipped"],
    [
      "P66: a repaired chunk counts as a failed put",
      "this.#unconfirmedWrites.get(keyOf(row)) !== undefined &&",
      "",
      "one search",
    ],
    ["P66: a damaged chunk index is believed", 'requireUndamaged(this.#parts.store, "chunks");', "", "failed put"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/unreleased-rows.ts", "test/datanode/garbage/damaged-database.test.ts", [
    ["P66: the true owner gets no row", "(await this.#restore(row))", "true", "owner"],
    ["P66: the heads of other replicas do not count", "|| names.has(rowName(row))", "", "another replica"],
    ["P66: a flipped upload ID is believed", "!isMisspelled(row)", "true", "without a checksum"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/head-search.ts", "test/datanode/garbage/damaged-database.test.ts", [
    ["P66: a hidden record counts as replaced", "newest < sequence", "false", "index of paths"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/owner-search.ts", "test/datanode/garbage/damaged-database.test.ts", [
    ["P66: a damaged DataNode counts as absent", 'codeOf(error) === "CORRUPT"', "false", "another DataNode"],
    ["P66: a search needs no quorum", "reaches(one, this.#need, answering)", "true", "read quorum"],
  ]),
  ...disabledGuards("src/datanode/chunks/stripe-records.ts", "test/datanode/garbage/damaged-database.test.ts", [
    ["P66: shards go with a damaged stripe", "&& !duplicates.has(shard)", "&& false", "shards stay"],
    ["P66: a damaged index gives up shards", 'isDamaged(this.#parts.store, "chunks")', "false", "hidden with"],
  ]),
  ...disabledGuards("src/datanode/migration/inventory-service.ts", "test/datanode/garbage/damaged-database.test.ts", [
    ["P66: a move trusts a damaged chunk index", 'requireUndamaged(this.#store, "chunks");', "", "a drain"],
  ]),
  ...disabledGuards("src/datanode/garbage/expiry/lifecycle-collector.ts", "test/datanode/garbage/lifecycle-guards.test.ts", [
    ["a rule deletes the marker of its bucket", 'key === "" ||', "", "bucket's own"],
    ["a rule expires a left-out object", "|| head.leftOut", "", "left-out"],
    ["a rule aborts young uploads", "hasPassed(abortAfterMs, current.writtenAtMs,", "hasPassed(0, 0,", "young"],
    ["any rule aborts uploads", "{ prefix, abortAfterMs }", "{ prefix, abortAfterMs = 1 }", "bucket's own"],
    [
      "a rule aborts a replaced part",
      "remove(upload, OPERATION_BUDGET_MS, current)",
      "remove(upload, OPERATION_BUDGET_MS)",
      "sent again",
    ],
    ["a rule expires files outside its filter", "ruleApplies(rule, key, current) &&", "", "prefix"],
    ["a rule expires young files", "&& isExpired(rule, current, passedMs)", "", "young"],
    ["a rule discards versions outside its filter", "ruleApplies(rule, key, version)", "true", "prefix"],
    ["a rule discards young versions", "!isDue(next, index)", "false", "young"],
    ["a rule discards a marker that hides an archive", "&& newestArchived(head) === 0", "", "archived"],
    ["a rule discards markers outside its prefix", "&& key.startsWith(rule.prefix)", "", "prefix"],
    ["any rule discards markers", "rule.expireMarkers &&", "", "young"],
    ["a rule discards a version that was current a moment ago", "hasStayedOld(version, seen, newest)", "true", "replaced again"],
    ["a rule does not wait for --keep", "clusterTime.passedMs(untilMs - keepMs) < untilMs", "false", "whole time"],
    ["the end of --keep ignores the retention", "index >= keptCount", "true", "retention"],
    [
      "the end of --keep empties the trash",
      "&& current.writtenAtMs <= clusterTime.agoMs(tombstoneGraceMs(policy))",
      "",
      "retention",
    ],
    ["the end of --keep takes live files", "hasLeftTrash = current.tombstone &&", "hasLeftTrash =", "retention"],
    ["the end of --keep discards current versions", "!hasLeftTrash ||", "", "retention"],
    [
      "the end of --keep ignores versioning",
      "&& !mustStay(versioned, { ...version, headers: {} }, next.writtenAtMs)",
      "",
      "suspended",
    ],
    ["the end of --keep discards delete markers", "|| !applies(current, current)", "", "suspended"],
    ["the end of --keep takes versions that it never kept", "isCovered(keep, version) &&", "", "mirror has ended"],
    ["the end of --keep revives a deleted file", "|| !hasOneVersion(this.#head(path) ?? head)", "", "whole time"],
    ["the end of --keep takes versions of any age", "&& next.writtenAtMs < sinceMs", "", "retention"],
  ]),
  ...disabledGuards("src/datanode/garbage/expiry/lifecycle-collector.ts", "test/datanode/garbage/lifecycle.test.ts", [
    ["a rule aborts uploads outside its prefix", "|| !key.startsWith(prefix)", "", "only the uploads"],
    [
      "a rule deletes a file that was written meanwhile",
      "remove(path, OPERATION_BUDGET_MS, current)",
      "remove(path, OPERATION_BUDGET_MS)",
      "found expired",
    ],
    ["a rule discards a marker that hides a version", "!hasOneVersion(head)", "false", "is behind it"],
    [
      "a removed rule still discards",
      "if (!(await this.#mayChange(path, settings))) return;",
      "await this.#mayChange(path, settings);",
      "just before",
    ],
  ]),
  ...disabledGuards("src/datanode/replica/version-trimmer.ts", "test/datanode/garbage/trims.test.ts", [
    [
      "a damaged head loses the bytes of its versions",
      "messageOf(error) }); return undefined;",
      "messageOf(error) }); return [];",
    ],
  ]),
  ...disabledGuards("src/datanode/coordinator/archive.ts", "test/datanode/versions.test.ts", [
    [
      "a version leaves the head although the archive has refused it",
      "return done.every((isDone) => isDone);",
      "return true;",
      "has accepted",
    ],
  ]),
  ...disabledGuards("src/datanode/coordinator/file-change.ts", "test/datanode/versions.test.ts", [
    ["P38: a discard is combined although its register stays", "stays < 0 ? joining", "true ? joining", "locked just before"],
    ["P38: a conditional discard is combined", "|| this.#isConditional ", "", "with a condition"],
  ]),
  ...disabledGuards("src/client/files/archive-reads.ts", "test/datanode/versions.test.ts", [
    ["P37: a batched read trusts a stale replica", "newest.holders.size === quorum.size && ", "", "has missed"],
  ]),
];
