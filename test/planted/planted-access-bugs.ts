/** Disabled guards of the code that decides access. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const guardsIn: typeof disabledGuards = (file, test, guards) =>
  disabledGuards(`src/frontends/iam/${file}.ts`, `test/frontends/${test}.test.ts`, guards);

export const ACCESS_GUARD_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/frontends/iam/policy/decide.ts", "test/frontends/s3/authorization/ending-access.test.ts", [
    ["an untrusted forwarding header gives access", "if (values.length > 1 && (key", "if (false && (key", "a forwarding header"],
  ]),
  ...disabledGuards("src/frontends/s3/gateway/acl.ts", "test/frontends/s3/authorization/ending-access.test.ts", [
    ["a writer is told that a public object is private", " && !hasPublicAcl", "", "a writer may set private"],
  ]),
  ...disabledGuards("src/frontends/console/requests/repeats.ts", "test/frontends/console/repeats.test.ts", [
    ["a user gets the answer to another caller's change", "id, gateway?.accessKey, call", "id, call", "a change with a known ID"],
  ]),
  ...disabledGuards("src/frontends/iam/grants/ending.ts", "test/frontends/s3/authorization/ending-access.test.ts", [
    ["the creation of a bucket ends the grants that await it", " && isDue(policy)", "", "a grant that a deleted bucket"],
  ]),
  ...disabledGuards("src/frontends/console/access/lasting-access.ts", "test/frontends/console/lasting-access.test.ts", [
    [
      "deleting a folder ends the shares of others",
      "path.startsWith(folder)",
      "path.startsWith(folder.slice(0, -1))",
      "ending the shares",
    ],
    ["whoever deletes a folder learns who shares it", "if (!rights.isManager)", "if (false)", "anybody else"],
  ]),
  ...disabledGuards("src/host/provisioning/plan.ts", "test/host/provisioning/left-over-grants.test.ts", [
    ["a file creates a bucket with old grants", "await endLeftOverGrants(target, created);", "", "by-file"],
  ]),
  ...guardsIn("authorize", "console/users", [
    ["a replaced object is served on the old decision", "!== version.operation.random", "=== null", "its own tags"],
  ]),
  ...guardsIn("condition-values", "iam/decisions", [
    ["a header meets the conditions of any action", "if (!appliesTo(key, need.action))", "if (false)", "a header meets"],
    [
      "parts must repeat the headers of their upload",
      "if (CONTINUING.includes(circumstances.operation.name))",
      "if (false)",
      "the parts",
    ],
  ]),
  ...guardsIn("decider", "iam/decisions", [
    ["a session of a user changes a bucket policy", "if (isChange && isDelegated)", "if (false)", "never by a session"],
    ["a policy grants more than its author may do", "|| !hasRight(author, need)", "", "a grant is limited"],
  ]),
  ...guardsIn("gains/compare", "iam/gains", [
    ["empty buckets count as gains", 'if (change === undefined || (change === "same" && isSame))', "if (false)", "a new user"],
    [
      "remaining access is reported for one prefix only",
      'if (prefix !== "" && reachesAnything(gained))',
      "if (false)",
      "a withdrawal",
    ],
  ]),
  ...guardsIn("keys/s3-keys", "iam/keys-and-links", [
    ["the keys of an open cluster are not listed", "((await readOpenKeys(this.#client)) ?? []).map(listed)", "[]", "with limits"],
  ]),
  ...guardsIn("no-widening", "iam/decisions", [
    [
      "a user lifts a Deny that binds it",
      "if (policy.denies.some((deny) => bindsCaller(deny, user)))",
      "if (false)",
      "lifts a Deny",
    ],
  ]),
  ...guardsIn("oidc/single-sign-on", "iam/oidc/sessions", [
    ["a denied sign-in succeeds", "if (denial !== undefined)", "if (false)", "deny the sign-in"],
  ]),
  ...guardsIn("policy/claim-binding", "iam/policy-claims", [
    ["an ordinary condition is read as a claim", "if (name === undefined) return condition;", "", "literal text"],
    [
      "every condition on a claim is also negated",
      "!dialect.isOfMovedUser || !/^For\\w+:StringNot/.test(operator)",
      "false",
      "sees the claims",
    ],
  ]),
  ...guardsIn("policy/conditions", "iam/policy", [
    [
      "a statement for one user counts as public",
      'if (key === "aws:username" || key === "aws:userid" || key === "aws:principalarn")',
      "if (false)",
      "is public",
    ],
  ]),
  ...guardsIn("policy/parse", "iam/decisions", [
    ["a session policy ignores its principal", "named.some((name) => name !== EVERYBODY)", "false", "no session begins"],
  ]),
  ...guardsIn("policy/policies", "iam/decisions", [
    [
      "a new key inherits the policies of its namesake",
      "if (key.accessKey !== author.accessKey)",
      "if (false)",
      "not its author",
    ],
  ]),
  ...guardsIn("policy/spellings", "iam/decisions", [
    ["a caller without a key meets an Allow for one ARN", "if (arns.length <= 1)", "if (false)", "has no ARN"],
  ]),
  ...guardsIn("policy/spellings", "iam/policy-spellings", [
    ["every absent condition key refuses the request", "if (!refusesIfAbsent(written, dialect))", "if (false)", "consent"],
  ]),
  ...guardsIn("policy/user-dialect", "iam/decisions", [
    ["a Deny with a mistyped resource is accepted", "if (unknown === undefined) return kept;", "return kept;", "as written"],
  ]),
  ...guardsIn("policy/user-rights", "iam/decisions", [
    ["a moved user deletes versions that MinIO protected", "!ruling?.isAllowed || action === undefined", "true", "only together"],
    ["a bucket overrides the Deny of a moved user", "!ruling?.isAllowed || action === undefined", "false", "its other rights"],
  ]),
  ...guardsIn("rename-rights", "s3/views/views", [
    [
      "a moved file is read at its old name without a right",
      "if (place === undefined || !(await mayRead(authorizer, place)))",
      "if (false)",
      "a moved object",
    ],
  ]),
  ...guardsIn("sessions", "iam/decisions", [
    ["a session never expires", "if (nowMs > said.untilMs)", "if (false)", "until it expires"],
  ]),
  ...guardsIn("user-directory", "s3/authorization/users", [
    ["a disabled group still grants", "if (!isEnabled)", "if (false)", "open.*disabled group"],
  ]),
  ...guardsIn("users/account", "iam/users/register", [
    [
      "the account of the users counts as created after any failure",
      'if (codeOf(error) !== "ALREADY_EXISTS")',
      "if (false)",
      "a failure to create",
    ],
    ["the unused account of the users cannot be revoked", "if (count === 0)", "if (false)", "open time"],
  ]),
  ...guardsIn("users/administration", "iam/users/register", [
    ["users are adopted that nobody has reviewed", "if (unadopted.fingerprint !== code)", "if (false)", "open time"],
  ]),
  ...guardsIn("users/changes", "iam/users/changes", [
    ["a user takes the name of a service account", "if (serviceAccounts.has(accessKey))", "if (false)", "is refused"],
  ]),
  ...guardsIn("users/differences", "iam/users/changes", [
    ["the logs name unchanged users", "if (old === current)", "if (false)", "the logs"],
    ["the logs omit a removal", "if (current === undefined)", "if (current === undefined) return []; if (false)", "the logs"],
  ]),
  ...guardsIn("users/merge", "iam/users/import", [
    ["a repeated import refuses its own users", "hasSameGroups && hasSameSecret(existing, user)", "false", "repeated import"],
    ["a repeated import refuses its own service accounts", "hasSameSecret(existing, account)", "false", "repeated import"],
  ]),
  ...guardsIn("users/merge", "iam/users/import-ldap", [
    [
      "an import lets a directory's people escape a Deny",
      "if (this.#lostDeny !== undefined)",
      "if (false)",
      "a Deny cannot arrive",
    ],
  ]),
  ...guardsIn("users/merge-people", "iam/users/import-ldap", [
    ["a restored key works although its owner may have left", ' ?? "unchecked"', "", "nothing of any session"],
    ["a leaver's imported key goes to a successor", ' || suspension === "gone"', "", "a later person"],
  ]),
  ...guardsIn("users/minio-records", "iam/users/import-ldap", [
    ["local users regain the rights that LDAP had taken", " && !usesLdap", "", "local users are disabled"],
  ]),
  ...guardsIn("users/minio-ldap", "iam/users/import-ldap", [
    ["a group escapes a policy that is left out", "policies: [LEFT_OUT_NAME]", 'policies: ["readonly"]', "is denied everything"],
  ]),
  ...guardsIn("users/sign-ins", "iam/oidc/sessions", [
    [
      "revoking a mistyped provider succeeds",
      "if (!oidc?.providers.some((one) => one.name === provider))",
      "if (false)",
      "are bounded",
    ],
  ]),
];
