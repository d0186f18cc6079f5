/** The web console's API calls for the people and groups of the LDAP directory. All are for managers. */
import type { DirectoryListing, PersonDetails } from "../../../core/views/directory.ts";
import { holderCalled, mappedHolderCalled, recordCalled } from "../../iam/ldap/typed-names.ts";
import { readUsers } from "../../iam/users/administration.ts";
import { directoryListingOf, personDetailsOf } from "../../iam/users/ldap-listing.ts";
import { attachLdapPolicies, detachLdapPolicies } from "../../iam/users/ldap-mappings.ts";
import type { LdapHolder } from "../../iam/users/model.ts";
import type { ConsoleRequest } from "../requests/call.ts";
import { atField, fieldError, fieldsIn } from "../requests/fields.ts";
import { changeUsers } from "./users.ts";

export async function listDirectory({ client, runtime }: ConsoleRequest): Promise<DirectoryListing> {
  return directoryListingOf(await readUsers(client, runtime));
}

export async function showPerson({ client, runtime, authority }: ConsoleRequest, name: string): Promise<PersonDetails> {
  const all = await readUsers(client, runtime);
  return personDetailsOf(all, await atField("name", recordCalled(all, authority?.callers.ldap?.directory, name)));
}

export function attachToDirectory(request: ConsoleRequest): Promise<LdapHolder> {
  return changeMapping(request, holderCalled, attachLdapPolicies);
}

export function detachFromDirectory(request: ConsoleRequest): Promise<LdapHolder> {
  return changeMapping(request, mappedHolderCalled, detachLdapPolicies);
}

async function changeMapping(
  request: ConsoleRequest,
  find: typeof holderCalled,
  change: typeof attachLdapPolicies,
): Promise<LdapHolder> {
  const { client, runtime, authority } = request;
  const { kind, holder: name = "", policy = "" } = await fieldsIn(request, ["kind", "holder", "policy"]);
  if (kind !== "user" && kind !== "group") throw fieldError("kind", "The kind must be user or group.");
  if (policy === "") throw fieldError("policy", "Choose a policy.");
  const all = await readUsers(client, runtime);
  const holder = await atField("holder", find(all, authority?.callers.ldap?.directory, kind, name.trim()));
  await changeUsers(request, { NoSuchPolicy: "policy", LimitExceeded: "policy" }, change(holder, [policy]));
  return holder;
}
