/** Each of these mistakes gives up a disk, a SuperNode or a repair too early, or misleads the search for free space. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

export const UPKEEP_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/cli/machines/leaving-supernodes.ts", "test/cli/leaving-supernodes.test.ts", [
    ["SuperNodes are given up without a failed disk", "|| failed.length === 0", "", "given up"],
    ["SuperNodes are given up despite a loss", "!acceptLoss &&", "false &&", "given up"],
    ["a dry run gives up SuperNodes", "|| dryRun", "", "given up"],
    ["a disk may be wiped without a leader", "ledStatus(observations) === undefined", "false", "be wiped"],
    ["a disk may be wiped under its SuperNode", "staying.length > 0", "false", "be wiped"],
  ]),
  ...disabledGuards("src/host/supervisor/machines/further-plan.ts", "test/host/supervisor/further-supernodes.test.ts", [
    ["a SuperNode that was started by hand is removed", "disk === undefined", "false", "by hand"],
  ]),
  ...disabledGuards("src/host/supervisor/machines/further-supernodes.ts", "test/host/supervisor/tended-supernodes.test.ts", [
    ["a member is set aside", "&& memberWith(map, one.identity.diskId) === undefined", "", "set aside"],
    ["a newcomer is set aside by an older map", "this.#join !== undefined", "false", "during a join"],
    ["a SuperNode takes the port of S3", "!isTaken &&", "", "port of S3"],
  ]),
  ...disabledGuards("src/client/admin/wipe-check.ts", "test/client/wipe-check.test.ts", [
    ["a wipe does not wait for alarms", "unrepaired > 0", "false", "on its way"],
    ["a wipe does not wait for repairs", "&& report.untried === 0", "", "never tried"],
    ["a wipe trusts a restarted DataNode", "|| hasRestarted", "", "a restart"],
  ]),
  ...disabledGuards("src/datanode/reconciler/unfetched-chunks.ts", "test/datanode/repair/unfetched-chunks.test.ts", [
    [
      "an unreadable head ends a repair",
      "if (head === undefined) return undefined;",
      "if (head === undefined) return () => false;",
      "cannot be read",
    ],
    [
      "a repair is given up at its first attempt",
      "const { row, isRetry } = failed;",
      "failed = { ...failed, isRetry: true }; const { row, isRetry } = failed;",
      "names it yet",
    ],
    ["a chunk that has arrived raises an alarm", "chunks.bad.neededRow(row.chunk) === undefined", "false", "arrived"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/file-candidates.ts", "test/datanode/garbage/auto-purge-guards.test.ts", [
    ["the space of live copies is promised", "targets.length === 0", "false", "promises writers"],
    ["the space of undelivered changes is promised", "leftMs <= 0", "false", "promises writers"],
  ]),
  ...disabledGuards("src/datanode/garbage/chunks/orphan-list.ts", "test/datanode/garbage/orphan-list.test.ts", [
    ["each orphan begins another write", "this.#writing !== undefined ||", "", "one write"],
    ["a failed write of orphans is repeated at once", "|| clock.monotonicMs() < this.#retryMs", "", "one write"],
    ["a write brings back a forgotten orphan", "this.#changes.get(key) === orphan", "true", "makes progress"],
    ["orphans take the last space of a disk", "!alarms.databaseFull", "true", "full disk"],
    ["orphans take any amount of memory", "this.#changesBytes >= ORPHAN_MEMORY.bytesMax", "false", "full disk"],
  ]),
  ...disabledGuards("src/datanode/garbage/auto-purge/trash-index.ts", "test/datanode/garbage/purging-work.test.ts", [
    ["the index of the trash drops its changes", "hints.size > 0 ||", "", "index forgets"],
  ]),
  ...disabledGuards("src/adapters/storage/sqlite/sqlite.ts", "test/adapters/storage/wipe.test.ts", [
    ["a changed row is not wiped", '["delete", "update"]', '["delete"]', "other bytes in the same row"],
    ["a written page counts as clean", "pages.delete(number.readUInt32BE());", "", "again and again"],
  ]),
  ...disabledGuards("src/client/chunks/upload.ts", "test/client/announced-size.test.ts", [
    ["a put that cannot fit fills the disk", "needsRoomCheck(ports, newBytes)", "false", "cannot fit"],
    ["a put that begins with zeros fills the disk", "index % ROOM_CHECK_CHUNKS === 0", "index === 0", "with compression"],
  ]),
  ...disabledGuards("src/frontends/buckets/windows.ts", "test/frontends/buckets/windows.test.ts", [
    ["a refused discard closes the window", "await this.#client.checkWritable(", "void (", "read-only copy refuses"],
  ]),
  ...disabledGuards("src/cli/commands/s3/import.ts", "test/e2e/commands/deleting-buckets.test.ts", [
    ["an import empties the top directory without consent", " requireConsent(this);", " void this;", "import --delete"],
  ]),
  ...disabledGuards("src/cli/locations/top-directory.ts", "test/e2e/commands/deleting-buckets.test.ts", [
    ["the top directory is emptied without consent", "yes || dryRun", "true", "without --yes"],
  ]),
];
