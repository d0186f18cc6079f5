/**
 * xxHash, in Bun's native code. The library also runs on Node.js, which has no such function. There WebAssembly computes the same
 * hashes.
 */
import { createXXHash3, createXXHash32, type IHasher } from "hash-wasm";
import { assert } from "./errors.ts";

const isNative = typeof Bun !== "undefined";
let short: IHasher | undefined;
let long: IHasher | undefined;

/** Must resolve before the first hash. On Bun there is nothing to load. */
export async function loadHashes(): Promise<void> {
  if (isNative) return;
  short ??= await createXXHash32();
  long ??= await createXXHash3();
}

/** XXH32 of the text's UTF-8 bytes. */
export function xxHash32(text: string): number {
  return isNative ? Bun.hash.xxHash32(text) : Number(hashed(short, text));
}

/** XXH3, 64 bits. */
export function xxHash3(bytes: Uint8Array): bigint {
  return isNative ? Bun.hash.xxHash3(bytes) : BigInt(hashed(long, bytes));
}

function hashed(hasher: IHasher | undefined, content: string | Uint8Array): string {
  assert(hasher !== undefined, "hashes are loaded before they are used");
  return `0x${hasher.init().update(content).digest("hex")}`;
}
