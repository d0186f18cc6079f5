/** Finds the Allow statements of bucket policies that name a removed user or key. S3 clients still see them in the policy. */

import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { asQdfsError } from "../../core/bucket-settings/bucket-error.ts";
import type { Runtime } from "../../core/ports.ts";
import { listedKeys } from "./listed-keys.ts";
import { allPolicies, type PolicyReader } from "./policy/authors.ts";
import { bindsAllKeys } from "./policy/decide.ts";
import type { StoredPolicy } from "./policy/policies.ts";
import { isExternalPrincipal } from "./provider-roles.ts";
import { readUsers } from "./users/administration.ts";
import type { User } from "./users/model.ts";

export interface EndedAllow {
  readonly bucket: string;
  readonly name: string;
  /** A new user has the same name, and gets nothing from the statement. */
  readonly isNameReused: boolean;
}

function allowedNames({ statements }: StoredPolicy): readonly string[] {
  const byName = statements.filter((one) => one.effect === "Allow" && !one.isNotPrincipal && !bindsAllKeys(one));
  return [...new Set(byName.flatMap(({ principals }) => [...principals]))];
}

/** Whether the policy has an Allow for an earlier user with the name of this one. */
export function allowsEarlierUser(policy: StoredPolicy, user: User): boolean {
  return user.createdAtMs > policy.newestUserMs && allowedNames(policy).includes(user.name);
}

/** Undefined: the client may not list the users, or a part of the cluster does not answer. */
export async function endedAllows(
  client: Client,
  runtime: Runtime,
  readPolicies: PolicyReader = () => allPolicies(client, runtime),
): Promise<readonly EndedAllow[] | undefined> {
  try {
    const policies = (await readPolicies()).filter(([, policy]) => allowedNames(policy).length > 0);
    if (policies.length === 0) return [];
    const [{ keys }, all] = await Promise.all([listedKeys(client, runtime), readUsers(client, runtime)]);
    return policies.flatMap(([bucket, policy]) =>
      allowedNames(policy).flatMap((name) => {
        const user = all.users.get(name);
        const isInForce =
          keys.hasKeyNamed(name) || isExternalPrincipal(all, name) || (user !== undefined && !allowsEarlierUser(policy, user));
        return isInForce ? [] : { bucket, name, isNameReused: user !== undefined };
      }),
    );
  } catch (error) {
    return ignoreFailure(asQdfsError(error));
  }
}
