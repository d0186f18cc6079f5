/** Finds out what kind of store a restore writes to, and therefore what yields to the backup. It writes nothing. */
import type { Path } from "../../../core/base/ids.ts";
import { ROOT } from "../../../core/base/path.ts";
import { type RestoreRecord, readRestoreRecord } from "../../../frontends/buckets/restore-record.ts";
import { readSnapshot } from "../../../frontends/iam/users/account.ts";
import { completeNames } from "../settings/complete-names.ts";
import { bucketIn } from "../settings/placement.ts";
import type { BucketRules, Stores } from "../settings/plan-buckets.ts";
import type { Source } from "./selection.ts";
import { awaitsTakeOver } from "./take-over.ts";

export interface Situation extends BucketRules {
  readonly isSameStore: boolean;
  /** The store is a replacement store, or would be one without --into. */
  readonly isBeforeTakeOver: boolean;
  /** Whether the saved users and keys are restored. */
  readonly withUsers: boolean;
  /** Whether users that are only as declared, or as restored from an older generation, yield to the saved ones. */
  readonly replacesUsers: boolean;
  /** The users that were restored from an older generation than this one. */
  readonly olderUsers: RestoreRecord["users"];
}

export async function situationOf(
  stores: Stores,
  source: Source,
  options: { readonly into?: Path | undefined; readonly users?: boolean | undefined; readonly settings?: boolean | undefined },
): Promise<Situation> {
  const { client, runtime, provisioned } = stores;
  const { clusterId, startedAtMs } = source.generation;
  const record = await readRestoreRecord(client);
  const isSameStore = client.map.clusterId === clusterId;
  const isBeforeTakeOver = await awaitsTakeOver(client, source, record);
  const isReplacement = isBeforeTakeOver && options.into === undefined;
  const isUnusedStore = !isSameStore && (await isUnused(stores));
  const hadOlderFiles = isBeforeTakeOver && (record.hadOlderFiles ?? (await hasFiles(stores, ROOT, startedAtMs)));
  const olderUsers = record.users && record.users.savedAtMs < startedAtMs ? record.users : undefined;
  const common = {
    isSameStore,
    isBeforeTakeOver,
    isReplacement,
    isUnusedStore,
    hadOlderFiles,
    olderUsers,
    withSettings: options.settings === true,
  };
  if (!isReplacement) {
    const withUsers = options.users ?? isUnusedStore;
    return { ...common, withUsers, replacesUsers: withUsers && isUnusedStore && provisioned.hasAllUsers };
  }
  // The users of a generation are restored only once, so that a later restore does not undo a revocation.
  const areUsersDue = record.users === undefined || olderUsers !== undefined;
  // A store with older files was in use beside the saved one, whose users must not reach those files by default.
  const withUsers = options.users ?? (areUsersDue && !hadOlderFiles && !(await readSnapshot(client, runtime)).unadopted);
  return { ...common, withUsers, replacesUsers: withUsers };
}

/**
 * Whether the store has no files, no users but those of its provisioning file, and no keys but those that an interrupted restore
 * may have added.
 */
async function isUnused(stores: Stores): Promise<boolean> {
  const { client, runtime, saved, present, provisioned } = stores;
  const savedKeys = new Set(saved.keys.map(({ accessKey }) => accessKey));
  if (!present.keys.every(({ accessKey }) => savedKeys.has(accessKey))) return false;
  const { version, users } = await readSnapshot(client, runtime);
  const hasOwnUsers = version !== undefined && users.serial !== users.oidc?.recordings && !provisioned.hasAllUsers;
  return !hasOwnUsers && !(await hasFiles(stores, ROOT));
}

/** Deleted files count, and the directories of buckets do not. */
export async function hasFiles({ client, runtime }: Stores, prefix: Path, writtenBeforeMs = Infinity): Promise<boolean> {
  for (let after = ""; ;) {
    const { entries, more } = await completeNames(client, runtime, prefix, { after, deleted: true, limit: 1_000 });
    if (entries.some(({ name, writtenAtMs }) => name !== `/${bucketIn(name)}/` && writtenAtMs < writtenBeforeMs)) return true;
    if (!more) return false;
    after = entries.at(-1)?.name ?? after;
  }
}
