/** Finds out what a bucket does with the files of a backup. Its settings decide, because services differ in their headers. */
import { ignoreFailure, isOperatingFailure } from "../../../core/base/errors.ts";
import { refusalIn } from "../../../frontends/s3-client/connection.ts";
import { type RemoteBucket, SETTING_ROOTS } from "../../../frontends/s3-client/remote-bucket.ts";
import type { XmlNode } from "../../../frontends/s3-protocol/parse-xml.ts";
import type { TargetRules } from "./target.ts";

/** What the answers to changes have shown. This counts only if the settings cannot be read. */
export interface SeenHeaders {
  /** This does not prove versioning: Cloudflare R2 gives out version IDs, but keeps no versions. */
  versionId: boolean;
  deleteMarker: boolean;
  /** In a versioned bucket, Ceph takes this date from the harmless rule for noncurrent versions. */
  expiryDate: boolean;
}

/** `needed` has the prefixes of the keys that a restore needs. */
export async function readRules(bucket: RemoteBucket, needed: readonly string[], seen: SeenHeaders): Promise<TargetRules> {
  const [isVersioned, hasExpiry] = await Promise.all([readVersioning(bucket), readExpiry(bucket, needed)]);
  const keepsVersions = isVersioned ?? (seen.deleteMarker || "unknown");
  if (hasExpiry !== undefined || !seen.expiryDate) return { keepsVersions, deletesByAge: hasExpiry ?? "unknown" };
  const mayBeVersioned = isVersioned ?? (seen.versionId || seen.deleteMarker);
  return { keepsVersions, deletesByAge: mayBeVersioned ? "suspected" : true };
}

/** A suspended bucket keeps the versions that it has. Undefined means unknown. */
async function readVersioning(bucket: RemoteBucket): Promise<boolean | undefined> {
  const setting = await bucket.setting("versioning").catch(ignoreFailure);
  return setting && ["Enabled", "Suspended"].includes(setting.textOf("Status") ?? "");
}

/** Whether a rule deletes current files of the backup. Undefined means unknown. */
async function readExpiry(bucket: RemoteBucket, needed: readonly string[]): Promise<boolean | undefined> {
  try {
    // A service that does not know the setting may list the bucket instead, or have rules in a format of its own.
    const setting = await bucket.xml("", [...SETTING_ROOTS.lifecycle, "ListBucketResult"], "lifecycle");
    const rules = setting.all("Rule");
    if (rules.some((rule) => expiresCurrent(rule) && coversBackup(rule, needed))) return true;
    return setting.name !== "ListBucketResult" && rules.every((rule) => rule.first("Status")) ? false : undefined;
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return /^NoSuch.*Lifecycle/.test(refusalIn(error).s3Code ?? "") ? false : undefined;
  }
}

function expiresCurrent(rule: XmlNode): boolean {
  const hasAge = (action: XmlNode): boolean => Number(action.textOf("Days")) > 0 || Boolean(action.textOf("Date"));
  const actions = [...rule.all("Expiration"), ...rule.all("AllVersionsExpiration")];
  return rule.textOf("Status")?.trim() === "Enabled" && actions.some(hasAge);
}

/** The files of a backup have no tags. They have many sizes, so a filter by size is taken to match. */
function coversBackup(rule: XmlNode, needed: readonly string[]): boolean {
  const filters = [rule.first("Filter")?.first("And"), rule.first("Filter"), rule];
  if (filters.some((filter) => filter?.first("Tag")?.textOf("Key"))) return false;
  const covered = filters.map((filter) => filter?.textOf("Prefix")).find(Boolean) ?? "";
  return needed.some((name) => name.startsWith(covered) || covered.startsWith(name));
}
