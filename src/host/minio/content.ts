/** Reads the content of a version. It is stored in blocks, each after its hash. No block is returned unverified. */
import { open } from "node:fs/promises";
import { HASH_BYTES, highwayHash } from "./highway-hash.ts";
import { asReadFailure, damaged } from "./unreadable.ts";
import type { StoredContent } from "./xl-meta.ts";

/** The size of content together with its hashes. */
export function storedBytes(sizeBytes: number, blockBytes: number): number {
  return sizeBytes + HASH_BYTES * Math.ceil(sizeBytes / blockBytes);
}

/** `directory`: that of the object's `xl.meta`. @throws QdfsError CORRUPT, LOCAL_FILE */
export async function* blocksOf(directory: string, content: StoredContent): AsyncGenerator<Uint8Array> {
  const { inline, parts, sizeBytes, blockBytes } = content;
  if (inline !== undefined) yield inlineContent(inline, sizeBytes, blockBytes);
  for (const part of parts) if (part.sizeBytes > 0) yield* blocksOfFile(`${directory}/${part.file}`, part.sizeBytes, blockBytes);
}

/** @throws QdfsError CORRUPT */
export function inlineContent(stored: Uint8Array, sizeBytes: number, blockBytes: number): Uint8Array {
  if (stored.length !== storedBytes(sizeBytes, blockBytes)) throw damaged("the content in xl.meta has a wrong size");
  const blocks: Uint8Array[] = [];
  for (let at = 0; at < stored.length; at += HASH_BYTES + blockBytes)
    blocks.push(verified(stored.subarray(at, at + HASH_BYTES + blockBytes), "xl.meta"));
  return blocks.length === 1 && blocks[0] !== undefined ? blocks[0] : Buffer.concat(blocks);
}

async function* blocksOfFile(file: string, sizeBytes: number, blockBytes: number): AsyncGenerator<Uint8Array> {
  try {
    await using handle = await open(file);
    const fileBytes = storedBytes(sizeBytes, blockBytes);
    if ((await handle.stat()).size !== fileBytes) throw damaged(`${file} has a wrong size`);
    for (let at = 0; at < fileBytes; at += HASH_BYTES + blockBytes) {
      const stored = Buffer.allocUnsafe(Math.min(HASH_BYTES + blockBytes, fileBytes - at));
      for (let filled = 0; filled < stored.length; ) {
        const { bytesRead } = await handle.read(stored, filled, stored.length - filled, at + filled);
        if (bytesRead === 0) throw damaged(`${file} ends too early`);
        filled += bytesRead;
      }
      yield verified(stored, file);
    }
  } catch (error) {
    throw asReadFailure(error, file);
  }
}

function verified(stored: Uint8Array, file: string): Uint8Array {
  const block = stored.subarray(HASH_BYTES);
  if (Buffer.compare(highwayHash(block), stored.subarray(0, HASH_BYTES)) === 0) return block;
  throw damaged(`a block in ${file} does not match its hash`);
}
