/** A block is a range of a draft (a file's uncommitted version): one chunk, in the local spool or in the cluster, or a hole. */
import { isOperatingFailure } from "../../core/base/errors.ts";
import { freeBytes } from "../../core/base/memory/free-bytes.ts";
import type { SpoolFile } from "../../core/ports.ts";
import type { NamedChunk } from "../../core/wire/extents.ts";
import type { ChunkRead } from "../chunks/download.ts";
import type { ChunkUpload } from "./chunk-upload.ts";
import { piecesOf, type Span } from "./draft-layout.ts";
import type { DraftSpace, Tenant } from "./draft-space.ts";

export interface BlockPorts {
  readonly space: DraftSpace;
  readonly upload: ChunkUpload;
  readonly sliceBytes: number;
  /** Whether the commit may come hours after a block was uploaded. See `ChunkUpload.put`. */
  readonly isEarly: boolean;
  readChunk(chunk: NamedChunk, read: ChunkRead): Promise<Uint8Array>;
}

/** A chunk, or the content of a small version. */
type Stored = NamedChunk | Uint8Array;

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
  /** Whether the block started as a chunk of the stored version. Otherwise its unwritten slices are zeros. */
  readonly #hasOldBytes: boolean;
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
    this.#sizeBytes = typeof content === "number" ? content : content instanceof Uint8Array ? content.length : content.sizeBytes;
    this.#hasOldBytes = this.chunk !== undefined;
    if (content instanceof Uint8Array) this.#noteWritten(0, content.length);
  }

  get end(): number {
    return this.start + this.#sizeBytes;
  }

  get isHole(): boolean {
    return this.#stored === undefined && this.#spooled === undefined;
  }

  /** Whether the block can be read without contacting the cluster. */
  get isLocal(): boolean {
    return this.#spooled !== undefined || this.chunk === undefined;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The stored chunk with the block's current bytes, or undefined if they have not been uploaded. */
  get chunk(): NamedChunk | undefined {
    return this.#stored instanceof Uint8Array ? undefined : this.#stored;
  }

  /** Whether a sequential writer has filled the whole block. */
  get isFilled(): boolean {
    return this.#spooled !== undefined && this.#filledBytes === this.capacityBytes && this.#slices().every(isWritten);
  }

  /** Describes the block for a commit. With `maySlice`, a partly written block is split into pieces. */
  spans(maySlice: boolean): readonly Span[] {
    const { start, sizeBytes, chunk } = this;
    if (chunk !== undefined) return [{ start, sizeBytes, kind: "kept", chunk }];
    if (this.isHole) return [{ start, sizeBytes, kind: "zeros" }];
    const slices = maySlice && this.#written !== undefined ? this.#slices() : [];
    if (slices.every(isWritten)) return [{ start, sizeBytes, kind: "written" }];
    return this.#hasOldBytes ? piecesOf(slices) : slices;
  }

  #slices(): readonly Span[] {
    const { sliceBytes } = this.#ports;
    const otherKind = this.#hasOldBytes ? "copied" : "zeros";
    return Array.from({ length: Math.ceil(this.#sizeBytes / sliceBytes) }, (_, slice) => ({
      start: this.start + slice * sliceBytes,
      sizeBytes: Math.min(sliceBytes, this.#sizeBytes - slice * sliceBytes),
      kind: this.#written?.has(slice) ? "written" : otherKind,
    }));
  }

  #noteWritten(from: number, to: number): void {
    const { sliceBytes } = this.#ports;
    this.#written ??= new Set();
    for (let slice = Math.floor(from / sliceBytes); slice * sliceBytes < to; slice += 1) this.#written.add(slice);
  }

  /** Returns the current bytes from `from` up to `to`. The caller must not modify them. */
  async read(from: number, to: number, use: Pick<ChunkRead, "isIsolated" | "isLastUse">): Promise<Uint8Array> {
    const stored = this.#spooled === undefined ? this.#stored : undefined;
    if (stored instanceof Uint8Array) return new Uint8Array(stored.subarray(from, to));
    if (stored !== undefined) return await this.#ports.readChunk(stored, { start: from, end: to - 1, mayBorrow: true, ...use });
    const bytes = new Uint8Array(to - from);
    this.#spooled?.read(from, bytes);
    return bytes;
  }

  async write(offset: number, bytes: Uint8Array): Promise<void> {
    const end = offset + bytes.length;
    const isAppend = offset === this.#sizeBytes;
    const keptBytes = offset === 0 && end >= this.#sizeBytes ? 0 : this.#sizeBytes;
    this.#noteWritten(offset, end);
    await this.#change(keptBytes, Math.max(end, this.#sizeBytes), (spooled) => spooled.write(offset, bytes));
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
      else if (isAway && keptBytes > 0 && kept === undefined) kept = await this.read(0, keptBytes, { isLastUse: true });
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
      if (kept !== undefined) freeBytes(kept);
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
    const { isEarly } = this.#ports;
    this.#filledBytes = 0;
    const fill = (buffer: Uint8Array): void =>
      this.#spooled === undefined ? void buffer.fill(0) : this.#spooled.read(0, buffer);
    try {
      const chunk = await this.#ports.upload.put(this.#index, this.#sizeBytes, fill, { isEarly, isCached: !isEarly });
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
    this.#ports.space.leave(this);
  }
}

function isWritten({ kind }: Span): boolean {
  return kind === "written";
}
