import { NO_BYTES, once } from "../../core/base/bytes.ts";
import type { Content } from "../types.ts";

/** Reads content in portions of a chosen size, whatever the size of its pieces. */
export class ContentReader {
  readonly #pieces: AsyncIterator<Uint8Array>;
  #unread: Uint8Array = NO_BYTES;
  #rest: Uint8Array = NO_BYTES;
  #ended = false;
  #waiting = false;

  constructor(content: Content) {
    this.#pieces = content instanceof Uint8Array ? once(content) : content[Symbol.asyncIterator]();
  }

  /**
   * The next bytes, at most `bytesMax` and at least one. They are valid until the next call. Undefined: the content has ended.
   */
  async next(bytesMax: number): Promise<Uint8Array | undefined> {
    if (this.#unread.length > 0) {
      const piece = this.#unread.subarray(0, bytesMax);
      this.#unread = this.#unread.subarray(piece.length);
      return piece;
    }
    while (this.#rest.length === 0) if (!(await this.#advance())) return undefined;
    const piece = this.#rest.subarray(0, bytesMax);
    this.#rest = piece.length === this.#rest.length ? NO_BYTES : this.#rest.subarray(piece.length);
    return piece;
  }

  /** Fills `target` from `offset` on. Returns how many bytes it holds then. If it is not full, the stream has ended. */
  async fill(target: Uint8Array, offset: number): Promise<number> {
    let filled = offset;
    while (filled < target.length) {
      const piece = await this.next(target.length - filled);
      if (piece === undefined) break;
      target.set(piece, filled);
      filled += piece.length;
    }
    return filled;
  }

  /** Puts back the bytes that were read so far. */
  unread(bytes: Uint8Array): void {
    this.#unread = bytes;
  }

  /** Closes a stream that may not have been read to its end. If a read is pending, does not wait for the stream to close. */
  async close(): Promise<void> {
    this.#rest = NO_BYTES;
    if (this.#ended) return;
    this.#ended = true;
    const returned = this.#pieces.return?.();
    if (this.#waiting) returned?.catch(() => {});
    else await returned;
  }

  async #advance(): Promise<boolean> {
    if (this.#ended) return false;
    this.#waiting = true;
    const { done, value } = await this.#pieces.next().finally(() => {
      this.#waiting = false;
    });
    if (done === true) this.#ended = true;
    else this.#rest = value;
    return done !== true;
  }
}
