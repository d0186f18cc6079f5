/** Records which limits of a service account a manager has set, so that its owner cannot lift them. Pure. */

import { isDeepStrictEqual } from "node:util";
import { findLock, replacedLock } from "./draft.ts";
import { KEY_LIMITS, type KeyLimit, type KeyLock, type ServiceAccount, type Users } from "./model.ts";

/** The limits that the service account has, whoever has set them. */
export function limitsOn({ isEnabled, policy, expiresAtMs }: ServiceAccount): readonly KeyLimit[] {
  const has = { isEnabled: !isEnabled, policy: policy !== undefined, expiresAtMs: expiresAtMs !== 0 };
  return KEY_LIMITS.filter((limit) => has[limit]);
}

/** The limits that a manager has set. An old lock may name a limit that has been lifted. */
export function lockedLimits({ keyLocks = [] }: Users, account: ServiceAccount): readonly KeyLimit[] {
  const lock = findLock(keyLocks, account.accessKey);
  return limitsOn(account).filter((limit) => lock?.user === account.user && lock.limits.includes(limit));
}

/** Replaces the lock of an access key. Without limits, it removes the lock. Returns `all` itself if nothing changes. */
export function withLock(all: Users, { accessKey, user }: Omit<KeyLock, "limits">, limits: readonly KeyLimit[]): Users {
  const { keyLocks = [] } = all;
  const old = findLock(keyLocks, accessKey);
  const lock = limits.length === 0 ? undefined : { accessKey, user, limits };
  return isDeepStrictEqual(old, lock) ? all : { ...all, keyLocks: replacedLock(keyLocks, old, lock) };
}

/** Locks every limit of these service accounts. */
export function locksFor(accounts: Iterable<ServiceAccount>): readonly KeyLock[] {
  return [...accounts]
    .map((account) => ({ accessKey: account.accessKey, user: account.user, limits: limitsOn(account) }))
    .filter(({ limits }) => limits.length > 0);
}
