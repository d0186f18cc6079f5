/**
 * The buckets whose files a backup leaves out, named as in `/cache/`. Their settings and their own directories are still saved,
 * so that no release's restore takes such a bucket for a deleted one.
 */
import type { Client } from "../../../client/client.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { topDirectoryOf } from "./losses.ts";

/** The store's record of backups repeats the names for each target. */
const EXCLUDED_MAX = 200;

export interface ExclusionRequest {
  /** The buckets that are left out from now on, and those that are saved again. */
  readonly excludes?: readonly string[];
  readonly unexcludes?: readonly string[];
}

/** Applies the request to the remembered buckets. @throws QdfsError BAD_USAGE */
export async function changeExclusions(
  client: Client,
  remembered: readonly string[],
  { excludes = [], unexcludes = [] }: ExclusionRequest,
  warn: (text: string) => void,
): Promise<string[]> {
  const excluded = [...new Set([...remembered, ...excludes])].filter((bucket) => !unexcludes.includes(bucket));
  if (excluded.length > EXCLUDED_MAX) throw new QdfsError("BAD_USAGE", `a backup can leave out at most ${EXCLUDED_MAX} buckets`);
  for (const bucket of excluded)
    if (!remembered.includes(bucket) && (await client.usage(bucket)).files === 0)
      warn(`${JSON.stringify(bucket)} is now left out, but has no files. If the name is wrong, undo that with --unexclude`);
  for (const bucket of unexcludes) if (!remembered.includes(bucket)) warn(`${JSON.stringify(bucket)} was not left out`);
  return excluded;
}

export function isExcluded(excluded: ReadonlySet<string>, path: string): boolean {
  return excluded.size > 0 && excluded.has(topDirectoryOf(path)) && !excluded.has(path);
}

/** The size of the current files that the backup does not leave out. */
export async function readIncludedBytes(client: Client, excluded: ReadonlySet<string>): Promise<number> {
  let { sizeBytes } = await client.usage("/");
  for (const bucket of excluded) sizeBytes -= (await client.usage(bucket)).sizeBytes;
  return Math.max(0, sizeBytes);
}
