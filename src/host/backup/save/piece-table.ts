/**
 * A hash table from the SHA-256 of a piece to its place in a pack. An entry takes 28 bytes, where a Map of strings would take
 * several hundred. The table grows with its entries, because the engine would count reserved memory as heap, and would let that
 * much more garbage pile up.
 */
import { KIB, MIB } from "../../../core/limits.ts";
import type { Piece } from "../format/records.ts";

/** The first position is unused. So this limit and its half each fit into a table whose size is a power of two. */
const ENTRIES_MAX = 2 ** 21 - 2;
/** Small pieces may take only half of the table, so that they cannot crowd out the pieces that save the most. */
export const SMALL_PIECE_BYTES = 64 * KIB;
/** Beyond ENTRIES_MAX, the table takes only pieces of this size. They cost at most 28 MiB of memory for each TiB of content. */
const LARGE_PIECE_BYTES = MIB;
/** The limit with those pieces, which is enough for 64 TiB of large files. */
const ENTRIES_WITH_LARGE_MAX = 2 ** 24 - 2;
const ENTRIES_PER_BUCKET = 4;
/** An entry has the first 128 bits of the hash, and then three more words. */
const HASH_WORDS = 4;
const [PACK, OFFSET, NEXT, ENTRY_WORDS] = [4, 5, 6, 7];

export class PieceTable {
  readonly #entriesMax: number;
  readonly #entriesWithLargeMax: number;
  /** The position of the first entry of each chain. The position 0 is unused, and ends a chain. */
  #buckets = new Uint32Array(16 / ENTRIES_PER_BUCKET);
  #words = new Uint32Array(16 * ENTRY_WORDS);
  readonly #packs: string[] = [];
  readonly #packNumbers = new Map<string, number>();
  readonly #hash = new Uint32Array(HASH_WORDS);
  readonly #hashBytes = Buffer.from(this.#hash.buffer);
  #count = 0;
  #smallCount = 0;
  /** The total size of the pieces for which there was no room. */
  omittedBytes = 0;

  constructor(entriesMax: number = ENTRIES_MAX, entriesWithLargeMax: number = ENTRIES_WITH_LARGE_MAX) {
    this.#entriesWithLargeMax = entriesWithLargeMax;
    this.#entriesMax = entriesMax;
  }

  /** Adds the piece, unless the table has its hash already, or has no room for a piece of its size. */
  add({ pack, offset, length, sha256 }: Piece): void {
    const isSmall = length < SMALL_PIECE_BYTES;
    const countMax = length < LARGE_PIECE_BYTES ? this.#entriesMax : this.#entriesWithLargeMax;
    if (this.#seek(sha256) !== 0) return;
    if (this.#count >= countMax || (isSmall && 2 * this.#smallCount >= this.#entriesMax)) {
      this.omittedBytes += length;
      return;
    }
    if (isSmall) this.#smallCount += 1;
    const packNumber = this.#packNumbers.get(pack) ?? this.#packs.push(pack) - 1;
    this.#packNumbers.set(pack, packNumber);
    const at = ++this.#count * ENTRY_WORDS;
    if (at === this.#words.length) this.#grow();
    this.#words.set(this.#hash, at);
    this.#words[at + PACK] = packNumber;
    this.#words[at + OFFSET] = offset;
    this.#link(at);
  }

  #grow(): void {
    const end = this.#words.length;
    this.#words = new Uint32Array(this.#words.buffer.transfer(2 * this.#words.byteLength));
    this.#buckets = new Uint32Array(2 * this.#buckets.length);
    for (let at = ENTRY_WORDS; at < end; at += ENTRY_WORDS) this.#link(at);
  }

  /** Puts the entry at this position into the chain of its bucket. */
  #link(at: number): void {
    const bucket = this.#bucketOf(this.#word(at));
    this.#words[at + NEXT] = this.#buckets[bucket] ?? 0;
    this.#buckets[bucket] = at;
  }

  /** The caller gives the length, because it follows from the content. */
  find(sha256: string, length: number): Piece | undefined {
    const at = this.#seek(sha256);
    const pack = at === 0 ? undefined : this.#packs[this.#word(at + PACK)];
    return pack === undefined ? undefined : { pack, offset: this.#word(at + OFFSET), length, sha256 };
  }

  /** Decodes a hash into `#hash`, and returns the position of its entry, or 0. */
  #seek(sha256: string): number {
    this.#hashBytes.write(sha256, "hex");
    let at = this.#buckets[this.#bucketOf(this.#hash[0] ?? 0)] ?? 0;
    while (at !== 0 && !this.#hasHash(at)) at = this.#word(at + NEXT);
    return at;
  }

  #hasHash(at: number): boolean {
    for (let index = 0; index < HASH_WORDS; index++) if (this.#words[at + index] !== this.#hash[index]) return false;
    return true;
  }

  #bucketOf(firstWord: number): number {
    return firstWord & (this.#buckets.length - 1);
  }

  #word(at: number): number {
    return this.#words[at] ?? 0;
  }
}
