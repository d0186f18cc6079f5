/** When clients last began to read each file at this replica. A file that nobody has read has no download under way (P60). */
import type { Path } from "../../../core/base/ids.ts";
import { xxHash32 } from "../../../core/base/xxhash.ts";
import type { Clock } from "../../../core/ports.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";

/** Files share the slots of a hash table. So a time can be too late, but is never too early. */
const SLOTS = 65_536;

export class ReadTimes {
  readonly #clock: Clock;
  #timesMs: Float64Array | undefined;
  #completeSinceMs: number;
  #moves: number;

  constructor(clock: Clock, map: ClusterMap) {
    this.#clock = clock;
    this.#completeSinceMs = clock.wallMs();
    this.#moves = movesIn(map);
  }

  /** Earlier reads are unknown, because this process was not running, or other replicas may have served them. */
  get completeSinceMs(): number {
    return this.#completeSinceMs;
  }

  /** Call this regularly, and before `completeSinceMs`. */
  follow(map: ClusterMap): void {
    const moves = movesIn(map);
    if (moves !== this.#moves) [this.#moves, this.#completeSinceMs] = [moves, this.#clock.wallMs()];
  }

  note(path: Path): void {
    this.#timesMs ??= new Float64Array(SLOTS);
    this.#timesMs[xxHash32(path) % SLOTS] = this.#clock.wallMs();
  }

  /** 0 if no read is known. */
  lastMs(path: Path): number {
    return this.#timesMs?.[xxHash32(path) % SLOTS] ?? 0;
  }
}

/** A number that grows whenever a partition gets another configuration than its first. */
function movesIn({ partitions }: ClusterMap): number {
  return partitions.reduce((sum, { number }) => sum + number - 1, 0);
}
