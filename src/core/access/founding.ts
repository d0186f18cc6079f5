/** Makes the keys of a new secure cluster, and its first accounts. Keys and certificates are in PEM. */
import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import { SECRET_ACCOUNT } from "../cluster/accounts.ts";
import type { Random, Runtime } from "../ports.ts";
import type { Account, ClusterMap, Security, SecurityMode } from "../wire/generated/messages.ts";
import { makeCaCertificate, makeServerCertificate } from "./certificates.ts";
import { adminSeedOf } from "./cluster-secret.ts";
import { keyFromSeed, newTlsKey, pemOf, publicPartOf, SEED_BYTES } from "./keys.ts";
import { formatRecoveryKey, RECOVERY_BYTES, sealedForRecovery } from "./recovery-key.ts";
import { NONCE_BYTES } from "./sealing.ts";
import { fingerprintOf, formatToken } from "./token.ts";

/** How long the first DataNodes can join. Later ones get a new token. */
const NEWCOMER_MS = 3_600_000;
const SERIAL_DIGITS = 16;

export interface ServerCertificate {
  readonly certificate: string;
  readonly tlsKey: string;
}

/** The cluster's CA certificate and private key. Whoever has them can act as its SuperNode. */
export interface ClusterKeys {
  readonly ca: string;
  readonly key: string;
}

export async function clusterKeysOf(key: KeyObject): Promise<ClusterKeys> {
  return { ca: await makeCaCertificate(key), key: pemOf(key) };
}

/** A certificate with its key, for a server that has the cluster's keys. */
export async function issueServerCertificate(server: string, keys: ClusterKeys, random: Random): Promise<ServerCertificate> {
  const tlsKey = newTlsKey();
  return { certificate: await certificateFor(server, createPublicKey(tlsKey), keys, random), tlsKey: pemOf(tlsKey) };
}

export async function certificateFor(
  server: string,
  publicKey: KeyObject,
  keys: ClusterKeys,
  random: Random,
  aliases: readonly string[] = [],
): Promise<string> {
  const { ca, key } = keys;
  return await makeServerCertificate({
    clusterKey: createPrivateKey(key),
    ca,
    server,
    aliases,
    publicKey,
    serial: random.hex(SERIAL_DIGITS),
  });
}

/** What an operator must keep of a new cluster. It is shown once. */
export interface FoundingSecrets {
  readonly security: Security;
  readonly accounts: readonly Account[];
  /** The token of the first administrator. */
  readonly admin: string;
  /** The token with which DataNodes join. */
  readonly join: string;
  readonly recoveryKey: string;
}

/** `address`: HOST:PORT of the SuperNode. `before`: who may go on using the cluster although it gets a new key. */
export function found(
  { ca, key }: ClusterKeys,
  mode: SecurityMode,
  address: string,
  { random, clock }: Pick<Runtime, "random" | "clock">,
  before: Pick<ClusterMap, "security" | "accounts"> = {},
): FoundingSecrets {
  const wallMs = clock.wallMs();
  const draw = (bytes: number): Buffer => Buffer.from(random.hex(2 * bytes), "hex");
  const recoveryKey = formatRecoveryKey(draw(RECOVERY_BYTES));
  const accounts = [...(before.accounts ?? [])];
  const token = (wanted: string, role: Account["role"], untilMs: number): string => {
    const seed = draw(SEED_BYTES);
    let name = wanted;
    for (let next = 2; accounts.some((other) => other.name === name); next += 1) name = `${wanted}-${next}`;
    accounts.push({ name, key: publicPartOf(keyFromSeed(seed)), role, prefixes: ["/"], untilMs, madeAtMs: wallMs });
    return formatToken({ fingerprint: fingerprintOf(ca), seed, addresses: [address] });
  };
  const admin = token("admin", "admin", 0);
  const join = token("first-datanodes", "newcomer", wallMs + NEWCOMER_MS);
  return {
    security: { ...before.security, recovery: sealedForRecovery(key, recoveryKey, draw(NONCE_BYTES)), mode },
    accounts,
    admin,
    join,
    recoveryKey,
  };
}

/**
 * As `found`, for `qdfs server`: the cluster secret is the recovery key, and the administrator's account is derived from it. They
 * replace those of an earlier secret. No token for DataNodes is made, because each machine makes its own.
 */
export function foundWithSecret(
  { ca, key }: ClusterKeys,
  secret: string,
  { mode, address, before }: { mode: SecurityMode; address: string; before: Pick<ClusterMap, "security" | "accounts"> },
  { random, clock }: Pick<Runtime, "random" | "clock">,
): FoundingSecrets {
  const seed = adminSeedOf(secret);
  const rights = { role: "admin", prefixes: ["/"], untilMs: 0 } as const;
  const account = { name: SECRET_ACCOUNT, key: publicPartOf(keyFromSeed(seed)), ...rights, madeAtMs: clock.wallMs() };
  const recovery = sealedForRecovery(key, secret, Buffer.from(random.hex(2 * NONCE_BYTES), "hex"));
  return {
    security: { ...before.security, recovery, mode },
    accounts: [...(before.accounts ?? []).filter(({ name }) => name !== SECRET_ACCOUNT), account],
    admin: formatToken({ fingerprint: fingerprintOf(ca), seed, addresses: [address] }),
    join: "",
    recoveryKey: secret,
  };
}
