/** The web console's API calls that give users, groups and service accounts access to a bucket or a folder. */

import { ignoreFailure } from "../../../core/base/errors.ts";
import { ABILITIES, type Ability, type FolderGrant, type Reach, reachBy, reachesAnything } from "../../../core/views/reach.ts";
import { type Audience, audienceOf } from "../../iam/bucket-access.ts";
import type { AnyCaller } from "../../iam/effective-grants.ts";
import { grantsIn } from "../../iam/grants/statements.ts";
import { grantOfPolicy } from "../../iam/grants/stored.ts";
import { obstacleAt, placeAt, reachAt } from "../../iam/reach/places.ts";
import type { Owner } from "../../iam/service-accounts.ts";
import { readUsers } from "../../iam/users/administration.ts";
import { text } from "../buckets/query.ts";
import type { GranteeAccess, SavedGrant } from "../models/grant-model.ts";
import { type ConsoleRequest, notManager } from "../requests/call.ts";
import { fieldError, fieldsIn } from "../requests/fields.ts";
import { folderAbsence, folderMistake } from "../requests/mistyped.ts";
import { setGrant, setGrantOfKey, wantedGrant } from "./grant-changes.ts";
import { changeUsers } from "./users.ts";

const GRANTED: Readonly<Record<string, readonly Ability[]>> = { read: ["read", "list"], write: ABILITIES };

/** Undefined if gateways do not accept the grantee. */
function callerOf({ subjects }: Audience, kind: string, name: string): AnyCaller {
  return subjects.find(([one]) => one.name === name && one.kind === (kind === "key" ? "service-account" : kind))?.[1];
}

/** A key has at most the rights of its user, so it would be useless where the user has none. @throws QdfsError BAD_USAGE */
export async function requireReachedBy({ client, runtime }: ConsoleRequest, user: string, path: string): Promise<void> {
  const audience = await audienceOf(client, runtime);
  const caller = callerOf(audience, "user", user);
  if (caller === undefined) return;
  if (reachesAnything(await reachAt(await placeAt(audience.owners, path, runtime.clock.wallMs()), caller))) return;
  throw fieldError("path", `${user} has no access there, so its key would have none either. The user must get access first.`);
}

/** The grants, each with whatever keeps it from having its full effect. */
export async function listGrants(request: ConsoleRequest, owner: Owner): Promise<readonly GranteeAccess[]> {
  const { client, runtime } = request;
  const [stored, audience] = await Promise.all([storedGrants(request, owner), audienceOf(client, runtime).catch(ignoreFailure)]);
  const obstacleOf = async ({ kind, name }: GranteeAccess, { path, level }: FolderGrant): Promise<string | undefined> => {
    const place = audience && (await placeAt(audience.owners, path, runtime.clock.wallMs()).catch(ignoreFailure));
    if (audience === undefined || place === undefined) return "its effect cannot be checked at the moment";
    const caller = callerOf(audience, kind, name);
    if (caller === undefined)
      return kind === "key" ? "the key has expired, or it or its user is disabled" : `the ${kind} is disabled`;
    if ((await folderMistake(request, path).catch(ignoreFailure)) !== undefined) return "no folder has exactly this name";
    return await obstacleAt(place, caller, GRANTED[level] ?? []);
  };
  const absences = new Map<string, Promise<string | undefined>>();
  const absenceOf = ({ path }: FolderGrant) =>
    absences.getOrInsertComputed(path, () => folderAbsence(request, path).catch(ignoreFailure));
  const checked: GranteeAccess[] = [];
  for (const grantee of stored) {
    const grants = grantee.grants.map(async (grant) => ({
      ...grant,
      obstacle: await obstacleOf(grantee, grant),
      absence: await absenceOf(grant),
    }));
    checked.push({ ...grantee, grants: await Promise.all(grants) });
  }
  return checked;
}

/** Everybody to whom the caller may give access. For an `owner`, these are only its service accounts. */
async function storedGrants({ client, runtime }: ConsoleRequest, owner: Owner): Promise<readonly GranteeAccess[]> {
  const all = await readUsers(client, runtime);
  const keys = [...all.serviceAccounts.values()]
    .filter(({ user }) => owner === undefined || user === owner)
    .map(
      ({ accessKey, name, user, policy }): GranteeAccess => ({
        kind: "key",
        name: accessKey,
        title: `${name || accessKey} (key of ${user})`,
        grants: grantsIn(policy ?? ""),
        isUnlimited: policy === undefined,
      }),
    );
  if (owner !== undefined) return keys;
  const byPolicy = new Map([...all.policies.keys()].map((name) => [name, grantOfPolicy(all, name)]));
  const holders = (["user", "group"] as const).flatMap((kind) =>
    [...all[`${kind}s`].values()].map(({ name, policies }) => ({
      kind,
      name,
      title: `${name} (${kind})`,
      grants: policies.flatMap((policy) => byPolicy.get(policy) ?? []),
      isUnlimited: false,
    })),
  );
  return [...holders.sort((a, b) => a.name.localeCompare(b.name)), ...keys];
}

export async function changeGrant(request: ConsoleRequest, owner: Owner): Promise<SavedGrant> {
  const [kind, name] = [text(request.query, "kind"), text(request.query, "name")];
  if (!["user", "group", "key"].includes(kind)) throw fieldError("kind", "The kind must be user, group or key.");
  if (kind !== "key" && owner !== undefined) throw notManager();
  const wanted = await wantedGrant(request, await fieldsIn(request, ["path", "level"]));
  const holder = kind === "user" ? { user: name } : { group: name };
  const saved = await changeUsers(request, {}, kind === "key" ? setGrantOfKey(owner, name, wanted) : setGrant(holder, wanted));
  const beyond = async (): Promise<Reach> => {
    const audience = await audienceOf(request.client, request.runtime);
    const caller = callerOf(audience, kind, name);
    const reach = caller && (await reachAt(await placeAt(audience.owners, wanted.path, request.runtime.clock.wallMs()), caller));
    return reachBy((ability) =>
      reach === undefined || GRANTED[wanted.level ?? ""]?.includes(ability) ? "none" : reach[ability],
    );
  };
  const absence = wanted.level && (await folderAbsence(request, wanted.path).catch(ignoreFailure));
  return { ...saved, absence, beyond: await beyond().catch(ignoreFailure) };
}
