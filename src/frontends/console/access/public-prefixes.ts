/** Finds out what everybody may do without a key, so that the web console can mark buckets, folders and files. */

import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { ignoreFailure } from "../../../core/base/errors.ts";
import { ROOT } from "../../../core/base/path.ts";
import { markerOf } from "../../../core/base/register-name.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import { NO_REACH, reachBy, reachIn, regionOf } from "../../../core/views/reach.ts";
import { grantsIn } from "../../iam/grants/statements.ts";
import { shownPolicy } from "../../iam/policy/policies.ts";
import { obstacleAt, type Place, publicSources, reachAt } from "../../iam/reach/places.ts";
import { publicRegions } from "../../iam/reach/public.ts";
import { mayBePublic, placeOf } from "../buckets/public-reach.ts";
import type { PublicAccess, PublicPrefix, PublicRegion } from "../models/grant-model.ts";
import type { ConsoleRequest, UncheckedRequest } from "../requests/call.ts";
import { onBucket, onFolder } from "../requests/needs.ts";

/** The text of the bucket's policy, without the statements that have lapsed. */
export function policyInForce({ audited }: Place): string {
  if (audited === undefined) return "";
  const { bucket, settings, policy, owners } = audited;
  const shown = shownPolicy(bucket, settings, policy, policy !== undefined && owners.authorOf(policy) !== undefined);
  return shown?.text ?? "";
}

/** The folders that were made public with the web console. */
export function publishedFolders(place: Place): readonly string[] {
  return grantsIn(policyInForce(place)).map(({ path }) => path);
}

export async function publicAccess(request: ConsoleRequest, path: string): Promise<PublicAccess> {
  const place = await placeOf(request, markerOf(path));
  const [reach, published] = [await reachAt(place, undefined), publishedFolders(place)];
  const isMeantPublic = published.some((folder) => place.name.startsWith(folder));
  return {
    reach,
    sources: publicSources(place, reach),
    published: published.filter((folder) => place.name.startsWith(folder) || folder.startsWith(place.name)),
    obstacle: isMeantPublic ? await obstacleAt(place, undefined, ["read"]) : undefined,
  };
}

/** The regions of a folder's bucket, or for the root folder, those of all buckets that the caller may list. */
export async function regionsAt(request: UncheckedRequest, path: string): Promise<readonly PublicRegion[]> {
  if (path !== ROOT) return await regionsAround(await request.permit(onFolder("ListBucket", path)), markerOf(path));
  const found: PublicRegion[] = [];
  await forEachConcurrently(await request.rights.visibleBuckets(), FILES_IN_FLIGHT, async ({ name }) => {
    const permitted = await request.permit(onFolder("ListBucket", `/${name}`)).catch(ignoreFailure);
    if (permitted !== undefined) found.push(...(await regionsAround(permitted, `/${name}/`)));
  });
  return found;
}

/** The regions in which something can be downloaded. */
export async function publicPrefixes(request: UncheckedRequest, path: string): Promise<readonly PublicPrefix[]> {
  const regions = await regionsAt(request, path);
  const isWhole = (prefix: string): boolean =>
    regions.every(({ path, reach }) => !path.startsWith(prefix) || reach.read === "all");
  return regions
    .filter(({ reach, isGrant }) => isGrant || reach.read !== "none")
    .map(({ path, isGrant }) => ({ path, isWhole: isWhole(path), isGrant }));
}

/** A caller that may not read the policy learns only about this folder itself, as it could with unsigned requests. */
async function regionsAround(request: ConsoleRequest, folder: string): Promise<readonly PublicRegion[]> {
  const { bucket } = onFolder("ListBucket", folder);
  if (!mayBePublic(await request.buckets.settings(bucket))) return [];
  const place = await placeOf(request, folder);
  const regions = place.audited ? await publicRegions(place.audited) : [];
  if (await request.rights.allows(onBucket("GetBucketPolicy", bucket))) {
    const published = publishedFolders(place);
    return regions.map((region) => ({ ...region, isGrant: published.includes(region.path) }));
  }
  const [own, whole] = [regionOf(regions, folder)?.reach ?? NO_REACH, reachIn(regions, folder)];
  return [{ path: folder, reach: reachBy((ability) => (own[ability] === "none" ? "none" : whole[ability])), isGrant: false }];
}
