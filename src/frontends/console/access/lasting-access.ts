/**
 * The web console's API calls for the access that outlasts a folder. Access belongs to a name, so it would open a later folder of
 * that name, too. Only what *Make public* and *Give access* have stored is ended here, and that never contains a Deny.
 */

import * as v from "valibot";
import { QdfsError } from "../../../core/base/errors.ts";
import { checkedName } from "../../../core/base/register-name.ts";
import type { FolderGrant } from "../../../core/views/reach.ts";
import { endingOfShares, type Share, sharesOf } from "../../iam/grants/ending.ts";
import { allowsByName, withGrant } from "../../iam/grants/statements.ts";
import { unlessDenied } from "../../iam/reach/public.ts";
import { readUsers } from "../../iam/users/administration.ts";
import { isAttached } from "../../iam/users/draft.ts";
import type { Users } from "../../iam/users/model.ts";
import { isSelectable } from "../../iam/users/sign-ins.ts";
import { placeOf } from "../buckets/public-reach.ts";
import { BATCH_MAX } from "../models/file-model.ts";
import type { LastingAccess } from "../models/grant-model.ts";
import { jsonIn } from "../requests/batch.ts";
import type { ConsoleRequest, UncheckedRequest } from "../requests/call.ts";
import { onBucket, onFolder, toPublish } from "../requests/needs.ts";
import { policyInForce, publishedFolders } from "./public-prefixes.ts";
import { changeUsers } from "./users.ts";

const Markers = v.pipe(v.array(v.pipe(v.string(), v.regex(/^\/[^/]+\/(.*\/)?$/s))), v.minLength(1), v.maxLength(BATCH_MAX));

async function markersIn({ body }: UncheckedRequest): Promise<readonly string[]> {
  return (await jsonIn(body, Markers)).map(checkedName);
}

/** The folders in the request in which the caller may delete something. @throws QdfsError ACCESS_DENIED: there are none */
export async function deletableFolders(request: UncheckedRequest): Promise<readonly string[]> {
  const found: string[] = [];
  for (const folder of await markersIn(request)) {
    const { bucket, listing } = onFolder("ListBucket", folder);
    if (await request.rights.mayChangeBelow("DeleteObject", bucket, listing?.prefix ?? "")) found.push(folder);
  }
  if (found.length > 0) return found;
  throw new QdfsError("ACCESS_DENIED", "You may not delete this folder. Ask an administrator for access.");
}

/** Whether a deletion of the folders removes what a grant is for. A bucket is only emptied, so its own grants are not meant. */
function isDeletedWith(folders: readonly string[]): (grant: Pick<FolderGrant, "path">) => boolean {
  return ({ path }) => path.indexOf("/", 1) < path.length - 1 && folders.some((folder) => path.startsWith(folder));
}

/** A caller that may not change the access learns only that there is some, and no names of people, policies or subfolders. */
export async function lastingAccess(request: ConsoleRequest, folders: readonly string[]): Promise<LastingAccess> {
  const [published, staying]: [string[], string[]] = [[], []];
  for (const [bucket, some] of Map.groupBy(folders, (folder) => onFolder("ListBucket", folder).bucket)) {
    const ofBucket = await accessByBucketPolicy(request, bucket, some);
    published.push(...ofBucket.published);
    staying.push(...ofBucket.staying);
  }
  const ofUsers = await accessOfUsers(request, folders);
  return { published, shares: ofUsers.shares, staying: [...staying, ...ofUsers.staying] };
}

async function accessByBucketPolicy(
  request: ConsoleRequest,
  bucket: string,
  folders: readonly string[],
): Promise<Omit<LastingAccess, "shares">> {
  const { rights } = request;
  const place = await placeOf(request, `/${bucket}/`);
  const published = publishedFolders(place).filter((path) => isDeletedWith(folders)({ path }));
  const rest = published.reduce((text, path) => withGrant(text, path, undefined), policyInForce(place));
  const mayRead = await rights.allows(onBucket("GetBucketPolicy", bucket));
  const byPolicy = mayRead
    ? `What other statements in the policy of ${bucket} allow here. You can edit them on the bucket's page.`
    : "What the bucket's policy allows here.";
  const staying = allowsByName(rest, folders) ? [byPolicy] : [];
  if (published.length === 0 || (await Promise.all(toPublish(`/${bucket}`).map(rights.allows))).every(Boolean))
    return { published, staying };
  return { published: [], staying: ["Public access, which you may not change.", ...staying] };
}

async function accessOfUsers(
  { client, runtime, rights }: ConsoleRequest,
  folders: readonly string[],
): Promise<Omit<LastingAccess, "published">> {
  const before = await unlessDenied(readUsers(client, runtime));
  if (before === undefined)
    return { shares: [], staying: ["Any access of users, groups and keys, which your token cannot see."] };
  const isDeleted = isDeletedWith(folders);
  const shares = sharesOf(before).filter(isDeleted);
  const ending = await endingOfShares(client, isDeleted);
  const after = ending(before, { nowMs: runtime.clock.wallMs(), random: runtime.random, isS3Key: () => false });
  const others = documentsNaming(after, folders);
  if (!rights.isManager) {
    const isShared = shares.length + others.length > 0;
    return { shares: [], staying: isShared ? ["The access of users, groups or keys, which only an administrator can end."] : [] };
  }
  const declared = new Set(sharesOf(after).filter(isDeleted).map(describe));
  return {
    shares: shares.map(describe).filter((share) => !declared.has(share)),
    staying: others.map((name) => `What ${name} allows here.`),
  };
}

function describe({ holder, level, path }: Share): string {
  return `The ${holder} may ${level === "write" ? "read and write" : "read"} ${path.slice(1, -1)}.`;
}

/** The titles of the policies that are in use, and that allow something in one of the folders by its name. */
function documentsNaming(all: Users, folders: readonly string[]): readonly string[] {
  return [
    ...[...all.policies.values()]
      .filter(({ name, text }) => allowsByName(text, folders) && (isAttached(all, name) || isSelectable(all, name)))
      .map(({ name }) => `the policy ${name}`),
    ...[...all.serviceAccounts.values()]
      .filter(({ policy = "" }) => allowsByName(policy, folders))
      .map(({ name, accessKey }) => `the policy of the key ${name || accessKey}`),
  ];
}

/** Ends the shares of the folders in the request, and of their subfolders. It can be repeated. */
export async function endShares(request: ConsoleRequest): Promise<object> {
  return await changeUsers(request, {}, await endingOfShares(request.client, isDeletedWith(await markersIn(request))));
}
