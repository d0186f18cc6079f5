/** One chunk of a draft. Its bytes are in the spool, in the cluster, or in both. Otherwise they are zeros. */
import { assert, codeOf } from "../../base/errors.ts";
import type { SpoolFile } from "../../ports.ts";
import type { NamedChunk } from "../../wire/extents.ts";
import type { ChunkUpload } from "./chunk-upload.ts";
import type { DraftSpace, Tenant } from "./draft-space.ts";

export interface BlockPorts {
  readonly space: DraftSpace;
  readonly upload: ChunkUpload;
  /** Bytes start … end of a chunk, inclusive. */
  readChunk(chunk: NamedChunk, range: { readonly start: number; readonly end: number }): Promise<Uint8Array>;
}

/** A chunk, or the content of a small version. */
type Stored = NamedChunk | Uint8Array;

export class Block implements Tenant {
  readonly #ports: BlockPorts;
  readonly #index: number;
  /** Where it begins in the file. */
  readonly start: number;
  /** The size to which it may grow while it is the last one. */
  readonly capacityBytes: number;
  #sizeBytes: number;
  #stored: Stored | undefined;
  #spooled: SpoolFile | undefined;
  /** Counts changes, so that an upload can tell whether it has sent the latest bytes. */
  #changes = 0;
  /** Up to here, it was written in order since its last upload began. */
  #filledBytes = 0;
  #uploading: Promise<void> | undefined;
  #isDiscarded = false;

  constructor(ports: BlockPorts, index: number, start: number, capacityBytes: number, stored?: Stored) {
    this.#ports = ports;
    this.#index = index;
    this.start = start;
    this.#stored = stored;
    this.#sizeBytes = stored instanceof Uint8Array ? stored.length : (stored?.sizeBytes ?? 0);
    this.capacityBytes = Math.max(capacityBytes, this.#sizeBytes);
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Undefined: its present bytes are in no chunk yet. */
  get chunk(): NamedChunk | undefined {
    return this.#stored instanceof Uint8Array ? undefined : this.#stored;
  }

  /** Whether a sequential writer has finished with it. */
  get isFilled(): boolean {
    return this.#spooled !== undefined && this.#filledBytes === this.capacityBytes;
  }

  /** A copy of the bytes from `from` up to `to` as they are at the call. */
  async read(from: number, to: number): Promise<Uint8Array> {
    const stored = this.#spooled === undefined ? this.#stored : undefined;
    if (stored instanceof Uint8Array) return new Uint8Array(stored.subarray(from, to));
    if (stored !== undefined) return await this.#ports.readChunk(stored, { start: from, end: to - 1 });
    const bytes = new Uint8Array(to - from);
    this.#spooled?.read(from, bytes);
    return bytes;
  }

  async write(offset: number, bytes: Uint8Array): Promise<void> {
    const end = offset + bytes.length;
    const isAppend = offset === this.#sizeBytes;
    const keptBytes = offset === 0 && end >= this.#sizeBytes ? 0 : this.#sizeBytes;
    await this.#change(keptBytes, Math.max(end, this.#sizeBytes), (spooled) => spooled.write(offset, bytes));
    if (isAppend || offset <= this.#filledBytes) this.#filledBytes = Math.max(this.#filledBytes, end);
  }

  /** What is added is zeros. */
  async resize(sizeBytes: number): Promise<void> {
    if (sizeBytes === this.#sizeBytes) return;
    if (this.#stored === undefined && this.#spooled === undefined) {
      this.#sizeBytes = sizeBytes;
      return;
    }
    const keptBytes = Math.min(sizeBytes, this.#sizeBytes);
    await this.#change(keptBytes, sizeBytes, (spooled) => spooled.truncate(keptBytes));
    this.#filledBytes = Math.min(this.#filledBytes, keptBytes);
  }

  /** Brings its first `keptBytes` into the spool, waits for room, and applies the change. Nothing can evict it in between. */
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
    if (this.chunk === undefined) await this.#upload(true);
    if (this.chunk !== undefined) this.#leaveSpool();
  }

  /** Makes its bytes a chunk, for a commit. They stay in the spool, in case that fails. Nothing may change them meanwhile. */
  async store(): Promise<NamedChunk> {
    await this.#uploading?.catch(() => {}); // what it has not stored is sent again
    if (this.chunk === undefined) await this.#upload(false);
    assert(this.chunk !== undefined, "a block does not change during a commit");
    return this.chunk;
  }

  #upload(isEarly: boolean): Promise<void> {
    this.#uploading ??= this.#send(isEarly).finally(() => {
      this.#uploading = undefined;
    });
    return this.#uploading;
  }

  async #send(isEarly: boolean): Promise<void> {
    const changes = this.#changes;
    this.#filledBytes = 0;
    const fill = (buffer: Uint8Array): void => {
      if (this.#spooled !== undefined) this.#spooled.read(0, buffer);
      else if (this.#stored instanceof Uint8Array) buffer.set(this.#stored);
      else buffer.fill(0);
    };
    try {
      const chunk = await this.#ports.upload.put(this.#index, this.#sizeBytes, fill, { isEarly });
      if (changes === this.#changes) this.#stored = chunk;
    } catch (error) {
      // Closing a draft ends its uploads. That is no failure for the writers of other drafts, who wait for its room.
      if (!this.#isDiscarded || codeOf(error) === undefined) throw error;
    }
  }

  /** Writes what is in the spool into a local file that stays. Returns its path, or undefined if there is nothing. */
  keep(name: string): string | undefined {
    return this.#spooled?.keep(name, this.start, this.#sizeBytes);
  }

  /** Its bytes are not needed any more. */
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
