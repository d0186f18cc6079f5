/**
 * The header with which a caller proves who it is: `authorization: qdfs KEY.SIGNATURE`. The signature covers the name of the
 * server that TLS has verified. So a compromised server can use what it receives only against itself. The header is the
 * same for every request to a server, and needs no clock. A server verifies it once and then remembers it.
 */
import type { KeyObject } from "node:crypto";
import { QdfsError } from "../base/errors.ts";
import { isSigned, keyIdOf, publicPartOf, signatureOf } from "./keys.ts";
import { LOGIN_ADVICE } from "./table.ts";

/**
 * After its proof, an S3 gateway names the account for which it speaks: `… for anna`. A server names a delegation there
 * (file-credential.ts). Only TLS protects this part.
 */
const FOR = " for ";

export function proofNaming(proof: string, owner: string): string {
  return `${proof}${FOR}${owner}`;
}

/** The reverse of proofNaming. `owner`: undefined if the caller speaks for itself. */
export function proofAndOwner(authorization: string | null): {
  readonly proof: string | null;
  readonly owner?: string | undefined;
} {
  const [proof = null, owner] = authorization?.split(FOR, 2) ?? [];
  return { proof, owner };
}

const PROOF = /^qdfs ([0-9a-f]{16})\.([\w-]{80,120})$/;

/** The id of the key that a proof names. Nothing is verified. Empty: this is no proof. */
export function keyIdNamedIn(proof: string | null): string {
  return PROOF.exec(proof ?? "")?.[1] ?? "";
}

function textFor(server: string): Buffer {
  return Buffer.from(`qdfs caller of ${server}\n`);
}

export class Prover {
  readonly #key: KeyObject;
  readonly #keyId: string;
  readonly #proofs = new Map<string, string>();

  constructor(key: KeyObject) {
    this.#key = key;
    this.#keyId = keyIdOf(publicPartOf(key));
  }

  proofFor(server: string): string {
    const known = this.#proofs.get(server);
    if (known !== undefined) return known;
    const proof = `qdfs ${this.#keyId}.${signatureOf(textFor(server), this.#key).toString("base64url")}`;
    this.#proofs.set(server, proof);
    return proof;
  }
}

/** Proofs remembered for each key. An honest caller has one for each of its processes. */
const REMEMBERED_MAX = 100;

export class ProofChecker {
  readonly #text: Buffer;
  /** Verified proofs, by the id of their key. */
  readonly #verified = new Map<string, Set<string>>();

  /** `server`: the name of this server. */
  constructor(server: string) {
    this.#text = textFor(server);
  }

  /** @throws QdfsError ACCESS_DENIED: there is no proof, or it is wrong, or `keyOf` does not know the key (undefined) */
  keyIdIn(authorization: string | null, keyOf: (id: string) => Uint8Array | undefined): string {
    const [, id = "", signature = ""] = PROOF.exec(authorization ?? "") ?? [];
    const key = id === "" ? undefined : keyOf(id);
    const known = this.#verified.get(id);
    if (key !== undefined && known?.has(signature)) return id;
    if (key === undefined || !isSigned(this.#text, Buffer.from(signature, "base64url"), key)) throw keyRefusalOf(id);
    if (known === undefined || known.size >= REMEMBERED_MAX) this.#verified.set(id, new Set([signature]));
    else known.add(signature);
    return id;
  }
}

/** The error for a caller whose key ID is unknown, or who sent no credentials (`id` is empty). */
export function keyRefusalOf(id: string): QdfsError {
  const why =
    id === ""
      ? "this cluster is secure, and the request has no credentials"
      : "this cluster does not know the key, or has revoked it";
  return new QdfsError("ACCESS_DENIED", `${why}. ${LOGIN_ADVICE}`);
}
