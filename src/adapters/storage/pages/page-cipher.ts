/**
 * Decrypts and encrypts single pages of a database, which the SQLite driver cannot do: it reaches a page only through intact
 * parents. The cipher is AEGIS-256 (draft-irtf-cfrg-aegis-aead) with a tag of 256 bits, as SQLite3 Multiple Ciphers applies it:
 *
 *   the encrypted page | tag (32 bytes) | nonce (32 bytes)
 *
 * The key stream for this nonce gives the page's own key and nonce, and the latter ends with the page number. The database's key
 * is processed in constant time. A page's own key, which is new for each write, goes through faster look-up tables.
 */

import { randomBytes } from "node:crypto";
import { CIPHER_RESERVED_BYTES } from "../sqlite/driver.ts";

/** The start of page 1 is not encrypted. */
const CLEAR_HEADER_BYTES = 24;
const NONCE_BYTES = 32;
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

/** These two calculate in the field of AES, with the four bytes of a word at once. */
const doubledBytes = (bytes: number): number => ((bytes & 0x7f7f7f7f) << 1) ^ (((bytes >>> 7) & 0x01010101) * 0x1b);

function product(a: number, b: number): number {
  let sum = 0;
  for (let bit = 0, shifted = a; bit < 8; bit++, shifted = doubledBytes(shifted))
    sum ^= shifted & Math.imul((b >>> bit) & 0x01010101, 255);
  return sum;
}

/** Like `mixed`, without a look-up or branch that depends on the input. */
function mixedInConstantTime(a: number, b: number, c: number, d: number): number {
  const bytes = (a & 0xff) | (b & 0xff00) | (c & 0xff0000) | (d & 0xff000000);
  let power = bytes;
  for (let round = 0; round < 6; round++) power = product(product(power, power), bytes);
  let rotated = product(power, power); // the inverse, which is the 254th power
  let column = rotated ^ 0x63636363;
  for (let round = 0; round < 4; round++) {
    rotated = ((rotated & 0x7f7f7f7f) << 1) | ((rotated >>> 7) & 0x01010101);
    column ^= rotated;
  }
  const shifted = (bits: number): number => (column >>> bits) | (column << (32 - bits));
  return doubledBytes(column ^ shifted(8)) ^ shifted(8) ^ shifted(16) ^ shifted(24);
}

class Aegis {
  readonly #mixed: typeof mixed;
  /** Six blocks of four words. */
  #state: Int32Array;
  #spare: Int32Array = new Int32Array(24);

  constructor(key: Buffer, nonce: Buffer, mix: typeof mixed) {
    this.#mixed = mix;
    const [k0, k1, c0, c1] = [blockAt(key, 0), blockAt(key, 16), blockAt(CONSTANTS, 0), blockAt(CONSTANTS, 16)];
    const [n0, n1] = [xor(k0, blockAt(nonce, 0)), xor(k1, blockAt(nonce, 16))];
    this.#state = Int32Array.of(...n0, ...n1, ...c1, ...c0, ...xor(k0, c0), ...xor(k1, c1));
    for (let round = 0; round < 4; round++) for (const block of [k0, k1, n0, n1]) this.#update(block);
  }

  #update(message: Int32Array): void {
    const mix = this.#mixed;
    const old = this.#state;
    const next = this.#spare;
    for (let to = 0, from = 20; to < 24; from = to, to += 4) {
      const a = word(old, from);
      const b = word(old, from + 1);
      const c = word(old, from + 2);
      const d = word(old, from + 3);
      next[to] = word(old, to) ^ mix(a, b, c, d);
      next[to + 1] = word(old, to + 1) ^ mix(b, c, d, a);
      next[to + 2] = word(old, to + 2) ^ mix(c, d, a, b);
      next[to + 3] = word(old, to + 3) ^ mix(d, a, b, c);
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

  tag(messageBytes: number): Buffer {
    const lengths = xor(this.#state.subarray(12, 16), Int32Array.of(0, 0, 8 * messageBytes, 0));
    for (let round = 0; round < 7; round++) this.#update(lengths);
    const state = this.#state;
    const sum = (from: number): number => word(state, from) ^ word(state, from + 4) ^ word(state, from + 8);
    return Buffer.from(Int32Array.from([0, 1, 2, 3, 12, 13, 14, 15], sum).buffer);
  }
}

function cipherOf(key: Buffer, number: number, nonce: Buffer): Aegis {
  const own = Buffer.alloc(64);
  new Aegis(key, nonce, mixedInConstantTime).transform(own, "encrypt");
  own.writeUInt32BE(number, 60);
  return new Aegis(own, own.subarray(32), mixed);
}

/** Decrypts a page in place. Returns false if it is not authentic; its bytes must not be used then. */
export function decryptPage(key: Buffer, number: number, page: Buffer): boolean {
  const cipher = cipherOf(key, number, page.subarray(-NONCE_BYTES));
  const text = page.subarray(number === 1 ? CLEAR_HEADER_BYTES : 0, -CIPHER_RESERVED_BYTES);
  cipher.transform(text, "decrypt");
  return cipher.tag(text.length).equals(page.subarray(-CIPHER_RESERVED_BYTES, -NONCE_BYTES));
}

/** Returns the page as it is stored, with a new nonce. It must not be the first page. */
export function encryptPage(key: Buffer, number: number, usable: Buffer): Buffer {
  const [text, nonce] = [Buffer.from(usable), randomBytes(NONCE_BYTES)];
  const cipher = cipherOf(key, number, nonce);
  cipher.transform(text, "encrypt");
  return Buffer.concat([text, cipher.tag(text.length), nonce]);
}
