/**
 * Digests of what this node holds of the partitions that it shares with a peer, over ranges of names.
 *
 * Two nodes share a partition if both are its replicas in one configuration that is not joint. A replica that joins during a
 * change receives everything from the migration. Both nodes must agree on what they share, so they compare only while they have
 * the same map.
 *
 * The ranges are of names, not of hashes, because the store is ordered by name. So a range is read in one pass, nothing is kept
 * in memory, and a comparison may begin and end anywhere. The data is read from the disk, a page at a time, between commits.
 */

import { isOperatingFailure } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { compareUtf8 } from "../../core/base/utf8-order.ts";
import { chunkPartitionOf, isNewerMap, partitionOf } from "../../core/cluster/map/map.ts";
import { staleError } from "../../core/cluster/map/stale.ts";
import type { ChunkRow, HeldFile, NodeStore } from "../../core/datanode-ports.ts";
import { BATCH_BYTES_MAX } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { PAGE_BYTES } from "../../core/store-page.ts";
import type { Compare, Compared, HeldRange } from "../../core/wire/generated/messages.ts";
import type { OwnedChunk } from "../../core/wire/owned-chunk.ts";
import { parseRowName, rowName } from "../../core/wire/owned-chunk.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Replica } from "../replica/replica.ts";
import { chunkDigest, DigestSum, fileDigest } from "./held-digest.ts";

/** Names that a replica examines for one question, and ranges in its answer. */
export const COMPARE_LOOK_MAX = 4_096;
export const COMPARE_RANGES_MAX = 64;
/** Time for one such answer. Each step waits for the current commit, and the asking side waits only for CONTROL_CALL_MS. */
export const COMPARE_ANSWER_MS = 1_000;
/** Names that are read at a time, and files examined in one turn of the event loop, which takes about a millisecond. */
const COMPARE_SLICE = 256;
const COMPARE_BATCH = 24;

/** A range of file or chunk names, after `after` and up to `through` ("" means to the end). */
export interface Range {
  readonly chunks: boolean;
  readonly after: string;
  readonly through: string;
}

interface Held {
  readonly name: string;
  readonly digest: bigint;
  /** A file is kept without its head, which may be large. */
  readonly what: Pick<HeldFile, "ballot" | "chosen" | "sequence"> | ChunkRow;
}

/** Consecutive names of a range, and which of them are shared. `end`: no more names follow. */
interface Slice {
  readonly looked: number;
  readonly last: string;
  readonly held: readonly Held[];
  readonly end: boolean;
}

export interface RangeDigestsParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly maps: Pick<AdoptedMap, "map" | "self">;
  readonly replica: Pick<Replica, "readBetweenCommits">;
  /** Rows of the chunk index that are marked for deletion (P22) do not count as held. */
  readonly isDoomed: (row: OwnedChunk) => boolean;
}

export class RangeDigests {
  readonly #parts: RangeDigestsParts;

  constructor(parts: RangeDigestsParts) {
    this.#parts = parts;
  }

  /**
   * Returns as many ranges as fit into an answer. Stops after COMPARE_LOOK_MAX names or COMPARE_ANSWER_MS.
   * @throws QdfsError CONFIGURATION_STALE: the peer has another map
   */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: an answer can end at several limits
  async answer(asked: Compare): Promise<Compared> {
    this.#checkMap(asked);
    const { clock } = this.#parts.runtime;
    const endMs = clock.monotonicMs() + COMPARE_ANSWER_MS;
    const ranges: HeldRange[] = [];
    const size = Math.max(1, asked.size);
    let sum = new DigestSum();
    let after = asked.after;
    let sizeBytes = 0;
    for (let looked = 0; ;) {
      const slice = await this.#slice(asked.node, { ...asked, after });
      this.#checkMap(asked); // it may have changed in the meantime
      looked += slice.looked;
      for (const { name, digest, what } of slice.held) {
        sum.add(digest);
        if (sum.count < size) continue;
        const range = { through: name, count: sum.count, digest: sum.bytes() };
        ranges.push(size === 1 ? { ...range, ...single(what) } : range);
        sizeBytes += RANGE_OVERHEAD_BYTES + 3 * (name.length + ("chunk" in what ? what.owner.length : 0));
        sum = new DigestSum();
        if (ranges.length >= COMPARE_RANGES_MAX || sizeBytes > BATCH_BYTES_MAX / 2) return { ranges, end: false };
      }
      after = slice.last;
      if (slice.end || looked >= COMPARE_LOOK_MAX || clock.monotonicMs() >= endMs) {
        const through = slice.end ? asked.through : after;
        if (ranges.at(-1)?.through !== through || ranges.length === 0)
          ranges.push({ through, count: sum.count, digest: sum.bytes() });
        return { ranges, end: slice.end };
      }
    }
  }

  /** The sum of what this node holds and shares with the peer, which holds `expected` names of the range. */
  async sum(peer: NodeNumber, range: Range, expected: number): Promise<DigestSum> {
    const sum = new DigestSum();
    const most = Math.min(COMPARE_SLICE, NAMES_PER_SHARED * (expected + 1));
    let after = range.after;
    for (let end = false; !end;) {
      const slice = await this.#slice(peer, { ...range, after }, most);
      for (const { digest } of slice.held) sum.add(digest);
      after = slice.last;
      end = slice.end;
    }
    return sum;
  }

  /** The name that this node holds `count` names after `after`, or "" if fewer follow. */
  nameAhead({ chunks, after }: Omit<Range, "through">, count: number): Promise<string> {
    const { replica, store } = this.#parts;
    return replica.readBetweenCommits(() => {
      const names = chunks ? store.chunksAfter(after, count).map(rowName) : store.pathsAfter(after, count);
      return names[count - 1] ?? "";
    });
  }

  /** Whether this node shares any partition with the peer. */
  sharesWith(peer: NodeNumber): boolean {
    return this.#parts.maps.map.partitions.some((_, partition) => this.#shares(partition, peer));
  }

  #shares(partition: number, peer: NodeNumber): boolean {
    const { map, self } = this.#parts.maps;
    const [set, joint] = map.partitions[partition]?.sets ?? [];
    return set !== undefined && joint === undefined && set.nodes.includes(peer) && set.nodes.includes(self);
  }

  #checkMap({ generation, version }: Pick<Compare, "generation" | "version">): void {
    const { map } = this.#parts.maps;
    if (map.generation === generation && map.version === version) return;
    const behind = isNewerMap({ ...map, generation, version }, map);
    throw staleError(`the comparison uses map ${generation}.${version}, not ${map.generation}.${map.version}`, map, behind);
  }

  /** Reads the next names of the range, between commits. It blocks the event loop for about a millisecond at a time. */
  async #slice(peer: NodeNumber, range: Range, most = COMPARE_SLICE): Promise<Slice> {
    const { replica } = this.#parts;
    if (range.chunks) return replica.readBetweenCommits(() => this.#chunks(peer, range, most));
    const held: Held[] = [];
    let names: { readonly within: readonly Path[]; readonly end: boolean } | undefined;
    for (let at = 0; names === undefined || at < names.within.length;) {
      names = await replica.readBetweenCommits(() => {
        const { within, end } = names ?? this.#names(range, most);
        at += this.#addFiles(peer, within.slice(at, at + COMPARE_BATCH), held);
        return { within, end };
      });
    }
    const { within, end } = names;
    return { looked: within.length, last: within.at(-1) ?? range.after, held, end };
  }

  #names({ after, through }: Range, most: number): { readonly within: readonly Path[]; readonly end: boolean } {
    return upTo(this.#parts.store.pathsAfter(after, most), through, (path) => path);
  }

  /** Adds the shared files to `held`, until it has read a page of heads. Returns how many of the paths it has examined. */
  #addFiles(peer: NodeNumber, paths: readonly Path[], held: Held[]): number {
    const { store, maps } = this.#parts;
    let readBytes = 0;
    for (const [at, path] of paths.entries()) {
      if (readBytes >= PAGE_BYTES) return at;
      const file = this.#shares(partitionOf(maps.map, path), peer) ? readable(() => store.held(path)) : undefined;
      if (file === undefined) continue;
      const { ballot, chosen, sequence, head } = file;
      held.push({ name: path, digest: fileDigest(file), what: { ballot, chosen, sequence } });
      readBytes += head.length;
    }
    return paths.length;
  }

  #chunks(peer: NodeNumber, { after, through }: Range, most: number): Slice {
    const { store, maps, isDoomed } = this.#parts;
    const to = through === "" ? "" : rowName(parseRowName(through));
    const { within, end } = upTo(store.chunksAfter(after, most), to, rowName);
    const here = within.filter((row) => this.#shares(chunkPartitionOf(maps.map, row.chunk), peer) && !isDoomed(row));
    const held = here.map((row) => ({ name: rowName(row), digest: chunkDigest(row), what: row }));
    const last = within.at(-1);
    return { looked: within.length, last: last === undefined ? after : rowName(last), held, end };
  }
}

/** Treats a damaged row as missing, so that it does not keep the other rows from being compared. */
function readable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return undefined;
  }
}

/** This many names are read for each that is expected, because others between them may not be shared with the peer. */
const NAMES_PER_SHARED = 8;
/** An upper bound for the size of an encoded range without its names. */
const RANGE_OVERHEAD_BYTES = 128;

function single(what: Held["what"]): Omit<HeldRange, "through" | "count" | "digest"> {
  if ("chunk" in what) return { owner: what.owner, checksum: what.checksum };
  return { ballot: what.ballot, chosen: what.chosen, sequence: what.sequence };
}

/** The items of a page that are within the range. An empty page is the last. */
function upTo<T>(
  page: readonly T[],
  through: string,
  nameOf: (one: T) => string,
): { readonly within: readonly T[]; readonly end: boolean } {
  const last = page.at(-1);
  if (last === undefined) return { within: page, end: true };
  if (through === "") return { within: page, end: false };
  const order = compareUtf8(nameOf(last), through);
  if (order < 0) return { within: page, end: false };
  return { within: order === 0 ? page : page.filter((one) => compareUtf8(nameOf(one), through) <= 0), end: true };
}
