/**
 * Decides which rules of a bucket apply to the write of an object, and enforces them. The S3 gateway and the web console write
 * through `ObjectWrite`. A mount checks each write() call and locks a file when it is closed, so it uses the functions for the
 * single rules. test/frontends/buckets/write-rules.test.ts checks every front end against its row of `WRITE_RULES`.
 */

import { createHash } from "node:crypto";
import type { Client } from "../../client/client.ts";
import type { VersionId } from "../../client/objects.ts";
import type { FileVersion } from "../../client/types.ts";
import { codeOf } from "../../core/base/errors.ts";
import { DAY_MS, formatDuration } from "../../core/base/units.ts";
import { bindingRules } from "../../core/bucket-settings/binding.ts";
import { BucketError } from "../../core/bucket-settings/bucket-error.ts";
import { type BucketSettings, decodeSettings, defaultSettings, type ObjectLock } from "../../core/bucket-settings/settings.ts";
import { LOCK } from "../../core/cluster/retention/locks.ts";
import { countsOldVersions, isCovered, isKeeping, ownKeepMs } from "../../core/cluster/retention/mirror-keep.ts";
import { dateAtMs } from "../../core/cluster/time/steps.ts";
import { brokenNameRule, bucketOf, isBucketName } from "./bucket-name.ts";
import type { Buckets } from "./buckets.ts";
import { currentVersion, isSupersededAt } from "./versions.ts";

export interface WriteRules {
  /** The object must be in a bucket that exists. Without this rule, a write creates its top-level directory. */
  readonly existingBucket: boolean;
  /** The bucket must have a name that S3 allows for a new bucket. */
  readonly validBucketName: boolean;
  /** Only its mirror may change a copy. */
  readonly readOnlyCopy: boolean;
  readonly quota: boolean;
  readonly defaultRetention: boolean;
  /** The ETag is the MD5 of the content, which sync tools compare with that of their copy. */
  readonly md5Etag: boolean;
  /** The writer must be allowed to read the bucket's settings. Without this rule, a token for a folder writes as `client`. */
  readonly readableSettings: boolean;
}

const NONE: WriteRules = {
  existingBucket: false,
  validBucketName: false,
  readOnlyCopy: false,
  quota: false,
  defaultRetention: false,
  md5Etag: false,
  readableSettings: false,
};
const OF_OBJECTS = { ...NONE, existingBucket: true, readOnlyCopy: true, quota: true, defaultRetention: true, md5Etag: true };

export const WRITE_RULES = {
  s3: { ...OF_OBJECTS, readableSettings: true },
  console: { ...OF_OBJECTS, validBucketName: true },
  /** A restore puts a file back where it was, so that an operator can also undo a deletion outside the buckets. */
  consoleRestore: { ...OF_OBJECTS, existingBucket: false, md5Etag: false },
  mount: { ...NONE, quota: true, defaultRetention: true },
  /** Commands such as `qdfs put`, the library and gRPC (rule-guard.ts). They obey only the rules that bind all writers. */
  client: NONE,
} as const satisfies Record<string, WriteRules>;

interface Store {
  readonly client: Client;
  readonly buckets: Buckets;
}

type Body = AsyncIterable<Uint8Array>;
type Headers = Readonly<Record<string, string>>;

/** One write of an object or of a part. Begin it, check the quota, store the object with its headers, and confirm it. */
export class ObjectWrite {
  /** The settings that bind this write. They are the defaults outside the buckets. */
  readonly settings: BucketSettings;
  readonly #store: Store;
  readonly #rules: WriteRules;
  readonly #bucket: string;
  readonly #path: string;

  private constructor(store: Store, rules: WriteRules, bucket: string, path: string, settings: BucketSettings) {
    this.settings = settings;
    this.#store = store;
    this.#rules = rules;
    this.#bucket = bucket;
    this.#path = path;
  }

  /**
   * Checks that an object may be written at `path`. The name is never normalized.
   * @throws BucketError InvalidBucketName, NoSuchBucket, AccessDenied
   */
  static async begin(store: Store, rules: WriteRules, path: string): Promise<ObjectWrite> {
    const bucket = bucketOf(path) ?? "";
    checkName(rules, bucket, path);
    let stored: BucketSettings | undefined;
    let applied = rules;
    try {
      if (bucket !== "")
        stored = await (rules.existingBucket ? store.buckets.requireForWrite(bucket) : store.buckets.settings(bucket));
    } catch (error) {
      stored = await rulesForFolderToken(store.client, rules, bucket, error);
      applied = { ...rules, existingBucket: false }; // such a token cannot check that
    }
    const settings = bindingSettings(rules, stored ?? defaultSettings(0));
    if (settings.copyOf !== undefined) throw readOnlyCopy();
    return new ObjectWrite(store, applied, bucket, path, settings);
  }

  /** @throws BucketError QuotaExceeded */
  async requireRoom(sizeBytes: number): Promise<void> {
    (await this.#quotaCheck())?.(sizeBytes);
    if (this.#mayBePermanent) await this.#store.buckets.requireStored(this.#bucket);
  }

  /** Checks the quota and returns the body. A body of unknown size throws once it exceeds the quota. @throws as `requireRoom` */
  async withinQuota(sent: Body, sizeBytes: number | undefined): Promise<Body> {
    const body = this.#mayBePermanent ? this.#whileBucketExists(sent) : sent;
    const check = await this.#quotaCheck();
    check?.(sizeBytes ?? 0);
    if (check === undefined || sizeBytes !== undefined) return body;
    let arrivedBytes = 0;
    return observed(body, ({ length }) => {
      arrivedBytes += length;
      check(arrivedBytes);
    });
  }

  /**
   * Hashes a body while it is read. Call `headers` after its end. The gateway does not need this, because it computes the MD5
   * while it verifies the checksums of a request.
   */
  withEtag(body: Body): { readonly body: Body; readonly headers: () => Headers } {
    if (!this.#rules.md5Etag) return { body, headers: () => ({}) };
    const md5 = createHash("md5");
    return { body: observed(body, (piece) => md5.update(piece)), headers: () => ({ etag: md5.copy().digest("hex") }) };
  }

  /** The headers that give the new version the default retention of its bucket. They are empty if there is none. */
  async retentionHeaders(): Promise<Headers> {
    const { objectLock } = this.settings;
    return objectLock?.mode === undefined ? {} : defaultRetention(objectLock, await this.#store.client.freshTimeMs());
  }

  /** Undoes the write if its bucket has been deleted meanwhile. @throws BucketError NoSuchBucket */
  async confirm<Written extends VersionId>(written: Written): Promise<Written> {
    if (this.#rules.existingBucket) await this.#store.buckets.confirmWrite(this.#bucket, this.#path, written);
    return written;
  }

  /** `confirm` cannot undo a locked version, so the bucket is also checked just before such a version is stored. */
  get #mayBePermanent(): boolean {
    return this.#rules.existingBucket && this.settings.objectLock !== undefined;
  }

  async *#whileBucketExists(body: Body): AsyncGenerator<Uint8Array> {
    yield* body;
    await this.#store.buckets.requireStored(this.#bucket);
  }

  /** Returns undefined if there is no quota. */
  async #quotaCheck(): Promise<((sizeBytes: number) => void) | undefined> {
    const { quotaBytes } = this.settings;
    if (quotaBytes === undefined) return undefined;
    const usedBytes = await this.#store.buckets.requireUsedBytes(this.#bucket, this.settings);
    const keepsVersions = countsOldVersions(this.settings);
    const replaced = keepsVersions ? undefined : await currentVersion(this.#store, this.#path);
    return (sizeBytes) => {
      if (fitsQuota(quotaBytes, usedBytes, growthBytes(sizeBytes, replaced, keepsVersions))) return;
      const details = { BucketName: this.#bucket, QuotaBytes: quotaBytes, UsedBytes: usedBytes };
      throw new BucketError("QuotaExceeded", "The bucket has no room for this object.", details);
    };
  }
}

/** The settings of a bucket without the rules that bind neither this front end nor all writers. */
export function bindingSettings(rules: WriteRules, settings: BucketSettings): BucketSettings {
  if (rules.quota && rules.defaultRetention && rules.readOnlyCopy) return settings;
  const ofAll = bindingRules(settings);
  return {
    ...settings,
    quotaBytes: rules.quota || ofAll.quota ? settings.quotaBytes : undefined,
    objectLock: rules.defaultRetention || ofAll.defaultRetention ? settings.objectLock : settings.objectLock && {},
    copyOf: rules.readOnlyCopy || ofAll.readOnlyCopy ? settings.copyOf : undefined,
  };
}

/**
 * Handles the failed read of a bucket's settings. If the token covers only a part of the bucket, returns the rules that bind all
 * writers. Returns undefined if the token may not write there.
 */
export async function rulesForFolderToken(
  client: Client,
  rules: WriteRules,
  bucket: string,
  failure: unknown,
): Promise<BucketSettings | undefined> {
  skipUnreadable(rules, failure);
  const shown = await client.bucketRules(`/${bucket}`).catch((error: unknown) => void skipUnreadable(rules, error));
  return shown && bindingSettings(WRITE_RULES.client, decodeSettings(shown));
}

/** Rethrows the error of a read of a bucket's settings, unless the front end may write without them. */
function skipUnreadable(rules: WriteRules, error: unknown): void {
  if (rules.readableSettings || codeOf(error) !== "ACCESS_DENIED") throw error;
}

/** Call this before any change of a bucket's objects, including deletions, tags and locks. @throws BucketError AccessDenied */
export async function refuseIfCopy({ client, buckets }: Store, rules: WriteRules, bucket: string): Promise<void> {
  try {
    if (!rules.readOnlyCopy || (await buckets.settings(bucket))?.copyOf === undefined) return;
  } catch (error) {
    if ((await rulesForFolderToken(client, rules, bucket, error))?.copyOf === undefined) return;
  }
  throw readOnlyCopy();
}

/** Whether the client's token covers only a part of the file's bucket, and so cannot read its settings. */
export async function areSettingsHidden({ buckets }: Store, path: string): Promise<boolean> {
  const bucket = bucketOf(path);
  try {
    if (bucket !== undefined) await buckets.settings(bucket);
    return false;
  } catch (error) {
    if (codeOf(error) !== "ACCESS_DENIED") throw error;
    return true;
  }
}

/**
 * Call this before a version or delete marker is deleted permanently. If it returns, older versions may be deleted, too (P63).
 * @throws BucketError AccessDenied: the version is current, or was superseded within the bucket's `--keep`
 */
export async function protectWindow(store: Store, rules: WriteRules, path: string, version: FileVersion): Promise<void> {
  const { client, buckets } = store;
  const bucket = bucketOf(path);
  if (bucket === undefined) return;
  const { keep } = (await buckets.settings(bucket).catch((error: unknown) => void skipUnreadable(rules, error))) ?? {};
  if (keep === undefined) return;
  if (ownKeepMs(keep) === undefined) {
    // After a failover, applications must be able to delete versions, so the window that a mirror has left gives way.
    if (keep.sinceMs !== undefined && isCovered(keep, version) && isKeeping(keep, client.timeMs()))
      await buckets.changeEverywhere(bucket, (now) => ({ keep: now.keep && { ...now.keep, sinceMs: undefined } }), "");
    return;
  }
  const wasSupersededBy = async (atMs: number): Promise<boolean> =>
    atMs >= (keep.beganAtMs ?? 0) && (await isSupersededAt(store, path, version, atMs));
  if (await wasSupersededBy(client.timeMs() - keep.forMs)) {
    // Only the DataNodes know how much time has certainly passed (P59).
    const { passedMs, steps } = await client.clocks();
    if (await wasSupersededBy(dateAtMs(steps, passedMs - keep.forMs))) return;
  }
  const message = `The bucket keeps each version until ${formatDuration(keep.forMs)} after it was replaced or deleted (--keep).`;
  throw new BucketError("AccessDenied", message, { BucketName: bucket });
}

/** How much a bucket grows by an object of this size. The version that it replaces makes room, unless the bucket keeps it. */
export function growthBytes(
  sizeBytes: number,
  replaced: { readonly sizeBytes: number } | undefined,
  keepsVersions: boolean,
): number {
  return Math.max(0, sizeBytes - (keepsVersions ? 0 : (replaced?.sizeBytes ?? 0)));
}

/** A write that adds nothing fits even into a bucket that is over its quota. */
export function fitsQuota(quotaBytes: number, usedBytes: number, moreBytes: number): boolean {
  return moreBytes <= 0 || usedBytes + moreBytes <= quotaBytes;
}

/** The headers that lock a version which is written now. They are empty if the bucket has no default retention. */
export function defaultRetention({ mode, days = 0, years = 0 }: ObjectLock, nowMs: number): Headers {
  if (mode === undefined) return {};
  const until = new Date(nowMs + days * DAY_MS);
  until.setUTCFullYear(until.getUTCFullYear() + years);
  return { [LOCK.MODE]: mode, [LOCK.UNTIL]: until.toISOString() };
}

/** @throws BucketError InvalidBucketName */
function checkName(rules: WriteRules, bucket: string, path: string): void {
  if (rules.existingBucket && (bucket === "" || path === `/${bucket}/`))
    throw new BucketError("InvalidBucketName", "Files and folders must be in a bucket. Open or create a bucket first.");
  if (rules.validBucketName && !isBucketName(bucket)) {
    const message = `Nothing can be added to ${JSON.stringify(bucket)}, because it is not a valid bucket. ${brokenNameRule(bucket)}`;
    throw new BucketError("InvalidBucketName", message, { BucketName: bucket });
  }
}

function readOnlyCopy(): BucketError {
  return new BucketError("AccessDenied", "The bucket is a read-only copy of another one, until `qdfs mirror end` is run for it.");
}

async function* observed(body: Body, onPiece: (piece: Uint8Array) => void): AsyncGenerator<Uint8Array> {
  for await (const piece of body) {
    onPiece(piece);
    yield piece;
  }
}
