/**
 * Checksums. Content and chunks carry xxh3-64 (about 25 GB/s in native code), which detects damage but not tampering. The
 * `checksum` in heads and results is `xxh3:` and 16 hex digits over the whole content, as the xxhsum tool prints it.
 */
import { createHash } from "node:crypto";
import { createXXHash3, type IHasher } from "hash-wasm";
import { xxHash3 } from "./xxhash.ts";

export const CHECKSUM_BYTES = 8;

export function formatChecksum(hash: bigint): string {
  return `xxh3:${hash.toString(16).padStart(16, "0")}`;
}

/** The reverse of `formatChecksum`. */
export function parseChecksum(checksum: string): bigint {
  return BigInt(`0x${checksum.slice("xxh3:".length)}`);
}

export function checksumOf(bytes: Uint8Array): string {
  return formatChecksum(xxHash3(bytes));
}

/** SHA-256 in hex. Only this proves that two contents are the same: anybody can construct an xxh3 collision. */
export function sha256(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}

/** Hashes a stream piece by piece, at about 3.5 GiB/s. The result equals `checksumOf` of the joined pieces. */
export interface StreamingChecksum {
  update(bytes: Uint8Array): void;
  /** Ends the stream. */
  digest(): string;
}

/** Hashers that can be used again. Creating one compiles and instantiates a WebAssembly module. */
const idle: IHasher[] = [];
const IDLE_MAX = 32;
const warmedUp: IHasher[] = [];

/**
 * Prepares `count` hashers, so that `streamingChecksum` resolves within the microtask queue. No stream may be open: a stream that
 * never ended loses its hasher.
 */
export async function warmUpChecksums(count: number): Promise<void> {
  while (warmedUp.length < Math.min(count, IDLE_MAX)) warmedUp.push(await createXXHash3());
  idle.splice(0, idle.length, ...warmedUp);
}

export async function streamingChecksum(): Promise<StreamingChecksum> {
  const hasher = idle.pop() ?? (await createXXHash3());
  hasher.init();
  return {
    update: (bytes) => void hasher.update(bytes),
    digest: () => {
      const digest = hasher.digest("hex");
      if (idle.length < IDLE_MAX) idle.push(hasher);
      return `xxh3:${digest}`;
    },
  };
}
