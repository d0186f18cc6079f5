/** Reads the content of saved versions. Small pieces come from a few cached blocks, so that each does not cost a request. */
import type { Content } from "../../../client/types.ts";
import { NO_BYTES } from "../../../core/base/bytes.ts";
import { freeBytes } from "../../../core/base/memory/free-bytes.ts";
import { KIB } from "../../../core/limits.ts";
import type { Backup } from "../format/backup.ts";
import type { Piece, SavedVersion } from "../format/records.ts";
import { isDamage } from "./selection.ts";

const SMALL_BYTES_MAX = 32 * KIB;
const BLOCK_BYTES = 256 * KIB;
/** After many incremental runs, neighbouring files are spread over about as many packs. */
const BLOCKS_MAX = 32;

export class PieceReader {
  readonly #backup: Backup;
  readonly #onRead: (sizeBytes: number) => void;
  /** The least recently used block comes first. */
  readonly #blocks = new Map<string, Promise<Buffer>>();

  constructor(backup: Backup, onRead: (sizeBytes: number) => void) {
    this.#backup = backup;
    this.#onRead = onRead;
  }

  /** Each piece is verified before it is passed on. @throws QdfsError CORRUPT, also from the stream */
  async content({ pieces }: SavedVersion): Promise<Content> {
    const [first] = pieces;
    if (first === undefined) return NO_BYTES;
    return pieces.length === 1 && first.length <= SMALL_BYTES_MAX ? await this.#read(first) : this.#stream(pieces);
  }

  /** A put has copied a piece when it asks for the next. The garbage collector would let hundreds of megabytes pile up. */
  async *#stream(pieces: readonly Piece[]): AsyncGenerator<Uint8Array> {
    let ahead: Promise<Uint8Array> | undefined;
    for (const [index, piece] of pieces.entries()) {
      const bytes = await (ahead ?? this.#read(piece));
      const next = pieces[index + 1];
      ahead = next && this.#read(next); // the target reads while the store writes
      ahead?.catch(() => {}); // the next round throws it
      yield bytes;
      if (bytes.buffer.byteLength === piece.length) freeBytes(new Uint8Array(bytes.buffer));
    }
  }

  async #read(piece: Piece): Promise<Uint8Array> {
    const cached = piece.length <= SMALL_BYTES_MAX ? await this.#fromBlock(piece) : undefined;
    const bytes = cached === undefined ? await this.#backup.readPiece(piece) : this.#backup.openPiece(piece, cached);
    this.#onRead(bytes.length);
    return bytes;
  }

  /** Returns a copy, because pieces are decrypted in place. Undefined: some part of the block is unreadable. */
  async #fromBlock({ pack, offset, length }: Piece): Promise<Uint8Array | undefined> {
    const start = offset - (offset % BLOCK_BYTES);
    const key = `${pack} ${start}`;
    // Blocks overlap, so that a small piece is whole in the block in which it begins.
    const block = this.#blocks.get(key) ?? this.#backup.readPack(pack, { offset: start, length: BLOCK_BYTES + SMALL_BYTES_MAX });
    this.#blocks.delete(key);
    this.#blocks.set(key, block);
    const [oldest = key] = this.#blocks.keys();
    if (this.#blocks.size > BLOCKS_MAX) this.#blocks.delete(oldest);
    try {
      return new Uint8Array((await block).subarray(offset - start, offset - start + length));
    } catch (error) {
      if (isDamage(error)) return undefined;
      this.#blocks.delete(key);
      throw error;
    }
  }
}
