/** Mistakes in the gateway's decisions about users. The simulator has no gateway, so unit tests find them. */
import type { UnitTestBug } from "./planted-bug.ts";

const IAM = "src/frontends/iam";

function bug(name: string, wrong: string, file: string, find: string, replace: string, test = "users"): UnitTestBug {
  return { name, wrong, edits: [{ file, find, replace }], test: `test/frontends/s3/authorization/${test}.test.ts` };
}

export const USER_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  {
    name: "unnamed-secret",
    wrong: "a secret that becomes valid is not reported as a gain",
    edits: [{ file: `${IAM}/gains/compare.ts`, find: "if (old.secret !== now.secret)", replace: "if (false)" }],
    test: "test/frontends/iam/gains.test.ts",
  },
  bug(
    "user-falls-back",
    "a user whom nothing allows a request gets the rights of the users' account",
    `${IAM}/decider.ts`,
    "if (granted === undefined) return { grantor: undefined,",
    "if (granted === undefined) return { grantor: account,",
  ),
  bug(
    "user-allow-before-deny",
    "the Allow of a user wins over the Deny of its group",
    "src/frontends/iam/policy/user-rights.ts",
    "ruling ??= { isAllowed: true,",
    "return { isAllowed: true,",
  ),
  bug(
    "service-account-manages",
    "the service account of a manager is a manager, and so can make keys with more rights",
    `${IAM}/managing.ts`,
    "caller.serviceAccount === undefined && ruleOn",
    "ruleOn",
  ),
  bug(
    "user-grants-more-than-it-has",
    "a user opens to everybody what it may not read itself",
    `${IAM}/no-widening.ts`,
    "if (lacking === undefined) return;",
    "if (lacking === undefined || user) return;",
  ),
  bug(
    "session-bound-to-a-name",
    "a new user inherits the sessions of a removed one with the same name",
    `${IAM}/user-directory.ts`,
    "[user.id, user.sessionEpoch,",
    "[user.name, user.sessionEpoch,",
  ),
  bug(
    "unknown-policy-skipped",
    "a policy that the gateway cannot parse is ignored, with its Deny",
    `${IAM}/user-directory.ts`,
    "statements: DENY_EVERYTHING",
    "statements: []",
  ),
  bug(
    "users-aged-from-the-answer",
    "the age of the users counts from the end of the read, so a removed user is accepted after its removal was answered",
    `${IAM}/known-users.ts`,
    "snapshot, readAtMs, generation,",
    "snapshot, readAtMs: this.#clock.monotonicMs(), generation,",
    "known-users",
  ),
  bug(
    "older-users-accepted",
    "a gateway accepts an older copy of the users, which brings removed ones back",
    `${IAM}/known-users.ts`,
    "users.serial < this.#serial",
    "users.serial < 0",
    "known-users",
  ),
];
