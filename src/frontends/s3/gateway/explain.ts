/** Explains what a gateway decides about a user, for `qdfs user can`. It asks the gateway's own authorizer. */

import { isIP } from "node:net";
import type { Client } from "../../../client/client.ts";
import type { AccessDecision, AccessQuestion } from "../../../client/user-types.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { typedPath } from "../../../core/base/typed-path.ts";
import type { Runtime } from "../../../core/ports.ts";
import { Authorizer } from "../../iam/authorize.ts";
import { contextFor } from "../../iam/condition-values.ts";
import { allowsEarlierUser } from "../../iam/ended-allows.ts";
import type { Directory } from "../../iam/ldap/directory.ts";
import { personCalled } from "../../iam/ldap/typed-names.ts";
import { listedKeys } from "../../iam/listed-keys.ts";
import type { RequiredPermission } from "../../iam/needs.ts";
import { Owners } from "../../iam/owners.ts";
import { ACTIONS, isOfObjects } from "../../iam/policy/actions.ts";
import { isSubjectOf } from "../../iam/provider-roles.ts";
import { type KnownUser, UserDirectory } from "../../iam/user-directory.ts";
import { readUsers } from "../../iam/users/administration.ts";
import { mappingsFor, remarkOnPredecessor } from "../../iam/users/ldap-mappings.ts";
import { isPersonName, personName } from "../../iam/users/ldap-people.ts";
import { type Person, SUSPENSION_REASONS, type Users } from "../../iam/users/model.ts";
import { resolveKey } from "./resolve-keys.ts";

const EARLIER_USER = " The policy of the bucket names an earlier user with this name. Store it again to apply it to this one.";

/** One field of the question is not valid. */
export class QuestionError extends QdfsError {
  readonly field: keyof AccessQuestion;

  constructor(field: keyof AccessQuestion, message: string, code: "BAD_USAGE" | "NOT_FOUND" = "BAD_USAGE") {
    super(code, message);
    this.field = field;
  }
}

/**
 * Without `directory`, only those people can be explained who have a key or a recent session.
 * @throws QdfsError BAD_USAGE, NOT_FOUND; ACCESS_DENIED: the client is not an admin
 */
export async function explainAccess(
  client: Client,
  runtime: Runtime,
  question: AccessQuestion,
  directory?: Directory,
): Promise<AccessDecision> {
  const { accessKey, sourceIp = "0.0.0.0", tls = false, delimiter } = question;
  if (isIP(sourceIp) === 0) throw new QuestionError("sourceIp", `${JSON.stringify(sourceIp)} is not an IP address`);
  const { need: asked, prefix } = permissionOf(question);
  if (delimiter && !asked.action.startsWith("ListBucket"))
    throw new QuestionError("delimiter", `${asked.action} is not a listing, so it has no delimiter`);
  const nowMs = runtime.clock.wallMs();
  const users = await readUsers(client, runtime);
  const caller = await callerCalled(users, directory, accessKey, nowMs);
  if (typeof caller === "string") return { isAllowed: false, reason: caller };
  const { keys } = await listedKeys(client, runtime);
  if (keys.hasKeyNamed(caller.name) || keys.get(accessKey) !== undefined)
    return { isAllowed: false, reason: `Gateways refuse ${accessKey}, because an S3 key has the same name.` };

  const signer = { caller, secret: caller.secret, algorithm: "AWS4-HMAC-SHA256", authType: "REST-HEADER" } as const;
  const arrival = { address: sourceIp, isSecure: tls, tlsVersion: tls ? "1.3" : undefined, httpHeaders: new Map() };
  const owners = new Owners(client, runtime, keys);
  const need = { ...asked, key: await resolveKey(owners, asked) };
  const authorizer = new Authorizer(owners, contextFor({ ...arrival, signer, nowMs }, need, prefix, delimiter));
  const { grantor, decidedBy, statement } = await authorizer.decideForUser(caller, need);
  const verb = grantor !== undefined ? "allows" : statement === undefined ? "does not allow" : "denies";
  const policy = verb === "does not allow" && need.bucket !== "" ? await owners.gateway.policies.of(need.bucket) : undefined;
  const remark = policy && allowsEarlierUser(policy, caller.user) ? EARLIER_USER : "";
  const shortened = need.key === asked.key ? "" : ` The bucket drops leading slashes, so the key is ${JSON.stringify(need.key)}.`;
  const ofPerson = verb === "does not allow" && caller.person ? remarkOnPredecessor(users, caller.person) : "";
  const reason = `${decidedBy} ${verb} s3:${need.action}.${remark}${ofPerson}${shortened}`;
  // Nobody has written the statement with which a disabled group or a missing policy locks a user out.
  const isLockout = [...caller.policies.granting, ...caller.policies.limiting].some(
    (one) => one.title === decidedBy && one.lockout,
  );
  return { isAllowed: grantor !== undefined, reason, ...(statement && !isLockout && { statement: statement.source }) };
}

/** Returns a sentence instead if gateways refuse all requests of the caller. */
async function callerCalled(
  users: Users,
  directory: Directory | undefined,
  name: string,
  nowMs: number,
): Promise<KnownUser | string> {
  const known = new UserDirectory(users);
  const refused = `${name} or its user is disabled, or it has expired.`;
  const suspended = ({ suspension }: Person): string | undefined =>
    suspension && `${name} is suspended, because ${SUSPENSION_REASONS[suspension]}.`;
  const account = users.serviceAccounts.get(name);
  if (users.users.has(name) || account !== undefined) {
    const owner = account && users.ldap?.people.get(account.user);
    return known.get(name, nowMs) ?? (owner && suspended(owner)) ?? refused;
  }
  if (isSubjectOf(users, name)) {
    const why = "depend on its token, which is not stored. `qdfs bucket access` shows what each token can select";
    throw new QuestionError("accessKey", `the rights of ${JSON.stringify(name)} ${why}`);
  }
  if (!isPersonName(name)) {
    const advice = (directory ?? users.ldap) === undefined ? "" : `. For a person of the directory, write ${personName(name)}`;
    throw new QuestionError(
      "accessKey",
      `there is no user or service account called ${JSON.stringify(name)}${advice}`,
      "NOT_FOUND",
    );
  }
  const person = await personCalled(users, directory, name);
  const caller = known.ofPerson(person);
  if (caller === undefined) return suspended(person) ?? refused;
  const hasNoAccess = mappingsFor(users, person).length === 0 && !users.ldap?.people.has(person.name);
  if (!hasNoAccess) return caller;
  return `${name} cannot sign in, because no policy is attached to this person or their groups.${remarkOnPredecessor(users, person)}`;
}

/** For a listing, what follows the bucket is the prefix. */
function permissionOf({ action: spelled, resource = "" }: AccessQuestion): { need: RequiredPermission; prefix: string } {
  const action = ACTIONS.find((one) => one.toLowerCase() === spelled.toLowerCase().replace(/^s3:/, ""));
  if (action === undefined)
    throw new QuestionError("action", `${JSON.stringify(spelled)} is not an S3 action such as GetObject or ListBucket`);
  const [, bucket = "", rest = ""] = /^\/([^/]*)\/?(.*)$/s.exec(typedPath(resource)) ?? [];
  if (/^\s*\w+:\/\//.test(`${bucket}/${rest}`))
    throw new QuestionError("resource", "write BUCKET/KEY, without the server's address");
  if (action === "ListAllMyBuckets") {
    if (resource !== "") throw new QuestionError("resource", `${action} applies to no bucket`);
  } else if (bucket === "" || (isOfObjects(action) && rest === ""))
    throw new QuestionError("resource", `${action} needs ${isOfObjects(action) ? "BUCKET/KEY" : "a BUCKET"}`);
  if (isOfObjects(action)) return { need: { action, bucket, key: rest }, prefix: "" };
  if (rest !== "" && !action.startsWith("ListBucket"))
    throw new QuestionError("resource", `${action} applies to a bucket, not to an object`);
  return { need: { action, bucket, key: "" }, prefix: rest };
}
