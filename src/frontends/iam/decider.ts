/**
 * Decides whether a caller has one permission, and with whose rights. The DataNodes check those rights again, by role and
 * prefixes.
 *
 * 1. A session or a service account may do only what its policy allows, and a Deny of any policy that applies stops the request.
 * 2. A key that has the right itself uses its own. A user may do what its policies or those of its groups allow.
 * 3. What `qdfs bucket set --public read` or an ACL opens is read with the rights of the gateway.
 * 4. What the bucket's policy allows is done with the rights of its author, so it never grants more than they have.
 *
 * The gateway acts for all users with one account, which may do everything. So the DataNodes cannot refuse a user, and every
 * decision about a user must end here, as a grant or as a refusal.
 */

import type { FileVersion } from "../../client/types.ts";
import { aclsInForce, type BucketSettings } from "../../core/bucket-settings/settings.ts";
import { isPublicObject } from "../s3-protocol/canned-acl.ts";
import { S3Error } from "../s3-protocol/s3-error.ts";
import { nameOf, type Target } from "../s3-protocol/target.ts";
import { hasExpired, type KnownKey } from "./access-keys.ts";
import { type ConditionContext, conditionValues } from "./condition-values.ts";
import type { RequiredPermission } from "./needs.ts";
import { type Action, changesSettings, isRead, LISTINGS, OBJECT_READS, POLICY_CHANGES } from "./policy/actions.ts";
import {
  allowsAnonymous,
  bindsAllKeys,
  decide,
  decidingStatement,
  isPublic,
  type Question,
  remarkOnDoubt,
} from "./policy/decide.ts";
import type { Statement } from "./policy/parse.ts";
import { type EnforcedPolicy, statementsInForce } from "./policy/policies.ts";
import { ruleOn, ruleOnMovedUser } from "./policy/user-rights.ts";
import { isDelegatedSession, userRightsOf } from "./sessions.ts";
import type { KnownUser } from "./user-directory.ts";
import { isFromMinio } from "./users/model.ts";

/** A key that may change the policy is always allowed these actions, or a policy could lock everybody out permanently. */
const NEVER_DENIED: readonly Action[] = ["GetBucketPolicy", "PutBucketPolicy", "DeleteBucketPolicy"];

export const GATEWAY = "gateway";
/** The identity whose permissions a request uses: an access key, or the gateway itself. */
export type Grantor = KnownKey | typeof GATEWAY;

/** The part of a version that the authorizer reads. An object that an audit only imagines has no operation. */
type JudgedVersion = Pick<FileVersion, "headers"> & Partial<Pick<FileVersion, "operation">>;

export interface Decision {
  /** Undefined: the permission is refused. */
  readonly grantor: Grantor | undefined;
  /** The policy or rule that has decided, as the subject of a sentence. */
  readonly decidedBy: string;
  /** Undefined: the decision does not rest on one statement. */
  readonly statement?: Statement | undefined;
}

export const BUCKET_POLICY = "The policy of the bucket";

/** What decisions depend on. `Owners` reads it from the cluster, and gains/state.ts has it for a state that need not exist. */
export interface AccessFacts {
  readonly usersAccount: KnownKey | undefined;
  authorOf(policy: EnforcedPolicy): KnownKey | undefined;
  settingsOf(bucket: string): Promise<BucketSettings | undefined>;
  policyOf(bucket: string): Promise<EnforcedPolicy | undefined>;
  versionOf(target: Target): Promise<JudgedVersion | undefined>;
  errorFor(thrown: unknown, denial: unknown): Promise<unknown>;
}

export class Decider {
  readonly #facts: AccessFacts;
  protected readonly conditionContext: ConditionContext;
  /**
   * The versions whose tags or ACL were used for authorization, keyed by `authorizedVersionKey`. Undefined: no such version
   * existed.
   */
  protected authorizedVersions: Map<string, JudgedVersion | undefined> | undefined;

  constructor(facts: AccessFacts, circumstances: ConditionContext) {
    this.#facts = facts;
    this.conditionContext = circumstances;
  }

  /** Whether the caller has this right. Use it for parts of an answer that are left out rather than refused. */
  async allows(need: RequiredPermission): Promise<boolean> {
    try {
      const caller = this.conditionContext.signer?.caller;
      // Reports about access ask this for thousands of users, and errors are slow to make.
      if (caller?.kind === "user") return (await this.decideForUser(caller, need)).grantor !== undefined;
      return (await this.grantorOf(need)) !== undefined;
    } catch (error) {
      if (error instanceof S3Error && error.code === "AccessDenied") return false;
      throw error;
    }
  }

  /** Like `allows`, but uses the tags and ACL of an already loaded version, which need not be the current one. */
  async allowsFor(version: JudgedVersion, need: RequiredPermission): Promise<boolean> {
    this.authorizedVersions ??= new Map();
    this.authorizedVersions.set(authorizedVersionKey(need), version);
    return await this.allows(need);
  }

  /**
   * The identity that grants the permission. Undefined: none does, and the caller is not a user.
   * @throws S3Error AccessDenied: it is explicitly denied, or the caller is a user and nothing allows it
   */
  protected async grantorOf(need: RequiredPermission): Promise<Grantor | undefined> {
    const caller = this.conditionContext.signer?.caller;
    if (caller?.kind !== "user") {
      const grantor = await this.#grantorForKey(caller, need);
      if (grantor === undefined && caller?.objectsOnly && changesSettings(need.action)) throw settingsDenied(caller);
      return grantor;
    }
    const { grantor, decidedBy, statement } = await this.decideForUser(caller, need);
    if (grantor === undefined) throw new PermissionDenied(decidedBy, need, statement);
    return grantor;
  }

  /** Decides about one permission of `user`, which must be the caller of this authorizer. */
  async decideForUser(user: KnownUser, need: RequiredPermission): Promise<Decision> {
    const { action, bucket } = need;
    const { signer, operation, nowMs } = this.conditionContext;
    const account = this.#facts.usersAccount;
    if (account === undefined || !hasRight(account, need) || hasExpired(account, nowMs))
      return { grantor: undefined, decidedBy: "The account with which gateways act for users" };
    const isChange = changesPolicy(action);
    // A policy stored by a temporary session would outlive that session. But the subjects of a provider have nothing except
    // sessions, so theirs count as the user itself unless a session policy limits them.
    const isDelegated = user.provider === undefined ? isDelegatedSession(signer?.session) : signer?.session?.policy !== undefined;
    if (isChange && isDelegated) return { grantor: undefined, decidedBy: "A temporary session" };
    const policy = bucket === "" ? undefined : await this.policyOf(bucket);
    const needsTags = need.key !== "" && (policy?.needsTags || user.needsTags || signer?.session?.needsTags);
    const version = needsTags ? await this.#loadVersionOnce(need) : undefined;
    const question = this.questionFor(need, version);

    const comesWithObject = action === "PutObjectTagging" && operation.action === "PutObject";
    const asPut = comesWithObject ? this.questionFor({ ...need, action: "PutObject" }, version) : undefined;
    const rule = isFromMinio(user.user) ? ruleOnMovedUser : ruleOn;
    const ruling = rule(userRightsOf(user, signer?.session), question, asPut);
    const ofOwnPolicies = ruling && { decidedBy: ruling.title, statement: ruling.statement };
    if (ofOwnPolicies && !ruling.isAllowed) return { ...ofOwnPolicies, grantor: undefined };
    const deny = policy && decidingStatement(policy.denies, question);
    if (deny !== undefined) return { grantor: undefined, decidedBy: BUCKET_POLICY, statement: deny };
    const granted = ofOwnPolicies ?? (bucket === "" || isChange ? undefined : await this.#grantOfBucket(need, question, policy));
    if (granted === undefined)
      return { grantor: undefined, decidedBy: `The default for the user ${user.name}, which is to deny,` };
    // The request runs as the users' account even if the bucket grants it, so that versions and the audit log name the user.
    return { grantor: account, decidedBy: granted.decidedBy, statement: granted.statement };
  }

  /** `key`: undefined for a request that is not signed. */
  async #grantorForKey(key: KnownKey | undefined, need: RequiredPermission): Promise<Grantor | undefined> {
    const { action, bucket } = need;
    const { signer } = this.conditionContext;
    const own = key !== undefined && hasRight(key, need) ? key : undefined;
    if (changesPolicy(action)) this.requireKeyMayChangePolicy(key, bucket);
    const isExemptFromPolicy = own !== undefined && key?.rights?.policies !== false && NEVER_DENIED.includes(action);
    const policy = bucket === "" || isExemptFromPolicy ? undefined : await this.policyOf(bucket);
    if (own !== undefined && policy === undefined && signer?.session?.policy === undefined) return own;

    const session = signer?.session?.policy;
    const version =
      need.key !== "" && (policy?.needsTags || signer?.session?.needsTags) ? await this.#loadVersionOnce(need) : undefined;
    const question = this.questionFor(need, version);
    if (session !== undefined && decide(session.statements, question) !== "Allow")
      throw new PermissionDenied("The policy of the session", need, decidingStatement(session.statements, question));
    if (policy !== undefined && decide(policy.denies, question) === "Deny")
      throw new PermissionDenied(BUCKET_POLICY, need, decidingStatement(policy.denies, question));
    if (own !== undefined || bucket === "") return own;
    if (key !== undefined && hasExpired(key, this.conditionContext.nowMs)) return undefined;
    return (await this.#grantOfBucket(need, question, policy))?.grantor;
  }

  protected questionFor(need: RequiredPermission, version: JudgedVersion | undefined): Question {
    return {
      caller: this.conditionContext.signer?.caller,
      action: need.action,
      resource: need.key === "" ? need.bucket : `${need.bucket}/${need.key}`,
      valuesOf: (name) => conditionValues(name, this.conditionContext, need, version),
      isWorstCase: this.conditionContext.isWorstCase,
    };
  }

  /** What public access or an Allow of the bucket's policy grants. Undefined: neither grants the permission. */
  async #grantOfBucket(need: RequiredPermission, question: Question, policy?: EnforcedPolicy): Promise<Decision | undefined> {
    const settings = await this.#facts.settingsOf(need.bucket);
    const isRestricted = question.caller === undefined && settings?.publicAccessBlock?.restrictPublicBuckets === true;
    const isOfView = need.atMs !== undefined; // what is open to everybody never includes the past
    if (settings !== undefined && !isOfView && (await this.#isOpen(need, settings, isRestricted)))
      return { grantor: GATEWAY, decidedBy: "The public access of the bucket or the object" };
    const author = policy && this.#facts.authorOf(policy);
    if (policy === undefined || author === undefined || !hasRight(author, need)) return undefined;
    const inForce = statementsInForce(policy, settings, true);
    const statements = isOfView ? inForce.filter((one) => !allowsAnonymous(one)) : inForce;
    if (isRestricted && statements.some(isPublic)) return undefined;
    const caller = this.conditionContext.signer?.caller;
    // A user that was added after the policy was stored is not the one that the policy names.
    const isNewerThanPolicy = caller?.kind === "user" && caller.user.createdAtMs > policy.newestUserMs;
    const statement = decidingStatement(isNewerThanPolicy ? statements.filter(bindsAllKeys) : statements, question);
    return statement?.effect === "Allow" ? { grantor: author, decidedBy: BUCKET_POLICY, statement } : undefined;
  }

  protected requireKeyMayChangePolicy(key: KnownKey | undefined, bucket: string): void {
    if (key === undefined) throw notSigned();
    // A policy stored by a temporary session would outlive that session.
    if (this.conditionContext.signer?.session !== undefined)
      throw new S3Error("AccessDenied", "Temporary credentials cannot change who has access.");
    const { rights, name } = key;
    if ((rights === undefined || rights.policies) && hasRight(key, { action: "PutBucketPolicy", bucket })) return;
    const how = "An administrator makes a key that may: qdfs key create --role writer --policies";
    throw new S3Error("AccessDenied", `${name} may not change the policy of this bucket. ${how}`);
  }

  /** Reads the bucket's policy with the gateway's own permissions, which cover everything that any key may read. */
  protected async policyOf(bucket: string): Promise<EnforcedPolicy | undefined> {
    try {
      return await this.#facts.policyOf(bucket);
    } catch (error) {
      const name = this.conditionContext.signer?.caller.name;
      const denial =
        name === undefined
          ? notSigned()
          : new S3Error("AccessDenied", `${name} has no access to ${JSON.stringify(`/${bucket}`)}`);
      throw await this.#facts.errorFor(error, denial);
    }
  }

  async #isOpen(need: RequiredPermission, settings: BucketSettings, isRestricted: boolean): Promise<boolean> {
    const acls = aclsInForce(settings);
    if (LISTINGS.includes(need.action)) return acls?.isListed === true;
    if (need.action === "GetObject" && settings.publicRead && !isRestricted) return true;
    if (!acls?.byObjects || !OBJECT_READS.includes(need.action)) return false;
    const version = await this.#loadVersionOnce(need);
    return version !== undefined && isPublicObject(settings, version);
  }

  /** Loads the target's version once, so that all permission checks of a request see the same tags and ACL. */
  async #loadVersionOnce(target: Target): Promise<JudgedVersion | undefined> {
    const name = authorizedVersionKey(target);
    this.authorizedVersions ??= new Map();
    if (!this.authorizedVersions.has(name)) this.authorizedVersions.set(name, await this.#facts.versionOf(target));
    return this.authorizedVersions.get(name);
  }
}

export function authorizedVersionKey(target: Target): string {
  return JSON.stringify([nameOf(target), target.versionId, target.atMs]);
}

/** Whether the key's role and prefixes allow the action. The DataNodes check the same, except for `objectsOnly`. */
export function hasRight(
  { rights, objectsOnly }: KnownKey,
  { action, bucket }: Pick<RequiredPermission, "action" | "bucket">,
): boolean {
  if (objectsOnly && changesSettings(action)) return false;
  if (rights === undefined || bucket === "") return true;
  const covers = rights.prefixes.includes("/") || rights.prefixes.includes(`/${bucket}`);
  return covers && (rights.role === "writer" || isRead(action));
}

function changesPolicy(action: Action): boolean {
  return POLICY_CHANGES.some((change) => change === action);
}

/** A policy refuses a permission. `policy` names it, as the subject of a sentence. */
export class PermissionDenied extends S3Error {
  readonly action: Action;
  /** A Deny also applies if its condition cannot be evaluated. This clause then says why, as in "a claim is missing". */
  readonly whyDenyApplies: string | undefined;

  constructor(policy: string, { action }: RequiredPermission, statement?: Statement) {
    const message = `${policy} does not allow s3:${action} here.${remarkOnDoubt(statement)}`;
    super("AccessDenied", message, {}, { statement: statement?.source });
    this.action = action;
    this.whyDenyApplies = statement?.doubt;
  }
}

export function settingsDenied({ name }: KnownKey): S3Error {
  const how = "An administrator makes a key that may: qdfs key create --role writer --policies";
  return new S3Error("AccessDenied", `${name} may not change the settings of buckets, or ACLs. ${how}`);
}

export function notSigned(): S3Error {
  return new S3Error("AccessDenied", "The request is not signed.");
}
