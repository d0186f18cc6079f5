/**
 * Reads the policies of users, groups, service accounts and their sessions. These are written for MinIO, which has actions of its
 * own and gives some of Amazon's a wider meaning. docs/reference/policies.md lists the differences. Pure.
 */
import type { Action, UserAction } from "./actions.ts";
import { doubtOfDeny, FOR_SOME_CLAIMS } from "./claim-binding.ts";
import { type ClaimSource, claimNamedBy, claimVariablesIn, NO_CLAIMS } from "./claims.ts";
import {
  conditionsOf,
  EVERYBODY,
  either,
  listOf,
  malformed,
  type Policy,
  parseDocument,
  parseStatement,
  type Statement,
  type StatementSource,
  writtenConditions,
} from "./parse.ts";
import { matches, type Pattern, parsePattern } from "./pattern.ts";
import type { Dialect } from "./spellings.ts";

const OF_OTHER_SERVICE = /^(?:admin|kms|sts):[\w*?]+$/i;
const OF_S3 = /^(?:s3:|\*$)/i;
const KMS_RESOURCE = /^arn:(?:aws|minio):kms:/;
const ANYTHING = wildcard("*");

/** An Allow of the first action also allows the second. `DeleteObject` is not here, because that would destroy versions. */
const ALSO_ALLOWED: readonly (readonly [Action, Action])[] = [
  ["GetObject", "GetObjectVersion"],
  ["ListBucket", "ListBucketVersions"],
];

/** A Deny of any of these names takes the action away. Managing is also taken away by every other `admin:` name. */
const DENIED_BY: readonly (readonly [UserAction, readonly string[]])[] = [
  ["Manage", ["admin:*"]],
  ["ManageOwnServiceAccounts", ["admin:createserviceaccount", "admin:updateserviceaccount", "admin:removeserviceaccount"]],
  ["ChangeOwnSecret", ["admin:createuser"]],
  ["AssumeRole", ["sts:assumerole"]],
  ["AssumeRoleWithWebIdentity", ["sts:assumerolewithwebidentity"]],
  ["AssumeRoleWithLDAPIdentity", ["sts:assumerolewithldapidentity"]],
];

/** The statements are those for a caller without claims. @throws BucketError MalformedPolicy */
export function parseUserPolicy(text: string, isOfMovedUser = false): Policy {
  const { version, id, sources } = parseDocument(text);
  // MinIO expands variables in a policy without a version, too.
  const dialect = { hasVariables: version !== "2008-10-17", isMinio: true, isOfMovedUser, claims: NO_CLAIMS };
  return { version, id, statements: sources.flatMap((source) => statementsOf(source, dialect)) };
}

/** The statements of a user's policy, as they read for a caller with these claims. */
export function withClaims(statements: readonly Statement[], claims: ClaimSource): readonly Statement[] {
  return statements.flatMap((statement, at) => {
    const { source, dialect, usedClaims } = statement;
    if (usedClaims === undefined && !(claims.userNames && usesUserName(source))) return statement;
    return source === statements[at - 1]?.source ? [] : statementsOf(source, { ...dialect, claims });
  });
}

function usesUserName(source: StatementSource): boolean {
  return /aws:user(?:name|id)/i.test(JSON.stringify(source));
}

function variablesIn(source: StatementSource, { hasVariables }: Dialect): readonly string[] {
  const values = writtenConditions(source).flatMap((written) => written.values);
  return hasVariables ? [...listOf(source.Resource ?? source.NotResource ?? []), ...values].flatMap(claimVariablesIn) : [];
}

/** One statement for the S3 actions of the source, and one for its other actions. Every source yields at least one. */
function statementsOf(source: StatementSource, dialect: Dialect): readonly Statement[] {
  const { Effect: effect, Principal, NotPrincipal } = source;
  const names = listOf(either("Action", source.Action, source.NotAction));
  const unknown = names.find((name) => !OF_S3.test(name) && !OF_OTHER_SERVICE.test(name));
  if (unknown !== undefined) throw malformed(`Policy has invalid action: ${unknown}.`);
  const named = Principal === undefined || Principal === "*" ? [] : listOf(Principal.AWS);
  if (NotPrincipal !== undefined || (effect === "Deny" && named.some((name) => name !== EVERYBODY)))
    throw malformed("The policy of a user applies to everybody who has it. Leave out the Principal.");

  const isAboutS3 = source.Action === undefined || names.some((name) => OF_S3.test(name));
  const ofS3 = isAboutS3 ? s3Statement(source, dialect) : undefined;
  // `*` and NotAction reach beyond S3 only if the statement is not limited to some buckets.
  const isEverywhere = ofS3 === undefined || ofS3.resources.some((pattern) => matches(pattern, "")) !== ofS3.isNotResource;
  const actions = userActionsOf(source, names, isEverywhere);
  const others: Statement = {
    effect,
    principals: new Set([EVERYBODY]),
    isNotPrincipal: false,
    actions,
    resources: [ANYTHING],
    isNotResource: false,
    dialect,
    conditions: actions.size === 0 ? [] : conditionsOf(source, dialect),
    source,
  };
  const statements = [ofS3 ?? [], actions.size === 0 && ofS3 !== undefined ? [] : others].flat();
  const [written, variables] = [writtenConditions(source), variablesIn(source, dialect)];
  const usedClaims = [...written.flatMap(({ key }) => claimNamedBy(key) ?? []), ...variables];
  if (usedClaims.length === 0) return statements;
  const undecided = usedClaims.some((name) => dialect.claims?.get(name) === "any") ? [FOR_SOME_CLAIMS] : [];
  const doubt = effect === "Deny" ? doubtOfDeny(written, variables, dialect) : undefined;
  return statements.map((one) => ({ ...one, usedClaims, doubt, conditions: [...one.conditions, ...undecided] }));
}

function s3Statement(source: StatementSource, dialect: Dialect): Statement {
  const ofS3 = (arns: string | string[] | undefined): string[] | undefined => {
    const kept = arns === undefined ? undefined : listOf(arns).filter((arn) => !KMS_RESOURCE.test(arn));
    const unknown = kept?.find((arn) => arn !== "*" && !arn.startsWith("arn:aws:s3:::"));
    if (unknown === undefined) return kept;
    throw malformed(`Policy has invalid resource: ${unknown} does not begin with arn:aws:s3:::.`);
  };
  const isDeny = source.Effect === "Deny";
  const plain = {
    ...source,
    Principal: undefined,
    Action: withoutCorsDeletion(source.Action, isDeny),
    NotAction: withoutCorsDeletion(source.NotAction, !isDeny),
    Resource: ofS3(source.Resource),
    NotResource: ofS3(source.NotResource),
  };
  const statement = parseStatement(plain, undefined, dialect);
  const actions = new Set(statement.actions);
  if (source.Effect === "Allow" && source.Action !== undefined)
    for (const [action, also] of ALSO_ALLOWED) if (actions.has(action)) actions.add(also);
  return { ...statement, actions, source };
}

/**
 * Only MinIO has the action `DeleteBucketCors`. Here, as in S3, deleting the rules needs `PutBucketCORS`, so the name stands for
 * that action where it takes a right away, and for nothing elsewhere.
 */
function withoutCorsDeletion(names: string | string[] | undefined, takesAway: boolean): string[] | undefined {
  if (names === undefined) return undefined;
  return listOf(names).flatMap((name) =>
    name.toLowerCase() !== "s3:deletebucketcors" ? name : takesAway ? "s3:PutBucketCORS" : [],
  );
}

function userActionsOf({ Effect, Action }: StatementSource, spelled: readonly string[], isEverywhere: boolean): Set<UserAction> {
  const names = spelled.map((name) => name.toLowerCase());
  if (Effect === "Allow") return new Set(Action !== undefined && names.includes("admin:*") ? ["Manage"] : []);
  const patterns = names.filter((name) => name !== "*" || isEverywhere).map(wildcard);
  const isNamed = (name: string): boolean => patterns.some((pattern) => matches(pattern, name));
  const isDenied = (name: string): boolean => (Action === undefined ? isEverywhere && !isNamed(name) : isNamed(name));
  const denied = new Set(DENIED_BY.flatMap(([action, all]) => (all.some(isDenied) ? action : [])));
  if (Action !== undefined && names.some((name) => name.startsWith("admin:"))) denied.add("Manage");
  return denied;
}

function wildcard(text: string): Pattern {
  return parsePattern(text, { hasWildcards: true, hasVariables: false });
}
