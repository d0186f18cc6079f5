/**
 * Computes CRC-64/NVME. Every upload without a checksum gets this one, and a table-driven CRC would cost half as much CPU time as
 * its MD5. WebAssembly has no carry-less multiplication, so the code first shortens the input with plain XORs.
 *
 * A CRC is the remainder of a division by its polynomial P, and dividing by a multiple of P first does not change it. This
 * multiple has only ten terms: x³⁹⁵³ and the nine whose exponents are the offsets in kernel.wat. Its eighth power is also a
 * multiple, and has the same terms, counted in bytes instead of bits. The division by it takes ten SIMD loads for 16 bytes, and
 * leaves about 3,953 bytes for the tables. See Sam Russell, "Chorba: A novel CRC32 implementation" (2024).
 */
import { KIB } from "../../../core/limits.ts";
import { KERNEL_MODULE } from "./generated/kernel-module.ts";

/** The highest bit is the lowest power. */
export const CRC64_POLYNOMIAL = 0x9a6c9329ac4bc9b5n;

/** The degree of the multiple of P that the file header describes. */
const SPAN_BYTES = 3_953;
const BLOCK_BYTES = 128 * KIB;
/** The memory holds the tables, the remainder, at least SPAN_BYTES of zeros, and the block. */
const REMAINDER_AT = 16 * KIB;
const BLOCK_AT = 24 * KIB;

interface Kernel {
  readonly heap: Buffer;
  /** Missing without SIMD. */
  fold?(window: number, at: number, end: number): void;
  update(crc: bigint, at: number, end: number): bigint;
}

let loaded: Kernel | undefined;

function instantiate(): Kernel {
  const { exports } = new WebAssembly.Instance(new WebAssembly.Module(Buffer.from(KERNEL_MODULE, "base64")));
  const { memory, fold, update } = exports as unknown as Omit<Kernel, "heap"> & { readonly memory: WebAssembly.Memory };
  return { heap: Buffer.from(memory.buffer), fold, update };
}

/** For an x64 processor without AVX, where the runtime refuses modules with SIMD. It uses only the first table. */
function bytewiseKernel(): Kernel {
  const heap = Buffer.alloc(BLOCK_AT + BLOCK_BYTES);
  const view = new DataView(heap.buffer, heap.byteOffset, heap.length);
  const update = (crc: bigint, start: number, end: number): bigint => {
    let [low, high] = [Number(BigInt.asIntN(32, crc)), Number(BigInt.asIntN(32, crc >> 32n))];
    for (let at = start; at < end; at += 1) {
      const entryAt = 8 * ((low ^ view.getUint8(at)) & 255);
      low = ((low >>> 8) | (high << 24)) ^ view.getInt32(entryAt, true);
      high = (high >>> 8) ^ view.getInt32(entryAt + 4, true);
    }
    return (BigInt(high) << 32n) | BigInt(low >>> 0);
  };
  return { heap, update };
}

function loadKernel(): Kernel {
  const kernel = WebAssembly.validate(Buffer.from(KERNEL_MODULE, "base64")) ? instantiate() : bytewiseKernel();
  for (let byte = 0; byte < 256; byte += 1) {
    let crc = BigInt(byte);
    for (let table = 0; table < 8; table += 1) {
      for (let bit = 0; bit < 8; bit += 1) crc = (crc >> 1n) ^ ((crc & 1n) * CRC64_POLYNOMIAL);
      kernel.heap.writeBigUInt64LE(crc, 8 * (256 * table + byte));
    }
  }
  return kernel;
}

/** The CRC register after one more block. WebAssembly passes it as a signed number. */
function updated({ heap, fold, update }: Kernel, crc: bigint, block: Uint8Array): bigint {
  if (fold === undefined || block.length < 2 * SPAN_BYTES) {
    heap.set(block, BLOCK_AT);
    return update(crc, BLOCK_AT, BLOCK_AT + block.length);
  }
  const quotientBytes = (block.length - SPAN_BYTES) & ~15;
  const quotientEnd = BLOCK_AT + quotientBytes;
  const remainderEnd = REMAINDER_AT + block.length - quotientBytes;
  heap.set(block.subarray(0, quotientBytes), BLOCK_AT);
  heap.fill(0, quotientEnd, quotientEnd + SPAN_BYTES + 32);
  heap.set(block.subarray(quotientBytes), REMAINDER_AT);
  heap.writeBigInt64LE(heap.readBigInt64LE(BLOCK_AT) ^ crc, BLOCK_AT);
  fold(BLOCK_AT - SPAN_BYTES, BLOCK_AT, quotientEnd);
  fold(quotientEnd - SPAN_BYTES, REMAINDER_AT, remainderEnd);
  return update(0n, REMAINDER_AT, remainderEnd);
}

export class Crc64 {
  #crc = -1n;

  update(bytes: Uint8Array): void {
    loaded ??= loadKernel();
    for (let at = 0; at < bytes.length; at += BLOCK_BYTES)
      this.#crc = updated(loaded, this.#crc, bytes.subarray(at, at + BLOCK_BYTES));
  }

  digest(): Uint8Array {
    const digest = Buffer.alloc(8);
    digest.writeBigInt64BE(~this.#crc);
    return digest;
  }
}
