/** The settings of a bucket, which are stored as JSON in a register. */
import { QdfsError } from "../../base/errors.ts";
import { type LifecycleRule, packRules, rulesIn } from "../../cluster/lifecycle.ts";
import { hasNoTrashIn } from "../../cluster/retention.ts";
import { type Periods, periodsIn } from "../../cluster/versioning.ts";
import { INLINE_BYTES_MAX } from "../../limits.ts";
import { S3Error } from "../s3-error.ts";

/** Allows some web pages to use the bucket. */
export interface CorsRule {
  readonly id?: string;
  /** As in `https://*.example.com`, where "*" matches any text. */
  readonly origins: readonly string[];
  readonly methods: readonly string[];
  /** Headers that a request may have. "*" matches any text here, too. */
  readonly headers: readonly string[];
  /** Headers of the answer that the web page may read. */
  readonly exposed: readonly string[];
  readonly maxAgeSec?: number;
}

/** Object lock is on. With a mode, new versions are locked for some days or years unless a client says otherwise. */
export interface ObjectLock {
  readonly mode?: string;
  readonly days?: number;
  readonly years?: number;
}

/** Says which changes a webhook is notified of (s3/webhooks). */
export interface NotificationRule {
  readonly id: string;
  /** Names the webhook. */
  readonly arn: string;
  /** As in `s3:ObjectCreated:*`. */
  readonly events: readonly string[];
  /** The prefix and suffix of the keys to which the rule applies. */
  readonly prefix: string;
  readonly suffix: string;
  /** A position of `qdfs watch`. The webhook is notified of what happened after it. */
  readonly since: string;
}

export interface BucketSettings {
  readonly createdAtMs: number;
  /** Anyone may read the objects, but not list them. */
  readonly publicRead: boolean;
  readonly cors: readonly CorsRule[];
  /** When versioning was on. The DataNodes read this, too. */
  readonly versioned: Periods;
  /** The DataNodes read these, too, and apply them. */
  readonly lifecycle: readonly LifecycleRule[];
  readonly notifications: readonly NotificationRule[];
  /** The DataNodes keep neither deleted objects nor old versions. */
  readonly hasNoTrash?: boolean;
  /** Undefined: versions of the bucket cannot be locked. */
  readonly objectLock?: ObjectLock;
  /** Undefined: the bucket may grow without limit. */
  readonly quotaBytes?: number;
  readonly tags?: readonly (readonly [name: string, value: string])[];
}

export function defaultSettings(createdAtMs: number): BucketSettings {
  return { createdAtMs, publicRead: false, cors: [], versioned: [], lifecycle: [], notifications: [] };
}

/** Whether the lifecycle rules have to be stored compressed. */
export function needsPacking(settings: BucketSettings): boolean {
  return Buffer.byteLength(JSON.stringify(settings)) > INLINE_BYTES_MAX;
}

/** @throws S3Error InvalidRequest: DataNodes read only the inline bytes of the register */
export function encodeSettings(settings: BucketSettings): Uint8Array {
  const stored = needsPacking(settings) ? { ...settings, lifecycle: [packRules(settings.lifecycle)] } : settings;
  const bytes = new TextEncoder().encode(JSON.stringify(stored));
  if (bytes.length <= INLINE_BYTES_MAX) return bytes;
  throw new S3Error("InvalidRequest", "The bucket would have too many rules.", { MaxSizeAllowed: INLINE_BYTES_MAX });
}

/**
 * Settings that an older version of qdfs did not write get their defaults. Those of a newer version are kept.
 * @throws QdfsError CORRUPT
 */
export function decodeSettings(bytes: Uint8Array): BucketSettings {
  const stored: unknown = JSON.parse(new TextDecoder().decode(bytes));
  if (typeof stored !== "object" || stored === null || !("createdAtMs" in stored) || typeof stored.createdAtMs !== "number")
    throw new QdfsError("CORRUPT", "the stored settings of a bucket cannot be read");
  const publicRead = "publicRead" in stored && stored.publicRead === true;
  const cors: readonly unknown[] = "cors" in stored && Array.isArray(stored.cors) ? stored.cors : [];
  const notifications: readonly unknown[] =
    "notifications" in stored && Array.isArray(stored.notifications) ? stored.notifications : [];
  const { createdAtMs } = stored;
  const known = {
    createdAtMs,
    publicRead,
    cors: cors.filter(isCorsRule),
    versioned: periodsIn(stored),
    lifecycle: rulesIn(stored),
    hasNoTrash: hasNoTrashIn(stored) || undefined,
    notifications: notifications.filter(isNotificationRule),
  };
  const quotaBytes = "quotaBytes" in stored && typeof stored.quotaBytes === "number" ? stored.quotaBytes : undefined;
  const objectLock = "objectLock" in stored && isObjectLock(stored.objectLock) ? stored.objectLock : undefined;
  return { ...stored, ...known, quotaBytes, objectLock };
}

function isObjectLock(value: unknown): value is ObjectLock {
  if (typeof value !== "object" || value === null) return false;
  return Object.entries(value).every(([name, one]) => typeof one === (name === "mode" ? "string" : "number"));
}

function isCorsRule(value: unknown): value is CorsRule {
  return ["origins", "methods", "headers", "exposed"].every((name) => isTexts(fieldOf(value, name)));
}

function isNotificationRule(value: unknown): value is NotificationRule {
  const texts = ["id", "arn", "prefix", "suffix", "since"].map((name) => fieldOf(value, name));
  return isTexts(texts) && isTexts(fieldOf(value, "events"));
}

function fieldOf(value: unknown, name: string): unknown {
  return typeof value === "object" && value !== null ? Object.entries(value).find(([key]) => key === name)?.[1] : undefined;
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((one) => typeof one === "string");
}
