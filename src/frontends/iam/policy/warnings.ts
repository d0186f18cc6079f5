/**
 * Finds the parts of a policy that can never match as they are written. Such a policy is accepted, and whoever stores or
 * imports it gets these warnings. Pure.
 */
import { ACTIONS, type Action, isOfObjects, isRead } from "./actions.ts";
import { ACCOUNT, assumedRoleArn, inOwnAccount, roleArn, userArn } from "./arn.ts";
import { ANY_CLAIMS, claimNamedBy, claimsUsedBy, NO_CLAIMS } from "./claims.ts";
import { appliesTo } from "./condition-keys.ts";
import { parseCondition } from "./conditions.ts";
import { listOf, type Policy, type Statement, writtenConditions } from "./parse.ts";
import { mayMatchBelow, parsePattern } from "./pattern.ts";
import { normalizedResource, normalizedValue, refusesIfAbsent, strictCondition, type WrittenCondition } from "./spellings.ts";
import { withClaims } from "./user-dialect.ts";

/** The number of warnings that are shown for one policy. */
const WARNINGS_MAX = 20;

/** The condition keys that have only a few values. */
const POSSIBLE_VALUES: ReadonlyMap<string, readonly string[]> = new Map([
  ["aws:principaltype", ["Anonymous", "AssumedRole", "User"]],
  ["aws:securetransport", ["true", "false"]],
  ["s3:authtype", ["REST-HEADER", "REST-QUERY-STRING", "POST"]],
  ["s3:object-lock-legal-hold", ["ON", "OFF"]],
  ["s3:object-lock-mode", ["GOVERNANCE", "COMPLIANCE"]],
  ["s3:signatureversion", ["AWS", "AWS4-HMAC-SHA256"]],
  ["s3:x-amz-metadata-directive", ["COPY", "REPLACE"]],
]);

/** Many providers let people edit these claims in their own profiles. */
const PROFILE_CLAIMS: readonly string[] = ["preferred_username", "email", "name", "nickname", "given_name", "family_name"];

/** Paths with an empty step, quotes or escapes, and the notations of JSONPath and JSON Pointer. A slash may follow a host. */
const NO_PATH = /^[.$]|^[^.:]*\/|\.\.|\.$|[[\]*"'\\]/;
const NAME_KEY = /^aws:(?:principalarn|userid|username)$/i;

const quoted = (text: string): string => JSON.stringify(text);

/** `title` names the policy, as in `the policy of the bucket photos`. Each warning is a sentence that names a statement. */
export function policyWarnings(title: string, { statements }: Policy): readonly string[] {
  const sources = [...new Set(statements.map(({ source }) => source))];
  const faults = withClaims(statements, ANY_CLAIMS).flatMap((statement) =>
    [...callerFaults(statement), ...faultsOf(statement)].map(
      (fault) => `in statement ${sources.indexOf(statement.source) + 1} of ${title}, ${fault}`,
    ),
  );
  const chosen = claimsUsedBy([{ statements }]).filter((name) => PROFILE_CLAIMS.includes(name));
  const risk = "which is safe only if people cannot choose its value at the provider, and no two providers share the policy";
  const all = [...chosen.map((name) => `${title} uses jwt:${name}, ${risk}`), ...new Set(faults)];
  const more = all.length - WARNINGS_MAX;
  return more > 1 ? [...all.slice(0, WARNINGS_MAX), `${title} has ${more} more warnings`] : all;
}

/** The faults in claims and in the ARNs of callers, which also matter for actions outside S3. */
function callerFaults({ source, effect, usedClaims = [] }: Statement): readonly string[] {
  const ofNames = usedClaims
    .filter((name) => NO_PATH.test(name))
    .map((name) => `jwt:${name} never matches a nested claim. Write its path with single dots, as in jwt:realm_access.roles`);
  const ofValues = writtenConditions(source).flatMap(({ operator, key, values }) => {
    const isArn = key.toLowerCase() === "aws:principalarn";
    if (!/String|Arn/.test(operator) || (!NAME_KEY.test(key) && claimNamedBy(key) === undefined)) return [];
    const takesAway = (effect === "Deny") !== operator.includes("Not");
    return values.flatMap((value) => {
      const what = `the value ${quoted(value)} of ${quoted(key)}`;
      const normalized = normalizedValue(key, value);
      if (!values.includes(normalized)) return misspelled(what, normalized, takesAway);
      if (NAME_KEY.test(key) && !isArn) return [];
      if (/String(?:Not)?Equals/.test(operator) && /(?<!\$\{)\*/.test(value))
        return `${what} matches only the character "*" itself. For a wildcard, use an operator with Like`;
      const fault = isArn && !operator.includes("IgnoreCase") && arnFault(value, takesAway);
      return fault ? `${what} ${fault}` : [];
    });
  });
  return [...ofNames, ...ofValues];
}

function arnFault(value: string, takesAway: boolean): string | undefined {
  const arn = inOwnAccount(value).replace(/^(arn:aws:\w+::)\*(?=:)/, `$1${ACCOUNT}`);
  const pattern = parsePattern(arn.replace(/\$\{.*/s, "*"), { hasWildcards: true, hasVariables: false });
  if (mayMatchBelow(pattern, userArn(""))) return undefined;
  const instead = `Write ${userArn("NAME")}, or ${userArn("PROVIDER=*")} for everybody from a provider`;
  const isAlias = [roleArn(""), assumedRoleArn("", "").slice(0, -1)].some((prefix) => mayMatchBelow(pattern, prefix));
  if (!isAlias) return `never matches. ${instead}`;
  return takesAway
    ? undefined
    : `never matches here, because the ARN of a role or a session can only take rights away. ${instead}`;
}

function faultsOf(statement: Statement): readonly string[] {
  const actions = ACTIONS.filter((action) => statement.actions.has(action));
  if (actions.length === 0) return [];
  const { Resource, NotResource, Condition } = statement.source;
  const arns = listOf(Resource ?? NotResource ?? []);
  const hasLiteralVariable = !statement.dialect.hasVariables && /\$\{(?:aws|jwt):/i.test(JSON.stringify([arns, Condition]));
  const ofResources = arns.flatMap((arn) => resourceFault(arn, statement) ?? []);
  const isMismatch = ofResources.length === 0 && !actions.some((action) => fitsResources(action, statement));
  return [
    ...(hasLiteralVariable ? ['a variable never matches, because the policy lacks "Version": "2012-10-17"'] : []),
    ...ofResources,
    ...(isMismatch ? ["the actions never match the resources. Actions on objects need BUCKET/*, and the others BUCKET"] : []),
    ...writtenConditions(statement.source).flatMap((written) => conditionFaults(written, statement, actions)),
  ];
}

function resourceFault(arn: string, { effect, isNotResource }: Statement): string | undefined {
  const normalized = normalizedResource(arn);
  if (normalized !== arn) return misspelled(`the resource ${quoted(arn)}`, normalized, (effect === "Deny") !== isNotResource);
  if (/^arn:aws:s3:::(?:\/*$|arn:|s3:\/\/)/.test(arn))
    return `the resource ${quoted(arn)} never matches, because it names no bucket`;
  return undefined;
}

function misspelled(what: string, normalized: string, takesAway: boolean): string {
  const right = quoted(normalized);
  return takesAway
    ? `${what} never matches as it is written, so it is read as ${right}`
    : `${what} never matches. Write ${right}`;
}

/** False only if the action needs an object and the resources name only buckets, or the other way round. */
function fitsResources(action: Action, { effect, resources, isNotResource, dialect }: Statement): boolean {
  if (isNotResource) return true;
  const matchesAsFolder = dialect.isMinio === true && (effect === "Deny" || isRead(action));
  return resources.some((pattern) => {
    const outline = pattern.map((part) => (typeof part === "string" ? part : "*")).join("");
    if (isOfObjects(action)) return /\*|\/./s.test(outline);
    return !outline.includes("/") || (matchesAsFolder && /^[^/]+\/\**$/.test(outline));
  });
}

function conditionFaults(
  written: WrittenCondition,
  { effect, dialect }: Statement,
  actions: readonly Action[],
): readonly string[] {
  const { operator, key, values } = written;
  const what = `the condition ${operator} on ${quoted(key)}`;
  if (refusesIfAbsent(written, dialect)) {
    const why = "MinIO compares an empty value there, and S3 none";
    const how = /versionid/i.test(key)
      ? `So such requests, including plain deletes, can be refused. Write {"StringNotLike": {"s3:versionid": "?*"}} for requests without a version, and StringLike for those with one`
      : "Use an operator with IfExists instead";
    return [`${what} ${effect === "Deny" ? "always" : "never"} matches a request without that key: ${why}. ${how}`];
  }
  const condition = strictCondition(written, effect === "Deny", dialect);
  if (!actions.some((action) => appliesTo(condition.key, action)))
    return [`${what} ${condition.holds([], undefined) ? "always" : "never"} matches, because these actions do not have that key`];
  return operator.includes("String") ? values.flatMap((value) => valueFault(value, written, effect) ?? []) : [];
}

function valueFault(value: string, { operator, key, values }: WrittenCondition, effect: Statement["effect"]): string | undefined {
  const what = `the value ${quoted(value)} of ${quoted(key)}`;
  const relation = /Like|EqualsIgnoreCase|Equals/.exec(operator)?.[0];
  const condition = parseCondition(`String${relation}`, key, [value], { hasVariables: false, claims: NO_CLAIMS });
  const isMatched = (sent: string): boolean => condition.holds([sent], undefined);
  if (condition.key === "s3:x-amz-copy-source" && value.includes("?versionId="))
    return `${what} never matches, because the source is compared without its version. Use s3:GetObjectVersion instead`;
  if (condition.key === "aws:sourceip" && value.includes("/"))
    return `${what} never matches as a string. Use the operator IpAddress`;
  if (/\$\{jwt:/i.test(value)) return undefined;
  const normalized = normalizedValue(key, value);
  if (!values.includes(normalized) && !isMatched(normalized))
    return misspelled(what, normalized, (effect === "Deny") !== operator.includes("Not"));
  const possible = POSSIBLE_VALUES.get(condition.key);
  return possible === undefined || possible.some(isMatched)
    ? undefined
    : `${what} never matches. The values are ${possible.join(", ")}`;
}
