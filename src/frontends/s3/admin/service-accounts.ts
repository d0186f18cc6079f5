/**
 * The calls of `mc admin accesskey` and `mc admin user svcacct`. A user that is not a manager sees and changes only its own
 * service accounts. Those of the root key belong to ROOT_USER, and the root key sees them under its own name.
 */
import * as v from "valibot";
import { BucketError } from "../../../core/bucket-settings/bucket-error.ts";
import { loginNameFor } from "../../iam/ldap/typed-names.ts";
import { dnKey, minioDn } from "../../iam/policy/dn.ts";
import { parseJson } from "../../iam/policy/parse.ts";
import { addAs, type Owner, removeAs, requireVisible, updateAs } from "../../iam/service-accounts.ts";
import { type Change, drawSecret, ensureRootUser, inOrder, ROOT_USER } from "../../iam/users/changes.ts";
import { mappingsFor } from "../../iam/users/ldap-mappings.ts";
import { findPerson } from "../../iam/users/ldap-people.ts";
import { groupsOf, ownerOf, type Person, type ServiceAccount, serviceAccountsOf, type Users } from "../../iam/users/model.ts";
import { policyNamed } from "../../iam/users/named-policies.ts";
import {
  type AdminCall,
  bodyOf,
  isEnabledIn,
  ldapOf,
  notManager,
  parameter,
  parameters,
  type Routes,
  timeOf,
} from "./admin-call.ts";
import { AdminError, invalidArgument } from "./admin-error.ts";
import { documentOf } from "./policies.ts";
import { listedUsers } from "./users.ts";

/** No valid policy is this deep, and JSON.stringify takes quadratic time for deep values. */
const POLICY_DEPTH_MAX = 10;

/** Clients leave a field out, or send it as null or as an empty string. */
const Text = v.pipe(
  v.nullish(v.string(), ""),
  v.transform((text) => text || undefined),
);

/** Unknown fields are refused, because they might be meant to restrict the account. */
export const NewAccount = v.strictObject({
  targetUser: Text,
  accessKey: Text,
  secretKey: Text,
  name: Text,
  description: Text,
  comment: Text,
  status: Text,
  expiration: Text,
  policy: v.optional(v.unknown()),
});

const Update = v.strictObject({
  newSecretKey: Text,
  newName: Text,
  newDescription: Text,
  newStatus: Text,
  newExpiration: Text,
  newPolicy: v.optional(v.unknown()),
});

/** With this document, clients ask for a service account that has all permissions of its user. */
const BlankPolicy = v.strictObject({ Version: v.nullish(v.literal("")), Statement: v.nullish(v.strictTuple([])) });

const openTo = "owners of service accounts";

export const SERVICE_ACCOUNT_ROUTES: Routes = {
  "PUT add-service-account": { handler: add, openTo, sealed: "both" },
  "POST update-service-account": { handler: update, openTo, sealed: "request", status: 204 },
  "DELETE delete-service-account": { handler: remove, openTo, status: 204 },
  "GET info-service-account": { handler: info, openTo, sealed: "answer" },
  "GET info-access-key": { handler: accessKeyInfo, openTo, sealed: "answer" },
  "GET list-service-accounts": { handler: list, openTo, sealed: "answer" },
  "GET list-access-keys-bulk": { handler: listByUser, openTo, sealed: "answer" },
};

async function add(call: AdminCall): Promise<object> {
  const body = bodyOf(call, NewAccount);
  const user = ownerNamed(call, body.targetUser);
  if (user !== call.self && call.ldap !== undefined && isOfDirectory(user))
    return await addForPerson(call, await call.ldap.enrol(await loginNameFor(call.ldap.directory, user)), body);
  return await addFor(call, user, body, user === ROOT_USER ? ensureRootUser() : inOrder());
}

export async function addForPerson(call: AdminCall, person: Person, body: v.InferOutput<typeof NewAccount>): Promise<object> {
  return await addFor(call, person.name, body, (before) => {
    // The name may have passed to somebody else meanwhile.
    if (before.ldap?.people.get(person.name)?.id !== person.id) throw ldapOf(call).directory.noSuch("user", person.loginName);
    return before;
  });
}

/** `first` runs in the same change, before the account is added. */
async function addFor(call: AdminCall, user: string, body: v.InferOutput<typeof NewAccount>, first: Change): Promise<object> {
  const { accessKey = call.random.hex(20).toUpperCase(), secretKey = drawSecret(call.random) } = body;
  const settings = {
    secretKey,
    name: body.name,
    description: body.description ?? body.comment,
    isEnabled: body.status === undefined || isEnabledIn(body.status),
    expiresAtMs: expiryIn(body.expiration),
    policy: policyIn(call, body.policy),
  };
  await call.change(inOrder(first, addAs(ownerIn(call), user, accessKey, settings)));
  return { credentials: { accessKey, secretKey, expiration: timeOf(settings.expiresAtMs ?? 0) } };
}

async function update(call: AdminCall): Promise<void> {
  const body = bodyOf(call, Update);
  const settings = {
    secretKey: body.newSecretKey,
    name: body.newName,
    description: body.newDescription,
    isEnabled: body.newStatus === undefined ? undefined : isEnabledIn(body.newStatus),
    expiresAtMs: expiryIn(body.newExpiration),
    policy: policyIn(call, body.newPolicy),
  };
  await call.change(updateAs(ownerIn(call), parameter(call, "accessKey"), settings));
}

async function remove(call: AdminCall): Promise<void> {
  await call.change(removeAs(ownerIn(call), parameter(call, "accessKey")));
}

async function info(call: AdminCall): Promise<object> {
  const all = await call.users();
  const account = requireVisible(ownerIn(call), all, parameter(call, "accessKey"));
  const policy = account.policy === undefined ? mergedPolicyOf(all, account.user) : documentOf(account.policy);
  const expiration = account.expiresAtMs === 0 ? undefined : timeOf(account.expiresAtMs);
  return { ...describe(call, all, account), expiration, policy: JSON.stringify(policy) };
}

async function accessKeyInfo(call: AdminCall): Promise<object> {
  const all = await call.users();
  const person = all.ldap?.people.get(requireVisible(ownerIn(call), all, parameter(call, "accessKey")).user);
  const provider =
    person === undefined
      ? { userProvider: "builtin" }
      : { userProvider: "ldap", ldapSpecificInfo: { username: person.loginName } };
  return { ...(await info(call)), userType: "Service Account", ...provider };
}

async function list(call: AdminCall): Promise<object> {
  const user = ownerNamed(call, call.request.query.get("user") || undefined);
  const all = await call.users();
  return { accounts: describeAll(call, all, serviceAccountsOf(all, storedName(all, user))) };
}

/** What a listing of several owners' keys asks for. `owners` is the parameter that names them. */
export function listingIn(
  call: AdminCall,
  owners: string,
): { readonly named: string[]; readonly isForAll: boolean; readonly listType: string } {
  const [named, listType] = [parameters(call, owners), parameter(call, "listType")];
  const isForAll = call.request.query.get("all") === "true";
  if (isForAll && !call.isManager) throw notManager();
  if (isForAll && named.length > 0) throw invalidArgument("Ask either for some users or for all.");
  if (!["all", "users-only", "svcacc-only", "sts-only"].includes(listType)) throw invalidArgument("The listType is not valid.");
  if (listType === "sts-only") throw invalidArgument("qdfs does not store temporary credentials, so it cannot list them.");
  return { named, isForAll, listType };
}

/** Sessions are not stored, so they are never listed. */
async function listByUser(call: AdminCall): Promise<object> {
  const { named, isForAll, listType } = listingIn(call, "users");
  const all = await call.users();
  const byUser = Map.groupBy(all.serviceAccounts.values(), ({ user }) => user);
  const asked = named.length === 0 ? [call.self] : named.map((name) => storedName(all, ownerNamed(call, name)));
  const owners = isForAll ? [...listedUsers(all).map(({ name }) => name), ROOT_USER] : asked;
  const entries = owners
    .filter(
      (user) => (ownerOf(all, user) !== undefined || user === call.self) && (listType !== "svcacc-only" || byUser.has(user)),
    )
    .map((user) => {
      const serviceAccounts = describeAll(call, all, listType === "users-only" ? [] : (byUser.get(user) ?? []));
      return [shownName(call, user), { serviceAccounts, stsKeys: null }];
    });
  return Object.fromEntries(entries);
}

/** The user that a request names, or by default the caller. */
function ownerNamed(call: AdminCall, name: string | undefined): string {
  if (name === undefined || name === call.accessKey) return call.self;
  if (call.person !== undefined && (name === call.person.name || dnKey(name) === dnKey(call.person.dn))) return call.self;
  if (!call.isManager) throw notManager();
  return name;
}

/** Here, a person is named by a DN or as `ldap=NAME`. A plain name always means a local user. */
function isOfDirectory(name: string): boolean {
  return name.includes("=");
}

function storedName(all: Users, name: string): string {
  return (isOfDirectory(name) ? findPerson(all, name)?.name : undefined) ?? name;
}

function shownName(call: AdminCall, user: string): string {
  return user === call.self ? call.accessKey : user;
}

function ownerIn({ isManager, self }: AdminCall): Owner {
  return isManager ? undefined : self;
}

export function describeAll(call: AdminCall, all: Users, accounts: readonly ServiceAccount[]): object[] | null {
  if (accounts.length === 0) return null;
  return accounts.toSorted((a, b) => (a.accessKey < b.accessKey ? -1 : 1)).map((account) => describe(call, all, account));
}

/** The keys of a suspended person are shown as off, because they do not work. */
function describe(call: AdminCall, all: Users, account: ServiceAccount): object {
  const person = all.ldap?.people.get(account.user);
  return {
    accessKey: account.accessKey,
    parentUser: person === undefined ? shownName(call, account.user) : minioDn(person.dn),
    accountStatus: account.isEnabled && person?.suspension === undefined ? "on" : "off",
    impliedPolicy: account.policy === undefined,
    name: account.name || undefined,
    description: account.description || undefined,
    expiration: timeOf(account.expiresAtMs),
  };
}

/** The statements that apply to a user, as one document. A disabled group keeps only its Deny statements. */
function mergedPolicyOf(all: Users, user: string): object {
  const person = all.ldap?.people.get(user);
  const own = person === undefined ? all.users.get(user)?.policies : mappingsFor(all, person).flatMap(({ policies }) => policies);
  const holders = [{ isEnabled: true, policies: own ?? [] }, ...groupsOf(all, user)];
  const namesOf = (isEnabled: boolean): ReadonlySet<string> =>
    new Set(holders.flatMap((holder) => (holder.isEnabled === isEnabled ? holder.policies : [])));
  const statementsOf = (names: ReadonlySet<string>): unknown[] =>
    [...names].flatMap((name) => policyNamed(all, name) ?? []).flatMap(({ text }) => documentOf(text).Statement);
  const enabled = namesOf(true);
  const denials = statementsOf(namesOf(false).difference(enabled)).filter((statement) =>
    v.is(v.object({ Effect: v.literal("Deny") }), statement),
  );
  return { Version: "2012-10-17", Statement: [...statementsOf(enabled), ...denials] };
}

/** Undefined: the request has no policy. Null: it asks for none. */
function policyIn({ text }: AdminCall, policy: unknown): string | null | undefined {
  if (policy === undefined || policy === null) return undefined;
  if (!isShallow(policy, POLICY_DEPTH_MAX)) throw new AdminError("XMinioMalformedIAMPolicy", "The policy is nested too deeply.");
  try {
    parseJson(text); // refuses repeated fields, which would silently drop a part of the policy
  } catch (error) {
    throw error instanceof BucketError ? new AdminError("XMinioMalformedIAMPolicy", error.message) : error;
  }
  if (!Array.isArray(policy) && v.is(BlankPolicy, policy)) return null;
  return JSON.stringify(policy);
}

function isShallow(value: unknown, depth: number): boolean {
  if (typeof value !== "object" || value === null) return true;
  return depth > 0 && Object.values(value).every((inner) => isShallow(inner, depth - 1));
}

/** Clients write "never" as the start of 1970 or of the year 1. The result is rounded down to seconds, as in MinIO. */
function expiryIn(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const isTime = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,9})?(?:Z|[+-]\d\d:\d\d)$/.test(text);
  const ms = isTime ? Date.parse(text) : Number.NaN;
  if (ms === 0 || ms === Date.parse("0001-01-01T00:00:00Z")) return 0;
  if (ms >= 1_000 && ms < Date.UTC(10_000, 0)) return ms - (ms % 1_000);
  throw invalidArgument("The expiration must be a future time such as 2030-01-31T12:00:00Z.");
}
