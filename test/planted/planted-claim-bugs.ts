/** Mistakes in the use of the claims of OpenID Connect tokens in policies. */
import type { UnitTestBug } from "./planted-bug.ts";

function bug(name: string, wrong: string, file: string, find: string, replace: string): UnitTestBug {
  const edits = [{ file: `src/frontends/iam/policy/${file}.ts`, find, replace }];
  return { name, wrong, edits, test: "test/frontends/iam/policy-claims.test.ts" };
}

export const CLAIM_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  bug("claim-with-slash", "a claim with a slash names a folder of somebody else", "claims", '!value.includes("/") &&', ""),
  bug("empty-claim", "an empty claim before a wildcard matches everything", "claims", 'value !== "" &&', ""),
  bug("first-of-claims", "the order of a list decides about rights", "claims", "values?.length !== 1", "values === undefined"),
  bug(
    "claim-as-wildcard",
    "somebody who is named * gets all folders",
    "pattern",
    "return variableValue(claims, claim) ?? ANY_TEXT;",
    'return variableValue(claims, claim)?.replace("*", "") || ANY_TEXT;',
  ),
  bug("deny-needs-claim", "a token without a claim escapes a Deny", "claim-binding", "isDeny || missing.every", "missing.every"),
  bug(
    "exception-needs-claim",
    "an Allow with NotResource gives everything to a token without the claim",
    "claim-binding",
    'readings.includes("void") ?',
    "readings.length === 0 ?",
  ),
  bug(
    "unrecorded-claim-is-absent",
    "a session escapes a Deny that was added after its sign-in",
    "claim-binding",
    "valuesFor(written, name, dialect);",
    "valuesFor(written, name, dialect) ?? [];",
  ),
  bug(
    "claims-in-bucket-policy",
    "a bucket gets a policy with claims",
    "parse",
    "{ hasVariables: version === VERSION }",
    "{ hasVariables: version === VERSION, claims: new Map() }",
  ),
];
