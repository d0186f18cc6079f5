/** Reads policies in Amazon's JSON. What is read here is enforced by decide.ts; everything else is refused. Pure. */
import * as v from "valibot";
import { jsonMistakeIn, placeIn } from "../../../core/base/json-mistake.ts";
import { withoutByteOrderMark } from "../../../core/base/text.ts";
import { BucketError } from "../../../core/bucket-settings/bucket-error.ts";
import {
  ACTIONS,
  type Action,
  isOfObjects,
  OF_VERSION,
  POLICY_CHANGES,
  SERVED_LATER,
  UNSERVED_ACTIONS,
  type UserAction,
} from "./actions.ts";
import { ACCOUNT } from "./arn.ts";
import { entriesInForce, NEVER, remainingCondition } from "./claim-binding.ts";
import { EXISTING_TAG } from "./condition-keys.ts";
import type { Condition } from "./conditions.ts";
import { matches, type Pattern, parsePattern } from "./pattern.ts";
import { type Dialect, normalizedResource, type WrittenCondition } from "./spellings.ts";

/** The size of a bucket's policy, as in S3. */
export const POLICY_BYTES_MAX = 20 * 1024;
/** Special principals: all callers, including anonymous ones, and all authenticated callers. No key can have these names. */
export const EVERYBODY = "*";
export const EVERY_KEY = ":root";

const ARN = "arn:aws:s3:::";
const VERSION = "2012-10-17";

export interface Statement {
  readonly effect: "Allow" | "Deny";
  /** Names of keys, access keys, EVERYBODY and EVERY_KEY. */
  readonly principals: ReadonlySet<string>;
  /** If true, the statement applies to everybody except `principals`. */
  readonly isNotPrincipal: boolean;
  readonly actions: ReadonlySet<Action | UserAction>;
  /** Patterns that are matched against `bucket` or `bucket/key`. */
  readonly resources: readonly Pattern[];
  readonly isNotResource: boolean;
  /** In MinIO's dialect, `BUCKET/*` also matches the bucket. decide.ts says for which actions. */
  readonly dialect: Dialect;
  readonly conditions: readonly Condition[];
  /** The claims that the source uses. `resources` and `conditions` are those for the claims of `dialect`. */
  readonly usedClaims?: readonly string[];
  /** Why this Deny applies although the caller is not known to meet it, as a clause for the refusal. */
  readonly doubt?: string | undefined;
  /** The statement as it was written in the policy. */
  readonly source: StatementSource;
}

export interface Policy {
  readonly version: string | undefined;
  readonly id: string | undefined;
  readonly statements: readonly Statement[];
}

const Text = v.pipe(
  v.string(),
  v.check((text) => text.isWellFormed(), "The text is not valid Unicode"),
);
const Texts = v.union([Text, v.pipe(v.array(Text), v.minLength(1))], "Expected a text, or a list of at least one");
const Scalar = v.union([Text, v.number(), v.boolean()]);
const Values = v.union([Scalar, v.pipe(v.array(Scalar), v.minLength(1))], "Expected a value, or a list of at least one");
const Principals = v.union([v.literal("*"), v.strictObject({ AWS: Texts })], 'Expected "*" or {"AWS": …}');
/** Rejects what valibot's `record` mishandles: it accepts arrays, and silently skips keys such as `constructor`. */
const Plain = v.custom<object>(
  (value) => !Array.isArray(value) && !Object.keys(value ?? {}).some((name) => name in Object.prototype || name === "prototype"),
  "Expected an object with operators or keys",
);
const StatementSource = v.strictObject({
  Sid: v.optional(Text),
  Effect: v.picklist(["Allow", "Deny"], 'Expected "Allow" or "Deny"'),
  Principal: v.optional(Principals),
  NotPrincipal: v.optional(Principals),
  Action: v.optional(Texts),
  NotAction: v.optional(Texts),
  Resource: v.optional(Texts),
  NotResource: v.optional(Texts),
  Condition: v.optional(v.pipe(Plain, v.record(v.string(), v.pipe(Plain, v.record(v.string(), Values))))),
});
const Document = v.strictObject({
  Version: v.optional(v.picklist([VERSION, "2008-10-17"], `Expected "${VERSION}", which is the version of the policy language`)),
  Id: v.optional(Text),
  /** As MinIO spells it. */
  ID: v.optional(Text),
  Statement: v.pipe(
    v.unknown(),
    v.transform((one): unknown => [one].flat()),
    v.array(StatementSource),
    v.minLength(1, "Expected at least one statement"),
  ),
});

export type StatementSource = v.InferOutput<typeof StatementSource>;

/**
 * `bucket`: the one whose policy it is. Undefined: it is the policy of a session, which has no principals and may name any
 * bucket.
 * @throws BucketError MalformedPolicy
 */
export function parsePolicy(text: string, bucket: string | undefined): Policy {
  const { version, id, sources } = parseDocument(text);
  return {
    version,
    id,
    statements: sources.map((source) => parseStatement(source, bucket, { hasVariables: version === VERSION })),
  };
}

/** Checks the shape of a policy, but not the meaning of its statements. @throws BucketError MalformedPolicy */
export function parseDocument(text: string): Omit<Policy, "statements"> & { readonly sources: readonly StatementSource[] } {
  if (Buffer.byteLength(text) > POLICY_BYTES_MAX) throw malformed(`A policy has at most ${POLICY_BYTES_MAX} bytes.`);
  const json = parseJson(withoutByteOrderMark(text));
  if (v.is(v.strictObject({ Policy: v.string() }), json))
    throw malformed(
      "The policy is wrapped in a field named Policy. Save it with: get-bucket-policy --query Policy --output text",
    );
  const result = v.safeParse(Document, json, {
    abortEarly: true,
    message: ({ expected }) => `Expected ${expected === "string" ? "a text" : "an object"}`,
  });
  if (!result.success) {
    const [issue] = result.issues;
    const isMissing = issue.received === "undefined";
    const why = issue.expected === "never" ? "A policy has no such field" : isMissing ? "The field is missing" : issue.message;
    throw malformed(`${v.getDotPath(issue) ?? "The policy"}: ${why}.`);
  }
  const { Version: version, ID, Id: id = ID, Statement: sources } = result.output;
  return { version, id, sources };
}

/** JSON.parse keeps only the last of two fields with one name. In a Deny, that would drop a part of it. */
export function parseJson(text: string): unknown {
  const mistake = jsonMistakeIn(text);
  if (mistake === undefined) return JSON.parse(text);
  const { kind, offset, why } = mistake;
  throw malformed(`The policy is ${kind === "syntax" ? "not JSON" : "invalid"}: ${placeIn(text, offset)}: ${why}.`);
}

/** Whether a decision needs the tags of the stored object. */
export function needsExistingTags({ statements }: Pick<Policy, "statements">): boolean {
  return statements.some(({ conditions }) => conditions.some(({ key }) => key.startsWith(EXISTING_TAG)));
}

export function formatPolicy({ version = "2008-10-17", id, statements }: Policy): string {
  return JSON.stringify({ Version: version, Id: id, Statement: statements.map(({ source }) => source) });
}

export function parseStatement(source: StatementSource, bucket: string | undefined, dialect: Dialect): Statement {
  // Data catalogs put permissions for other services, such as KMS, into the same session policy. Those are ignored.
  const isOurs = (name: string): boolean => bucket !== undefined || !/^(?:arn:aws:)?(?!s3:|arn:)[a-z\d-]+:/i.test(name);
  const actions = actionsOf(listOf(either("Action", source.Action, source.NotAction)).filter(isOurs), source);
  const written = listOf(either("Resource", source.Resource, source.NotResource)).filter(isOurs);
  const isNotResource = source.Resource === undefined;
  // A bucket's own policy is refused if it misspells the name of the bucket.
  const meant = written.map((arn) => (bucket === undefined ? normalizedResource(arn) : arn.trimEnd()));
  const resources = (source.Effect === "Deny") !== isNotResource ? [...new Set([...written, ...meant])] : written;
  const patterns = resources.map((arn) => parseResource(arn, bucket, dialect));
  const canApply = (action: Action) => resources.some((arn) => (isOfObjects(action) ? /[/*?]/.test(arn) : !arn.includes("/")));
  const isChecked = bucket !== undefined && !isNotResource && [...actions].some((action) => !SERVED_LATER.includes(action));
  if (isChecked && ![...actions].some(canApply))
    throw malformed(
      `No action of a statement applies to its resources. Objects are ${ARN}${bucket}/*, and the bucket is ${ARN}${bucket}.`,
    );
  const isForOthers = bucket === undefined && actions.size === 0;
  const conditions = isForOthers ? [] : conditionsOf(source, dialect);
  const inForce = conditions.includes(NEVER)
    ? undefined
    : entriesInForce(resources, isNotResource, source.Effect === "Deny", dialect);
  return {
    effect: source.Effect,
    ...principalsOf(source, bucket),
    actions: coveringVersions(actions, source),
    resources: patterns.filter((_, at) => inForce?.includes(resources[at] ?? "")),
    isNotResource: isNotResource && inForce !== undefined,
    dialect,
    conditions: inForce === undefined ? [NEVER] : conditions,
    source,
  };
}

export function conditionsOf(source: StatementSource, dialect: Dialect): readonly Condition[] {
  return writtenConditions(source).flatMap((written) => remainingCondition(written, source.Effect === "Deny", dialect) ?? []);
}

export function writtenConditions({ Condition = {} }: StatementSource): readonly WrittenCondition[] {
  return Object.entries(Condition).flatMap(([operator, keys]) =>
    Object.entries(keys).map(([key, values]) => ({ operator, key, values: listOf(values).map(String) })),
  );
}

function principalsOf(source: StatementSource, bucket: string | undefined): Pick<Statement, "principals" | "isNotPrincipal"> {
  const { Effect, Principal, NotPrincipal } = source;
  if (bucket === undefined) {
    const named = Principal === undefined || Principal === "*" ? [] : listOf(Principal.AWS);
    if (NotPrincipal !== undefined || named.some((name) => name !== EVERYBODY))
      throw malformed('The policy of a session applies to that session. Leave out the Principal, or use "*".');
    return { principals: new Set([EVERYBODY]), isNotPrincipal: false };
  }
  const named = either("Principal", Principal, NotPrincipal);
  if (Effect === "Allow" && Principal === undefined) throw malformed("NotPrincipal is only for a Deny.");
  const spelled = listOf(source.Action ?? []).map((name) => name.toLowerCase());
  const change = POLICY_CHANGES.find((action) => spelled.includes(`s3:${action.toLowerCase()}`));
  if (Effect === "Allow" && change !== undefined)
    throw malformed(`No policy grants s3:${change}. A key gets this right from qdfs token create --policies.`);
  const principals = new Set((named === "*" ? [named] : listOf(named.AWS)).map(parsePrincipal));
  return { principals, isNotPrincipal: Principal === undefined };
}

function parsePrincipal(text: string): string {
  if (text === EVERYBODY) return EVERYBODY;
  if (text === `arn:aws:iam::${ACCOUNT}:root` || text === "arn:aws:iam:::root") return EVERY_KEY;
  const name = /^(?:arn:aws:iam::\w*:user\/)?(?!arn:|:)([^*?/]+)$/.exec(text)?.[1];
  if (name !== undefined) return name;
  const forms = `"*", an access key, arn:aws:iam::${ACCOUNT}:user/NAME, or arn:aws:iam::${ACCOUNT}:root for all keys`;
  throw malformed(`Invalid principal in policy: ${text}. A principal is ${forms}.`);
}

/** Most names in policies have no wildcard, and need not be compared with every action. */
const ACTIONS_BY_NAME: ReadonlyMap<string, Action> = new Map(ACTIONS.map((action) => [`s3:${action.toLowerCase()}`, action]));

function actionsOf(names: readonly string[], { Action }: StatementSource): ReadonlySet<Action> {
  const named = new Set<Action>();
  for (const name of names) {
    const pattern = parsePattern(name.toLowerCase(), { hasWildcards: true, hasVariables: false });
    const isNamed = (action: string): boolean => matches(pattern, `s3:${action.toLowerCase()}`);
    const exact = ACTIONS_BY_NAME.get(name.toLowerCase());
    const found = exact === undefined ? ACTIONS.filter(isNamed) : [exact];
    if (found.length === 0 && !UNSERVED_ACTIONS.some(isNamed)) throw malformed(`Policy has invalid action: ${name}.`);
    for (const action of found) named.add(action);
  }
  return Action === undefined ? new Set(ACTIONS.filter((action) => !named.has(action))) : named;
}

/**
 * Every object has a version, if only `null`. A client that names it, as `mc rb --force` does, must not get past a Deny, or past
 * the NotAction of an Allow.
 */
function coveringVersions(actions: ReadonlySet<Action>, { Effect, Action }: StatementSource): ReadonlySet<Action> {
  const versionsOf = (some: readonly Action[]): Set<Action> => new Set(some.flatMap((action) => OF_VERSION[action] ?? []));
  if (Action !== undefined) return Effect === "Deny" ? new Set([...actions, ...versionsOf([...actions])]) : actions;
  if (Effect !== "Allow") return actions;
  const excluded = versionsOf(ACTIONS.filter((action) => !actions.has(action)));
  return new Set([...actions].filter((action) => !excluded.has(action)));
}

function parseResource(arn: string, bucket: string | undefined, dialect: Dialect): Pattern {
  if (arn !== "*" && !arn.startsWith(ARN)) throw malformed(`Policy has invalid resource: ${arn} does not begin with ${ARN}.`);
  const name = arn === "*" ? arn : arn.slice(ARN.length);
  const ofBucket = parsePattern(name.split("/", 1)[0] ?? "", { hasWildcards: true, hasVariables: false });
  if (bucket !== undefined && !matches(ofBucket, bucket))
    throw malformed(`Policy has invalid resource: ${arn} is not in ${bucket}.`);
  return parsePattern(name, { ...dialect, hasWildcards: true });
}

export function either<Value>(name: string, plain: Value | undefined, negated: Value | undefined): Value {
  const value = plain ?? negated;
  if (value !== undefined && (plain === undefined || negated === undefined)) return value;
  throw malformed(`A statement needs either ${name} or Not${name}.`);
}

export function listOf<Value>(value: Value | Value[]): readonly Value[] {
  return Array.isArray(value) ? value : [value];
}

export function malformed(why: string): BucketError {
  return new BucketError("MalformedPolicy", why);
}
