/**
 * Decides how much of one download is in memory. The download is fetched in *spans*: whole chunks, or ranges of a chunk. Its
 * *window* limits the total size of the span that the reader is taking and those that are fetched ahead. The window shrinks when
 * the memory of a slow reader is reclaimed (download-memory.ts), and grows again while the reader is fast.
 *
 * While memory is plentiful, a chunk that is larger than any window is also fetched whole. Its ranges would take up to twice the
 * CPU time, because the DataNode has to derive their checksums first.
 *
 * A download may always hold one piece of DOWNLOAD_PIECE_BYTES outside the shared memory, so it can always continue.
 */

import { assert } from "../../core/base/errors.ts";
import type { BufferPool } from "../../core/base/memory/buffer-pool.ts";
import { CHUNKS_IN_FLIGHT, DOWNLOAD_PIECE_BYTES, KIB, MIB, TRANSFER_BUFFER_BYTES_MAX } from "../../core/limits.ts";
import type { Clock, Timers, ZeroCopyBytes } from "../../core/ports.ts";
import { BLOCK_BYTES_MAX, RANGE_BYTES_MAX } from "../../core/wire/blocks.ts";
import type { PlacedChunk } from "../../core/wire/extents.ts";
import { type DownloadKind, type DownloadMemory, SLOW_READER_MS } from "./download-memory.ts";

/** The window doubles after a span that the reader has taken within this time. */
const FAST_READER_MS = SLOW_READER_MS / 4;
const SHRINK_FACTOR = 16;
/** A download up to this size is fetched at once, and has priority. */
const SMALL_DOWNLOAD_BYTES = MIB;
/** While the memory is contended, a download of unknown speed begins with this window. */
const FIRST_WINDOW_BYTES = 256 * KIB;
/** A chunk that is larger than any window is never lent. The reader gets copies of this size. */
const LARGE_PIECE_BYTES = MIB;

/** A span that is not worth reading ahead. It holds no resources, so it need not be used. Both methods verify the bytes. */
export interface DeferredSpan<Pages> {
  /** Undefined: the span has to be read. */
  zeroCopy(): Pages | undefined;
  read(): Promise<Uint8Array>;
}

export interface DownloadWindowParts<Pages> {
  readonly memory: DownloadMemory;
  readonly clock: Clock;
  readonly timers: Timers;
  /** The wanted bytes of the content are start … end, inclusive. */
  readonly start: number;
  readonly end: number;
  /** The chunks that hold these bytes, in order. */
  readonly chunks: Iterator<PlacedChunk, undefined>;
  /** The pool that `fetch` takes its memory from. Without one, the reader may keep the pieces. */
  readonly buffers: BufferPool | undefined;
  /** Whether a chunk that is larger than any window may be fetched whole. */
  readonly mayExceedWindow: boolean;
  /** The most bytes of a chunk that one span may have from `start` on. */
  spanBytesMax(chunk: PlacedChunk, start: number): number;
  /** Fetches and verifies bytes start … end of a chunk. */
  fetch(chunk: PlacedChunk, start: number, end: number, signal: AbortSignal): Promise<Uint8Array | DeferredSpan<Pages>>;
}

interface Span<Pages = unknown> {
  readonly sizeBytes: number;
  readonly fetched: Promise<void>;
  /** Set from the end of the fetch until the span is released. */
  bytes?: Uint8Array | undefined;
  /** Set instead of `bytes`, until the reader reaches the span. */
  deferred?: DeferredSpan<Pages> | undefined;
  /** Set instead of `bytes`, while the reader takes the span from the page cache. */
  pages?: Pages | undefined;
  /** What the span has taken of the shared memory. */
  takenBytes: number;
}

export class DownloadWindow<Pages extends ZeroCopyBytes> {
  readonly #parts: DownloadWindowParts<Pages>;
  /** The chunks between #sentTo and #plannedTo. */
  #chunks: PlacedChunk[] = [];
  /** The spans that can be dropped, in order. */
  readonly #spans: Span<Pages>[] = [];
  #abort = new AbortController();
  #windowBytes: number;
  readonly #isSmall: boolean;
  #wasSlow = false;
  /** Where the reader was when it began, or when it was last found to be slow. */
  #fastFrom: number;
  /** The first byte that the reader has not been given, and the first one that is in no span. */
  #sentTo: number;
  #plannedTo: number;

  constructor(parts: DownloadWindowParts<Pages>) {
    this.#parts = parts;
    this.#fastFrom = parts.start;
    this.#sentTo = parts.start;
    this.#plannedTo = parts.start;
    this.#isSmall = parts.end - parts.start < SMALL_DOWNLOAD_BYTES;
    const firstBytes = this.#kind === "fast" ? SMALL_DOWNLOAD_BYTES : FIRST_WINDOW_BYTES;
    this.#windowBytes = parts.memory.isContended && !this.#isSmall ? firstBytes : TRANSFER_BUFFER_BYTES_MAX;
  }

  /** The wanted bytes, in order. @throws what `fetch` throws */
  async *pieces(): AsyncGenerator<Uint8Array | Pages, undefined> {
    const { memory, clock, end } = this.#parts;
    try {
      while (this.#sentTo <= end) {
        const span = await this.#nextSpan();
        const windowBytes = this.#windowBytes;
        const beganMs = clock.monotonicMs();
        memory.beginWait(this);
        yield* span.pages === undefined ? this.#fromMemory(span) : this.#fromPageCache(span, span.pages);
        memory.endWait(this);
        if (windowBytes === this.#windowBytes) this.#adapt(clock.monotonicMs() - beganMs);
      }
    } finally {
      memory.endWait(this);
      this.#dropSpans();
    }
  }

  reclaim(): void {
    this.#copyPages();
    this.#shrink();
    this.#dropSpans();
  }

  #shrink(): void {
    this.#wasSlow = true;
    this.#fastFrom = this.#sentTo;
    this.#windowBytes = Math.max(DOWNLOAD_PIECE_BYTES, this.#windowBytes / SHRINK_FACTOR);
  }

  /** `tookMs` is the time that the reader has spent on the last span. */
  #adapt(tookMs: number): void {
    // A slow reader takes its bytes in bursts, whenever its socket buffer has room. One burst must not widen its window.
    const isProven = !this.#wasSlow || this.#sentTo - this.#fastFrom >= 4 * this.#windowBytes;
    if (tookMs < FAST_READER_MS && isProven) this.#windowBytes = Math.min(TRANSFER_BUFFER_BYTES_MAX, 2 * this.#windowBytes);
    else if (tookMs >= SLOW_READER_MS && this.#parts.memory.isContended) this.#shrink();
  }

  /** A short download, such as one range of an SDK's, counts as fast until it proves slow. */
  get #kind(): DownloadKind {
    const { start, end } = this.#parts;
    if (this.#sentTo - this.#fastFrom >= RANGE_BYTES_MAX) return "fast";
    if (this.#wasSlow) return "slow";
    if (this.#isSmall) return "small";
    return end - start < TRANSFER_BUFFER_BYTES_MAX ? "fast" : "unknown";
  }

  /** Fills the window, and waits for its first span. */
  async #nextSpan(): Promise<Span<Pages>> {
    const { memory, end } = this.#parts;
    const endTurn = memory.isContended && this.#spans.length === 0 ? await memory.turn(this.#kind) : undefined;
    try {
      while (this.#plannedTo <= end && this.#spans.length < CHUNKS_IN_FLIGHT) if (!this.#fetchNext()) break;
      const [span] = this.#spans;
      assert(span !== undefined, "a download can always fetch one span");
      await span.fetched;
      const { deferred } = span;
      if (deferred === undefined) return span;
      span.pages = deferred.zeroCopy();
      if (span.pages === undefined) span.bytes = await deferred.read();
      span.deferred = undefined;
      return span;
    } finally {
      endTurn?.();
    }
  }

  /** Few pages can be held at a time, so a slow reader gets the rest of the span from memory, in its next turn. */
  async *#fromPageCache(span: Span, pages: Pages): AsyncGenerator<Pages, undefined> {
    const cancel = this.#parts.timers.after(SLOW_READER_MS, () => this.#copyPages());
    try {
      yield pages;
      this.#copyPages();
    } finally {
      cancel();
      pages.release();
      span.pages = undefined;
    }
  }

  /** If the first span holds pages, copies what the reader has not taken of it into the memory that the span has reserved. */
  #copyPages(): void {
    const [span] = this.#spans;
    if (span?.pages === undefined) return;
    const { pages } = span;
    span.pages = undefined;
    this.#sentTo += span.sizeBytes - pages.leftBytes;
    if (pages.leftBytes > 0) span.bytes = pages.copyTo(this.#parts.memory.buffers.take(span.sizeBytes));
    else {
      this.#spans.shift();
      this.#giveMemory(span);
    }
  }

  #fromMemory(span: Span): AsyncGenerator<Uint8Array, undefined> {
    const { memory, buffers } = this.#parts;
    if (buffers === undefined) this.#giveMemory(span); // the bytes now belong to the reader
    const isFast = this.#windowBytes >= RANGE_BYTES_MAX;
    const isLarge = span.takenBytes > TRANSFER_BUFFER_BYTES_MAX;
    const loanBytes = isLarge ? LARGE_PIECE_BYTES : span.takenBytes;
    if (loanBytes > 0 && !(isFast && memory.lend(loanBytes, this.#isSmall))) return this.#copied(span, DOWNLOAD_PIECE_BYTES);
    return isLarge ? this.#lentInPieces(span) : this.#lent(span);
  }

  /** Gives the reader the whole span. If the reader stops here, the buffer is not reused, because a write may still read it. */
  async *#lent(span: Span): AsyncGenerator<Uint8Array, undefined> {
    const { bytes, takenBytes } = span;
    assert(bytes !== undefined, "a span is lent after its fetch");
    this.#spans.shift();
    this.#sentTo += bytes.length;
    try {
      yield bytes;
      this.#release(span);
    } finally {
      this.#parts.memory.endLoan(takenBytes);
      this.#giveMemory(span);
    }
  }

  /** Lends only the memory for one piece, which the span has taken in addition to its own. */
  async *#lentInPieces(span: Span): AsyncGenerator<Uint8Array, undefined> {
    span.takenBytes -= LARGE_PIECE_BYTES;
    try {
      yield* this.#copied(span, LARGE_PIECE_BYTES);
    } finally {
      this.#parts.memory.endLoan(LARGE_PIECE_BYTES);
      this.#parts.memory.give(LARGE_PIECE_BYTES);
    }
  }

  /** Gives the reader small copies, so that the span can be dropped at any time. */
  async *#copied(span: Span, pieceBytes: number): AsyncGenerator<Uint8Array, undefined> {
    const { buffers } = this.#parts.memory;
    const piece = buffers.take(pieceBytes);
    for (let at = 0; span.bytes !== undefined && at < span.bytes.length;) {
      const sizeBytes = Math.min(piece.length, span.bytes.length - at);
      piece.set(span.bytes.subarray(at, at + sizeBytes));
      at += sizeBytes;
      this.#sentTo += sizeBytes;
      yield piece.subarray(0, sizeBytes);
    }
    buffers.give(piece);
    if (span.bytes === undefined) return; // it has been dropped
    this.#spans.shift();
    this.#release(span); // after the piece, which would push a large buffer out of the pool
  }

  /** Starts to fetch the next span. Returns false if that would be a prefetch for which there is no room. */
  #fetchNext(): boolean {
    const { memory, end } = this.#parts;
    const chunk = this.#nextChunk();
    const start = this.#plannedTo - chunk.startByte;
    const spanBytesMax = this.#parts.spanBytesMax(chunk, start);
    const restBytes = Math.min(chunk.sizeBytes - start, end + 1 - this.#plannedTo, spanBytesMax);
    const isPrefetch = this.#spans.length > 0;
    const wholeBytes = chunk.sizeBytes + LARGE_PIECE_BYTES;
    if (this.#wantsWhole(chunk, restBytes) && memory.takeSpare(wholeBytes + compressedShareOf(chunk, wholeBytes))) {
      this.#fetch(chunk, start, restBytes, wholeBytes);
      return true;
    }
    for (let bytesMax = this.#windowBytes; ; bytesMax /= 2) {
      const { sizeBytes, memoryBytes } = spanOf(chunk.sizeBytes, start, restBytes, bytesMax);
      if (isPrefetch && !this.#hasRoomAhead(sizeBytes)) return false;
      const takenBytes = isPrefetch || memoryBytes > DOWNLOAD_PIECE_BYTES ? memoryBytes : 0;
      if (takenBytes === 0 || memory.take(takenBytes + compressedShareOf(chunk, takenBytes), isPrefetch ? "slow" : this.#kind)) {
        this.#fetch(chunk, start, sizeBytes, takenBytes);
        this.#windowBytes = bytesMax;
        return true;
      }
      if (isPrefetch) return false;
    }
  }

  /** The widest window always has room for a second span, or a download of large chunks could not fetch while it sends. */
  #hasRoomAhead(sizeBytes: number): boolean {
    if (this.#plannedTo - this.#sentTo + sizeBytes <= this.#windowBytes) return true;
    return (
      this.#windowBytes === TRANSFER_BUFFER_BYTES_MAX &&
      this.#spans.length === 1 &&
      this.#spans[0]?.takenBytes === TRANSFER_BUFFER_BYTES_MAX
    );
  }

  /** Whether this is a chunk larger than any window, of which a fast reader will soon need every byte. */
  #wantsWhole({ sizeBytes }: PlacedChunk, restBytes: number): boolean {
    if (!this.#parts.mayExceedWindow || sizeBytes <= TRANSFER_BUFFER_BYTES_MAX || restBytes < sizeBytes) return false;
    return !this.#wasSlow && this.#plannedTo - this.#sentTo < this.#windowBytes;
  }

  #fetch(chunk: PlacedChunk, start: number, sizeBytes: number, takenBytes: number): void {
    const fetched = this.#parts.fetch(chunk, start, start + sizeBytes - 1, this.#abort.signal).then((result) => {
      if (result instanceof Uint8Array) span.bytes = result;
      else span.deferred = result;
    });
    fetched.catch(() => {}); // the error of a prefetch is thrown when the reader reaches its span
    const compressedBytes = compressedShareOf(chunk, takenBytes);
    if (compressedBytes > 0) fetched.finally(() => this.#parts.memory.give(compressedBytes)).catch(() => {});
    const span: Span<Pages> = { sizeBytes, fetched, takenBytes };
    this.#spans.push(span);
    this.#plannedTo += sizeBytes;
  }

  /** The chunk that holds the byte at #plannedTo. */
  #nextChunk(): PlacedChunk {
    this.#chunks = this.#chunks.filter(({ startByte, sizeBytes }) => startByte + sizeBytes > this.#sentTo);
    const known = this.#chunks.find(({ startByte, sizeBytes }) => startByte + sizeBytes > this.#plannedTo);
    if (known !== undefined) return known;
    const { value: chunk } = this.#parts.chunks.next();
    assert(chunk !== undefined, "the chunks of a download cover its range");
    this.#chunks.push(chunk);
    return chunk;
  }

  #dropSpans(): void {
    this.#plannedTo = this.#sentTo;
    if (this.#spans.some(isBeingFetched)) {
      this.#abort.abort(); // only if needed, because aborting creates an exception
      this.#abort = new AbortController();
    }
    for (const span of this.#spans.splice(0)) {
      const release = (): void => this.#release(span);
      if (isBeingFetched(span)) span.fetched.then(release, release);
      else release();
    }
  }

  #release(span: Span): void {
    if (span.bytes !== undefined) this.#parts.buffers?.give(span.bytes);
    span.bytes = undefined;
    this.#giveMemory(span);
  }

  #giveMemory(span: Span): void {
    this.#parts.memory.give(span.takenBytes);
    span.takenBytes = 0;
  }
}

/** The memory that a span needs beside its own `takenBytes`, until its bytes are decompressed. */
function compressedShareOf({ sizeBytes, compressedBytes = 0 }: PlacedChunk, takenBytes: number): number {
  return Math.ceil((takenBytes * compressedBytes) / sizeBytes);
}

function isBeingFetched({ bytes, deferred }: Span): boolean {
  return bytes === undefined && deferred === undefined;
}

/**
 * The size of the span at `start` of a chunk, of which `restBytes` are still wanted, and the memory that it needs. Most of a
 * chunk is fetched as the whole chunk, which takes less CPU time. Any other span is short enough to be fetched as a range.
 */
function spanOf(
  chunkBytes: number,
  start: number,
  restBytes: number,
  bytesMax: number,
): { readonly sizeBytes: number; readonly memoryBytes: number } {
  const isMost = chunkBytes - restBytes < Math.min(chunkBytes, RANGE_BYTES_MAX) / 2;
  if (isMost && chunkBytes <= bytesMax) return { sizeBytes: restBytes, memoryBytes: chunkBytes };
  const rangeBytesMax = Math.min(bytesMax, RANGE_BYTES_MAX, Math.floor(chunkBytes / 2));
  // A span that is followed by another one ends with a block, so that no block is fetched twice.
  const sizeBytes = restBytes <= rangeBytesMax ? restBytes : rangeBytesMax - ((start + rangeBytesMax) % BLOCK_BYTES_MAX);
  return { sizeBytes, memoryBytes: sizeBytes };
}
