/**
 * Ends the grants of a bucket that is being deleted, so that they do not open a later bucket of that name. What a provisioning
 * file declares stays, because a start creates its bucket again, but does not repeat its grants. Older releases have left such
 * grants behind, so the creation of a bucket ends those, too. The web console ends the grants of a folder in the same way.
 */
import type { Client } from "../../../client/client.ts";
import { codeOf } from "../../../core/base/errors.ts";
import { bucketName } from "../../../core/base/register-name.ts";
import { DAY_MS } from "../../../core/base/units.ts";
import { BucketError } from "../../../core/bucket-settings/bucket-error.ts";
import type { FolderGrant } from "../../../core/views/reach.ts";
import type { EndGrants } from "../../buckets/buckets.ts";
import { claimOf, provisionRegister, standingOf } from "../../buckets/provision-record.ts";
import { keptVersions } from "../../buckets/versions.ts";
import { dnKey } from "../policy/dn.ts";
import { readSnapshot } from "../users/account.ts";
import { UserAdministration } from "../users/administration.ts";
import * as changes from "../users/changes.ts";
import { type AnyHolder, detachFrom } from "../users/holders.ts";
import { ldapMappings } from "../users/ldap-mappings.ts";
import type { Users } from "../users/model.ts";
import type { UsersRuntime } from "../users/register.ts";
import { grantsIn, NO_ACCESS, withGrant } from "./statements.ts";
import { grantNamed, grantsAsStated, removeIfUnused } from "./stored.ts";

type IsDeclared = (kind: string, name: string, field: string, value: unknown) => boolean;

export type Occasion = "deletion" | "creation";

/** Users may be imported before their buckets. Their grants wait this long unless the bucket is known to be deleted. */
const AWAITS_BUCKET_MS = 7 * DAY_MS;

/** The change that ends the grants of `bucket`. Undefined: these users have none. `client` reads the record of provisioning. */
export async function endingOfGrants(
  client: Client,
  users: Users,
  bucket: string,
  occasion: Occasion,
): Promise<changes.Change | undefined> {
  const isInBucket = ({ path }: FolderGrant): boolean => path.startsWith(`/${bucket}/`);
  if (stepsFor(users, isInBucket, () => false, Number.POSITIVE_INFINITY).length === 0) return undefined;
  const untilMs = occasion === "deletion" ? Number.POSITIVE_INFINITY : await leftOverUntilMs(client, bucket);
  return await endingOfShares(client, isInBucket, untilMs);
}

/** The change that ends the chosen grants, except those that a provisioning file declares or that were stored after `untilMs`. */
export async function endingOfShares(
  client: Client,
  isChosen: (grant: FolderGrant) => boolean,
  untilMs = Number.POSITIVE_INFINITY,
): Promise<changes.Change> {
  const record = (await provisionRegister(client).read())?.value;
  const isDeclared: IsDeclared = (...field) => record !== undefined && standingOf(record, claimOf(record, ...field)) === "latest";
  return (before, context) => changes.inOrder(...stepsFor(before, isChosen, isDeclared, untilMs))(before, context);
}

export interface Share extends FolderGrant {
  /** As in "user anna". */
  readonly holder: string;
}

/** All grants that an ending considers. */
export function sharesOf(all: Users): readonly Share[] {
  const grants = new Map([...all.policies.keys()].map((name) => [name, grantNamed(all, name)]));
  const titleOf = (holder: AnyHolder): string =>
    "dn" in holder ? `LDAP ${holder.kind} ${holder.dn}` : "user" in holder ? `user ${holder.user}` : `group ${holder.group}`;
  return [
    ...holdersIn(all).flatMap(({ holder, policies }) =>
      policies.flatMap((policy) => grants.get(policy) ?? []).map((grant) => ({ ...grant, holder: titleOf(holder) })),
    ),
    ...[...all.serviceAccounts.values()].flatMap(({ accessKey, name, user, policy = "" }) =>
      grantsIn(policy).map((grant) => ({ ...grant, holder: `key ${name || accessKey} of ${user}` })),
    ),
  ];
}

/** The grants that were stored until this time were meant for an earlier bucket of that name. */
async function leftOverUntilMs(client: Client, bucket: string): Promise<number> {
  const [last] = await keptVersions({ client }, bucketName(`/${bucket}`), { limit: 1 });
  return Math.max(last?.tombstone ? last.writtenAtMs : 0, client.timeMs() - AWAITS_BUCKET_MS);
}

/** For commands and the web console. A token that may not change users cannot delete a bucket that is marked as having grants. */
export function endGrantsWith(client: Client, runtime: UsersRuntime, bucket: string, by: string, occasion: Occasion): EndGrants {
  return async ({ hasConsoleGrants }) => {
    const users = await usersIfAllowed(client, runtime);
    if (users === undefined && hasConsoleGrants) {
      const message =
        "The web console has given users access to the bucket. Only an administrator or an S3 client can delete it.";
      throw new BucketError("AccessDenied", message, { BucketName: bucket });
    }
    const ending = users && (await endingOfGrants(client, users, bucket, occasion));
    if (ending !== undefined) await new UserAdministration(client, runtime, by).change(ending);
  };
}

/** Call this before these buckets, which do not exist yet, are made by provisioning or an import. It reads the users once. */
export async function endLeftOverGrants(
  { client, runtime, by }: { readonly client: Client; readonly runtime: UsersRuntime; readonly by: string },
  buckets: readonly string[],
): Promise<void> {
  const users = buckets.length === 0 ? undefined : await usersIfAllowed(client, runtime);
  if (users === undefined) return;
  const endings: changes.Change[] = [];
  for (const bucket of buckets) {
    const ending = await endingOfGrants(client, users, bucket, "creation");
    if (ending !== undefined) endings.push(ending);
  }
  if (endings.length > 0) await new UserAdministration(client, runtime, by).change(changes.inOrder(...endings));
}

async function usersIfAllowed(client: Client, runtime: UsersRuntime): Promise<Users | undefined> {
  // The attempt of such a token would appear as a refusal in the audit log.
  if (client.grant?.role === "writer") return undefined;
  try {
    return (await readSnapshot(client, runtime)).users;
  } catch (error) {
    if (codeOf(error) !== "ACCESS_DENIED") throw error;
    return undefined;
  }
}

/** `kind` and `name` are those of the holder's table in a provisioning file. */
function holdersIn(all: Users): readonly { holder: AnyHolder; kind: string; name: string; policies: readonly string[] }[] {
  return [
    ...[...all.users.values()].map(({ name, policies }) => ({ holder: { user: name }, kind: "users", name, policies })),
    ...[...all.groups.values()].map(({ name, policies }) => ({ holder: { group: name }, kind: "groups", name, policies })),
    ...ldapMappings(all).map(({ kind, dn, policies }) => ({
      holder: { kind, dn },
      kind: `ldap-${kind}s`,
      name: dnKey(dn),
      policies,
    })),
  ];
}

/** Grants that were stored after `untilMs` stay. */
function stepsFor(
  all: Users,
  isChosen: (grant: FolderGrant) => boolean,
  isDeclared: IsDeclared,
  untilMs: number,
): readonly changes.Change[] {
  const grants = new Map([...all.policies.keys()].map((name) => [name, grantNamed(all, name)]));
  const isDue = (policy: string): boolean => (all.policies.get(policy)?.updatedAtMs ?? 0) <= untilMs;
  const steps: changes.Change[] = [];
  const detached = new Set<string>();
  for (const { holder, kind, name, policies } of holdersIn(all)) {
    const held = policies.flatMap((policy) => grants.get(policy) ?? []);
    const ended = policies.filter((policy) => {
      const grant = grants.get(policy);
      return grant && isChosen(grant) && isDue(policy) && !isDeclared(kind, name, grant.level, grantsAsStated(held, grant.level));
    });
    if (ended.length > 0) steps.push(detachFrom(holder, ended));
    for (const policy of ended) detached.add(policy);
  }
  for (const { accessKey, policy = "", updatedAtMs } of all.serviceAccounts.values()) {
    const ended = grantsIn(policy).filter(isChosen);
    if (ended.length === 0 || updatedAtMs > untilMs || isDeclared("service-accounts", accessKey, "policy", JSON.parse(policy)))
      continue;
    const rest = ended.reduce((text, { path }) => withGrant(text, path, undefined), policy);
    steps.push(changes.updateServiceAccount(accessKey, { policy: rest || NO_ACCESS }));
  }
  return [...steps, ...[...detached].map(removeIfUnused)];
}
