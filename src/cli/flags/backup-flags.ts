/** The flags with which `qdfs backup` and `qdfs restore-backup` reach a backup, and those that say what it keeps. */

import { Option } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import { parseDuration } from "../../core/base/units.ts";
import type { Output } from "../output/output.ts";

export function backupKeyFlag(): string | undefined {
  return Option.String("--backup-key", {
    env: "QDFS_BACKUP_KEY_FILE",
    description: "FILE the encryption key of the backup (default: QDFS_BACKUP_KEY_FILE)",
  });
}

/** The value of `--keep` or `--backup-keep`. In restic and Borg, `6m` means months. */
export function parseBackupPeriod(typed: string | undefined, output: Pick<Output, "warning">): number | undefined {
  if (typed === undefined) return undefined;
  const keepMs = parseDuration(typed);
  const minutes = /^\s*(\d+)\s*m\s*$/.exec(typed)?.[1];
  if (minutes !== undefined) {
    const message = `${minutes}m keeps generations for minutes, not months. Write ${minutes}mo for months, or ${minutes}min to avoid this warning`;
    output.warning(`warning: ${message}`, { message });
  }
  return keepMs;
}

/** The value of `--keep-monthly` or `--backup-keep-monthly`. */
export function parseMonthCount(typed: string | undefined): number | undefined {
  if (typed === undefined) return undefined;
  if (/^\d{1,4}$/.test(typed)) return Number(typed);
  throw new QdfsError("BAD_USAGE", `the number of monthly generations must be from 0 to 9999, not ${JSON.stringify(typed)}`);
}

/** `/` stands for the files outside of all buckets. */
export function parseExemptBucket(typed: string): string {
  const bucket = typed === "/" ? typed : bucketDirectory(typed);
  if (bucket !== undefined) return bucket;
  throw new QdfsError("BAD_USAGE", `only a whole bucket can be exempt from pins, not ${JSON.stringify(typed)}`);
}

/** Each value is a bucket, or several with commas between them. */
export function parseExcludedBuckets(values: readonly string[]): readonly string[] {
  return values
    .flatMap((value) => value.split(","))
    .map((typed) => {
      const bucket = bucketDirectory(typed.trim());
      if (bucket !== undefined && !bucket.includes("*")) return bucket;
      throw new QdfsError("BAD_USAGE", `a backup leaves out only whole buckets by their names, not ${JSON.stringify(typed)}`);
    });
}

/** Returns `/cache/` for `cache`, `/cache` or `s3://cache`. */
function bucketDirectory(typed: string): string | undefined {
  const name = /^(?:s3:\/\/|\/)?([^/]{1,1024})\/?$/.exec(typed)?.[1];
  return name && `/${name}/`;
}
