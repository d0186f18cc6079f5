/**
 * A hole in a file is stored as chunks of zeros, and a version may name the same one many times. To servers,
 * they are ordinary chunks. The client recognises them, so it neither downloads them nor stores them twice for one file.
 */

import { checksumOf } from "../../core/base/checksum.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { hasZerosIndex, type NamedChunk } from "../../core/wire/extents.ts";

/** Caches the checksum of a chunk of zeros, keyed by its size. */
const zerosBySize = new BoundedCache<number, { readonly checksum: string }>(64);

/** Whether a chunk holds only zeros: its id has the index reserved for zeros, and its checksum matches. */
export function isZeros({ chunk, sizeBytes, checksum }: NamedChunk): boolean {
  if (!hasZerosIndex(chunk)) return false;
  const zeros = zerosBySize.get(sizeBytes) ?? { checksum: checksumOf(new Uint8Array(sizeBytes)) };
  zerosBySize.set(sizeBytes, zeros);
  return checksum === zeros.checksum;
}
