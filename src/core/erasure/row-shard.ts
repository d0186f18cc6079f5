/**
 * The shard that a thin row holds instead of a version's inline bytes (P75). It is stored and sent in the same field as whole
 * bytes, and is always shorter. This is an on-disk format: never change it.
 *
 * | bytes | meaning |
 * |---|---|
 * | 8 | the XXH3 of all that follows, XOR the version's checksum; big-endian |
 * | 1 | k, the number of shards that give the content |
 * | 1 | the place |
 * | size / k, rounded up | places below k: that part of the content, padded with zeros. Others: `interpolateShards` of these |
 *
 * There are 256 places for any k, so a replica can derive its place from its node number, without asking anybody.
 */
import { checksumOf, parseChecksum } from "../base/checksum.ts";
import { xxHash3 } from "../base/xxhash.ts";
import type { Version } from "../wire/generated/messages.ts";
import { hasRightFolds } from "./parity-folds.ts";
import { interpolateShards, interpolationRow } from "./reed-solomon.ts";

const [K_AT, PLACE_AT, HEADER_BYTES] = [8, 9, 10];
export const ROW_PLACES = 256;

/** What a head says about the inline bytes of a version. */
export type Described = Pick<Version, "sizeBytes" | "checksum">;

/** `content` must have been verified. */
export function rowShardOf(content: Uint8Array, { checksum }: Described, k: number, place: number): Uint8Array {
  const partBytes = Math.ceil(content.length / k);
  const part = (at: number): Uint8Array => content.subarray(at * partBytes, (at + 1) * partBytes);
  const shard = new Uint8Array(HEADER_BYTES + partBytes);
  shard.set([k, place], K_AT);
  if (place < k) shard.set(part(place), HEADER_BYTES);
  else {
    const data = Array.from({ length: k }, (_, at) => [at, padded(part(at), partBytes)] as const);
    interpolateShards(new Map(data), new Map([[place, shard.subarray(HEADER_BYTES)]]));
  }
  new DataView(shard.buffer).setBigUint64(0, sumOf(shard, checksum));
  return shard;
}

/**
 * Checks a shard that `rowShardOf` has just made, before it replaces the content (P75). Its own checksum would also cover a bit
 * that has flipped before, or the result of a faulty encoder.
 */
export function isRowShardOf(shard: Uint8Array, content: Uint8Array, { checksum }: Described): boolean {
  const [k, bytes] = [shard[K_AT] ?? 0, shard.subarray(HEADER_BYTES)];
  const places = Array.from({ length: k }, (_, at) => at);
  const parts = places.map((at) => padded(content.subarray(at * bytes.length, (at + 1) * bytes.length), bytes.length));
  return hasRightFolds([...parts, bytes], k, () => interpolationRow(places, placeOf(shard))) && checksumOf(content) === checksum;
}

function padded(part: Uint8Array, sizeBytes: number): Uint8Array {
  if (part.length === sizeBytes) return part;
  const longer = new Uint8Array(sizeBytes);
  longer.set(part);
  return longer;
}

function sumOf(shard: Uint8Array, checksum: string): bigint {
  return xxHash3(shard.subarray(K_AT)) ^ parseChecksum(checksum);
}

/**
 * Verifies what a replica holds of a version, and returns how many such pieces give the content: 1 for whole bytes, and k for a
 * shard. Undefined if the piece is damaged, or belongs to other content.
 */
export function piecesNeeded(piece: Uint8Array, { sizeBytes, checksum }: Described): number | undefined {
  if (piece.length >= sizeBytes) return checksumOf(piece) === checksum ? 1 : undefined;
  const k = piece[K_AT] ?? 0;
  if (k < 2 || piece.length !== HEADER_BYTES + Math.ceil(sizeBytes / k) || !/^xxh3:[0-9a-f]{16}$/.test(checksum))
    return undefined;
  return new DataView(piece.buffer, piece.byteOffset).getBigUint64(0) === sumOf(piece, checksum) ? k : undefined;
}

export function placeOf(shard: Uint8Array): number {
  return shard[PLACE_AT] ?? 0;
}

/** Collects the pieces of one version from its replicas, until they give its content (P77). */
export class Pieces {
  readonly #version: Described;
  /** The intact shards. They may have different k while the quorum changes. */
  readonly #shards: Uint8Array[] = [];
  /** The verified content, once there are enough pieces. */
  content: Uint8Array | undefined;

  constructor(version: Described) {
    this.#version = version;
  }

  get hasShards(): boolean {
    return this.#shards.length > 0;
  }

  /** How many more replicas are worth asking at once. */
  get lacking(): number {
    return Math.max(1, (this.#shards[0]?.[K_AT] ?? 1) - this.#shards.length);
  }

  /** Returns false if the piece is damaged. */
  add(piece: Uint8Array): boolean {
    const k = piecesNeeded(piece, this.#version);
    if (k === undefined) return false;
    if (k === 1) this.content ??= piece;
    else if (this.content === undefined) {
      const alike = this.#shards.filter((shard) => shard[K_AT] === k);
      if (alike.some((shard) => placeOf(shard) === placeOf(piece))) return true;
      this.#shards.push(piece);
      this.content = this.#decodeAny([piece], alike, k);
    }
    return true;
  }

  /** Tries every way to complete `chosen` from `others`, because a shard that was computed wrongly has a valid checksum. */
  #decodeAny(chosen: readonly Uint8Array[], others: readonly Uint8Array[], k: number): Uint8Array | undefined {
    if (chosen.length === k) return decoded(chosen, this.#version);
    for (const [at, shard] of others.entries()) {
      if (chosen.length + others.length - at < k) break;
      const content = this.#decodeAny([...chosen, shard], others.slice(at + 1), k);
      if (content !== undefined) return content;
    }
    return undefined;
  }
}

/** The content that exactly k shards give. Undefined if it does not match the version's checksum (I10). */
function decoded(shards: readonly Uint8Array[], { sizeBytes, checksum }: Described): Uint8Array | undefined {
  const k = shards.length;
  const known = new Map(shards.map((shard) => [placeOf(shard), shard.subarray(HEADER_BYTES)]));
  const partBytes = Math.ceil(sizeBytes / k);
  const parts = new Uint8Array(k * partBytes);
  const lacking = new Map<number, Uint8Array>();
  for (let at = 0; at < k; at += 1) {
    const part = known.get(at);
    if (part === undefined) lacking.set(at, parts.subarray(at * partBytes, (at + 1) * partBytes));
    else parts.set(part, at * partBytes);
  }
  if (lacking.size > 0) interpolateShards(known, lacking);
  const content = parts.subarray(0, sizeBytes);
  return checksumOf(content) === checksum ? content : undefined;
}
