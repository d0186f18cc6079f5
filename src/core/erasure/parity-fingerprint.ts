/**
 * Checks the parity of a stripe without reading its shards together (P68). A *parity fingerprint* is a secret function from a
 * shard to 16 bytes that is linear over GF(256). So the fingerprints of a correct stripe are a correct stripe themselves. See
 * Hendricks, Ganger and Reiter, "Verifying distributed erasure-coded data" (PODC 2007).
 *
 * The function has two steps. Each block of 4 KiB is XORed into three sums, at three secret shifts below 4,096. A secret Hankel
 * matrix then compresses the sums.
 *
 * Wrong parity passes only if the fingerprint of its error is zero. Take a block in which the error is not zero, and fix the
 * shifts of all others: at most one of its 4,096 shifts makes a sum zero. All three sums are therefore zero with a probability of
 * at most 2^-36, and the matrix adds 2^-128. This holds for every error that does not depend on the key.
 */
import { createCipheriv } from "node:crypto";
import { assert } from "../base/errors.ts";
import { FREE_AT, kernel } from "./kernel.ts";
import { encodeParity } from "./reed-solomon.ts";

/** A key has this many random hex digits. */
export const PARITY_KEY_DIGITS = 32;
const FINGERPRINT_BYTES = 16;
const BLOCK_BYTES = 4_096;
const SUMS_BYTES = 3 * 2 * BLOCK_BYTES;
const MATRIX_BYTES = SUMS_BYTES + FINGERPRINT_BYTES;
const SHIFTS_BYTES_PER_BLOCK = 3 * 2;
const TILE_BYTES = 2 * BLOCK_BYTES;

const RESULT_AT = FREE_AT;
const TILE_AT = RESULT_AT + 64;
const SUMS_AT = TILE_AT + TILE_BYTES;
/** The key stream is the matrix, followed by the shifts of each block. */
const MATRIX_AT = SUMS_AT + SUMS_BYTES;
const SHIFTS_AT = MATRIX_AT + MATRIX_BYTES;

export function isParityKey(key: string): boolean {
  return key.length === PARITY_KEY_DIGITS && /^[0-9a-f]*$/.test(key);
}

/** Computes the fingerprint of a shard from its pieces, which may have any sizes. */
export class ParityFingerprint {
  readonly #key: Uint8Array;
  readonly #sum = new Uint8Array(FINGERPRINT_BYTES);
  #sizeBytes = 0;

  constructor(key: string) {
    this.#key = Buffer.from(key, "hex");
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** In hex. */
  get value(): string {
    return Buffer.from(this.#sum).toString("hex");
  }

  /** Adds the next piece. The function is linear, so the fingerprint of a shard is the sum of those of its pieces. */
  update(piece: Uint8Array): this {
    const { heap, fold, compress } = kernel();
    const endBytes = this.#sizeBytes + piece.length;
    const streamBytes = MATRIX_BYTES + SHIFTS_BYTES_PER_BLOCK * Math.ceil(endBytes / BLOCK_BYTES);
    assert(MATRIX_AT + streamBytes <= heap.length, "the kernel has room for the key stream of the largest shard");
    const zeros = heap.subarray(SUMS_AT, MATRIX_AT + streamBytes).fill(0);
    heap.set(createCipheriv("aes-128-ctr", this.#key, zeros.subarray(0, 16)).update(zeros.subarray(SUMS_BYTES)), MATRIX_AT);
    for (let at = 0; at < piece.length;) {
      const position = this.#sizeBytes + at;
      const leadBytes = position % BLOCK_BYTES;
      const part = piece.subarray(at, at + TILE_BYTES - leadBytes);
      if (part.length < TILE_BYTES) heap.fill(0, TILE_AT, TILE_AT + TILE_BYTES);
      heap.set(part, TILE_AT + leadBytes);
      const shiftsAt = SHIFTS_AT + SHIFTS_BYTES_PER_BLOCK * Math.floor(position / BLOCK_BYTES);
      fold(SUMS_AT, TILE_AT, Math.ceil((leadBytes + part.length) / BLOCK_BYTES), shiftsAt);
      at += part.length;
    }
    compress(RESULT_AT, SUMS_AT, SUMS_BYTES, MATRIX_AT);
    this.#sum.set(this.#sum.map((byte, at) => byte ^ (heap[RESULT_AT + at] ?? 0)));
    this.#sizeBytes = endBytes;
    return this;
  }
}

/** Whether the fingerprints of the parity shards are the parity of the first k. All must have been made with the same key. */
export function hasRightParity(fingerprints: readonly string[], k: number): boolean {
  const shards = fingerprints.map((fingerprint) => Buffer.from(fingerprint, "hex"));
  if (shards.some(({ length }) => length !== FINGERPRINT_BYTES)) return false;
  const parity = shards.slice(k).map(() => Buffer.alloc(FINGERPRINT_BYTES));
  encodeParity(shards.slice(0, k), parity);
  return Buffer.concat(parity).equals(Buffer.concat(shards.slice(k)));
}
