/** The flags for retention, of the commands that start a SuperNode. */
import { Option } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import { andList } from "../../core/base/text.ts";
import { parseCount, parseDuration } from "../../core/base/units.ts";
import { KEEP_FREE_PERCENT_DEFAULT, KEEP_FREE_PERCENT_MAX } from "../../core/cluster/capacity/keep-free.ts";
import { KEEP_VERSIONS_MAX, type Retention } from "../../core/cluster/retention/retention.ts";
import { KEEP_VERSIONS_DEFAULT, ORPHAN_AGE_DEFAULT_MS, TOMBSTONE_GRACE_DEFAULT_MS, UPLOAD_KEPT_MS } from "../../core/limits.ts";
import { yesFlag } from "./options.ts";
import { typedDuration } from "./typed-values.ts";

/** The flags themselves, as fields of a command. */
export const retentionOptions = {
  tombstoneGrace: () =>
    Option.String("--tombstone-grace", {
      description: `AGE how long deleted files stay in the trash (default: ${typedDuration(TOMBSTONE_GRACE_DEFAULT_MS)})`,
    }),
  yes: () => yesFlag("a shorter trash or mirror period, or `--auto-purge on`,"),
  orphanAge: () =>
    Option.String("--orphan-age", {
      description: `AGE how long unreferenced chunks are kept before garbage collection (default: ${typedDuration(ORPHAN_AGE_DEFAULT_MS)}; those of unfinished uploads: ${typedDuration(UPLOAD_KEPT_MS)})`,
    }),
  keepVersions: () =>
    Option.String("--keep-versions", {
      description: `K number of earlier versions of a file to keep (default: ${KEEP_VERSIONS_DEFAULT})`,
    }),
  keepFor: () =>
    Option.String("--keep-for", {
      description: "AGE on a file's next change, also delete versions replaced more than AGE ago (default: off)",
    }),
  autoPurge: () =>
    Option.String("--auto-purge", {
      description:
        "on|off purge the trash and old versions early when a disk runs low (default: unchanged; see docs/operations/space.md)",
    }),
  keepFree: () =>
    Option.String("--keep-free", {
      description: `PERCENT with automatic purging, writes push old data out while less of a disk is free (default: unchanged; ${KEEP_FREE_PERCENT_DEFAULT}% in a new store)`,
    }),
};

export interface RetentionFlags {
  readonly tombstoneGrace: string | undefined;
  readonly orphanAge: string | undefined;
  readonly keepVersions: string | undefined;
  readonly keepFor: string | undefined;
  readonly autoPurge?: string | undefined;
  readonly keepFree?: string | undefined;
  readonly compress?: boolean | undefined;
  readonly yes?: boolean | undefined;
}

/** Value of --keep-for: versions are never deleted because of their age. */
const NO_AGE_LIMIT = "off";

/** @throws QdfsError BAD_USAGE */
export function retentionOf({
  tombstoneGrace,
  orphanAge,
  keepVersions,
  keepFor,
  autoPurge,
  keepFree,
  compress,
  yes,
}: RetentionFlags): Retention {
  return {
    tombstoneGraceMs: tombstoneGrace === undefined ? undefined : parseAge(tombstoneGrace, "--tombstone-grace"),
    orphanAgeMs: orphanAge === undefined ? undefined : parseAge(orphanAge, "--orphan-age"),
    keepVersions: keepVersions === undefined ? undefined : parseCount(keepVersions, "--keep-versions", 0, KEEP_VERSIONS_MAX),
    keepForMs: keepFor === undefined ? undefined : keepFor === NO_AGE_LIMIT ? 0 : parseAge(keepFor, "--keep-for"),
    autoPurge: autoPurge === undefined ? undefined : parseAutoPurge(autoPurge),
    keepFreePercent: keepFree === undefined ? undefined : parseKeepFree(keepFree),
    compress,
    yes: yes || undefined,
  };
}

/**
 * The retention of a cluster that `qdfs server` founds. Whoever asks to keep something relies on it, so then nothing is purged
 * early. `--keep-versions 0` asks to keep nothing.
 */
export function retentionOfNewServer(asked: Retention, notice: (text: string) => void): Retention {
  if (asked.autoPurge !== undefined || isPurgingRuledOut(asked, notice)) return asked;
  notice("when a disk runs low, this cluster purges its trash and old versions, oldest first. `--auto-purge off` turns that off");
  return { ...asked, autoPurge: true };
}

/**
 * The flags to add while a move from MinIO is unfinished. A preparation, or a start that has failed, may have founded the cluster
 * without the flags that keep automatic purging off. @throws QdfsError BAD_USAGE
 */
export function retentionFlagsOfMove(
  flags: RetentionFlags,
  notice: (text: string) => void,
): Pick<RetentionFlags, "autoPurge" | "keepFree"> {
  const asked = retentionOf(flags);
  const isOff = asked.autoPurge === undefined ? isPurgingRuledOut(asked, notice) : !asked.autoPurge;
  return isOff ? { autoPurge: "off", keepFree: flags.keepFree ?? "off" } : {};
}

function isPurgingRuledOut(asked: Retention, notice: (text: string) => void): boolean {
  const keeping = [
    ...(asked.tombstoneGraceMs === undefined ? [] : ["--tombstone-grace"]),
    ...(asked.orphanAgeMs === undefined ? [] : ["--orphan-age"]),
    ...(asked.keepVersions ? ["--keep-versions"] : []),
    ...(asked.keepForMs === undefined ? [] : ["--keep-for"]),
  ];
  if (keeping.length === 0) return false;
  notice(
    `automatic purging is off because of ${andList(keeping)}, so deleted and replaced data can fill the disk. \`--auto-purge on\` turns it on`,
  );
  return true;
}

/** Only a new cluster gets this default, so that an upgrade purges nothing. */
export function withKeepFreeDefault(asked: Retention): Retention {
  return asked.autoPurge ? { ...asked, keepFreePercent: asked.keepFreePercent ?? KEEP_FREE_PERCENT_DEFAULT } : asked;
}

function parseKeepFree(text: string): number {
  const percent = text === "off" ? 0 : Number(/^(\d+) ?%?$/.exec(text)?.[1]);
  if (percent <= KEEP_FREE_PERCENT_MAX) return percent;
  throw new QdfsError(
    "BAD_USAGE",
    `--keep-free takes a percentage from 0 to ${KEEP_FREE_PERCENT_MAX}, as in 20%, not ${JSON.stringify(text)}`,
  );
}

function parseAutoPurge(text: string): boolean {
  if (/^(on|true|yes|1)$/i.test(text)) return true;
  if (/^(off|false|no|0)$/i.test(text)) return false;
  throw new QdfsError("BAD_USAGE", `--auto-purge takes on or off, not ${JSON.stringify(text)}`);
}

function parseAge(text: string, flag: string): number {
  const ageMs = parseDuration(text);
  if (ageMs < 1) throw new QdfsError("BAD_USAGE", `${flag} takes a duration, as in 7d, of at least 1ms`);
  return ageMs;
}
