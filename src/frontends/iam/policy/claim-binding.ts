/**
 * Decides the parts of a statement that depend on claims. Where a claim is missing, an Allow does not apply, and a Deny applies
 * wherever it would for some value. Pure.
 */
import { claimNamedBy, claimVariablesIn, NO_CLAIMS, variableValue } from "./claims.ts";
import { type Condition, parseCondition } from "./conditions.ts";
import { type Dialect, strictCondition, type WrittenCondition } from "./spellings.ts";

/** Replaces a condition that the claims do not meet. Its key has a value even in hypothetical questions. */
export const NEVER: Condition = { key: "aws:username", isNarrow: false, holds: () => false };
/** Marks a statement that applies for some claims only. Hypothetical questions do not evaluate its key. */
export const FOR_SOME_CLAIMS: Condition = { ...NEVER, key: "jwt:" };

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
export function remainingCondition(written: WrittenCondition, isDeny: boolean, dialect: Dialect): Condition | undefined {
  // All values are parsed first, so that the validity of a policy does not depend on the claims.
  const whole = strictCondition(written, isDeny, dialect);
  const values = entriesInForce(written.values, written.operator.includes("Not"), isDeny, dialect);
  if (values === undefined) return NEVER;
  const condition = values.length === written.values.length ? whole : strictCondition({ ...written, values }, isDeny, dialect);
  const name = claimNamedBy(written.key);
  if (name === undefined) return condition;
  const claimed = dialect.claims?.get(name);
  if (claimed === "any") return undefined;
  if (claimed === undefined) return isDeny ? undefined : NEVER;
  const readings = [condition.holds, ...minioReading({ ...written, values }, dialect)];
  const seen = dialect.claims?.hiddenOnMinio?.includes(name) ? [claimed, []] : [claimed];
  const holdsFor = (userName: string | undefined): boolean => {
    const results = readings.flatMap((holds) => seen.map((one) => holds(one, userName)));
    return isDeny ? results.includes(true) : !results.includes(false);
  };
  if (values.some((text) => /\$\{aws:/i.test(text))) return { ...NEVER, holds: (_, userName) => holdsFor(userName) };
  return holdsFor(undefined) ? undefined : NEVER;
}

/** With `ForAnyValue` and `ForAllValues`, MinIO negates the result for the whole list, whereas S3 negates each comparison. */
function minioReading({ operator, key, values }: WrittenCondition, dialect: Dialect): readonly Condition["holds"][] {
  if (!dialect.isOfMovedUser || !/^For\w+:StringNot/.test(operator)) return [];
  const { holds } = parseCondition(operator.replace("Not", ""), key, values, dialect);
  return [(claimed, userName) => !holds(claimed, userName)];
}
