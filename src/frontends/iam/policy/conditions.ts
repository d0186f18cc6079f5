/** The conditions of a policy's statements. One that cannot be checked is refused when the policy is read. Pure. */

import { isIP } from "node:net";
import { parseAddressRange } from "../../../core/base/address-range.ts";
import { BucketError } from "../../../core/bucket-settings/bucket-error.ts";
import { arnMatcher, inOwnAccount } from "./arn.ts";
import { claimNamedBy } from "./claims.ts";
import { isConditionKey } from "./condition-keys.ts";
import { CLAIMS_ARE_FOR_USERS, isFixed, matches, type Pattern, parsePattern, type Variables } from "./pattern.ts";

export interface Condition {
  /** In lower case. */
  readonly key: string;
  /** `values`: those that the request has for the key. Most keys have one or none. */
  holds(values: readonly string[], userName: string | undefined): boolean;
  /** True if the condition admits only specific names or addresses, so that its statement does not count as public. */
  readonly isNarrow: boolean;
  /** The texts with which a string condition compares. */
  readonly patterns?: readonly Pattern[];
}

type Comparison = (value: string, userName: string | undefined) => boolean;

/** A range of addresses that is wider than this counts as the public, as in S3. */
const NARROW_BITS = { 4: 8, 6: 32 } as const;
const OPERATOR = /^(?:(ForAnyValue|ForAllValues):)?(String|Arn|Numeric|Date|Bool|Null|)(Not)?(\w*?)(IfExists)?$/;
const ORDERS: Readonly<Record<string, (difference: number) => boolean>> = {
  Equals: (difference) => difference === 0,
  LessThan: (difference) => difference < 0,
  LessThanEquals: (difference) => difference <= 0,
  GreaterThan: (difference) => difference > 0,
  GreaterThanEquals: (difference) => difference >= 0,
};

/** @throws BucketError MalformedPolicy */
export function parseCondition(operator: string, spelledKey: string, wanted: readonly string[], variables: Variables): Condition {
  const key = spelledKey.toLowerCase();
  const isClaim = claimNamedBy(key) !== undefined;
  if (isClaim && variables.claims === undefined)
    throw malformed(`The condition key ${spelledKey} is not supported. ${CLAIMS_ARE_FOR_USERS}`);
  if (!isClaim && !isConditionKey(key)) throw malformed(`The condition key ${spelledKey} is not supported.`);
  const [, set, kind, not, relation = "", ifExists] = OPERATOR.exec(operator) ?? [];
  if (operator === "Null") {
    const answers = wanted.map((text) => parseBoolean(text) === "true");
    return { key, isNarrow: false, holds: (values) => answers.includes(values.length === 0) };
  }
  const isNegated = not !== undefined;
  const comparisons = wanted.map((text) => {
    const comparison = comparisonOf(kind, relation, key === "aws:principalarn" ? inOwnAccount(text) : text, variables);
    const mayBeNegated = kind !== "Bool" && !/^(?:Less|Greater)/.test(relation);
    if (comparison === undefined || (isNegated && !mayBeNegated)) throw malformed(`The operator ${operator} is not supported.`);
    return comparison;
  });
  const needsAll = set === "ForAllValues" || (set === undefined && isNegated);
  const holds: Condition["holds"] = (values, userName) => {
    if (values.length === 0) return needsAll || ifExists !== undefined;
    const fits = (value: string): boolean => comparisons.some((comparison) => comparison(value, userName)) !== isNegated;
    return needsAll ? values.every(fits) : values.some(fits);
  };
  const isStrict = !isNegated && ifExists === undefined && set !== "ForAllValues";
  const patterns =
    kind === "String" ? wanted.map((text) => parsePattern(text, { ...variables, hasWildcards: relation === "Like" })) : [];
  return { key, holds, patterns, isNarrow: isStrict && wanted.every((text) => namesFew(key, relation, text)) };
}

/** Undefined: there is no such operator. */
function comparisonOf(kind: string | undefined, relation: string, text: string, variables: Variables): Comparison | undefined {
  if (kind === "String" && (relation === "Equals" || relation === "Like")) {
    const pattern = parsePattern(text, { ...variables, hasWildcards: relation === "Like" });
    return (value, userName) => matches(pattern, value, userName);
  }
  if (kind === "String" && relation === "EqualsIgnoreCase") {
    const parts = parsePattern(text, { ...variables, hasWildcards: false });
    const pattern = parts.map((part) => (typeof part === "string" ? part.toLowerCase() : part));
    return (value, userName) => matches(pattern, value.toLowerCase(), userName?.toLowerCase());
  }
  if (kind === "Arn" && (relation === "Equals" || relation === "Like")) {
    const matcher = arnMatcher(text, variables);
    if (matcher === undefined) throw malformed(`${text} is not an ARN such as arn:aws:iam::qdfs:user/anna.`);
    return matcher;
  }
  if (kind === "Bool" && relation === "") {
    const wanted = parseBoolean(text);
    return (value) => value === wanted;
  }
  if (kind === "" && relation === "IpAddress") {
    const isInside = parseAddressRange(text);
    if (isInside === undefined) throw malformed(`${text} is not an address or a range such as 192.0.2.0/24.`);
    return isInside;
  }
  const order = Object.hasOwn(ORDERS, relation) ? ORDERS[relation] : undefined;
  if (order === undefined || (kind !== "Numeric" && kind !== "Date")) return undefined;
  const numberOf = kind === "Date" ? secondsOf : decimalOf;
  const wanted = numberOf(text);
  if (Number.isNaN(wanted))
    throw malformed(`${text} is not a ${kind === "Date" ? "time such as 2031-01-31T12:00:00Z" : "number"}.`);
  return (value) => order(numberOf(value) - wanted);
}

function parseBoolean(text: string): string {
  if (/^(?:true|false)$/i.test(text)) return text.toLowerCase();
  throw malformed(`${text} is neither true nor false.`);
}

function decimalOf(text: string): number {
  return /^-?\d+(?:\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
}

/** Parses a Unix time, a date, or a time with a zone, to seconds since the epoch. Returns NaN for anything else. */
function secondsOf(text: string): number {
  const day = /^(\d{4}-\d\d-\d\d)(?:T[\d:.]+(?:Z|[+-]\d\d:?\d\d))?$/.exec(text)?.[1];
  if (day === undefined) return decimalOf(text);
  return new Date(day).toJSON()?.startsWith(day) ? Date.parse(text) / 1_000 : Number.NaN;
}

function namesFew(key: string, relation: string, text: string): boolean {
  if (key === "aws:username" || key === "aws:userid" || key === "aws:principalarn")
    return isFixed(parsePattern(text, { hasWildcards: true, hasVariables: false }));
  const [network = "", bits = "128"] = text.split("/");
  return key === "aws:sourceip" && relation === "IpAddress" && Number(bits) >= NARROW_BITS[isIP(network) === 4 ? 4 : 6];
}

function malformed(why: string): BucketError {
  return new BucketError("MalformedPolicy", why);
}
