/** How long the requests to an ordinary disk take. The disk serves one at a time, and has no cache. */
import { MIB } from "../../../core/limits.ts";

export interface DiskKind {
  readonly flushMs: number;
  readonly seekMs: Readonly<Record<"read" | "write", number>>;
  readonly bytesPerSec: number;
}

/** A write seeks faster than a read, because a real disk sorts the writes between two flushes. */
export const HARD_DISK: DiskKind = { flushMs: 10, seekMs: { read: 8, write: 2 }, bytesPerSec: 150e6 };
/** Five times slower, so that the disks are the limit even if many DataNodes and their models share two cores. */
export const SLOWED_HARD_DISK: DiskKind = {
  flushMs: 50,
  seekMs: { read: 40, write: 10 },
  bytesPerSec: 30e6,
};
const KINDS: readonly DiskKind[] = [HARD_DISK, SLOWED_HARD_DISK];

/** A request needs no seek if it begins within this distance of the end of the previous one. */
const TRACK_BYTES = MIB;
/** The state is the disk's number in KINDS, counted from 1. */
export const STATE_BYTES = 1;

export class DiskModel {
  readonly #state: Uint8Array;
  #position = 0;

  /** `state` begins as zeros. The benchmark shares it with the process that serves the disk. */
  constructor(state: Uint8Array) {
    this.#state = state;
  }

  /** While this is undefined, requests take no time. */
  get kind(): DiskKind | undefined {
    return KINDS[(this.#state[0] ?? 0) - 1];
  }

  set kind(kind: DiskKind | undefined) {
    this.#state[0] = kind === undefined ? 0 : KINDS.indexOf(kind) + 1;
  }

  /** Returns the duration of a flush in milliseconds. */
  flush(): number {
    return this.kind?.flushMs ?? 0;
  }

  /** Moves the head, and returns the duration of the transfer in milliseconds. */
  transfer(direction: "read" | "write", offset: number, sizeBytes: number): number {
    const seeks = Math.abs(offset - this.#position) > TRACK_BYTES ? 1 : 0;
    this.#position = offset + sizeBytes;
    const { kind } = this;
    return kind === undefined ? 0 : seeks * kind.seekMs[direction] + (1000 * sizeBytes) / kind.bytesPerSec;
  }
}
