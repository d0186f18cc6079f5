/**
 * Delta encoding for messages that are sent again and again with few changes. A delta is a series of runs. Each run has three
 * 16-bit counts: the position and the length of a piece of the previous message, and the number of new bytes that follow the
 * counts. The encoder only looks for pieces that have kept their distance from the start or from the end of the message.
 */
import { NO_BYTES } from "../base/bytes.ts";
import { QdfsError } from "../base/errors.ts";

const COUNTS_BYTES = 6;
const COUNT_MAX = 0xffff;
/** The total size of the previous messages that one end keeps. */
export const DELTA_BASE_BYTES_MAX = COUNT_MAX;

/** One end of one direction of a connection. Both ends must see all messages in the same order. */
export class Deltas {
  /** The previous message of each kind. */
  readonly #bases = new Map<string, Uint8Array>();

  encode(kind: string, message: Uint8Array): Buffer {
    const base = this.#bases.get(kind) ?? NO_BYTES;
    const parts: Uint8Array[] = [];
    const shift = base.length - message.length;
    for (let start = 0; start < message.length;) {
      const [inPlace, shifted] = [endOfSame(base, message, start, 0), endOfSame(base, message, start, shift)];
      const changed = Math.max(inPlace, shifted);
      const end = Math.min(endOfChanged(base, message, changed), changed + COUNT_MAX);
      const counts = Buffer.allocUnsafe(COUNTS_BYTES);
      counts.writeUInt16LE(shifted > inPlace ? start + shift : Math.min(start, base.length));
      counts.writeUInt16LE(changed - start, 2);
      counts.writeUInt16LE(end - changed, 4);
      parts.push(counts, message.subarray(changed, end));
      start = end;
    }
    this.#keep(kind, message);
    return Buffer.concat(parts);
  }

  /** @throws QdfsError BAD_REQUEST */
  decode(kind: string, delta: Buffer): Buffer {
    const base = this.#bases.get(kind) ?? NO_BYTES;
    const parts: Uint8Array[] = [];
    for (let at = 0, keptBytes = 0; at < delta.length;) {
      if (at + COUNTS_BYTES > delta.length) throw malformed();
      const [from, same, changed] = [delta.readUInt16LE(at), delta.readUInt16LE(at + 2), delta.readUInt16LE(at + 4)];
      const kept = base.subarray(from, from + same);
      keptBytes += same;
      at += COUNTS_BYTES + changed;
      if (kept.length < same || keptBytes > 2 * base.length || at > delta.length) throw malformed();
      parts.push(kept, delta.subarray(at - changed, at));
    }
    const message = Buffer.concat(parts);
    this.#keep(kind, message);
    return message;
  }

  #keep(kind: string, message: Uint8Array): void {
    this.#bases.delete(kind);
    let sizeBytes = message.length;
    for (const base of this.#bases.values()) sizeBytes += base.length;
    if (sizeBytes <= DELTA_BASE_BYTES_MAX) this.#bases.set(kind, new Uint8Array(message));
  }
}

function endOfSame(base: Uint8Array, message: Uint8Array, start: number, shift: number): number {
  let at = start;
  while (at < message.length && base[at + shift] === message[at]) at += 1;
  return at;
}

/** The next position at which so many bytes are the same that a new run is worth its counts. */
function endOfChanged(base: Uint8Array, message: Uint8Array, start: number): number {
  if (base.length === 0 || message.length > DELTA_BASE_BYTES_MAX) return message.length;
  const shift = base.length - message.length;
  for (let at = start, inPlace = 0, shifted = 0; at < message.length; at += 1) {
    inPlace = base[at] === message[at] ? inPlace + 1 : 0;
    shifted = base[at + shift] === message[at] ? shifted + 1 : 0;
    if (inPlace > COUNTS_BYTES || shifted > COUNTS_BYTES) return at - COUNTS_BYTES;
  }
  return message.length;
}

function malformed(): QdfsError {
  return new QdfsError("BAD_REQUEST", "the delta does not fit the previous message");
}
