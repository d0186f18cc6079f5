/** Fetches the next chunks into the client's cache while a program reads a file in order. */

import type { Client } from "../../client/client.ts";
import type { Draft } from "../../client/files/draft.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { CHUNKS_IN_FLIGHT, KIB, MIB } from "../../core/limits.ts";

/** The kernel sends several reads at a time, so they may arrive this much out of order. */
const SLACK_BYTES = MIB;
/** Read-ahead starts after this many sequential bytes, because many programs read only the beginning of a file. */
const PROOF_BYTES = 512 * KIB;
const AHEAD_BYTES = 16 * MIB;
/** A sequential read counts as streaming if at least this much of the file follows its starting offset. */
const STREAM_BYTES = 32 * MIB;
/** Limit on concurrent prefetches, for all readers together. */
const FETCHES_MAX = 2 * CHUNKS_IN_FLIGHT;

/** The access pattern of one file handle. */
export class Reader {
  /** The byte range of the current run of sequential reads. */
  from = 0;
  to = 0;
  /** Chunks that begin at or before this offset have been requested. */
  aheadTo = 0;
  /** How many bytes the run has read. Random reads that happen to be close to each other cover a long range, but read little. */
  readBytes = 0;

  /** Whether a read at this offset looks like random access. A read from the beginning is expected to continue. */
  isRandom(offset: number): boolean {
    return offset > 0 && (this.readBytes < PROOF_BYTES || this.jumpsTo(offset));
  }

  /** Whether a read at this offset begins a new run. */
  jumpsTo(offset: number): boolean {
    return Math.abs(offset - this.to) > SLACK_BYTES;
  }
}

export class ReadAhead {
  readonly #client: Client;
  #fetches = 0;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Call it after the read itself has begun, so that its chunk is asked for first. */
  follow(reader: Reader, path: Path, draft: Draft, offset: number, sizeBytes: number): void {
    if (reader.jumpsTo(offset)) Object.assign(reader, { from: offset, to: offset, aheadTo: offset, readBytes: 0 });
    reader.to = Math.max(reader.to, offset + sizeBytes);
    reader.readBytes += sizeBytes;
    if (reader.readBytes < PROOF_BYTES) return;
    const isStreamed = draft.sizeBytes - reader.from >= STREAM_BYTES;
    for (const { start, chunk } of draft.chunksAfter(Math.max(reader.aheadTo, offset + sizeBytes - 1))) {
      if (start > reader.to + AHEAD_BYTES || this.#fetches >= FETCHES_MAX) return;
      reader.aheadTo = start;
      this.#fetches += 1;
      this.#client
        .readChunk(path, chunk, { start: 0, end: 0, isStreamed })
        .catch(ignoreFailure) // the program's own read will report the failure
        .finally(() => {
          this.#fetches -= 1;
        });
    }
  }
}
