/** The user-facing settings of a bucket, as the command line and the web console name them. */

import { QdfsError } from "../../core/base/errors.ts";
import { parseDuration, parseSize } from "../../core/base/units.ts";
import { publicAclsOption, withIgnoredAcls } from "../../core/bucket-settings/acl-consent.ts";
import { aclsInForce, type BucketSettings } from "../../core/bucket-settings/settings.ts";
import { KEEP_MS_MAX } from "../../core/limits.ts";
import type { Buckets } from "./buckets.ts";
import { statusOf } from "./versions.ts";

/** The margin of a shorter window would not cover the differences between clocks. */
const KEEP_MS_MIN = 60_000;

export interface ShownOptions {
  /** `custom`: a policy or an ACL grants something to everybody. */
  readonly public: "read" | "custom" | "none";
  readonly versions: "on" | "off";
  readonly trash: "on" | "off";
  /** The quota, or null if the bucket has none. */
  readonly quotaBytes: number | null;
}

/** Changes to a bucket's settings. An undefined field leaves its setting unchanged. */
export interface BucketOptions {
  readonly publicRead: boolean | undefined;
  /** Whether public read replaces the anonymous access that the policy and ACLs grant. */
  readonly isExclusive?: boolean;
  readonly ignoresAcls?: boolean | undefined;
  readonly isVersioned: boolean | undefined;
  readonly hasTrash: boolean | undefined;
  readonly quotaBytes: number | null | undefined;
  readonly isStrict?: boolean | undefined;
  readonly dropsSlashes?: boolean | undefined;
}

export function optionsOf(bucket: BucketSettings): ShownOptions {
  const { publicRead, publicGrants, versioned, hasNoTrash, quotaBytes } = bucket;
  const acls = aclsInForce(bucket);
  // "read" must not hide that everybody may also list or write.
  const isCustom = publicGrants?.byPolicy || acls?.isListed || (acls?.byObjects && !publicRead);
  return {
    public: isCustom ? "custom" : publicRead ? "read" : "none",
    versions: statusOf(versioned) === "Enabled" ? "on" : "off",
    trash: hasNoTrash ? "off" : "on",
    quotaBytes: quotaBytes ?? null,
  };
}

type TypedOptions = Readonly<
  Partial<Record<"public" | "publicAcls" | "versions" | "trash" | "quota" | "strict" | "leadingSlashes", string | undefined>>
>;

/** @throws QdfsError BAD_USAGE */
export function parseOptions(typed: TypedOptions): BucketOptions {
  const { public: access, publicAcls, versions, trash, quota, strict, leadingSlashes } = typed;
  const publicRead = choice("--public", access, "read", "none");
  const isVersioned = choice("--versions", versions, "on", "off");
  const hasTrash = choice("--trash", trash, "on", "off");
  const quotaBytes = quota === undefined ? undefined : parseQuota(quota);
  if (quotaBytes === 0) throw new QdfsError("BAD_USAGE", ZERO_QUOTA);
  if (hasTrash === false && isVersioned !== undefined)
    throw new QdfsError("BAD_USAGE", "--trash off cannot be combined with --versions");
  return {
    publicRead,
    ignoresAcls: choice("--public-acls", publicAcls, "ignore", "honor"),
    isVersioned,
    hasTrash,
    isStrict: choice("--strict", strict, "on", "off"),
    dropsSlashes: choice("--leading-slashes", leadingSlashes, "drop", "keep"),
    quotaBytes,
  };
}

/** MinIO takes 0 for no quota, so it is not clear what somebody means by it. A stored quota of 0 stays in force. */
const ZERO_QUOTA = 'a quota of 0 would refuse every upload. For no quota, write "none"';

/** Null stands for no quota. @throws QdfsError BAD_USAGE */
export function parseQuota(typed: string): number | null {
  return /^(?:off|none)$/i.test(typed.trim()) ? null : parseSize(typed);
}

/** The value of `--keep` in milliseconds, which is 0 for "off". @throws QdfsError BAD_USAGE */
export function parseKeep(typed: string): number {
  const keepMs = /^(?:off|none)$/i.test(typed.trim()) ? 0 : parseDuration(typed);
  if (keepMs === 0 || (keepMs >= KEEP_MS_MIN && keepMs <= KEEP_MS_MAX)) return Math.round(keepMs);
  throw new QdfsError("BAD_USAGE", "the history can be kept for 1m to 100y, such as 30d, or be off");
}

function choice(flag: string, value: string | undefined, yes: string, no: string): boolean | undefined {
  if (value === undefined || value === yes || value === no) return value === undefined ? undefined : value === yes;
  throw new QdfsError("BAD_USAGE", `${flag} takes ${yes} or ${no}`);
}

/** Applies the options one by one. To apply all or none, call `checkOptions` first. @throws BucketError */
export async function applyOptions(buckets: Buckets, name: string, options: BucketOptions, by: string): Promise<void> {
  const { publicRead, ignoresAcls, isVersioned, hasTrash, quotaBytes, isStrict, dropsSlashes } = options;
  if (hasTrash !== undefined) await buckets.changeEverywhere(name, () => ({ hasNoTrash: hasTrash ? undefined : true }), by);
  if (isVersioned !== undefined) await buckets.setVersioning(name, isVersioned, by);
  // Otherwise the next upload with a public ACL would publish again.
  if (publicRead === false && ignoresAcls === undefined && publicAclsOption(await buckets.requireCurrent(name)) === "honor")
    await buckets.changeEverywhere(name, (own) => withIgnoredAcls(own, true), by);
  if (publicRead !== undefined) await buckets.setPublicRead(name, publicRead, by);
  if (publicRead && options.isExclusive) await buckets.change(name, () => ({ publicGrants: undefined }), by);
  if (ignoresAcls !== undefined) await buckets.changeEverywhere(name, (own) => withIgnoredAcls(own, ignoresAcls), by);
  if (quotaBytes !== undefined) await buckets.change(name, () => ({ quotaBytes: quotaBytes ?? undefined }), by);
  if (isStrict !== undefined) await buckets.changeEverywhere(name, () => ({ exemptsWriters: !isStrict || undefined }), by);
  if (dropsSlashes !== undefined)
    await buckets.changeEverywhere(name, () => ({ dropsLeadingSlashes: dropsSlashes || undefined }), by);
}
