/** The accounts of a machine whose plain directories become the first of several machines. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { SEED_BYTES } from "../../../../src/core/access/keys.ts";
import {
  addMachineAccounts,
  isAccountOf,
  parseToken,
  replaceMachineAccounts,
} from "../../../../src/host/supervisor/machines/machine-accounts.ts";
import { LOCAL_MACHINE } from "../../../../src/host/supervisor/machines/machine-list.ts";

const ADMIN = { addresses: ["127.0.0.1:7000"], fingerprint: randomBytes(16), seed: randomBytes(SEED_BYTES) };

test.each([false, true])("a growth keeps the key that running mounts use, unless it was revoked (%p)", async (isRevoked) => {
  const accounts = new Map();
  const client = {
    accounts: async () => [...accounts.values()],
    addAccount: async (account) => accounts.set(account.name, account),
    removeAccount: async (name) => accounts.delete(name),
  };
  const former = parseToken(await addMachineAccounts(client, ADMIN, LOCAL_MACHINE));
  if (isRevoked) accounts.delete(accounts.values().find((account) => isAccountOf(account, former)).name);
  await replaceMachineAccounts(client, ADMIN, "node1", former); // a growth that was interrupted
  const token = parseToken(await replaceMachineAccounts(client, ADMIN, "node1", former));
  expect([...accounts.keys()].map((name) => name.replace(/-\w+$/, "")).sort()).toEqual(["gateway-node1", "machine-node1"]);
  expect(accounts.values().some((account) => isAccountOf(account, token))).toBe(true);
  expect(accounts.values().some((account) => isAccountOf(account, former))).toBe(!isRevoked);
});
