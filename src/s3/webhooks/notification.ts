/** What a webhook is told. The records are those of Amazon S3. `EventName` and `Key` around them follow MinIO. */

import { uriEncoded } from "../../base/uri.ts";
import { hasBegun, idOf } from "../../buckets/versions.ts";
import type { FileVersion, WatchedVersion } from "../../client/types.ts";
import type { Periods } from "../../cluster/versioning.ts";
import { etagOf, MADE_BY, OWNER, PARTS } from "../attributes.ts";

export interface ObjectChange {
  readonly bucket: string;
  readonly key: string;
  readonly watched: WatchedVersion;
  /** Undefined: the version is not kept any more. */
  readonly stored: FileVersion | undefined;
  /** When the bucket had versioning. */
  readonly versioned: Periods;
}

/** As in `ObjectCreated:Put`. */
export function eventNameOf({ watched, stored, versioned }: ObjectChange): string {
  if (watched.deleted) return `ObjectRemoved:${hasBegun(versioned, watched.writtenAtMs) ? "DeleteMarkerCreated" : "Delete"}`;
  const { [MADE_BY]: madeBy, [PARTS]: parts } = stored?.headers ?? {};
  return `ObjectCreated:${madeBy ?? (parts === undefined ? "Put" : "CompleteMultipartUpload")}`;
}

/** `rule`: the id of the rule that asks for it. */
export function notificationOf(change: ObjectChange, eventName: string, rule: string, region: string): string {
  const { bucket, key, watched, stored, versioned } = change;
  const { deleted, sizeBytes, writtenAtMs, by } = watched;
  const record = {
    eventVersion: "2.1",
    eventSource: "aws:s3",
    awsRegion: region,
    eventTime: new Date(writtenAtMs).toISOString(),
    eventName,
    userIdentity: { principalId: by },
    // Nothing about the request is stored, but some programs need these fields.
    requestParameters: { sourceIPAddress: "" },
    responseElements: { "x-amz-request-id": "", "x-amz-id-2": "" },
    s3: {
      s3SchemaVersion: "1.0",
      configurationId: rule,
      bucket: { name: bucket, ownerIdentity: { principalId: OWNER.ID }, arn: `arn:aws:s3:::${bucket}` },
      object: {
        key: uriEncoded(key, "/").replaceAll("%20", "+"),
        ...(!deleted && { size: sizeBytes, eTag: stored && etagOf(stored) }),
        ...(versioned.length > 0 && { versionId: stored && idOf(versioned, stored) }),
        sequencer: sequencerOf(watched),
      },
    },
  };
  return JSON.stringify({ EventName: `s3:${eventName}`, Key: `${bucket}/${key}`, Records: [record] });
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
