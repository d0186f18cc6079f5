/**
 * What happens to each setting of a bucket in a rename, an import and a mirror. A new setting does not compile without a row
 * here, and a row that says that it is copied does not compile until s3/import/settings.ts or s3/mirror/settings.ts names it.
 */
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";

interface Traits {
  /** The name of the setting in messages. Null marks bookkeeping that users do not choose. */
  readonly label: string | null;
  /** A bucket with this setting cannot be renamed, because its files would lose their protection. */
  readonly blocksRename?: true;
  /** The setting of another S3 service from which an import copies it. */
  readonly imported: string | false;
  /** Whether a mirror copies it from its source. */
  readonly mirrored: boolean;
}

const NOT_COPIED = { imported: false, mirrored: false } as const;
const BOOKKEEPING = { label: null, ...NOT_COPIED } as const;

const SETTINGS = {
  objectLock: { label: "object lock", blocksRename: true, imported: "object-lock", mirrored: true },
  versioned: { label: "versioning", blocksRename: true, imported: "versioning", mirrored: true },
  quotaBytes: { label: "quota", imported: "quota", mirrored: false },
  publicRead: { label: "public access", imported: "policy", mirrored: false },
  publicGrants: { label: "public access", imported: "policy", mirrored: false },
  publicAccessBlock: { label: "public access", ...NOT_COPIED },
  ownership: { label: "public access", ...NOT_COPIED },
  website: { label: "website", ...NOT_COPIED },
  cors: { label: "CORS rules", ...NOT_COPIED },
  lifecycle: { label: "lifecycle rules", imported: "lifecycle", mirrored: true },
  notifications: { label: "notifications", ...NOT_COPIED },
  hasNoTrash: { label: "no trash", ...NOT_COPIED },
  encryption: { label: "encryption", ...NOT_COPIED },
  tags: { label: "tags", imported: "tagging", mirrored: true },
  copyOf: { label: "mirror", ...NOT_COPIED },
  keep: { label: "the retention of a mirror (--keep)", ...NOT_COPIED },
  createdAtMs: BOOKKEEPING,
  hasDeny: BOOKKEEPING,
  hasImportedIds: BOOKKEEPING,
  hasMinioAcls: BOOKKEEPING,
  importedFrom: BOOKKEEPING,
  leftOut: BOOKKEEPING,
  quotaCountsDeleted: BOOKKEEPING,
} as const satisfies Record<keyof BucketSettings, Traits>;

type Table = typeof SETTINGS;

export type ImportedSetting = Exclude<Table[keyof Table]["imported"], false>;

/** A value for every setting that a mirror copies. */
export type MirroredSettings = {
  readonly [Name in keyof Table as Table[Name]["mirrored"] extends true ? Name : never]: BucketSettings[Name];
};

/** The labels of the settings that differ from their defaults, and that do or do not block a rename. */
export function chosenSettings(
  settings: Partial<BucketSettings>,
  { blocksRename }: { readonly blocksRename: boolean },
): readonly string[] {
  const values = new Map<string, unknown>(Object.entries(settings));
  const labels = Object.entries<Traits>(SETTINGS).flatMap(([name, traits]) => {
    const value = values.get(name) ?? false;
    const isChosen = Array.isArray(value) ? value.length > 0 : value !== false;
    return isChosen && Boolean(traits.blocksRename) === blocksRename ? (traits.label ?? []) : [];
  });
  return [...new Set(labels)];
}
