/**
 * How the web console's API calls are declared. A handler reaches the cluster only through a ConsoleRequest, and gets one only
 * from a check of the caller's rights. So a call that checks nothing does not compile, or has nothing to act with.
 */

import type { FileVersion } from "../../../client/types.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { Bucket } from "../../buckets/buckets.ts";
import type { Authorizer } from "../../iam/authorize.ts";
import type { CallerContext } from "../../iam/condition-values.ts";
import type { AccessKey } from "../../iam/keys/open-keys.ts";
import { mayChangeOwnSecret } from "../../iam/managing.ts";
import type { ClusterAccess } from "../../iam/owners.ts";
import type { Statement } from "../../iam/policy/parse.ts";
import type { Change } from "../../iam/users/changes.ts";
import type { GatewayAuthority } from "../../s3/gateway/gateway.ts";
import type { RequestRecord } from "../../s3/log/request-record.ts";
import type { TemporaryKey } from "../models/model.ts";
import type { Need, Needs } from "./needs.ts";

/** The S3 gateway that runs beside the web console, and the key with which the caller has signed in. */
export interface OwnGateway extends AccessKey {
  readonly endpoint: string;
  readonly region: string;
  /** When the key expires, if it is that of a service account. Undefined or 0: never. */
  readonly expiresAtMs?: number | undefined;
  /** Set if the caller has signed in through an identity provider or LDAP. It has no key then, and `accessKey` is its name. */
  readonly providerSession?: ProviderSession | undefined;
}

export interface ProviderSession {
  readonly displayName: string;
  readonly isOfDirectory?: true;
  /** No temporary key lasts beyond this time, whatever lifetime is asked for. */
  readonly untilMsMax: number;
  temporaryKey(lifetimeMs: number): Promise<TemporaryKey>;
}

/** What the caller may do. An operator has signed in with a token or the root key, or needs no sign-in, and may do everything. */
export interface Rights {
  readonly isOperator: boolean;
  /** Whether the caller may manage users. Operators may. */
  readonly isManager: boolean;
  /** Whether the caller is a user that may manage its own service accounts. */
  readonly mayManageOwnServiceAccounts: boolean;
  readonly mayChangeOwnSecret: boolean;
  /** False if the caller may create no bucket, whatever its name. `permit` decides about a particular name. */
  readonly mayCreateBuckets: boolean;
  /** The name of the user, also for its service accounts. Undefined for an operator. */
  readonly user: string | undefined;
  /** Use this for parts of an answer that are left out rather than refused. */
  allows(need: Need): Promise<boolean>;
  /** False only if the caller may make this change to no object below a folder. It hides buttons, and is no check. */
  mayChangeBelow(action: Need["action"], bucket: string, prefix: string): Promise<boolean>;
  /** The same for uploads into the folder itself, without its subfolders. */
  mayUploadInto(bucket: string, prefix: string): Promise<boolean>;
  /** The statements about the caller in its own policies and in that of a bucket. They must not be sent to the caller. */
  statementsFor(bucket: string): Promise<readonly Statement[]>;
  /** The buckets that S3's ListBuckets shows to the caller. */
  visibleBuckets(): Promise<readonly Bucket[]>;
  /** Makes a change of the users fail if, in the users that it changes, the caller has lost the right to make it. */
  guarded(change: Change, hasRight?: (context: CallerContext) => boolean): Change;
  /** The gateway's authorizer, for the checks that go beyond permissions. Undefined for an operator. */
  authorizerFor(need: Need): Authorizer | undefined;
}

/** A request whose rights have not been checked. It gives no access to the cluster. */
export interface UncheckedRequest {
  readonly runtime: Runtime;
  readonly gateway: OwnGateway | undefined;
  /** Set if that gateway has an LDAP directory. */
  readonly hasDirectory?: true | undefined;
  readonly rights: Rights;
  /** For the access log and the audit log. Undefined: nothing is logged. */
  readonly record?: RequestRecord | undefined;
  readonly query: URLSearchParams;
  readonly headers: Headers;
  /** Aborts when the browser disconnects. */
  readonly signal: AbortSignal;
  readonly body: AsyncIterable<Uint8Array>;
  readonly sizeBytes: number;
  /** The author of changes. */
  readonly by: string;
  /** Checks S3 permissions with the caller's current rights, and returns the access to act with. @throws ACCESS_DENIED */
  permit(...needs: Needs): Promise<ConsoleRequest>;
  /** Returns the console's own access to the cluster. @throws QdfsError ACCESS_DENIED: the caller is a user */
  asOperator(): Promise<ConsoleRequest>;
  /** Makes the gateways beside the console forget the settings and policies that they have cached. */
  settingsChanged(): Promise<void>;
}

/** A request that has passed a check. Its client can do more than was checked, so a handler must keep to that. */
export interface ConsoleRequest extends UncheckedRequest, PermittedAccess {
  /** The gateway beside the console, for storing a bucket policy in the caller's name. */
  readonly authority?: GatewayAuthority | undefined;
}

export interface PermittedAccess extends ClusterAccess {
  /**
   * Call this with the version of a file that is about to be read. Its tags may have allowed the read, and the file may have been
   * replaced since. @throws S3Error SlowDown
   */
  requireJudged(path: string, version: FileVersion): void;
}

/** A result that is not a Response is sent as JSON. */
type Handler<Asked> = (request: Asked) => Promise<object>;

/** `own` returns the request with the console's own access to the cluster, whoever the caller is. */
type Run = (request: UncheckedRequest, own: () => Promise<ConsoleRequest>) => Promise<object>;

/** Only the functions of this file create calls, because the class is exported only as a type. */
class Call {
  readonly #run: Run;

  constructor(run: Run) {
    this.#run = run;
  }

  async run(...request: Parameters<Run>): Promise<object> {
    return await this.#run(...request);
  }
}

export type { Call };

/** A call about the cluster or its S3 keys, which users must not see. */
export function operatorCall(handler: Handler<ConsoleRequest>): Call {
  return new Call(async (request) => await handler(await request.asOperator()));
}

/** A call for operators, and for the users that may use `mc admin`. */
export function managerCall(handler: Handler<ConsoleRequest>): Call {
  return new Call(async ({ rights }, own) => {
    if (!rights.isManager) throw notManager();
    return await handler(await own());
  });
}

/** Like `managerCall`, but users may call it too. `owner` then names the user, and the handler must keep to its accounts. */
export function serviceAccountCall(handler: (request: ConsoleRequest, owner: string | undefined) => Promise<object>): Call {
  return new Call(async ({ rights }, own) => {
    if (!rights.isManager && !rights.mayManageOwnServiceAccounts) throw notManager();
    return await handler(await own(), rights.isManager ? undefined : rights.user);
  });
}

/** A call for a user that has signed in with its own secret key, and may change it. */
export function ownSecretCall(handler: (request: ConsoleRequest, user: string) => Promise<object>): Call {
  return new Call(async ({ rights }, own) => {
    if (!rights.mayChangeOwnSecret || rights.user === undefined)
      throw new QdfsError(
        "ACCESS_DENIED",
        "Only a user can change its own secret key, unless a policy denies it admin:CreateUser.",
      );
    const guarded = (change: Change): Change => rights.guarded(change, mayChangeOwnSecret);
    return await handler({ ...(await own()), rights: { ...rights, guarded } }, rights.user);
  });
}

/** A call whose S3 permissions follow from its query. */
export function s3Call(needs: (query: URLSearchParams) => Needs, handler: Handler<ConsoleRequest>): Call {
  return new Call(async (request) => await handler(await request.permit(...needs(request.query))));
}

/** A call that examines or ends the access of others to whatever passes `check`. Its handler may name them only to managers. */
export function auditingCall<Checked>(
  check: (request: UncheckedRequest) => Promise<Checked>,
  handler: (request: ConsoleRequest, checked: Checked) => Promise<object>,
): Call {
  return new Call(async (request, own) => {
    const checked = await check(request);
    return await handler(await own(), checked);
  });
}

/** A call that finds out while it runs which permissions it needs, and calls `permit` for each key. */
export function perKeyCall(handler: Handler<UncheckedRequest>): Call {
  return new Call((request) => handler(request));
}

export function notManager(): QdfsError {
  return new QdfsError("ACCESS_DENIED", "Only the root key and users with a policy such as consoleAdmin may do this.");
}
