/**
 * The web console's API calls for a bucket's policy. A policy grants with the rights of the S3 key or user that stored it. So
 * beside a gateway it is stored exactly as the gateway would, in the name of whoever has signed in.
 */

import { QdfsError } from "../../../core/base/errors.ts";
import { markerOf } from "../../../core/base/register-name.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { grantsIn, withGrant } from "../../iam/grants/statements.ts";
import { S3Keys } from "../../iam/keys/s3-keys.ts";
import { lapsedPolicies } from "../../iam/policy/authors.ts";
import { POLICY_BYTES_MAX, parsePolicy } from "../../iam/policy/parse.ts";
import { type EditBase, type SentPolicy, type StoredPolicy, shownPolicy, statementsInForce } from "../../iam/policy/policies.ts";
import { policyWarnings } from "../../iam/policy/warnings.ts";
import { readUsers } from "../../iam/users/administration.ts";
import { checkedPolicy, storePolicy } from "../../s3/gateway/bucket-access.ts";
import { validateBucket } from "../buckets/buckets.ts";
import { path } from "../buckets/query.ts";
import type { BucketPolicy } from "../models/admin-model.ts";
import type { ConsoleRequest } from "../requests/call.ts";
import { atField, changedMeanwhile, fieldError, fieldsIn, fingerprintOf, isOn } from "../requests/fields.ts";
import { onBucket, onFolder } from "../requests/needs.ts";

/** Managers also see the Allow statements of a policy whose author is gone, so that saving the form does not drop them. */
export async function bucketPolicy(request: ConsoleRequest, name: string): Promise<BucketPolicy> {
  return (await currentPolicy(request, name)).shown;
}

interface CurrentPolicy {
  readonly shown: BucketPolicy;
  readonly policy: StoredPolicy | undefined;
  readonly lacksAuthor: boolean;
  readonly publicRead: boolean;
}

async function currentPolicy(request: ConsoleRequest, name: string): Promise<CurrentPolicy> {
  const { buckets, policies, rights } = request;
  policies.forgetAll();
  const [settings, policy] = await Promise.all([buckets.requireCurrent(name), policies.of(name)]);
  const lacksAuthor =
    policy !== undefined && policy.statements.length > policy.denies.length && !(await hasAuthor(request, name, policy));
  const showsAllows = !lacksAuthor || rights.isManager;
  const text = shownPolicy(name, settings, policy, showsAllows)?.text ?? "";
  const warnings =
    policy === undefined
      ? []
      : policyWarnings("the policy", { ...policy, statements: statementsInForce(policy, settings, showsAllows) });
  const shown = {
    text,
    seen: fingerprintOf(text),
    hasLapsed: lacksAuthor && rights.isManager,
    ...(warnings.length > 0 && { warnings }),
  };
  return { shown, policy, lacksAuthor, publicRead: settings.publicRead };
}

async function hasAuthor({ authority, client, runtime }: ConsoleRequest, name: string, policy: StoredPolicy): Promise<boolean> {
  if (authority !== undefined) return authority.owners.authorOf(policy) !== undefined;
  return !(await lapsedPolicies(client, runtime))?.some(({ bucket }) => bucket === name);
}

export async function putBucketPolicy(first: ConsoleRequest, name: string): Promise<object> {
  const { text = "" } = await fieldsIn(first, ["text"]);
  // A user may have held back the body until it lost its rights.
  const request = await first.permit(onBucket("PutBucketPolicy", name));
  if (Buffer.byteLength(text) > POLICY_BYTES_MAX) throw fieldError("text", `A policy has at most ${POLICY_BYTES_MAX} bytes.`);
  const { authority, client, runtime } = request;
  const keys = authority === undefined ? await new S3Keys(client, runtime).list() : [];
  const known = {
    hasKeyNamed: (one: string) => authority?.owners.hasKeyNamed(one) ?? keys.some((key) => key.accessKey === one),
    requireCurrentKeys: async () => await authority?.owners.requireCurrentKeys(),
    users: async () => (authority === undefined ? await readUsers(client, runtime) : (await authority.callers.users()).users),
  };
  return await replace(request, name, await atField("text", checkedPolicy(text, name, known)), await seenPolicy(request, name));
}

export async function removeBucketPolicy(request: ConsoleRequest, name: string): Promise<object> {
  return await replace(request, name, undefined, await seenPolicy(request, name));
}

/** Adds or removes the statement that makes a bucket or a folder public. All other statements stay. */
export async function setPublic(request: ConsoleRequest): Promise<object> {
  const folder = markerOf(path(request.query));
  const name = validateBucket(onFolder("ListBucket", folder).bucket);
  const isPublic = isOn("public", request.query.get("public") ?? "");
  const current = await currentPolicy(request, name);
  // Saving such a policy would either drop its Allow statements, or put them in force again unnoticed.
  if (current.lacksAuthor)
    throw new QdfsError("WRONG_STATE", `The key that stored the policy of ${name} is gone. Review and save that policy first.`);
  if (current.policy && expiresWithAuthor(request, current.policy))
    throw new QdfsError(
      "WRONG_STATE",
      `The policy of ${name} would no longer expire with the key that stored it. Review and save that policy first.`,
    );
  if (!isPublic && !grantsIn(current.shown.text).some((grant) => grant.path === folder)) throw changedMeanwhile("the policy");
  const text = withGrant(current.shown.text, folder, isPublic ? "public" : undefined);
  const newestUserMs = current.policy?.newestUserMs ?? 0;
  return await replace(request, name, text === "" ? undefined : { ...parsePolicy(text, name), text, newestUserMs }, current);
}

/** Allow statements end with their author's key, and whoever saves a policy becomes its author. */
function expiresWithAuthor({ authority }: ConsoleRequest, policy: StoredPolicy): boolean {
  return policy.statements.length > policy.denies.length && Boolean(authority?.owners.authorOf(policy)?.rights?.untilMs);
}

/** Without `seen`, the caller replaces whatever is there, as in S3. It need not have the right to read it. */
async function seenPolicy(request: ConsoleRequest, name: string): Promise<CurrentPolicy | undefined> {
  if (!request.query.has("seen")) return undefined;
  const current = await currentPolicy(request, name);
  if (request.query.get("seen") !== current.shown.seen) throw changedMeanwhile("the policy");
  return current;
}

/** With `expected`, the write is conditional on that stored version of the policy. */
async function replace(
  request: ConsoleRequest,
  name: string,
  policy: SentPolicy | undefined,
  expected: CurrentPolicy | undefined,
): Promise<object> {
  const { authority, gateway, rights, by } = request;
  const base: EditBase | undefined = expected && {
    publicRead: expected.publicRead,
    check: (replaced) => {
      if (replaced?.operation.random !== expected.policy?.stored.operation.random) throw changedMeanwhile("the policy");
    },
  };
  if (authority === undefined || gateway === undefined) {
    const accessKey = policy === undefined ? by : await keyOfGateway(request, name);
    await request.policies.replace(name, policy, { name: accessKey, accessKey }, undefined, base);
  } else {
    const { owners, callers } = authority;
    const context = rights.authorizerFor(onBucket("PutBucketPolicy", name))?.context;
    const { caller } = context?.signer ?? (await callers.identify(gateway.accessKey));
    const { policies } = caller.kind === "user" ? request : owners.storeFor(caller);
    await storePolicy({ policies, owners, caller, context, by }, name, policy, base);
  }
  await request.settingsChanged();
  return {};
}

/** In an open cluster, everybody may act as any key. That of a gateway cannot be revoked, so the policy stays in force. */
async function keyOfGateway({ client, runtime }: ConsoleRequest, name: string): Promise<string> {
  if (await new S3Keys(client, runtime).canLimit()) throw needsKey(name);
  const key = (await new S3Keys(client, runtime).list()).findLast(({ isOfGateway }) => isOfGateway);
  if (key !== undefined) return key.accessKey;
  throw new QdfsError("WRONG_STATE", `The policy of ${name} needs an S3 key as its author, and no gateway has run yet.`);
}

function needsKey(name: string): QdfsError {
  const command = shellCommand`aws s3api put-bucket-policy --bucket ${name} --policy file://policy.json`;
  const why = "In a secure cluster, only an S3 key or a user can store a policy, and this console uses a token.";
  return new QdfsError("WRONG_STATE", `${why} Use the console that asks for an access key, or run: ${command}`);
}
