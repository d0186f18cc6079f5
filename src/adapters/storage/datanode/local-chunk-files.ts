/**
 * The chunk files of a DataNode, as a gateway on the same machine uses them. The gateway only reads chunks and creates files in
 * the staging directory. Everything else is left to the DataNode (chunk-files.ts).
 *
 * It does so only on a local file system, where opening and closing a file that was just used does not wait for the disk.
 *
 * The staging directory is named after the DataNode's disk ID and its key. So a chunk is never written without the encryption
 * that the DataNode expects, or to the directory of another DataNode. An encrypted file is authenticated as a whole, so the
 * DataNode offers only whole chunks of it.
 */
import { randomUUID } from "node:crypto";
import { existsSync, unlink } from "node:fs";
import { join } from "node:path";
import type { ChunkId } from "../../../core/base/ids.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import type { LocalChunkFiles, Log, StagedFile } from "../../../core/ports.ts";
import { CachedReader } from "../files/cached-read.ts";
import { readFileRange } from "../files/direct-read.ts";
import { systemCode } from "../files/file-failure.ts";
import { loadInHugePages } from "../files/huge-pages.ts";
import { NewFile } from "../files/new-file.ts";
import { appendSealed } from "../files/sealed-file.ts";
import { SEAL_BYTES, type SealingCipher, type SealingKey } from "../files/sealing-key.ts";
import { chunkPath, sealedNameOf, stagingDirectory } from "./chunk-files.ts";
import { ChunkOrder, runnablePerCore } from "./chunk-order.ts";

/** All requests share the reader, so that it loads the C library only once. A process uses only one data directory. */
const cached = new CachedReader();
const PROBE = new Uint8Array(1);
/** The chunks that were recently read past the page cache. */
const readOnce = new BoundedCache<ChunkId, null>(16_384);
const readOrder = new ChunkOrder(undefined, runnablePerCore);
/** Writes keep their order under any load, because it decides where the chunks lie. */
const writeOrder = new ChunkOrder();

/**
 * Filling the page cache costs several times as much CPU time as the read, and most downloads and checks of backups are not
 * repeated. So only the second read of a chunk goes through the cache.
 */
function isFirstRead(chunk: ChunkId): boolean {
  if (readOnce.get(chunk) !== undefined) return false;
  readOnce.set(chunk, null);
  return true;
}

/** Undefined unless `dataDir` belongs to the DataNode with this disk ID, and `key` is its key if it is encrypted. */
export function localChunkFiles(dataDir: string, diskId: string, log: Log, key?: SealingKey): LocalChunkFiles | undefined {
  const staging = stagingDirectory(dataDir, diskId, key);
  if (!existsSync(staging)) return undefined;
  /** The caller falls back to HTTP. If the disk is at fault, the DataNode then meets the same error, and reports it. */
  const failed = (error: unknown): undefined => {
    if (systemCode(error) === "") throw error;
    log.debug("a chunk file could not be used directly", { error });
    return undefined;
  };
  return {
    stage: (bytes, chunk, signal) =>
      writeOrder.run(chunk, bytes.length, () => stage(staging, bytes, key?.sealing(sealedNameOf(chunk))), signal).catch(failed),
    read: async (chunk, target, start = 0, isUncached = false, signal) => {
      const path = chunkPath(dataDir, chunk);
      const isDirect = isUncached && cached.isSupported && isFirstRead(chunk);
      if (isUncached && cached.isSupported && !isDirect) await loadInHugePages(path, target.length);
      const read = async (): Promise<boolean> => {
        if (!(await readFileRange(path, start, target, isDirect))) return false;
        if (key === undefined) return true;
        const end = new Uint8Array(SEAL_BYTES);
        return (await readFileRange(path, target.length, end)) && key.openInPlace(sealedNameOf(chunk), target, end);
      };
      return (await (isDirect ? readOrder.run(chunk, target.length, read, signal) : read()).catch(failed)) ?? false;
    },
    isCached: (chunk, offset) => cached.read(chunkPath(dataDir, chunk), offset, PROBE),
    cachedFile: (chunk, start) => {
      const path = chunkPath(dataDir, chunk);
      const read = (target: Uint8Array): boolean => cached.read(path, start, target);
      if (key === undefined) return { path, read };
      const end = new Uint8Array(SEAL_BYTES);
      return {
        read: (target) =>
          cached.read(path, target.length, end) && read(target) && key.openInPlace(sealedNameOf(chunk), target, end),
      };
    },
  };
}

async function stage(staging: string, bytes: Uint8Array, sealing: SealingCipher | undefined): Promise<StagedFile> {
  const name = randomUUID();
  const path = join(staging, name);
  // The file stays open until the DataNode has flushed it, so that the kernel cannot forget a write error.
  const file = await NewFile.create(path);
  const release = (): void => {
    try {
      file.close();
    } catch {
      // The DataNode's flush decides whether the bytes are durable.
    }
    // The file is usually gone. Even finding that out can wait for the disk, because the directory may be locked.
    unlink(path, () => {}); // the DataNode removes what is left over
  };
  try {
    if (sealing !== undefined) await appendSealed(file, sealing, bytes);
    await file.append(sealing?.end() ?? bytes);
  } catch (error) {
    release();
    throw error;
  }
  return { name, release };
}
