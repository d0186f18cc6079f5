/** The conditions of a policy's statements. One that cannot be checked is refused when the policy is read. Pure. */

import { isIP } from "node:net";
import { parseAddressRange } from "../../base/address-range.ts";
import { BucketError } from "../bucket-error.ts";
import { isFixed, matches, parsePattern } from "./pattern.ts";

/** Keys whose value is the request's header of that name, without `s3:`, and which describe a new object. */
export const HEADER_KEYS: readonly string[] = [
  "acl",
  "copy-source",
  "metadata-directive",
  "server-side-encryption",
  "server-side-encryption-aws-kms-key-id",
  "server-side-encryption-customer-algorithm",
  "storage-class",
  "website-redirect-location",
  ...["full-control", "read", "read-acp", "write", "write-acp"].map((grant) => `grant-${grant}`),
].map((name) => `s3:x-amz-${name}`);

/** In lower case. */
export const OTHER_KEYS = [
  "aws:currenttime",
  "aws:epochtime",
  "aws:principaltype",
  "aws:referer",
  "aws:securetransport",
  "aws:sourceip",
  "aws:useragent",
  "aws:userid",
  "aws:username",
  "s3:authtype",
  "s3:delimiter",
  "s3:if-match",
  "s3:if-none-match",
  "s3:max-keys",
  "s3:object-lock-legal-hold",
  "s3:object-lock-mode",
  "s3:object-lock-retain-until-date",
  "s3:objectcreationoperation",
  "s3:prefix",
  "s3:requestobjecttagkeys",
  "s3:signatureversion",
  "s3:versionid",
  "s3:x-amz-content-sha256",
] as const;

/** The name of a tag follows, as it is written. */
export const EXISTING_TAG = "s3:existingobjecttag/";
export const REQUEST_TAG = "s3:requestobjecttag/";

export interface Condition {
  readonly key: string;
  /** `values`: those that the request has for the key. Most keys have one or none. */
  holds(values: readonly string[], userName: string | undefined): boolean;
  /** It lets in only callers with certain names or addresses, so its statement is not public. */
  readonly isNarrow: boolean;
}

type Comparison = (value: string, userName: string | undefined) => boolean;

/** A range of addresses that is wider than this counts as the public, as in S3. */
const NARROW_BITS = { 4: 8, 6: 32 } as const;
const OPERATOR = /^(?:(ForAnyValue|ForAllValues):)?(String|Numeric|Date|Bool|Null|)(Not)?(\w*?)(IfExists)?$/;
const ORDERS: Readonly<Record<string, (difference: number) => boolean>> = {
  Equals: (difference) => difference === 0,
  LessThan: (difference) => difference < 0,
  LessThanEquals: (difference) => difference <= 0,
  GreaterThan: (difference) => difference > 0,
  GreaterThanEquals: (difference) => difference >= 0,
};

/** @throws BucketError MalformedPolicy */
export function parseCondition(
  operator: string,
  spelledKey: string,
  wanted: readonly string[],
  hasVariables: boolean,
): Condition {
  const key = parseKey(spelledKey);
  const [, set, kind, not, relation = "", ifExists] = OPERATOR.exec(operator) ?? [];
  if (operator === "Null") {
    const answers = wanted.map((text) => parseBoolean(text) === "true");
    return { key, isNarrow: false, holds: (values) => answers.includes(values.length === 0) };
  }
  const isNegated = not !== undefined;
  const comparisons = wanted.map((text) => {
    const comparison = comparisonOf(kind, relation, text, hasVariables);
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
  return { key, holds, isNarrow: isStrict && wanted.every((text) => namesFew(key, relation, text)) };
}

function parseKey(spelled: string): string {
  const key = spelled.toLowerCase();
  if (HEADER_KEYS.includes(key) || OTHER_KEYS.some((one) => one === key)) return key;
  const tag = [EXISTING_TAG, REQUEST_TAG].find((prefix) => key.startsWith(prefix) && key !== prefix);
  if (tag === undefined) throw malformed(`The condition key ${spelled} is not supported.`);
  return `${tag}${spelled.slice(tag.length)}`;
}

/** Undefined: there is no such operator. */
function comparisonOf(kind: string | undefined, relation: string, text: string, hasVariables: boolean): Comparison | undefined {
  if (kind === "String" && (relation === "Equals" || relation === "Like")) {
    const pattern = parsePattern(text, { hasWildcards: relation === "Like", hasVariables });
    return (value, userName) => matches(pattern, value, userName);
  }
  if (kind === "String" && relation === "EqualsIgnoreCase") {
    const pattern = parsePattern(text.toLowerCase(), { hasWildcards: false, hasVariables });
    return (value, userName) => matches(pattern, value.toLowerCase(), userName?.toLowerCase());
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

/** Of a Unix time, a day, or a time with its zone. NaN: it is none of them. */
function secondsOf(text: string): number {
  const day = /^(\d{4}-\d\d-\d\d)(?:T[\d:.]+(?:Z|[+-]\d\d:?\d\d))?$/.exec(text)?.[1];
  if (day === undefined) return decimalOf(text);
  return new Date(day).toJSON()?.startsWith(day) ? Date.parse(text) / 1_000 : Number.NaN;
}

function namesFew(key: string, relation: string, text: string): boolean {
  if (key === "aws:username" || key === "aws:userid")
    return isFixed(parsePattern(text, { hasWildcards: true, hasVariables: false }));
  const [network = "", bits = "128"] = text.split("/");
  return key === "aws:sourceip" && relation === "IpAddress" && Number(bits) >= NARROW_BITS[isIP(network) === 4 ? 4 : 6];
}

function malformed(why: string): BucketError {
  return new BucketError("MalformedPolicy", why);
}
