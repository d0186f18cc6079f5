/** What `qdfs user detach` and `enable` must add to their reports, because the change alone does not decide about access. */
import type { PolicyHolder, UserListing } from "../../client/user-types.ts";

/** Who still has the detached policies in another way, as clauses. */
export function keptPolicies({ users, groups }: UserListing, holder: PolicyHolder, detached: readonly string[]): string[] {
  const affected = users.filter((user) => ("user" in holder ? user.name === holder.user : user.groups.includes(holder.group)));
  return affected.flatMap((user) =>
    detached.flatMap((policy) => {
      const through = groups.filter(({ name, policies }) => user.groups.includes(name) && policies.includes(policy));
      const ways = [
        ...(user.policies.includes(policy) ? ["directly"] : []),
        ...through.map(({ name }) => `through the group ${name}`),
      ];
      return ways.length === 0 ? [] : `${user.name} still has ${policy} ${ways.join(" and ")}`;
    }),
  );
}

/** Why gateways refuse an enabled user or service account, as clauses. */
export function refusalReasons({ users, groups, serviceAccounts }: UserListing, name: string, nowMs: number): string[] {
  const account = serviceAccounts.find(({ accessKey }) => accessKey === name);
  const user = users.find((one) => one.name === (account?.user ?? name));
  const disabled = groups.filter((group) => !group.isEnabled && user?.groups.includes(group.name));
  return [
    ...(account?.expiresAtMs && nowMs >= account.expiresAtMs ? ["it has expired"] : []),
    ...(account?.suspension ? [account.suspension] : []),
    ...((account ?? user)?.needsSecret ? ["it has no secret key"] : []),
    ...(user?.isEnabled === false ? [`the user ${user.name} is disabled`] : []),
    ...disabled.map((group) => `the group ${group.name} is disabled`),
  ];
}
