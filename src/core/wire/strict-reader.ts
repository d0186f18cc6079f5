/**
 * Reads the parts of a message, for the generated codecs; direct-writer.ts writes them. Besides damaged bytes, it refuses three
 * values that protobufjs passes on. One is a 64-bit number that a plain number cannot hold exactly: ours are far smaller
 * (limits.ts), and SQLite refuses what exceeds its own 64 bits. The others are a string that is not UTF-8, and an unknown value
 * of an enum.
 *
 * A sub-message may come in several pieces, which the format wants merged. Our writers never do that, so a message is first read
 * as if it had no such pieces. Only if that fails with MayBeInPieces, it is read again by a reader that merges.
 */

/** An undocumented method of Node's Buffer. It is twice as fast as toString for short strings. */
interface SliceableBuffer extends Buffer {
  utf8Slice(start: number, end: number): string;
}

/** The value of an absent bytes field. */
export const NO_BYTES = Buffer.alloc(0);

/** The wire types of the format. It has no others. */
const WIRE = { VARINT: 0, FIXED64: 1, DELIMITED: 2, GROUP: 3, GROUP_END: 4, FIXED32: 5 } as const;
/** Bits of the longest varint, which has ten bytes. */
const VARINT_BITS_MAX = 70;
/** Scale of the eighth byte of a varint. Up to there, a sum of plain numbers shows whether it is exact. */
const SCALE_MAX = 2 ** 49;
const GROUPS_MAX = 100;
/** More parts than fit in a message. */
const ANY_PARTS = 2 ** 30;
/** The tags of a map's entry, whose key and value are strings. */
const ENTRY = { KEY: 10, VALUE: 18 } as const;

/** A sub-message has come twice, or lacks a part that may be in a later piece. */
export class MayBeInPieces extends RangeError {}

export class StrictReader {
  /** Where the next part begins. */
  pos = 0;
  /** Where the current message ends. */
  len: number;
  readonly buf: SliceableBuffer;
  /** Whether sub-messages are read with `merged`. */
  readonly merges: boolean;
  #partsLeft: number;

  /** `partsMax`: how many sub-messages there may be, including those within others. */
  constructor(bytes: Uint8Array, partsMax = ANY_PARTS, merges = false) {
    this.merges = merges;
    this.buf = bufferOf(bytes) as SliceableBuffer;
    this.len = bytes.length;
    this.#partsLeft = partsMax;
  }

  /** Ignores all bits above the 32nd, as the format demands. */
  uint32(): number {
    let value = 0;
    for (let shift = 0; shift < VARINT_BITS_MAX; shift += 7) {
      const byte = this.#byte();
      if (shift < 32) value |= (byte & 127) << shift;
      if (byte < 128) return value >>> 0;
    }
    throw new RangeError("a number has more than ten bytes");
  }

  /** A tag or a length. Unlike a value, it must fit in 32 bits. */
  exact32(): number {
    let byte = this.#byte();
    if (byte < 128) return byte;
    let value = byte & 127;
    for (let shift = 7; shift < VARINT_BITS_MAX; shift += 7) {
      byte = this.#byte();
      if (shift < 28 || (shift === 28 && (byte & 127) < 16)) value |= (byte & 127) << shift;
      else if ((byte & 127) !== 0) throw new RangeError("a tag or a length has more than 32 bits");
      if (byte < 128) return value >>> 0;
    }
    throw new RangeError("a number has more than ten bytes");
  }

  int32(): number {
    return this.uint32() | 0;
  }

  enum(name: string, values: readonly number[]): number {
    const value = this.int32();
    if (!values.includes(value)) throw new RangeError(`${value} is no ${name} that this version knows`);
    return value;
  }

  uint64(): number {
    return this.#usual64() ?? exact(BigInt.asUintN(64, this.#any64()));
  }

  int64(): number {
    return this.#usual64() ?? exact(BigInt.asIntN(64, this.#any64()));
  }

  bool(): boolean {
    return (this.#usual64() ?? Number(BigInt.asUintN(64, this.#any64()))) !== 0;
  }

  double(): number {
    return this.buf.readDoubleLE(this.#skipBytes(8));
  }

  string(): string {
    const start = this.#skipBytes(this.exact32());
    const text = this.buf.utf8Slice(start, this.pos);
    // Invalid UTF-8 becomes U+FFFD. But the text may also contain a real U+FFFD.
    if (text.includes("\ufffd") && !Buffer.from(text).equals(this.buf.subarray(start, this.pos)))
      throw new RangeError("a string is not valid UTF-8");
    return text;
  }

  /** A view into the message. */
  bytes(): Buffer {
    const start = this.#skipBytes(this.exact32());
    return start === this.pos ? NO_BYTES : this.buf.subarray(start, this.pos);
  }

  /** Adds to a list of numbers. Usually one field has all of them, but each may also have its own. */
  uint32s(tag: number, numbers: number[]): void {
    if ((tag & 7) !== WIRE.DELIMITED) {
      numbers.push(this.uint32());
      return;
    }
    const outer = this.enter();
    while (this.pos < this.len) numbers.push(this.uint32());
    this.len = outer;
  }

  uint64s(tag: number, numbers: number[]): void {
    if ((tag & 7) !== WIRE.DELIMITED) {
      numbers.push(this.uint64());
      return;
    }
    const outer = this.enter();
    while (this.pos < this.len) numbers.push(this.uint64());
    this.len = outer;
  }

  /** Adds one entry to a map. */
  entry(map: Record<string, string>): void {
    const outer = this.enter();
    let [key, value] = ["", ""];
    while (this.pos < this.len) {
      const tag = this.exact32();
      if (tag === ENTRY.KEY) key = this.string();
      else if (tag === ENTRY.VALUE) value = this.string();
      else this.skip(tag);
    }
    this.len = outer;
    // An assignment to `__proto__` would not add an entry.
    if (key === "__proto__") Object.defineProperty(map, key, { value, configurable: true, enumerable: true, writable: true });
    else map[key] = value;
  }

  /** Begins a sub-message. Returns the end of the enclosing one. Set `len` to it when the sub-message is read. */
  enter(): number {
    const sizeBytes = this.exact32();
    const outer = this.len;
    this.#partsLeft -= 1;
    if (this.#partsLeft < 0) throw new RangeError("too many parts");
    if (this.pos + sizeBytes > outer) throw this.#tooLong(sizeBytes);
    this.len = this.pos + sizeBytes;
    return outer;
  }

  /**
   * Reads a sub-message whose tag was just read, together with its later pieces in the current message. `before`: what an earlier
   * call has returned for this field, if anything. So every byte is copied once per level, however many pieces there are.
   * @throws MayBeInPieces unless this reader merges
   */
  merged<T>(tag: number, before: T | null | undefined, read: (reader: StrictReader, outer: number) => T): T {
    if (!this.merges) throw new MayBeInPieces("a sub-message has come twice");
    const pieces = [this.#piece()];
    if (before !== null && before !== undefined) return before;
    const next = this.pos;
    while (this.pos < this.len) {
      const later = this.exact32();
      if (later === tag) pieces.push(this.bytes());
      else this.skip(later);
      if (pieces.length > this.#partsLeft + 1) throw new RangeError("too many parts");
    }
    this.pos = next;
    const inner = new StrictReader(Buffer.concat(pieces), this.#partsLeft, true);
    const message = read(inner, inner.len);
    this.#partsLeft = inner.#partsLeft;
    return message;
  }

  #piece(): Buffer {
    const outer = this.enter();
    const piece = this.buf.subarray(this.pos, this.len);
    this.pos = this.len;
    this.len = outer;
    return piece;
  }

  /** Skips the value of an unknown field. */
  skip(tag: number, groups = 0): void {
    if (tag >>> 3 === 0) throw new RangeError(`a field has the number 0 at offset ${this.pos}`);
    switch (tag & 7) {
      case WIRE.VARINT:
        this.uint32();
        return;
      case WIRE.FIXED64:
        this.#skipBytes(8);
        return;
      case WIRE.DELIMITED:
        this.#skipBytes(this.exact32());
        return;
      case WIRE.GROUP:
        if (groups > GROUPS_MAX) throw new RangeError("too many nested groups");
        // The end of another group is refused, like any end without a beginning.
        for (let inner = this.exact32(); inner !== tag - WIRE.GROUP + WIRE.GROUP_END; inner = this.exact32())
          this.skip(inner, groups + 1);
        return;
      case WIRE.FIXED32:
        this.#skipBytes(4);
        return;
      default:
        throw new RangeError(`invalid wire type ${tag & 7} at offset ${this.pos}`);
    }
  }

  #byte(): number {
    if (this.pos >= this.len) throw this.#tooLong(1);
    return this.buf[this.pos++] ?? 0;
  }

  /** Returns where the skipped bytes begin. */
  #skipBytes(sizeBytes: number): number {
    const start = this.pos;
    if (start + sizeBytes > this.len) throw this.#tooLong(sizeBytes);
    this.pos = start + sizeBytes;
    return start;
  }

  #tooLong(sizeBytes: number): RangeError {
    return new RangeError(`index out of range: ${this.pos} + ${sizeBytes} > ${this.len}`);
  }

  /** Reads a number as our 64-bit numbers usually are: neither negative nor too large. Otherwise, it does not move. */
  #usual64(): number | undefined {
    let value = 0;
    let at = this.pos;
    for (let scale = 1; scale <= SCALE_MAX && at < this.len; scale *= 128) {
      const byte = this.buf[at++] ?? 0;
      value += (byte & 127) * scale;
      if (byte > 127) continue;
      if (value > Number.MAX_SAFE_INTEGER) break;
      this.pos = at;
      return value;
    }
    return undefined;
  }

  #any64(): bigint {
    let value = 0n;
    for (let shift = 0; shift < VARINT_BITS_MAX; shift += 7) {
      const byte = this.#byte();
      value |= BigInt(byte & 127) << BigInt(shift);
      if (byte < 128) return value;
    }
    throw new RangeError("a number has more than ten bytes");
  }
}

/** The same memory as a Buffer. */
export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function exact(value: bigint): number {
  const number = Number(value);
  if (!Number.isSafeInteger(number)) throw new RangeError(`${value} is out of range`);
  return number;
}
