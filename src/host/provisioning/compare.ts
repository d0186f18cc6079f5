/** Compares a store with the digests of its provisioning files, for `qdfs doctor` and for restores. Neither has the file. */
import type { Client } from "../../client/client.ts";
import { isExpected } from "../../core/base/errors.ts";
import type { ProvisionDrift } from "../../core/doctor/observations.ts";
import type { Runtime } from "../../core/ports.ts";
import {
  claimOf,
  provisionRegister,
  RECORD_TIMEOUT_MS,
  readAppliedRecord,
  standingOf,
} from "../../frontends/buckets/provision-record.ts";
import { undeclarableSettings } from "../../frontends/buckets/setting-traits.ts";
import { readSnapshot } from "../../frontends/iam/users/account.ts";
import { ROOT_USER } from "../../frontends/iam/users/changes.ts";
import type { Users } from "../../frontends/iam/users/model.ts";
import { effectsIn, howToEnd } from "./dropped.ts";
import { type Entry, fieldsOf, isDefault, withFields } from "./entries.ts";
import { namesIn, shownPath } from "./outline.ts";
import { readBuckets, readStore, userEntries } from "./stored-entries.ts";

/** Where the store differs from the newest file. Undefined: there is none, or the client cannot find out. */
export async function provisionDrift(client: Client, runtime: Runtime): Promise<ProvisionDrift | undefined> {
  try {
    const record = (await provisionRegister(client).read(RECORD_TIMEOUT_MS))?.value;
    if (!record?.entries.length && !record?.files?.some(({ dropped }) => dropped.length > 0)) return undefined;
    const { find, entries, flags, nowMs } = await readStore(client, runtime);
    const differences = record.entries.flatMap(([kind, name, fields]) => {
      const entry = find(kind, name);
      const values = entry === undefined ? new Map([["absent", true]]) : fieldsOf(entry);
      const isLatest = (field: string, value: unknown): boolean =>
        standingOf(record, claimOf(record, kind, name, field, value)) === "latest";
      const differs = (field: string): boolean =>
        !isLatest(field, values.get(field)) && !(field === "public" && values.get(field) === "none" && isLatest(field, "custom"));
      if (differs("absent")) return `${kind}.${name} ${entry === undefined ? "is missing" : "exists"}`;
      if (entry === undefined) return [];
      return fields.filter(differs).map((field) => `${kind}.${name}.${field}`);
    });
    const effectOf = effectsIn(entries, nowMs);
    const dropped = (record.files ?? []).flatMap((file) =>
      namesIn(file.dropped)
        .filter((field) => effectOf(field) === "right")
        .map((field) => `${shownPath(field)} of ${file.path}. ${howToEnd(field, flags)}`),
    );
    return { file: record.file, differences, dropped, outdated: record.outdated ?? [] };
  } catch (error) {
    if (!isExpected(error)) throw error;
    return undefined;
  }
}

/** The users and service accounts that the last file names, and that the store does not have. */
export async function removedKeys(client: Client, { users, serviceAccounts }: Users): Promise<readonly string[]> {
  const entries = (await provisionRegister(client).read())?.value.entries ?? [];
  const names = entries.flatMap(([kind, name]) => (kind === "users" || kind === "service-accounts" ? name : []));
  return names.filter((name) => !users.has(name) && !serviceAccounts.has(name));
}

/** What a store has only because a provisioning file has declared it. */
export interface ProvisionedState {
  /** The buckets that have no other settings, apart from their policy. They may have objects. */
  readonly buckets: ReadonlyMap<string, { readonly hasPolicyOfFile: boolean }>;
  /** Whether this holds for all users, groups, policies and service accounts. */
  readonly hasAllUsers: boolean;
  /** Whether each field of the entry has its default, or a value that a file has given it. */
  isDeclared(entry: Entry): boolean;
  /** Whether the last file that has named this entry has declared it absent. */
  isAbsent(entry: Entry): boolean;
}

export async function readProvisioned(client: Client, runtime: Runtime): Promise<ProvisionedState> {
  const record = await readAppliedRecord(client);
  if (record === undefined) return { buckets: new Map(), hasAllUsers: false, isDeclared: () => false, isAbsent: () => false };
  const isDeclared = (entry: Entry): boolean =>
    [...fieldsOf(entry)].every(
      ([field, value]) =>
        isDefault(field, value) ||
        // A file need not state this, because nobody knows the secret of this user.
        (field === "secret-key" && entry.name === ROOT_USER) ||
        // This follows from the bucket's policy.
        (field === "public" && value === "custom") ||
        standingOf(record, claimOf(record, entry.kind, entry.name, field, value)) !== "new",
    );
  const [all, { users, unadopted }] = await Promise.all([readBuckets(client, runtime), readSnapshot(client, runtime)]);
  const stated = new Set(record.entries.flatMap(([kind, name]) => (kind === "buckets" ? name : [])));
  const buckets = [...all.values()]
    .filter(({ entry }) => stated.has(entry.name))
    .filter(
      ({ entry, settings }) =>
        isDeclared(withFields(entry, (field) => field !== "policy")) && !undeclarableSettings(settings).length,
    );
  const entries = userEntries(users);
  return {
    buckets: new Map(buckets.map(({ entry }) => [entry.name, { hasPolicyOfFile: isDeclared(entry) }])),
    hasAllUsers: unadopted === undefined && entries.length > 0 && entries.every(isDeclared),
    isDeclared,
    isAbsent: ({ kind, name }) => standingOf(record, claimOf(record, kind, name, "absent", true)) === "latest",
  };
}
