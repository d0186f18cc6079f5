/** What becomes of the root key's service accounts when that key is replaced or revoked. */
import { expect, test } from "bun:test";
import { ROOT_ACCOUNT } from "../../../src/core/cluster/accounts.ts";
import { addServiceAccount, addUser, ensureRootUser, ROOT_USER } from "../../../src/frontends/iam/users/changes.ts";
import { revokingRootAccounts } from "../../../src/frontends/iam/users/root-accounts.ts";
import { NO_LOG, provision } from "../../../src/host/provisioning/provision.ts";
import { startProvisioned } from "../../cli/provisioning/store.ts";

const keyOf = (accessKey: string, secretKey = `secret-of-${accessKey}`) => ({ accessKey, secretKey });

test.concurrent.each([false, true])(
  "only another access key disables the root key's service accounts (secure: %p)",
  async (isSecure) => {
    await using store = await startProvisioned({ isSecure });
    const said: string[] = [];
    const log = { notice() {}, warning: (text: string) => void said.push(text) };
    const start = (rootKey: ReturnType<typeof keyOf>) => provision(store.target, { rootKey, log });
    const disabled = async () =>
      Object.entries((await store.exported()).tables["service-accounts"]).flatMap(([name, { enabled }]) =>
        enabled === false ? name : [],
      );
    await start(keyOf("first-root"));
    await store.users.change(
      ensureRootUser(),
      addUser("anna", "secret-of-anna"),
      addServiceAccount(ROOT_USER, "of-root", keyOf("of-root")),
      addServiceAccount("anna", "of-anna", keyOf("of-anna")),
    );
    await start(keyOf("first-root", "another-secret"));
    expect(await disabled()).toEqual([]);

    await start(keyOf("second-root"));
    expect(await disabled()).toEqual(["of-root"]);
    expect(await store.status(keyOf("of-root"), "GET", "/")).toBe(403);
    expect(said.join()).toContain("are disabled: of-root. To keep one, run: qdfs user enable");

    await store.users.setEnabled("of-root", true);
    await start(keyOf("second-root"));
    expect(await store.status(keyOf("of-root"), "GET", "/")).toBe(200);
  },
);

test("revoking the root key disables its service accounts, and a revocation that is refused does not", async () => {
  await using store = await startProvisioned({ isSecure: true });
  const { target } = store;
  await provision(target, { rootKey: keyOf("first-root") });
  await store.users.change(ensureRootUser(), addServiceAccount(ROOT_USER, "of-root", keyOf("of-root")));
  const isEnabled = async () => (await store.exported()).tables["service-accounts"]["of-root"].enabled !== false;
  const revoke = () => revokingRootAccounts(target, NO_LOG, ROOT_ACCOUNT, () => target.client.removeAccount(ROOT_ACCOUNT));
  await revoke();
  expect(await isEnabled()).toBe(false);
  await store.users.setEnabled("of-root", true);
  await expect(revoke()).rejects.toThrow();
  expect(await isEnabled()).toBe(true);
});
