/**
 * Writes the parts of a message, for the generated codecs. protobufjs's writer first builds a list of operations, one object
 * each, to learn the lengths of sub-messages. This one writes into the buffer at once. It leaves as much room for a length as the
 * last one at that depth needed, and moves the bytes after it in the rare case that this was wrong. Encoding takes half as long.
 */
import { assert, QdfsError } from "../base/errors.ts";

/** An undocumented method of Node's Buffer. It takes half the time of `write` for short strings. */
interface WritableBuffer extends Buffer {
  utf8Write(text: string, offset: number, length: number): number;
}

const CAPACITY_BYTES = 256;
/** For strings up to this length, a loop in JavaScript is faster than a native call. */
const SHORT_CHARACTERS = 48;
const SHORT_BYTES = 12;
/** Bytes of the longest varint. */
const VARINT_BYTES_MAX = 10;
/** JavaScript's shift operators work below this number. */
const TWO_31 = 2 ** 31;
/** The largest uint64, as it is rounded in a double. */
const UINT64_MAX = 2 ** 64;
const ASCII_MAX = 127;

export class DirectWriter {
  #buffer: Buffer;
  #at = 0;
  /** Positions of the lengths of the sub-messages in progress. */
  readonly #marks: number[] = [];
  /** Bytes reserved for the length at each depth: what the previous one needed. */
  readonly #widths: number[] = [];

  /** `sizeBytes`: the expected size of the whole message. The buffer grows if necessary. */
  constructor(sizeBytes = 0) {
    this.#buffer = Buffer.allocUnsafe(Math.max(CAPACITY_BYTES, sizeBytes));
  }

  uint32(value: number): this {
    this.#room(VARINT_BYTES_MAX);
    this.#varint(value);
    return this;
  }

  /** Enums, too, are written with this. */
  int32(value: number): this {
    return this.int64(value);
  }

  /** `value` must be a safe integer. @throws QdfsError BAD_REQUEST if it needs more than 64 bits */
  uint64(value: number): this {
    return this.uint32(value);
  }

  int64(value: number): this {
    if (value >= 0) return this.uint32(value);
    this.#room(VARINT_BYTES_MAX);
    for (let rest = BigInt.asUintN(64, BigInt(value)); ; rest >>= 7n) {
      const last = rest < 128n;
      this.#buffer[this.#at++] = Number(rest & 127n) | (last ? 0 : 128);
      if (last) return this;
    }
  }

  bool(value: boolean): this {
    return this.uint32(value ? 1 : 0);
  }

  double(value: number): this {
    this.#room(8);
    this.#at = this.#buffer.writeDoubleLE(value, this.#at);
    return this;
  }

  string(value: string): this {
    if (value.length <= SHORT_CHARACTERS && this.#ascii(value)) return this;
    const sizeBytes = Buffer.byteLength(value);
    this.#room(VARINT_BYTES_MAX + sizeBytes);
    this.#varint(sizeBytes);
    this.#at += (this.#buffer as WritableBuffer).utf8Write(value, this.#at, sizeBytes);
    return this;
  }

  bytes(value: Uint8Array): this {
    const sizeBytes = value.length;
    this.#room(VARINT_BYTES_MAX + sizeBytes);
    this.#varint(sizeBytes);
    if (sizeBytes <= SHORT_BYTES) for (let i = 0; i < sizeBytes; i += 1) this.#buffer[this.#at + i] = value[i] ?? 0;
    else this.#buffer.set(value, this.#at);
    this.#at += sizeBytes;
    return this;
  }

  /** Copies bytes that are already encoded. */
  encoded(value: Uint8Array): this {
    this.#room(value.length);
    this.#buffer.set(value, this.#at);
    this.#at += value.length;
    return this;
  }

  /** Begins a sub-message. */
  fork(): this {
    const depth = this.#marks.length;
    const width = this.#widths[depth] ?? 1;
    this.#widths[depth] = width;
    this.#room(width);
    this.#marks.push(this.#at);
    this.#at += width;
    return this;
  }

  /** Ends a sub-message and writes its length in front of it. */
  ldelim(): this {
    const mark = this.#marks.pop();
    assert(mark !== undefined, "a sub-message that ends has begun");
    const depth = this.#marks.length;
    const left = this.#widths[depth] ?? 1;
    const sizeBytes = this.#at - mark - left;
    const width = varintBytes(sizeBytes);
    if (width !== left) {
      this.#room(VARINT_BYTES_MAX);
      this.#buffer.copyWithin(mark + width, mark + left, this.#at);
      this.#widths[depth] = width;
    }
    this.#at = mark;
    this.#varint(sizeBytes);
    this.#at += sizeBytes;
    return this;
  }

  finish(): Buffer {
    return this.#buffer.subarray(0, this.#at);
  }

  /** Ensures that this many more bytes fit into the buffer. */
  #room(sizeBytes: number): void {
    if (this.#at + sizeBytes <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.max(2 * this.#buffer.length, this.#at + sizeBytes));
    larger.set(this.#buffer.subarray(0, this.#at));
    this.#buffer = larger;
  }

  #varint(value: number): void {
    let rest = value;
    for (; rest >= TWO_31; rest = Math.floor(rest / 128)) {
      if (rest > UINT64_MAX) throw new QdfsError("BAD_REQUEST", `the number ${value} is too large`);
      this.#buffer[this.#at++] = (rest % 128) | 128;
    }
    for (; rest > 127; rest >>>= 7) this.#buffer[this.#at++] = (rest & 127) | 128;
    this.#buffer[this.#at++] = rest;
  }

  /** Writes a short ASCII string. Returns false and writes nothing if the string is not ASCII. */
  #ascii(value: string): boolean {
    const sizeBytes = value.length;
    this.#room(1 + sizeBytes);
    const start = this.#at + 1;
    for (let i = 0; i < sizeBytes; i += 1) {
      const code = value.charCodeAt(i);
      if (code > ASCII_MAX) return false;
      this.#buffer[start + i] = code;
    }
    this.#buffer[this.#at] = sizeBytes;
    this.#at = start + sizeBytes;
    return true;
  }
}

function varintBytes(value: number): number {
  let width = 1;
  for (let rest = value; rest > 127; rest = Math.floor(rest / 128)) width += 1;
  return width;
}
