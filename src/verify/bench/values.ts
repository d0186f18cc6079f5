/**
 * Generates contents that are all different and cannot be compressed. Each block of 4 KiB names the put that wrote it.
 * The size of the content follows from the put's number. So a reader can tell whether it has the complete content of one put,
 * without asking who wrote or stored it. This also works between the processes of a run.
 */
import type { Random } from "../../core/ports.ts";
import { ALL, type Share } from "./share.ts";
import { maxBytesOf, type Sizes, sizeAt } from "./sizes.ts";

/** A counter (4 bytes, little endian) and the tag of the run (4 bytes). */
export const VALUE_ID_BYTES = 8;

const BLOCK_BYTES = 4096;

/** The counter at the start of each block. Only this differs between contents. */
const COUNTER_BYTES = 4;

/** The block from which the contents of a run are made, as hex digits. */
export function contentBlock(random: Random): string {
  return random.hex(2 * BLOCK_BYTES);
}

export class Values {
  readonly #sizes: Sizes;
  readonly #template: Buffer;
  /** A random number of the run. The size of a content depends on it and on the put's number. */
  readonly #salt: number;
  readonly #step: number;
  /** Contents that are no longer in use. There are at most as many as there were puts in flight. */
  readonly #spare: Uint8Array[] = [];
  #counter: number;

  /** `block` comes from contentBlock. `share` selects the puts of this process. */
  constructor(sizes: Sizes, block: string, share: Share = ALL) {
    const bytes = Buffer.from(block, "hex");
    this.#sizes = sizes;
    this.#template = templateOf(bytes, maxBytesOf(sizes));
    this.#salt = bytes.readInt32LE(0);
    this.#counter = share.index;
    this.#step = share.of;
  }

  /** A new content. Contents shorter than the id repeat after 256^size puts. */
  next(): Uint8Array {
    const counter = this.#counter;
    this.#counter += this.#step;
    const bytes = this.#spare.pop() ?? new Uint8Array(this.#template.subarray(0, this.#sizeOf(counter)));
    for (let at = 0; at < bytes.byteLength; at += BLOCK_BYTES) {
      for (let byte = 0; byte < COUNTER_BYTES && at + byte < bytes.byteLength; byte++) bytes[at + byte] = counter >>> (8 * byte);
    }
    return bytes;
  }

  /** Takes back a result of `next`, whose memory a later content may then use without a copy. */
  reuse(bytes: Uint8Array): void {
    if (this.#sizes.kind === "fixed") this.#spare.push(bytes);
  }

  /**
   * The id of a content of this run: its first bytes as 16 hex digits, or null if it is too short to have one. Anything else,
   * such as a damaged or incomplete content, gets an id that no put has.
   */
  idOf(bytes: Uint8Array): string | null {
    const id = Buffer.from(bytes.buffer, bytes.byteOffset, Math.min(VALUE_ID_BYTES, bytes.byteLength)).toString("hex");
    if (!this.#isWhole(bytes)) return `damaged:${id}:${bytes.byteLength}`;
    return bytes.byteLength < VALUE_ID_BYTES ? null : id;
  }

  #isWhole(content: Uint8Array): boolean {
    const { byteLength } = content;
    if (byteLength !== this.#sizeOf(counterOf(content))) return false;
    for (let at = 0; at < byteLength; at += BLOCK_BYTES) {
      for (let byte = 0; byte < COUNTER_BYTES && at + byte < byteLength; byte++) {
        if (content[at + byte] !== content[byte]) return false;
      }
      const [from, to] = [Math.min(at + COUNTER_BYTES, byteLength), Math.min(at + BLOCK_BYTES, byteLength)];
      if (this.#template.compare(content, from, to, from, to) !== 0) return false;
    }
    return true;
  }

  #sizeOf(counter: number): number {
    return this.#sizes.kind === "fixed" ? this.#sizes.bytes : sizeAt(this.#sizes, unitOf(counter ^ this.#salt));
  }
}

/** Continues the run's block with bytes that follow from it and do not repeat, because some stores compress. */
function templateOf(block: Buffer, sizeBytes: number): Buffer {
  const words = new Uint32Array(Math.ceil(sizeBytes / 4));
  const seed = block.readInt32LE(COUNTER_BYTES);
  for (let index = 0; index < words.length; index++) words[index] = unitOf(index ^ seed) * 2 ** 32;
  const template = Buffer.from(words.buffer, 0, sizeBytes);
  block.copy(template);
  return template;
}

function counterOf(content: Uint8Array): number {
  let counter = 0;
  for (let byte = 0; byte < COUNTER_BYTES; byte++) counter |= (content[byte] ?? 0) << (8 * byte);
  return counter;
}

/** Maps 32 bits to a number in [0, 1) that looks random. This is the last step of MurmurHash3, which is a bijection. */
function unitOf(bits: number): number {
  let mixed = bits | 0;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return ((mixed ^ (mixed >>> 16)) >>> 0) / 2 ** 32;
}
