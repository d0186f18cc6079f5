/**
 * Encrypts what is in a data directory, with AES-256-GCM. Sealed bytes have a name. If some of them are changed, cut off, or put
 * in the place of others, they cannot be opened any more.
 *
 *   the encrypted bytes, as many as there were | tag (16 bytes) | salt (16 random bytes)
 *
 * Salt and name yield a key that encrypts nothing else (HKDF-SHA256). So the nonce can always be the same.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from "node:crypto";

const CIPHER = "aes-256-gcm";
export const KEY_BYTES = 32;
const AES_BLOCK_BYTES = 16;
const TAG_BYTES = 16;
const SALT_BYTES = 16;
/** The number of bytes that encryption adds: the authentication tag and the salt. */
export const SEAL_BYTES = TAG_BYTES + SALT_BYTES;
const NONCE = new Uint8Array(12);

export class SealingKey {
  readonly #secret: Uint8Array;

  /** `secret`: KEY_BYTES random bytes. */
  constructor(secret: Uint8Array) {
    this.#secret = secret;
  }

  /** The bytes from which another process can make the same key. They must reach it only through a pipe. */
  exported(): Uint8Array {
    return Uint8Array.from(this.#secret);
  }

  /** A key for a component that does its own encryption. */
  derived(name: string, salt: Uint8Array = new Uint8Array()): Uint8Array {
    return new Uint8Array(hkdfSync("sha256", this.#secret, salt, name, KEY_BYTES));
  }

  seal(name: string, bytes: Uint8Array): Buffer {
    const sealing = this.sealing(name);
    const sealed = Buffer.alloc(bytes.length + SEAL_BYTES);
    sealing.update(bytes, sealed);
    sealed.set(sealing.end(), bytes.length);
    return sealed;
  }

  /** Decrypts `sealed`. Returns undefined if it is damaged, or was encrypted with another key or under another name. */
  open(name: string, sealed: Uint8Array): Buffer | undefined {
    if (sealed.length < SEAL_BYTES) return undefined;
    const bytes = Buffer.from(sealed.subarray(0, -SEAL_BYTES));
    return this.openInPlace(name, bytes, sealed.subarray(-SEAL_BYTES)) ? bytes : undefined;
  }

  /** Decrypts all encrypted bytes, given the SEAL_BYTES that follow them. If it returns false, they must not be used. */
  openInPlace(name: string, bytes: Uint8Array, end: Uint8Array): boolean {
    const opening = this.opening(name, end);
    opening.update(bytes, bytes);
    return opening.isWhole();
  }

  /** Starts a streaming encryption, for bytes that arrive in pieces. */
  sealing(name: string): SealingCipher {
    const salt = randomBytes(SALT_BYTES);
    return new SealingCipher(this.derived(name, salt), salt);
  }

  /** Starts a streaming decryption. `end` is the last SEAL_BYTES of the encrypted data: the tag and the salt. */
  opening(name: string, end: Uint8Array): OpeningCipher {
    return new OpeningCipher(this.derived(name, end.subarray(TAG_BYTES)), end.subarray(0, TAG_BYTES));
  }

  /**
   * Returns a function that decrypts consecutive pieces from the offset `start` on. The caller must have authenticated them. GCM
   * encrypts in counter mode, and the counter of its first block is the nonce followed by the number 2.
   */
  decryptingFrom(name: string, end: Uint8Array, start: number): (piece: Uint8Array, into: Uint8Array) => void {
    const counter = Buffer.concat([NONCE], AES_BLOCK_BYTES);
    counter.writeUInt32BE(2 + Math.floor(start / AES_BLOCK_BYTES), NONCE.length);
    const decipher = createDecipheriv("aes-256-ctr", this.derived(name, end.subarray(TAG_BYTES)), counter);
    decipher.update(new Uint8Array(start % AES_BLOCK_BYTES));
    return (piece, into) => transform(decipher, piece, into);
  }
}

/** The cipher works on parts of this size, because larger parts do not fit into the CPU cache. */
const PART_BYTES = 2 ** 18;

/**
 * Writes the result into given memory. A cipher returns new memory each time. The system would have to clear it, which costs more
 * than the encryption. So it is freed at once, and the next part reuses it.
 */
export function transform(cipher: { update(part: Uint8Array): Buffer }, bytes: Uint8Array, into: Uint8Array): void {
  for (let start = 0; start < bytes.length; start += PART_BYTES) {
    const part = cipher.update(bytes.subarray(start, start + PART_BYTES));
    into.set(part, start);
    if (part.buffer instanceof ArrayBuffer && part.buffer.byteLength === part.length) part.buffer.transfer(0);
  }
}

export class SealingCipher {
  readonly #cipher;
  readonly #salt: Uint8Array;

  constructor(key: Uint8Array, salt: Uint8Array) {
    this.#cipher = createCipheriv(CIPHER, key, NONCE);
    this.#salt = salt;
  }

  /** Encrypts `piece` into `into`, which must be as long as the piece and may be the piece itself. */
  update(piece: Uint8Array, into: Uint8Array): void {
    transform(this.#cipher, piece, into);
  }

  /** Finishes the encryption, and returns the trailer to append: the authentication tag and the salt. */
  end(): Buffer {
    this.#cipher.final();
    return Buffer.concat([this.#cipher.getAuthTag(), this.#salt]);
  }
}

export class OpeningCipher {
  readonly #decipher;

  constructor(key: Uint8Array, tag: Uint8Array) {
    this.#decipher = createDecipheriv(CIPHER, key, NONCE);
    this.#decipher.setAuthTag(tag);
  }

  /** Decrypts `piece` into `into`. The result is not authenticated, and must not be used, until `isWhole` has returned true. */
  update(piece: Uint8Array, into: Uint8Array): void {
    transform(this.#decipher, piece, into);
  }

  /** Verifies the authentication tag. Call this once, after the last piece. */
  isWhole(): boolean {
    try {
      this.#decipher.final();
      return true;
    } catch {
      return false;
    }
  }
}
