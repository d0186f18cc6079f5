import { createHmac, randomBytes } from "node:crypto";
import { keyFromSeed, publicPartOf, SEED_BYTES } from "../../access/keys.ts";
import { formatToken, tokenIn } from "../../access/token.ts";
import { assert } from "../../base/errors.ts";
import type { Client } from "../../client/connect.ts";
import type { Account } from "../../wire/access-messages.ts";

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

export interface S3KeyPair {
  readonly accessKey: string;
  readonly secretKey: string;
}

/**
 * Makes an account for S3 clients. `pair`: a key pair that they already use.
 * @throws as newToken; ALREADY_EXISTS: another account has this access key
 */
export async function newS3Key(
  client: Client,
  wanted: Omit<Account, "key" | "madeAtMs">,
  pair: S3KeyPair = drawnPair(randomBytes(SEED_BYTES)),
): Promise<{ readonly account: Account } & S3KeyPair> {
  const { accessKey, secretKey } = pair;
  // An older SuperNode would make the key without that right.
  if (wanted.policies) await client.requireStoreLevel(1, "a key can have the right to change policies");
  const s3 = { accessKey, secret: new Uint8Array(0) };
  const account = await client.addAccount({ ...wanted, key: new Uint8Array(0), madeAtMs: Date.now(), s3 }, secretKey);
  return { account, ...pair };
}

/** The same seed yields the same access key. */
export function drawnPair(seed: Uint8Array): S3KeyPair {
  const digits = createHmac("sha512", seed).update("S3 access key").digest("hex");
  return { accessKey: `QDFS${digits.slice(0, 16).toUpperCase()}`, secretKey: digits.slice(16, 56) };
}

/** How long a new DataNode may take to join. */
const NEWCOMER_MS = 3_600_000;

/** What a token for new DataNodes is for. */
export function forDataNodes(): Omit<Account, "key" | "madeAtMs"> {
  const name = `datanodes-${randomBytes(2).toString("hex")}`;
  return { name, role: "newcomer", prefixes: ["/"], untilMs: Date.now() + NEWCOMER_MS };
}
