/** Disabled guards of provisioning files and of the declarations of a start. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

export const PROVISIONING_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/host/provisioning/succession.ts", "test/cli/provisioning/prune.test.ts", [
    ["deleted lines keep their access by default", "declaration.withdrawsAccess ?", "false ?", "deleted lines end access"],
    ["a file ends access that another file states", " && !isOfOthers(field)", "", "it alone has given"],
    ["the former name of a file keeps its access in force", " && !isGone(other)", "", "the former name"],
    ["an empty file ends access without --yes", "if (shared === 0) return", "if (false) return", "an empty or unrelated file"],
    [
      "a failed run forgets the access that it had to end",
      "remaining === undefined ? [...names, ...withdrawn] : names",
      "names",
      "after a failed one ends",
    ],
  ]),
  ...disabledGuards("src/host/provisioning/dropped.ts", "test/cli/provisioning/directory.test.ts", [
    ["a deleted table of an LDAP group keeps its access", '"ldap-groups": GRANTS', '"ldap-groups": []', "a deleted table ends"],
  ]),
  ...disabledGuards("src/frontends/iam/grants/ending.ts", "test/cli/provisioning/directory.test.ts", [
    [
      "the grant of an LDAP entry outlasts its bucket",
      "...ldapMappings(all)",
      "...ldapMappings(all).slice(0, 0)",
      "deleting a bucket",
    ],
  ]),
  ...disabledGuards("src/frontends/iam/ldap/typed-names.ts", "test/frontends/iam/ldap/typed-names.test.ts", [
    ["a suspended person gets a key", "if (suspension !== undefined)", "if (false)", "gets a key"],
    ["a key goes to whoever has the name now", "if (stored.name !== name)", "if (false)", "gets a key"],
  ]),
  ...disabledGuards("src/frontends/iam/users/root-accounts.ts", "test/host/provisioning/root-accounts.test.ts", [
    ["a replaced root key keeps its service accounts", "{ isEnabled: false }", "{}", "another access key"],
    ["a revoked root key keeps its service accounts", "if (!isRoot) return", "if (true) return", "revoking the root key"],
  ]),
  ...disabledGuards("src/host/backup/settings/identities.ts", "test/host/backup/restore/identities.test.ts", [
    ["a restore gives another root key the saved service accounts", "hasSavedRoot ? [] :", "true ? [] :", "of the root key"],
  ]),
  ...disabledGuards("src/host/provisioning/start-record.ts", "test/host/provisioning/starts.test.ts", [
    [
      "a flag without :public leaves the bucket public",
      "if (before === PUBLIC) return",
      "if (false) return",
      "closes the bucket once",
    ],
  ]),
  ...disabledGuards("src/cli/provisioning/source.ts", "test/cli/provisioning/declaration.test.ts", [
    [
      "an error quotes a provisioning text that was given as a name",
      'if (/^\\s*[[{#].*[=:]/s.test(file) || file.includes("\\n"))',
      "if (false)",
      "a text in place",
    ],
  ]),
  ...disabledGuards("src/core/base/json-mistake.ts", "test/cli/provisioning/declaration.test.ts", [
    ["lists in an embedded document may be nested without a bound", "> DEPTH_MAX", "> Infinity", "CORSRules"],
  ]),
  ...disabledGuards("src/host/provisioning/bucket-plan.ts", "test/host/provisioning/plan.test.ts", [
    [
      "a provisioning file overrides the public access block",
      "stored?.settings.publicAccessBlock?.blockPublicPolicy",
      "false",
      "a public access block",
    ],
  ]),
  ...disabledGuards("src/host/provisioning/user-changes.ts", "test/host/provisioning/plan.test.ts", [
    [
      "a changed from-minio is silently ignored",
      "if (fromMinio !== undefined && fromMinio !== isFromMinio(user))",
      "if (false)",
      "from-minio",
    ],
  ]),
  ...disabledGuards("src/host/provisioning/planned-access.ts", "test/host/provisioning/plan.test.ts", [
    [
      "a file that closes a bucket hides what stays public",
      'values.public === "none" || values.policy === null',
      "false",
      "removes a public policy",
    ],
  ]),
  ...disabledGuards("src/cli/provisioning/at-start.ts", "test/cli/provisioning/prune.test.ts", [
    [
      "a start does not report the changes that wait for confirmation",
      "if (waiting !== undefined)",
      "if (false)",
      "has waited for",
    ],
  ]),
  ...disabledGuards("src/host/provisioning/dropped.ts", "test/host/provisioning/plan.test.ts", [
    ["nobody is told that a dropped policy is still attached", 'if (field === "absent")', "if (false)", "a dropped policy"],
  ]),
  ...disabledGuards("src/host/provisioning/pruning.ts", "test/cli/provisioning/prune.test.ts", [
    ["pruning leaves the policy and the rules of a bucket", 'if (field !== "public")', "if (false)", "ends dropped rights"],
    [
      "pruning leaves a service account enabled",
      "entry.values.enabled ? { values: { enabled: false } } : {}",
      "{}",
      "ends dropped rights",
    ],
    [
      "pruning frees the members of a group from its Deny",
      'if (field === "members" && denial)',
      "if (false)",
      "leaves every restriction",
    ],
    [
      "pruning frees the members of a disabled group",
      'if (field === "members" && !values.enabled)',
      "if (false)",
      "leaves every restriction",
    ],
  ]),
  ...disabledGuards("src/host/provisioning/missing-record.ts", "test/host/provisioning/plan.test.ts", [
    ["a later expiry does not count as the revival of a key", 'field === "expires" && old !== 0', "false", "revives a key"],
  ]),
  ...disabledGuards("src/frontends/iam/gains/compare.ts", "test/host/provisioning/plan.test.ts", [
    ["a provisioning file silently prolongs a key", "now.untilMs > old.untilMs", "false", "prolongs a key"],
  ]),
  ...disabledGuards("src/host/provisioning/server-start.ts", "test/host/provisioning/starts.test.ts", [
    ["a start without the variables forgets the last root key", "given ?? storedKey ??", "given ??", "a revoked root key"],
  ]),
];
