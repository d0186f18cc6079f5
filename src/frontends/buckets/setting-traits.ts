/**
 * What happens to each setting of a bucket in a rename, an import, a mirror, a backup and a provisioning file. A new setting
 * does not compile without a row here, and a row that marks it as copied does not compile until s3/import/settings.ts or
 * s3/mirror/settings.ts names it.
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
  /** Whether a backup saves it. The state of a running mirror or move would be wrong in another store. */
  readonly saved: boolean;
  /** Whether a provisioning file can state it. `qdfs provision --export` warns about the others. */
  readonly declared: boolean;
}

const NOT_COPIED = { imported: false, mirrored: false } as const;
const BOOKKEEPING = { label: null, ...NOT_COPIED, declared: false } as const;

const SETTINGS = {
  objectLock: { label: "object lock", blocksRename: true, imported: "object-lock", mirrored: true, saved: true, declared: true },
  versioned: { label: "versioning", blocksRename: true, imported: "versioning", mirrored: true, saved: true, declared: true },
  quotaBytes: { label: "quota", imported: "quota", mirrored: false, saved: true, declared: true },
  exemptsWriters: { label: "--strict off", ...NOT_COPIED, saved: true, declared: true },
  dropsLeadingSlashes: { label: "leading slashes", imported: false, mirrored: true, saved: true, declared: true },
  publicRead: { label: "public access", imported: "policy", mirrored: false, saved: true, declared: true },
  publicGrants: { label: "public access", imported: "policy", mirrored: false, saved: true, declared: true },
  publicAccessBlock: { label: "public access", ...NOT_COPIED, saved: true, declared: false },
  ownership: { label: "public access", ...NOT_COPIED, saved: true, declared: false },
  aclConsent: { label: "public access", ...NOT_COPIED, saved: true, declared: true },
  website: { label: "website", ...NOT_COPIED, saved: true, declared: false },
  cors: { label: "CORS rules", ...NOT_COPIED, saved: true, declared: true },
  lifecycle: { label: "lifecycle rules", imported: "lifecycle", mirrored: true, saved: true, declared: true },
  notifications: { label: "notifications", ...NOT_COPIED, saved: true, declared: true },
  hasNoTrash: { label: "no trash", ...NOT_COPIED, saved: true, declared: true },
  encryption: { label: "encryption", ...NOT_COPIED, saved: true, declared: false },
  blocksCustomerKeys: { label: "encryption", ...NOT_COPIED, saved: true, declared: false },
  tags: { label: "tags", imported: "tagging", mirrored: true, saved: true, declared: false },
  copyOf: { label: "mirror", ...NOT_COPIED, saved: false, declared: false },
  keep: { label: "the retention of a mirror (--keep)", ...NOT_COPIED, saved: true, declared: true },
  pausedNotifications: { label: "notifications", ...NOT_COPIED, saved: true, declared: true },
  createdAtMs: { ...BOOKKEEPING, saved: true },
  hasConsoleGrants: { ...BOOKKEEPING, saved: true },
  hasImportedIds: { ...BOOKKEEPING, saved: true },
  isPublicByMinioVariable: { ...BOOKKEEPING, saved: false },
  importedFrom: { ...BOOKKEEPING, saved: false },
  imports: { ...BOOKKEEPING, saved: false },
  importedServices: { ...BOOKKEEPING, saved: false },
  deletingSinceMs: { ...BOOKKEEPING, saved: false },
  fetchedAtMs: { ...BOOKKEEPING, saved: false },
  leftOut: { ...BOOKKEEPING, saved: false },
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

/** The settings that a backup saves. Those of a newer release are among them, so that a restore cannot miss a protection. */
export function savedPart(settings: Partial<BucketSettings>): Record<string, unknown> {
  const traits = new Map(Object.entries<Traits>(SETTINGS));
  // A backup lacks the versions that `keep` has kept, so it saves only the length of the window.
  const keep = settings.keep?.isOwn && settings.keep.forMs > 0 ? { forMs: settings.keep.forMs, isOwn: true } : undefined;
  return Object.fromEntries(
    Object.entries({ ...settings, keep }).filter(([name, value]) => value !== undefined && traits.get(name)?.saved !== false),
  );
}

/** The labels of the settings that differ from their defaults, and that a provisioning file cannot state. */
export function undeclarableSettings(settings: BucketSettings): readonly string[] {
  // The field `public-acls` states one flag of the block.
  const { ignorePublicAcls: _, ...flags } = settings.publicAccessBlock ?? {};
  const traits = new Map(Object.entries<Traits>(SETTINGS));
  const all = Object.entries({ ...settings, publicAccessBlock: Object.values(flags).some(Boolean) });
  return chosenSettings(Object.fromEntries(all.filter(([name]) => !traits.get(name)?.declared)), { blocksRename: false });
}

export function isKnownSetting(name: string): boolean {
  return Object.hasOwn(SETTINGS, name);
}
