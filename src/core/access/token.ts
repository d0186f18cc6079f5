/**
 * The token for a secure cluster: `qdfs1-…@HOST:PORT`. It is used wherever an open cluster takes a plain address. It holds a
 * fingerprint of the cluster key, so that nobody can pose as the cluster, and the seed of the caller's key (keys.ts). Users,
 * services and new DataNodes all get this kind of token.
 */
import { createHash, X509Certificate } from "node:crypto";
import { QdfsError } from "../base/errors.ts";
import { publicPartOf, SEED_BYTES } from "./keys.ts";

const FINGERPRINT_BYTES = 16;
const TOKEN = /^qdfs1-([\w-]{43})@(.+)$/;

export interface Token {
  readonly fingerprint: Uint8Array;
  readonly seed: Uint8Array;
  /** HOST:PORT of servers of the cluster, at least one. */
  readonly addresses: readonly string[];
}

/** The fingerprint of the cluster key. `ca`: the cluster's certificate in PEM. */
export function fingerprintOf(ca: string): Buffer {
  return createHash("sha256").update(publicPartOf(ca)).digest().subarray(0, FINGERPRINT_BYTES);
}

/**
 * The cluster's certificate, if the text begins with it. Only that one is returned, because TLS would also trust any that follow
 * it. Undefined: it has another fingerprint, somebody has changed the rest of it, or it is not a certificate.
 */
export function certificateIn(text: string, fingerprint: Uint8Array): string | undefined {
  try {
    const certificate = new X509Certificate(text);
    const ca = certificate.toString().trimEnd();
    return fingerprintOf(ca).equals(fingerprint) && certificate.verify(certificate.publicKey) ? ca : undefined;
  } catch {
    return undefined;
  }
}

export function formatToken({ fingerprint, seed, addresses }: Token): string {
  const secret = Buffer.concat([fingerprint, seed]).toString("base64url");
  return `qdfs1-${secret}@${addresses.join(",")}`;
}

/** Undefined: these are the addresses of an open cluster. @throws QdfsError BAD_USAGE. The message does not show the token */
export function tokenIn(addresses: readonly string[]): Token | undefined {
  const text = addresses.join(",");
  if (!text.includes("@")) return undefined;
  const [, secret = "", rest = ""] = TOKEN.exec(text) ?? [];
  const bytes = Buffer.from(secret, "base64url");
  if (bytes.length !== FINGERPRINT_BYTES + SEED_BYTES) throw new QdfsError("BAD_USAGE", "the token is damaged; copy all of it");
  return {
    fingerprint: bytes.subarray(0, FINGERPRINT_BYTES),
    seed: bytes.subarray(FINGERPRINT_BYTES),
    addresses: rest.split(","),
  };
}

/** The addresses without the secret, so that they can be shown. `given`: as for tokenIn. @throws QdfsError BAD_USAGE */
export function addressesIn(given: readonly string[]): readonly string[] {
  return tokenIn(given)?.addresses ?? given;
}

/** The certificate of the server at this address does not belong to the token's cluster. */
export function otherCluster(address: string): QdfsError {
  const why = `the server at ${address} does not belong to the token's cluster`;
  return new QdfsError("ACCESS_DENIED", `${why}. Check the address, or log in with a token of that cluster: qdfs login`, {
    address,
  });
}
