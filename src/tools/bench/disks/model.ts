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
const Slot = { KIND: 0, FLUSHES: 1, SEEKS: 2 } as const;
export const STATE_BYTES = Float64Array.BYTES_PER_ELEMENT * Object.keys(Slot).length;

export class DiskModel {
  readonly #state: Float64Array;
  #position = 0;

  /** `state` begins as zeros. The benchmark shares it with the process that serves the disk. */
  constructor(state: Uint8Array) {
    this.#state = new Float64Array(state.buffer);
  }

  /** While this is undefined, requests take no time. */
  get kind(): DiskKind | undefined {
    return KINDS[(this.#state[Slot.KIND] ?? 0) - 1];
  }

  set kind(kind: DiskKind | undefined) {
    this.#state[Slot.KIND] = kind === undefined ? 0 : KINDS.indexOf(kind) + 1;
  }

  get flushes(): number {
    return this.#state[Slot.FLUSHES] ?? 0;
  }

  get seeks(): number {
    return this.#state[Slot.SEEKS] ?? 0;
  }

  /** Counts a flush, and returns its duration in milliseconds. */
  flush(): number {
    this.#state[Slot.FLUSHES] = this.flushes + 1;
    return this.kind?.flushMs ?? 0;
  }

  /** Moves the head, and returns the duration of the transfer in milliseconds. */
  transfer(direction: "read" | "write", offset: number, sizeBytes: number): number {
    const seeks = Math.abs(offset - this.#position) > TRACK_BYTES ? 1 : 0;
    this.#position = offset + sizeBytes;
    this.#state[Slot.SEEKS] = this.seeks + seeks;
    const { kind } = this;
    return kind === undefined ? 0 : seeks * kind.seekMs[direction] + (1000 * sizeBytes) / kind.bytesPerSec;
  }
}
