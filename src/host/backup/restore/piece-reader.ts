/** Reads the content of saved versions. Small pieces that are needed at about the same time share their requests. */
import type { Content } from "../../../client/types.ts";
import { NO_BYTES } from "../../../core/base/bytes.ts";
import { freeBytes } from "../../../core/base/memory/free-bytes.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import type { Backup } from "../format/backup.ts";
import type { Line, Piece, SavedVersion } from "../format/records.ts";
import type { ByteRange } from "../target/target.ts";
import { planReads } from "./plan-reads.ts";
import { isDamage } from "./selection.ts";

const SMALL_BYTES_MAX = 32 * KIB;
/** The reader looks this far ahead. After many runs, neighbouring files are spread over many packs. */
const [WINDOW_ITEMS, WINDOW_BYTES] = [4_096, 8 * MIB];

interface SharedRead extends ByteRange {
  /** The request starts when the first piece is needed, so files that the store already has cause none. */
  bytes?: Promise<Buffer> | undefined;
}

export class PieceReader {
  readonly #backup: Backup;
  readonly #onRead: (sizeBytes: number) => void;
  /** The bytes of a read become garbage when all its pieces have been taken or skipped. */
  readonly #reads = new WeakMap<Piece, SharedRead>();

  constructor(backup: Backup, onRead: (sizeBytes: number) => void) {
    this.#backup = backup;
    this.#onRead = onRead;
  }

  /** Passes the lines on, after it has planned the reads of their small pieces. */
  async *planning(lines: AsyncIterable<Line>): AsyncGenerator<Line> {
    const [window, small]: [Line[], Piece[]] = [[], []];
    let [items, sizeBytes] = [0, 0];
    for await (const line of lines) {
      window.push(line);
      for (const { pieces } of line.versions) {
        items += Math.max(1, pieces.length);
        const last = pieces.at(-1);
        if (last === undefined || last.length > SMALL_BYTES_MAX) continue;
        small.push(last);
        sizeBytes += last.length;
      }
      if (items < WINDOW_ITEMS && sizeBytes < WINDOW_BYTES) continue;
      this.#plan(small.splice(0));
      yield* window.splice(0);
      [items, sizeBytes] = [0, 0];
    }
    this.#plan(small);
    yield* window;
  }

  #plan(small: readonly Piece[]): void {
    for (const { offset, length, pieces } of planReads(small)) {
      const read: SharedRead = { offset, length };
      if (pieces.length > 1) for (const piece of pieces) this.#reads.set(piece, read);
    }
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
    const cached = await this.#fromSharedRead(piece);
    const bytes = cached === undefined ? await this.#backup.readPiece(piece) : this.#backup.openPiece(piece, cached);
    this.#onRead(bytes.length);
    return bytes;
  }

  /** Returns a copy, because pieces are decrypted in place. Undefined means that the piece has to be read alone. */
  async #fromSharedRead(piece: Piece): Promise<Uint8Array | undefined> {
    const read = this.#reads.get(piece);
    if (read === undefined) return undefined;
    this.#reads.delete(piece);
    read.bytes ??= this.#backup.readPack(piece.pack, read);
    const start = piece.offset - read.offset;
    try {
      return new Uint8Array((await read.bytes).subarray(start, start + piece.length));
    } catch (error) {
      if (isDamage(error)) return undefined;
      read.bytes = undefined;
      throw error;
    }
  }
}
