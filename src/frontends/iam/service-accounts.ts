/**
 * What a caller may do with service accounts, for the admin API and the web console. A manager may do everything. Any other user
 * sees only its own service accounts, and cannot lift a limit that a manager has set. Pure.
 */
import * as changes from "./users/changes.ts";
import { lockedLimits, withLock } from "./users/key-locks.ts";
import { expiredAmong, type KeyLimit, NO_USERS, type ServiceAccount, serviceAccountsOf, type Users } from "./users/model.ts";
import { isSamePolicy } from "./users/named-policies.ts";
import { UsersError } from "./users/users-error.ts";

/** All users share one register. These limits keep a user that is not a manager from filling it. */
export const OWN_SERVICE_ACCOUNTS_MAX = 50;
const OWN_POLICY_BYTES_MAX = 4_096;
/** The number of deleted service accounts of one user whose locks are kept. */
export const RESERVED_KEYS_MAX = 100;

/** The name of the calling user, or undefined if the caller is a manager. */
export type Owner = string | undefined;
type Settings = changes.ServiceAccountSettings;

const ONLY_A_MANAGER: Readonly<Record<KeyLimit, string>> = {
  isEnabled: "A manager has disabled this service account, so only a manager can enable it.",
  policy: "A manager has set the policy of this service account, so only a manager can change it.",
  expiresAtMs: "A manager has set the expiry of this service account, so only a manager can extend it.",
};

/** @throws UsersError NoSuchServiceAccount, also for the service account of another user */
export function requireVisible(owner: Owner, all: Users, accessKey: string): ServiceAccount {
  const isVisible = owner === undefined || all.serviceAccounts.get(accessKey)?.user === owner;
  return changes.requireServiceAccount(isVisible ? all : NO_USERS, accessKey);
}

/** Only a manager chooses `user`. Any other caller gets the service account itself. */
export function addAs(
  owner: Owner,
  user: string,
  accessKey: string,
  settings: Settings & { readonly secretKey: string },
): changes.Change {
  if (owner === undefined) return changes.addServiceAccount(user, accessKey, settings);
  return (before, context) => {
    requireSmallPolicy(settings);
    const all = makeRoom(owner)(before, context);
    const after = changes.addServiceAccount(owner, accessKey, settings, "owner")(all, context);
    if (!all.keyLocks?.some((lock) => lock.accessKey === accessKey)) return after;
    throw new UsersError("LimitedByManager", "A manager had limited this access key, so only a manager can create it again.");
  };
}

export function updateAs(owner: Owner, accessKey: string, settings: Settings): changes.Change {
  if (owner === undefined) return changes.updateServiceAccount(accessKey, settings);
  return (before, context) => {
    const account = requireVisible(owner, before, accessKey);
    const { isEnabled, policy, expiresAtMs = account.expiresAtMs } = settings;
    const lifts = {
      isEnabled: isEnabled === true,
      policy: policy !== undefined && !isSamePolicy(policy ?? "", account.policy ?? ""),
      expiresAtMs: expiresAtMs === 0 || expiresAtMs > account.expiresAtMs,
    };
    const locked = lockedLimits(before, account);
    const lifted = locked.find((limit) => lifts[limit]);
    if (lifted !== undefined) throw new UsersError("LimitedByManager", ONLY_A_MANAGER[lifted]);
    // Clients send unchanged settings along. The manager's text of the policy stays then.
    const allowed = locked.includes("policy") ? { ...settings, policy: undefined } : settings;
    requireSmallPolicy(allowed);
    return changes.updateServiceAccount(accessKey, allowed, "owner")(before, context);
  };
}

/** When the owner deletes a service account, its lock stays. Otherwise the owner could create the same key without its limits. */
export function removeAs(owner: Owner, accessKey: string): changes.Change {
  if (owner === undefined) return changes.removeServiceAccount(accessKey);
  return (before, context) => {
    const account = requireVisible(owner, before, accessKey);
    const after = withLock(changes.removeServiceAccount(accessKey)(before, context), account, lockedLimits(before, account));
    const reserved = after.keyLocks?.filter((lock) => lock.user === owner && !after.serviceAccounts.has(lock.accessKey)) ?? [];
    return reserved.slice(0, -RESERVED_KEYS_MAX).reduce((all, lock) => withLock(all, lock, []), after);
  };
}

/** At the limit, a new service account replaces the one that expired first. */
function makeRoom(owner: string): changes.Change {
  return (before, context) => {
    const accounts = serviceAccountsOf(before, owner);
    if (accounts.length < OWN_SERVICE_ACCOUNTS_MAX) return before;
    const expired = expiredAmong(accounts, context.nowMs);
    if (expired[0] !== undefined && accounts.length - expired.length < OWN_SERVICE_ACCOUNTS_MAX)
      return removeAs(owner, expired[0].accessKey)(before, context);
    const message = `A user can create up to ${OWN_SERVICE_ACCOUNTS_MAX} service accounts. A manager can add more.`;
    throw new UsersError("LimitExceeded", message);
  };
}

function requireSmallPolicy({ policy }: Settings): void {
  if (Buffer.byteLength(policy ?? "") <= OWN_POLICY_BYTES_MAX) return;
  const message = `Only a manager can give a service account a policy of more than ${OWN_POLICY_BYTES_MAX} bytes.`;
  throw new UsersError("PolicyTooLarge", message);
}
