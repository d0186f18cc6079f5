/** What a store remembers about restores from the backup of another cluster, so that their order does not matter. */
import { createHash } from "node:crypto";
import * as v from "valibot";
import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { RESTORES } from "../../core/base/register-name.ts";
import type { UnfinishedRestore } from "../../core/doctor/observations.ts";
import type { Random } from "../../core/ports.ts";
import { emptyRecord, provisionRegister } from "./provision-record.ts";
import { json, StoredValue } from "./stored-value.ts";

const EXAMINE_TIMEOUT_MS = 2_000;
const SALTS_MAX = 32;

const FinishedRestore = v.looseObject({
  /** The generation's full name, which no other backup has. */
  generation: v.string(),
  /** The restored file or directory, and the paths at or below it that were not restored with all their versions. */
  path: v.string(),
  gaps: v.array(v.string()),
  withUsers: v.boolean(),
});
export type FinishedRestore = v.InferOutput<typeof FinishedRestore>;

const Stored = v.looseObject({
  /** `--activate` or `--adopt` has run, so the store is no longer a replacement store. */
  hasTakenOver: v.optional(v.boolean()),
  /** Before its first restore, the store had files that were older than the backup. Undefined until that restore. */
  hadOlderFiles: v.optional(v.boolean()),
  /** The time of the last generation whose users were restored, and salted digests of the restored users and secrets. */
  users: v.optional(v.looseObject({ savedAtMs: v.number(), salt: v.string(), digests: v.array(v.string()) })),
  /**
   * For the users and service accounts of the newest restored generation, the digests of the secret that was valid, and of those
   * that provisioning files had declared. `declared` is undefined if the backup has no provisioning record.
   */
  secrets: v.optional(
    v.looseObject({
      savedAtMs: v.number(),
      salt: v.string(),
      keys: v.array(
        v.looseObject({ name: v.string(), valid: v.optional(v.string()), declared: v.optional(v.array(v.string())) }),
      ),
    }),
  ),
  unfinished: v.array(v.looseObject({ path: v.string(), from: v.array(v.string()), generation: v.number() })),
  /** Newest first. With these, `--adopt` tells a file that was deleted from one that was never restored. */
  finished: v.optional(v.array(FinishedRestore)),
});
export type RestoreRecord = v.InferOutput<typeof Stored>;

const EMPTY: RestoreRecord = { unfinished: [] };

function registerOf(client: Client): StoredValue<RestoreRecord> {
  return new StoredValue(client, RESTORES, json(Stored, "the record of restores"));
}

export async function readRestoreRecord(client: Client, timeoutMs?: number): Promise<RestoreRecord> {
  return await withSalts(client, (await registerOf(client).read(timeoutMs))?.value ?? EMPTY, timeoutMs);
}

/** Stores the fields that `change` returns. It writes nothing if they have those values already. */
export async function changeRestoreRecord(
  client: Client,
  change: (before: RestoreRecord) => Partial<RestoreRecord>,
): Promise<void> {
  await registerOf(client).update(async (stored = EMPTY) => {
    const before = await withSalts(client, stored);
    const after = { ...before, ...change(before) };
    return JSON.stringify(after) === JSON.stringify(before) ? undefined : await withoutSalts(client, after);
  });
}

/** The salt for new digests. A stored one is reused, so that a restore which was interrupted after storing it makes progress. */
export async function restoreSalt(client: Client, random: Random): Promise<string> {
  return (await provisionRegister(client).read())?.value.restoreSalts?.[0] ?? random.hex(32);
}

/**
 * Whoever reads this register must not be able to try out guesses at secrets. So the salts are
 * stored in the provisioning record, and only their hashes are stored here.
 */
async function withoutSalts(client: Client, record: RestoreRecord): Promise<RestoreRecord> {
  const salts = saltsIn(record);
  const [first] = salts;
  if (first === undefined) return record;
  await provisionRegister(client).update((before = emptyRecord(hashOf(`provisioning ${first}`))) => {
    const { restoreSalts = [] } = before;
    if (salts.every((salt) => restoreSalts.includes(salt))) return before;
    return { ...before, restoreSalts: [...new Set([...salts, ...restoreSalts])].slice(0, SALTS_MAX) };
  });
  return mapSalts(record, hashOf);
}

async function withSalts(client: Client, stored: RestoreRecord, timeoutMs?: number): Promise<RestoreRecord> {
  if (saltsIn(stored).length === 0) return stored;
  const salts = (await provisionRegister(client).read(timeoutMs))?.value.restoreSalts ?? [];
  return mapSalts(stored, (hash) => salts.find((salt) => hashOf(salt) === hash) ?? hash);
}

function saltsIn({ users, secrets }: RestoreRecord): readonly string[] {
  return [users, secrets].flatMap((part) => part?.salt ?? []);
}

function mapSalts({ users, secrets, ...rest }: RestoreRecord, map: (salt: string) => string): RestoreRecord {
  return {
    ...rest,
    users: users && { ...users, salt: map(users.salt) },
    secrets: secrets && { ...secrets, salt: map(secrets.salt) },
  };
}

function hashOf(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}

/** Undefined: the cluster cannot answer now, or the client may not ask. */
export async function unfinishedRestores(client: Client): Promise<readonly UnfinishedRestore[] | undefined> {
  return await readRestoreRecord(client, EXAMINE_TIMEOUT_MS).then(({ unfinished }) => unfinished, ignoreFailure);
}
