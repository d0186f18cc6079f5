/**
 * The keys with which callers prove who they are. DataNodes, people and services have Ed25519 keys, each made from a short seed
 * that fits into a token. The cluster has a P-256 key, because it also signs certificates. Public keys are in SPKI, DER.
 */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign,
  verify,
  X509Certificate,
} from "node:crypto";
import { messageOf, QdfsError } from "../base/errors.ts";
import { certifiedIn } from "./server-names.ts";

/** What a server of a secure cluster has. Everything but the name is in PEM. */
export interface ServerKeys {
  /** As in "dn-3". */
  readonly server: string;
  /** The certificate of the cluster. */
  readonly ca: string;
  readonly certificate: string;
  /** The private key of the certificate. */
  readonly tlsKey: string;
  /** The private key with which this server proves who it is. A SuperNode has the cluster key. */
  readonly key: string;
  /** IDs of the tokens with which a DataNode has enrolled. It never uses one twice. */
  readonly tokens?: readonly string[];
}

/** The server's name in its certificate. */
export function certifiedNameOf({ certificate, server }: ServerKeys): string {
  return certifiedIn(new X509Certificate(certificate).subjectAltName?.replace(/^DNS:/, "") ?? "") ?? server;
}

export const SEED_BYTES = 16;

/** The prefix of the 32 secret bytes of an Ed25519 key in PKCS 8 (RFC 8410). */
const ED25519 = Buffer.from("302e020100300506032b657004220420", "hex");
/** The prefix of an Ed25519 public key in SPKI. Any 32 bytes can follow. */
const ED25519_PUBLIC = Buffer.from("302a300506032b6570032100", "hex");
const ED25519_PUBLIC_BYTES = 44;

export function keyFromSeed(seed: Uint8Array): KeyObject {
  const secret = createHash("sha256").update("qdfs member key\n").update(seed).digest();
  return createPrivateKey({ key: Buffer.concat([ED25519, secret]), format: "der", type: "pkcs8" });
}

/** A new key that needs no seed, because it stays in a file. */
export function newMemberKey(): KeyObject {
  return generateKeyPairSync("ed25519").privateKey;
}

/** Whether this can be the public key of a DataNode, a person or a service. */
export function isMemberKey(publicKey: Uint8Array): boolean {
  return publicKey.length === ED25519_PUBLIC_BYTES && ED25519_PUBLIC.equals(publicKey.subarray(0, ED25519_PUBLIC.length));
}

/** A key for a cluster, or for a certificate. */
export function newTlsKey(): KeyObject {
  return generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;
}

export function pemOf(key: KeyObject): string {
  return key.export({ type: "pkcs8", format: "pem" }).toString();
}

/** The public part of a private key, or of the key in a certificate (PEM). */
export function publicPartOf(key: KeyObject | string): Buffer {
  return createPublicKey(key).export({ format: "der", type: "spki" });
}

/** The ID of a public key: the first 16 hex digits of its SHA-256. */
export function keyIdOf(publicKey: Uint8Array): string {
  return createHash("sha256").update(publicKey).digest("hex").slice(0, 16);
}

function hashFor(key: KeyObject): string | null {
  return key.asymmetricKeyType === "ed25519" ? null : "sha256";
}

/**
 * The text that a joining DataNode signs with its own key to get a certificate for `tlsKey`. Without this proof of possession, it
 * could present somebody else's public key as its own.
 */
export function textForTlsKey(tlsKey: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from("qdfs TLS key\n"), tlsKey]);
}

export function signatureOf(text: Uint8Array, key: KeyObject): Buffer {
  return sign(hashFor(key), text, key);
}

/** @throws QdfsError CORRUPT: this is no public key, or one that cannot sign, such as X25519 */
export function isSigned(text: Uint8Array, signature: Uint8Array, publicKey: Uint8Array): boolean {
  try {
    const key = createPublicKey({ key: Buffer.from(publicKey), format: "der", type: "spki" });
    return verify(hashFor(key), text, key, signature);
  } catch (error) {
    throw new QdfsError("CORRUPT", `a public key is damaged: ${messageOf(error)}`);
  }
}
