/** Reads the buckets' settings and policies, the users and the S3 keys of a running store, in the form that a backup saves. */

import type { Client } from "../../../client/client.ts";
import { inParallel } from "../../../core/base/concurrency/parallel.ts";
import { isOpen, isRootAccount, isUsersAccount } from "../../../core/cluster/accounts.ts";
import { canEncrypt } from "../../../core/cluster/levels/encryption.ts";
import { OPEN_USERS_AUTHOR } from "../../../core/cluster/user-authors.ts";
import type { Runtime } from "../../../core/ports.ts";
import { Buckets } from "../../../frontends/buckets/buckets.ts";
import { savedPart } from "../../../frontends/buckets/setting-traits.ts";
import { readOpenKeys } from "../../../frontends/iam/keys/open-keys.ts";
import { type ListedKey, S3Keys } from "../../../frontends/iam/keys/s3-keys.ts";
import { isAuthor, Policies, type StoredPolicy } from "../../../frontends/iam/policy/policies.ts";
import { subjectWithId } from "../../../frontends/iam/provider-roles.ts";
import { readSnapshot } from "../../../frontends/iam/users/account.ts";
import { exportFile } from "../../../frontends/iam/users/export-file.ts";
import { storedWebhookFormat } from "../../../frontends/s3/notifications/formats.ts";
import { removedKeys } from "../../provisioning/compare.ts";
import { completeNames } from "./complete-names.ts";
import { recordToSave } from "./saved-record.ts";
import type { SavedBucket, SavedKey, SavedPolicy, SavedSettings } from "./saved-settings.ts";
import { readStartsToSave } from "./saved-starts.ts";

const BOUNDS = { count: 16, weight: Number.POSITIVE_INFINITY };

export interface StoreSettings {
  readonly settings: SavedSettings;
  /** Sentences about keys and users that are not in force in the store, and so are not saved. */
  readonly warnings: readonly string[];
}

/**
 * The `expected` buckets are read even if they have no directory yet, as after an interrupted restore.
 * @throws QdfsError ACCESS_DENIED: the client is not an admin; CORRUPT; CLUSTER_WAITING: the list of buckets is incomplete
 */
export async function readStoreSettings(
  client: Client,
  runtime: Runtime,
  expected: readonly string[] = [],
): Promise<StoreSettings> {
  const directories = await topDirectories(client, runtime); // this comes first, because it waits for a starting server
  const listed = await new S3Keys(client, runtime).list();
  const isSecure = !isOpen(client.map);
  const valid = listed.filter(({ untilMs, expired }) => !expired && (untilMs === 0 || client.timeMs() <= untilMs));
  const { keys, warnings } = await withSecrets(
    client,
    valid.filter((key) => kindOf(key) === "key"),
  );
  const { users, unadopted } = await readSnapshot(client, runtime);
  if (unadopted !== undefined) warnings.push("the users that are waiting for `qdfs user adopt` are not saved");
  const userNames = new Map([...users.users.values()].map(({ id, name }) => [id, name]));

  const savedPolicy = ({ text, author, userId = "", newestUserMs, grantsId }: StoredPolicy): SavedPolicy => {
    const key = valid.find((one) => isAuthor(author, isSecure ? one : { ...one, name: one.accessKey }, one.policies === true));
    const withoutKey = !isSecure && isAuthor(author, OPEN_USERS_AUTHOR, false) ? "users" : "revoked";
    const kind = key === undefined ? withoutKey : kindOf(key);
    const user = subjectWithId(userId) === undefined ? userNames.get(userId) : userId;
    return { text, author: { kind, accessKey: author.accessKey }, user, newestUserMs, grantsId };
  };
  const stored = new Buckets(client, runtime);
  const policies = new Policies(client, runtime, stored);
  const buckets: SavedBucket[] = [];
  const readBucket = async (name: string): Promise<void> => {
    const [settings, policy] = await Promise.all([stored.readSettings(name), policies.of(name)]);
    if (settings !== undefined) buckets.push({ name, settings: savedPart(settings), policy: policy && savedPolicy(policy) });
  };
  await inParallel(new Set([...directories, ...expected]), BOUNDS, () => 1, readBucket);

  const webhookFormat = await storedWebhookFormat(client);
  const removed = await removedKeys(client, users);
  const provisioned = await recordToSave(client);
  const settings: SavedSettings = {
    isSecure,
    isEncrypted: canEncrypt(client.map),
    ...(webhookFormat && { webhookFormat }),
    rootKeys: valid.filter((key) => kindOf(key) === "root").map(({ name, accessKey }) => ({ name, accessKey })),
    keys,
    // The salt of the providers' sessions is left out, so a backup cannot be used to forge or revive one.
    users: {
      ...JSON.parse(new TextDecoder().decode(exportFile(users))),
      ...(users.oidc && { providers: users.oidc.providers, revocations: users.oidc.revocations }),
      ...(removed.length > 0 && { removed }),
      ...(provisioned && { provisioned }),
      ...(await readStartsToSave(client)),
    },
    buckets: buckets.sort((a, b) => (a.name < b.name ? -1 : 1)),
  };
  return { settings, warnings };
}

function kindOf({ name, accessKey, isOfGateway }: ListedKey): "root" | "users" | "key" {
  if (isUsersAccount(name, accessKey)) return "users";
  return isOfGateway || isRootAccount(name) ? "root" : "key";
}

async function withSecrets(client: Client, listed: readonly ListedKey[]): Promise<{ keys: SavedKey[]; warnings: string[] }> {
  const keys: SavedKey[] = [];
  const warnings: string[] = [];
  if (listed.length === 0) return { keys, warnings };
  const isUnlimited = isOpen(client.map);
  const pairs = isUnlimited ? await readOpenKeys(client) : await client.exportSecrets();
  const secrets = new Map(pairs?.map(({ accessKey, secretKey }) => [accessKey, secretKey]));
  for (const { name, accessKey, role, prefixes, untilMs, policies = false, objectsOnly, signatureV2 = isUnlimited } of listed) {
    const secretKey = secrets.get(accessKey);
    if (secretKey !== undefined && (role === "reader" || role === "writer"))
      keys.push({
        name,
        accessKey,
        secretKey,
        role,
        prefixes: [...prefixes],
        untilMs,
        policies,
        signatureV2,
        ...(objectsOnly && { objectsOnly }),
      });
    else warnings.push(`the S3 key ${JSON.stringify(name)} is not saved, because the cluster cannot read its secret`);
  }
  return { keys, warnings };
}

/** Deleted directories are included, because a bucket's settings, its policy and its S3 versions can lack a directory. */
async function topDirectories(client: Client, runtime: Runtime): Promise<readonly string[]> {
  const names: string[] = [];
  for (let after = "", more = true; more;) {
    const page = await completeNames(client, runtime, "/", { delimiter: "/", deleted: true, after });
    for (const { name } of page.entries) if (/^\/[^/]+\/$/.test(name)) names.push(name.slice(1, -1));
    more = page.more;
    after = page.entries.at(-1)?.name ?? after;
  }
  return names;
}
