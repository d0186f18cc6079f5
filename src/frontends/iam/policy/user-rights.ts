/** What the policies of a user say about a request. The bucket's policy and public access are not considered here. Pure. */
import { type Action, isOfObjects } from "./actions.ts";
import { type Caller, coversResource, decidingStatement, type Question } from "./decide.ts";
import type { Statement } from "./parse.ts";
import { fixedBeginning, matchesAllBelow, mayMatchBelow, type Pattern } from "./pattern.ts";

export interface AttachedPolicy {
  /** Names the policy at the beginning of a sentence, as in `The policy "photos" of the group "staff"`. */
  readonly title: string;
  readonly statements: readonly Statement[];
  /** Set if nobody has written the statements, which deny everything. It says why, as a clause. */
  readonly lockout?: string;
}

export interface UserRights {
  /** The policies of the user and its groups. One of them must allow a request. */
  readonly granting: readonly AttachedPolicy[];
  /** The policies of the service account and of the session, if they have any. Each of them must allow a request. */
  readonly limiting: readonly AttachedPolicy[];
}

export interface Ruling {
  readonly isAllowed: boolean;
  /** The title of the policy that decided. */
  readonly title: string;
  /** Undefined: a limiting policy has no statement that allows the request. */
  readonly statement?: Statement | undefined;
}

/**
 * Undefined: the policies neither allow nor forbid the request, so the bucket may still grant it. `otherwise`: the question
 * that decides in a policy which has no statement about the first one.
 */
export function ruleOn({ granting, limiting }: UserRights, question: Question, otherwise?: Question): Ruling | undefined {
  const find = ({ statements }: AttachedPolicy): Statement | undefined =>
    decidingStatement(statements, question) ?? (otherwise && decidingStatement(statements, otherwise));
  let ruling: Ruling | undefined;
  for (const policy of granting) {
    const statement = find(policy);
    if (statement?.effect === "Deny") return { isAllowed: false, title: policy.title, statement };
    if (statement !== undefined) ruling ??= { isAllowed: true, title: policy.title, statement };
  }
  for (const policy of limiting) {
    const statement = find(policy);
    if (statement?.effect !== "Allow") return { isAllowed: false, title: policy.title, statement };
  }
  return ruling;
}

/** MinIO refuses the first action if the policies do not allow the second. */
export const ALSO_NEEDED_ON_MINIO: Readonly<Partial<Record<Question["action"], Action>>> = {
  DeleteObjectVersion: "DeleteObject",
  DeleteObjectVersionTagging: "DeleteObjectTagging",
  GetObject: "GetObjectVersion",
  GetObjectVersionTagging: "GetObjectTagging",
  PutObjectVersionTagging: "PutObjectTagging",
};

/** As `ruleOn`, for a user that comes from MinIO. It must not gain a right because qdfs tells versions from objects. */
export function ruleOnMovedUser(rights: UserRights, question: Question, otherwise?: Question): Ruling | undefined {
  const ruling = ruleOn(rights, question, otherwise);
  const action = ALSO_NEEDED_ON_MINIO[question.action];
  if (!ruling?.isAllowed || action === undefined) return ruling;
  const second = ruleOn(rights, { ...question, action });
  // A Deny of everything but GetObject covers GetObjectVersion without naming it.
  const isSpared = question.action === "GetObject" && second?.statement?.source.NotAction !== undefined;
  return second?.isAllowed || isSpared ? ruling : second;
}

/** Whether a Deny of any of the policies applies. */
export function isDenied({ granting, limiting }: UserRights, question: Question): boolean {
  return [...granting, ...limiting].some(({ statements }) => decidingStatement(statements, question)?.effect === "Deny");
}

/** False only if the policies allow the creation of no bucket at all. A resource with a slash names only objects. */
export function mayCreateAnyBucket({ granting, limiting }: UserRights): boolean {
  const mayNameBucket = (pattern: Pattern): boolean => !pattern.some((part) => typeof part === "string" && part.includes("/"));
  const allows = ({ statements }: AttachedPolicy): boolean =>
    statements.some(
      ({ effect, actions, resources, isNotResource }) =>
        effect === "Allow" && actions.has("CreateBucket") && (isNotResource || resources.some(mayNameBucket)),
    );
  return granting.some(allows) && limiting.every(allows);
}

/** An action on a bucket, on one object, or, without a key, on all objects of the bucket. */
export interface Grant {
  readonly action: Action;
  readonly bucket: string;
  readonly key?: string | undefined;
  /** Without a key, this limits the grant to the objects whose keys begin with it. */
  readonly prefix?: string | undefined;
  /** Leaves out the keys that have a slash after the prefix. */
  readonly isShallow?: boolean;
}

/** Whether the policies allow all of this under every condition. Only such a right can be passed on without widening it. */
export function holdsAlways({ granting, limiting }: UserRights, caller: Caller, grant: Grant): boolean {
  const allows = ({ statements }: AttachedPolicy): boolean =>
    statements.some((one) => one.effect === "Allow" && one.conditions.length === 0 && reachesAll(one, caller, grant));
  const mayDeny = ({ statements }: AttachedPolicy): boolean =>
    statements.some((one) => one.effect === "Deny" && mayReach(one, caller, grant));
  return granting.some(allows) && limiting.every(allows) && ![...granting, ...limiting].some(mayDeny);
}

/** False only if the policies allow nothing of the grant, whatever the conditions of a request are. */
export function mayHold({ granting, limiting }: UserRights, caller: Caller, grant: Grant): boolean {
  const mayAllow = ({ statements }: AttachedPolicy): boolean =>
    statements.some((one) => one.effect === "Allow" && mayReach(one, caller, grant));
  const denies = ({ statements }: AttachedPolicy): boolean =>
    statements.some((one) => one.effect === "Deny" && one.conditions.length === 0 && reachesAll(one, caller, grant));
  return granting.some(mayAllow) && limiting.every(mayAllow) && ![...granting, ...limiting].some(denies);
}

function reachesAll(statement: Statement, caller: Caller, grant: Grant): boolean {
  return reaches(statement, caller, grant, true);
}

/** False only if the statement applies to nothing of the grant, whatever its conditions say. */
export function mayReach(statement: Statement, caller: Caller, grant: Grant): boolean {
  return reaches(statement, caller, grant, false);
}

function reaches(statement: Statement, caller: Caller, grant: Grant, needsAll: boolean): boolean {
  const { action, bucket, key, prefix = "", isShallow = false } = grant;
  if (!statement.actions.has(action)) return false;
  if (!isOfObjects(action)) return coversResource(statement, { caller, action, resource: bucket });
  if (key !== undefined) return coversResource(statement, { caller, action, resource: `${bucket}/${key}` });
  const { resources, isNotResource } = statement;
  const namesAll = resources.some((pattern) => matchesAllBelow(pattern, `${bucket}/${prefix}`, caller.name));
  const isTooDeep = (pattern: Pattern): boolean =>
    isShallow && fixedBeginning(pattern, caller.name).includes("/", `${bucket}/${prefix}`.length);
  const mayNameSome = resources.some((pattern) => mayMatchBelow(pattern, `${bucket}/${prefix}`) && !isTooDeep(pattern));
  if (isNotResource) return needsAll ? !mayNameSome : !namesAll;
  return needsAll ? namesAll : mayNameSome;
}
