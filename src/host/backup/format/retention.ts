/** The file in which a backup remembers what to keep. */

import * as v from "valibot";
import { codeOf } from "../../../core/base/errors.ts";
import { parseJson } from "../../../core/base/json.ts";
import type { Backup } from "./backup.ts";
import { hasExpiryGuard } from "./expiry-guard.ts";
import { excludedFrom } from "./notes.ts";
import type { Generation } from "./records.ts";

const RETENTION_FILE = "retention";
const RELEASE_WITHOUT_FILE = "0.5.0";

const Replacement = v.object({
  bucket: v.string(),
  /** The number of the last generation before the replacement, and when the next run noticed it. */
  after: v.number(),
  atMs: v.number(),
  /** The number of runs since the replacement before this one, or 0 if there was no recent one. */
  intervalRuns: v.number(),
});
export type Replacement = v.InferOutput<typeof Replacement>;

const Retention = v.looseObject({
  /** Absent if no period is known yet. A period that was "lost" is never replaced by the default. */
  keepMs: v.optional(v.union([v.pipe(v.number(), v.minValue(0)), v.literal("lost")])),
  /** The number of months whose last generation is kept. If it was "lost", that of every month is. */
  keepMonthly: v.optional(v.union([v.pipe(v.number(), v.minValue(0)), v.literal("lost")])),
  /** The buckets whose files are left out, as in `/cache/`. */
  excluded: v.optional(v.array(v.string())),
  /** The buckets whose losses pin nothing, as in `/cache/`. */
  exempt: v.array(v.string()),
  /** The latest replacement of each bucket whose files were replaced recently. */
  replacements: v.array(Replacement),
  /** A value that the store's counter of runs is known to have reached. */
  counter: v.optional(v.object({ clusterId: v.string(), runs: v.number() })),
});
export type Retention = v.InferOutput<typeof Retention>;

/** `newest` tells a file that was never written from one that is lost. @throws QdfsError of the target */
export async function readRetention(backup: Backup, newest: Generation | undefined): Promise<Retention> {
  const retention = await readFile(backup, newest);
  const isMonthlyLost = retention.keepMonthly === undefined && (await hasExpiryGuard(backup));
  return isMonthlyLost ? { ...retention, keepMonthly: "lost" } : retention;
}

async function readFile(backup: Backup, newest: Generation | undefined): Promise<Retention> {
  try {
    const stored = parseJson((await backup.readText(RETENTION_FILE)).toString());
    if (v.is(Retention, stored)) return stored;
  } catch (error) {
    if (codeOf(error) !== "CORRUPT") throw error;
  }
  const isExpected = newest !== undefined && newest.writtenBy !== RELEASE_WITHOUT_FILE;
  const isLost = isExpected || (await backup.target.get(RETENTION_FILE)) !== undefined;
  return { ...(isLost && { keepMs: "lost" }), exempt: [], replacements: [], excluded: newest && excludedFrom(newest) };
}

/** The caller must hold the backup's lock. */
export async function writeRetention(backup: Backup, retention: Retention): Promise<void> {
  await backup.writeText(RETENTION_FILE, Buffer.from(JSON.stringify(retention)));
}
