/**
 * Anonymous files in memory (memfds), which other processes of the same user can open through /proc. The name of each is a random
 * secret. A gateway maps such files as the buffers of its chunks, so that the DataNodes of its machine read a chunk without any
 * copy (shared-memory-route.ts).
 */

import { randomUUID } from "node:crypto";
import { closeSync, ftruncateSync } from "node:fs";
import type { BufferSource } from "../../core/base/memory/buffer-pool.ts";
import { KIB } from "../../core/limits.ts";
import { type LibcCalls, tryLoadLibc } from "../runtime/libc.ts";
import { FALLOC_KEEP_SIZE, FALLOC_PUNCH_HOLE, MFD_CLOEXEC } from "../runtime/linux.ts";
import { memoryFileName, SHARED_BODY_BYTES_MAX } from "../transport/http/bulk-wire.ts";

/** Smaller buffers stay on the heap, because there are many of them, and copying one costs little. */
const MAPPED_BYTES_MIN = 256 * KIB;
/** Each mapped buffer needs a descriptor. Further buffers come from the heap. */
const MAPPED_BUFFERS_MAX = 96;

export interface MemoryFile {
  readonly descriptor: number;
  readonly secret: string;
  readonly capacityBytes: number;
  /** The number of requests under way that name this file. */
  readers: number;
  /** A request has failed. Its DataNode may still read the file, so the bytes must never change again. */
  isSpoiled: boolean;
}

const CALLS = ["fallocate", "memfd_create"] as const;
let loaded: { readonly libc: LibcCalls<(typeof CALLS)[number]> | undefined } | undefined;

function calls(): LibcCalls<(typeof CALLS)[number]> | undefined {
  loaded ??= { libc: tryLoadLibc(CALLS) };
  return loaded.libc;
}

/** An empty file, or undefined if the system does not provide one. */
export function createMemoryFile(capacityBytes: number): MemoryFile | undefined {
  const secret = randomUUID();
  const descriptor = calls()?.memfd_create(Buffer.from(`${memoryFileName(secret)}\0`), MFD_CLOEXEC) ?? -1;
  return descriptor < 0 ? undefined : { descriptor, secret, capacityBytes, readers: 0, isSpoiled: false };
}

/** `isUnused`: nobody needs the bytes any more. They are then freed at once, although DataNodes may keep the file mapped. */
export function closeMemoryFile({ descriptor, capacityBytes }: MemoryFile, isUnused: boolean): void {
  if (isUnused) calls()?.fallocate(descriptor, FALLOC_KEEP_SIZE | FALLOC_PUNCH_HOLE, 0, capacityBytes);
  closeSync(descriptor);
}

/** Buffers that are mappings of memory files. A mapping ends when its buffer is freed or collected. */
class MappedBuffers implements BufferSource {
  readonly #files = new Map<ArrayBufferLike, MemoryFile>();

  fileOf({ buffer }: Uint8Array): MemoryFile | undefined {
    return this.#files.get(buffer);
  }

  allocate(capacityBytes: number): ArrayBuffer | undefined {
    if (capacityBytes < MAPPED_BYTES_MIN || capacityBytes > SHARED_BODY_BYTES_MAX) return undefined;
    const file = this.#files.size < MAPPED_BUFFERS_MAX ? createMemoryFile(capacityBytes) : undefined;
    if (file === undefined) return undefined;
    try {
      ftruncateSync(file.descriptor, capacityBytes);
      const { buffer } = Bun.mmap(`/proc/self/fd/${file.descriptor}`);
      this.#files.set(buffer, file);
      return buffer;
    } catch {
      // The system has no /proc, or limits the size of files.
      closeSync(file.descriptor);
      return undefined;
    }
  }

  isReusable(buffer: ArrayBuffer): boolean {
    const file = this.#files.get(buffer);
    return file === undefined || (file.readers === 0 && !file.isSpoiled);
  }

  release(buffer: ArrayBufferLike, isUnused: boolean): void {
    const file = this.#files.get(buffer);
    if (file === undefined) return;
    this.#files.delete(buffer);
    closeMemoryFile(file, isUnused);
  }
}

/** The mapped buffers of this process. */
export const mappedBuffers: MappedBuffers = new MappedBuffers();
