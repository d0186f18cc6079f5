/**
 * Decrypts single pages of an encrypted database, which the SQLite driver cannot do: it reaches a page only through intact
 * parents. The cipher is AEGIS-256 (draft-irtf-cfrg-aegis-aead) with a tag of 256 bits, as SQLite3 Multiple Ciphers applies it:
 *
 *   the encrypted page | tag (32 bytes) | nonce (32 bytes)
 *
 * The key stream for this nonce gives the page's own key and nonce, and the latter ends with the page number. This code uses
 * look-up tables, so it does not run in constant time. It must not be used in a server.
 */

import { CIPHER_RESERVED_BYTES } from "../sqlite/driver.ts";

/** The start of page 1 is not encrypted. */
const CLEAR_HEADER_BYTES = 24;
const CONSTANTS = Buffer.from("000101020305080d1522375990e97962db3d18556dc22ff12011314273b528dd", "hex");

const doubled = (byte: number): number => (byte << 1) ^ (byte & 128 ? 0x11b : 0);

/** SubBytes and MixColumns of AES, for a byte in each of the four rows of a little-endian column. */
function roundTable(): Int32Array {
  const powers: number[] = [];
  for (let power = 1; powers.length < 255; power ^= doubled(power)) powers.push(power);
  return Int32Array.from({ length: 1024 }, (_, at) => {
    const inverse = at % 256 === 0 ? 0 : (powers[(255 - powers.indexOf(at % 256)) % 255] ?? 0);
    const spread = inverse ^ (inverse << 1) ^ (inverse << 2) ^ (inverse << 3) ^ (inverse << 4);
    const byte = (spread ^ (spread >> 8) ^ 0x63) & 255;
    const column = doubled(byte) | (byte << 8) | (byte << 16) | ((doubled(byte) ^ byte) << 24);
    const shift = 8 * (at >> 8);
    return (column << shift) | (column >>> (32 - shift));
  });
}

const TABLE = roundTable();
const word = (words: Int32Array, at: number): number => words[at] ?? 0;
const blockAt = (bytes: Buffer, start: number): Int32Array => new Int32Array(4).map((_, at) => bytes.readInt32LE(start + 4 * at));
const xor = (a: Int32Array, b: Int32Array): Int32Array => a.map((one, at) => one ^ word(b, at));

function mixed(a: number, b: number, c: number, d: number): number {
  const low = word(TABLE, a & 255) ^ word(TABLE, 256 + ((b >> 8) & 255));
  return low ^ word(TABLE, 512 + ((c >> 16) & 255)) ^ word(TABLE, 768 + (d >>> 24));
}

class Aegis {
  /** Six blocks of four words. */
  #state: Int32Array;
  #spare: Int32Array = new Int32Array(24);

  constructor(key: Buffer, nonce: Buffer) {
    const [k0, k1, c0, c1] = [blockAt(key, 0), blockAt(key, 16), blockAt(CONSTANTS, 0), blockAt(CONSTANTS, 16)];
    const [n0, n1] = [xor(k0, blockAt(nonce, 0)), xor(k1, blockAt(nonce, 16))];
    this.#state = Int32Array.of(...n0, ...n1, ...c1, ...c0, ...xor(k0, c0), ...xor(k1, c1));
    for (let round = 0; round < 4; round++) for (const block of [k0, k1, n0, n1]) this.#update(block);
  }

  #update(message: Int32Array): void {
    const old = this.#state;
    const next = this.#spare;
    for (let to = 0, from = 20; to < 24; from = to, to += 4) {
      const a = word(old, from);
      const b = word(old, from + 1);
      const c = word(old, from + 2);
      const d = word(old, from + 3);
      next[to] = word(old, to) ^ mixed(a, b, c, d);
      next[to + 1] = word(old, to + 1) ^ mixed(b, c, d, a);
      next[to + 2] = word(old, to + 2) ^ mixed(c, d, a, b);
      next[to + 3] = word(old, to + 3) ^ mixed(d, a, b, c);
    }
    for (let at = 0; at < 4; at++) next[at] = word(next, at) ^ word(message, at);
    this.#state = next;
    this.#spare = old;
  }

  /** Works in place. The length must be a multiple of 4. */
  transform(bytes: Buffer, direction: "encrypt" | "decrypt"): void {
    const plain = new Int32Array(4);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    for (let start = 0; start < bytes.length; start += 16) {
      const state = this.#state;
      if (start + 16 > bytes.length) plain.fill(0);
      for (let at = 0; at < 4 && start + 4 * at < bytes.length; at++) {
        const input = view.getInt32(start + 4 * at, true);
        const linear = word(state, 4 + at) ^ word(state, 16 + at) ^ word(state, 20 + at);
        const output = input ^ linear ^ (word(state, 8 + at) & word(state, 12 + at));
        view.setInt32(start + 4 * at, output, true);
        plain[at] = direction === "encrypt" ? input : output;
      }
      this.#update(plain);
    }
  }

  hasTag(tag: Buffer, messageBytes: number): boolean {
    const lengths = xor(this.#state.subarray(12, 16), Int32Array.of(0, 0, 8 * messageBytes, 0));
    for (let round = 0; round < 7; round++) this.#update(lengths);
    const state = this.#state;
    return [0, 1, 2, 3, 12, 13, 14, 15].every(
      (from, at) => tag.readInt32LE(4 * at) === (word(state, from) ^ word(state, from + 4) ^ word(state, from + 8)),
    );
  }
}

/** Decrypts a page in place. Returns false if it is not authentic; its bytes must not be used then. */
export function decryptPage(key: Buffer, number: number, page: Buffer): boolean {
  const own = Buffer.alloc(64);
  new Aegis(key, page.subarray(-32)).transform(own, "encrypt");
  own.writeUInt32BE(number, 60);
  const cipher = new Aegis(own, own.subarray(32));
  const text = page.subarray(number === 1 ? CLEAR_HEADER_BYTES : 0, -CIPHER_RESERVED_BYTES);
  cipher.transform(text, "decrypt");
  return cipher.hasTag(page.subarray(-CIPHER_RESERVED_BYTES), text.length);
}
