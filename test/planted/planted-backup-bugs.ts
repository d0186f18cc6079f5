/** Mistakes in the guards of what a backup or a restore deletes or overwrites. They are grouped by the test that finds them. */
import { join } from "node:path";
import type { Edit, Mistake, UnitTestBug } from "./planted-bug.ts";

/** `file` is relative to `src/host/backup`, and lacks its extension. */
function edit(file: string, find: string, replace: string): Edit {
  return { file: join("src/host/backup", `${file}.ts`), find, replace };
}

function bug(name: string, wrong: string, ...edits: Edit[]): Mistake {
  return { name: `backup-${name}`, wrong, edits };
}

function foundBy(test: string, mistakes: readonly Mistake[]): UnitTestBug[] {
  return mistakes.map((mistake) => ({ ...mistake, test: `test/${test}.test.ts` }));
}

const EXPIRY = foundBy("host/backup/save/expire", [
  bug(
    "expiry-by-a-stale-listing",
    "generations expire although the target does not list the new one",
    edit("save/expire", "if (names.at(-1) !== newest.name)", "if (false)"),
  ),
  bug(
    "six-generations-stay",
    "one complete generation too few stays",
    edit("save/expiry-plan", "#completeCount = 0;", "#completeCount = 1;"),
  ),
  bug(
    "incomplete-generation-counted",
    "an incomplete generation counts among the seven that stay",
    edit("save/expiry-plan", "if (problemCount === 0) this.#completeCount += 1;", "this.#completeCount += 1;"),
  ),
  bug("pinned-generation-expires", "a pinned generation expires like any other", edit("save/expiry-plan", "&& !isPinned", "")),
  bug(
    "young-generation-expires",
    "a generation expires before its period has passed",
    edit("save/expiry-plan", 'if (age === "old")', 'if (age !== "disputed")'),
  ),
  bug(
    "disputed-generation-expires",
    "a generation expires although only one clock calls it old",
    edit("save/expiry-plan", 'if (age === "old")', 'if (age !== "young")'),
  ),
  bug(
    "file-times-ignored",
    "--expire ignores the times of the files even without --keep",
    edit("save/expire", "ignoresFileTimes: keepMs !== undefined", "ignoresFileTimes: true"),
  ),
  bug(
    "remembered-period-ignored",
    "--expire without --keep keeps nothing",
    edit("save/expire", "keepMs ?? remembered.keepMs", "keepMs ?? 0"),
  ),
  bug(
    "expiry-without-a-period",
    "generations expire although the period is unknown or lost",
    edit("save/period", 'if (typeof keepMs !== "number") return "young";', 'if (typeof keepMs !== "number") return "old";'),
  ),
  bug(
    "unreadable-generation-skipped",
    "the packs of an unreadable generation count as unused",
    edit("save/expire", "await backup.readGeneration(name)", "await backup.readGeneration(name).catch(() => newest)"),
  ),
  bug(
    "older-packs-unused",
    "only the packs of the newest generation count as used",
    edit("save/expiry-plan", "for (const { id } of packs)", "for (const { id } of newest.packs)"),
  ),
  bug(
    "used-pack-deleted",
    "a pack is deleted although a remaining generation uses it",
    edit("save/expiry-plan", "&& !this.#usedPacks.has(id)", ""),
  ),
  bug(
    "used-list-deleted",
    "the lists of remaining generations are deleted",
    edit("save/expiry-plan", '&& !this.#kept.has(id.slice(0, id.indexOf("/")))', ""),
  ),
  bug(
    "generation-taken-for-a-leftover",
    "a finished generation is deleted like a temporary file",
    edit("save/expiry-plan", "return name !== file &&", "return"),
  ),
  bug(
    "damage-mark-deleted",
    "the damage mark of a remaining generation is deleted",
    edit("save/expiry-plan", "return !this.#kept.has(id);", "return true;"),
  ),
  bug(
    "foreign-temporary-file-deleted",
    "a foreign file among the generations is deleted",
    edit("save/expiry-plan", "name !== file && GENERATION_NAME.test(id)", "name !== file"),
  ),
  bug(
    "foreign-list-deleted",
    "a foreign file among the lists is deleted",
    edit("save/expiry-plan", "return LIST_NAME.test(name) &&", "return"),
  ),
  bug(
    "foreign-pack-deleted",
    "a foreign file among the packs is deleted",
    edit("save/expiry-plan", "return PACK_ID.test(id) &&", "return"),
  ),
  bug(
    "generations-deleted-unconfirmed",
    "the lock is not confirmed before generations are deleted",
    edit("save/expire", "await lock.confirm(); for (const name of expired)", "for (const name of expired)"),
  ),
  bug(
    "packs-deleted-unconfirmed",
    "the lock is not confirmed again before packs are deleted",
    edit("save/expire", "await lock.confirm(); for (const folder of [PACKS, DAMAGED])", "for (const folder of [PACKS, DAMAGED])"),
  ),
  bug(
    "lists-deleted-first",
    "lists are deleted while their generation still exists",
    edit(
      "save/expire",
      "for (const name of expired)",
      "for (const list of unused) if (list.startsWith(LISTS)) await deleteFile(list);\nfor (const name of expired)",
    ),
  ),
  bug(
    "lists-deleted-last",
    "packs are deleted while a list still leads a later run to them",
    edit("save/expire", "of [GENERATIONS, LISTS])", "of [GENERATIONS])"),
    edit("save/expire", "of [PACKS, DAMAGED])", "of [PACKS, DAMAGED, LISTS])"),
  ),
  bug(
    "packs-listed-after-confirmation",
    "packs that another run wrote after the last confirmation count as unused",
    edit("save/expire", "return planner.finish();", "return { ...planner.finish(), planner };"),
    edit(
      "save/expire",
      "{ expired, unused }: ExpiryPlan",
      "{ expired, unused, planner }: ExpiryPlan & { planner: ExpiryPlanner }",
    ),
    edit(
      "save/expire",
      "for (const folder of [PACKS, DAMAGED])",
      "for await (const { name } of target.list(PACKS)) planner.addFile(PACKS, name, 0);\nfor (const folder of [PACKS, DAMAGED])",
    ),
  ),
]);

const LOCK = foundBy("host/backup/save/lock", [
  bug(
    "live-lock-removed",
    "a run removes the lock of a run that is still working",
    edit("save/lock", "if (!hasLapsed) await this.#requireEnded(name);", ""),
  ),
  bug(
    "lock-lapses-early",
    "a lock lapses while its holder may still rely on it",
    edit("save/lock", "> LAPSE_MS;", "> RENEW_MS;"),
  ),
  bug(
    "remote-process-looked-up",
    "the process of another machine is looked up on this one",
    edit("save/lock", "&& holder.pidSpace === this.#holder.pidSpace", ""),
  ),
  bug(
    "running-process-ignored",
    "every lock of this machine counts as abandoned",
    edit("save/lock", "&& hasEnded(holder.pid)", ""),
  ),
  bug(
    "other-users-process-ignored",
    "a process that may not be signalled counts as ended",
    edit("save/lock", 'systemCode(error) === "ESRCH"', "true"),
  ),
  bug(
    "empty-lock-removed",
    "the empty lock on a full target counts as abandoned",
    edit("save/lock", "if (bytes === undefined) return;", "if (!bytes?.length) return;"),
  ),
  bug(
    "foreign-lock-removed",
    "a foreign file among the locks is deleted",
    edit("save/lock", "name !== this.name && LOCK_NAME.test(name)", "name !== this.name"),
  ),
  bug("lock-without-a-time", "a target is locked although it reports no times", edit("save/lock", "|| Number.isNaN(nowMs)", "")),
  bug(
    "removed-lock-confirmed",
    "a confirmation writes a lock again that somebody has removed",
    edit("save/lock", "(await this.#target.get(this.name)) &&", ""),
  ),
  bug(
    "lapsed-lock-confirmed",
    "a lock is confirmed although it could have lapsed meanwhile",
    edit("save/lock", "&& Math.abs(nowMs - beforeMs) < GIVE_UP_MS", ""),
  ),
  bug(
    "lock-confirmed-in-the-past",
    "a lock is confirmed although the target's clock has gone back",
    edit("save/lock", "Math.abs(nowMs - beforeMs)", "nowMs - beforeMs"),
  ),
  bug(
    "lost-lock-regained",
    "a second confirmation regains a lost lock",
    edit(
      "save/lock",
      "const beforeMs = this.#renewedAtMs;",
      "const beforeMs = this.#renewedAtMs ?? (await this.#write()).nowMs;",
    ),
  ),
  bug("lost-lock-unreported", "a confirmation returns although the lock is lost", edit("save/lock", "this.requireHeld();", "")),
  bug(
    "lock-renewed-once",
    "a lock is renewed only once, and lapses during a long run",
    edit("save/lock", "this.#renewLater(); if (this.#mutex.free > 0)", "if (this.#mutex.free > 0)"),
  ),
]);

const RETENTION = foundBy("host/backup/save/retention", [
  bug(
    "deletes-after-a-signal",
    "the expiry goes on after a signal has released the lock",
    edit("save/expire", "lock.requireHeld();", ""),
  ),
  bug(
    "schedule-shortens-the-period",
    "a run without --keep takes a shorter period than the remembered one",
    edit("save/period", "Math.max(remembered,", "Math.max(0,"),
  ),
  bug(
    "schedules-period-ignored",
    "a run by hand ignores the longer period of the schedule",
    edit("save/period", "own.schedule?.keepMs) || 0", "0) || 0"),
  ),
  bug(
    "other-schedule-ignored",
    "a schedule that has another name for the target is ignored",
    edit("save/period", "own === undefined ? scheduled : [own]", "own === undefined ? [] : [own]"),
  ),
  bug(
    "old-schedule-gets-the-default",
    "a schedule that records no period is taken to have the default",
    edit("save/period", "if (periods.includes(undefined)) return undefined;", ""),
  ),
  bug("adopted-with-the-default", "an adopted backup gets the default period", edit("save/period", "if (adopts ||", "if (")),
  bug("lost-period-replaced", "a lost period is replaced by the default", edit("save/period", '|| remembered === "lost"', "")),
  bug(
    "lost-period-unnoticed",
    "a missing file `retention` counts as one that was never written",
    edit("format/retention", "const isLost = isExpected ||", "const isLost ="),
  ),
  bug(
    "period-stored-late",
    "an interrupted run forgets the period that it was given",
    edit("save/retention-policy", "await writeRetention(backup, retention);", ""),
  ),
  bug(
    "large-loss-unpinned",
    "the generation before a large loss is not pinned",
    edit("save/retention-policy", "if (unusual.length > 0)", "if (false)"),
  ),
  bug(
    "loss-of-half-overlooked",
    "the loss of exactly half of a bucket is not large",
    edit("save/losses", "2 * lost >= before", "2 * lost > before"),
  ),
  bug(
    "shrinking-is-routine",
    "a bucket with a nightly dump may become empty without a pin",
    edit("save/routine", "if (hasShrunk || !(", "if (!("),
  ),
  bug(
    "any-repetition-is-routine",
    "every second replacement counts as routine",
    edit("save/routine", "&& intervalRuns <= INTERVAL_GROWTH_MAX * last.intervalRuns", ""),
  ),
  bug(
    "exemption-covers-all",
    "one exempt bucket exempts all others",
    edit("save/retention-policy", "!this.retention.exempt.includes(bucket)", "this.retention.exempt.length === 0"),
  ),
  bug(
    "pins-forgotten",
    "a pin lasts for one generation only",
    edit(
      "save/retention-policy",
      "if (names.includes(pin.generation)) pins.push(pin);",
      "if (names.includes(pin.generation)) continue;",
    ),
  ),
  bug(
    "release-ends-all-pins",
    "the release of one pin ends all of them",
    edit("save/retention-policy", "releases.includes(numberOf(generation))", "releases.length > 0"),
  ),
  bug(
    "rollback-unpinned",
    "nothing is pinned when the store has gone back to an earlier state",
    edit("save/retention-policy", "!accepts && (await this.#counter.hasGoneBack())", "false"),
  ),
  bug(
    "init-repeated-on-a-backup",
    "--init accepts a backup that has generations",
    edit("save/init", "begun && (await begun.generationNames()).length === 0", "begun"),
  ),
]);

const RUN = [
  ...foundBy("host/backup/save/save", [
    bug(
      "incomplete-run-expires",
      "a run that could not read every file lets generations expire",
      edit("save/save", "if (written.generation.problemCount === 0)", ""),
    ),
    bug(
      "restored-store-unpinned",
      "nothing is pinned while the start from an older copy is unconfirmed",
      edit("save/retention-policy", "if (isUnconfirmed && !pins.some(isOfRestore))", "if (false)"),
    ),
    bug(
      "restore-pin-accepted",
      "accepting a loss moves the pin of an unconfirmed restore to a later generation",
      edit(
        "save/retention-policy",
        "isOfRestore(pin) ? !isUnconfirmed : isReleased(pin)",
        "isReleased(pin) || (isOfRestore(pin) && !isUnconfirmed)",
      ),
    ),
    bug(
      "gap-unpinned",
      "a damaged list hides a large loss",
      edit("save/retention-policy", "const beforeGap = hasGap ?", "const beforeGap = false ?"),
    ),
  ]),
  ...foundBy("host/backup/save/faults", [
    bug(
      "dropped-pack-committed",
      "a generation that lacks a pack is written, and lets older ones expire",
      edit("save/save", "packSizes.get(id) === sizeBytes", "true"),
    ),
    bug(
      "dropped-list-committed",
      "a generation that lacks a list is written, and lets older ones expire",
      edit("save/save", "listSizes.get(name.slice(folder.length)) === sizeBytes", "true"),
    ),
  ]),
  ...foundBy("host/backup/save/overwrites", [
    bug(
      "other-cluster-continued",
      "a run adds to the backup of another cluster, whose generations then expire",
      edit("save/save", "adopts || generation.clusterId === client.map.clusterId", "true"),
    ),
    bug(
      "commit-unconfirmed",
      "the headers and the generation are written without a confirmed lock",
      edit("save/save", "await lock.confirm(); const isIntact", "const isIntact"),
    ),
    bug(
      "commit-not-confirmed-again",
      "the lock is not confirmed after the generation is written",
      edit("save/save", "await lock.confirm(); } finally", "} finally"),
    ),
    bug(
      "unlocked-generation-stays",
      "a generation that was written without the lock stays",
      edit("save/save", "if (!lock.isHeld) await", "if (false) await"),
    ),
    bug(
      "locked-generation-deleted",
      "a generation is taken back although the lock is still held",
      edit(
        "save/save",
        "} finally { if (!lock.isHeld) await target.delete(GENERATIONS + generation.name);",
        "} catch (error) {\nawait target.delete(GENERATIONS + generation.name);\nthrow error;",
      ),
    ),
    bug(
      "retention-written-unconfirmed",
      "a run that has lost its lock overwrites the file `retention`",
      edit("save/retention-policy", "await lock.confirm()", "await Promise.resolve()"),
    ),
    bug(
      "replaced-header-overwritten",
      "a run overwrites the header of another backup",
      edit("save/rescue-files", "?.equals(header) === false", "?.equals(header) === null"),
    ),
    bug(
      "header-renewed-unchecked",
      "the header is overwritten although its copy was stored wrongly",
      edit("save/rescue-files", "if (!(await isStored())) throw", "if (false) throw"),
    ),
    bug(
      "header-renewed-first",
      "the header is overwritten before it has an intact copy",
      edit(
        "save/rescue-files",
        "await renew(HEADER_COPY_FILE, header); await renew(HEADER_FILE, header);",
        "await renew(HEADER_FILE, header);\nawait renew(HEADER_COPY_FILE, header);",
      ),
    ),
    bug(
      "init-locks-a-foreign-target",
      "--init writes its lock into a target that is not empty",
      edit("save/init", "await requireEmpty(target); const lock", "const lock"),
    ),
    bug(
      "init-among-foreign-files",
      "--init accepts a target with foreign files",
      edit("save/init", "if (name.startsWith(LOCKS) ||", "if (name !== HEADER_FILE ||"),
    ),
    bug(
      "init-overwrites-a-header",
      "--init does not look at the target again once it has the lock",
      edit("save/init", "await requireEmpty(target); if (keyFile", "if (keyFile"),
    ),
    bug(
      "init-overwrites-the-key",
      "--init replaces a key file that exists",
      edit("save/init", "if (!existsSync(file))", "if (true)"),
      edit("../local/replace-file", 'openSync(file, "wx", 0o600)', 'openSync(file, "w", 0o600)'),
    ),
  ]),
];

const TARGETS = [
  ...foundBy("host/backup/save/directory", [
    bug(
      "file-written-in-place",
      "a put writes over the old file instead of renaming a new one",
      edit(
        "target/directory-target",
        "const temporary = temporaryFor(path);",
        "const temporary = path;\nawait rm(path, { force: true });",
      ),
    ),
    bug(
      "failed-put-deletes-the-file",
      "a failed put deletes the old file instead of its temporary one",
      edit("target/directory-target", "await rm(temporary,", "await rm(path,"),
    ),
    bug(
      "folder-deleted-with-content",
      "the deletion of one list deletes the others of its generation",
      edit("target/directory-target", "await rmdir(dirname(path))", "await rm(dirname(path), { recursive: true })"),
    ),
    bug(
      "top-folder-deleted",
      "a top folder is removed while another process may be about to write into it",
      edit("target/directory-target", "length > 2", "length > 1"),
    ),
    bug(
      "header-deletable",
      "a directory deletes the header if a caller asks for that",
      edit("target/directory-target", "assertDeletable(name);", ""),
    ),
  ]),
  ...foundBy("host/backup/save/service", [
    bug(
      "prefix-without-a-slash",
      "a target reaches the keys of its neighbours in the bucket",
      edit("target/bucket-target", '.replace(/[^/]$/, "$&/")', ""),
    ),
    bug(
      "deletion-outside-the-prefix",
      "a target deletes keys at the top of the bucket",
      edit("target/bucket-target", "uriEncoded(this.prefix + name,", "uriEncoded(name,"),
    ),
  ]),
];

const SCHEDULE = foundBy("host/backup-schedule/schedule", [
  bug(
    "schedule-hides-its-period",
    "a schedule does not record its period, so a run by hand takes the default",
    edit("../backup-schedule/schedule", "at, keepMs, sinceMs,", "at, keepMs: null, sinceMs,"),
  ),
  bug(
    "schedule-without-the-lease",
    "every machine runs the scheduled backup",
    edit("../backup-schedule/schedule", '{ holder: "" })) === undefined) return;', '{ holder: "" })) === null) return;'),
  ),
]);

const RESTORE = [
  ...foundBy("host/backup/restore/plan-file", [
    bug(
      "restore-always-overwrites",
      "a file that differs is replaced without --overwrite",
      edit("restore/plan-file", "if (overwrite) return", "if (overwrite || !isMarker(path)) return"),
    ),
    bug(
      "restore-deletes",
      "a file that is deleted in the backup is deleted in the store",
      edit("restore/plan-file", 'if (current === undefined || current.kind === "deleted")', "if (current === undefined)"),
    ),
    bug(
      "restore-keeps-the-old-time",
      "a version gets its old time on top of a newer one, which retention then discards",
      edit("restore/plan-file", "return { version, keepsTime: false };", "return { version, keepsTime: true };"),
    ),
    bug(
      "restore-continues-over-a-write",
      "a file that somebody has written counts as an interrupted restore",
      edit("restore/plan-file", "if (content !== undefined && next === 0) return [];", ""),
    ),
    bug(
      "restore-trusts-an-origin",
      "other content with the origin of a saved version counts as restored",
      edit("restore/plan-file", "&& content && isSameContent(content, version)", ""),
    ),
    bug(
      "restore-continues-over-a-deletion",
      "a user's delete marker counts as a restored one",
      edit("restore/plan-file", "return areRestored ?", "return true ?"),
    ),
    bug(
      "restore-undoes-a-rollback",
      "an old version that was brought back on purpose counts as an interrupted restore",
      edit("restore/plan-file", "&& !hasLaterVersion", ""),
    ),
    bug(
      "repair-drops-a-lock",
      "a repair replaces the headers of the stored version with the saved ones",
      edit("restore/plan-file", "headers: { ...headers,", "headers: { ...saved.headers,"),
    ),
  ]),
  ...foundBy("host/backup/restore/overwrites", [
    bug("dry-run-writes-files", "a dry run writes files", edit("restore/restore-files", "if (!dryRun) top =", "top =")),
    bug(
      "dry-run-writes-settings",
      "a dry run writes the settings of buckets",
      edit("restore/restore", "if (!dryRun) await writeSettings", "await writeSettings"),
    ),
    bug(
      "overwrite-by-default",
      "a restore overwrites unless it is told not to",
      edit("restore/restore", "overwrite = false", "overwrite = true"),
    ),
    bug(
      "intact-file-repaired",
      "an intact file is written again",
      edit("restore/restore-files", "&& (await this.#damageOf(path, stored[0])) !== undefined", ""),
    ),
    bug(
      "new-file-overwritten",
      "a file that was created during the restore is overwritten",
      edit("restore/restore-files", "ifAbsent: top === undefined", "ifAbsent: false"),
    ),
    bug(
      "new-version-overwritten",
      "a version that was written during the restore is overwritten",
      edit("restore/restore-files", "ifVersion: top", "ifVersion: undefined"),
    ),
    bug(
      "restored-into-an-expiry",
      "files are restored although a lifecycle rule deletes them again",
      edit("restore/restore", "await files.requireNothingExpires();", ""),
    ),
    bug(
      "restored-rules-active",
      "restored lifecycle rules delete old objects at once",
      edit("settings/plan-buckets", "{ ...pauseRules(settingsOf(wanted)),", "{ ...settingsOf(wanted),"),
    ),
    bug(
      "restored-into-a-mirror",
      "files are restored into the copy of a mirror, which deletes them again",
      edit("settings/plan-buckets", "if (before?.copyOf !== undefined)", "if (false)"),
    ),
    bug(
      "own-settings-replaced",
      "the saved settings replace those that somebody has chosen",
      edit("settings/plan-buckets", 'chosenBy === "nobody"', "true"),
    ),
    bug(
      "used-bucket-replaced",
      "a bucket with files gets the saved settings",
      edit("settings/plan-buckets", "if (await isEmpty(buckets, pair)) return rules", "if (true) return rules"),
    ),
    bug(
      "own-policy-replaced",
      "a bucket with a policy of its own counts as blank",
      edit("settings/plan-buckets", "(policy === undefined || hasSavedPolicy)", "true"),
    ),
    bug(
      "own-policy-removed",
      "an existing bucket loses its policy if the saved one had none",
      edit("settings/restore-buckets", "isNew && policyBefore !== undefined", "policyBefore !== undefined"),
    ),
    bug(
      "existing-bucket-gets-the-policy",
      "the saved policy replaces that of an existing bucket",
      edit("settings/restore-buckets", "if (!storesSavedPolicy(plan, present))", "if (false)"),
      edit("settings/restore-buckets", "if (author === undefined && !isNew) return undefined;", ""),
    ),
    bug(
      "new-settings-overwritten",
      "settings that were stored during the restore are overwritten",
      edit("settings/restore-buckets", "if (!isDeepStrictEqual(found?.value, before))", "if (false)"),
    ),
    bug(
      "new-policy-overwritten",
      "a policy that was stored after the plan is overwritten",
      edit(
        "settings/restore-buckets",
        "if (found !== undefined && found.text !== text && found.text !== policyBefore)",
        "if (false)",
      ),
    ),
    bug(
      "policy-put-unconditionally",
      "a policy that was stored just before the saved one is overwritten",
      edit("settings/restore-buckets", "...ifUnchanged(found?.stored),", ""),
    ),
    bug(
      "new-policy-removed",
      "a policy that has replaced the declared one after the plan is removed",
      edit("settings/restore-buckets", "if (declared.text !== policyBefore)", "if (false)"),
    ),
    bug(
      "policy-removed-unconditionally",
      "a policy that has just replaced the declared one is removed",
      edit("settings/restore-buckets", "ifVersion: storedId(declared.stored),", ""),
    ),
  ]),
  ...foundBy("host/backup/restore/adoption", [
    bug(
      "unrestored-unpinned",
      "--adopt lets files expire that were never restored",
      edit("save/retention-policy", "if (unrestored !== undefined)", "if (false)"),
    ),
    bug(
      "skipped-file-counts-as-restored",
      "a file that a restore has left alone counts as restored",
      edit("restore/restore", "[...files.gaps]", "[]"),
    ),
  ]),
  ...foundBy("host/backup/restore/replacement", [
    bug(
      "changed-users-replaced",
      "the saved users replace users that somebody has changed",
      edit("settings/declared-users", "rules.mayYield(entry)", "true"),
    ),
    bug(
      "declared-bucket-replaced-in-use",
      "the saved settings replace declared ones in a store that is in use",
      edit("settings/plan-buckets", "&& rules.isUnusedStore", ""),
    ),
  ]),
];

const MONTHLY = foundBy("host/backup/save/monthly", [
  bug(
    "monthly-generation-expires",
    "a monthly generation expires like any other",
    edit("save/expiry-plan", '&& role !== "monthly"', ""),
  ),
  bug(
    "monthly-count-lost",
    "monthly generations expire after their number was lost",
    edit("format/retention", "&& (await hasExpiryGuard(backup))", "&& false"),
  ),
  bug(
    "monthly-without-guard",
    "an older release can expire monthly generations",
    edit("save/retention-policy", "if (keepMonthly) await writeExpiryGuard(backup);", ""),
  ),
]);

export const BACKUP_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  ...EXPIRY,
  ...MONTHLY,
  ...LOCK,
  ...RETENTION,
  ...RUN,
  ...TARGETS,
  ...SCHEDULE,
  ...RESTORE,
];
