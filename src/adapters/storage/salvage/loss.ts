/** What a salvage reports about a record that it could not rescue. */
import {
  ACCESS_KEYS,
  archivedVersionIn,
  BACKUP_COUNTERS,
  BACKUP_RUNS,
  BACKUP_SCHEDULE,
  fileOf,
  isInternalName,
  isUpload,
  PROVISIONED,
  RESTORES,
  SIGN_INS,
  USERS,
  WEBHOOK_FORMAT,
} from "../../../core/base/register-name.ts";

export interface Loss {
  readonly kind: "object" | "version" | "upload" | "setting" | "users" | "keys" | "internal";
  /** "older": an earlier state is current again. "damaged": the record is kept, but its content cannot be read. */
  readonly state: "lost" | "older" | "damaged";
  /** The path of a file, or the name of an internal register. */
  readonly path: string;
  /** The number of the old version, if the kind is "version". */
  readonly version?: number;
  /** The object was deleted. So if it is "older", it may be back, and if it is "lost", only its old versions are. */
  readonly deleted?: true;
  /** The object is lost, but old versions have survived in records of their own. `qdfs repair --give-up` makes them readable. */
  readonly hasOldVersions?: true;
}

/** These registers only record what has happened, and protect nothing. */
const BOOKKEEPING: readonly string[] = [BACKUP_RUNS, BACKUP_COUNTERS, BACKUP_SCHEDULE, SIGN_INS];
export const FIXED_NAMES: readonly string[] = [ACCESS_KEYS, USERS, PROVISIONED, RESTORES, WEBHOOK_FORMAT, ...BOOKKEEPING];

export function subjectOf(path: string): Omit<Loss, "state"> {
  if (!isInternalName(path)) return { kind: "object", path };
  const version = archivedVersionIn(path, fileOf(path));
  if (version !== undefined) return { kind: "version", path: fileOf(path), version };
  if (isUpload(path)) return { kind: "upload", path };
  if (path === USERS) return { kind: "users", path };
  if (path === ACCESS_KEYS) return { kind: "keys", path };
  return { kind: BOOKKEEPING.includes(path) ? "internal" : "setting", path };
}

export function needsConsent({ kind }: Loss): boolean {
  return kind === "setting" || kind === "users" || kind === "keys";
}
