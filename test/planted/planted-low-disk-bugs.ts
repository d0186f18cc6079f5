/** Each of these mistakes disables one condition before the deletions of automatic purging. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

export const LOW_DISK_GUARD_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/datanode/garbage/auto-purge/exemptions.ts", "test/datanode/garbage/auto-purge.test.ts", [
    ["listed versions give way", "!isKept(periods, version.writtenAtMs)", "true", "suspended"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/exemptions.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["locked versions give way", "hasLock ||", "", "exempt"],
    ["internal registers give way", "isInternalName(name) ||", "", "exempt"],
    ["a file with an archive but no settings gives way", "newestArchived(head) > 0", "false", "exempt"],
    ["a mirror's copy gives way", "await this.#hadMirror(bucket)", "false", "mirror"],
    ["a new mirror is never noticed", "&& nowMs < known.untilMs", "", "mirror"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/reclaim-service.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["a coordinator purges although the setting is off", "!maps.map.policy.autoPurge", "false", "coordinator"],
    ["a coordinator purges an exempt bucket", "(await exemptBuckets.periodsOf(path)) === undefined", "false", "coordinator"],
    ["another version with the same number gives way", "&& operation.random === random", "", "coordinator"],
    ["a version gives way for one that is gone", "if (at === -1) return [];", "", "coordinator"],
    ["newer versions give way with an old one", "slice(at)", "slice(0)", "coordinator"],
    ["unknown settings let a newer file give way", "lacksSettings && dropped.length === 0", "false", "expired settings"],
    ["a delete marker gives way", "&& periods?.length === 0", "", "delete marker"],
    ["an old version that is read gets no grace", "mayBeRead ?", "false ?", "downloads"],
    [
      "a silent replica counts as having no readers",
      "!answer?.reclaimed || (answer.reclaimed.readAtMs",
      "(answer?.reclaimed?.readAtMs",
      "downloads",
    ],
    ["one replica without readers shortens the grace", "unread.length === all.length", "unread.length > 0", "downloads"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/reclaim-service.ts", "test/datanode/garbage/auto-purge.test.ts", [
    ["a dropped version gets no grace", "[version], leftMs)", "[version], 0)", "two dropped"],
    [
      "a shared chunk gets the shorter grace",
      "Math.max(endMs, endsMs.get(upload) ?? 0)",
      "endsMs.get(upload) ?? endMs",
      "two dropped",
    ],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/read-times.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["reads at former replicas are ignored", "moves !== this.#moves", "false", "have moved"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/file-candidates.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["the scan takes exempt versions", "purgeable.includes(one)", "true", "frees nothing"],
    [
      "a file gives way although its chunks are shared",
      "if (target === undefined) stored.targets = undefined;",
      "if (target === undefined) continue;",
      "frees nothing",
    ],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/file-candidates.ts", "test/datanode/garbage/auto-purge.test.ts", [
    ["a shard gives way while a replica is down", "peers.doubtful(node)", "false", "shards give way"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/auto-purge.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["newer files give way after an incomplete scan", "this.#search.isIncomplete", "false", "out of reach"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/batch-choice.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["a file gives way right after its deletion", "|| candidate.dueMs > listing.nowMs", "", "just deleted"],
    ["newer files give way for blocked ones", "if (!listing.waitsForBlocked)", "if (true)", "out of reach"],
    ["more gives way than is needed for inodes", "missing.inodes -= candidate.inodes;", "", "thresholds"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/batch-choice.ts", "test/datanode/garbage/auto-purge.test.ts", [
    ["more gives way than is needed", "!isNeeded ||", "", "no more than needed"],
    [
      "the newest files give way first",
      "a.replacedAtMs - b.replacedAtMs",
      "b.replacedAtMs - a.replacedAtMs",
      "no more than needed",
    ],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/batch-choice.ts", "test/datanode/garbage/shared-disk.test.ts", [
    ["more gives way than clients have written", "!creditLeft.spend(sizeBytes, replacedAtMs)", "false", "as much as"],
    ["a small trash gives way before the disk is low", "leftBytes < keptBytes", "false", "renamed files"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/candidate-search.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["a few small files give way", "smallBytes < smallBytesMin", "false", "few small"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/client-writes.ts", "test/datanode/garbage/shared-disk.test.ts", [
    ["a restore pushes out the rest of a deletion", "isRestored ||", "", "restoring small"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/purger.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["a file gives way although its chunks have left", "!isStored(this.#parts, candidate)", "false", "have left"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/purger.ts", "test/datanode/garbage/auto-purge.test.ts", [
    ["undelivered changes give way", "await undelivered.has(path, successor)", "false", "webhook"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/shortage.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["purging begins before the disk is low on bytes", "(this.isLowOnBytes ? goalBytes : lowBytes)", "goalBytes", "thresholds"],
    ["purging begins before the disk is low on inodes", "(this.isLowOnInodes ? goal : low)", "goal", "thresholds"],
    ["space that the file system reports late is purged again", "spareBytes + unreportedBytes", "spareBytes", "late in"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/shortage.ts", "test/datanode/garbage/auto-purge.test.ts", [
    ["space that is being freed is purged again", "sum + candidate.sizeBytes,", "sum,", "outage has delayed"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/write-credit.ts", "test/datanode/garbage/shared-disk.test.ts", [
    ["a deletion spends earlier writes", "atMs > afterMs", "true", "deleted after"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/candidate-scan.ts", "test/datanode/garbage/shared-disk.test.ts", [
    ["a busy bucket empties a quiet one's trash", "this.#buckets.includes(path)", "true", "quiet bucket"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/head-search.ts", "test/datanode/garbage/purging-work.test.ts", [
    ["the search for a stray file skips old versions", "versionsOf(head)", "[head.current]", "stray"],
    ["the search for a stray file skips damaged heads", "head === undefined ||", "head !== undefined &&", "stray"],
    ["the search for a stray file ends after a page", "!isFullPage(rows, SCAN_PAGE_MAX)", "true", "stray"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/candidate-scan.ts", "test/datanode/garbage/purging-work.test.ts", [
    ["the old versions at a DataNode without an index are passed over", 'this.#indexes = "missing";', "continue;", "order holds"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/dropped-chunks.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    [
      "a low disk ignores the delay of a release",
      "release.isScheduled(fileOf(owner), partsOfId(chunk).upload)",
      "false",
      "unnamed",
    ],
    ["a low disk takes chunks that are being proposed", 'put?.stage === "proposing"', "false", "unnamed"],
    ["a put from before a restart counts as dropped", "if (mayBeUnfinished())", "if (false)", "unnamed"],
    ["a put that the list lacks counts as dropped", "lastNumber(head) > 1 + head.history.length", "true", "unnamed"],
    ["a low disk takes dropped chunks at once", "nowMs >= dueMs", "true", "unnamed"],
    ["a silent put gives way before the disk is full", "&& this.#isFull", "", "unnamed"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/dropped-chunks.ts", "test/datanode/garbage/auto-purge.test.ts", [
    ["a running put counts as a dropped version", 'put.stage === "finished"', "true", "writer has gone"],
    ["a running put gives way on a full disk", "silentMs >= S3_SILENT_MS &&", "", "writer has gone"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/unfinished-puts.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["unlisted puts count as finished", "|| this.#heardAtMs.has(ANY)", "", "list of"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/undelivered.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["refused changes count as delivered", "of objects)", "of objects.slice(0, 0))", "webhook"],
    ["an incomplete catalogue proves delivery", 'incomplete !== ""', "false", "webhook"],
    [
      "a long backlog counts as delivered",
      'throw new QdfsError("OVERLOADED"',
      'return backlog; throw new QdfsError("OVERLOADED"',
      "webhook",
    ],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/recent-puts.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["a confirmed put is finished at once", "quietMs >= ACCEPT_MS", "quietMs >= 0", "confirmed put"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/low-space.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["a large disk is low with a quarter free", "usableBytes / 8", "usableBytes / 4", "spare space"],
    ["a small disk is always low", "Math.min(usableBytes / 4, 2 * LOW_SPACE_BYTES)", "2 * LOW_SPACE_BYTES", "spare space"],
    ["purging goes far beyond its threshold", "lowBytes + lowBytes / 8", "2 * lowBytes", "spare space"],
  ]),
];
