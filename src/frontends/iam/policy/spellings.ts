/**
 * Handles the parts of a policy that can be read in two ways: as written, and as MinIO or the author understands them. The second
 * reading counts only where it takes a right away, so that a policy grants only what both readings grant.
 * warnings.ts reports these places. Pure.
 */
import { uriEncoded } from "../../../core/base/uri.ts";
import { type Condition, parseCondition } from "./conditions.ts";
import { NO_VARIABLES, type Variables } from "./pattern.ts";

/** If a request lacks one of these keys, MinIO compares an empty string, whereas S3 has no value. */
const EMPTY_IN_MINIO: readonly string[] = ["s3:versionid", "aws:referer", "aws:useragent"];

export interface Dialect extends Variables {
  /** True for the policies of users, which are written for MinIO. */
  readonly isMinio?: boolean;
  /** True if the policy is read for a user that comes from MinIO, which must not gain a right by the move. */
  readonly isOfMovedUser?: boolean;
}

/** One key under one operator, as it is written in a statement. */
export interface WrittenCondition {
  readonly operator: string;
  readonly key: string;
  readonly values: readonly string[];
}

/** No bucket name begins with a slash, or has a space or a capital letter. A space at the end of a key is hardly ever meant. */
export function normalizedResource(arn: string): string {
  const lowerCase = (name: string): string =>
    name.replace(/\$\{[^{}]*\}|[A-Z]/g, (part) => (part.length > 1 ? part : part.toLowerCase()));
  return arn.trimEnd().replace(/(?<=^arn:aws:s3:::)\/*((?:\$\{[^{}]*\}|[^/])+)/, (_, bucket: string) => lowerCase(bucket.trim()));
}

/** A value of a condition in the form that the values of requests have when they are compared. */
export function normalizedValue(key: string, text: string): string {
  switch (key.toLowerCase()) {
    case "s3:x-amz-copy-source":
      return text.replace(/(?:%[\da-f]{2})+/gi, decoded).replace(/^\/+/, "");
    case "s3:x-amz-metadata-directive":
    case "s3:x-amz-storage-class":
      return text.toUpperCase();
    case "aws:userid":
    case "aws:username":
      return text.replace(/(?<=^[\w*?-]+=).*/s, encodedSubject);
    case "aws:principalarn":
      return text.replace(/(?<=:user\/[\w*?-]+=).*|(?<=:assumed-role\/[\w*?-]+=).*(?=\/)/s, encodedSubject);
    default:
      return text;
  }
}

/** The name PROVIDER=SUBJECT has a percent-encoded subject. Wildcards, variables and what is already encoded stay. */
function encodedSubject(subject: string): string {
  const parts = /^sha256=|\$\{[^{}]*\}|%[\dA-F]{2}|([^*?])/gu;
  return subject.toWellFormed().replace(parts, (part, plain?: string) => (plain === undefined ? part : uriEncoded(plain)));
}

/** An encoded wildcard or part of a variable stays encoded, because it would get a meaning. */
function decoded(escapes: string): string {
  const text = Buffer.from(escapes.replaceAll("%", ""), "hex").toString();
  return /[*?${}\ufffd]/.test(text) ? escapes : text;
}

/** Whether MinIO and S3 disagree about this condition for a request that lacks the key. */
function differsIfAbsent({ operator, key, values }: WrittenCondition): boolean {
  if (!EMPTY_IN_MINIO.includes(key.toLowerCase()) || operator.endsWith("IfExists")) return false;
  const { holds } = parseCondition(operator, key, values, NO_VARIABLES);
  return holds([], undefined) !== holds([""], undefined);
}

/** Whether a request that lacks the key is refused for that disagreement. An empty value implies MinIO's meaning. */
export function refusesIfAbsent(written: WrittenCondition, { isOfMovedUser = false }: Dialect): boolean {
  return (isOfMovedUser || written.values.includes("")) && differsIfAbsent(written);
}

/** Parses a condition with the reading that grants less. @throws BucketError MalformedPolicy */
export function strictCondition(written: WrittenCondition, isDeny: boolean, dialect: Dialect): Condition {
  const { operator, key, values } = written;
  const takesAway = /String|Arn/.test(operator) && isDeny !== operator.includes("Not");
  const spellings = takesAway ? [...new Set([...values, ...values.map((text) => normalizedValue(key, text))])] : values;
  const condition = parseCondition(operator, key, spellings, dialect);
  if (condition.key === "aws:principalarn") return withAliases(condition, isDeny, isDeny !== operator.includes("Not"));
  if (!refusesIfAbsent(written, dialect)) return condition;
  return { ...condition, holds: (sent, userName) => (sent.length === 0 ? isDeny : condition.holds(sent, userName)) };
}

/** A session has further ARNs after that of its caller. They count only where a match takes a right away. */
function withAliases(condition: Condition, isDeny: boolean, takesAway: boolean): Condition {
  const holds: Condition["holds"] = (arns, userName) => {
    if (arns.length <= 1) return condition.holds(arns, userName);
    const results = (takesAway ? arns : arns.slice(0, 1)).map((arn) => condition.holds([arn], userName));
    return isDeny ? results.includes(true) : !results.includes(false);
  };
  return { ...condition, holds };
}

/** Whether the condition lets a request without its key through, which MinIO refuses. */
export function isWiderThanInMinio(written: WrittenCondition, isDeny: boolean, dialect: Dialect): boolean {
  return differsIfAbsent(written) && strictCondition(written, isDeny, dialect).holds([], undefined) !== isDeny;
}
