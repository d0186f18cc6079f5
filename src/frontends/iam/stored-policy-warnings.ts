/** Collects the warnings about all policies that a cluster has stored. */

import type { Client } from "../../client/client.ts";
import { isExpected } from "../../core/base/errors.ts";
import { hasFeature } from "../../core/cluster/levels/features.ts";
import { allPolicies } from "./policy/authors.ts";
import { policyWarnings } from "./policy/warnings.ts";
import { readSnapshot } from "./users/account.ts";
import { usersPolicyWarnings } from "./users/policy-warnings.ts";
import type { UsersRuntime } from "./users/register.ts";

/** Policies that the client cannot read are left out. */
export async function storedPolicyWarnings(client: Client, runtime: UsersRuntime): Promise<readonly string[]> {
  const ofBuckets = (await allPolicies(client, runtime).catch(unreadable)) ?? [];
  const snapshot = hasFeature(client.map, "users") ? await readSnapshot(client, runtime).catch(unreadable) : undefined;
  return [
    ...ofBuckets.flatMap(([bucket, policy]) => policyWarnings(`the policy of the bucket ${bucket}`, policy)),
    ...(snapshot === undefined ? [] : usersPolicyWarnings(snapshot.users)),
  ];
}

function unreadable(error: unknown): undefined {
  if (!isExpected(error)) throw error;
}
