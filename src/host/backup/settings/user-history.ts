/**
 * Where the users and keys of a replacement store come from, and which of them the saved store had revoked. The evidence is the
 * provisioning records of both stores, and the digests of what was restored from older generations. Pure.
 */
import { createHmac } from "node:crypto";
import { canonicalJson } from "../../../core/base/json.ts";
import { claimOf, type ProvisionRecord, standingOf } from "../../../frontends/buckets/provision-record.ts";
import type { RestoreRecord } from "../../../frontends/buckets/restore-record.ts";
import type { ServiceAccount, User, Users } from "../../../frontends/iam/users/model.ts";
import type { ProvisionedState } from "../../provisioning/compare.ts";
import { type Entry, fieldsOf, isDefault, isLdapKind } from "../../provisioning/entries.ts";
import { userEntries } from "../../provisioning/stored-entries.ts";
import type { YieldRules } from "./declared-users.ts";
import { removedIn, secretsByName, usersIn } from "./identities.ts";
import { recordIn } from "./saved-record.ts";
import type { SavedKey, SavedSettings } from "./saved-settings.ts";

const DIGEST_CHARS = 12;
const DIGESTS_MAX = 200_000;

type RestoredUsers = NonNullable<RestoreRecord["users"]>;
type KeyKind = "users" | "service-accounts";

/** Adds the users and keys of a generation to what the store remembers as restored. */
export function withRestoredUsers(before: RestoredUsers, saved: SavedSettings, savedAtMs: number): RestoredUsers {
  const added = [...userEntries(usersIn(saved)), ...secretsByName(saved)].map((one) => digestOf(before.salt, one));
  const digests = [...new Set([...added, ...before.digests])].slice(0, DIGESTS_MAX);
  return { ...before, savedAtMs, digests };
}

/** What a provisioning file that is applied after the restore needs to know, so that it does not undo a revocation. */
export function savedSecrets(saved: SavedSettings, savedAtMs: number, newSalt: string): RestoreRecord["secrets"] {
  const [all, record] = [usersIn(saved), recordIn(saved)];
  const salt = record?.salt ?? newSalt;
  const claim = (kind: KeyKind, name: string, secret = "") => claimOf({ salt }, kind, name, "secret-key", secret);
  const valid = new Map(
    workingKeys(all, savedAtMs).map(({ kind, name, secretKey }) => [name, claim(kind, name, secretKey).value]),
  );
  const declaredAs = (kind: KeyKind, name: string): readonly string[] => {
    // A file that has removed or pruned a key may also declare it again.
    if (record === undefined || standingOf(record, claimOf(record, kind, name, "absent", false)) !== "latest") return [];
    return (record.fields[claim(kind, name).field] ?? []).map(([value]) => value);
  };
  const keys = [...all.users.keys(), ...all.serviceAccounts.keys(), ...removedIn(saved)].map((name) => ({
    name,
    valid: valid.get(name),
    declared: record && [...declaredAs("users", name), ...declaredAs("service-accounts", name)],
  }));
  return { savedAtMs, salt, keys: keys.filter((key) => key.declared?.some((one) => one !== key.valid) ?? true) };
}

function digestOf(salt: string, value: unknown): string {
  return createHmac("sha256", salt).update(canonicalJson(value)).digest("base64").slice(0, DIGEST_CHARS);
}

export class UserHistory implements YieldRules {
  readonly #saved: Users;
  readonly #savedSecrets: ReadonlyMap<string, string>;
  readonly #savedRecord: ProvisionRecord | undefined;
  readonly #removed: ReadonlySet<string>;
  readonly #provisioned: ProvisionedState;
  readonly #wasRestored: (value: unknown) => boolean;

  constructor(saved: SavedSettings, provisioned: ProvisionedState, older: RestoredUsers | undefined) {
    this.#saved = usersIn(saved);
    this.#savedSecrets = secretsByName(saved);
    this.#savedRecord = recordIn(saved);
    this.#removed = new Set(removedIn(saved));
    this.#provisioned = provisioned;
    const digests = new Set(older?.digests);
    this.#wasRestored = (value) => older !== undefined && digests.has(digestOf(older.salt, value));
  }

  mayYield(entry: Entry): boolean {
    return this.#provisioned.isDeclared(entry) || this.#wasRestored(entry);
  }

  wasRemoved(entry: Entry): boolean {
    if (isLdapKind(entry.kind)) return this.#wasRestored(entry) || this.#savedFileHad(entry);
    if (entry.kind !== "users" && entry.kind !== "service-accounts") return false;
    return this.#removed.has(entry.name) || this.#savedStoreKnew(entry.kind, entry.name, entry.values["secret-key"] ?? "");
  }

  /** The names of the users and service accounts that work in `all`, although the saved store had revoked them. */
  revokedUsers(all: Users, nowMs: number): readonly string[] {
    const valid = new Map(workingKeys(this.#saved, nowMs).map(({ name, secretKey }) => [name, secretKey]));
    return workingKeys(all, nowMs)
      .filter(({ kind, name, secretKey }) => valid.get(name) !== secretKey && this.#savedStoreKnew(kind, name, secretKey))
      .map(({ name }) => name);
  }

  /** The names of the S3 keys that came from an older generation, and that this one no longer has. */
  revokedKeys(keys: readonly SavedKey[]): readonly string[] {
    return keys
      .filter(
        ({ accessKey, secretKey }) =>
          this.#savedSecrets.get(accessKey) !== secretKey && this.#wasRestored([accessKey, secretKey]),
      )
      .map(({ name }) => name);
  }

  #savedFileHad(entry: Entry): boolean {
    const record = this.#savedRecord;
    if (record === undefined) return false;
    const rights = [...fieldsOf(entry)].filter(([field, value]) => field !== "absent" && !isDefault(field, value));
    return rights.every(([field, value]) => standingOf(record, claimOf(record, entry.kind, entry.name, field, value)) !== "new");
  }

  #savedStoreKnew(kind: KeyKind, name: string, secret: string): boolean {
    if (this.#savedSecrets.get(name) === secret || this.#wasRestored([name, secret])) return true;
    const record = this.#savedRecord;
    if (record !== undefined) return standingOf(record, claimOf(record, kind, name, "secret-key", secret)) !== "new";
    // Without the saved record, nothing shows that a declared secret is newer than the backup.
    const isSavedName = this.#savedSecrets.has(name) || this.#removed.has(name);
    return isSavedName && this.#provisioned.isDeclared({ kind, name, values: { "secret-key": secret } });
  }
}

function workingKeys(all: Users, nowMs: number): readonly { kind: KeyKind; name: string; secretKey: string }[] {
  const works = ({ isEnabled, needsSecret }: User | ServiceAccount): boolean => isEnabled && !needsSecret;
  // A suspension does not count, because the next check of the directory may end it.
  const isAdmitted = (owner: string): boolean => all.users.get(owner)?.isEnabled ?? all.ldap?.people.has(owner) === true;
  const accounts = [...all.serviceAccounts.values()].filter(
    (one) => works(one) && isAdmitted(one.user) && (one.expiresAtMs === 0 || nowMs < one.expiresAtMs),
  );
  return [
    ...[...all.users.values()].filter(works).map(({ name, secretKey }) => ({ kind: "users" as const, name, secretKey })),
    ...accounts.map(({ accessKey, secretKey }) => ({ kind: "service-accounts" as const, name: accessKey, secretKey })),
  ];
}
