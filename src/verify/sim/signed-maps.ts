/**
 * The SuperNode of a simulated cluster signs its maps, and the DataNodes their commit counts (P34), as in a secure cluster. A
 * hash is enough for this: nobody in a simulation forges a signature, and a hash is the same in every run.
 */
import { createHash, createPublicKey } from "node:crypto";
import { keyFromSeed } from "../../core/access/keys.ts";
import { checkSignature, signedMap } from "../../core/access/map-signature.ts";
import { S3Secrets } from "../../core/access/s3-keys.ts";
import type { CountKey } from "../../core/access/signed-count.ts";
import { NO_BYTES } from "../../core/base/bytes.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { Random } from "../../core/ports.ts";
import { type Account, type ClusterMap, SecurityMode } from "../../core/wire/generated/messages.ts";
import type { ClusterKeyHolder } from "../../supernode/membership/accounts.ts";

/** The key is never used for authentication, so all servers share it. */
const KEY = keyFromSeed(NO_BYTES);
const PUBLIC_KEY = createPublicKey(KEY).export({ format: "der", type: "spki" });

export function accountOf(name: string, role: Account["role"]): Account {
  return { name, key: PUBLIC_KEY, role, prefixes: ["/"], untilMs: 0, madeAtMs: 0 };
}

/** The fields of a map with which an operator can make tokens. */
export const SECURE: Pick<ClusterMap, "security" | "accounts"> = {
  security: { recovery: NO_BYTES, mode: SecurityMode.SECURE, former: "" },
  accounts: [accountOf("admin", "admin")],
};

export function clusterKey(random: Random): ClusterKeyHolder {
  const certify = () => Promise.reject(new QdfsError("BAD_REQUEST", "simulated servers have no certificates"));
  return { certify, s3: new S3Secrets(KEY, random) };
}

function signatureOf(text: Uint8Array, by = "the SuperNode"): Buffer {
  return createHash("sha256").update(`signed by ${by}\n`).update(text).digest();
}

export function signed(map: ClusterMap): ClusterMap {
  return signedMap(map, (text) => signatureOf(text));
}

/** @throws QdfsError BAD_REQUEST */
export function checkMap(map: ClusterMap): void {
  checkSignature(map, (text, signature) => signatureOf(text).equals(signature), true);
}

/** Copies of a disk have the same key. */
export function countKeyOn(diskId: string): CountKey {
  const sign = (text: Buffer): Buffer => signatureOf(text, diskId);
  return { everyMs: 0, sign, isSigned: (text, signature) => sign(text).equals(signature) };
}
