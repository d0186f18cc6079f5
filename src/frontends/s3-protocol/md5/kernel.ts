/**
 * Loads WebAssembly that runs the compression function of MD5 (RFC 1321) on one, two or four messages at once. Each of the 64
 * steps of MD5 waits for the one before, so a core can run several messages, called *lanes*, in little more than the time of one.
 *
 * The module must be a constant of the source. The executable has no JIT, and interprets a module that it has not seen at build
 * time, which is twenty times slower.
 */
import { KERNEL_MODULE } from "./generated/kernel-module.ts";

export const LANE_COUNTS = [1, 2, 4] as const;
export type LaneCount = (typeof LANE_COUNTS)[number];

// The kernel uses the start of its memory.
/** The 64 additive constants, each negated and repeated for four lanes. */
export const CONSTANTS_AT = 0;
/** The four words of the state. Each is a group of four 32-bit numbers, one for each lane. */
export const STATE_AT = 1_024;
/** The address of each lane's next block. */
export const POINTERS_AT = 1_088;
/** The kernel writes a number here, and never reads it. */
export const UNUSED_AT = 1_104;
/** The 16 words of the current blocks, as groups of four lanes. */
export const WORDS_AT = 1_152;
export const KERNEL_BYTES = 1_408;

/** Runs `count` blocks of 64 bytes of each lane, and updates the state. `count` must not be zero. */
export type Compress = (count: number) => void;

/** The additive constant of a step. */
function constantOf(step: number): number {
  return Math.floor(Math.abs(Math.sin(step + 1)) * 2 ** 32) | 0;
}

/** False on an x64 processor without AVX, where the runtime refuses modules with SIMD. */
export function canLoadKernel(): boolean {
  return WebAssembly.validate(Buffer.from(KERNEL_MODULE, "base64"));
}

/** `memory` must be shared. */
export function loadKernel(memory: WebAssembly.Memory): Readonly<Record<LaneCount, Compress>> {
  const view = new DataView(memory.buffer);
  for (let at = 0; at < 64 * 4; at += 1) view.setInt32(CONSTANTS_AT + 4 * at, -constantOf(at >> 2), true);
  const module = new WebAssembly.Module(Buffer.from(KERNEL_MODULE, "base64"));
  return new WebAssembly.Instance(module, { host: { memory } }).exports as unknown as Record<LaneCount, Compress>;
}
