/** Seals pieces into packs. One pack is filled while earlier ones are being written, and their buffers are reused. */
import { randomBytes } from "node:crypto";
import { type Backup, sha256Of } from "../format/backup.ts";
import { PACKS, PIECE_BYTES_MAX, type Piece } from "../format/records.ts";
import { WriteQueue } from "./write-queue.ts";

/** Room for three whole pieces with their seals. */
const PACK_BYTES = 3 * PIECE_BYTES_MAX + 4096;
const BUFFERS = 3;

interface OpenPack {
  readonly id: string;
  readonly buffer: Uint8Array;
  filled: number;
}

export class PackWriter {
  /** The sizes of the packs of this run. */
  readonly sizes = new Map<string, number>();
  /** The bytes of content that were added. */
  addedBytes = 0;
  readonly #backup: Backup;
  readonly #writes = new WriteQueue();
  /** A buffer takes memory only when it is first filled. */
  readonly #free: Uint8Array[] = Array.from({ length: BUFFERS }, () => Buffer.allocUnsafeSlow(PACK_BYTES));
  #open: OpenPack | undefined;

  constructor(backup: Backup) {
    this.#backup = backup;
  }

  /** The piece is durable only after `finish`. The caller may reuse `content` as soon as this resolves. */
  async add(content: Uint8Array): Promise<Piece> {
    const length = content.length + this.#backup.sealBytes;
    let pack = this.#packWithRoom(length);
    for (; pack === undefined; pack = this.#packWithRoom(length)) await this.#writes.untilAtMost(BUFFERS - 1);
    const offset = pack.filled;
    this.#backup.sealPiece(content, pack.buffer.subarray(offset));
    pack.filled += length;
    this.sizes.set(pack.id, pack.filled);
    this.addedBytes += content.length;
    return { pack: pack.id, offset, length, sha256: sha256Of(content) };
  }

  async finish(): Promise<void> {
    this.#close();
    await this.#writes.untilAtMost(0);
  }

  throwIfFailed(): void {
    this.#writes.throwIfFailed();
  }

  /** Returns undefined while all buffers are being written. */
  #packWithRoom(length: number): OpenPack | undefined {
    this.throwIfFailed();
    if (this.#open !== undefined && this.#open.filled + length <= PACK_BYTES) return this.#open;
    this.#close();
    const buffer = this.#free.pop();
    this.#open = buffer && { id: randomBytes(16).toString("hex"), buffer, filled: 0 };
    return this.#open;
  }

  #close(): void {
    if (this.#open !== undefined) this.#writes.start(this.#write(this.#open));
    this.#open = undefined;
  }

  async #write({ id, buffer, filled }: OpenPack): Promise<void> {
    await this.#backup.target.put(PACKS + id, buffer.subarray(0, filled));
    this.#free.push(buffer);
  }
}
