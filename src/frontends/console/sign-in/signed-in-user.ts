/**
 * A user or service account that has signed in to the web console. The gateway's authorizer decides each permission, as it would
 * for an equivalent S3 request, and the call then runs with the client that the gateway uses for users.
 */

import type { FileVersion } from "../../../client/types.ts";
import { codeOf, QdfsError } from "../../../core/base/errors.ts";
import { userAuthor } from "../../../core/cluster/user-authors.ts";
import type { Clock } from "../../../core/ports.ts";
import { idOf, keptVersions, NULL } from "../../buckets/versions.ts";
import { Authorizer } from "../../iam/authorize.ts";
import { type Arrival, type CallerContext, contextFor } from "../../iam/condition-values.ts";
import { isManager, LOCKS_OUT, mayChangeOwnSecret, mayManageOwnServiceAccounts } from "../../iam/managing.ts";
import { permissionFor, type RequiredPermission } from "../../iam/needs.ts";
import type { ClusterAccess } from "../../iam/owners.ts";
import { isRead } from "../../iam/policy/actions.ts";
import { bindsCaller } from "../../iam/policy/decide.ts";
import { type Grant, mayCreateAnyBucket, mayHold, type UserRights } from "../../iam/policy/user-rights.ts";
import { MovedOutOfReachError, refuseMovedAway } from "../../iam/rename-rights.ts";
import { type KnownUser, UserDirectory } from "../../iam/user-directory.ts";
import type { Change } from "../../iam/users/changes.ts";
import { encryptionHeaders } from "../../s3/gateway/encryption.ts";
import type { GatewayAuthority } from "../../s3/gateway/gateway.ts";
import { PUBLIC_ACL } from "../../s3-protocol/attributes.ts";
import { isShownByS3, versionIfAny } from "../../s3-protocol/find-version.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { nameOf } from "../../s3-protocol/target.ts";
import { notManager, type OwnGateway, type PermittedAccess, type Rights } from "../requests/call.ts";
import { isOfEarlierBucket } from "../requests/earlier-bucket.ts";
import { onHiddenVersions } from "../requests/hidden-versions.ts";
import type { Need, Needs } from "../requests/needs.ts";
import { type Principal, refuseChangeOfCopy } from "../requests/principal.ts";
import { plainRefusal } from "../requests/refusal.ts";

export interface SignedInParts {
  readonly authority: GatewayAuthority;
  readonly clock: Clock;
  readonly arrival: Arrival;
  readonly caller: KnownUser;
  /** The gateway's address, with the key of the user or service account. */
  readonly gateway: OwnGateway;
  /** Looks the caller up again. @throws QdfsError ACCESS_DENIED: its session has ended */
  readonly current: () => Promise<KnownUser>;
  /** Looks the caller up in the users that a change is about to replace. */
  readonly findIn: (users: UserDirectory, nowMs: number) => KnownUser | undefined;
}

interface Granted {
  readonly access: ClusterAccess;
  readonly authorizer: Authorizer;
  readonly permission: RequiredPermission;
}

const TO_LIST_BUCKETS = { action: "ListAllMyBuckets", bucket: "", key: "" } as const;

export class SignedInUser implements Principal {
  readonly rights: Rights;
  readonly by: string;
  readonly gateway: OwnGateway;
  readonly #parts: SignedInParts;

  constructor(parts: SignedInParts) {
    const { caller } = parts;
    this.#parts = parts;
    this.by = userAuthor(caller.name);
    this.gateway = parts.gateway;
    const context = this.#contextOf(caller);
    this.rights = {
      isOperator: false,
      isManager: isManager(context),
      mayManageOwnServiceAccounts: mayManageOwnServiceAccounts(context),
      mayChangeOwnSecret: mayChangeOwnSecret(context),
      mayCreateBuckets: mayCreateAnyBucket(caller.policies),
      user: caller.name,
      allows: (need) => this.#allows(need),
      mayChangeBelow: (action, bucket, prefix) => this.#mayChangeBelow({ action, bucket, prefix }),
      mayUploadInto: (bucket, prefix) => this.#mayChangeBelow({ action: "PutObject", bucket, prefix, isShallow: true }),
      statementsFor: async (bucket) => {
        const { granting, limiting } = await this.#policiesFor(bucket);
        return [...granting, ...limiting].flatMap(({ statements }) => statements);
      },
      visibleBuckets: () => this.#plainly(TO_LIST_BUCKETS, this.#authorizer(caller, TO_LIST_BUCKETS).visibleBuckets()),
      guarded: (change, hasRight) => this.#guarded(change, hasRight),
      authorizerFor: (need) => this.#authorizer(caller, need, need),
    };
  }

  async accessFor([first, ...others]: Needs): Promise<PermittedAccess> {
    const caller = await this.#parts.current();
    const permit = (need: Need): Promise<Granted> => this.#plainly(need, this.#permit(caller, need));
    const granted: [Granted, ...Granted[]] = [await permit(first)];
    for (const need of others) granted.push(await permit(need));
    const [{ access }] = granted;
    // Only a caller that has all permissions learns whether a bucket exists.
    for (const { action, bucket, key } of [first, ...others]) {
      if (action === "CreateBucket") continue;
      // The client would store a file in any directory, and so create a bucket without the permission for that.
      await access.buckets.require(bucket);
      await refuseChangeOfCopy(access, { action, bucket, key });
    }
    const requireJudged: PermittedAccess["requireJudged"] = (path, version) => {
      for (const { authorizer, permission } of granted)
        if (isRead(permission.action) && nameOf(permission) === path) authorizer.requireJudged(permission, version);
    };
    return { ...access, requireJudged };
  }

  /** If the authorizer refuses the work, the error is worded for a person. */
  #plainly<Result>(need: Need, work: Promise<Result>): Promise<Result> {
    return work.catch(async (error: unknown) => {
      throw isDenial(error) && !(error instanceof MovedOutOfReachError) ? await plainRefusal(this.rights, need, error) : error;
    });
  }

  async #allows(need: Need): Promise<boolean> {
    try {
      await this.#permit(this.#parts.caller, need);
      return true;
    } catch (error) {
      if (isDenial(error) || codeOf(error) === "NOT_FOUND") return false;
      throw error;
    }
  }

  async #mayChangeBelow(grant: Grant): Promise<boolean> {
    const { caller, authority } = this.#parts;
    if (!mayHold(await this.#policiesFor(grant.bucket), caller, grant)) return false;
    return (await authority.owners.gateway.buckets.settings(grant.bucket))?.copyOf === undefined;
  }

  async #policiesFor(bucket: string): Promise<UserRights> {
    const { caller, authority } = this.#parts;
    if (bucket === "") return caller.policies;
    const { granting, limiting } = caller.policies;
    const statements =
      (await authority.owners.gateway.policies.of(bucket))?.statements.filter((one) => bindsCaller(one, caller)) ?? [];
    return { granting: [...granting, { title: "The policy of the bucket", statements }], limiting };
  }

  /** @throws S3Error AccessDenied */
  async #permit(caller: KnownUser, need: Need): Promise<Granted> {
    const { action, bucket, key, version = 0 } = need;
    if (bucket === "") throw new S3Error("AccessDenied", "Users have access only to buckets and the objects in them.");
    if (version === 0) return await this.#permitCurrent(caller, need);
    const { gateway } = this.#parts.authority.owners;
    const [path, settings] = [nameOf({ bucket, key }), await gateway.buckets.settings(bucket)];
    const [kept] = await keptVersions(gateway, path, { below: version + 1, limit: 1 });
    const exists = kept?.version === version && !(isRead(action) && (await isOfEarlierBucket(gateway, settings, path, kept)));
    const stored = exists ? kept : undefined;
    // A missing version is refused like a hidden one, so that the refusal does not tell them apart.
    if (isRead(action) && !(await isShownByS3(gateway, path, settings?.versioned ?? [], version)))
      await this.#permitCurrent(caller, onHiddenVersions(path));
    const versionId = stored === undefined ? NULL : idOf(settings?.versioned ?? [], stored);
    const permission = permissionFor(action, { bucket, key, versionId });
    const authorizer = this.#authorizer(caller, permission);
    // Several stored versions can have the ID "null", so the authorizer is told whose tags count.
    if (stored !== undefined) await authorizer.allowsFor(await asJudged(gateway, permission, stored), permission);
    const access = await authorizer.permit();
    // A version that is written after this check has not been judged.
    if (stored === undefined) throw new QdfsError("NOT_FOUND", `${key} has no version ${version}`);
    if (isRead(action)) await refuseMovedAway(authorizer, permission, version);
    return { access, authorizer, permission };
  }

  /**
   * A policy may demand headers that the user of an S3 client would simply add. So a refused write is judged again with the
   * headers whose promise it keeps anyway.
   */
  async #permitCurrent(caller: KnownUser, need: Need): Promise<Granted> {
    const permission = { action: need.action, bucket: need.bucket, key: need.key };
    const permit = async (headers: Need["headers"] = new Map()): Promise<Granted> => {
      const authorizer = this.#authorizer(caller, permission, { ...need, headers });
      return { access: await authorizer.permit(), authorizer, permission };
    };
    try {
      return await permit(need.headers);
    } catch (error) {
      if (!isDenial(error) || need.action !== "PutObject") throw error;
      const kept = {
        ...encryptionHeaders(this.#parts.authority.owners.gateway),
        ...(need.isCreation && { "if-none-match": "*" }),
      };
      return await permit(new Map([...(need.headers ?? []), ...Object.entries(kept)]));
    }
  }

  #authorizer(
    caller: KnownUser,
    permission: RequiredPermission,
    { listing, headers = new Map() }: Pick<Need, "listing" | "headers"> = {},
  ): Authorizer {
    const context = contextFor(this.#contextOf(caller), permission, listing?.prefix, listing?.delimiter);
    const request = { ...context.request, headers };
    const operation = { ...context.operation, headers: new Set(headers.keys()) };
    return new Authorizer(this.#parts.authority.owners, { ...context, request, operation });
  }

  /** Policies that demand the current signature version are met, because a session is no weaker than that. */
  #contextOf(caller: KnownUser): CallerContext {
    const signer = { caller, secret: caller.secret, algorithm: "AWS4-HMAC-SHA256", authType: "REST-HEADER" } as const;
    return { ...this.#parts.arrival, signer, nowMs: this.#parts.clock.wallMs() };
  }

  #guarded(change: Change, hasRight = this.rights.isManager ? isManager : mayManageOwnServiceAccounts): Change {
    return (users, context) => {
      const current = this.#parts.findIn(new UserDirectory(users), context.nowMs);
      if (current?.sessionBinding !== this.#parts.caller.sessionBinding || !hasRight(this.#contextOf(current)))
        throw notManager();
      const after = change(users, context);
      if (!this.rights.isManager) return after;
      const next = this.#parts.findIn(new UserDirectory(after), context.nowMs);
      // Whoever ends its own session of a provider or the directory can sign in again.
      const canReturn = current.provider !== undefined || (current.person !== undefined && current.serviceAccount === undefined);
      if (next === undefined ? canReturn : isManager(this.#contextOf(next))) return after;
      throw new QdfsError("WRONG_STATE", LOCKS_OUT);
    };
  }
}

function isDenial(error: unknown): boolean {
  return error instanceof S3Error && error.code === "AccessDenied";
}

/** A deleted or replaced object is no longer public, so the ACL of a version that S3 does not show is ignored. */
async function asJudged(store: ClusterAccess, target: RequiredPermission, version: FileVersion): Promise<FileVersion> {
  const { [PUBLIC_ACL]: acl, ...headers } = version.headers;
  const isPublic = acl !== undefined && (await versionIfAny(store, target))?.version === version.version;
  return isPublic ? version : { ...version, headers };
}
