/** Reads lines and runs of bytes from a stream. The bytes are not copied, so they are valid only until the next read. */
import { NO_BYTES } from "../../core/base/bytes.ts";
import { readLimited } from "../../core/base/read-limited.ts";
import { S3Error } from "./s3-error.ts";

const LINE_FEED = Buffer.from("\n");

export class PieceReader {
  readonly #pieces: AsyncIterator<Uint8Array>;
  /** The unread end of the current piece. */
  #rest: Buffer = Buffer.from(NO_BYTES);

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#pieces = source[Symbol.asyncIterator]();
  }

  /** Must be called after the last read. */
  async close(): Promise<void> {
    await this.#pieces.return?.();
  }

  /** The next bytes, at most `bytesMax`. Undefined at the end of the stream. */
  async piece(bytesMax: number = Number.POSITIVE_INFINITY): Promise<Buffer | undefined> {
    while (this.#rest.length === 0) {
      const { done, value } = await this.#pieces.next().catch(asCutOff);
      if (done === true) return undefined;
      this.#rest = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
    }
    const piece = this.#rest.subarray(0, bytesMax);
    this.#rest = this.#rest.subarray(piece.length);
    return piece;
  }

  /** Everything that is left. */
  async *pieces(): AsyncGenerator<Buffer, void> {
    for (let piece = await this.piece(); piece !== undefined; piece = await this.piece()) yield piece;
  }

  /** @throws S3Error IncompleteBody */
  async *take(sizeBytes: number): AsyncGenerator<Buffer, void> {
    for (let left = sizeBytes; left > 0;) {
      const piece = (await this.piece(left)) ?? cutOff();
      left -= piece.length;
      yield piece;
    }
  }

  /** Everything before `mark`. The mark itself is skipped. @throws S3Error IncompleteBody */
  async *until(mark: Buffer): AsyncGenerator<Buffer, void> {
    // A mark may begin in one piece and end in the next, so the last bytes of each piece are held back.
    let held: Buffer = Buffer.from(NO_BYTES);
    for (;;) {
      const piece = (await this.piece()) ?? cutOff();
      const bytes = held.length === 0 ? piece : Buffer.concat([held, piece]);
      const at = bytes.indexOf(mark);
      if (at !== -1) {
        this.#rest = bytes.subarray(at + mark.length);
        yield bytes.subarray(0, at);
        return;
      }
      const sure = Math.max(0, bytes.length - mark.length + 1);
      held = Buffer.from(bytes.subarray(sure));
      yield bytes.subarray(0, sure);
    }
  }

  /** The text before the next "\n", without a "\r" at its end. @throws S3Error IncompleteBody, EntityTooLarge */
  async line(bytesMax: number): Promise<string> {
    // Nearly all lines are within the current piece, and need no copy.
    const end = this.#rest.subarray(0, bytesMax + 1).indexOf(LINE_FEED);
    const line = end === -1 ? await readAll(this.until(LINE_FEED), bytesMax) : this.#rest.subarray(0, end);
    if (end !== -1) this.#rest = this.#rest.subarray(end + 1);
    return line.toString().replace(/\r$/, "");
  }
}

/** All bytes of a short stream. @throws S3Error EntityTooLarge */
export function readAll(pieces: AsyncIterable<Uint8Array>, bytesMax: number): Promise<Buffer> {
  return readLimited(pieces, bytesMax, () => new S3Error("EntityTooLarge", `At most ${bytesMax} bytes are allowed here.`));
}

/** An error with a code comes from Node, and means that the client has disconnected. Any other is a bug in the source. */
function asCutOff(error: unknown): never {
  if (error instanceof Error && "code" in error && !(error instanceof S3Error)) cutOff();
  throw error;
}

function cutOff(): never {
  throw new S3Error("IncompleteBody", "The body ended too early.");
}
