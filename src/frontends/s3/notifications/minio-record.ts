/** The record of an event in MinIO's format. test/frontends/s3/minio/events.test.ts compares it with that of a real MinIO. */
import type { FileVersion, WatchedVersion } from "../../../client/types.ts";
import { uriEncoded } from "../../../core/base/uri.ts";
import { isRootAccount } from "../../../core/cluster/accounts.ts";
import { LOCK } from "../../../core/cluster/retention/locks.ts";
import { idOf, type WithClient } from "../../buckets/versions.ts";
import type { AccessKeys } from "../../iam/access-keys.ts";
import { etagOf, STORAGE_CLASS } from "../../s3-protocol/attributes.ts";
import { metadataOf, type ObjectChange } from "./notification.ts";
import type { EventRecord } from "./senders/sender.ts";

/** The stored headers that MinIO reports among the user metadata. */
const REPORTED_HEADERS: readonly string[] = [
  ...["cache-control", "content-disposition", "content-encoding", "content-language"],
  STORAGE_CLASS,
];
const NS_PER_MS = 1_000_000n;

export interface Deployment extends WithClient {
  readonly keys: Pick<AccessKeys, "accessKeyOf">;
  /** MinIO reports a region only if its operator has set one. */
  readonly configuredRegion?: string | undefined;
}

/** One element of `Records`. A target gets the object's key encoded like a query parameter, and a listener gets it as it is. */
export function minioRecordOf(
  change: ObjectChange,
  eventName: string,
  receiver: "target" | "listener",
  { client, keys, configuredRegion: region = "" }: Deployment,
): EventRecord {
  const { bucket, key, watched, stored, versioned, read, source } = change;
  const principalId = principalOf(read?.by ?? watched.by, keys);
  const versionId = stored && idOf(versioned, stored);
  const host = source?.address ?? "";
  return {
    eventVersion: "2.0",
    eventSource: "minio:s3",
    awsRegion: region,
    eventTime: new Date(read?.atMs ?? watched.writtenAtMs).toISOString(),
    eventName: `s3:${eventName}`,
    userIdentity: { principalId },
    requestParameters: { principalId, region, sourceIPAddress: host, range: read?.range },
    responseElements: {
      "content-length": read?.contentLength,
      "x-amz-id-2": "",
      "x-amz-request-id": "",
      "x-minio-deployment-id": client.map.clusterId,
      "x-minio-origin-endpoint": source?.origin ?? "",
    },
    s3: {
      s3SchemaVersion: "1.0",
      configurationId: "Config",
      bucket: { name: bucket, ownerIdentity: { principalId }, arn: `arn:aws:s3:::${bucket}` },
      object: {
        key: receiver === "listener" ? key : uriEncoded(key).replaceAll("%20", "+"),
        ...(!watched.deleted && { size: watched.sizeBytes || undefined, eTag: stored && etagOf(stored) }),
        ...(!watched.deleted && stored && !change.hidesMetadata && attributesOf(key, stored, receiver === "target")),
        ...(versioned.length > 0 && { versionId }),
        sequencer: sequencerOf(watched),
      },
    },
    source: { host, port: "", userAgent: source?.userAgent ?? "" },
  };
}

/** MinIO names the root user by its access key, a user without a prefix, and an anonymous client not at all. */
function principalOf(author: string, keys: Deployment["keys"]): string {
  if (isRootAccount(author)) return keys.accessKeyOf(author) ?? author;
  return author === "anybody" ? "" : author.replace(/^user:/, "");
}

/** A listener is not shown the lock, because reading it needs permissions of its own. */
function attributesOf(key: string, stored: FileVersion, showsLock: boolean): object {
  const { contentType, userMetadata } = metadataOf(key, stored);
  const names = [...REPORTED_HEADERS, ...(showsLock ? Object.values(LOCK) : [])];
  const headers = Object.entries(stored.headers).filter(([name]) => names.includes(name));
  return { contentType, userMetadata: { ...userMetadata, ...Object.fromEntries(headers) } };
}

/** MinIO sends the time of the write in nanoseconds. Here, the version number orders the writes within a millisecond. */
function sequencerOf({ writtenAtMs, version }: WatchedVersion): string {
  return (BigInt(Math.floor(writtenAtMs)) * NS_PER_MS + (BigInt(version) % NS_PER_MS)).toString(16).toUpperCase();
}
