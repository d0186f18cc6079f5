/**
 * Decides whether a request may be carried out, and with whose rights. The DataNodes check those rights again, by role and
 * prefixes.
 *
 * 1. A session may do only what its policy allows, and a Deny of the bucket's policy stops everybody.
 * 2. A key that has the right itself uses its own.
 * 3. What `qdfs bucket set --public read` or an ACL opens is read with the rights of the gateway.
 * 4. What the bucket's policy allows is done with the rights of its author, so it never grants more than they have.
 */
import { codeOf } from "../../base/errors.ts";
import { type Action, POLICY_CHANGES } from "../../buckets/policy/actions.ts";
import { decide, isPublic, type Question } from "../../buckets/policy/decide.ts";
import { type StoredPolicy, statementsInForce } from "../../buckets/policy/policies.ts";
import { aclsInForce, type BucketSettings } from "../../buckets/settings.ts";
import type { FileVersion } from "../../client/types.ts";
import { S3Error } from "../s3-error.ts";
import { hasExpired, type KnownKey } from "./access-keys.ts";
import { isPublicObject } from "./canned-acl.ts";
import { type ConditionContext, conditionValues } from "./condition-values.ts";
import { versionIfAny } from "./find-version.ts";
import { GUARDED_HEADERS, type OperationRequest, permissionFor, type RequiredPermission, requiredPermissions } from "./needs.ts";
import type { ClusterAccess, Owners } from "./owners.ts";
import { nameOf, type Target, targetOf } from "./target.ts";

/** A key that may change the policy is always allowed these actions, or a policy could lock everybody out permanently. */
const NEVER_DENIED: readonly Action[] = ["GetBucketPolicy", "PutBucketPolicy", "DeleteBucketPolicy"];
const LISTINGS: readonly Action[] = ["ListBucket", "ListBucketVersions", "ListBucketMultipartUploads"];

const GATEWAY = "gateway";
/** The identity whose permissions a request uses: an access key, or the gateway itself. */
type Grantor = KnownKey | typeof GATEWAY;

export class Authorizer {
  readonly #owners: Owners;
  readonly #conditionContext: ConditionContext;
  /**
   * The versions whose tags or ACL were used for authorization, keyed by `authorizedVersionKey`. Undefined: no such version
   * existed.
   */
  #authorizedVersions: Map<string, FileVersion | undefined> | undefined;
  /** True if nothing allows the request. It then proceeds with the caller's own permissions, and the DataNodes reject it. */
  #isLeftToDataNodes = false;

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
    const needs = requiredPermissions(this.#conditionContext);
    const grantors: (Grantor | undefined)[] = [];
    for (const need of needs) grantors.push(await this.#grantorOf(need));
    const reachesAll = (one: Grantor | undefined) => one !== GATEWAY && one && needs.every((need) => hasRight(one, need));
    const chosen = grantors.includes(undefined) ? undefined : (grantors.find(reachesAll) ?? grantors[0]);
    if (chosen !== undefined) return chosen === GATEWAY ? this.#owners.nobody : this.#owners.storeFor(chosen.accessKey);
    const { signer } = this.#conditionContext;
    if (signer === undefined) throw notSigned();
    this.#isLeftToDataNodes = true;
    return this.#owners.storeFor(signer.key.accessKey);
  }

  /** An authorizer for a sub-request of this request, such as one delete of a batch. */
  asIf(asked: OperationRequest): Authorizer {
    return new Authorizer(this.#owners, { ...this.#conditionContext, ...asked });
  }

  /** Checks a permission that turns out to be required only while the request runs. @throws S3Error AccessDenied */
  async require(need: RequiredPermission): Promise<void> {
    if ((await this.#grantorOf(need)) === undefined && !this.#isLeftToDataNodes) throw denied("The policy of the bucket", need);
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
  async allowsFor(version: FileVersion, need: RequiredPermission): Promise<boolean> {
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
    if (this.#authorizedVersions.get(authorizedVersionKey(target))?.operation.random !== version.operation.random)
      throw new S3Error("SlowDown", "The object has just been replaced. Please try again.");
  }

  /** The identity that grants the permission, or undefined if none does. @throws S3Error AccessDenied: it is explicitly denied */
  async #grantorOf(need: RequiredPermission): Promise<Grantor | undefined> {
    const { action, bucket } = need;
    const { signer } = this.#conditionContext;
    const { nobody } = this.#owners;
    const key = signer?.key;
    const own = key !== undefined && hasRight(key, need) ? key : undefined;
    if (POLICY_CHANGES.some((change) => change === action)) this.requirePolicyRight(bucket);
    const isSpared = own !== undefined && key?.rights?.policies !== false && NEVER_DENIED.includes(action);
    const policy = bucket === "" || isSpared ? undefined : await this.#policyOf(bucket);
    if (own !== undefined && policy === undefined && signer?.session?.policy === undefined) return own;

    const session = signer?.session?.policy;
    const version =
      need.key !== "" && (policy?.needsTags || signer?.session?.needsTags) ? await this.#loadVersionOnce(need) : undefined;
    const question: Question = {
      caller: key,
      action,
      resource: need.key === "" ? bucket : `${bucket}/${need.key}`,
      valuesOf: (name) => conditionValues(name, this.#conditionContext, need, version),
    };
    if (session !== undefined && decide(session.statements, question) !== "Allow")
      throw denied("The policy of the session", need);
    if (policy !== undefined && decide(policy.denies, question) === "Deny") throw denied("The policy of the bucket", need);
    if (own !== undefined || bucket === "") return own;
    if (key !== undefined && hasExpired(key, this.#conditionContext.nowMs)) return undefined;

    const settings = await nobody.buckets.settings(bucket);
    const isRestricted = key === undefined && settings?.publicAccessBlock?.restrictPublicBuckets === true;
    if (settings !== undefined && (await this.#isOpen(need, settings, isRestricted))) return GATEWAY;
    const author = policy && this.#owners.authorOf(policy);
    if (policy === undefined || author === undefined || !hasRight(author, need)) return undefined;
    const statements = statementsInForce(policy, settings, true);
    if (isRestricted && statements.some(isPublic)) return undefined;
    return decide(statements, question) === "Allow" ? author : undefined;
  }

  /** @throws S3Error AccessDenied */
  requirePolicyRight(bucket: string): void {
    const { signer } = this.#conditionContext;
    if (signer === undefined) throw notSigned();
    // A policy stored by a temporary session would outlive that session.
    if (signer.session !== undefined) throw new S3Error("AccessDenied", "Temporary credentials cannot change who has access.");
    const { rights, name } = signer.key;
    if (rights === undefined || (rights.policies && hasRight(signer.key, { action: "PutBucketPolicy", bucket }))) return;
    const how = "An administrator makes a key that may: qdfs key create --role writer --policies";
    throw new S3Error("AccessDenied", `${name} may not change the policy of this bucket. ${how}`);
  }

  /** Reads the bucket's policy with the gateway's own permissions, which cover everything that any key may read. */
  async #policyOf(bucket: string): Promise<StoredPolicy | undefined> {
    try {
      return await this.#owners.nobody.policies.of(bucket);
    } catch (error) {
      if (codeOf(error) !== "ACCESS_DENIED") throw error;
      const name = this.#conditionContext.signer?.key.name;
      throw name === undefined
        ? notSigned()
        : new S3Error("AccessDenied", `${name} has no access to ${JSON.stringify(`/${bucket}`)}`);
    }
  }

  async #isOpen(need: RequiredPermission, settings: BucketSettings, isRestricted: boolean): Promise<boolean> {
    const acls = aclsInForce(settings);
    if (LISTINGS.includes(need.action)) return acls?.isListed === true;
    if (need.action === "GetObject" && settings.publicRead && !isRestricted) return true;
    if (!acls?.byObjects || (need.action !== "GetObject" && need.action !== "GetObjectVersion")) return false;
    const version = await this.#loadVersionOnce(need);
    return version !== undefined && isPublicObject(settings, version);
  }

  /** Loads the target's version once, so that all permission checks of a request see the same tags and ACL. */
  async #loadVersionOnce(target: Target): Promise<FileVersion | undefined> {
    const name = authorizedVersionKey(target);
    this.#authorizedVersions ??= new Map();
    if (!this.#authorizedVersions.has(name)) this.#authorizedVersions.set(name, await versionIfAny(this.#owners.nobody, target));
    return this.#authorizedVersions.get(name);
  }
}

function authorizedVersionKey(target: Target): string {
  return JSON.stringify([nameOf(target), target.versionId]);
}

/** Whether the key's role and prefixes allow the action, as the DataNodes check it. An open cluster allows everything. */
function hasRight({ rights }: KnownKey, { action, bucket }: Pick<RequiredPermission, "action" | "bucket">): boolean {
  if (rights === undefined || bucket === "") return true;
  const covers = rights.prefixes.includes("/") || rights.prefixes.includes(`/${bucket}`);
  return covers && (rights.role === "writer" || action.startsWith("Get") || action.startsWith("List"));
}

function denied(policy: string, { action }: RequiredPermission): S3Error {
  return new S3Error("AccessDenied", `${policy} does not allow s3:${action} here.`);
}

export function notSigned(): S3Error {
  return new S3Error("AccessDenied", "The request is not signed.");
}
