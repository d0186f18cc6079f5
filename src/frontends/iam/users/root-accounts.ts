/** Ends the service accounts of a root key that is no longer in force, because whoever has stolen it may have created some. */
import type { Client } from "../../../client/client.ts";
import { codeOf, QdfsError, withDetails } from "../../../core/base/errors.ts";
import { andList } from "../../../core/base/text.ts";
import { isRootAccount } from "../../../core/cluster/accounts.ts";
import { S3Keys } from "../keys/s3-keys.ts";
import { readSnapshot } from "./account.ts";
import { UserAdministration } from "./administration.ts";
import { type Change, inBatch, ROOT_USER, updateServiceAccount } from "./changes.ts";
import { serviceAccountsOf, type Users } from "./model.ts";
import type { UsersRuntime } from "./register.ts";

interface RootAccountsAdministrator {
  readonly client: Client;
  readonly runtime: UsersRuntime;
  readonly by?: string | undefined;
}

interface Warnings {
  warning(text: string, fields: object): void;
}

/**
 * Runs `end`, which gives the root key another access key. The accounts are disabled before it, because a repeated
 * call could not tell that the key has changed. They are disabled again after it, because the old key can create more until then.
 */
export async function withRootAccountsDisabled<Result>(
  admin: RootAccountsAdministrator,
  log: Warnings,
  end: () => Promise<Result>,
): Promise<Result> {
  await disableRootAccounts(admin, log);
  const result = await end();
  await disableRootAccounts(admin, log);
  return result;
}

/** Runs `revoke`, which removes the account with this name. If that is the root key, its service accounts end with it. */
export async function revokingRootAccounts<Result>(
  admin: RootAccountsAdministrator,
  log: Warnings,
  name: string,
  revoke: () => Promise<Result>,
): Promise<Result> {
  const keys = new S3Keys(admin.client, admin.runtime);
  const isRoot = isRootAccount(name) && (await keys.canLimit()) && (await keys.list()).some((key) => key.name === name);
  if (!isRoot) return await revoke();
  // This comes first, because a stolen key must be revocable while the users cannot be changed.
  const result = await revoke();
  await disableRootAccounts(admin, log).catch((error: unknown) => {
    if (!(error instanceof QdfsError)) throw error;
    throw withDetails(error, {
      hint: `the root key is revoked, but its service accounts may still work. Find them with \`qdfs user ls\`, and disable them`,
    });
  });
  return result;
}

async function disableRootAccounts({ client, runtime, by }: RootAccountsAdministrator, log: Warnings): Promise<void> {
  const snapshot = await readSnapshot(client, runtime).catch((error: unknown) => {
    // No gateway can read such users either, and the owner needs the new key to repair them.
    if (codeOf(error) !== "CORRUPT") throw error;
    log.warning("the service accounts of the former root key are not disabled, because the users cannot be read", { error });
  });
  if (!snapshot || enabledRootAccounts(snapshot.users).length === 0) return;
  const disable: Change = (users, context) =>
    inBatch(enabledRootAccounts(users).map((accessKey) => updateServiceAccount(accessKey, { isEnabled: false })))(users, context);
  const accessKeys = enabledRootAccounts((await new UserAdministration(client, runtime, by).change(disable)).before);
  if (accessKeys.length === 0) return;
  const what = `the service accounts of the former root key are disabled: ${andList(accessKeys)}`;
  log.warning(`${what}. To keep one, run: qdfs user enable ACCESS_KEY`, { accessKeys });
}

export function enabledRootAccounts(users: Users): readonly string[] {
  return serviceAccountsOf(users, ROOT_USER).flatMap(({ accessKey, isEnabled }) => (isEnabled ? accessKey : []));
}
