/** Carries the S3 keys and users of an open cluster over into the secure one. It can be repeated after an interruption. */

import type { Client } from "../../client/client.ts";
import { isOperatingFailure } from "../../core/base/errors.ts";
import { ROOT_ACCOUNT, USERS_ACCOUNT, validateAccountName } from "../../core/cluster/accounts.ts";
import type { Runtime } from "../../core/ports.ts";
import { type OpenKey, readOpenKeys } from "../../frontends/iam/keys/open-keys.ts";
import { openRights, S3Keys } from "../../frontends/iam/keys/s3-keys.ts";
import { ensureUsersAccount, readSnapshot } from "../../frontends/iam/users/account.ts";
import { UserAdministration } from "../../frontends/iam/users/administration.ts";

export interface CarryOptions {
  readonly runtime: Runtime;
  /** Whether the last start has served an open cluster. */
  readonly wasOpen: boolean;
  readonly say: (text: string) => void;
}

/**
 * The cluster must be mixed, because only a client without a token can read the open keys. It listens only on loopback, so its
 * users are adopted without confirmation.
 */
export async function carryOver(admin: Client, anonymous: Client, { runtime, wasOpen, say }: CarryOptions): Promise<void> {
  // A cluster that has been mixed for a while has a root key of its own. Its open keys have ended, and must not return.
  const hasEnded = !wasOpen && (await admin.accounts()).some(({ name }) => name === ROOT_ACCOUNT);
  const openKeys = hasEnded ? [] : ((await readOpenKeys(anonymous)) ?? []);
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
  await ensureUsersAccount(admin, runtime);
  const { unadopted } = await readSnapshot(admin, runtime);
  if (unadopted?.origin !== "open") return;
  const { leftOut } = await new UserAdministration(admin, runtime).adopt(unadopted.fingerprint);
  for (const reason of leftOut) say(`left out ${reason}`);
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
