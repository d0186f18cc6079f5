/**
 * A bucket without versioning keeps deleted and replaced content for a while, but S3 never shows it. Whoever removed it expects
 * that readers no longer get it. So in the web console, a user reaches these hidden versions only if it may delete the file.
 */
import { markerOf } from "../../../core/base/register-name.ts";
import type { Periods } from "../../../core/cluster/retention/versioning.ts";
import type { ListEntry } from "../../../core/wire/messages.ts";
import { hasBegun, lastContent, type WithClient } from "../../buckets/versions.ts";
import { shownVersions } from "../../s3-protocol/find-version.ts";
import type { ConsoleRequest } from "./call.ts";
import { settingsOf } from "./deletion-rules.ts";
import { predatesBucket } from "./earlier-bucket.ts";
import { type Need, onFolder, onObject } from "./needs.ts";

/** The permission that a hidden version needs in addition to those of any other version. */
export function onHiddenVersions(path: string): Need {
  return onObject("DeleteObject", path);
}

export async function isShownByS3(store: WithClient, path: string, periods: Periods, version: number): Promise<boolean> {
  return (await shownVersions(store, path, periods, version + 1).next()).value?.version.version === version;
}

/** False only if a caller that may list the versions below a folder can see none of its deleted files. */
export async function maySeeDeleted(request: ConsoleRequest, folder: string): Promise<boolean> {
  const { bucket, listing } = onFolder("ListBucketVersions", folder);
  if (await request.rights.mayChangeBelow("DeleteObject", bucket, listing?.prefix ?? "")) return true;
  const settings = await settingsOf(request, markerOf(folder));
  // `mayChangeBelow` is false in a mirror's copy, whatever the policies allow.
  return settings !== undefined && (settings.versioned.length > 0 || settings.copyOf !== undefined);
}

/** Up to `limit` deleted files that the caller may see. The others are skipped here, so that no page cursor names one. */
export async function visibleTrash(
  request: ConsoleRequest,
  folder: string,
  after: string,
  limit: number,
): Promise<{ readonly found: readonly ListEntry[]; readonly incomplete: string }> {
  const { client, rights, signal } = request;
  const listed = client.trash(folder, { after, ...(rights.isOperator && { limit }) });
  if (rights.isOperator) return { found: await Array.fromAsync(listed), incomplete: listed.incomplete };
  const found: ListEntry[] = [];
  for await (const entry of (await maySeeDeleted(request, folder)) ? listed : []) {
    if (entry.path.startsWith(markerOf(folder)) && (await isVisible(request, entry))) found.push({ ...entry, by: "" });
    if (found.length === limit || signal.aborted) break;
  }
  return { found, incomplete: listed.incomplete };
}

async function isVisible(request: ConsoleRequest, { path, writtenAtMs }: ListEntry): Promise<boolean> {
  const settings = await settingsOf(request, path);
  if (predatesBucket(settings, writtenAtMs)) return false;
  if (await request.rights.allows(onHiddenVersions(path))) return true;
  const periods = settings?.versioned ?? [];
  const content = hasBegun(periods, writtenAtMs) ? await lastContent(request, path) : undefined;
  return content !== undefined && (await isShownByS3(request, path, periods, content.version));
}
