/** The events that webhooks and listeners are told of. aws-record.ts and minio-record.ts format them. */

import type { FileVersion, WatchedVersion } from "../../../client/types.ts";
import type { BucketSettings } from "../../../core/bucket-settings/settings.ts";
import type { Periods } from "../../../core/cluster/retention/versioning.ts";
import { hasBegun, keptVersions, type WithClient } from "../../buckets/versions.ts";
import { contentTypeOf, MADE_BY, PARTS } from "../../s3-protocol/attributes.ts";
import type { EventSource } from "./event-sources.ts";

/** A GetObject or HeadObject that a gateway has answered. */
export interface ObjectRead {
  readonly how: "Get" | "Head";
  readonly path: string;
  readonly stored: FileVersion;
  readonly by: string;
  readonly atMs: number;
  readonly range: string | undefined;
  /** The length of the response body. */
  readonly contentLength: string | undefined;
}

export interface ObjectChange {
  readonly bucket: string;
  readonly key: string;
  readonly watched: WatchedVersion;
  /** Undefined: the version is not kept any more. */
  readonly stored: FileVersion | undefined;
  /** When the bucket had versioning. */
  readonly versioned: Periods;
  /** The receiver may not read the object, so it does not get its content type and metadata. */
  readonly hidesMetadata?: boolean;
  /** The request behind the event, if it is known. */
  readonly source?: EventSource | undefined;
  /** The event is this read of the version, and not its write. */
  readonly read?: ObjectRead | undefined;
}

/** The version that a watch has reported. Undefined: it is no longer kept. */
export async function storedVersionOf(
  store: WithClient,
  { path, version, writtenAtMs }: WatchedVersion,
): Promise<FileVersion | undefined> {
  const [found] = await keptVersions(store, path, { below: version + 1, limit: 1 });
  return found?.version === version && found.writtenAtMs === writtenAtMs ? found : undefined;
}

/** The clocks of the fetching command and of the DataNodes may differ by this much. */
const CLOCK_TOLERANCE_MS = 10_000;

/**
 * Whether the version arrived with its original time while left-out objects were still to be fetched. MinIO has already announced
 * such a version when it was written.
 */
export function isFetchedFromMinio(
  stored: (FileVersion & { readonly receivedAtMs?: number }) | undefined,
  settings: BucketSettings | undefined,
): boolean {
  if (!stored?.receivedAtMs || settings?.leftOut === undefined) return false;
  return settings.leftOut === "pending" || stored.receivedAtMs <= (settings.fetchedAtMs ?? 0) + CLOCK_TOLERANCE_MS;
}

/** As in `ObjectCreated:Put`. */
export function eventNameOf({ watched, stored, versioned }: ObjectChange): string {
  if (watched.deleted) return `ObjectRemoved:${hasBegun(versioned, watched.writtenAtMs) ? "DeleteMarkerCreated" : "Delete"}`;
  const { [MADE_BY]: madeBy, [PARTS]: parts } = stored?.headers ?? {};
  return `ObjectCreated:${madeBy ?? (parts === undefined ? "Put" : "CompleteMultipartUpload")}`;
}

/** The fields that MinIO adds to Amazon's record. Its receivers expect the names of user metadata as in `X-Amz-Meta-Room`. */
export function metadataOf(key: string, stored: FileVersion): { contentType: string; userMetadata: Record<string, string> } {
  const contentType = contentTypeOf(key, stored);
  const own = Object.entries(stored.metadata).map(([name, value]) => [`X-Amz-Meta-${capitalized(name)}`, value]);
  return { contentType, userMetadata: { ...Object.fromEntries(own), "content-type": contentType } };
}

function capitalized(header: string): string {
  return header.toLowerCase().replace(/(?<=^|-)[a-z]/g, (letter) => letter.toUpperCase());
}
