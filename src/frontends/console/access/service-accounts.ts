/** The web console's API calls for service accounts. `owner` names a user that may see and change only its own. */
import { parseDuration } from "../../../core/base/units.ts";
import { drawKey } from "../../iam/keys/open-keys.ts";
import { enrolling, personCalled } from "../../iam/ldap/typed-names.ts";
import { addAs, type Owner, removeAs, updateAs } from "../../iam/service-accounts.ts";
import { readUsers } from "../../iam/users/administration.ts";
import * as changes from "../../iam/users/changes.ts";
import { isPersonName } from "../../iam/users/ldap-people.ts";
import { listingOf } from "../../iam/users/listing.ts";
import { text } from "../buckets/query.ts";
import type { ServiceAccountSummary, UserCredentials } from "../models/admin-model.ts";
import { type ConsoleRequest, notManager } from "../requests/call.ts";
import { fieldError, fieldsIn, isOn, parseField, type SentFields } from "../requests/fields.ts";
import { setGrantOfKey, wantedGrant } from "./grant-changes.ts";
import { requireReachedBy } from "./grants.ts";
import { changeUsers } from "./users.ts";

const SETTINGS = ["name", "description", "status", "ttl", "policy"] as const;
const FIELDS = { MalformedPolicy: "policy", PolicyTooLarge: "policy" } as const;

export async function listServiceAccounts(request: ConsoleRequest, owner: Owner): Promise<readonly ServiceAccountSummary[]> {
  const name = userIn(request, owner);
  return listingOf(await readUsers(request.client, request.runtime)).serviceAccounts.filter(({ user }) => user === name);
}

export async function createServiceAccount(request: ConsoleRequest, owner: Owner): Promise<UserCredentials> {
  const user = userIn(request, owner);
  const { accessKey, secretKey } = drawKey(request.runtime.random);
  const sent = await fieldsIn(request, [...SETTINGS, "path", "level"]);
  const hasPath = Boolean(sent.path?.trim());
  if (hasPath && sent.policy?.trim()) throw fieldError("path", "Limit the key either to a folder or by a policy, not both.");
  const add = addAs(owner, user, accessKey, { ...settingsIn(request, sent), secretKey });
  const grant = hasPath ? await wantedGrant(request, sent) : undefined;
  if (grant !== undefined) await requireReachedBy(request, user, grant.path);
  const limit = grant !== undefined && setGrantOfKey(owner, accessKey, grant);
  await changeUsers(request, FIELDS, owner === undefined && (await enrolmentOf(request, user)), add, limit);
  return { accessKey, secretKey };
}

export async function changeServiceAccount(request: ConsoleRequest, owner: Owner): Promise<object> {
  const accessKey = text(request.query, "accessKey");
  const update = updateAs(owner, accessKey, settingsIn(request, await fieldsIn(request, SETTINGS)));
  return await changeUsers(request, FIELDS, update);
}

export async function removeServiceAccount(request: ConsoleRequest, owner: Owner): Promise<object> {
  const accessKey = text(request.query, "accessKey");
  return await changeUsers(request, {}, removeAs(owner, accessKey));
}

/** A manager can give a key to a person of the directory who has never signed in. */
async function enrolmentOf({ client, runtime, authority }: ConsoleRequest, user: string): Promise<changes.Change | false> {
  if (!isPersonName(user)) return false;
  return enrolling(await personCalled(await readUsers(client, runtime), authority?.callers.ldap?.directory, user));
}

function userIn({ query }: ConsoleRequest, owner: Owner): string {
  const user = text(query, "user");
  if (owner !== undefined && user !== owner) throw notManager();
  return user;
}

/** A field that is not sent leaves its setting as it is. An empty `ttl` or `policy` removes that limit. */
function settingsIn(request: ConsoleRequest, sent: SentFields<(typeof SETTINGS)[number]>): changes.ServiceAccountSettings {
  const { name, description, status, ttl, policy } = sent;
  parseField("name", () => changes.checkLabels({ name: name?.trim() ?? "", description: "" }));
  parseField("description", () => changes.checkLabels({ name: "", description: description ?? "" }));
  const expiryOf = (span: string): number => Math.round(request.client.timeMs() + parseField("ttl", () => parseDuration(span)));
  return {
    name: name?.trim(),
    description,
    isEnabled: status === undefined ? undefined : isOn("status", status),
    expiresAtMs: ttl === undefined ? undefined : ttl === "" ? 0 : expiryOf(ttl),
    policy: policy?.trim() === "" ? null : policy,
  };
}
