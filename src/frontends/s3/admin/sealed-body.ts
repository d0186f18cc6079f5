/**
 * MinIO's admin clients encrypt the bodies that contain secrets with the caller's secret key. Such a body has 32 bytes of salt,
 * one byte for the algorithms, 8 bytes of nonce, and then authenticated pieces of up to 16 KiB.
 */
import { argon2, pbkdf2 } from "node:crypto";
import { promisify } from "node:util";
import { gcm } from "@noble/ciphers/aes.js";
import { chacha20poly1305 } from "@noble/ciphers/chacha.js";
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import type { Random } from "../../../core/ports.ts";
import { AdminError } from "./admin-error.ts";

const SALT_BYTES = 32;
const NONCE_BYTES = 8;
const HEADER_BYTES = SALT_BYTES + 1 + NONCE_BYTES;
const PIECE_BYTES = 16 * 1024;
const TAG_BYTES = 16;
const KEY_BYTES = 32;
/** The first byte of the associated data of the last piece. It reveals a body that was cut off between two pieces. */
const LAST_PIECE = 0x80;

interface Algorithms {
  deriveKey(secret: string, salt: Uint8Array): Promise<Uint8Array>;
  readonly cipher: typeof gcm | typeof chacha20poly1305;
}

/** Argon2 needs 64 MiB, so a process derives one key at a time. It runs in the thread pool. */
const deriving = new Semaphore(1);

function argon2Key(message: string, nonce: Uint8Array): Promise<Uint8Array> {
  const parameters = { message, nonce, passes: 1, memory: 64 * 1024, parallelism: 4, tagLength: KEY_BYTES };
  return deriving.run(() => promisify(argon2)("argon2id", parameters));
}

/** Every client can open this kind, so all answers use it. */
const USUAL: Algorithms = { deriveKey: argon2Key, cipher: gcm };

/** By the byte after the salt. Clients choose ChaCha20 on CPUs without AES instructions, and PBKDF2 in FIPS mode. */
const KINDS: readonly Algorithms[] = [
  USUAL,
  { deriveKey: argon2Key, cipher: chacha20poly1305 },
  { deriveKey: (secret, salt) => promisify(pbkdf2)(secret, salt, 8_192, KEY_BYTES, "sha256"), cipher: gcm },
];

export async function sealBody(plain: Uint8Array, secret: string, random: Random): Promise<Buffer> {
  const header = Buffer.from(random.hex(2 * HEADER_BYTES), "hex");
  header[SALT_BYTES] = KINDS.indexOf(USUAL);
  const cipherOf = ciphersFor(await streamKeyOf(header, secret, USUAL));
  const pieces = split(plain, PIECE_BYTES).map((piece, index, all) => cipherOf(index, all.length).encrypt(piece));
  return Buffer.concat([header, ...pieces]);
}

/** @throws AdminError: the body is not sealed with this secret, or is damaged */
export async function openBody(sealed: Uint8Array, secret: string): Promise<Buffer> {
  const algorithms = KINDS[sealed[SALT_BYTES] ?? KINDS.length];
  if (algorithms === undefined || sealed.length < HEADER_BYTES + TAG_BYTES) throw notSealed();
  const key = await streamKeyOf(sealed, secret, algorithms);
  try {
    return openPieces(sealed.subarray(HEADER_BYTES), key);
  } catch {
    throw notSealed();
  }
}

interface StreamKey extends Pick<Algorithms, "cipher"> {
  readonly key: Uint8Array;
  readonly nonce: Uint8Array;
}

/** Decrypts the pieces after a header. MinIO's encrypted records have the same ones. @throws Error: they are not authentic */
export function openPieces(sealed: Uint8Array, key: StreamKey): Buffer {
  const cipherOf = ciphersFor(key);
  const pieces = split(sealed, PIECE_BYTES + TAG_BYTES);
  return Buffer.concat(pieces.map((piece, index) => cipherOf(index, pieces.length).decrypt(piece)));
}

async function streamKeyOf(header: Uint8Array, secret: string, { deriveKey, cipher }: Algorithms): Promise<StreamKey> {
  const key = await deriveKey(secret, header.subarray(0, SALT_BYTES));
  return { key, nonce: header.subarray(SALT_BYTES + 1, HEADER_BYTES), cipher };
}

/** Each nonce ends with a counter. The counter 0 authenticates an empty text, whose tag is associated with all pieces. */
function ciphersFor({ key, nonce: prefix, cipher }: StreamKey): (index: number, count: number) => ReturnType<typeof gcm> {
  const nonceOf = (counter: number): Buffer => {
    const nonce = Buffer.alloc(NONCE_BYTES + 4);
    nonce.set(prefix);
    nonce.writeUInt32LE(counter, NONCE_BYTES);
    return nonce;
  };
  const tag = cipher(key, nonceOf(0)).encrypt(new Uint8Array());
  return (index, count) => cipher(key, nonceOf(index + 1), Uint8Array.of(index === count - 1 ? LAST_PIECE : 0, ...tag));
}

/** Empty input gives one empty piece. */
function split(bytes: Uint8Array, sizeBytes: number): Uint8Array[] {
  const length = Math.max(1, Math.ceil(bytes.length / sizeBytes));
  return Array.from({ length }, (_, index) => bytes.subarray(index * sizeBytes, (index + 1) * sizeBytes));
}

function notSealed(): AdminError {
  return new AdminError("XMinioAdminConfigBadJSON", "The body must be encrypted with the secret key that signs the request.");
}
