/**
 * The features that older servers would misread, and the level that each needs (docs/internals/formats.md). To add a feature, add
 * a row. Code that writes the feature's fields calls `requireFeature` of the client first, or `withFeature` (store-level.ts)
 * within a change of the cluster map. Code that can work without the feature asks `hasFeature`. Pure.
 *
 * The format level rises by itself once all servers are upgraded. Released clients refuse a format level above 4, so new features
 * use the store level, which rises when a feature is first used. From level 6 on, only an administrator's command raises it,
 * and `requireFeature` and `withFeature` refuse with the name of that command. The levels of released features must never change.
 */
import type { ClusterMap } from "../../wire/generated/messages.ts";

/** The fields of the cluster map that hold a level. */
type Scale = "format" | "storeLevel";

const FEATURES = {
  /** Files can share chunks, a version can have several extents, and there are links and directory markers. */
  sharedChunks: { scale: "format", level: 2 },
  /** Names are kept exactly, and versions have headers, as S3 objects need. */
  objects: { scale: "format", level: 3 },
  /** A bucket can keep every version, and single versions can be locked and deleted. */
  versioning: { scale: "format", level: 4 },

  /** A cluster can have several SuperNodes (`ClusterMap.members`). */
  severalSuperNodes: { scale: "storeLevel", level: 1 },
  /** A cluster can require encryption at rest (`ClusterMap.encrypted`). */
  encryption: { scale: "storeLevel", level: 1 },
  /** Chunks can be stored as shards (`ClusterMap.storage`). */
  erasureCoding: { scale: "storeLevel", level: 1 },
  /** Versions can have a file ID, an owner and a claim, and attributes can be set one by one. */
  fileSystem: { scale: "storeLevel", level: 1 },
  /** A bucket can have a policy. */
  bucketPolicies: { scale: "storeLevel", level: 1 },
  /** The settings of a bucket can be stored compressed, which allows more rules. */
  packedBucketSettings: { scale: "storeLevel", level: 1 },
  /** An S3 key can have the right to change policies (`Account.policies`), or to use Signature V2 (`Account.signature_v2`). */
  keyRights: { scale: "storeLevel", level: 1 },
  /** A file can have leases, which mounts use for `flock` and `fcntl` (P50). */
  leases: { scale: "storeLevel", level: 2 },
  /** A put can replace the current version instead of adding one (P49). */
  replacingVersions: { scale: "storeLevel", level: 2 },
  /** Writers can send shards instead of copies (`Storage.direct_shards`), and stripes can be unchecked (P57). */
  directShards: { scale: "storeLevel", level: 2 },
  /** A cluster can have S3 users, in the register `users`. */
  users: { scale: "storeLevel", level: 2 },
  /** An imported version can keep its write time (`Mutate.original_at_ms`). */
  originalTimes: { scale: "storeLevel", level: 2 },
  /** A bucket can be the copy of a bucket elsewhere, with the state of its mirror in the register `mirror /NAME`. */
  mirrors: { scale: "storeLevel", level: 2 },
  /** Weights can follow the sizes of the disks (`ClusterMap.weights_by_size`). */
  weightsBySize: { scale: "storeLevel", level: 2 },
  /** The address of a failed DataNode can be released for its replacement (`Node.vacated`). */
  replacement: { scale: "storeLevel", level: 2 },
  /** A copy can keep what its source deletes or overwrites (the bucket setting `keep`, and `Version.received_at_ms`). */
  mirrorKeep: { scale: "storeLevel", level: 3 },
  /** A move from MinIO can record the objects that it leaves out (`Head.left_out`, and the register `left-out /NAME`). */
  leftOutObjects: { scale: "storeLevel", level: 3 },
  /** A notification rule can ask for reads, and can name a webhook with "-". */
  minioNotificationRules: { scale: "storeLevel", level: 3 },
  /** A token can have the role `editor`. */
  editors: { scale: "storeLevel", level: 4 },
  /** A bucket can have the setting `strict`, which the gRPC service `Files` of an older server would ignore. */
  strictBuckets: { scale: "storeLevel", level: 4 },
  /** A bucket can have the setting `dropsLeadingSlashes`, which the gateway of an older server would ignore. */
  leadingSlashes: { scale: "storeLevel", level: 5 },
  /** A direct stripe is checked by linear fingerprints before the acknowledgement (`Stripe.parity_checked`, P68). */
  fingerprintedStripes: { scale: "storeLevel", level: 6 },
  /** Content of up to LARGE_INLINE_BYTES_MAX can be stored inline (inline-limit.ts). */
  largeInline: { scale: "storeLevel", level: 6 },
  /** A version can be encrypted with a client's key (register/sealed.ts). DataNodes refuse its head to older clients. */
  customerKeys: { scale: "storeLevel", level: 6 },
} as const satisfies Record<string, { readonly scale: Scale; readonly level: number }>;

export type Feature = keyof typeof FEATURES;
/** The features that need a store level. */
export type StoreFeature = { [Name in Feature]: (typeof FEATURES)[Name]["scale"] extends "storeLevel" ? Name : never }[Feature];

export function isStoreFeature(feature: Feature): feature is StoreFeature {
  return FEATURES[feature].scale === "storeLevel";
}

/** The format level or store level that the feature needs. */
export function levelFor(feature: Feature): number {
  return FEATURES[feature].level;
}

/** Whether the feature may be used in the cluster that has this map. */
export function hasFeature(map: Pick<ClusterMap, Scale>, feature: Feature): boolean {
  const { scale, level } = FEATURES[feature];
  return (map[scale] ?? 0) >= level;
}

/** The highest level that any feature needs, which is the highest that this program supports. */
export function highestLevel(scale: Scale): number {
  return Math.max(...Object.values(FEATURES).map((row) => (row.scale === scale ? row.level : 0)));
}
