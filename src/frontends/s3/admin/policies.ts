/** The calls of `mc admin policy`. */
import * as v from "valibot";
import { withoutByteOrderMark } from "../../../core/base/text.ts";
import {
  attachPolicies,
  detachPolicies,
  type Holder,
  putPolicy,
  removePolicy,
  requireGroup,
  requirePolicy,
  requireUser,
  setPolicies,
} from "../../iam/users/changes.ts";
import { setLdapPolicies } from "../../iam/users/ldap-mappings.ts";
import type { Group, User, Users } from "../../iam/users/model.ts";
import { allPolicies, policyNamed } from "../../iam/users/named-policies.ts";
import { type AdminCall, bodyOf, parameter, parameters, type Routes, timeOf } from "./admin-call.ts";
import { AdminError, invalidArgument } from "./admin-error.ts";
import { groupsByMember, listedUsers } from "./users.ts";

const Association = v.object({
  policies: v.pipe(v.array(v.string()), v.nonEmpty()),
  user: v.nullish(v.string(), ""),
  group: v.nullish(v.string(), ""),
});

export const POLICY_ROUTES: Routes = {
  "PUT add-canned-policy": { handler: addPolicy },
  "DELETE remove-canned-policy": { handler: deletePolicy },
  "GET info-canned-policy": { handler: policyInfo },
  "GET list-canned-policies": { handler: listPolicies },
  "PUT set-user-or-group-policy": { handler: replacePolicies },
  "POST idp/builtin/policy/attach": { handler: (call) => associate(call, "policiesAttached"), sealed: "both" },
  "POST idp/builtin/policy/detach": { handler: (call) => associate(call, "policiesDetached"), sealed: "both" },
  "GET idp/builtin/policy-entities": { handler: entities, sealed: "answer" },
};

/** A stored policy as a JSON value. MinIO's clients can only read `Statement` as a list. */
export function documentOf(text: string): { readonly Statement: readonly unknown[] } {
  const document: { readonly Statement: unknown } = JSON.parse(withoutByteOrderMark(text));
  return { ...document, Statement: [document.Statement].flat() };
}

async function addPolicy(call: AdminCall): Promise<void> {
  await call.change(putPolicy(parameter(call, "name"), call.text));
}

/** As in MinIO, removing a policy that does not exist succeeds. */
async function deletePolicy(call: AdminCall): Promise<void> {
  const name = parameter(call, "name");
  await call.change((before, context) => (policyNamed(before, name) ? removePolicy(name)(before, context) : before));
}

async function policyInfo(call: AdminCall): Promise<object> {
  const { name, text, createdAtMs, updatedAtMs } = requirePolicy(await call.users(), parameter(call, "name"));
  if (call.request.query.get("v") !== "2") return documentOf(text);
  const dates = createdAtMs === 0 ? {} : { CreateDate: timeOf(createdAtMs), UpdateDate: timeOf(updatedAtMs) };
  return { PolicyName: name, Policy: documentOf(text), ...dates };
}

async function listPolicies(call: AdminCall): Promise<object> {
  return Object.fromEntries(allPolicies(await call.users()).map(({ name, text }) => [name, documentOf(text)]));
}

/** An empty `policyName` detaches all policies. Older clients also send DNs to this call. */
async function replacePolicies(call: AdminCall): Promise<void> {
  const [name, isGroup] = [parameter(call, "userOrGroup"), parameter(call, "isGroup")];
  const list = call.request.query.get("policyName");
  if (list === undefined) throw invalidArgument("The parameter policyName is missing.");
  if (isGroup !== "true" && isGroup !== "false") throw invalidArgument("The parameter isGroup must be true or false.");
  const [kind, policies] = [isGroup === "true" ? "group" : "user", namesIn([list])] as const;
  // No local user or group has a comma in its name.
  if (call.ldap === undefined || !name.includes(",")) {
    await call.change(setPolicies(kind === "group" ? { group: name } : { user: name }, policies));
    return;
  }
  const holder = await (policies.length === 0 ? call.ldap.holderToDetach(kind, name) : call.ldap.directory.resolve(kind, name));
  await call.change(setLdapPolicies(holder, policies));
}

async function associate(call: AdminCall, field: "policiesAttached" | "policiesDetached"): Promise<object> {
  const { kind, name: holderName, policies: names } = associationIn(call);
  const holder: Holder = kind === "group" ? { group: holderName } : { user: holderName };
  const { before, after } = await call.change((field === "policiesAttached" ? attachPolicies : detachPolicies)(holder, names));
  const entryIn = (all: Users): User | Group => (kind === "group" ? requireGroup : requireUser)(all, holderName);
  const [old, current] = [entryIn(before), entryIn(after)];
  const changed = names.filter((name) => old.policies.includes(name) !== current.policies.includes(name));
  if (changed.length === 0) throw new AdminError("XMinioAdminPolicyChangeAlreadyApplied", "This change is already in effect.");
  return { [field]: changed, updatedAt: timeOf(current.updatedAtMs) };
}

export function associationIn(call: AdminCall): {
  readonly kind: "user" | "group";
  readonly name: string;
  readonly policies: string[];
} {
  const { policies, user, group } = bodyOf(call, Association);
  if ((user === "") === (group === "")) throw invalidArgument("Name either a user or a group.");
  const names = namesIn(policies);
  if (names.length === 0) throw invalidArgument("Name at least one policy.");
  return { kind: user === "" ? "group" : "user", name: user || group, policies: names };
}

function namesIn(lists: readonly string[]): string[] {
  const names = lists.flatMap((list) => list.split(",")).map((name) => name.trim());
  return [...new Set(names)].filter((name) => name !== "");
}

/** Without parameters, this lists the holders of all policies. Whatever has no mapping is left out. */
async function entities(call: AdminCall): Promise<object> {
  const all = await call.users();
  const [users, groups, policies] = [parameters(call, "user"), parameters(call, "group"), parameters(call, "policy")];
  const memberships = groupsByMember(all);
  const mappingsOf = (found: readonly (Group | undefined)[]): object[] | undefined =>
    unlessEmpty(found.flatMap((group) => (group?.policies.length ? { group: group.name, policies: group.policies } : [])));
  const userMappings = users.flatMap((user) => {
    const own = unlessEmpty(all.users.get(user)?.policies ?? []);
    const memberOfMappings = mappingsOf(memberships.get(user) ?? []);
    return own || memberOfMappings ? { user, policies: own ?? null, memberOfMappings } : [];
  });
  const [usersOf, groupsOf] = [holdersByPolicy(listedUsers(all)), holdersByPolicy([...all.groups.values()])];
  const isForAll = users.length + groups.length + policies.length === 0;
  const policyMappings = (isForAll ? allPolicies(all).map(({ name }) => name) : policies)
    .filter((policy) => usersOf.has(policy) || groupsOf.has(policy))
    .map((policy) => ({ policy, users: usersOf.get(policy)?.sort() ?? null, groups: groupsOf.get(policy)?.sort() ?? null }));
  return {
    timestamp: timeOf(call.nowMs),
    userMappings: unlessEmpty(userMappings),
    groupMappings: mappingsOf(groups.map((name) => all.groups.get(name))),
    policyMappings: unlessEmpty(policyMappings),
  };
}

function holdersByPolicy(holders: readonly (User | Group)[]): ReadonlyMap<string, string[]> {
  const byPolicy = new Map<string, string[]>();
  for (const { name, policies } of holders)
    for (const policy of policies) byPolicy.get(policy)?.push(name) ?? byPolicy.set(policy, [name]);
  return byPolicy;
}

export function unlessEmpty<Item>(items: readonly Item[]): Item[] | undefined {
  return items.length === 0 ? undefined : [...items];
}
