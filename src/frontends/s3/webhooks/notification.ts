/** What a webhook is told. The records are those of Amazon S3. `EventName` and `Key` around them follow MinIO. */

import type { FileVersion, WatchedVersion } from "../../../client/types.ts";
import { uriEncoded } from "../../../core/base/uri.ts";
import type { Periods } from "../../../core/cluster/retention/versioning.ts";
import { hasBegun, idOf, keptVersions, type WithClient } from "../../buckets/versions.ts";
import { contentTypeOf, etagOf, MADE_BY, OWNER, PARTS } from "../../s3-protocol/attributes.ts";

/** A GetObject or HeadObject that a gateway has answered. */
export interface ObjectRead {
  readonly how: "Get" | "Head";
  readonly path: string;
  readonly stored: FileVersion;
  readonly by: string;
  readonly atMs: number;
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
  /** The address of the client that has made the change, if it is known. */
  readonly sourceAddress?: string | undefined;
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

/** As in `ObjectCreated:Put`. */
export function eventNameOf({ watched, stored, versioned }: ObjectChange): string {
  if (watched.deleted) return `ObjectRemoved:${hasBegun(versioned, watched.writtenAtMs) ? "DeleteMarkerCreated" : "Delete"}`;
  const { [MADE_BY]: madeBy, [PARTS]: parts } = stored?.headers ?? {};
  return `ObjectCreated:${madeBy ?? (parts === undefined ? "Put" : "CompleteMultipartUpload")}`;
}

/** `rule`: the id of the rule that asks for it. */
export function notificationOf(change: ObjectChange, eventName: string, rule: string, region: string): string {
  const Records = [recordOf(change, eventName, rule, region)];
  return JSON.stringify({ EventName: `s3:${eventName}`, Key: `${change.bucket}/${change.key}`, Records });
}

/** One element of `Records`. */
export function recordOf(change: ObjectChange, eventName: string, rule: string, region: string): object {
  const { bucket, key, watched, stored, versioned, read } = change;
  const { deleted, sizeBytes, writtenAtMs, by } = watched;
  return {
    eventVersion: "2.1",
    eventSource: "aws:s3",
    awsRegion: region,
    eventTime: new Date(read?.atMs ?? writtenAtMs).toISOString(),
    eventName,
    userIdentity: { principalId: read?.by ?? by },
    requestParameters: { sourceIPAddress: change.sourceAddress ?? "" },
    // The ID of the request is not stored, but some programs need these fields.
    responseElements: { "x-amz-request-id": "", "x-amz-id-2": "" },
    s3: {
      s3SchemaVersion: "1.0",
      configurationId: rule,
      bucket: { name: bucket, ownerIdentity: { principalId: OWNER.ID }, arn: `arn:aws:s3:::${bucket}` },
      object: {
        key: uriEncoded(key, "/").replaceAll("%20", "+"),
        ...(!deleted && { size: sizeBytes, eTag: stored && etagOf(stored) }),
        ...(!deleted && stored && !change.hidesMetadata && metadataOf(key, stored)),
        ...(versioned.length > 0 && { versionId: stored && idOf(versioned, stored) }),
        sequencer: sequencerOf(watched),
      },
    },
  };
}

/** The fields that MinIO adds to Amazon's record. Its receivers expect the names of user metadata as in `X-Amz-Meta-Room`. */
function metadataOf(key: string, stored: FileVersion): { contentType: string; userMetadata: Record<string, string> } {
  const contentType = contentTypeOf(key, stored);
  const capitalized = (name: string): string => name.toLowerCase().replace(/(?<=^|-)[a-z]/g, (letter) => letter.toUpperCase());
  const own = Object.entries(stored.metadata).map(([name, value]) => [`X-Amz-Meta-${capitalized(name)}`, value]);
  return { contentType, userMetadata: { ...Object.fromEntries(own), "content-type": contentType } };
}

/**
 * Receivers compare these texts to find out which change of an object came later. No version is older than the one before it. The
 * numbers alone would not do, because they begin anew after a deleted file was erased.
 */
function sequencerOf({ writtenAtMs, version }: WatchedVersion): string {
  return `${hex(writtenAtMs, 12)}${hex(version, 10)}`;
}

function hex(number: number, digits: number): string {
  return number.toString(16).toUpperCase().padStart(digits, "0");
}
