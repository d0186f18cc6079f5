/** Each bug disables one guard against a second server in a data directory, or against a program that replaces open files. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const CLAIMS = "test/adapters/storage/claims.test.ts";
const MISSING_LOG = "test/adapters/storage/missing-log.test.ts";
const WRITE_GUARD = "src/adapters/storage/sqlite/write-guard.ts";

export const WRITE_GUARD_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/adapters/storage/claims/claim-protocol.ts", CLAIMS, [
    ["a newcomer ignores the answer of a directory's owner", " || seen.answer === name", ""],
    ["a newcomer writes at once after a race for a directory", "if (hasRaced) sleep(RACE_WAIT_MS);", ""],
  ]),
  ...disabledGuards("src/adapters/storage/files/small-file.ts", CLAIMS, [
    ["a small file is replaced after the claim was lost", "requireClaim(directory);", ""],
  ]),
  ...disabledGuards(WRITE_GUARD, CLAIMS, [
    ["a database is closed after its claim was lost", " && succeeds(() => requireClaim(this.#directory, 0))", ""],
  ]),
  ...disabledGuards(WRITE_GUARD, "test/adapters/storage/replaced-database.test.ts", [
    ["a write into a deleted log is acknowledged", "this.#requireInPlace([this.log]);", ""],
    ["an open database is saved into another directory", "if (this.#isRemoved()) throw directoryRemoved(path);", ""],
  ]),
  ...disabledGuards("src/adapters/storage/sqlite/sqlite.ts", MISSING_LOG, [
    ["a log on a missing disk of a pool goes unnoticed", 'this.#expectLog(volume !== "local");', ""],
  ]),
  ...disabledGuards("src/adapters/storage/sqlite/log-frames.ts", MISSING_LOG, [
    ["a mover's copy of an earlier log counts as whole", "if (!headerOf(log).equals(header)) return false;", ""],
  ]),
  ...disabledGuards("src/host/supervisor/usual-store.ts", "test/host/supervisor/usual-store.test.ts", [
    ["a command takes the store that has taken the usual port", "if (!(await isReplacedBy(store, found)))", "if (false)"],
    ["another user's program passes for the usual store", 'agrees("user") ||', "true ||"],
    ["a store becomes the usual one although that runs", "store.port !== port && (await isRunning(store))", "false"],
    ["a store on an unmounted disk counts as deleted", "statOf(nearestExisting(directory))?.dev === device", "true"],
  ]),
];
