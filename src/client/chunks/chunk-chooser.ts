/**
 * Names the chunks of a new version, and finds those that are stored already. There are two kinds:
 * * The current version has a chunk with the same bytes at the same place. The new version *shares* it.
 * * An interrupted upload has stored the chunk. This upload *resumes* it, under the same names.
 *
 * Only SHA-256 decides that bytes are the same. The checksum in the head only says which chunks are worth comparing.
 */
import type { ChunkId } from "../../core/base/ids.ts";
import { CHUNKS_IN_FLIGHT, EXTENTS_MAX } from "../../core/limits.ts";
import type { Random } from "../../core/ports.ts";
import { chunkId, chunksOf, type NamedChunk, partsOfId, type VersionExtents } from "../../core/wire/extents.ts";
import type { Comparison } from "./chunk-stores.ts";
import { chunkStoredAs } from "./compression.ts";
import { SINGLE_COPY_FACTOR } from "./transfer-limits.ts";

export interface ChunkChooserParts {
  readonly random: Random;
  readonly chunkSizeBytes: number;
  readonly current?: VersionExtents | undefined;
  /** The id of the upload, if it has one already. `isOld`: some of its chunks may be stored. */
  readonly unfinished?: { readonly upload: string; readonly isOld: boolean } | undefined;
  /** Asks the replicas of a chunk whether the stored chunk has these bytes. With `needsQuorum`, W of them must have it. */
  readonly compare: (chunk: ChunkId, bytes: Uint8Array, needsQuorum: boolean) => Promise<Comparison>;
}

export interface Choice {
  readonly chunk: NamedChunk;
  readonly isStored: boolean;
}

/** Chunk sharing stops at this many extents. Each chunk in flight can still add two, if its comparison fails. */
const SHARED_EXTENTS_MAX = EXTENTS_MAX - 2 * (SINGLE_COPY_FACTOR * CHUNKS_IN_FLIGHT + 4);

export class ChunkChooser {
  readonly #parts: ChunkChooserParts;
  #upload: string;
  #isResuming: boolean;
  /** The chunks of the current version, by their first byte. Empty once sharing has ended. */
  readonly #shareable = new Map<number, NamedChunk>();
  /** The number of extents so far, and the chunk that would continue the last one. */
  #extents = 0;
  #next: ChunkId = "";

  constructor(parts: ChunkChooserParts) {
    this.#parts = parts;
    this.#upload = parts.unfinished?.upload ?? parts.random.hex(16);
    this.#isResuming = parts.unfinished?.isOld ?? false;
    let startByte = 0;
    for (const chunk of parts.current === undefined ? [] : chunksOf(parts.current)) {
      this.#shareable.set(startByte, chunk);
      startByte += chunk.sizeBytes;
    }
  }

  /**
   * Chooses the id of one chunk, whose `sizeBytes` of content are stored as `bytes`. Must be called in index order, but several
   * calls may be in flight.
   */
  async choose(index: number, bytes: Uint8Array, sizeBytes: number = bytes.length): Promise<Choice> {
    const own = chunkStoredAs(chunkId(this.#upload, index), sizeBytes, bytes);
    const before = this.#shareable.get(index * this.#parts.chunkSizeBytes);
    const similar = before?.checksum === own.checksum && before.sizeBytes === own.sizeBytes ? before : undefined;
    const mayBeStored = this.#isResuming;
    this.#countExtent((similar ?? own).chunk);
    if (similar !== undefined) {
      if ((await this.#parts.compare(similar.chunk, bytes, false)) === "same") return { chunk: similar, isStored: true };
      this.#shareable.clear(); // the chunk's replicas may be down, and each further comparison would wait for them
    }
    return mayBeStored ? await this.#resumed(index, own, bytes) : { chunk: own, isStored: false };
  }

  async #resumed(index: number, own: NamedChunk, bytes: Uint8Array): Promise<Choice> {
    const found = await this.#parts.compare(own.chunk, bytes, true);
    // The commit would have to repair a chunk with too few copies, and a nearly full disk refuses repairs before it refuses puts.
    if (found === "same" || found === "too-few") return { chunk: own, isStored: found === "same" };
    this.#isResuming = false;
    if (found === "missing") return { chunk: own, isStored: false };
    // The content has changed since the interruption. A chunk never changes, so this one and the rest need other names.
    if (own.chunk.startsWith(this.#upload)) this.#upload = this.#parts.random.hex(16);
    return { chunk: { ...own, chunk: chunkId(this.#upload, index) }, isStored: false };
  }

  #countExtent(chunk: ChunkId): void {
    if (chunk !== this.#next) this.#extents += 1;
    const { upload, index } = partsOfId(chunk);
    this.#next = chunkId(upload, index + 1);
    if (this.#extents >= SHARED_EXTENTS_MAX) this.#shareable.clear();
  }
}
