/**
 * Loads the loops over bytes (kernel.wat). They are WebAssembly SIMD, which is the same on every processor. WebAssembly sees only
 * its own memory, so callers copy their bytes there in tiles that are small enough to stay in the CPU's cache.
 */
import { QdfsError } from "../base/errors.ts";
import { times } from "./field.ts";
import { KERNEL_MODULE } from "./generated/kernel-module.ts";

const TABLE_BYTES = 32;
/** The memory begins with a table for each factor. A caller may use all of the rest, and must expect old bytes in it. */
export const FREE_AT = 256 * TABLE_BYTES;

/** kernel.wat describes the functions. Their arguments are addresses in `heap`, and counts. */
export interface Kernel {
  readonly heap: Uint8Array;
  readonly sum: (to: number, from: number, stride: number, count: number, sizeBytes: number) => void;
  readonly sumProducts: (to: number, from: number, stride: number, count: number, sizeBytes: number, row: number) => void;
  readonly fold: (sums: number, from: number, count: number, shifts: number) => void;
  readonly compress: (to: number, from: number, sizeBytes: number, matrix: number) => void;
}

let loaded: Kernel | undefined;
let isValid: boolean | undefined;

/** False on an x64 processor without AVX, where the runtime refuses modules with SIMD. */
export function canRunCodes(): boolean {
  isValid ??= WebAssembly.validate(Buffer.from(KERNEL_MODULE, "base64"));
  return isValid;
}

/** @throws QdfsError WRONG_STATE unless `canRunCodes`. A reader then lets a replica decode the chunk */
export function kernel(): Kernel {
  if (!canRunCodes()) throw new QdfsError("WRONG_STATE", "erasure codes need a processor with AVX");
  loaded ??= load();
  return loaded;
}

function load(): Kernel {
  const { exports } = new WebAssembly.Instance(new WebAssembly.Module(Buffer.from(KERNEL_MODULE, "base64")));
  const { memory, ...functions } = exports as unknown as Omit<Kernel, "heap"> & { readonly memory: WebAssembly.Memory };
  const heap = new Uint8Array(memory.buffer);
  for (let at = 0; at < FREE_AT; at += 1) heap[at] = times(at >> 5, at & 16 ? (at & 15) << 4 : at & 15);
  return { heap, ...functions };
}
