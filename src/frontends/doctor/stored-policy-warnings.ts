/** Collects the warnings about all policies that a cluster has stored. */

import type { Client } from "../../client/client.ts";
import { inSlices } from "../../core/base/concurrency/slices.ts";
import { isExpected } from "../../core/base/errors.ts";
import { allPolicies, type PolicyReader } from "../iam/policy/authors.ts";
import { policyWarnings } from "../iam/policy/warnings.ts";
import { readSnapshot } from "../iam/users/account.ts";
import { usersPolicyChecks } from "../iam/users/policy-warnings.ts";
import type { UsersRuntime } from "../iam/users/register.ts";

/** So many policies take a few milliseconds. */
const CHECKED_AT_ONCE = 32;

/** Policies that the client cannot read are left out. */
export async function storedPolicyWarnings(
  client: Client,
  runtime: UsersRuntime,
  readPolicies: PolicyReader = () => allPolicies(client, runtime),
): Promise<readonly string[]> {
  const ofBuckets = (await readPolicies().catch(unreadable)) ?? [];
  const snapshot = await readSnapshot(client, runtime).catch(unreadable);
  const checks = [
    ...ofBuckets.map(
      ([bucket, policy]) =>
        () =>
          policyWarnings(`the policy of the bucket ${bucket}`, policy),
    ),
    ...(snapshot === undefined ? [] : usersPolicyChecks(snapshot.users)),
  ];
  const warnings: string[] = [];
  for await (const slice of inSlices(runtime.timers, checks, CHECKED_AT_ONCE))
    warnings.push(...slice.flatMap((check) => check()));
  return warnings;
}

function unreadable(error: unknown): undefined {
  if (!isExpected(error)) throw error;
}
