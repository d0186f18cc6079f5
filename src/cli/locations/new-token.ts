import { randomBytes } from "node:crypto";
import type { Client } from "../../client/connect.ts";
import { keyFromSeed, publicPartOf, SEED_BYTES } from "../../core/access/keys.ts";
import { formatToken, tokenIn } from "../../core/access/token.ts";
import { assert } from "../../core/base/errors.ts";
import type { Account } from "../../core/wire/generated/messages.ts";

export interface NewToken {
  readonly account: Account;
  readonly token: string;
}

/**
 * Makes an account in a secure cluster, and the token that belongs to it. The secret is not sent to the cluster. `addresses`:
 * the addresses that the client used to connect.
 * @throws QdfsError WRONG_STATE (the cluster is open), ACCESS_DENIED (the client is not an admin), BAD_REQUEST
 */
export async function newToken(
  client: Client,
  addresses: readonly string[],
  wanted: Omit<Account, "key" | "madeAtMs">,
): Promise<NewToken> {
  const seed = randomBytes(SEED_BYTES);
  const account = await client.addAccount({ ...wanted, key: publicPartOf(keyFromSeed(seed)), madeAtMs: Date.now() });
  const own = tokenIn(addresses);
  assert(own !== undefined, "a secure cluster only answers clients that have a token");
  const { supernodes } = client.map;
  const token = formatToken({ ...own, seed, addresses: supernodes.length > 0 ? supernodes : own.addresses });
  return { account, token };
}

/** How long a new DataNode may take to join. */
const NEWCOMER_MS = 3_600_000;

/** The account settings of a short-lived token with which new DataNodes join. */
export function forDataNodes(): Omit<Account, "key" | "madeAtMs"> {
  const name = `datanodes-${randomBytes(2).toString("hex")}`;
  return { name, role: "newcomer", prefixes: ["/"], untilMs: Date.now() + NEWCOMER_MS };
}
