/** What a store remembers about restores from the backup of another cluster, so that their order does not matter. */
import * as v from "valibot";
import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { RESTORES } from "../../core/base/register-name.ts";
import type { UnfinishedRestore } from "../../core/doctor/observations.ts";
import { json, StoredValue } from "./stored-value.ts";

const EXAMINE_TIMEOUT_MS = 2_000;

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
});
export type RestoreRecord = v.InferOutput<typeof Stored>;

const EMPTY: RestoreRecord = { unfinished: [] };

function registerOf(client: Client): StoredValue<RestoreRecord> {
  return new StoredValue(client, RESTORES, json(Stored, "the record of restores"));
}

export async function readRestoreRecord(client: Client, timeoutMs?: number): Promise<RestoreRecord> {
  return (await registerOf(client).read(timeoutMs))?.value ?? EMPTY;
}

/** Stores the fields that `change` returns. It writes nothing if they have those values already. */
export async function changeRestoreRecord(
  client: Client,
  change: (before: RestoreRecord) => Partial<RestoreRecord>,
): Promise<void> {
  await registerOf(client).update((before = EMPTY) => {
    const after = { ...before, ...change(before) };
    return JSON.stringify(after) === JSON.stringify(before) ? undefined : after;
  });
}

/** Undefined: the cluster cannot answer now, or the client may not ask. */
export async function unfinishedRestores(client: Client): Promise<readonly UnfinishedRestore[] | undefined> {
  return await readRestoreRecord(client, EXAMINE_TIMEOUT_MS).then(({ unfinished }) => unfinished, ignoreFailure);
}
