/** Who makes a call of the web console. signed-in-user.ts implements this for users, and this file for operators. */

import { isListedBucket } from "../../buckets/bucket-name.ts";
import { refuseIfCopy, WRITE_RULES } from "../../buckets/object-writes.ts";
import type { ClusterAccess } from "../../iam/owners.ts";
import { isRead } from "../../iam/policy/actions.ts";
import type { OwnGateway, PermittedAccess, Rights } from "./call.ts";
import type { Need, Needs } from "./needs.ts";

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
    mayChangeOwnSecret: false,
    mayCreateBuckets: true,
    user: undefined,
    allows: async () => true,
    mayChangeBelow: async () => true,
    mayUploadInto: async () => true,
    statementsFor: async () => [],
    visibleBuckets: async () => (await (await own()).buckets.list()).filter(isListedBucket),
    guarded: (change) => change,
    authorizerFor: () => undefined,
  };
  const accessFor = async (needs: Needs): Promise<PermittedAccess> => {
    const access = await own();
    for (const need of needs) await refuseChangeOfCopy(access, need);
    return access;
  };
  return { rights, by, gateway, accessFor };
}

/** Nobody may change the objects of a mirror's copy, or delete it. Its settings may change. @throws BucketError AccessDenied */
export async function refuseChangeOfCopy(access: ClusterAccess, { action, bucket, key }: Need): Promise<void> {
  if (!isRead(action) && (key !== "" || action === "DeleteBucket")) await refuseIfCopy(access, WRITE_RULES.console, bucket);
}
