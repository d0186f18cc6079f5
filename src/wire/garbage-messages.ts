/** The messages for erasing tombstones and collecting garbage (P14, P22). See messages.ts. */
import type { Path } from "../base/ids.ts";
import type { Moving } from "./change-messages.ts";
import type { Ballot } from "./messages.ts";

export interface Erase {
  readonly path: Path;
  /** The tombstone's ballot. */
  readonly ballot: Ballot;
  /** The newest stamp in the tombstone's head. */
  readonly forgotten: number;
  /** All replicas are ready, so erase it. */
  readonly remove: boolean;
}

export interface Erased {
  /** The replica holds exactly that tombstone, or holds nothing and will take nothing at or below its ballot. */
  readonly ready: boolean;
}

/** A hint that the file may not need the chunks of these uploads any more. */
export interface Release {
  readonly path: Path;
  readonly uploads: readonly string[];
  /** Readers get this long. */
  readonly afterMs: number;
}

export interface Remember {
  readonly of: Moving;
  readonly forgotten: number;
}
export type Remembered = Readonly<Record<never, never>>;

export interface Memory {
  readonly partition: number;
  readonly forgotten: number;
}

/** Garbage on a node's disk, and what was collected since the process started. */
export interface Garbage {
  readonly orphanChunks: number;
  readonly orphanBytes: number;
  /** Orphans that are marked for deletion. */
  readonly doomedChunks: number;
  readonly doomedBytes: number;
  /** Tombstones that wait to be erased. */
  readonly tombstones: number;
  readonly collectedChunks: number;
  readonly collectedBytes: number;
  /** Tombstones that this node erased as the home of their files. */
  readonly erasedTombstones: number;
  /** What delays erasing, as text. */
  readonly waitsFor: string;
  /** Chunks that unfinished uploads own. */
  readonly uploadChunks: number;
  readonly uploadBytes: number;
}

/** Bytes of all copies that are only kept for a while, or are about to be freed. */
export interface Reclaimable {
  readonly why: string;
  readonly count: number;
  readonly sizeBytes: number;
  readonly when: string;
}
