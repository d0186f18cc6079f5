/** Downloads a few chunks ahead of a reader that needs them one at a time, in a known order. */
import { CHUNKS_IN_FLIGHT, TRANSFER_BUFFER_BYTES_MAX } from "../../core/limits.ts";
import type { NamedChunk } from "../../core/wire/extents.ts";

export class ChunkPrefetcher {
  readonly #download: (chunk: NamedChunk) => Promise<Uint8Array>;
  readonly #queue: { readonly chunk: NamedChunk; bytes?: Promise<Uint8Array> }[] = [];

  constructor(download: (chunk: NamedChunk) => Promise<Uint8Array>) {
    this.#download = download;
  }

  /** Announces a read that follows those announced before. */
  announce(chunk: NamedChunk): void {
    this.#queue.push({ chunk });
  }

  /** Returns the whole chunk, whether or not it was announced. */
  read(chunk: NamedChunk): Promise<Uint8Array> {
    let totalBytes = 0;
    for (const entry of this.#queue.slice(0, CHUNKS_IN_FLIGHT)) {
      totalBytes += entry.chunk.sizeBytes;
      if (totalBytes > TRANSFER_BUFFER_BYTES_MAX) break;
      entry.bytes ??= this.#download(entry.chunk);
      entry.bytes.catch(() => {}); // the read of that chunk reports the failure
    }
    const announced = this.#queue[0]?.chunk.chunk === chunk.chunk ? this.#queue.shift() : undefined;
    return announced?.bytes ?? this.#download(chunk);
  }
}
