/** Finds out which files everybody may download, so that the file browser can mark them. */

import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { ignoreFailure } from "../../../core/base/errors.ts";
import { ROOT } from "../../../core/base/path.ts";
import { markerOf } from "../../../core/base/register-name.ts";
import { aclsInForce } from "../../../core/bucket-settings/settings.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import { allowsAnonymous, bindsCaller, isPublic } from "../../iam/policy/decide.ts";
import { fixedBeginning } from "../../iam/policy/pattern.ts";
import { publicReadStatement, shownPolicy, statementsInForce } from "../../iam/policy/policies.ts";
import { holdsAlways, mayHold } from "../../iam/policy/user-rights.ts";
import type { PublicPrefix } from "../models/grant-model.ts";
import type { ConsoleRequest, UncheckedRequest } from "../requests/call.ts";
import { onBucket, onFolder } from "../requests/needs.ts";
import { hasAuthor } from "./bucket-policy.ts";
import { grantsIn } from "./grant-statements.ts";

/** No key contains this name, so a resource with `${aws:username}` matches nothing, as for an unsigned request. */
const ANONYMOUS = { name: "\0", accessKey: "\0" };

/** The public prefixes of a folder's bucket, or for the root folder, those of all buckets that the caller may list. */
export async function publicPrefixes(request: UncheckedRequest, path: string): Promise<readonly PublicPrefix[]> {
  if (path !== ROOT) return await prefixesAround(await request.permit(onFolder("ListBucket", path)), markerOf(path));
  const found: PublicPrefix[] = [];
  await forEachConcurrently(await request.rights.visibleBuckets(), FILES_IN_FLIGHT, async ({ name }) => {
    const permitted = await request.permit(onFolder("ListBucket", `/${name}`)).catch(ignoreFailure);
    if (permitted !== undefined) found.push(...(await prefixesAround(permitted, `/${name}/`)));
  });
  return found;
}

/** A caller that may not read the policy learns only whether this folder is public, as it could with an unsigned request. */
async function prefixesAround(request: ConsoleRequest, folder: string): Promise<readonly PublicPrefix[]> {
  const { bucket } = onFolder("ListBucket", folder);
  const top = `/${bucket}/`;
  const settings = await request.buckets.settings(bucket);
  if (settings === undefined || (!settings.publicRead && settings.publicGrants === undefined)) return [];
  const policy = await request.policies.of(bucket);
  const isInForce = policy !== undefined && (await hasAuthor(request, bucket, policy));
  const all = [
    ...(policy ? statementsInForce(policy, settings, isInForce) : []),
    ...(settings.publicRead ? publicReadStatement(bucket) : []),
  ];
  const isRestricted = settings.publicAccessBlock?.restrictPublicBuckets && all.some(isPublic);
  const statements = isRestricted ? [] : all.filter((one) => bindsCaller(one, undefined));
  const holds = (check: typeof mayHold, path: string): boolean =>
    check({ granting: [{ title: "", statements }], limiting: [] }, ANONYMOUS, {
      action: "GetObject",
      bucket,
      prefix: path.slice(top.length),
    });
  const here = holds(holdsAlways, folder) ? [folder] : [];
  if (!(await request.rights.allows(onBucket("GetBucketPolicy", bucket))))
    return here.map((path) => ({ path, isWhole: true, isGrant: false }));
  const named = statements
    .filter((one) => allowsAnonymous(one) && one.actions.has("GetObject"))
    .flatMap(({ resources, isNotResource }) => (isNotResource ? top : resources.map((one) => `/${fixedBeginning(one)}`)))
    .map((path) => (path.startsWith(top) ? path : top))
    .filter((path) => holds(mayHold, path));
  const granted = grantsIn(shownPolicy(bucket, settings, policy, isInForce)?.text ?? "").map(({ path }) => path);
  const paths = new Set([...here, ...named, ...granted, ...(aclsInForce(settings)?.byObjects ? [top] : [])]);
  return [...paths].map((path) => ({ path, isWhole: holds(holdsAlways, path), isGrant: granted.includes(path) }));
}
