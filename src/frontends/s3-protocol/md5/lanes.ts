/** Computes the MD5 of several messages together (kernel.ts). Their pieces are hashed where they lie in a shared memory. */
import { KERNEL_BYTES, loadKernel, POINTERS_AT, STATE_AT } from "./kernel.ts";

export const LANES_MAX = 4;
const BLOCK_BYTES = 64;
/** A block that spans two pieces, or the last two blocks with their padding, are put together here. */
const JOINED_AT = KERNEL_BYTES;
/** Pieces must lie behind this many bytes at the start of the memory. */
export const RESERVED_BYTES = 4_096;

/** A message whose hash is being computed. */
export class Md5 {
  readonly state = Int32Array.of(0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476);
  /** The bytes after the last whole block. */
  readonly rest = new Uint8Array(BLOCK_BYTES);
  sizeBytes = 0;
}

/** The next bytes of a message. `start` moves towards `end` as they are hashed. */
export interface Piece {
  readonly message: Md5;
  start: number;
  readonly end: number;
}

export class Md5Lanes {
  readonly #compress: ReturnType<typeof loadKernel>;
  readonly #bytes: Buffer;
  readonly #words: Int32Array;

  constructor(memory: WebAssembly.Memory) {
    this.#compress = loadKernel(memory);
    this.#bytes = Buffer.from(memory.buffer);
    this.#words = new Int32Array(memory.buffer);
  }

  /** Hashes up to LANES_MAX pieces of different messages, until at least one of them has ended. */
  advance(pieces: readonly Piece[]): void {
    for (const piece of pieces) this.#takeOddBytes(piece);
    const blocks = Math.floor(Math.min(...pieces.map(({ start, end }) => end - start)) / BLOCK_BYTES);
    if (blocks === 0) return;
    this.#run(pieces, blocks);
    for (const piece of pieces) {
      piece.start += blocks * BLOCK_BYTES;
      piece.message.sizeBytes += blocks * BLOCK_BYTES;
      this.#takeOddBytes(piece);
    }
  }

  /** Ends the message. */
  digest(message: Md5): Uint8Array {
    const restBytes = message.sizeBytes % BLOCK_BYTES;
    const blocks = restBytes + 9 <= BLOCK_BYTES ? 1 : 2;
    const end = JOINED_AT + blocks * BLOCK_BYTES;
    this.#bytes.fill(0, JOINED_AT, end).set([...message.rest.subarray(0, restBytes), 0x80], JOINED_AT);
    this.#bytes.writeBigUInt64LE(8n * BigInt(message.sizeBytes), end - 8);
    this.#run([{ message, start: JOINED_AT }], blocks);
    return new Uint8Array(message.state.buffer);
  }

  /** Afterwards the piece has either ended, or begins with a whole block of its message. */
  #takeOddBytes(piece: Piece): void {
    const { message, end } = piece;
    while (piece.start < end && (message.sizeBytes % BLOCK_BYTES > 0 || end - piece.start < BLOCK_BYTES)) {
      const restBytes = message.sizeBytes % BLOCK_BYTES;
      const part = this.#bytes.subarray(piece.start, Math.min(end, piece.start + BLOCK_BYTES - restBytes));
      message.rest.set(part, restBytes);
      message.sizeBytes += part.length;
      piece.start += part.length;
      if (message.sizeBytes % BLOCK_BYTES > 0) return;
      this.#bytes.set(message.rest, JOINED_AT);
      this.#run([{ message, start: JOINED_AT }], 1);
    }
  }

  #run(lanes: readonly Pick<Piece, "message" | "start">[], blocks: number): void {
    const words = this.#words;
    const stateOf = (lane: number, word: number): number => STATE_AT / 4 + LANES_MAX * word + lane;
    // With three messages, the fourth lane hashes the bytes of the first again, and its result is dropped.
    words.fill(lanes[0]?.start ?? 0, POINTERS_AT / 4, POINTERS_AT / 4 + LANES_MAX);
    for (const [lane, { message, start }] of lanes.entries()) {
      words[POINTERS_AT / 4 + lane] = start;
      for (let word = 0; word < 4; word += 1) words[stateOf(lane, word)] = message.state[word] ?? 0;
    }
    this.#compress[lanes.length === 1 ? 1 : lanes.length === 2 ? 2 : 4](blocks);
    for (const [lane, { message }] of lanes.entries())
      for (let word = 0; word < 4; word += 1) message.state[word] = words[stateOf(lane, word)] ?? 0;
  }
}
