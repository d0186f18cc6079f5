/**
 * The accounts of one machine: an administrator, and its S3 gateway. Each machine has its own, so that one can be revoked alone.
 * The machine stores only the administrator's token, from which that of the gateway is derived.
 */
import { createHmac, randomBytes } from "node:crypto";
import { keyFromSeed, keyIdOf, publicPartOf, SEED_BYTES } from "../../access/keys.ts";
import { formatToken, type Token, tokenIn } from "../../access/token.ts";
import { assert } from "../../base/errors.ts";
import type { Client } from "../../client/client.ts";
import type { Account } from "../../wire/messages.ts";

/** How long a new DataNode may take to join. After that, it is started with a new token. */
const JOIN_MS = 3_600_000;

export function parseToken(text: string): Token {
  const token = tokenIn([text]);
  assert(token !== undefined, "a machine has a token");
  return token;
}

/** Creates the accounts of a machine, and returns its token. `admin` is the token with which the client has connected. */
export async function addMachineAccounts(client: Client, admin: Token, machine: string): Promise<string> {
  const token = { ...admin, seed: randomBytes(SEED_BYTES) };
  await addAccount(client, token, nameOf("machine-", machine, token), "admin");
  await ensureGatewayAccount(client, token, machine);
  return formatToken(token);
}

/** Revokes the accounts that a machine has made under this name. */
export async function removeMachineAccounts(client: Client, machine: string): Promise<void> {
  for (const { name } of await client.accounts())
    if (/^(?:machine|gateway)-(.*)-[\da-f]{6}$/.exec(name)?.[1] === labelOf(machine)) await client.removeAccount(name);
}

/** Returns the token of the machine's gateway, and creates its account if that is missing. */
export async function ensureGatewayAccount(client: Client, own: Token, machine: string): Promise<string> {
  const token = { ...own, seed: createHmac("sha256", own.seed).update("gateway").digest().subarray(0, SEED_BYTES) };
  const name = nameOf("gateway-", machine, own);
  if ((await client.accounts()).every((account) => account.name !== name)) await addAccount(client, token, name, "gateway");
  return formatToken(token);
}

/** Creates the token with which one DataNode gets its keys. It replaces an earlier token for the same slot. */
export async function addJoinAccount(client: Client, own: Token, machine: string, slot: number) {
  const token = { ...own, seed: randomBytes(SEED_BYTES) };
  const name = `${nameOf("join-", machine, own)}-${slot}`;
  await addAccount(client, token, name, "newcomer", JOIN_MS);
  return { name, token: formatToken(token) };
}

/**
 * The name has a part of the key's ID, because a machine that was set up again must not replace the accounts of its old disks.
 */
function nameOf(prefix: string, machine: string, { seed }: Token): string {
  const id = keyIdOf(publicPartOf(keyFromSeed(seed))).slice(0, 6);
  return `${prefix}${labelOf(machine)}-${id}`;
}

function labelOf(machine: string): string {
  return machine.replaceAll(/[^\w.-]/g, "-").slice(0, 40);
}

async function addAccount(client: Client, { seed }: Token, name: string, role: Account["role"], validMs = 0): Promise<void> {
  const madeAtMs = Date.now();
  const untilMs = validMs === 0 ? 0 : madeAtMs + validMs;
  await client.addAccount({ name, role, key: publicPartOf(keyFromSeed(seed)), prefixes: ["/"], untilMs, madeAtMs });
}
