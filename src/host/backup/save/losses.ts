/** Notices that half of a bucket is gone or replaced since the previous generation, as after a mistake or ransomware. */
import { formatCount, formatFiles } from "../../../core/base/units.ts";
import type { Line, SavedVersion } from "../format/records.ts";

/** A smaller bucket counts only if it has shrunk, because a few files, such as database dumps, are often replaced daily. */
const REPLACED_FILES_MIN = 10;

export class Losses {
  readonly #buckets = new Map<string, { before: number; after: number; lost: number }>();

  /** Compares the previous and the new line of a path. */
  compare(path: string, previous: Line | undefined, next: Line | undefined): void {
    if (path.endsWith("/")) return;
    const [before, after, bucket] = [currentOf(previous), currentOf(next), topDirectoryOf(path)];
    const counts = this.#buckets.get(bucket) ?? { before: 0, after: 0, lost: 0 };
    this.#buckets.set(bucket, counts);
    if (after !== undefined) counts.after += 1;
    if (before === undefined) return;
    counts.before += 1;
    if (before !== after && (after === undefined || hashesOf(before) !== hashesOf(after))) counts.lost += 1;
  }

  /** Describes the largest loss. Returns undefined if there is none. */
  describe(): string | undefined {
    const [largest, ...others] = [...this.#buckets]
      .filter(([, { before, after, lost }]) => lost > 0 && 2 * (before < REPLACED_FILES_MIN ? before - after : lost) >= before)
      .sort(([, a], [, b]) => b.lost - a.lost);
    if (largest === undefined) return undefined;
    const [bucket, { before, lost }] = largest;
    const more = others.length === 0 ? "" : `, and at least half of those in ${formatCount(others.length)} more of the buckets`;
    return `${formatCount(lost)} of ${formatFiles(before)} in ${JSON.stringify(bucket)} were deleted or replaced after it${more}`;
  }
}

/** `/photos/` for `/photos/a/b`, and `/` for a file in the root. */
export function topDirectoryOf(path: string): string {
  return path.slice(0, path.indexOf("/", 1) + 1) || "/";
}

function currentOf(line: Line | undefined): SavedVersion | undefined {
  const last = line?.versions.at(-1);
  return last?.kind === "deleted" ? undefined : last;
}

function hashesOf({ pieces }: SavedVersion): string {
  return pieces.map(({ sha256 }) => sha256).join();
}
