/**
 * The credential for the gRPC service Files: `qdfs-files1:KEY.EXPIRY.SIGNATURE`. The holder of a token signs it with the token's
 * key, so the token does not travel, and the cluster stores nothing. Only Files takes it from a client. The server passes it on
 * after its own proof, so that every other server checks it again (gatekeeper.ts).
 */
import type { KeyObject } from "node:crypto";
import { QdfsError } from "../base/errors.ts";
import type { Grant } from "../ports.ts";
import { isSigned, keyIdOf, publicPartOf, signatureOf } from "./keys.ts";
import { identityOf } from "./table.ts";

/** The names of accounts have no colon, so a credential is never taken for the owner of an S3 key. */
const CREDENTIAL = /^qdfs-files1:([0-9a-f]{16})\.([1-9]\d{0,15})\.([\w-]{86})$/;

export const CREDENTIAL_ADVICE = "Get a credential with `qdfs token credential`";

export interface FileCredential {
  readonly keyId: string;
  /** When it expires, in cluster time. */
  readonly untilMs: number;
  readonly signature: string;
}

function signedText(untilMs: number): Buffer {
  return Buffer.from(`qdfs file operations until ${untilMs}\n`);
}

/** `untilMs` must be a positive integer. */
export function deriveCredential(key: KeyObject, untilMs: number): string {
  return `qdfs-files1:${keyIdOf(publicPartOf(key))}.${untilMs}.${signatureOf(signedText(untilMs), key).toString("base64url")}`;
}

/** Verifies nothing. Returns undefined if the text is not a credential. */
export function parseCredential(text: string): FileCredential | undefined {
  const [, keyId, until, signature = ""] = CREDENTIAL.exec(text) ?? [];
  return keyId === undefined ? undefined : { keyId, untilMs: Number(until), signature };
}

export function isDerivedFrom({ untilMs, signature }: FileCredential, publicKey: Uint8Array): boolean {
  return isSigned(signedText(untilMs), Buffer.from(signature, "base64url"), publicKey);
}

/** The role that a credential of this account has. @throws QdfsError ACCESS_DENIED: such an account cannot have one */
export function fileRoleOf(grant: Grant): "reader" | "writer" {
  if (grant.role === "reader") return "reader";
  if (grant.role === "writer" || grant.role === "admin") return "writer";
  throw new QdfsError("ACCESS_DENIED", `${identityOf(grant)}. A credential needs the token of a reader, a writer or an admin`);
}

/** The text after the scheme of `authorization: Bearer …`. Returns undefined for other schemes. */
export function bearerIn(authorization: string | null | undefined): string | undefined {
  return /^bearer +(\S+)$/i.exec(authorization ?? "")?.[1];
}
