/** The JSON types of the web console's calls for bucket settings and users. See model.ts for the conventions. */

export type {
  AccessDecision,
  ServiceAccountSummary,
  UserCredentials,
  UserListing,
} from "../../../client/user-types.ts";

/** A part of the answer to each change of the users. */
export interface UsersChanged {
  /** Sentences that say that a provisioning file still declares what the change has revoked. */
  readonly warning?: string;
}

/** The values of a form, by the names of its fields. */
export type FormFields = Readonly<Record<string, string>>;

/** An item of the answer to `GET /api/bucket-sizes`. A bucket that the caller may not list is left out. */
export interface BucketSize extends Space {
  readonly name: string;
}

/** The answer to `GET /api/space`. */
export interface Space {
  /** The current objects, without old versions. Null if the cluster cannot count all of them now. */
  readonly count: { readonly objects: number; readonly sizeBytes: number } | null;
  /** Only for a whole bucket, and only for callers that may manage users. */
  readonly kept?: KeptSizes & { readonly hadVersioning: boolean };
}

/** What is stored besides the current files. See `SizesByKind`. */
export interface KeptSizes {
  readonly oldVersionBytes: number;
  readonly trashBytes: number;
  readonly movedBytes: number;
}

/** The answer to `GET /api/upload-space`: what unfinished uploads take. Null if a DataNode cannot tell. */
export interface UploadSpace {
  readonly sizeBytes: number | null;
  /** The store is so large that it is counted only on request. */
  readonly isSkipped?: true;
}

/** The answer to `GET /api/store-space`. */
export interface StoreSpace {
  /** Everything, also outside buckets. Null if the cluster cannot count it now, or the token covers only a part of it. */
  readonly sizes: (KeptSizes & { readonly currentBytes: number }) | null;
  /** What one copy of the old data takes after compression, whereas `sizes` describes its content. Absent if `sizes` is null. */
  readonly reclaimable?: Pick<KeptSizes, "trashBytes" | "oldVersionBytes">;
  /** The deleted buckets that still have a trash, which `sizes` includes. */
  readonly deletedBuckets: readonly { readonly name: string; readonly sizeBytes: number }[];
}

/** The answer to `POST /api/free-space`. */
export interface FreedSpace {
  readonly sizeBytes: number;
  readonly lockedVersions: number;
  /** Only if the old names of moved files had content. `sizeBytes` does not include it. */
  readonly movedBytes?: number;
  /** Only if uploads were chosen. `sizeBytes` does not include them. Null if they could not be counted. */
  readonly uploadBytes?: number | null;
}

/** The S3 actions that the view of one bucket offers. */
export const SETTING_ACTIONS = [
  "PutBucketVersioning",
  "DeleteBucket",
  "GetBucketNotification",
  "GetLifecycleConfiguration",
  "PutLifecycleConfiguration",
  "GetBucketCORS",
  "PutBucketCORS",
  "GetBucketObjectLockConfiguration",
  "PutBucketObjectLockConfiguration",
  "GetBucketPolicy",
  "PutBucketPolicy",
  "DeleteBucketPolicy",
] as const;

export type SettingAction = (typeof SETTING_ACTIONS)[number];

/** An item of the answer to `GET /api/notifications`. */
export interface Notification {
  /** The ARN of the webhook. */
  readonly arn: string;
  readonly events: readonly string[];
  readonly prefix: string;
  readonly suffix: string;
}

/** The answer to `GET /api/default-cors`. */
export interface DefaultCors {
  /** The origins that may use a bucket without CORS rules. Null: no gateway runs beside this console, so they are unknown. */
  readonly origins: readonly string[] | null;
}

/** An item of the answers to `GET /api/lifecycle` and `GET /api/cors`. */
export interface ShownRule {
  /** Identifies the rule with exactly this content. A change names it, and is refused if the rule has changed since. */
  readonly seen: string;
  readonly title: string;
  /** What the rule does, in sentences. */
  readonly summary: string;
  /** A clause for each part of the rule that never matches. */
  readonly warnings?: readonly string[];
  readonly fields: FormFields;
}

/** The answer to `GET /api/retention`. */
export interface Retention {
  readonly hasObjectLock: boolean;
  /** `mode` is empty if new versions are not locked by default. `period` is a number, and `unit` is `days` or `years`. */
  readonly fields: { readonly mode: string; readonly period: string; readonly unit: string };
}

/** The answer to `GET /api/bucket-policy`. */
export interface BucketPolicy {
  /** The policy document. Empty if the bucket has none. */
  readonly text: string;
  /** As in ShownRule. */
  readonly seen: string;
  /** The key that stored the policy is gone, so only its Deny statements apply. `text` still has all statements. */
  readonly hasLapsed: boolean;
  /** One sentence for each part of the policy that never matches. Absent if there is none. */
  readonly warnings?: readonly string[];
}
