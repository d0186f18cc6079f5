/**
 * Lets two DataNodes find out whether they have the same bytes without sending them. A checksum would not do, because a writer
 * can construct a collision. A chunk MAC is a GMAC (NIST SP 800-38D) under a random key that writers never learn. Different
 * chunks have the same MAC with a probability below 2^-100, and it takes a fraction of the CPU time of a SHA-256.
 */
import { createCipheriv, createHash } from "node:crypto";
import type { Random } from "../ports.ts";

const KEY_DIGITS = 32;
const NONCE = new Uint8Array(12);

/** Each chunk or shard needs a key of its own, because the nonce is constant. */
export function newMacKey(random: Random): string {
  // The digits are copied, because a key that is cached would keep the generator's whole pool in memory.
  return Buffer.from(random.hex(KEY_DIGITS)).toString();
}

/** `key` may be any text that contains such a random key. */
export function chunkMacOf(bytes: Uint8Array, key: string): string {
  const cipher = createCipheriv("aes-256-gcm", createHash("sha256").update(key).digest(), NONCE);
  cipher.setAAD(bytes).final();
  return cipher.getAuthTag().toString("hex");
}
