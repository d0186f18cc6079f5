/**
 * Certificates for TLS. The cluster's own key signs the certificates of its servers, which contain their names (server-names.ts).
 * Only servers load this file, because the library takes time to load.
 *
 * Validity begins in 1970 and ends far in the future. So wrong clocks, or a cluster that was off for years, do no harm. A server
 * that must not take part any more is removed from the access list.
 */
import "reflect-metadata"; // the library below needs it first
import { createPublicKey, type KeyObject } from "node:crypto";
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from "@peculiar/x509";
import { tlsNameOf } from "./server-names.ts";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;
const VALIDITY = { notBefore: new Date("1970-01-01T00:00:00Z"), notAfter: new Date("2049-12-31T23:59:59Z") };
const SERIAL_DIGITS = 16;
const NAME = "CN=qdfs cluster";

/**
 * The certificate of a cluster's CA, in PEM. Any other certificate made with the same key is equivalent. `by`: the key that signs
 * it. If this is the key of another CA, whoever trusts that CA also trusts this one.
 */
export async function makeCaCertificate(clusterKey: KeyObject, by = clusterKey): Promise<string> {
  const isRoot = by === clusterKey;
  const publicKey = await forChecking(createPublicKey(clusterKey));
  const certificate = await X509CertificateGenerator.create({
    serialNumber: isRoot ? "01" : "02",
    subject: NAME,
    issuer: NAME,
    ...VALIDITY,
    signingAlgorithm: ALGORITHM,
    signingKey: await forSigning(by),
    publicKey,
    extensions: [
      new BasicConstraintsExtension(true, isRoot ? 1 : 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign, true),
      await SubjectKeyIdentifierExtension.create(publicKey),
      await AuthorityKeyIdentifierExtension.create(await forChecking(createPublicKey(by))),
    ],
  });
  return certificate.toString("pem");
}

export interface ServerCertificate {
  readonly clusterKey: KeyObject;
  readonly ca: string;
  /** See server-names.ts. */
  readonly server: string;
  /** Further TLS names. A stored certificate must have none, because `certifiedNameOf` expects one name. */
  readonly aliases?: readonly string[];
  readonly publicKey: KeyObject;
  /** Unique in the cluster. Hex digits. */
  readonly serial: string;
}

/** The certificate of a server, in PEM. */
export async function makeServerCertificate(options: ServerCertificate): Promise<string> {
  const { clusterKey, ca, server, aliases = [], publicKey, serial } = options;
  const certificate = await X509CertificateGenerator.create({
    serialNumber: `01${serial.slice(0, SERIAL_DIGITS)}`, // positive, and without leading zeros
    subject: `CN=${server}`,
    issuer: new X509Certificate(ca).subject,
    ...VALIDITY,
    signingAlgorithm: ALGORITHM,
    signingKey: await forSigning(clusterKey),
    publicKey: await forChecking(publicKey),
    extensions: [
      new SubjectAlternativeNameExtension([tlsNameOf(server), ...aliases].map((value) => ({ type: "dns", value }))),
      // While a cluster gets a new key, there are two CAs of the same name. This says which of them is the signer.
      await AuthorityKeyIdentifierExtension.create(await forChecking(createPublicKey(clusterKey))),
    ],
  });
  return certificate.toString("pem");
}

async function forSigning(key: KeyObject): Promise<CryptoKey> {
  return await crypto.subtle.importKey("pkcs8", key.export({ type: "pkcs8", format: "der" }), ALGORITHM, false, ["sign"]);
}

async function forChecking(key: KeyObject): Promise<CryptoKey> {
  return await crypto.subtle.importKey("spki", key.export({ type: "spki", format: "der" }), ALGORITHM, true, ["verify"]);
}
