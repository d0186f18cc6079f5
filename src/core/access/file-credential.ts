/**
 * The credential for the gRPC service Files: `qdfs-files1:KEY.EXPIRY.SIGNATURE.SEED`. The seed makes a temporary key, which the
 * token's key signs together with the expiry. So the token does not travel, and the cluster stores nothing.
 *
 * The server that a client calls keeps the seed to itself. It signs its own name with the temporary key, and sends this
 * *delegation* after its own proof (proof.ts). Other servers check the delegation, but cannot use it themselves.
 *
 * Our own commands send a *bound credential* instead: `DELEGATION~SIGNATURE`, where the temporary key signs the name in the
 * server's certificate. No other server accepts it. They cannot know of revocations, and might be talking to a stolen DataNode.
 */
import type { KeyObject } from "node:crypto";
import { QdfsError } from "../base/errors.ts";
import type { Grant } from "../ports.ts";
import { isMemberKey, isSigned, keyFromSeed, keyIdOf, publicPartOf, signatureOf } from "./keys.ts";
import { isSuperNode, partsOf } from "./server-names.ts";
import { identityOf } from "./table.ts";

const CREDENTIAL = /^qdfs-files1:([0-9a-f]{16})\.([1-9]\d{0,15})\.([\w-]{86})\.([\w-]{22})$/;
/** The names of accounts have no colon, so a delegation is never taken for the owner of an S3 key. */
const DELEGATION = /^delegated:([0-9a-f]{16})\.([1-9]\d{0,15})\.([\w-]{86})\.([\w-]{59})\.([\w-]{86})$/;
const BINDING = /~([\w-]{86})$/;

/** All SuperNodes prove themselves with the cluster key, so a delegation to one of them has this name. */
export const ANY_SUPERNODE = "sn";

const encoded = (bytes: Uint8Array): string => Buffer.from(bytes).toString("base64url");
const decoded = (text = ""): Buffer => Buffer.from(text, "base64url");

function grantingText(temporaryKey: Uint8Array, untilMs: number): Buffer {
  return Buffer.from(`qdfs file operations by ${encoded(temporaryKey)} until ${untilMs}\n`);
}

function delegatingText(server: string): Buffer {
  return Buffer.from(`qdfs file operations through ${server}\n`);
}

function bindingText(certified: string): Buffer {
  return Buffer.from(`qdfs file operations requested from ${certified}\n`);
}

/** The name of a server's account. `certified` is the name in its certificate. */
export function accountOfServer(certified: string): string {
  return isSuperNode(certified) ? ANY_SUPERNODE : (partsOf(certified)?.server ?? "");
}

/** `untilMs` is a positive integer, in cluster time. `seed` has SEED_BYTES random bytes. */
export function deriveCredential(key: KeyObject, untilMs: number, seed: Uint8Array): string {
  const signature = signatureOf(grantingText(publicPartOf(keyFromSeed(seed)), untilMs), key);
  return `qdfs-files1:${keyIdOf(publicPartOf(key))}.${untilMs}.${encoded(signature)}.${encoded(seed)}`;
}

/** The delegation to the server whose account has this name. Verifies nothing. Returns undefined if this is no credential. */
export function delegationOf(credential: string, server: string): string | undefined {
  const [, keyId, until, granting, seed] = CREDENTIAL.exec(credential) ?? [];
  if (seed === undefined) return undefined;
  const key = keyFromSeed(decoded(seed));
  const delegating = signatureOf(delegatingText(server), key);
  return `delegated:${keyId}.${until}.${granting}.${encoded(publicPartOf(key))}.${encoded(delegating)}`;
}

/** Like `deriveCredential`, but only the server whose certificate has the name `certified` accepts the result. */
export function deriveBoundCredential(key: KeyObject, untilMs: number, seed: Uint8Array, certified: string): string {
  const delegation = delegationOf(deriveCredential(key, untilMs, seed), accountOfServer(certified));
  return `${delegation}~${encoded(signatureOf(bindingText(certified), keyFromSeed(seed)))}`;
}

/** The delegation in a credential that is bound to this server, or undefined. The delegation itself is not verified. */
export function boundDelegationIn(credential: string, certified: string): string | undefined {
  const [delegation, , , , temporary] = DELEGATION.exec(credential.replace(BINDING, "")) ?? [];
  const [key, binding] = [decoded(temporary), BINDING.exec(credential)?.[1]];
  return binding && isMemberKey(key) && isSigned(bindingText(certified), decoded(binding), key) ? delegation : undefined;
}

/** The ID of the token's key that a credential or a delegation names. Verifies nothing. Returns undefined for other texts. */
export function tokenKeyIdIn(text: string): string | undefined {
  return (DELEGATION.exec(text.replace(BINDING, "")) ?? CREDENTIAL.exec(text))?.[1];
}

/** When a delegation expires. Returns undefined unless it comes from the token with this public key, and is for this server. */
export function verifiedExpiryOf(delegation: string, tokenKey: Uint8Array, server: string): number | undefined {
  const [, , until, granting, temporary, delegating] = DELEGATION.exec(delegation) ?? [];
  const [untilMs, key] = [Number(until), decoded(temporary)];
  const isGranted = isMemberKey(key) && isSigned(grantingText(key, untilMs), decoded(granting), tokenKey);
  return isGranted && isSigned(delegatingText(server), decoded(delegating), key) ? untilMs : undefined;
}

export function credentialRefusal(why: string): QdfsError {
  return new QdfsError("ACCESS_DENIED", `${why}. Get a credential with \`qdfs token credential\``);
}

/** The role that a credential of this account has. @throws QdfsError ACCESS_DENIED: such an account cannot have one */
export function fileRoleOf(grant: Grant): "reader" | "editor" | "writer" {
  if (grant.role === "reader" || grant.role === "editor") return grant.role;
  if (grant.role === "writer" || grant.role === "admin") return "writer";
  throw new QdfsError(
    "ACCESS_DENIED",
    `${identityOf(grant)}. A credential needs the token of a reader, an editor, a writer or an admin`,
  );
}

/** The text after the scheme of `authorization: Bearer …`. Returns undefined for other schemes. */
export function bearerIn(authorization: string | null | undefined): string | undefined {
  return /^bearer +(\S+)$/i.exec(authorization ?? "")?.[1];
}
