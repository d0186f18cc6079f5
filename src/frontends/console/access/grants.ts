/** The web console's API calls that give users, groups and service accounts access to a bucket or a folder. */

import type { Owner } from "../../iam/service-accounts.ts";
import { readUsers } from "../../iam/users/administration.ts";
import { text } from "../buckets/query.ts";
import type { GranteeAccess } from "../models/grant-model.ts";
import { type ConsoleRequest, notManager } from "../requests/call.ts";
import { fieldError, fieldsIn } from "../requests/fields.ts";
import { grantOfPolicy, setGrant, setGrantOfKey, wantedGrant } from "./grant-changes.ts";
import { grantsIn } from "./grant-statements.ts";
import { changeUsers } from "./users.ts";

/** Everybody to whom the caller may give access. For an `owner`, these are only its service accounts. */
export async function listGrants({ client, runtime }: ConsoleRequest, owner: Owner): Promise<readonly GranteeAccess[]> {
  const all = await readUsers(client, runtime);
  const keys = [...all.serviceAccounts.values()]
    .filter(({ user }) => owner === undefined || user === owner)
    .map(
      ({ accessKey, name, user, policy }): GranteeAccess => ({
        kind: "key",
        name: accessKey,
        title: `${name || accessKey} (key of ${user})`,
        grants: grantsIn(policy ?? ""),
        isUnlimited: policy === undefined,
      }),
    );
  if (owner !== undefined) return keys;
  const byPolicy = new Map([...all.policies.keys()].map((name) => [name, grantOfPolicy(all, name)]));
  const holders = (["user", "group"] as const).flatMap((kind) =>
    [...all[`${kind}s`].values()].map(({ name, policies }) => ({
      kind,
      name,
      title: `${name} (${kind})`,
      grants: policies.flatMap((policy) => byPolicy.get(policy) ?? []),
      isUnlimited: false,
    })),
  );
  return [...holders.sort((a, b) => a.name.localeCompare(b.name)), ...keys];
}

export async function changeGrant(request: ConsoleRequest, owner: Owner): Promise<object> {
  const [kind, name] = [text(request.query, "kind"), text(request.query, "name")];
  if (!["user", "group", "key"].includes(kind)) throw fieldError("kind", "The kind must be user, group or key.");
  if (kind !== "key" && owner !== undefined) throw notManager();
  const wanted = await wantedGrant(request, await fieldsIn(request, ["path", "level"]));
  const holder = kind === "user" ? { user: name } : { group: name };
  return await changeUsers(request, {}, kind === "key" ? setGrantOfKey(owner, name, wanted) : setGrant(holder, wanted));
}
