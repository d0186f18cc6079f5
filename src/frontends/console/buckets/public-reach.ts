/** Asks the authorizer of the web console what requests without a key may do in a bucket. */

import type { BucketSettings } from "../../../core/bucket-settings/settings.ts";
import { NO_REACH, type Reach } from "../../../core/views/reach.ts";
import { type Place, placeAt, reachAt } from "../../iam/reach/places.ts";
import { ownersFor } from "../../iam/reach/public.ts";
import type { ConsoleRequest, UncheckedRequest } from "../requests/call.ts";
import { onBucket, onFolder } from "../requests/needs.ts";

export async function placeOf({ authority, client, runtime }: ConsoleRequest, folder: string): Promise<Place> {
  const owners = authority?.owners ?? (await ownersFor(client, runtime, [onFolder("ListBucket", folder).bucket]));
  return await placeAt(owners, folder, runtime.clock.wallMs());
}

/** Every kind of access without a key depends on one of these two settings. */
export function mayBePublic(settings: BucketSettings | undefined): boolean {
  return settings !== undefined && (settings.publicRead || settings.publicGrants !== undefined);
}

export async function publicReach(request: UncheckedRequest, name: string, settings: BucketSettings): Promise<Reach> {
  if (!mayBePublic(settings)) return NO_REACH;
  return await reachAt(await placeOf(await request.permit(onBucket("GetBucketPolicy", name)), `/${name}/`), undefined);
}
