/** Who makes a call of the web console. signed-in-user.ts implements this for users, and this file for operators. */
import type { OwnGateway, PermittedAccess, Rights } from "./call.ts";
import type { Needs } from "./needs.ts";

export interface Principal {
  readonly rights: Rights;
  /** The author of changes. */
  readonly by: string;
  readonly gateway: OwnGateway | undefined;
  /** @throws S3Error AccessDenied, NoSuchBucket; QdfsError ACCESS_DENIED */
  accessFor(needs: Needs): Promise<PermittedAccess>;
}

/** An operator acts with the console's own client, and the servers check the rights of that client's token. */
export function operator(own: () => Promise<PermittedAccess>, by: string, gateway: OwnGateway | undefined): Principal {
  const rights: Rights = {
    isOperator: true,
    isManager: true,
    mayManageOwnServiceAccounts: false,
    mayCreateBuckets: true,
    user: undefined,
    allows: async () => true,
    mayChangeBelow: async () => true,
    visibleBuckets: async () => await (await own()).buckets.list(),
    guarded: (change) => change,
    authorizerFor: () => undefined,
  };
  return { rights, by, gateway, accessFor: own };
}
