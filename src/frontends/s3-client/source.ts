/** A bucket that is read: a bucket of another S3 service (remote-bucket.ts), or one in MinIO's data directory. */
import type { PreparedPut } from "../../client/objects.ts";
import type { XmlNode } from "../s3-protocol/parse-xml.ts";
import type { RemoteObject } from "./listing.ts";

export interface OpenedObject {
  /** The headers of an S3 GET, with names in lower case. */
  readonly headers: ReadonlyMap<string, string>;
  /** Without quotes. It differs from the listed one if the object has been replaced since. */
  readonly etag: string;
  /** The object's content. The iteration throws if its size is wrong. */
  readonly body: AsyncIterable<Uint8Array> | Uint8Array;
  /** Further headers that the version stores as they are, such as its checksums and the sizes of its parts. */
  readonly storedHeaders?: Readonly<Record<string, string>>;
  /** The xxh3 checksum that the content must have, if the source knows it. */
  readonly checksum?: string;
  /** The source checks the content itself, so the import does not compare it with the ETag. */
  readonly isVerified?: boolean;
  /** If the ETag is not the MD5 of the content, that is no damage, and the copy gets an ETag that does not look like one. */
  readonly mayHaveRandomEtag?: boolean;
  /** Makes the error for content whose MD5 is not its ETag. The default says that the content is damaged. */
  readonly wrongMd5?: (md5: string) => Error;
  /** The cluster has this content already. The body may then stay unread, so the ETag must be verified and final. */
  readonly prepared?: PreparedPut | undefined;
  /** Lets another run continue an interrupted put of this content. */
  readonly resumeKey?: string | undefined;
}

export type SettingName = "versioning" | "object-lock" | "lifecycle" | "tagging" | "publicAccessBlock";

export interface SourceBucket {
  /** Names the bucket, without any secret. */
  readonly address?: string;
  readonly createdAtMs?: number;
  /** Whether the bucket is one of MinIO. For a remote service, this is known after its first answer. */
  readonly isMinio?: boolean;
  /** Whether the bucket is one of qdfs, which is known after its first answer. */
  readonly isQdfs?: boolean;
  /** The listing has every key exactly once. That of a remote service may skip or repeat some between its pages. */
  readonly isListingExact?: boolean;
  /**
   * For each object whose key begins with `prefix`: its current version, or all its versions and delete markers, oldest first.
   * The keys may come in any order, but each one that is out of UTF-8 order costs a read at the cluster.
   */
  list(prefix: string, withVersions: boolean): AsyncIterable<readonly RemoteObject[]>;
  /** Passes a listed version to `work`. It may do so again if `work` fails. */
  read(object: RemoteObject, work: (opened: OpenedObject) => Promise<void>): Promise<void>;
  /** The headers that `read` would pass on. */
  headers(object: RemoteObject): Promise<OpenedObject["headers"]>;
  /** The tags, encoded as in the header `x-amz-tagging`. */
  tags(object: RemoteObject): Promise<string>;
  /** The actions that the key lacks to see the locks of the objects with this prefix. */
  deniedLockActions?(prefix: string): Promise<readonly string[]>;
  /** Whether there is an object of this key, whatever a listing has said. */
  has(key: string): Promise<boolean>;
  /** The root of the setting's XML. Undefined: the bucket has no such setting. */
  setting(name: SettingName): Promise<XmlNode | undefined>;
  /** The JSON of the bucket's policy, if it has one. */
  policy(): Promise<string | undefined>;
  quotaBytes(): Promise<number | undefined>;
}
