/**
 * Finds what policies allowed on MinIO and do not allow here. Both readings are compared on sample resources that are derived
 * from the policies. A condition is assumed to hold for some requests and to fail for others. Pure.
 */
import { isDeepStrictEqual } from "node:util";
import { ACTIONS, type Action, isOfObjects, OF_VERSION } from "./actions.ts";
import { coversResource } from "./decide.ts";
import { listOf, type Statement, type StatementSource } from "./parse.ts";
import { matches, parsePattern } from "./pattern.ts";
import { sampleKeys } from "./sample-keys.ts";

/** A kind of request, with the action that it needs here and the one that MinIO checks. */
interface Need {
  readonly action: Action;
  readonly onMinio: Action | "HeadBucket";
  /** Describes the request, unless the name of the action does. */
  readonly purpose?: string | undefined;
}

/** A statement that has a different effect on a request here: an Allow that no longer covers it, or a Deny that now does. */
export interface Loss extends Need {
  readonly statement: Statement;
}

const ARN = "arn:aws:s3:::";
/** Stands for wildcards and for the name of the user in samples. */
const ANY = "~";
const CALLER = { name: ANY, accessKey: ANY };
const COPYING = "to copy an object that has tags";
const GRANTING = "to grant it in a bucket policy";
const TAGGING = "to upload or copy with tags";
/** MinIO lacks these operations, or checks another action for them. */
const NOT_CHECKED_BY_MINIO =
  /Acl$|ObjectVersion(Tagging)?$|PublicAccess|Ownership|Website|PutBucketCORS|TagResource|Accelerate|Logging|Payment/;

function needs(onMinio: Need["onMinio"], actions: readonly Action[], purpose?: string): readonly Need[] {
  return actions.map((action) => ({ action, onMinio, purpose }));
}

/** Each action that MinIO checks, and its counterpart for versions if MinIO does not check that. */
const PLAIN_NEEDS: readonly Need[] = ACTIONS.filter((action) => !NOT_CHECKED_BY_MINIO.test(action)).flatMap((action) =>
  needs(action, [action, ...listOf(OF_VERSION[action] ?? []).filter((ofVersion) => NOT_CHECKED_BY_MINIO.test(ofVersion))]),
);

const NEEDS: readonly Need[] = [
  ...PLAIN_NEEDS,
  ...needs("ListBucket", ["ListBucketVersions"]),
  ...needs("GetBucketPolicy", ["GetBucketAcl", "GetObjectAcl", "GetBucketCORS", "GetBucketWebsite"]),
  ...needs("GetBucketPolicy", ["GetAccelerateConfiguration", "GetBucketLogging", "GetBucketRequestPayment"]),
  ...needs("PutBucketPolicy", ["PutBucketAcl", "PutObjectAcl"]),
  ...needs("PutBucketPolicy", ["GetObject", "ListBucket", "PutObject", "DeleteObject"], GRANTING),
  ...needs("GetObject", ["GetObjectTagging"], COPYING),
  ...needs("PutObject", ["PutObjectTagging"], TAGGING),
  ...needs("PutObject", ["GetObject"], "to upload with If-Match"),
  ...needs("DeleteBucket", ["DeleteBucketPolicy"], "to delete a bucket that has a policy"),
  ...needs("HeadBucket", ["ListBucket"], "for HeadBucket"),
  ...needs("ListenBucketNotification", ["ListBucket"], "to listen for events"),
];

/** Each of the `layers` must allow a request: the policies of a user together, and the policy of its service account. */
export function lossesOf(layers: readonly (readonly Statement[])[]): readonly Loss[] {
  const samples = samplesOf(layers.flat());
  const mayPut = layers.every((layer) => layer.some((one) => isAllow(one) && one.actions.has("PutObject")));
  return NEEDS.filter(({ purpose }) => mayPut || purpose !== COPYING).flatMap((need) => {
    const named = layers.map((layer) => layer.filter((one) => concernsOnMinio(one, need)));
    const resources = need.action === "ListAllMyBuckets" ? [""] : isOfObjects(need.action) ? samples.objects : samples.buckets;
    // Even a Deny of `BUCKET/`, which names no object, keeps a user from granting an action on the objects.
    const roots = need.purpose === GRANTING && isOfObjects(need.action) ? samples.buckets.map((bucket) => `${bucket}/`) : [];
    const differing = new Set([...resources, ...roots].flatMap((resource) => differingAt(resource, need, layers, named)));
    return [...differing].map((statement) => ({ ...need, statement }));
  });
}

type Layers = Parameters<typeof lossesOf>[0];

/** `named`: the statements of each layer that MinIO considers for this kind of request. */
function differingAt(resource: string, need: Need, layers: Layers, named: Layers): readonly Statement[] {
  const { action, purpose } = need;
  const checkedResource = isCheckedOnBucket(need) ? bucketOf(resource) : resource;
  const onMinio = named.map((layer) => layer.filter((one) => coversOnMinio(one, checkedResource)));
  const isRefused = (layer: readonly Statement[]): boolean =>
    !layer.some(isAllow) || layer.some((one) => !isAllow(one) && one.conditions.length === 0);
  if (onMinio.some(isRefused)) return [];
  return layers.flatMap((layer, index) => {
    const before = onMinio[index] ?? [];
    const here = layer.filter((one) => one.actions.has(action) && coversResource(one, { caller: CALLER, action, resource }));
    const isKept = (allow: Statement): boolean =>
      (purpose === TAGGING && allow.dialect.isMinio === true) ||
      here.some(
        (one) =>
          isAllow(one) && (one.conditions.length === 0 || (purpose !== GRANTING && conditionOf(one) === conditionOf(allow))),
      );
    return [
      ...before.filter((one) => isAllow(one) && !isKept(one)),
      ...here.filter((one) => !isAllow(one) && (purpose === GRANTING || !before.includes(one))),
    ];
  });
}

function concernsOnMinio(statement: Statement, { action, onMinio }: Need): boolean {
  const { source } = statement;
  const patterns = listOf(source.Action ?? source.NotAction ?? []).map((name) =>
    parsePattern(name, { hasWildcards: true, hasVariables: false }),
  );
  const has = (name: string): boolean => patterns.some((pattern) => matches(pattern, `s3:${name}`));
  const names = (name: string): boolean =>
    (has(name) || (name === "GetObject" && has("GetObjectVersion"))) === (source.Action !== undefined);
  // MinIO requires no Allow for deleting a version, but it honors a Deny.
  return names(onMinio) || (action === "DeleteObjectVersion" && !isAllow(statement) && names(action));
}

/**
 * An action that a bucket policy would open here and did not open on MinIO. MinIO ignores a name in the wrong case, checks the
 * plain action for most requests about a version, and its `GetObjectVersion` includes `GetObject`.
 */
export function widenedAction(statements: readonly Statement[]): Action | undefined {
  const widens = (statement: Statement, { action, onMinio }: Need): boolean => {
    if (!isAllow(statement)) return !statement.actions.has(action) && concernsOnMinio(statement, { action, onMinio });
    const allowedIt = (one: Statement): boolean =>
      isAllow(one) && hasSameScope(one, statement) && concernsOnMinio(one, { action, onMinio });
    return statement.actions.has(action) && !allowedIt(statement) && !statements.some(allowedIt);
  };
  const compared = PLAIN_NEEDS.filter(({ action }) => action !== "GetBucketCORS");
  return compared.find((need) => statements.some((statement) => widens(statement, need)))?.action;
}

function hasSameScope(a: Statement, b: Statement): boolean {
  return a.isNotResource === b.isNotResource && isDeepStrictEqual(a.resources, b.resources) && conditionOf(a) === conditionOf(b);
}

function coversOnMinio({ resources, isNotResource }: Statement, resource: string): boolean {
  const spellings = resource.includes("/") ? [resource] : [resource, `${resource}/`];
  return resources.some((pattern) => spellings.some((text) => matches(pattern, text, ANY))) !== isNotResource;
}

function samplesOf(statements: readonly Statement[]): Record<"buckets" | "objects", readonly string[]> {
  const patterns = statements.flatMap(({ resources }) => resources);
  const written = patterns.map((pattern) => pattern.map((part) => (typeof part === "string" ? part : ANY)).join(""));
  const buckets = [...new Set([ANY, ...written.map(bucketOf)])].filter((bucket) => bucket !== "");
  return { buckets, objects: buckets.flatMap((one) => sampleKeys(one, patterns, ANY).keys.map((key) => `${one}/${key}`)) };
}

/** The Allow statements that restore what was lost. */
export function restoringStatements(losses: readonly Loss[]): readonly StatementSource[] {
  const groups = Map.groupBy(
    losses.filter(({ statement }) => isAllow(statement)),
    (loss) => JSON.stringify(scopeOf(loss)),
  );
  return [...groups.values()].flatMap((group) => {
    const Action = [...new Set(group.map(({ action }) => `s3:${action}`))];
    return group.slice(0, 1).map((first) => ({ Effect: "Allow" as const, Action, ...scopeOf(first) }));
  });
}

function scopeOf(loss: Loss): Omit<StatementSource, "Effect"> {
  const { Principal, Resource, NotResource, Condition } = loss.statement.source;
  const adapted = (arns: string | string[]): string[] => {
    if (!isCheckedOnBucket(loss)) return [...listOf(arns)];
    if (loss.action === "ListAllMyBuckets") return [`${ARN}*`];
    const buckets = listOf(arns).flatMap((arn) => /^([^/]+)(?:\/\**)?$/.exec(arn === "*" ? `${ARN}*` : arn)?.[1] ?? []);
    if (buckets.length === 0) return [...listOf(arns)];
    return [...new Set(buckets)].map((arn) => (isOfObjects(loss.action) ? `${arn}/*` : arn));
  };
  return {
    ...(Principal && { Principal }),
    ...(Resource && { Resource: adapted(Resource) }),
    ...(NotResource && { NotResource: adapted(NotResource) }),
    // A user can grant only what it may do without conditions.
    ...(Condition && loss.purpose !== GRANTING && { Condition }),
  };
}

function isCheckedOnBucket({ onMinio }: Need): boolean {
  return onMinio === "HeadBucket" || !isOfObjects(onMinio);
}

function isAllow({ effect }: Statement): boolean {
  return effect === "Allow";
}

function conditionOf({ source }: Statement): string {
  return JSON.stringify(source.Condition ?? {});
}

function bucketOf(resource: string): string {
  return resource.split("/", 1)[0] ?? "";
}
