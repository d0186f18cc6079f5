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
import { systemCode } from "../../core/base/errors.ts";
import type { ChunkId } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { MIB } from "../../core/limits.ts";
import type { LocalChunkFiles, Runtime, StagedFile } from "../../core/ports.ts";
import { chunkPath, sealedNameOf, stagingDirectory } from "../storage/datanode/chunk-files.ts";
import { ChunkOrder, runnablePerCore } from "../storage/datanode/chunk-order.ts";
import { CachedReader } from "../storage/files/cached-read.ts";
import { readFileRange } from "../storage/files/direct-read.ts";
import { loadInHugePages } from "../storage/files/huge-pages.ts";
import { NewFile } from "../storage/files/new-file.ts";
import { appendSealed } from "../storage/files/sealed-file.ts";
import { SEAL_BYTES, type SealingCipher, type SealingKey } from "../storage/files/sealing-key.ts";

/** All requests for a data directory share a reader, which loads the C library once, and learns what the file system supports. */
const readers = new Map<string, CachedReader>();
const PROBE = new Uint8Array(1);
/** How long the recent reads of each chunk past the page cache have taken together. 0: the first has not ended. */
const directReadMs = new BoundedCache<ChunkId, number>(16_384);
/** The CPU time for filling the page cache, if the memory is fresh to a virtual machine. */
const FILL_MS_PER_BYTE = 2.5 / MIB;
const readOrder = new ChunkOrder(undefined, runnablePerCore);
/** Writes keep their order under any load, because it decides where the chunks lie. */
const writeOrder = new ChunkOrder();

/**
 * Filling the page cache costs several times as much CPU time as the read, and most downloads and checks of backups are not
 * repeated. So only the second read of a chunk goes through the cache. If its bytes are copied anyway, the cache saves only the
 * wait for the disk, and is filled once those waits have taken as long as that will. A spinning disk needs one read for that.
 */
function bypassesCache(chunk: ChunkId, sizeBytes: number, isCopied: boolean): boolean {
  const tookMs = directReadMs.get(chunk);
  if (tookMs === undefined) directReadMs.set(chunk, 0);
  return tookMs === undefined || (isCopied && tookMs > 0 && tookMs < FILL_MS_PER_BYTE * sizeBytes);
}

export interface LocalOptions {
  /** The key of an encrypted directory. */
  readonly key?: SealingKey | undefined;
  /** Downloads cannot be sent from the page cache, as with TLS. */
  readonly noZeroCopy?: boolean | undefined;
}

/** Undefined unless `dataDir` belongs to the DataNode with this disk ID, and `key` is its key if it is encrypted. */
export function localChunkFiles(
  dataDir: string,
  diskId: string,
  { log, clock }: Pick<Runtime, "log" | "clock">,
  { key, noZeroCopy = false }: LocalOptions = {},
): LocalChunkFiles | undefined {
  const isCopied = noZeroCopy || key !== undefined;
  const staging = stagingDirectory(dataDir, diskId, key);
  if (!existsSync(staging)) return undefined;
  const cached = readers.get(dataDir) ?? new CachedReader();
  readers.set(dataDir, cached);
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
      const isDirect = isUncached && cached.isSupported && bypassesCache(chunk, target.length, isCopied);
      if (isUncached && cached.isSupported && !isDirect && !isCopied) await loadInHugePages(path, target.length);
      const read = async (): Promise<boolean> => {
        const beganMs = clock.monotonicMs();
        if (!(await readFileRange(path, start, target, isDirect))) return false;
        if (isDirect) directReadMs.set(chunk, (directReadMs.get(chunk) ?? 0) + clock.monotonicMs() - beganMs);
        if (key === undefined) return true;
        const end = new Uint8Array(SEAL_BYTES);
        return (await readFileRange(path, target.length, end, false, true)) && key.openInPlace(sealedNameOf(chunk), target, end);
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
