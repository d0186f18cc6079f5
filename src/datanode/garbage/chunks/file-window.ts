/**
 * Bounds the files that a search for garbage works on at a time. Most of them need no change and leave the window at once, so it
 * fills with those that do, and their changes share commits.
 */

import type { Bounds } from "../../../core/base/concurrency/parallel.ts";
import { ignoreFailure } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import type { NodeStore } from "../../../core/datanode-ports.ts";
import { BATCH } from "../../../core/workers/batches.ts";
import type { ChunkCollectorParts } from "./chunk-collector.ts";
import type { OwnedRows } from "./owned-rows.ts";

/** The weight of a file is the size of its head. */
export const FILES_AT_ONCE: Bounds = { count: BATCH.itemsMax, weight: BATCH.bytesMax };
/** The weight of a file whose head has not been seen. */
export const UNKNOWN_HEAD_BYTES: number = BATCH.bytesMax / 8;
const ROW_BYTES = 128;

/** 0 if the head cannot be read. The work on the file reports that. */
export function headBytesOf(store: NodeStore, path: Path): number {
  try {
    return store.register(path)?.head.length ?? 0;
  } catch (error) {
    return ignoreFailure(error) ?? 0;
  }
}

/** The weight of some rows of the chunk index, together with the head of their owner. */
export function ownerBytesOf({ maps, store }: ChunkCollectorParts, { owner, rows }: OwnedRows): number {
  const headBytes = maps.numberOf(owner) === undefined ? UNKNOWN_HEAD_BYTES : headBytesOf(store, owner);
  return headBytes + rows.length * ROW_BYTES;
}
