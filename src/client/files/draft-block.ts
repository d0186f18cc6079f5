/**
 * A block is a range of a draft (a file's uncommitted version): a chunk or a range of one, in the local spool or in the cluster,
 * or a hole. Of a block in a large file, only the changed slices are in the spool.
 */
import { isOperatingFailure } from "../../core/base/errors.ts";
import type { SpoolFile } from "../../core/ports.ts";
import { type Piece, partOfPiece, usedBytesOf } from "../../core/wire/extents.ts";
import type { ChunkRead } from "../chunks/download.ts";
import type { ChunkUpload } from "./chunk-upload.ts";
import { joinSlices, type Span } from "./draft-layout.ts";
import type { DraftSpace, Tenant } from "./draft-space.ts";

export interface BlockPorts {
  readonly space: DraftSpace;
  readonly upload: ChunkUpload;
  readonly sliceBytes: number;
  /** Whether unchanged slices stay in the base's chunks. */
  readonly usesRanges: boolean;
  /** Whether the commit may come hours after a block was uploaded. See `ChunkUpload.put`. */
  readonly isEarly: boolean;
  readChunk(chunk: Piece, read: ChunkRead): Promise<Uint8Array>;
}

/** A chunk, or the content of a small version. */
type Stored = Piece | Uint8Array;

export class Block implements Tenant {
  readonly #ports: BlockPorts;
  /** The index used in the chunk id if the block is uploaded before the commit. */
  readonly #index: number;
  /** The block's offset in the file. */
  readonly start: number;
  /** The size to which the block may grow while it is the last one of the file. */
  readonly capacityBytes: number;
  #sizeBytes: number;
  #stored: Stored | undefined;
  #spooled: SpoolFile | undefined;
  /** The piece of the stored version as which the block started. Without one, its unwritten slices are zeros. */
  readonly #old: Piece | undefined;
  /** The numbers of the slices that are only in `#old`, although the block is in the spool. */
  #absent: Set<number> | undefined;
  /** The numbers of the slices that were written to. */
  #written: Set<number> | undefined;
  /** Counts changes, so that an upload can tell whether it has sent the latest bytes. */
  #changes = 0;
  /** How many bytes of the block have been written sequentially since its last upload began. */
  #filledBytes = 0;
  #uploading: Promise<void> | undefined;
  #isDiscarded = false;

  /** `content`: a number is the size of a hole. */
  constructor(ports: BlockPorts, index: number, start: number, capacityBytes: number, content: Stored | number) {
    this.#ports = ports;
    this.#index = index;
    this.start = start;
    this.capacityBytes = capacityBytes;
    this.#stored = typeof content === "number" ? undefined : content;
    this.#sizeBytes =
      typeof content === "number" ? content : content instanceof Uint8Array ? content.length : usedBytesOf(content);
    this.#old = this.chunk;
    if (content instanceof Uint8Array) this.#noteWritten(0, content.length);
  }

  get end(): number {
    return this.start + this.#sizeBytes;
  }

  get isHole(): boolean {
    return this.#stored === undefined && this.#spooled === undefined;
  }

  /** Whether these bytes can be read without contacting the cluster. */
  isLocal(from: number, to: number): boolean {
    return this.#spooled === undefined ? this.chunk === undefined : this.#absentIn(from, to).length === 0;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The stored chunk with the block's current bytes, or undefined if they have not been uploaded. */
  get chunk(): Piece | undefined {
    return this.#stored instanceof Uint8Array ? undefined : this.#stored;
  }

  /** Whether a sequential writer has filled the whole block. */
  get isFilled(): boolean {
    return this.#spooled !== undefined && this.#filledBytes === this.capacityBytes && this.#slices().every(isWritten);
  }

  /** Describes the block for a commit. With `maySlice`, a partly written block is split into slices. */
  spans(maySlice: boolean): readonly Span[] {
    const { start, sizeBytes, chunk } = this;
    if (chunk !== undefined) return [{ start, sizeBytes, kind: "kept", chunk }];
    if (this.isHole) return [{ start, sizeBytes, kind: "zeros" }];
    const slices = maySlice && this.#written !== undefined ? this.#slices() : [];
    if (slices.every(isWritten)) return [{ start, sizeBytes, kind: "written" }];
    return joinSlices(slices).map((span) =>
      span.kind === "kept" && this.#old ? { ...span, chunk: partOfPiece(this.#old, span.start - start, span.sizeBytes) } : span,
    );
  }

  #slices(): readonly Span[] {
    const { sliceBytes } = this.#ports;
    const otherKind = this.#old ? "copied" : "zeros";
    return Array.from({ length: Math.ceil(this.#sizeBytes / sliceBytes) }, (_, slice) => ({
      start: this.start + slice * sliceBytes,
      sizeBytes: Math.min(sliceBytes, this.#sizeBytes - slice * sliceBytes),
      kind: this.#absent?.has(slice) ? "kept" : this.#written?.has(slice) ? "written" : otherKind,
    }));
  }

  #noteWritten(from: number, to: number): void {
    this.#written ??= new Set();
    for (const slice of this.#slicesIn(from, to)) this.#written.add(slice);
  }

  #slicesIn(from: number, to: number): readonly number[] {
    const { sliceBytes } = this.#ports;
    const first = Math.floor(from / sliceBytes);
    return Array.from({ length: Math.ceil(to / sliceBytes) - first }, (_, at) => first + at);
  }

  #absentIn(from: number, to: number): readonly number[] {
    const absent = this.#absent;
    return absent?.size ? this.#slicesIn(from, to).filter((slice) => absent.has(slice)) : [];
  }

  /** Reads the absent slices between `from` and `to` with one request, and passes on the bytes of each that are in that range. */
  async #readAbsent(
    from: number,
    to: number,
    isIsolated: boolean,
    take: (offset: number, bytes: Uint8Array) => void,
  ): Promise<void> {
    const { sliceBytes } = this.#ports;
    const ranges = this.#absentIn(from, to).map(
      (slice) => [Math.max(from, slice * sliceBytes), Math.min(to, (slice + 1) * sliceBytes)] as const,
    );
    const [first, last] = [ranges[0], ranges.at(-1)];
    if (this.#old === undefined || first === undefined || last === undefined) return;
    const bytes = await this.#readPiece(this.#old, first[0], last[1], isIsolated);
    for (const [start, end] of ranges) take(start, bytes.subarray(start - first[0], end - first[0]));
  }

  #readPiece(piece: Piece, from: number, to: number, isIsolated: boolean): Promise<Uint8Array> {
    const skippedBytes = piece.used?.start ?? 0;
    return this.#ports.readChunk(piece, { start: skippedBytes + from, end: skippedBytes + to - 1, mayBorrow: true, isIsolated });
  }

  /** Fetches the absent slices that contain these bytes into the spool, unless they are written in the meantime. */
  #load(from: number, to: number): Promise<void> {
    const { sliceBytes } = this.#ports;
    const end = Math.min(this.#sizeBytes, Math.ceil(to / sliceBytes) * sliceBytes);
    return this.#readAbsent(from - (from % sliceBytes), end, true, (offset, bytes) => {
      if (!this.#absent?.has(offset / sliceBytes)) return;
      this.#spooled?.write(offset, bytes);
      this.#absent.delete(offset / sliceBytes);
    });
  }

  /** Returns the current bytes from `from` up to `to`. The caller must not modify them. See ChunkRead for `isIsolated`. */
  async read(from: number, to: number, isIsolated = false): Promise<Uint8Array> {
    const stored = this.#spooled === undefined ? this.#stored : undefined;
    if (stored instanceof Uint8Array) return new Uint8Array(stored.subarray(from, to));
    if (stored !== undefined) return await this.#readPiece(stored, from, to, isIsolated);
    const bytes = new Uint8Array(to - from);
    this.#spooled?.read(from, bytes);
    if (this.#absent?.size) await this.#readAbsent(from, to, isIsolated, (offset, old) => bytes.set(old, offset - from));
    return bytes;
  }

  async write(offset: number, bytes: Uint8Array): Promise<void> {
    const end = offset + bytes.length;
    const isAppend = offset === this.#sizeBytes;
    const keptBytes = offset === 0 && end >= this.#sizeBytes ? 0 : this.#sizeBytes;
    const { usesRanges, sliceBytes } = this.#ports;
    this.#noteWritten(offset, end);
    if (usesRanges && this.#old !== undefined && this.#stored === this.#old)
      await this.#change(0, this.#sizeBytes, () => {
        this.#absent = new Set(this.#slicesIn(0, this.#sizeBytes));
      });
    if (this.#absent?.size) {
      if (offset % sliceBytes > 0) await this.#load(offset, offset + 1);
      if (end % sliceBytes > 0 && end < this.#sizeBytes) await this.#load(end - 1, end);
    }
    await this.#change(keptBytes, Math.max(end, this.#sizeBytes), (spooled) => {
      spooled.write(offset, bytes);
      for (const slice of this.#absentIn(offset, end)) this.#absent?.delete(slice);
    });
    if (isAppend || offset <= this.#filledBytes) this.#filledBytes = Math.max(this.#filledBytes, end);
  }

  /** Truncates the block, or extends it with zeros. */
  async resize(sizeBytes: number): Promise<void> {
    if (sizeBytes === this.#sizeBytes) return;
    if (this.isHole) {
      this.#sizeBytes = sizeBytes;
      return;
    }
    const keptBytes = Math.min(sizeBytes, this.#sizeBytes);
    if (this.#absent?.size) await this.#load(0, this.#sizeBytes);
    await this.#change(keptBytes, sizeBytes, (spooled) => spooled.truncate(keptBytes));
    this.#filledBytes = Math.min(this.#filledBytes, keptBytes);
  }

  /** Waits for spool space, loads the first `keptBytes` into the spool, and applies the change before eviction can intervene. */
  async #change(keptBytes: number, sizeBytes: number, apply: (spooled: SpoolFile) => void): Promise<void> {
    const { space } = this.#ports;
    let kept: Uint8Array | undefined;
    for (;;) {
      const isAway = this.#spooled === undefined && this.#stored !== undefined;
      if (!space.fits(this, sizeBytes)) await space.makeRoom();
      else if (isAway && keptBytes > 0 && kept === undefined) kept = await this.read(0, keptBytes);
      else break;
    }
    const spooled = this.#spooled ?? space.create(this.capacityBytes);
    try {
      if (kept !== undefined) spooled.write(0, kept);
      apply(spooled);
    } catch (error) {
      if (spooled !== this.#spooled) spooled.remove();
      throw error;
    } finally {
      this.#changes += 1; // a write that has failed may have changed some bytes
    }
    this.#spooled = spooled;
    this.#stored = undefined;
    this.#sizeBytes = sizeBytes;
    space.use(this, sizeBytes);
  }

  async evict(): Promise<void> {
    if (this.chunk === undefined) {
      this.#uploading ??= this.#send().finally(() => {
        this.#uploading = undefined;
      });
      await this.#uploading;
    }
    if (this.chunk !== undefined) this.#leaveSpool();
  }

  /** The upload in progress, if there is one. */
  get uploading(): Promise<void> | undefined {
    return this.#uploading;
  }

  async #send(): Promise<void> {
    const changes = this.#changes;
    this.#filledBytes = 0;
    const fill = (buffer: Uint8Array): void =>
      this.#spooled === undefined ? void buffer.fill(0) : this.#spooled.read(0, buffer);
    try {
      if (this.#absent?.size) await this.#load(0, this.#sizeBytes);
      const chunk = await this.#ports.upload.put(this.#index, this.#sizeBytes, fill, { isEarly: this.#ports.isEarly });
      if (changes === this.#changes) this.#stored = chunk;
    } catch (error) {
      // Closing a draft aborts its uploads. That must not fail the writers of other drafts that are waiting for spool space.
      if (!this.#isDiscarded || !isOperatingFailure(error)) throw error;
    }
  }

  /** Drops the block's bytes, and frees its spool space. */
  discard(): void {
    this.#isDiscarded = true;
    this.#changes += 1;
    this.#leaveSpool();
  }

  #leaveSpool(): void {
    this.#spooled?.remove();
    this.#spooled = undefined;
    this.#absent = undefined;
    this.#ports.space.leave(this);
  }
}

function isWritten({ kind }: Span): boolean {
  return kind === "written";
}
