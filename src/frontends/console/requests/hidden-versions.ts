/**
 * A bucket without versioning keeps deleted and replaced content for a while, but S3 never shows it. Whoever removed it expects
 * that readers no longer get it. So in the web console, a user reaches these hidden versions only if it may delete the file.
 */
import { markerOf } from "../../../core/base/register-name.ts";
import type { ListEntry } from "../../../core/wire/generated/messages.ts";
import { deletedContent, hasBegun } from "../../buckets/versions.ts";
import { isShownByS3 } from "../../s3-protocol/find-version.ts";
import type { ConsoleRequest } from "./call.ts";
import { settingsOf } from "./deletion-rules.ts";
import { predatesBucket } from "./earlier-bucket.ts";
import { type Need, onFolder, onObject } from "./needs.ts";

/** The permission that a hidden version needs in addition to those of any other version. */
export function onHiddenVersions(path: string): Need {
  return onObject("DeleteObject", path);
}

/** False only if a caller that may list the versions below a folder can see none of its deleted files. */
export async function maySeeDeleted(request: ConsoleRequest, folder: string): Promise<boolean> {
  const { bucket, listing } = onFolder("ListBucketVersions", folder);
  if (await request.rights.mayChangeBelow("DeleteObject", bucket, listing?.prefix ?? "")) return true;
  const settings = await settingsOf(request, markerOf(folder));
  // `mayChangeBelow` is false in a mirror's copy, whatever the policies allow.
  return settings !== undefined && (settings.versioned.length > 0 || settings.copyOf !== undefined);
}

export async function isVisibleInTrash(request: ConsoleRequest, { path, writtenAtMs }: ListEntry): Promise<boolean> {
  const settings = await settingsOf(request, path);
  if (predatesBucket(settings, writtenAtMs)) return false;
  if (await request.rights.allows(onHiddenVersions(path))) return true;
  const periods = settings?.versioned ?? [];
  const content = hasBegun(periods, writtenAtMs) ? await deletedContent(request, path) : undefined;
  return content !== undefined && (await isShownByS3(request, path, periods, content.version));
}
