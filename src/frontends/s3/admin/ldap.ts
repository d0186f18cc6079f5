/** The calls of `mc idp ldap policy` and `mc idp ldap accesskey`. Only the calls of managers ask the directory. */
import { loginNameFor, loginNameIn, orFormerHolder } from "../../iam/ldap/typed-names.ts";
import { dnKey, minioDn, normalDn } from "../../iam/policy/dn.ts";
import { attachLdapPolicies, detachLdapPolicies, ldapMappings, mappingOf, mappingsFor } from "../../iam/users/ldap-mappings.ts";
import { findPerson } from "../../iam/users/ldap-people.ts";
import { type LdapHolder, type LdapMapping, type Person, serviceAccountsOf, type Users } from "../../iam/users/model.ts";
import { UsersError } from "../../iam/users/users-error.ts";
import { type AdminCall, bodyOf, ldapOf, notManager, parameters, type Routes, timeOf } from "./admin-call.ts";
import { AdminError, invalidArgument } from "./admin-error.ts";
import { associationIn, unlessEmpty } from "./policies.ts";
import { addForPerson, describeAll, listingIn, NewAccount } from "./service-accounts.ts";

const openTo = "owners of service accounts";

export const LDAP_ROUTES: Routes = {
  "POST idp/ldap/policy/attach": { handler: (call) => associate(call, "policiesAttached"), sealed: "both" },
  "POST idp/ldap/policy/detach": { handler: (call) => associate(call, "policiesDetached"), sealed: "both" },
  "GET idp/ldap/policy-entities": { handler: entities, sealed: "answer" },
  "PUT idp/ldap/add-service-account": { handler: addKey, openTo, sealed: "both" },
  "GET idp/ldap/list-access-keys": { handler: listKeys, openTo, sealed: "answer" },
  "GET idp/ldap/list-access-keys-bulk": { handler: listKeysByPerson, openTo, sealed: "answer" },
};

async function associate(call: AdminCall, field: "policiesAttached" | "policiesDetached"): Promise<object> {
  const ldap = ldapOf(call);
  const { kind, name: typed, policies } = associationIn(call);
  const name = loginNameIn(typed);
  const isAttach = field === "policiesAttached";
  const orFormer = orFormerHolder(await call.users(), kind, name);
  const holder = await (isAttach ? ldap.directory.resolve(kind, name) : ldap.holderToDetach(kind, name).catch(orFormer));
  const { before, after } = await call.change((isAttach ? attachLdapPolicies : detachLdapPolicies)(holder, policies));
  const has = (all: Users, policy: string): boolean => mappingOf(all, holder)?.policies.includes(policy) === true;
  const changed = policies.filter((policy) => has(before, policy) !== has(after, policy));
  if (changed.length === 0) throw new AdminError("XMinioAdminPolicyChangeAlreadyApplied", "This change is already in effect.");
  return { [field]: changed, updatedAt: timeOf(call.nowMs) };
}

/** Without parameters, this lists the holders of all policies. Whatever has no mapping is left out. */
async function entities(call: AdminCall): Promise<object> {
  const ldap = ldapOf(call);
  const [users, groups, policies] = [parameters(call, "user"), parameters(call, "group"), parameters(call, "policy")];
  const all = await call.users();
  const ofGroups = (found: readonly (LdapMapping | undefined)[]): object[] | undefined =>
    unlessEmpty(found.flatMap((one) => (one?.kind === "group" ? { group: minioDn(one.dn), policies: one.policies } : [])));
  const holderOf = (kind: LdapHolder["kind"], name: string): Promise<LdapHolder | undefined> =>
    ldap.holderToDetach(kind, loginNameIn(name)).catch(unlessUnknown);
  const [userMappings, groupMappings]: [object[], (LdapMapping | undefined)[]] = [[], []];
  for (const name of users) {
    const holder = await holderOf("user", name);
    if (holder === undefined) continue;
    const found = mappingsFor(all, { dn: holder.dn, groups: await ldap.directory.groupsOf(holder.dn) });
    const own = mappingOf(all, holder)?.policies ?? null;
    if (found.length > 0) userMappings.push({ user: minioDn(holder.dn), policies: own, memberOfMappings: ofGroups(found) });
  }
  for (const name of groups) {
    const holder = await holderOf("group", name);
    groupMappings.push(holder && mappingOf(all, holder));
  }
  const pairs = ldapMappings(all).flatMap(({ kind, dn, policies }) => policies.map((policy) => ({ policy, kind, dn })));
  const byPolicy = Map.groupBy(pairs, ({ policy }) => policy);
  const dnsOf = (policy: string, kind: LdapHolder["kind"]): string[] | null =>
    unlessEmpty(byPolicy.get(policy)?.flatMap((one) => (one.kind === kind ? minioDn(one.dn) : [])) ?? []) ?? null;
  const policyMappings = (users.length + groups.length + policies.length === 0 ? [...byPolicy.keys()].sort() : policies)
    .filter((policy) => byPolicy.has(policy))
    .map((policy) => ({ policy, users: dnsOf(policy, "user"), groups: dnsOf(policy, "group") }));
  return {
    timestamp: timeOf(call.nowMs),
    userMappings: unlessEmpty(userMappings),
    groupMappings: ofGroups(groupMappings),
    policyMappings: unlessEmpty(policyMappings),
  };
}

function unlessUnknown(error: unknown): undefined {
  if (!(error instanceof UsersError) || error.code !== "NOT_FOUND") throw error;
}

async function addKey(call: AdminCall): Promise<object> {
  const ldap = ldapOf(call);
  const body = bodyOf(call, NewAccount);
  const named = isSelf(call, body.targetUser) ? undefined : body.targetUser;
  if (named !== undefined && !call.isManager) throw notManager();
  const person = named === undefined ? ownPerson(call) : await ldap.enrol(await loginNameFor(ldap.directory, named));
  return await addForPerson(call, person, body);
}

async function listKeys(call: AdminCall): Promise<object> {
  const all = await call.users();
  const [person] = peopleNamed(call, all, parameters(call, "userDN"));
  const isListed = person !== undefined && call.request.query.get("listType") !== "sts-only";
  return { serviceAccounts: describeAll(call, all, isListed ? serviceAccountsOf(all, person.name) : []), stsKeys: null };
}

/** Sessions are not stored, so they are never listed. Somebody who has left may have the DN of a later person. */
async function listKeysByPerson(call: AdminCall): Promise<object> {
  const { named, isForAll, listType } = listingIn(call, "userDNs");
  const all = await call.users();
  const byOwner = Map.groupBy(all.serviceAccounts.values(), ({ user }) => user);
  const people = isForAll ? [...(all.ldap?.people.values() ?? [])] : peopleNamed(call, all, named);
  const entries = [...Map.groupBy(people, ({ dn }) => minioDn(dn))].flatMap(([dn, owners]) => {
    const accounts = owners.flatMap(({ name }) => byOwner.get(name) ?? []);
    if (listType === "svcacc-only" && accounts.length === 0) return [];
    return [[dn, { serviceAccounts: describeAll(call, all, listType === "users-only" ? [] : accounts), stsKeys: null }]];
  });
  return Object.fromEntries(entries);
}

/** Without names, this is the caller. */
function peopleNamed(call: AdminCall, all: Users, names: readonly string[]): readonly Person[] {
  const people = (names.length === 0 ? [undefined] : names).flatMap((name) => {
    if (isSelf(call, name)) return ownPerson(call);
    if (!call.isManager) throw notManager();
    return findPerson(all, name ?? "") ?? [];
  });
  return [...new Map(people.map((person) => [person.id, person])).values()];
}

function isSelf({ accessKey, person }: AdminCall, name: string | undefined): boolean {
  if (name === undefined || name === accessKey) return true;
  if (person === undefined) return false;
  return dnKey(name) === dnKey(normalDn(name) === undefined ? person.loginName : person.dn) || name === person.name;
}

function ownPerson({ person }: AdminCall): Person {
  if (person === undefined) throw invalidArgument("The caller is not from the LDAP directory. Name a person.");
  return person;
}
