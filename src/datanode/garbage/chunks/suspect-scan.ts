/**
 * One scan of the chunk index for rows that their owner may not name. The result is only a suspicion, because heads change.
 *
 * The index is ordered by upload, so the parts of a large file are scattered over all of it. The scan reads such a head once, and
 * keeps a fingerprint of each chunk that it names. Owners whose fingerprints do not fit into memory wait for another pass.
 */

import { CHECKSUM_BYTES } from "../../../core/base/checksum.ts";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { countWhile } from "../../../core/base/count-while.ts";
import type { ChunkId, Path } from "../../../core/base/ids.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { isUpload } from "../../../core/base/register-name.ts";
import { xxHash32 } from "../../../core/base/xxhash.ts";
import type { ChunkRow } from "../../../core/datanode-ports.ts";
import { MIB } from "../../../core/limits.ts";
import { isLive } from "../../../core/register/head.ts";
import { versionsOf } from "../../../core/register/holdings.ts";
import { chunkCountOf, partsOfId } from "../../../core/wire/extents.ts";
import type { Extent, Head } from "../../../core/wire/generated/messages.ts";
import { rowName } from "../../../core/wire/owned-chunk.ts";
import { chunkPages, type Source } from "../../replica/store-pages.ts";
import { HEAD_READS_AT_ONCE, type OwnedRows } from "./owned-rows.ts";

/** A head with fewer extents is cheap enough to be read again when the cache has dropped it. */
const LARGE_HEAD_EXTENTS = 64;
/** The memory for the fingerprints of large heads, which is enough for two million chunks, and the cache for the others. */
export const SCAN_MEMORY = { largeBytes: 16 * MIB, cacheBytes: 2 * MIB };
const ENTRY_BYTES = 256;

export interface SuspectRows extends OwnedRows {
  /** unfinished: the owner is an upload that is still open. unknown: the owner's head cannot be read. */
  readonly state: "unnamed" | "unfinished" | "unknown";
}

export interface SuspectScanOptions {
  readonly isWanted: (row: ChunkRow) => boolean;
  /** Marked rows are always suspects, so that a mark that a crash has left behind is either used or removed. */
  readonly isDoomed: (row: ChunkRow) => boolean;
  readonly isStopped: () => boolean;
  /** Resolves with what `use` makes of the owner's head, or with undefined if that cannot be read. */
  readonly readHead: <Result>(owner: Path, use: (head: Head) => Result) => Promise<Result | undefined>;
}

interface Names {
  readonly state: SuspectRows["state"];
  /** Sorted. */
  readonly fingerprints: Float64Array;
  readonly isLarge: boolean;
}

const UNKNOWN: Names = { state: "unknown", fingerprints: new Float64Array(), isLarge: false };

export class SuspectScan {
  readonly #source: Source;
  readonly #options: SuspectScanOptions;
  readonly #cache = new BoundedCache<Path, Names>(SCAN_MEMORY.cacheBytes, memoryOf);
  readonly #large = new Map<Path, Names>();
  #largeBytes = 0;
  /** The owners that this pass examines, unless it is the first, and those that it leaves to the next one. */
  #chosen: ReadonlySet<Path> | undefined;
  #postponed = new Set<Path>();

  constructor(source: Source, options: SuspectScanOptions) {
    this.#source = source;
    this.#options = options;
  }

  /**
   * Yields the suspects of each page of the index, even if it has none. It begins at `cursor`, and moves that past the rows that
   * need no further pass.
   */
  async *pages(cursor: { after: string }): AsyncGenerator<readonly SuspectRows[], undefined> {
    const { isStopped, isWanted } = this.#options;
    do {
      for await (const rows of chunkPages(this.#source, { isStopped, after: cursor.after })) {
        const suspects = await this.#examine(rows.filter((row) => this.#chosen?.has(row.owner) !== false && isWanted(row)));
        const last = rows.at(-1);
        if (last !== undefined && this.#postponed.size === 0) cursor.after = rowName(last);
        yield suspects;
      }
      [this.#chosen, this.#postponed, this.#largeBytes] = [this.#postponed, new Set(), 0];
      this.#large.clear();
    } while (this.#chosen.size > 0);
  }

  async #examine(page: readonly ChunkRow[]): Promise<readonly SuspectRows[]> {
    const suspects: SuspectRows[] = [];
    const byOwner = Map.groupBy(page, ({ owner }) => owner);
    await forEachConcurrently(byOwner, HEAD_READS_AT_ONCE, async ([owner, all]) => {
      const names = this.#large.get(owner) ?? this.#cache.get(owner) ?? (await this.#read(owner));
      if (names === undefined) return;
      const rows = all.filter((row) => !includes(names.fingerprints, row.chunk) || this.#options.isDoomed(row));
      if (rows.length > 0) suspects.push({ owner, rows, state: names.state });
    });
    return suspects;
  }

  /** Undefined if the owner is left to the next pass. */
  async #read(owner: Path): Promise<Names | undefined> {
    const isFull = (): boolean => this.#largeBytes >= SCAN_MEMORY.largeBytes;
    if (this.#chosen !== undefined && isFull()) this.#postponed.add(owner);
    if (this.#postponed.has(owner) || this.#options.isStopped()) return undefined;
    const names = (await this.#options.readHead(owner, (head) => namesIn(owner, head))) ?? UNKNOWN;
    if (names.isLarge && isFull()) {
      this.#postponed.add(owner);
      return undefined;
    }
    if (names.isLarge) this.#largeBytes += memoryOf(names, owner);
    (names.isLarge ? this.#large : this.#cache).set(owner, names);
    return names;
  }
}

function namesIn(owner: Path, head: Head): Names {
  if (isUpload(owner)) return { ...UNKNOWN, state: isLive(head) ? "unfinished" : "unnamed" };
  const extents = versionsOf(head).flatMap((version) => version.extents);
  return { state: "unnamed", fingerprints: fingerprintsOf(extents), isLarge: extents.length >= LARGE_HEAD_EXTENTS };
}

function fingerprintsOf(extents: readonly Extent[]): Float64Array {
  const fingerprints = new Float64Array(chunkCountOf({ extents }));
  let count = 0;
  for (const { upload, first, checksums } of extents) {
    const base = hashOf(upload) + first;
    for (let at = 0; at < checksums.length / CHECKSUM_BYTES; at += 1) fingerprints[count++] = base + at;
  }
  return fingerprints.sort();
}

function includes(fingerprints: Float64Array, chunk: ChunkId): boolean {
  const { upload, index } = partsOfId(chunk);
  const wanted = hashOf(upload) + index;
  return fingerprints[countWhile(fingerprints, (one) => one < wanted)] === wanted;
}

/** A hash of 52 bits. A collision only keeps a chunk until the version with which it collides is gone. */
function hashOf(upload: string): number {
  return xxHash32(upload) * 2 ** 20 + (xxHash32(`-${upload}`) >>> 12);
}

function memoryOf({ fingerprints }: Names, owner: Path): number {
  return ENTRY_BYTES + owner.length + fingerprints.byteLength;
}
