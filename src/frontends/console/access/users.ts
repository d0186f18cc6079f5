/** The web console's API calls for users, groups and named policies. All but `changeOwnSecret` are for managers. */
import { isSameSecret } from "../../../core/base/same-secret.ts";
import { typedFolder } from "../../../core/base/typed-path.ts";
import type { SignInListing } from "../../../core/views/people.ts";
import { bucketOf } from "../../buckets/bucket-name.ts";
import { readUsers, UserAdministration } from "../../iam/users/administration.ts";
import * as changes from "../../iam/users/changes.ts";
import { describeDifferences } from "../../iam/users/differences.ts";
import { endSessionsOf, isPersonName } from "../../iam/users/ldap-people.ts";
import { listingOf } from "../../iam/users/listing.ts";
import { policyNamed } from "../../iam/users/named-policies.ts";
import { revokedName, revokeSessions } from "../../iam/users/sign-ins.ts";
import { stillDeclared } from "../../iam/users/still-declared.ts";
import { explainAccess, QuestionError } from "../../s3/gateway/explain.ts";
import { text } from "../buckets/query.ts";
import type { AccessDecision, UserCredentials, UserListing, UsersChanged } from "../models/admin-model.ts";
import type { ConsoleRequest } from "../requests/call.ts";
import { atFields, changedMeanwhile, type FieldsByRefusal, fieldError, fieldsIn, isOn, markedError } from "../requests/fields.ts";
import { removeWithGrants, setGrant, wantedGrant } from "./grant-changes.ts";

/** Stores the steps as one change, if the caller still has its rights. Resolves when all gateways apply it. */
export async function changeUsers(
  { client, runtime, rights, by, record }: ConsoleRequest,
  fields: FieldsByRefusal,
  ...steps: readonly (changes.Change | false)[]
): Promise<UsersChanged> {
  const change = rights.guarded(changes.inOrder(...steps.filter((step) => step !== false)));
  const result = await atFields(fields, new UserAdministration(client, runtime, by).change(change));
  if (record !== undefined) record.changes = describeDifferences(result);
  const warnings = await stillDeclared(client, result);
  if (warnings.length === 0) return {};
  // Other users can neither edit the file, nor need to know its path.
  if (!rights.isManager) return { warning: "Warning: a provisioning file may undo this change. Tell an administrator about it." };
  return { warning: warnings.map((warning) => `Warning: ${warning.replaceAll("`", '"')}.`).join(" ") };
}

export async function listUsers({ client, runtime }: ConsoleRequest): Promise<UserListing> {
  return listingOf(await readUsers(client, runtime));
}

export async function listSignIns({ client, runtime }: ConsoleRequest): Promise<SignInListing> {
  return await new UserAdministration(client, runtime).signIns();
}

/** `name` is PROVIDER, PROVIDER=SUBJECT or ldap=NAME. */
export async function endSessions(request: ConsoleRequest, name: string): Promise<object> {
  return await changeUsers(request, {}, isPersonName(name) ? endSessionsOf(name) : revokeSessions(revokedName(name)));
}

export async function createUser(request: ConsoleRequest, name: string): Promise<UserCredentials> {
  const sent = await fieldsIn(request, ["secretKey", "policy", "group", "path", "level"]);
  const { policy = "", group = "" } = sent;
  const secretKey = sent.secretKey || changes.drawSecret(request.runtime.random);
  await changeUsers(
    request,
    { InvalidAccessKey: "name", NameInUse: "name", InvalidSecretKey: "secretKey", NoSuchPolicy: "policy", NoSuchGroup: "group" },
    changes.addUser(name, secretKey),
    policy !== "" && changes.attachPolicies({ user: name }, [policy]),
    group !== "" && joining(group, name),
    Boolean(sent.path?.trim()) && setGrant({ user: name }, await wantedGrant(request, sent)),
  );
  return { accessKey: name, secretKey };
}

export async function changeUser(request: ConsoleRequest, name: string): Promise<object> {
  const sent = await fieldsIn(request, ["status", "add-policy", "remove-policy", "add-group", "remove-group"]);
  const { status, "add-group": joined, "remove-group": left } = sent;
  return await changeUsers(
    request,
    { NoSuchPolicy: "add-policy", LimitExceeded: "add-policy", NoSuchGroup: "add-group" },
    status !== undefined && changes.setUserEnabled(name, isOn("status", status)),
    ...policyChanges({ user: name }, sent["add-policy"], sent["remove-policy"]),
    joined !== undefined && joining(joined, name),
    left !== undefined && changes.removeFromGroup(left, [name]),
  );
}

export async function replaceSecret(request: ConsoleRequest, name: string): Promise<UserCredentials & UsersChanged> {
  const sent = await fieldsIn(request, ["secretKey"]);
  // The change ends the caller's session, and with it the view that would show a generated secret.
  if (!sent.secretKey && name === request.rights.user)
    throw fieldError("secretKey", "Enter your new secret key yourself, because you need it to sign in again at once.");
  const secretKey = sent.secretKey || changes.drawSecret(request.runtime.random);
  const changed = await changeUsers(request, { InvalidSecretKey: "secretKey" }, changes.setUserSecret(name, secretKey));
  return { accessKey: name, secretKey, ...changed };
}

/** A session alone is not enough, or whoever finds an open browser could take the user over. */
export async function changeOwnSecret(request: ConsoleRequest, name: string): Promise<object> {
  const { current = "", secretKey = "" } = await fieldsIn(request, ["current", "secretKey"]);
  const check: changes.Change = (before) => {
    if (!isSameSecret(current, changes.requireUser(before, name).secretKey))
      throw fieldError("current", "This is not your current secret key.");
    if (secretKey === current) throw fieldError("secretKey", "The new secret key is the same as the current one.");
    return before;
  };
  return await changeUsers(request, { InvalidSecretKey: "secretKey" }, check, changes.setUserSecret(name, secretKey));
}

export async function removeUser(request: ConsoleRequest, name: string): Promise<object> {
  return await changeUsers(request, {}, removeWithGrants({ user: name }));
}

export async function createGroup(request: ConsoleRequest, name: string): Promise<object> {
  const { policy = "" } = await fieldsIn(request, ["policy"]);
  const create: changes.Change = (before, context) => {
    if (before.groups.has(name)) throw fieldError("name", `There is already a group called ${name}.`);
    return changes.addToGroup(name, [])(before, context);
  };
  const attach = policy !== "" && changes.attachPolicies({ group: name }, [policy]);
  return await changeUsers(request, { InvalidArgument: "name", NoSuchPolicy: "policy" }, create, attach);
}

export async function changeGroup(request: ConsoleRequest, name: string): Promise<object> {
  const sent = await fieldsIn(request, ["status", "add-policy", "remove-policy", "add-user", "remove-user"]);
  const { status, "add-user": added, "remove-user": removed } = sent;
  return await changeUsers(
    request,
    { NoSuchPolicy: "add-policy", LimitExceeded: "add-policy", NoSuchUser: "add-user" },
    status !== undefined && changes.setGroupEnabled(name, isOn("status", status)),
    ...policyChanges({ group: name }, sent["add-policy"], sent["remove-policy"]),
    added !== undefined && joining(name, added),
    removed !== undefined && changes.removeFromGroup(name, [removed]),
  );
}

export async function removeGroup(request: ConsoleRequest, name: string): Promise<object> {
  return await changeUsers(request, {}, removeWithGrants({ group: name }));
}

export async function createPolicy(request: ConsoleRequest, name: string): Promise<object> {
  return await putPolicy(request, name, (before) => {
    if (policyNamed(before, name) !== undefined) throw fieldError("name", `There is already a policy called ${name}.`);
    return before;
  });
}

/** `seen` is the time of the last change that the form has shown. */
export async function changePolicy(request: ConsoleRequest, name: string): Promise<object> {
  return await putPolicy(request, name, (before) => {
    if (policyNamed(before, name)?.updatedAtMs !== Number(text(request.query, "seen"))) throw changedMeanwhile("the policy");
    return before;
  });
}

async function putPolicy(request: ConsoleRequest, name: string, check: changes.Change): Promise<object> {
  const { text: document = "" } = await fieldsIn(request, ["text"]);
  return await changeUsers(
    request,
    { InvalidArgument: "name", MalformedPolicy: "text" },
    check,
    changes.putPolicy(name, document),
  );
}

export async function removePolicy(request: ConsoleRequest, name: string): Promise<object> {
  return await changeUsers(request, {}, changes.removePolicy(name));
}

export async function can({ client, runtime, query, buckets, authority }: ConsoleRequest): Promise<AccessDecision> {
  const [accessKey, action] = [text(query, "accessKey"), text(query, "action")];
  const conditions = {
    delimiter: query.get("delimiter") || undefined,
    sourceIp: query.get("sourceIp") || undefined,
    tls: isOn("tls", query.get("tls") ?? "off"),
  };
  const resource = query.get("resource")?.trim() ?? "";
  try {
    const question = { accessKey, action, resource, ...conditions };
    const decision = await explainAccess(client, runtime, question, authority?.callers.ldap?.directory);
    const bucket = bucketOf(typedFolder(resource));
    if (bucket === undefined || (await buckets.list()).some(({ name }) => name === bucket)) return decision;
    return { ...decision, reason: `${decision.reason} There is no bucket called ${JSON.stringify(bucket)}.` };
  } catch (error) {
    throw error instanceof QuestionError ? markedError(error, error.field) : error;
  }
}

/** `addToGroup` would create the group, and so turn a mistyped name into a group without policies. */
function joining(group: string, user: string): changes.Change {
  return (before, context) => changes.addToGroup(changes.requireGroup(before, group).name, [user])(before, context);
}

function policyChanges(holder: changes.Holder, added: string | undefined, removed: string | undefined) {
  return [
    added !== undefined && changes.attachPolicies(holder, [added]),
    removed !== undefined && changes.detachPolicies(holder, [removed]),
  ];
}
