/** Measures how much space and how many inodes automatic purging has to free on this disk (P60). */
import { inodeGoalOf } from "../../../core/base/inodes.ts";
import { shortfallBytes } from "../../../core/cluster/capacity/keep-free.ts";
import type { ChunkFiles } from "../../../core/datanode-ports.ts";
import { FREE_BYTES_MIN } from "../../../core/limits.ts";
import { diskUsageOf, fileSystemSpaceOf } from "../../health/disk-usage.ts";
import type { Stripes } from "../../stripes/stripes.ts";
import type { Missing } from "./batch-choice.ts";
import type { Candidate, ScanParts } from "./file-candidates.ts";
import { type Space, spaceOf } from "./low-space.ts";
import type { PurgedSpace } from "./purged-space.ts";

/** Some file systems, such as ZFS and Btrfs, take up to this long to report the space of deleted files as free. */
const REPORTED_MS = 30_000;

export interface AutoPurgeParts extends ScanParts {
  readonly files: ChunkFiles;
  readonly stripes: Stripes;
}

export class Shortage {
  readonly #parts: AutoPurgeParts;
  readonly #purged: PurgedSpace;
  /** The usable size of the disk before the latest purges. */
  #before = { usableBytes: 0, untilMs: 0 };
  /** Whether the last periodic check has found the disk full. Chunks are then refused until the next one. */
  wasFull = false;
  /** Whether a write was told to try again, and no search has ended since. */
  hasWaitingWriter = false;
  /** What `missing` has last found. A disk becomes low at one threshold, and stays low until it reaches a higher goal. */
  isLowOnBytes = false;
  isLowOnInodes = false;

  constructor(parts: AutoPurgeParts, purged: PurgedSpace) {
    this.#parts = parts;
    this.#purged = purged;
  }

  space(): Space {
    const { usedBytes, freeBytes } = diskUsageOf(this.#parts, this.#parts.store.reusableBytes());
    return spaceOf(usedBytes, freeBytes);
  }

  /** Whether chunks have to wait, or are refused. */
  get isTight(): boolean {
    const { spareBytes, tightBytes } = this.space();
    return this.wasFull || this.hasWaitingWriter || spareBytes < tightBytes;
  }

  /**
   * Each small file frees little, so while there is room they are purged only if they take more space than this. A database that
   * needs a rewrite keeps their pages for new small files. There they are purged only until this much is reusable.
   */
  get poolBytes(): number {
    return Math.max(this.space().lowBytes / 8, FREE_BYTES_MIN / 4);
  }

  /** How much more free space `--keep-free` asks for. */
  shortBytes(): number {
    const { keepFreePercent } = this.#parts.maps.map.policy;
    const shortBytes = keepFreePercent ? shortfallBytes(keepFreePercent, fileSystemSpaceOf(this.#parts)) : 0;
    return Math.max(0, shortBytes - this.#parts.stripes.uploads.freeingBytes());
  }

  /**
   * How much has to be purged, beyond what is already being freed. Candidates count with their size before compression. If they
   * free less, the next round takes more; an average ratio would purge too much of a trash that does not compress.
   */
  missing(): Missing {
    const counted = this.#purged.counted({ isTight: this.isTight });
    // Copies that only wait give way first (P41). It is not known how many inodes they free.
    const copyBytes = this.#parts.stripes.uploads.freeingBytes();
    return { bytes: this.#missingBytes(counted, copyBytes), inodes: copyBytes > 0 ? 0 : this.#missingInodes(counted) };
  }

  #missingInodes(counted: readonly Candidate[]): number {
    const inodes = this.#parts.files.inodes();
    const { low, goal } = inodeGoalOf(inodes);
    const expected = counted.reduce((sum, candidate) => sum + candidate.inodes, inodes.free);
    this.isLowOnInodes = expected < (this.isLowOnInodes ? goal : low);
    return this.isLowOnInodes ? goal - expected : 0;
  }

  #missingBytes(counted: readonly Candidate[], copyBytes: number): number {
    const { usableBytes, spareBytes, lowBytes, goalBytes } = this.space();
    const isRecent = this.#nowMs < this.#before.untilMs;
    const unreportedBytes = isRecent && spareBytes > lowBytes / 2 ? Math.max(0, this.#before.usableBytes - usableBytes) : 0;
    const expectedBytes = counted.reduce((sum, candidate) => sum + candidate.sizeBytes, spareBytes + unreportedBytes + copyBytes);
    this.isLowOnBytes = expectedBytes < (this.isLowOnBytes ? goalBytes : lowBytes);
    if (this.isLowOnBytes && !isRecent) this.#before = { usableBytes, untilMs: this.#nowMs + REPORTED_MS };
    return this.isLowOnBytes ? goalBytes - expectedBytes : 0;
  }

  get #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }
}
