/** The record of an event in the format of Amazon S3, with MinIO's `contentType` and `userMetadata`. */
import type { WatchedVersion } from "../../../client/types.ts";
import { uriEncoded } from "../../../core/base/uri.ts";
import { idOf } from "../../buckets/versions.ts";
import { etagOf, OWNER } from "../../s3-protocol/attributes.ts";
import { metadataOf, type ObjectChange } from "./notification.ts";
import type { EventRecord } from "./senders/sender.ts";

/** One element of `Records`. */
export function awsRecordOf(change: ObjectChange, eventName: string, rule: string, region: string): EventRecord {
  const { bucket, key, watched, stored, versioned, read } = change;
  const { deleted, sizeBytes, writtenAtMs, by } = watched;
  return {
    eventVersion: "2.1",
    eventSource: "aws:s3",
    awsRegion: region,
    eventTime: new Date(read?.atMs ?? writtenAtMs).toISOString(),
    eventName,
    userIdentity: { principalId: read?.by ?? by },
    requestParameters: { sourceIPAddress: change.source?.address ?? "" },
    // The ID of the request is not stored, but some programs need these fields.
    responseElements: { "x-amz-request-id": "", "x-amz-id-2": "" },
    s3: {
      s3SchemaVersion: "1.0",
      configurationId: rule,
      bucket: { name: bucket, ownerIdentity: { principalId: OWNER.ID }, arn: `arn:aws:s3:::${bucket}` },
      object: {
        key: uriEncoded(key, "/").replaceAll("%20", "+"),
        ...(!deleted && { size: sizeBytes, eTag: stored && etagOf(stored) }),
        ...(!deleted && stored && metadataOf(key, stored)),
        ...(versioned.length > 0 && { versionId: stored && idOf(versioned, stored) }),
        sequencer: sequencerOf(watched),
      },
    },
  };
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
