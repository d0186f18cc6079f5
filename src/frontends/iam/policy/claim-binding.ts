/**
 * Decides the parts of a statement that depend on claims. Where a claim is missing, an Allow does not apply, and a Deny applies
 * wherever it would for some value. Pure.
 */
import { createHash } from "node:crypto";
import { type ClaimSource, claimNamedBy, claimVariablesIn, NO_CLAIMS, variableValue } from "./claims.ts";
import { type Condition, parseCondition } from "./conditions.ts";
import { dnKey } from "./dn.ts";
import { type Dialect, strictCondition, type WrittenCondition } from "./spellings.ts";

/** Replaces a condition that the claims do not meet. Its key has a value even in hypothetical questions. */
export const NEVER: Condition = { key: "aws:username", isNarrow: false, holds: () => false };
/** Marks a statement that applies for some claims only. Hypothetical questions do not evaluate its key. */
export const FOR_SOME_CLAIMS: Condition = { ...NEVER, key: "jwt:" };

const QUESTION_LENGTH = 12;

/** "widest": its variables stand for all values. "void": the text must grant nothing. */
function readingOf(text: string, isDeny: boolean, { hasVariables, claims = NO_CLAIMS }: Dialect): "exact" | "widest" | "void" {
  const missing = hasVariables ? claimVariablesIn(text).filter((name) => variableValue(claims, name) === undefined) : [];
  if (missing.length === 0) return "exact";
  return isDeny || missing.every((name) => claims.get(name) === "any") ? "widest" : "void";
}

/**
 * The entries of a list of resources or values that still count. `isNegated`: the list names exceptions. Undefined: the statement
 * does not apply. A missing variable in an entry that is kept becomes a wildcard.
 */
export function entriesInForce(
  texts: readonly string[],
  isNegated: boolean,
  isDeny: boolean,
  dialect: Dialect,
): readonly string[] | undefined {
  const readings = texts.map((text) => readingOf(text, isDeny, dialect));
  if (isNegated) return readings.includes("void") ? undefined : texts.filter((_, at) => readings[at] === "exact");
  const kept = texts.filter((_, at) => readings[at] !== "void");
  return kept.length === 0 && texts.length > 0 ? undefined : kept;
}

/** What remains to be checked at each request. Undefined: nothing does. @throws BucketError MalformedPolicy */
export function remainingCondition(given: WrittenCondition, isDeny: boolean, spelled: Dialect): Condition | undefined {
  const { written, dialect } = withComparableDns(given, spelled);
  // All values are parsed first, so that the validity of a policy does not depend on the claims.
  const whole = strictCondition(written, isDeny, dialect);
  const values = entriesInForce(written.values, written.operator.includes("Not"), isDeny, dialect);
  if (values === undefined) return NEVER;
  const condition = values.length === written.values.length ? whole : strictCondition({ ...written, values }, isDeny, dialect);
  const name = claimNamedBy(written.key);
  const userNames = /^aws:user(?:name|id)$/i.test(written.key) ? dialect.claims?.userNames : undefined;
  if (userNames !== undefined) {
    const results = [holdsForAnyOf(userNames, condition, written)];
    // Where a match takes a right away, the login name matches in any spelling, and also beside a local user of that name.
    if (written.operator.includes("String") && isDeny !== written.operator.includes("Not"))
      results.push(remainingCondition({ ...given, key: "ldap:username" }, isDeny, spelled)?.holds([], userNames[0]) ?? true);
    return (isDeny ? results.includes(true) : !results.includes(false)) ? undefined : NEVER;
  }
  if (name === undefined) return condition;
  const claimed = valuesFor(written, name, dialect);
  if (claimed === "any") return undefined;
  const question = (): string => questionOf(name, written, isDeny, dialect);
  if (claimed === undefined) return (dialect.claims?.outcomeOf?.(name, question()) ?? isDeny) ? undefined : NEVER;
  const readings = [condition.holds, ...minioReading({ ...written, values }, dialect)];
  const seen = dialect.claims?.hiddenOnMinio?.includes(name) ? [claimed, []] : [claimed];
  const holdsFor = (userName: string | undefined): boolean => {
    const results = readings.flatMap((holds) => seen.map((one) => holds(one, userName)));
    return isDeny ? results.includes(true) : !results.includes(false);
  };
  if (claimed.length > 1) dialect.claims?.noteOutcome?.(question(), holdsFor);
  if (values.some((text) => /\$\{aws:/i.test(text))) return { ...NEVER, holds: (_, userName) => holdsFor(userName) };
  return holdsFor(undefined) ? undefined : NEVER;
}

/** A person answers to each of their names, so a negated condition must hold for all of them. */
function holdsForAnyOf(names: readonly string[], { holds }: Condition, { operator }: WrittenCondition): boolean {
  const results = names.map((name) => holds([name], name));
  return operator.includes("Not") ? !results.includes(false) : results.includes(true);
}

/** A condition on `ldap:…` compares as a directory does, so that no spelling of a name or a DN escapes a Deny. */
function withComparableDns(written: WrittenCondition, dialect: Dialect): { written: WrittenCondition; dialect: Dialect } {
  const { claims } = dialect;
  if (claims === undefined || !/^ldap:/i.test(written.key)) return { written, dialect };
  const get: ClaimSource["get"] = (name) => {
    const values = claims.get(name);
    return typeof values === "object" ? values.map(dnKey) : values;
  };
  return {
    written: { ...written, values: written.values.map(dnKey) },
    dialect: { ...dialect, claims: { ...claims, get, userNames: claims.userNames?.map(dnKey) } },
  };
}

/** The values of its claim that a condition sees. Undefined: they are unknown. */
function valuesFor({ operator }: WrittenCondition, name: string, { claims }: Dialect): ReturnType<ClaimSource["get"]> {
  return operator === "Null" && claims?.opaque?.includes(name) ? ["present"] : claims?.get(name);
}

/** A digest of all that decides a condition within one session, apart from the values of its claim. */
function questionOf(name: string, { operator, values }: WrittenCondition, isDeny: boolean, dialect: Dialect): string {
  const { hasVariables, claims = NO_CLAIMS } = dialect;
  const variables = values.flatMap(claimVariablesIn).map((one) => variableValue(claims, one));
  const reading = [isDeny, hasVariables, dialect.isOfMovedUser, claims.hiddenOnMinio?.includes(name) === true];
  const text = JSON.stringify([name, operator, values, variables, reading]);
  return createHash("sha256").update(text).digest("base64url").slice(0, QUESTION_LENGTH);
}

/** Says why a Deny with these conditions and variables applies for lack of a claim. Undefined: it lacks none. */
export function doubtOfDeny(
  conditions: readonly WrittenCondition[],
  variables: readonly string[],
  dialect: Dialect,
): string | undefined {
  const { claims = NO_CLAIMS } = dialect;
  const undecided = conditions.flatMap((written) => {
    const name = claimNamedBy(written.key);
    if (name === undefined || valuesFor(written, name, dialect) !== undefined) return [];
    return claims.outcomeOf?.(name, questionOf(name, written, true, dialect)) === undefined ? name : [];
  });
  const name = undecided[0] ?? variables.find((one) => claims.get(one) === undefined);
  const why = name && claims.whyUnknown?.(name);
  return why && `the claim ${JSON.stringify(name)} is unknown: ${why}`;
}

/** With `ForAnyValue` and `ForAllValues`, MinIO negates the result for the whole list, whereas S3 negates each comparison. */
function minioReading({ operator, key, values }: WrittenCondition, dialect: Dialect): readonly Condition["holds"][] {
  if (!dialect.isOfMovedUser || !/^For\w+:StringNot/.test(operator)) return [];
  const { holds } = parseCondition(operator.replace("Not", ""), key, values, dialect);
  return [(claimed, userName) => !holds(claimed, userName)];
}
