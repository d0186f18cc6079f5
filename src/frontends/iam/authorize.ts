/**
 * Decides whether a request may be carried out, and with whose rights. The DataNodes check those rights again, by role and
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
import { assert, ignoreFailure } from "../../core/base/errors.ts";
import { aclsInForce, type BucketSettings } from "../../core/bucket-settings/settings.ts";
import { isListedBucket } from "../buckets/bucket-name.ts";
import type { Bucket, BucketSelection } from "../buckets/buckets.ts";
import { NULL } from "../buckets/versions.ts";
import { isPublicObject } from "../s3-protocol/canned-acl.ts";
import { versionIfAny } from "../s3-protocol/find-version.ts";
import { S3Error } from "../s3-protocol/s3-error.ts";
import { nameOf, type Target, targetOf } from "../s3-protocol/target.ts";
import { hasExpired, type KnownKey } from "./access-keys.ts";
import { type CallerContext, type ConditionContext, conditionValues } from "./condition-values.ts";
import { discardsPublicAcl } from "./ignored-acls.ts";
import { GUARDED_HEADERS, type OperationRequest, permissionFor, type RequiredPermission, requiredPermissions } from "./needs.ts";
import { limitedUser, requireMayGrant } from "./no-widening.ts";
import type { ClusterAccess, Owners } from "./owners.ts";
import { type Action, isRead, LISTINGS, OBJECT_READS, POLICY_CHANGES } from "./policy/actions.ts";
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
import { type StoredPolicy, statementsInForce } from "./policy/policies.ts";
import { type Grant, isDenied, ruleOn, ruleOnMovedUser } from "./policy/user-rights.ts";
import { userRightsOf } from "./sessions.ts";
import type { KnownUser } from "./user-directory.ts";
import { isFromMinio, type User } from "./users/model.ts";

/** A key that may change the policy is always allowed these actions, or a policy could lock everybody out permanently. */
const NEVER_DENIED: readonly Action[] = ["GetBucketPolicy", "PutBucketPolicy", "DeleteBucketPolicy"];
const LISTING_KEYS: readonly string[] = ["s3:prefix", "s3:delimiter", "s3:max-keys"];

const GATEWAY = "gateway";
/** The identity whose permissions a request uses: an access key, or the gateway itself. */
type Grantor = KnownKey | typeof GATEWAY;

/** The part of a version that the authorizer reads. An object that an audit only imagines has no operation. */
type JudgedVersion = Pick<FileVersion, "headers"> & Partial<Pick<FileVersion, "operation">>;

export interface Decision {
  /** Undefined: the permission is refused. */
  readonly grantor: Grantor | undefined;
  /** What has decided, as the subject of a sentence. */
  readonly title: string;
  /** Undefined: the decision does not rest on one statement. */
  readonly statement?: Statement | undefined;
}

const BUCKET_POLICY = "The policy of the bucket";

export class Authorizer {
  readonly #owners: Owners;
  readonly #conditionContext: ConditionContext;
  /**
   * The versions whose tags or ACL were used for authorization, keyed by `authorizedVersionKey`. Undefined: no such version
   * existed.
   */
  #authorizedVersions: Map<string, JudgedVersion | undefined> | undefined;
  /** True if nothing allows the request. It then proceeds with the caller's own permissions, and the DataNodes reject it. */
  #isLeftToDataNodes = false;
  #isPlainDeletion = false;
  #hasWaivedAcl = false;

  constructor(owners: Owners, circumstances: ConditionContext) {
    this.#owners = owners;
    this.#conditionContext = circumstances;
  }

  /**
   * Chooses the identity that executes the request: among those that grant one required permission, the first that has them all.
   * If a permission is neither allowed nor denied, the caller's own identity is used, so that the DataNodes reject the request
   * and record the denial.
   * @throws S3Error AccessDenied
   */
  async permit(): Promise<ClusterAccess> {
    let needs = requiredPermissions(this.#conditionContext);
    if (this.#conditionContext.signer === undefined && needs.some(({ atMs }) => atMs !== undefined)) throw notSigned();
    const [first] = needs;
    if (first?.versionId === NULL && (await this.#countsAsPlainDeletion(first))) {
      this.#isPlainDeletion = true;
      needs = needs.with(0, { action: "DeleteObject", bucket: first.bucket, key: first.key });
    }
    const acl = needs.find(({ action }, index) => index > 0 && (action === "PutObjectAcl" || action === "PutBucketAcl"));
    if (acl !== undefined && (await this.#isDiscarded(acl))) needs = needs.filter((need) => need !== acl);
    const grantors: (Grantor | undefined)[] = [];
    for (const need of needs) grantors.push(await this.#grantorOf(need));
    const reachesAll = (one: Grantor | undefined) => one !== GATEWAY && one && needs.every((need) => hasRight(one, need));
    const chosen = grantors.includes(undefined) ? undefined : (grantors.find(reachesAll) ?? grantors[0]);
    if (chosen !== undefined) return chosen === GATEWAY ? this.#owners.gateway : this.#owners.storeFor(chosen);
    const caller = this.#conditionContext.signer?.caller;
    if (caller === undefined) throw notSigned();
    assert(caller.kind !== "user", "every permission of a user is either granted or refused");
    // The DataNodes would let every reader see the past.
    const ofView = needs.find(({ atMs }, index) => atMs !== undefined && grantors[index] === undefined);
    if (ofView !== undefined) throw new PermissionDenied(`The key ${caller.name}`, ofView);
    this.#isLeftToDataNodes = true;
    return this.#owners.storeFor(caller);
  }

  /** True if `permit` has judged the deletion of the null version as a plain delete. The request must not destroy a version. */
  get isPlainDeletion(): boolean {
    return this.#isPlainDeletion;
  }

  /**
   * In a bucket that never had versioning, deleting the null version is the same as deleting the object. So DeleteObject is
   * enough for a caller that lacks DeleteObjectVersion, unless a statement denies that action.
   */
  async #countsAsPlainDeletion(need: RequiredPermission): Promise<boolean> {
    const { operation, signer } = this.#conditionContext;
    if (operation.action !== "DeleteObject" || (await this.allows(need))) return false;
    const denies = (await this.#policyOf(need.bucket))?.denies ?? [];
    if ((await this.#owners.gateway.buckets.versioned(need.bucket)).length > 0) return false;
    // `allows` has loaded the version if a policy needs its tags.
    const question = this.#questionFor(need, this.#authorizedVersions?.get(authorizedVersionKey(need)));
    if (signer?.caller.kind === "user" && isDenied(signer.caller.policies, question)) return false;
    return decide([...denies, ...(signer?.session?.policy?.statements ?? [])], question) !== "Deny";
  }

  /** A public ACL that comes with a new object or bucket needs no permission if it is discarded. */
  async #isDiscarded({ action, bucket }: RequiredPermission): Promise<boolean> {
    const settings = action === "PutBucketAcl" ? {} : await this.#owners.gateway.buckets.settings(bucket).catch(ignoreFailure);
    this.#hasWaivedAcl = settings !== undefined && discardsPublicAcl(settings, this.user);
    return this.#hasWaivedAcl;
  }

  /** Whether a public ACL of this request counts as private. If `permit` has relied on that, newer settings do not change it. */
  discardsPublicAcl(settings: Partial<BucketSettings>): boolean {
    return this.#hasWaivedAcl || discardsPublicAcl(settings, this.user);
  }

  /** The user that makes the request, also through a service account or a session. */
  get user(): User | undefined {
    const caller = this.#conditionContext.signer?.caller;
    return caller?.kind === "user" ? caller.user : undefined;
  }

  /** The store with the gateway's own rights, for looking up what a decision depends on. */
  get gateway(): ClusterAccess {
    return this.#owners.gateway;
  }

  get context(): CallerContext {
    return this.#conditionContext;
  }

  /** The buckets that the caller may see. A user without `ListAllMyBuckets` sees those that its policies name, as in MinIO. */
  async visibleBuckets(selection: BucketSelection = {}): Promise<readonly Bucket[]> {
    const { caller, session } = this.#conditionContext.signer ?? {};
    const listedBy = ({ buckets }: ClusterAccess, part: BucketSelection, isVisible: (name: string) => boolean) =>
      buckets.list({ ...part, accepts: (name) => isListedBucket({ name }) && part.accepts?.(name) !== false && isVisible(name) });
    const need = { action: "ListAllMyBuckets", bucket: "", key: "" } as const;
    if (caller?.kind !== "user" || (await this.allows(need))) return await listedBy(await this.permit(), selection, () => true);
    const rights = userRightsOf(caller, session);
    const account = this.#owners.usersAccount;
    const isNamed = (bucket: string): boolean =>
      (["ListBucket", "GetBucketLocation"] as const).some((action) => {
        const question = this.#questionFor({ action, bucket, key: "" }, undefined);
        // A user that may list only some prefixes sees the bucket, too.
        const valuesOf = (name: string) => (LISTING_KEYS.includes(name) ? undefined : question.valuesOf(name));
        return ruleOn(rights, { ...question, valuesOf })?.isAllowed;
      });
    const mayList = account !== undefined && rights.granting.length > 0 && !isDenied(rights, this.#questionFor(need, undefined));
    const named = async (part: BucketSelection) => (mayList ? await listedBy(this.#owners.storeFor(account), part, isNamed) : []);
    const visible = await named(selection);
    // An empty page is refused only if the user sees no bucket at all.
    if (visible.length === 0 && (await named({ limit: 1 })).length === 0) await this.require(need);
    return visible;
  }

  /** Checks that a user has the rights that a public ACL would open to everybody. @throws S3Error AccessDenied */
  async requireMayPublish(grants: readonly Grant[]): Promise<void> {
    const user = limitedUser(this.#conditionContext);
    if (user === undefined) return;
    requireMayGrant(this.#conditionContext, grants);
    for (const { action, bucket, key = "" } of grants) await this.require({ action, bucket, key });
  }

  /** An authorizer for a sub-request of this request, such as one delete of a batch. */
  asIf(call: OperationRequest): Authorizer {
    return new Authorizer(this.#owners, { ...this.#conditionContext, ...call });
  }

  /** Checks a permission that turns out to be required only while the request runs. @throws S3Error AccessDenied */
  async require(need: RequiredPermission): Promise<void> {
    if ((await this.#grantorOf(need)) === undefined && !this.#isLeftToDataNodes) throw new PermissionDenied(BUCKET_POLICY, need);
  }

  /** Whether the caller has this right. Use it for parts of an answer that are left out rather than refused. */
  async allows(need: RequiredPermission): Promise<boolean> {
    try {
      return (await this.#grantorOf(need)) !== undefined;
    } catch (error) {
      if (error instanceof S3Error && error.code === "AccessDenied") return false;
      throw error;
    }
  }

  /** Like `allows`, but uses the tags and ACL of an already loaded version, which need not be the current one. */
  async allowsFor(version: JudgedVersion, need: RequiredPermission): Promise<boolean> {
    this.#authorizedVersions ??= new Map();
    this.#authorizedVersions.set(authorizedVersionKey(need), version);
    return await this.allows(need);
  }

  /**
   * A copy that inherits tags reads them from its source and writes them to its target. Tags can decide who may read the copy, so
   * conditions see them as the tags of the request.
   * @throws S3Error AccessDenied
   */
  async requireInheritedTags(source: Target, inheritedTags: string): Promise<void> {
    const { bucket, key } = this.#conditionContext.request;
    const informed = new Authorizer(this.#owners, { ...this.#conditionContext, inheritedTags });
    informed.#isLeftToDataNodes = this.#isLeftToDataNodes;
    await informed.require({ action: "PutObject", bucket, key });
    if (inheritedTags === "") return;
    await this.require(permissionFor("GetObjectTagging", source));
    await informed.require({ action: "PutObjectTagging", bucket, key });
  }

  /** The headers of an answer, without those about tags and locks that the caller may not read. */
  async visibleHeaders(headers: Readonly<Record<string, string>> = {}): Promise<Readonly<Record<string, string>>> {
    let visible = headers;
    for (const [action, names] of GUARDED_HEADERS) {
      if (!names.some((name) => name in headers) || (await this.allows(permissionFor(action, targetOf(this.#conditionContext)))))
        continue;
      visible = Object.fromEntries(Object.entries(visible).filter(([name]) => !names.includes(name)));
    }
    return visible;
  }

  /**
   * Checks that `version` is the one whose tags or ACL authorized the request.
   * @throws S3Error SlowDown: the object has been replaced since
   */
  requireJudged(target: Target, version: FileVersion): void {
    if (!this.#authorizedVersions?.has(authorizedVersionKey(target))) return;
    if (this.#authorizedVersions.get(authorizedVersionKey(target))?.operation?.random !== version.operation.random)
      throw new S3Error("SlowDown", "The object has just been replaced. Please try again.");
  }

  /**
   * The identity that grants the permission. Undefined: none does, and the caller is not a user.
   * @throws S3Error AccessDenied: it is explicitly denied, or the caller is a user and nothing allows it
   */
  async #grantorOf(need: RequiredPermission): Promise<Grantor | undefined> {
    const caller = this.#conditionContext.signer?.caller;
    if (caller?.kind !== "user") return await this.#grantorForKey(caller, need);
    const { grantor, title, statement } = await this.decideForUser(caller, need);
    if (grantor === undefined) throw new PermissionDenied(title, need, statement);
    return grantor;
  }

  /** Decides about one permission of `user`, which must be the caller of this authorizer. */
  async decideForUser(user: KnownUser, need: RequiredPermission): Promise<Decision> {
    const { action, bucket } = need;
    const { signer, operation, nowMs } = this.#conditionContext;
    const account = this.#owners.usersAccount;
    if (account === undefined || !hasRight(account, need) || hasExpired(account, nowMs))
      return { grantor: undefined, title: "The account with which gateways act for users" };
    const isChange = changesPolicy(action);
    // A policy stored by a temporary session would outlive that session. But the subjects of a provider have nothing except
    // sessions, so theirs count as the user itself unless a session policy limits them.
    const isDelegated = user.provider === undefined ? signer?.session !== undefined : signer?.session?.policy !== undefined;
    if (isChange && isDelegated) return { grantor: undefined, title: "A temporary session" };
    const policy = bucket === "" ? undefined : await this.#policyOf(bucket);
    const needsTags = need.key !== "" && (policy?.needsTags || user.needsTags || signer?.session?.needsTags);
    const version = needsTags ? await this.#loadVersionOnce(need) : undefined;
    const question = this.#questionFor(need, version);

    const comesWithObject = action === "PutObjectTagging" && operation.action === "PutObject";
    const asPut = comesWithObject ? this.#questionFor({ ...need, action: "PutObject" }, version) : undefined;
    const rule = isFromMinio(user.user) ? ruleOnMovedUser : ruleOn;
    const ruling = rule(userRightsOf(user, signer?.session), question, asPut);
    if (ruling?.isAllowed === false) return { ...ruling, grantor: undefined };
    const deny = policy && decidingStatement(policy.denies, question);
    if (deny !== undefined) return { grantor: undefined, title: BUCKET_POLICY, statement: deny };
    const granted = ruling ?? (bucket === "" || isChange ? undefined : await this.#grantOfBucket(need, question, policy));
    if (granted === undefined) return { grantor: undefined, title: `The default for the user ${user.name}, which is to deny,` };
    // The request runs as the users' account even if the bucket grants it, so that versions and the audit log name the user.
    return { grantor: account, title: granted.title, statement: granted.statement };
  }

  /** `key`: undefined for a request that is not signed. */
  async #grantorForKey(key: KnownKey | undefined, need: RequiredPermission): Promise<Grantor | undefined> {
    const { action, bucket } = need;
    const { signer } = this.#conditionContext;
    const own = key !== undefined && hasRight(key, need) ? key : undefined;
    if (changesPolicy(action)) this.#requirePolicyRight(key, bucket);
    const isSpared = own !== undefined && key?.rights?.policies !== false && NEVER_DENIED.includes(action);
    const policy = bucket === "" || isSpared ? undefined : await this.#policyOf(bucket);
    if (own !== undefined && policy === undefined && signer?.session?.policy === undefined) return own;

    const session = signer?.session?.policy;
    const version =
      need.key !== "" && (policy?.needsTags || signer?.session?.needsTags) ? await this.#loadVersionOnce(need) : undefined;
    const question = this.#questionFor(need, version);
    if (session !== undefined && decide(session.statements, question) !== "Allow")
      throw new PermissionDenied("The policy of the session", need, decidingStatement(session.statements, question));
    if (policy !== undefined && decide(policy.denies, question) === "Deny")
      throw new PermissionDenied(BUCKET_POLICY, need, decidingStatement(policy.denies, question));
    if (own !== undefined || bucket === "") return own;
    if (key !== undefined && hasExpired(key, this.#conditionContext.nowMs)) return undefined;
    return (await this.#grantOfBucket(need, question, policy))?.grantor;
  }

  #questionFor(need: RequiredPermission, version: JudgedVersion | undefined): Question {
    return {
      caller: this.#conditionContext.signer?.caller,
      action: need.action,
      resource: need.key === "" ? need.bucket : `${need.bucket}/${need.key}`,
      valuesOf: (name) => conditionValues(name, this.#conditionContext, need, version),
      isWorstCase: this.#conditionContext.isWorstCase,
    };
  }

  /** What public access or an Allow of the bucket's policy grants. Undefined: neither grants the permission. */
  async #grantOfBucket(need: RequiredPermission, question: Question, policy?: StoredPolicy): Promise<Decision | undefined> {
    const settings = await this.#owners.gateway.buckets.settings(need.bucket);
    const isRestricted = question.caller === undefined && settings?.publicAccessBlock?.restrictPublicBuckets === true;
    const isOfView = need.atMs !== undefined; // what is open to everybody never includes the past
    if (settings !== undefined && !isOfView && (await this.#isOpen(need, settings, isRestricted)))
      return { grantor: GATEWAY, title: "The public access of the bucket or the object" };
    const author = policy && this.#owners.authorOf(policy);
    if (policy === undefined || author === undefined || !hasRight(author, need)) return undefined;
    const inForce = statementsInForce(policy, settings, true);
    const statements = isOfView ? inForce.filter((one) => !allowsAnonymous(one)) : inForce;
    if (isRestricted && statements.some(isPublic)) return undefined;
    const caller = this.#conditionContext.signer?.caller;
    // A user that was added after the policy was stored is not the one that the policy names.
    const isNamesake = caller?.kind === "user" && caller.user.createdAtMs > policy.newestUserMs;
    const statement = decidingStatement(isNamesake ? statements.filter(bindsAllKeys) : statements, question);
    return statement?.effect === "Allow" ? { grantor: author, title: BUCKET_POLICY, statement } : undefined;
  }

  /** Checks that the caller may remove the policy of a bucket. @throws S3Error AccessDenied */
  async requirePolicyRight(bucket: string): Promise<void> {
    const caller = this.#conditionContext.signer?.caller;
    if (caller?.kind === "user") await this.require({ action: "DeleteBucketPolicy", bucket, key: "" });
    else this.#requirePolicyRight(caller, bucket);
  }

  #requirePolicyRight(key: KnownKey | undefined, bucket: string): void {
    if (key === undefined) throw notSigned();
    // A policy stored by a temporary session would outlive that session.
    if (this.#conditionContext.signer?.session !== undefined)
      throw new S3Error("AccessDenied", "Temporary credentials cannot change who has access.");
    const { rights, name } = key;
    if (rights === undefined || (rights.policies && hasRight(key, { action: "PutBucketPolicy", bucket }))) return;
    const how = "An administrator makes a key that may: qdfs key create --role writer --policies";
    throw new S3Error("AccessDenied", `${name} may not change the policy of this bucket. ${how}`);
  }

  /** Reads the bucket's policy with the gateway's own permissions, which cover everything that any key may read. */
  async #policyOf(bucket: string): Promise<StoredPolicy | undefined> {
    try {
      return await this.#owners.gateway.policies.of(bucket);
    } catch (error) {
      const name = this.#conditionContext.signer?.caller.name;
      const denial =
        name === undefined
          ? notSigned()
          : new S3Error("AccessDenied", `${name} has no access to ${JSON.stringify(`/${bucket}`)}`);
      throw await this.#owners.errorFor(error, denial);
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
    this.#authorizedVersions ??= new Map();
    if (!this.#authorizedVersions.has(name)) this.#authorizedVersions.set(name, await versionIfAny(this.#owners.gateway, target));
    return this.#authorizedVersions.get(name);
  }
}

function authorizedVersionKey(target: Target): string {
  return JSON.stringify([nameOf(target), target.versionId, target.atMs]);
}

/** Whether the key's role and prefixes allow the action, as the DataNodes check it. An open cluster allows everything. */
export function hasRight({ rights }: KnownKey, { action, bucket }: Pick<RequiredPermission, "action" | "bucket">): boolean {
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
  /** Why the Deny applies although the caller is not known to meet it, as a clause. */
  readonly doubt: string | undefined;

  constructor(policy: string, { action }: RequiredPermission, statement?: Statement) {
    const message = `${policy} does not allow s3:${action} here.${remarkOnDoubt(statement)}`;
    super("AccessDenied", message, {}, { statement: statement?.source });
    this.action = action;
    this.doubt = statement?.doubt;
  }
}

export function notSigned(): S3Error {
  return new S3Error("AccessDenied", "The request is not signed.");
}
