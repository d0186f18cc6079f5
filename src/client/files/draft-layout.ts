/**
 * Decides how a draft is cut into chunks when it is committed. Pure.
 *
 * A chunk is stored whole or not at all, so small chunks make small changes cheap. But every chunk and extent makes the head
 * larger, and the head must hold the file's history, too. The rules are:
 * * A chunk that is changed in part is stored again in pieces, so that later changes store only their piece. Each piece costs a
 *   file and its flushes, so a full chunk is cut into a few, and only a shorter one into all of its *slices* of 128 KiB.
 * * Appended bytes are merged with the chunks before them once these are not much larger. So a log ends in a few short chunks.
 * * A hole names chunks of zeros, whose sizes are powers of two. The largest one grows with the file's holes.
 * * If the version would take more than its share of the head, neighbouring chunks are merged again.
 */
import { CHECKSUM_BYTES } from "../../core/base/checksum.ts";
import { CHUNK_BYTES_MAX, CHUNKS_MAX, EXTENT_BYTES, EXTENTS_MAX, KIB } from "../../core/limits.ts";
import { COMPRESSED_SIZE_BYTES, chunkId, type NamedChunk, partsOfId } from "../../core/wire/extents.ts";

const SLICES_PER_CHUNK = 32;
/** The first change of a full chunk cuts it into at most this many pieces. */
const PIECES_MAX = 8;
/** The last chunk of an appended file absorbs the previous chunk if that is at most this many times as large. */
const TAIL_RATIO = 4;
/** A file that grows by appends ends in at most this many short chunks. */
const TAIL_CHUNKS = 5;
/** The target number of extents for a file's holes. It is exceeded only once the chunk of zeros has its maximum size. */
const HOLE_EXTENTS = 256;
const HOLE_EXTENTS_MAX = 7_680;
/** The most chunks that are merged into one at a time. */
const MERGED_MAX = 64;
/** A merge frees this much more of the head than it has to, so that the next commits need none. */
const SPARE_HEAD_BYTES = KIB;
/** A safety margin, because the number of extents is only estimated before the chunks have ids. */
const SPARE_EXTENTS = 100;

/** A range of the file. */
export interface Span {
  readonly start: number;
  readonly sizeBytes: number;
  /**
   * `kept`: it is in `chunk` already. `written`: it has new bytes. `copied`: it has old bytes, but their chunk is given up.
   * `zeros`: it is a hole.
   */
  readonly kind: "kept" | "written" | "copied" | "zeros";
  readonly chunk?: NamedChunk;
}

export interface LayoutRules {
  /** New chunks may be compressed, so that each takes more of the head. */
  readonly compresses?: boolean | undefined;
  /** The cluster's size of a chunk. */
  readonly chunkSizeBytes: number;
  /** The maximum number of bytes that this version's extents may take in the file's head (its metadata record). */
  readonly headBytesMax: number;
  /** The size of the largest chunk of zeros that the file has already, or 0. */
  readonly zerosBytes: number;
  /** Whether the file has become longer. */
  readonly hasGrown: boolean;
}

export function sliceBytesOf(chunkSizeBytes: number): number {
  return Math.ceil(chunkSizeBytes / SLICES_PER_CHUNK);
}

/** The pieces of a stored chunk with changed slices. A full chunk is cut around them, or evenly if they are scattered over it. */
export function piecesOf(slices: readonly Span[]): readonly Span[] {
  if (slices.length < SLICES_PER_CHUNK) return slices;
  const cutWhere = (isCut: (at: number) => boolean): readonly Span[] => {
    const cuts = [...slices.keys()].filter(isCut);
    return cuts.map((from, at) => {
      const run = slices.slice(from, cuts[at + 1]);
      return { ...joined(run), kind: run.every(({ kind }) => kind === "written") ? "written" : "copied" };
    });
  };
  const runs = cutWhere((at) => slices[at]?.kind !== slices[at - 1]?.kind);
  return runs.length <= PIECES_MAX ? runs : cutWhere((at) => at % Math.ceil(slices.length / PIECES_MAX) === 0);
}

/** The most that the holes of one file may add up to: 480 GiB with the default size of a chunk. */
export function holeBytesMaxOf(chunkSizeBytes: number): number {
  return HOLE_EXTENTS_MAX * largestChunkOf(chunkSizeBytes);
}

function largestChunkOf(chunkSizeBytes: number): number {
  return Math.min(16 * chunkSizeBytes, CHUNK_BYTES_MAX);
}

/** One span for each chunk of the new version. No kept chunk is stored again. */
export function plainLayout(spans: readonly Span[], rules: LayoutRules): readonly Span[] {
  return cutHoles(joinWritten(spans, rules.chunkSizeBytes), rules);
}

/** The same as `plainLayout`, but short chunks are merged, also kept ones. */
export function compactLayout(spans: readonly Span[], rules: LayoutRules): readonly Span[] {
  const { chunkSizeBytes, headBytesMax, hasGrown } = rules;
  let layout = plainLayout(spans, rules);
  if (hasGrown) layout = mergeTail(layout, chunkSizeBytes);
  // If the head has enough room, do not merge the last chunks of a growing file: that would make every append expensive.
  const sparedCount = hasGrown ? Math.min(TAIL_CHUNKS, Math.floor(headBytesMax / KIB)) : 0;
  const hasSizes = rules.compresses || spans.some(({ chunk }) => chunk?.compressedBytes);
  const entryBytes = CHECKSUM_BYTES + (hasSizes ? COMPRESSED_SIZE_BYTES : 0);
  layout = mergeWhile(layout, chunkSizeBytes, sparedCount, (chunks, extents) => {
    const excessBytes = chunks * entryBytes + extents * EXTENT_BYTES - headBytesMax;
    return excessBytes > 0 ? excessBytes + Math.min(SPARE_HEAD_BYTES, headBytesMax / 8) : 0;
  });
  // Use chunks above the normal size only if the version would otherwise exceed CHUNKS_MAX or EXTENTS_MAX.
  return mergeWhile(layout, largestChunkOf(chunkSizeBytes), 0, (chunks, extents) =>
    Math.max((chunks - CHUNKS_MAX) * CHECKSUM_BYTES, (extents + SPARE_EXTENTS - EXTENTS_MAX) * EXTENT_BYTES),
  );
}

function joined(spans: readonly Span[]): Span {
  return { start: spans[0]?.start ?? 0, sizeBytes: bytesIn(spans), kind: "written" };
}

function bytesIn(spans: readonly Span[]): number {
  return spans.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/** A long range of new bytes becomes one chunk, even if it was written over slices. */
function joinWritten(spans: readonly Span[], chunkSizeBytes: number): readonly Span[] {
  const result: Span[] = [];
  let run: Span[] = [];
  const endRun = (): void => {
    result.push(...(bytesIn(run) >= chunkSizeBytes / 4 ? [joined(run)] : run));
    run = [];
  };
  for (const span of spans) {
    if (run.length > 0 && (span.kind !== "written" || bytesIn(run) + span.sizeBytes > chunkSizeBytes)) endRun();
    (span.kind === "written" ? run : result).push(span);
  }
  endRun();
  return result;
}

/** Cuts each hole into chunks of zeros. A rest that is shorter than a slice becomes an ordinary chunk. */
function cutHoles(spans: readonly Span[], { chunkSizeBytes, zerosBytes }: LayoutRules): readonly Span[] {
  const sliceBytes = sliceBytesOf(chunkSizeBytes);
  const wantedBytes = Math.max(zerosBytes, bytesIn(spans.filter(({ kind }) => kind === "zeros")) / HOLE_EXTENTS);
  let largestBytes = sliceBytes;
  while (largestBytes < wantedBytes && 2 * largestBytes <= largestChunkOf(chunkSizeBytes)) largestBytes *= 2;
  const result: Span[] = [];
  let start = 0;
  for (const [at, span] of spans.entries()) {
    const end = span.start + span.sizeBytes;
    if (span.kind !== "zeros") result.push(span);
    else if (spans[at + 1]?.kind === "zeros") continue;
    else {
      for (let sizeBytes = largestBytes; sizeBytes >= sliceBytes; sizeBytes /= 2)
        for (; start + sizeBytes <= end; start += sizeBytes) result.push({ start, sizeBytes, kind: "zeros" });
      if (start < end) result.push({ start, sizeBytes: end - start, kind: "written" });
    }
    start = end;
  }
  return result;
}

/** Merges the short chunks at the end of a growing file, such that each appended byte is uploaded only a few times. */
function mergeTail(layout: readonly Span[], chunkSizeBytes: number): readonly Span[] {
  const result = [...layout];
  let tail = result.pop();
  if (tail?.kind !== "written") return layout;
  const shortBytes = sliceBytesOf(chunkSizeBytes) / 4;
  let absorbedBytes = 0;
  for (let before = result.at(-1); before !== undefined && before.kind !== "zeros"; before = result.at(-1)) {
    const { sizeBytes } = before;
    // Appended chunks get shorter towards the end of the file. Chunks of equal size are slices, which must stay short.
    if (sizeBytes <= absorbedBytes || sizeBytes + tail.sizeBytes > chunkSizeBytes) break;
    if (sizeBytes > Math.max(shortBytes, TAIL_RATIO * tail.sizeBytes)) break;
    tail = joined([before, tail]);
    absorbedBytes = sizeBytes;
    result.pop();
  }
  return [...result, tail];
}

/** The spans `first` to `last` as one chunk. */
interface Merge {
  readonly first: number;
  readonly last: number;
  readonly savedBytes: number;
  /** Bytes saved in the head for each byte that is stored again. */
  readonly gain: number;
}

/**
 * Merges neighbours into chunks of at most `chunkBytesMax`, for as long as that helps and `excessOf` wants bytes of the head
 * freed. The last `sparedCount` spans are left alone.
 */
function mergeWhile(
  given: readonly Span[],
  chunkBytesMax: number,
  sparedCount: number,
  excessOf: (chunks: number, extents: number) => number,
): readonly Span[] {
  for (let layout = given; ;) {
    const begins = extentBeginnings(layout);
    let excessBytes = excessOf(layout.length, begins.filter(Boolean).length);
    if (excessBytes <= 0) return layout;
    const merges = bestMerges(layout.slice(0, Math.max(0, layout.length - sparedCount)), begins, chunkBytesMax);
    if (merges.length === 0) return layout;
    const merged: (Span | undefined)[] = [...layout];
    for (const { first, last, savedBytes } of merges.sort((a, b) => b.gain - a.gain)) {
      const spans = layout.slice(first, last + 1);
      if (spans.some((span, at) => merged[first + at] !== span)) continue;
      merged.fill(undefined, first, last + 1)[first] = joined(spans);
      excessBytes -= savedBytes;
      if (excessBytes <= 0) break;
    }
    layout = merged.filter((span) => span !== undefined);
  }
}

/** For each span, the best merge that begins with it, if any makes the head smaller. */
function bestMerges(layout: readonly Span[], begins: readonly boolean[], chunkBytesMax: number): Merge[] {
  const merges: Merge[] = [];
  for (const [first, span] of layout.entries()) {
    let best: Merge | undefined;
    let { sizeBytes } = span;
    // The merged chunk begins an extent, and so does the chunk after it.
    let savedExtents = Number(begins[first]) + Number(begins[first + 1]) - 2;
    for (let last = first + 1; last < Math.min(layout.length, first + MERGED_MAX); last += 1) {
      sizeBytes += layout[last]?.sizeBytes ?? 0;
      if (sizeBytes > chunkBytesMax) break;
      savedExtents += Number(begins[last + 1] ?? true);
      const savedBytes = (last - first) * CHECKSUM_BYTES + savedExtents * EXTENT_BYTES;
      if (savedBytes / sizeBytes > (best?.gain ?? 0)) best = { first, last, savedBytes, gain: savedBytes / sizeBytes };
    }
    if (best !== undefined) merges.push(best);
  }
  return merges;
}

/** Which spans begin an extent, as `extentsOf` will find. New chunks that are neighbours get consecutive ids. */
function extentBeginnings(layout: readonly Span[]): readonly boolean[] {
  let fullBytes = 0;
  return layout.map((span, at) => {
    const before = layout[at - 1];
    const continues = before?.sizeBytes === fullBytes && span.sizeBytes <= fullBytes && isNamedAfter(span, before);
    if (!continues) fullBytes = span.sizeBytes;
    return !continues;
  });
}

function isNamedAfter(span: Span, before: Span): boolean {
  if (span.kind === "zeros" || before.kind === "zeros") return false;
  if (before.chunk === undefined) return span.chunk === undefined;
  const { upload, index } = partsOfId(before.chunk.chunk);
  return span.chunk?.chunk === chunkId(upload, index + 1);
}
