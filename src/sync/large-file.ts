/** Large files in a cluster, whose downloads can continue after an interruption. */
import type { Client } from "../client/connect.ts";
import type { GetOptions, GetResult } from "../client/types.ts";
import { RESUMABLE_BYTES_MIN } from "../local/local-source.ts";
import type { LargeFile } from "../local/local-target.ts";
import type { Progress } from "./progress.ts";

/**
 * Undefined if the file is small, or has no checksum to recognize it by. After an interruption, it is fetched from the beginning.
 */
export function largeFile(client: Client, { path, version }: GetResult, options: GetOptions = {}): LargeFile | undefined {
  const { checksum, sizeBytes } = version;
  if (sizeBytes < RESUMABLE_BYTES_MIN || checksum === "" || options.range !== undefined) return undefined;
  const from = async (start: number) => {
    const range = { start, end: sizeBytes - 1 };
    return (await client.get(path, { ...options, version: version.version, range })).passingBody;
  };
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
