/** Ends the service accounts of a root key that is replaced, because whoever has stolen that key may have created some. */
import { codeOf } from "../../core/base/errors.ts";
import { andList } from "../../core/base/text.ts";
import { readSnapshot } from "../../frontends/iam/users/account.ts";
import { UserAdministration } from "../../frontends/iam/users/administration.ts";
import { type Change, inBatch, ROOT_USER, updateServiceAccount } from "../../frontends/iam/users/changes.ts";
import { serviceAccountsOf, type Users } from "../../frontends/iam/users/model.ts";
import type { Administrator } from "./administrator.ts";
import type { StartLog } from "./start-record.ts";

/**
 * Runs `replace`, which gives the root key another access key. The accounts are disabled before it, because a repeated call could
 * not tell that the key has changed. They are disabled again after it, because the old key can create more until then.
 */
export async function withRootAccountsDisabled(
  admin: Administrator,
  log: StartLog,
  replace: () => Promise<unknown>,
): Promise<void> {
  await disableRootAccounts(admin, log);
  await replace();
  await disableRootAccounts(admin, log);
}

async function disableRootAccounts({ client, runtime, by }: Administrator, log: StartLog): Promise<void> {
  const snapshot = await readSnapshot(client, runtime).catch((error: unknown) => {
    // No gateway can read such users either, and the owner needs the new key to repair them.
    if (codeOf(error) !== "CORRUPT") throw error;
    log.warning("the service accounts of the former root key are not disabled, because the users cannot be read", { error });
  });
  if (!snapshot || enabledIn(snapshot.users).length === 0) return;
  const disable: Change = (users, context) =>
    inBatch(enabledIn(users).map((accessKey) => updateServiceAccount(accessKey, { isEnabled: false })))(users, context);
  const accessKeys = enabledIn((await new UserAdministration(client, runtime, by).change(disable)).before);
  if (accessKeys.length === 0) return;
  const what = `the root key has another access key, so its service accounts are disabled: ${andList(accessKeys)}`;
  log.warning(`${what}. To keep one, run: qdfs user enable ACCESS_KEY`, { accessKeys });
}

function enabledIn(users: Users): readonly string[] {
  return serviceAccountsOf(users, ROOT_USER).flatMap(({ accessKey, isEnabled }) => (isEnabled ? accessKey : []));
}
