/** Large files in a cluster, whose downloads can continue after an interruption. */

import type { ReadableFile } from "../../client/file-access.ts";
import type { GetOptions } from "../../client/types.ts";
import { RESUMABLE_BYTES_MIN } from "../local/local-source.ts";
import type { LargeFile } from "../local/local-target.ts";
import type { Progress } from "./progress.ts";

/**
 * Undefined if the file is small, or has no checksum to recognize it by. After an interruption, it is fetched from the beginning.
 */
export function largeFile(found: ReadableFile, options: GetOptions = {}): LargeFile | undefined {
  const { checksum, sizeBytes } = found.version;
  if (sizeBytes < RESUMABLE_BYTES_MIN || checksum === "" || options.range !== undefined) return undefined;
  const from = async (start: number) => found.withRange({ start, end: sizeBytes - 1 }).passingBody;
  return { checksum, sizeBytes, from };
}

/** The same file, with progress. Bytes that need not be fetched again are taken off the total. */
export function withProgress(large: LargeFile | undefined, progress: Progress): LargeFile | undefined {
  if (large === undefined) return undefined;
  const from = async (start: number) => {
    progress.spare(start);
    return progress.through(await large.from(start));
  };
  return { ...large, from };
}
