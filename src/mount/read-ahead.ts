/** Fetches the next chunks into the client's cache while a program reads a file in order. */
import { codeOf } from "../base/errors.ts";
import type { Path } from "../base/ids.ts";
import type { Client } from "../client/client.ts";
import type { Draft } from "../client/files/draft.ts";
import { CHUNKS_IN_FLIGHT, KIB, MIB } from "../limits.ts";

/** The kernel sends several reads at a time, so they may arrive this much out of order. */
const SLACK_BYTES = MIB;
/** A program has read this much in order before anything is fetched for it. Many only look at the beginning of a file. */
const PROOF_BYTES = 512 * KIB;
const AHEAD_BYTES = 16 * MIB;
/** A read in order counts as a stream if the file has this much from where it began. */
const STREAM_BYTES = 32 * MIB;
/** For all readers together. */
const FETCHES_MAX = 2 * CHUNKS_IN_FLIGHT;

/** How one handle has been reading. */
export class Reader {
  /** The run of reads that is in order. */
  from = 0;
  to = 0;
  /** Chunks that begin up to here were asked for. */
  aheadTo = 0;
}

export class ReadAhead {
  readonly #client: Client;
  #fetches = 0;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Call it after the read itself has begun, so that its chunk is asked for first. */
  follow(reader: Reader, path: Path, draft: Draft, offset: number, sizeBytes: number): void {
    if (Math.abs(offset - reader.to) > SLACK_BYTES) Object.assign(reader, { from: offset, to: offset, aheadTo: offset });
    reader.to = Math.max(reader.to, offset + sizeBytes);
    if (reader.to - reader.from < PROOF_BYTES) return;
    const isStreamed = draft.sizeBytes - reader.from >= STREAM_BYTES;
    for (const { start, chunk } of draft.chunksAfter(Math.max(reader.aheadTo, offset + sizeBytes - 1))) {
      if (start > reader.to + AHEAD_BYTES || this.#fetches >= FETCHES_MAX) return;
      reader.aheadTo = start;
      this.#fetches += 1;
      this.#client
        .readChunk(path, chunk, { start: 0, end: 0, isStreamed })
        .catch((error: unknown) => {
          if (codeOf(error) === undefined) throw error; // an operating failure comes again when the program gets there
        })
        .finally(() => {
          this.#fetches -= 1;
        });
    }
  }
}
