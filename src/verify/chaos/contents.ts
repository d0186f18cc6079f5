/** The contents that a chaos run writes. They have many sizes, and each one identifies its put. */

import { type Code, codedBytesMin } from "../../core/cluster/capacity/storage.ts";
import { CHUNK_BYTES_DEFAULT, INLINE_BYTES_MAX } from "../../core/limits.ts";
import type { Clock, Random } from "../../core/ports.ts";
import { contentBlock, VALUE_ID_BYTES, Values } from "../bench/values.ts";

/** Sizes that are stored inline, up to the largest possible one. */
const SMALL_BYTES = [16, 100, 1_000, 4_096, 20_000, INLINE_BYTES_MAX] as const;
/** Sizes that are stored in one chunk, starting with the smallest possible one. */
const MEDIUM_BYTES = [INLINE_BYTES_MAX + 1, 150_000] as const;
const LARGE_BYTES = CHUNK_BYTES_DEFAULT + 100_000;

/** Share of all puts. It is small, because dropped chunks stay on the disks for a while, and a run of an hour must fit. */
const MEDIUM_SHARE = 0.02;
/** Minimum time between two files with several chunks. */
const LARGE_EVERY_MS = 20_000;

/** The contents that are stored in one chunk, and their share of all puts. */
export interface MediumContents {
  readonly sizesBytes: readonly number[];
  readonly share: number;
}

/** Most of these are large enough to be coded, one does not divide by k, and the last is written as direct shards. */
export function codedContents({ k }: Code, share = MEDIUM_SHARE): MediumContents {
  const codedBytes = codedBytesMin({ chunkSizeBytes: CHUNK_BYTES_DEFAULT }, k);
  return { sizesBytes: [INLINE_BYTES_MAX + 1, codedBytes, codedBytes + 1, k * 150_000, k * 530_000], share };
}

/** The id in the first bytes of a content, as 16 hex digits. Shorter contents have none. */
export function valueIdOf(bytes: Uint8Array): string | null {
  if (bytes.byteLength < VALUE_ID_BYTES) return null;
  return Buffer.from(bytes.buffer, bytes.byteOffset, VALUE_ID_BYTES).toString("hex");
}

export class Contents {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #small: readonly Values[];
  readonly #medium: readonly Values[];
  readonly #mediumShare: number;
  readonly #large: Values;
  #nextLargeMs: number;

  constructor(clock: Clock, random: Random, medium: MediumContents = { sizesBytes: MEDIUM_BYTES, share: MEDIUM_SHARE }) {
    this.#clock = clock;
    this.#random = random;
    const valuesOf = (bytes: number) => new Values({ kind: "fixed", bytes }, contentBlock(random));
    this.#small = SMALL_BYTES.map(valuesOf);
    this.#medium = medium.sizesBytes.map(valuesOf);
    this.#mediumShare = medium.share;
    this.#large = valuesOf(LARGE_BYTES);
    this.#nextLargeMs = clock.monotonicMs();
  }

  /** A new content, different from all others of this run. */
  next(): Uint8Array {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#nextLargeMs) {
      this.#nextLargeMs = nowMs + LARGE_EVERY_MS;
      return this.#large.next();
    }
    const sizes = this.#random.unit() < this.#mediumShare ? this.#medium : this.#small;
    const drawn = sizes[Math.floor(this.#random.unit() * sizes.length)] ?? this.#large;
    return drawn.next();
  }
}
