/** Mistakes with which a restore loses data, widens access or undoes a revocation. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const DAMAGE = "test/host/backup/restore/damage.test.ts";
const HEALING = "test/host/backup/restore/healing.test.ts";
const IDENTITIES = "test/host/backup/restore/identities.test.ts";
const OVERWRITES = "test/host/backup/restore/overwrites.test.ts";
const PLAN_FILE = "test/host/backup/restore/plan-file.test.ts";
const PROTECTION = "test/host/backup/restore/protection.test.ts";

export const RESTORE_GUARD_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/datanode/coordinator/give-up.ts", HEALING, [
    ["P67: a version on a silent DataNode is given up", "if (isChunkLost(error))", "if (true)", "only down"],
    ["P67: an intact head is rebuilt from the archive", "lastNumber(head) === 0", "true", "that is lost"],
    [
      "P67: a damaged record is judged without all replicas",
      "configuration: askingAll(at.configuration)",
      "configuration: at.configuration",
      "is silent",
    ],
    [
      "P67: an intact record is given up",
      "if (isDamagedEverywhere(copies, replicasOf(configuration).length))",
      "if (true)",
      "is silent",
    ],
  ]),
  ...disabledGuards("src/core/register/damaged-head.ts", HEALING, [
    ["a silent replica counts as damaged", "if (copies.length < replicaCount)", "if (false)", "is silent"],
  ]),
  ...disabledGuards("src/datanode/coordinator/reinstate.ts", HEALING, [
    ["a version is reinstated with other content", "!isSameVersion(kept, version)", "false", "other content"],
    ["intact locked content is replaced", "await hasContent(parts, register, kept)", "false", "other content"],
  ]),
  ...disabledGuards("src/host/backup/restore/lost-versions.ts", HEALING, [
    ["a restore takes a discarded version for a lost one", "lastNumber(head) < current.version", "true", "were discarded"],
  ]),
  ...disabledGuards("src/host/backup/restore/restore-files.ts", HEALING, [
    ["a restore gives up a record unasked", "if (!replaceDamaged)", "if (false)", "only on request, with 1"],
  ]),
  ...disabledGuards("src/host/backup/restore/plan-file.ts", PLAN_FILE, [
    ["a deleted file is not restored", "if (top.tombstone)", "if (false)", "was deleted"],
    [
      "a restore overlooks a lost legal hold",
      'if (saved.headers[LOCK.HOLD] === "ON" && stored.headers[LOCK.HOLD] !== "ON")',
      "if (false)",
      "legal hold",
    ],
    [
      "a restore takes a file of another size for the same",
      "if (stored.tombstone || stored.sizeBytes !== saved.sizeBytes)",
      "if (false)",
      "no checksum",
    ],
  ]),
  ...disabledGuards("src/host/backup/restore/restore-files.ts", DAMAGE, [
    ["a restore reports a failed repair as done", "if (damage !== undefined)", "if (false)", "still damaged"],
    [
      "a restore takes a failed check for a changed file",
      'if (codeOf(error) !== "NOT_FOUND")',
      "if (false)",
      "cannot be checked",
    ],
    ["a restore takes a failed write for damage", "if (!isDamage(error))", "if (!(error instanceof QdfsError))", "fails once"],
  ]),
  ...disabledGuards("src/host/backup/settings/bucket-access.ts", PROTECTION, [
    ["a restored bucket may lack a Deny of deletions", "if (placement.from === placement.to)", "if (false)", "is weaker"],
    [
      "a Deny changes its meaning in a restored copy",
      'if (isNotResource || /[*?$]/.test(from + to) || (!keepsKeys && conditions.some(({ key }) => key === "s3:prefix")))',
      "if (false)",
      "is rewritten",
    ],
  ]),
  ...disabledGuards("src/frontends/iam/reach/copy-readers.ts", PROTECTION, [
    [
      "a restore overlooks the readers of one folder",
      "isMarker(from) ? sampleEndings(scopes, user.name)",
      "isMarker(from) ? sampleEndings([], user.name)",
      "new readers",
    ],
  ]),
  ...disabledGuards("src/host/backup/settings/restore-buckets.ts", PROTECTION, [
    [
      "a restored policy of the root key outlives that key",
      'if (author.kind === "root" && rootKeys.length > 0)',
      "if (false)",
      "the newest root key",
    ],
    [
      "a restored bucket promises encryption that is not enforced",
      "if (created.some(({ settings }) => settings.encryption))",
      "if (false)",
      "promise encryption",
    ],
    ["a restore revives the policy of a revoked key", 'if (author.kind === "revoked")', "if (false)", "a revoked key"],
  ]),
  ...disabledGuards("src/host/backup/settings/declared-users.ts", IDENTITIES, [
    [
      "a declared policy does not yield to a saved built-in one",
      "if (trial.leftOut.length === 0)",
      "if (false)",
      "a declared user",
    ],
  ]),
  ...disabledGuards("src/host/backup/settings/identities.ts", IDENTITIES, [
    ["a restore forgets revoked sign-ins", "if (v.is(WithRevocations, saved.users))", "if (false)", "a revoked sign-in"],
    [
      "a restore adds keys that exist or have expired",
      "if ((key.untilMs !== 0 && key.untilMs < nowMs) || present.keys.some((other) => isSameKey(key, other)))",
      "if (false)",
      "a saved key",
    ],
  ]),
  ...disabledGuards("src/host/backup/settings/saved-record.ts", IDENTITIES, [
    ["a new store does not get the saved provisioning record", "if (!hasOwnFile(own, saved))", "if (false)", "applied no file"],
  ]),
  ...disabledGuards("src/host/backup/settings/user-history.ts", IDENTITIES, [
    [
      "a revoked secret that was added by hand reads restored files",
      "if (record !== undefined) return standingOf",
      "if (record === null) return standingOf",
      "the revoked users",
    ],
  ]),
  ...disabledGuards("src/host/backup/settings/plan-buckets.ts", OVERWRITES, [
    ["a blank bucket does not get its saved settings", "if (await isEmpty(buckets, pair))", "if (false)", "is blank"],
    [
      "a restore replaces the settings of a bucket in use",
      'if (!rules.isReplacement || rules.hadOlderFiles || chosenBy === "somebody")',
      "if (false)",
      "has a file",
    ],
  ]),
  ...disabledGuards("src/host/backup/restore/situation.ts", IDENTITIES, [
    [
      "a store with keys of its own gets the saved users unasked",
      "if (!present.keys.every(({ accessKey }) => savedKeys.has(accessKey)))",
      "if (false)",
      "a key of its own",
    ],
  ]),
  ...disabledGuards("src/host/backup/restore/restore.ts", OVERWRITES, [
    [
      "a restore does not check a bucket that was saved as a plain directory",
      "if (!names.has(name) &&",
      "if (false &&",
      "a plain directory",
    ],
  ]),
  ...disabledGuards("src/host/backup/restore/restore-files.ts", OVERWRITES, [
    ["a restore changes the past inside an open window", "if (!this.#closedWindows.has(name))", "if (false)", "the window"],
  ]),
];
