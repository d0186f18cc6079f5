/** Decides whether a request may be carried out, and with whose rights. decider.ts decides each permission that it needs. */

import type { FileVersion } from "../../client/types.ts";
import { assert, ignoreFailure } from "../../core/base/errors.ts";
import { storesPublicAcls } from "../../core/bucket-settings/acl-consent.ts";
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";
import { isListedBucket } from "../buckets/bucket-name.ts";
import type { Bucket, BucketSelection } from "../buckets/buckets.ts";
import { chosenSettings } from "../buckets/setting-traits.ts";
import { NULL } from "../buckets/versions.ts";
import { S3Error } from "../s3-protocol/s3-error.ts";
import { type Target, targetOf } from "../s3-protocol/target.ts";
import type { CallerContext, ConditionContext } from "./condition-values.ts";
import {
  authorizedVersionKey,
  BUCKET_POLICY,
  Decider,
  GATEWAY,
  type Grantor,
  hasRight,
  notSigned,
  PermissionDenied,
  settingsDenied,
} from "./decider.ts";
import { GUARDED_HEADERS, type OperationRequest, permissionFor, type RequiredPermission, requiredPermissions } from "./needs.ts";
import { limitedUser, requireMayGrant } from "./no-widening.ts";
import type { ClusterAccess, Owners } from "./owners.ts";
import { decide } from "./policy/decide.ts";
import { type Grant, isDenied, ruleOn } from "./policy/user-rights.ts";
import { userRightsOf } from "./sessions.ts";
import { isFromMinio } from "./users/model.ts";

const LISTING_KEYS: readonly string[] = ["s3:prefix", "s3:delimiter", "s3:max-keys"];

export class Authorizer extends Decider {
  readonly #owners: Owners;
  /** True if nothing allows the request. It then proceeds with the caller's own permissions, and the DataNodes reject it. */
  #isLeftToDataNodes = false;
  #isPlainDeletion = false;
  #hasWaivedAcl = false;
  #mustKeepAcl = false;

  constructor(owners: Owners, circumstances: ConditionContext) {
    super(owners, circumstances);
    this.#owners = owners;
  }

  /**
   * Chooses the identity that executes the request: among those that grant one required permission, the first that has them all.
   * If a permission is neither allowed nor denied, the caller's own identity is used, so that the DataNodes reject the request
   * and record the denial.
   * @throws S3Error AccessDenied
   */
  async permit(): Promise<ClusterAccess> {
    let needs = requiredPermissions(this.conditionContext);
    if (this.conditionContext.signer === undefined && needs.some(({ atMs }) => atMs !== undefined)) throw notSigned();
    const [first] = needs;
    if (first?.versionId === NULL && (await this.#countsAsPlainDeletion(first))) {
      this.#isPlainDeletion = true;
      needs = needs.with(0, { action: "DeleteObject", bucket: first.bucket, key: first.key });
    }
    if (first !== undefined && (await this.#countsAsWrite(first))) {
      this.#mustKeepAcl = true;
      needs = needs.with(0, { action: "PutObject", bucket: first.bucket, key: first.key });
    }
    const acl = needs.find(({ action }, index) => index > 0 && action === "PutObjectAcl");
    if (acl !== undefined && (await this.#isDiscarded(acl))) needs = needs.filter((need) => need !== acl);
    if (first?.action === "DeleteBucket") await this.#requireMayEndSettings(first.bucket);
    const grantors: (Grantor | undefined)[] = [];
    for (const need of needs) grantors.push(await this.grantorOf(need));
    const reachesAll = (one: Grantor | undefined) => one !== GATEWAY && one && needs.every((need) => hasRight(one, need));
    const chosen = grantors.includes(undefined) ? undefined : (grantors.find(reachesAll) ?? grantors[0]);
    if (chosen !== undefined) return chosen === GATEWAY ? this.#owners.gateway : this.#owners.storeFor(chosen);
    const caller = this.conditionContext.signer?.caller;
    if (caller === undefined) throw notSigned();
    assert(caller.kind !== "user", "every permission of a user is either granted or refused");
    // The DataNodes would let every reader see the past.
    const ofView = needs.find(({ atMs }, index) => atMs !== undefined && grantors[index] === undefined);
    if (ofView !== undefined) throw new PermissionDenied(`The key ${caller.name}`, ofView);
    this.#isLeftToDataNodes = true;
    return this.#owners.storeFor(caller);
  }

  /** A key that may not change the settings of a bucket must not end them by deleting it. @throws S3Error AccessDenied */
  async #requireMayEndSettings(bucket: string): Promise<void> {
    const caller = this.conditionContext.signer?.caller;
    if (caller?.kind === "user" || !caller?.objectsOnly || !hasRight(caller, { action: "DeleteBucket", bucket })) return;
    const settings = (await this.#owners.gateway.buckets.readSettings(bucket)) ?? {};
    if ([true, false].some((blocksRename) => chosenSettings(settings, { blocksRename }).length > 0)) throw settingsDenied(caller);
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
    if (this.conditionContext.operation.action !== "DeleteObject" || !(await this.#lacksWithoutDeny(need))) return false;
    return (await this.#owners.gateway.buckets.versioned(need.bucket)).length === 0;
  }

  /** True if `permit` has let a mere writer set an object's ACL. The request must not change that ACL. */
  get mustKeepAcl(): boolean {
    return this.#mustKeepAcl;
  }

  /** Many applications set `private` after each upload. PutObject is enough for that, unless a statement denies setting ACLs. */
  async #countsAsWrite(need: RequiredPermission): Promise<boolean> {
    if (this.conditionContext.operation.action !== "PutObjectAcl" || !(await this.#lacksWithoutDeny(need))) return false;
    return await this.allows({ action: "PutObject", bucket: need.bucket, key: need.key });
  }

  /** Whether nothing allows the permission, and no statement denies it. */
  async #lacksWithoutDeny(need: RequiredPermission): Promise<boolean> {
    if (await this.allows(need)) return false;
    const { signer } = this.conditionContext;
    const denies = (await this.policyOf(need.bucket))?.denies ?? [];
    // `allows` has loaded the version if a policy needs its tags.
    const question = this.questionFor(need, this.authorizedVersions?.get(authorizedVersionKey(need)));
    if (signer?.caller.kind === "user" && isDenied(signer.caller.policies, question)) return false;
    return decide([...denies, ...(signer?.session?.policy?.statements ?? [])], question) !== "Deny";
  }

  /** A public ACL that comes with a new object needs no permission if it is discarded. */
  async #isDiscarded({ bucket }: RequiredPermission): Promise<boolean> {
    const settings = await this.#owners.gateway.buckets.settings(bucket).then((stored) => stored ?? {}, ignoreFailure);
    this.#hasWaivedAcl = settings !== undefined && this.discardsPublicAcl(settings);
    return this.#hasWaivedAcl;
  }

  /** Whether a public ACL of this request counts as private. If `permit` has relied on that, newer settings do not change it. */
  discardsPublicAcl(settings: Partial<BucketSettings>): boolean {
    return this.#hasWaivedAcl || !storesPublicAcls(settings, this.isMinioUser);
  }

  /** Whether a user from MinIO makes the request, also through a service account or a session. */
  get isMinioUser(): boolean {
    const caller = this.conditionContext.signer?.caller;
    return caller?.kind === "user" && isFromMinio(caller.user);
  }

  /** The store with the gateway's own rights, for looking up what a decision depends on. */
  get gateway(): ClusterAccess {
    return this.#owners.gateway;
  }

  get context(): CallerContext {
    return this.conditionContext;
  }

  /** The buckets that the caller may see. A user without `ListAllMyBuckets` sees those that its policies name, as in MinIO. */
  async visibleBuckets(selection: BucketSelection = {}): Promise<readonly Bucket[]> {
    const { caller, session } = this.conditionContext.signer ?? {};
    const listedBy = ({ buckets }: ClusterAccess, part: BucketSelection, isVisible: (name: string) => boolean) =>
      buckets.list({ ...part, accepts: (name) => isListedBucket({ name }) && part.accepts?.(name) !== false && isVisible(name) });
    const need = { action: "ListAllMyBuckets", bucket: "", key: "" } as const;
    if (caller?.kind !== "user" || (await this.allows(need))) return await listedBy(await this.permit(), selection, () => true);
    const rights = userRightsOf(caller, session);
    const account = this.#owners.usersAccount;
    const isNamed = (bucket: string): boolean =>
      (["ListBucket", "GetBucketLocation"] as const).some((action) => {
        const question = this.questionFor({ action, bucket, key: "" }, undefined);
        // A user that may list only some prefixes sees the bucket, too.
        const valuesOf = (name: string) => (LISTING_KEYS.includes(name) ? undefined : question.valuesOf(name));
        return ruleOn(rights, { ...question, valuesOf })?.isAllowed;
      });
    const mayList = account !== undefined && rights.granting.length > 0 && !isDenied(rights, this.questionFor(need, undefined));
    const named = async (part: BucketSelection) => (mayList ? await listedBy(this.#owners.storeFor(account), part, isNamed) : []);
    const visible = await named(selection);
    // An empty page is refused only if the user sees no bucket at all.
    if (visible.length === 0 && (await named({ limit: 1 })).length === 0) await this.require(need);
    return visible;
  }

  /** Checks that a user has the rights that a public ACL would open to everybody. @throws S3Error AccessDenied */
  async requireMayPublish(grants: readonly Grant[]): Promise<void> {
    const user = limitedUser(this.conditionContext);
    if (user === undefined) return;
    requireMayGrant(this.conditionContext, grants);
    for (const { action, bucket, key = "" } of grants) await this.require({ action, bucket, key });
  }

  /** An authorizer for a sub-request of this request, such as one delete of a batch. */
  asIf(call: OperationRequest): Authorizer {
    return new Authorizer(this.#owners, { ...this.conditionContext, ...call });
  }

  /** Checks a permission that turns out to be required only while the request runs. @throws S3Error AccessDenied */
  async require(need: RequiredPermission): Promise<void> {
    if ((await this.grantorOf(need)) === undefined && !this.#isLeftToDataNodes) throw new PermissionDenied(BUCKET_POLICY, need);
  }

  /**
   * A copy that inherits tags reads them from its source and writes them to its target. Tags can decide who may read the copy, so
   * conditions see them as the tags of the request.
   * @throws S3Error AccessDenied
   */
  async requireInheritedTags(source: Target, inheritedTags: string): Promise<void> {
    const { bucket, key } = this.conditionContext.request;
    const informed = new Authorizer(this.#owners, { ...this.conditionContext, inheritedTags });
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
      if (!names.some((name) => name in headers) || (await this.allows(permissionFor(action, targetOf(this.conditionContext)))))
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
    if (!this.authorizedVersions?.has(authorizedVersionKey(target))) return;
    if (this.authorizedVersions.get(authorizedVersionKey(target))?.operation?.random !== version.operation.random)
      throw new S3Error("SlowDown", "The object has just been replaced. Please try again.");
  }

  /** Checks that the caller may remove the policy of a bucket. @throws S3Error AccessDenied */
  async requirePolicyRight(bucket: string): Promise<void> {
    const caller = this.conditionContext.signer?.caller;
    if (caller?.kind === "user") await this.require({ action: "DeleteBucketPolicy", bucket, key: "" });
    else this.requireKeyMayChangePolicy(caller, bucket);
  }
}
