/** Carries the S3 keys of `qdfs server` and `qdfs up` between an open and a secure cluster, so that no revoked key returns. */

import type { Client } from "../../client/connect.ts";
import { addressesIn } from "../../core/access/token.ts";
import { isOperatingFailure, QdfsError } from "../../core/base/errors.ts";
import { isUsersAccount, ROOT_ACCOUNT, USERS_ACCOUNT, validateAccountName } from "../../core/cluster/accounts.ts";
import type { Runtime } from "../../core/ports.ts";
import { SecurityMode } from "../../core/wire/generated/messages.ts";
import { drawKey, type OpenKey, storedKeys } from "../../frontends/iam/keys/open-keys.ts";
import { openRights, S3Keys } from "../../frontends/iam/keys/s3-keys.ts";
import { handOverPolicies } from "../../frontends/iam/policy/authors.ts";
import { isAuthor } from "../../frontends/iam/policy/policies.ts";
import { ensureUsersAccount, readSnapshot } from "../../frontends/iam/users/account.ts";
import { UserAdministration } from "../../frontends/iam/users/administration.ts";
import type { Administrator } from "../../host/provisioning/administrator.ts";

export interface CarryOptions {
  readonly runtime: Runtime;
  /** Whether the last start has served an open cluster. */
  readonly wasOpen: boolean;
  readonly say: (text: string) => void;
}

/**
 * The cluster must be mixed, because only a client without a token can read the open keys. It listens only on loopback, so its
 * users are adopted without confirmation. This can be repeated after an interruption.
 */
export async function carryOver(admin: Client, anonymous: Client, { runtime, wasOpen, say }: CarryOptions): Promise<void> {
  const register = storedKeys(anonymous);
  const { keys = [], copiedAccounts } = (await register.read())?.value ?? {};
  const before = await admin.accounts();
  // A cluster that has been mixed for a while has a root key of its own. Its open keys have ended, and must not return.
  const hasEnded = !wasOpen && copiedAccounts === undefined && before.some(({ name }) => name === ROOT_ACCOUNT);
  const openKeys = hasEnded ? [] : keys;
  // These keys were revoked while the cluster was open.
  for (const { name, s3, madeAtMs } of before)
    if (copiedAccounts?.includes(name) && !keys.some((key) => key.accessKey === s3?.accessKey && key.madeAtMs === madeAtMs))
      await admin.removeAccount(name);
  const lastRootKey = openKeys.findLast(({ isAdded }) => !isAdded);
  for (const key of openKeys.filter((one) => one.isAdded || one === lastRootKey)) {
    // The last key is the one with which the gateway was started. Its secret may be newer than that of its account.
    const isRoot = key === openKeys.at(-1);
    const accounts = await admin.accounts();
    const holder = accounts.find(({ s3 }) => s3?.accessKey === key.accessKey);
    if (holder !== undefined && !(isRoot && holder.name === ROOT_ACCOUNT)) continue;
    const taken = new Set([ROOT_ACCOUNT, USERS_ACCOUNT, ...accounts.map(({ name }) => name)]);
    // Bucket policies stay in force as long as their authors keep their rights.
    await new S3Keys(admin, runtime).put(
      { ...openRights(key), signatureV2: true, name: isRoot ? ROOT_ACCOUNT : freeName(key, taken) },
      key,
    );
  }
  if (copiedAccounts !== undefined) await register.update(() => ({ keys }));
  await ensureUsersAccount(admin, runtime);
  const { unadopted } = await readSnapshot(admin, runtime);
  if (unadopted?.origin !== "open") return;
  const { leftOut } = await new UserAdministration(admin, runtime).adopt(unadopted.fingerprint);
  for (const reason of leftOut) say(`left out ${reason}`);
}

/**
 * Calls `open`, which ends the security of a mixed cluster, and replaces the keys of its earlier open time by the current ones.
 * Returns the names of the keys that an open cluster cannot have, because they are limited or their secrets are unknown.
 */
export async function carryBack(
  { client, runtime, actAs }: Administrator,
  addresses: readonly string[],
  open: () => Promise<void>,
): Promise<readonly string[]> {
  const isMixed = (await client.refreshMap()).security?.mode === SecurityMode.MIXED;
  const accounts = isMixed ? await new S3Keys(client, runtime).list() : [];
  if (!accounts.some(({ name }) => name === ROOT_ACCOUNT)) return await open().then(() => []);
  const secrets = await actAs(ROOT_ACCOUNT, (_, gateway) => gateway.signingKeys());
  let root = drawKey(runtime.random);
  const added: (OpenKey & { name: string })[] = [];
  const leftOut: string[] = [];
  for (const { name, accessKey, role, prefixes, untilMs, madeAtMs, objectsOnly } of accounts) {
    if (isUsersAccount(name, accessKey)) continue;
    const secretKey = secrets.find(({ owner }) => owner === name)?.secretKey;
    if (!secretKey || role !== "writer" || !prefixes.includes("/") || untilMs !== 0) leftOut.push(name);
    else if (name === ROOT_ACCOUNT) root = { accessKey, secretKey };
    else added.push({ accessKey, secretKey, isAdded: true, name, madeAtMs, ...(objectsOnly && { objectsOnly }) });
  }
  // Only a client without a token can write the open keys.
  const { connect } = await import("../../client/connect.ts");
  await using opened = new AsyncDisposableStack();
  const anonymous = await connect({ addresses: addressesIn(addresses), runtime, cacheDir: null });
  opened.defer(() => anonymous.close());
  await open();
  try {
    await storedKeys(anonymous).update(() => ({ keys: [...added, root], copiedAccounts: added.map(({ name }) => name) }));
  } catch (error) {
    if (!(error instanceof QdfsError)) throw error;
    throw new QdfsError(error.code, `the cluster is open now, but its S3 keys could not be stored again: ${error.message}`, {
      hint: "revoked keys may work again: restart with MINIO_ROOT_USER and MINIO_ROOT_PASSWORD, and check `qdfs key ls`",
    });
  }
  // An open cluster knows the author of a bucket policy only by its access key.
  for (const key of accounts.filter(({ name, policies }) => policies && !leftOut.includes(name) && name !== USERS_ACCOUNT)) {
    const { accessKey } = key;
    await handOverPolicies(anonymous, runtime, (author) => isAuthor(author, key, false), { name: accessKey, accessKey });
  }
  return leftOut;
}

function freeName({ name, accessKey }: OpenKey, taken: ReadonlySet<string>): string {
  const wanted = isAccountName(name ?? accessKey) ? (name ?? accessKey) : "key";
  let free = wanted;
  for (let number = 2; taken.has(free); number += 1) free = `${wanted.slice(0, 58)}-${number}`;
  return free;
}

function isAccountName(name: string): boolean {
  try {
    validateAccountName(name);
    return true;
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return false;
  }
}
