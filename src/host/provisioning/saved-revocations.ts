/**
 * Keeps a provisioning file from reviving a key that had been revoked when a backup was made. After a restore, the store may see
 * the file's user or service account for the first time, so its own provisioning record knows of no revocation. The restore has
 * therefore recorded digests of the secrets in the backup: the one that was valid, and those that files had declared.
 */
import type { Client } from "../../client/client.ts";
import { claimOf } from "../../frontends/buckets/provision-record.ts";
import { type RestoreRecord, readRestoreRecord } from "../../frontends/buckets/restore-record.ts";
import { changedFields, type Entry, fieldsOf, NOUNS, withFields } from "./entries.ts";
import { extendsValidity } from "./missing-record.ts";
import type { Run } from "./run.ts";
import type { StoreState } from "./stored-entries.ts";

type SavedSecrets = NonNullable<RestoreRecord["secrets"]>;

/**
 * `toApply` are the entries of the file that the run is about to store. The start of a server leaves out those of their fields
 * that would make a revoked key valid again. `qdfs provision` applies them. Both warn.
 */
export async function withSavedRevocations(
  client: Client,
  { find }: StoreState,
  { record, stated: fieldsInFile, server, declaration }: Run,
  toApply: readonly Entry[],
): Promise<{ readonly due: readonly Entry[]; readonly warnings: readonly string[] }> {
  const unseenSecrets = fieldsInFile.filter(({ name, field }) => name.field === "secret-key" && !record.fields[field]?.length);
  if (unseenSecrets.length === 0) return { due: toApply, warnings: [] };
  const { secrets, hasTakenOver } = await readRestoreRecord(client);
  if (secrets === undefined) return { due: toApply, warnings: [] };
  const names = new Set(unseenSecrets.map(({ entry }) => entry.name));
  const savedKeys = new Map(secrets.keys.filter(({ name }) => names.has(name)).map((key) => [key.name, key]));

  const warnings: string[] = [];
  const allowed = toApply.flatMap((entry): readonly Entry[] => {
    const { kind, name } = entry;
    const saved = savedKeys.get(name);
    if (saved === undefined || !mayBeRevoked(entry, saved, secrets)) return [entry];
    const stored = find(kind, name);
    const safePart = stored && withoutRevival(entry, stored);
    if (safePart === entry) return [entry];
    // If the backup does not say what files had declared, the secret may just as well be newer than the backup.
    const isLeftOut = server !== undefined && (saved.declared !== undefined || !hasTakenOver);
    const what = `${declaration.source.name} gives the ${NOUNS[kind]} ${name} a key that was not valid in the restored backup`;
    const effect = isLeftOut
      ? "That is not applied. If the key was not revoked, run `qdfs provision FILE`"
      : "If the key was revoked, this undoes the revocation, so change its secret or write `absent = true`";
    warnings.push(`${what}. ${effect}`);
    if (!isLeftOut) return [entry];
    return safePart === undefined ? [] : [safePart];
  });
  return { due: allowed, warnings };
}

/** Whether the entry has a secret that was not valid in the backup, and that is not known to be newer than the backup. */
function mayBeRevoked(entry: Entry, { valid, declared }: SavedSecrets["keys"][number], secrets: SavedSecrets): boolean {
  const secret = fieldsOf(entry).get("secret-key");
  if (secret === undefined) return false;
  const { value: digest } = claimOf(secrets, entry.kind, entry.name, "secret-key", secret);
  return digest !== valid && (declared === undefined || declared.includes(digest));
}

/** Returns `entry` itself if it neither replaces the stored secret, nor enables or prolongs the key. */
function withoutRevival(entry: Entry, stored: Entry): Entry {
  const changed = changedFields(entry, stored);
  const revives = (field: string, value: unknown): boolean => field === "secret-key" || extendsValidity(stored, field, value);
  if (changed === undefined || fieldsOf(withFields(changed, revives)).size === 0) return entry;
  return withFields(entry, (field, value) => !revives(field, value));
}
