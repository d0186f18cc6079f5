/** `--tombstone-grace`, `--orphan-age`, `--keep-versions` and `--keep-for` of commands that start a SuperNode. */
import { Option } from "clipanion";
import { QdfsError } from "../../base/errors.ts";
import { parseCount, parseDuration } from "../../base/units.ts";
import { KEEP_VERSIONS_MAX, type Retention } from "../../cluster/retention.ts";

/** The flags themselves, as fields of a command. */
export const retentionOptions = {
  tombstoneGrace: () =>
    Option.String("--tombstone-grace", { description: "AGE how long deleted files stay in the trash (default: 7d)" }),
  orphanAge: () =>
    Option.String("--orphan-age", {
      description:
        "AGE how long unreferenced chunks are kept before garbage collection (default: 1h; those of unfinished uploads: 7d)",
    }),
  keepVersions: () =>
    Option.String("--keep-versions", { description: "K number of earlier versions of a file to keep (default: 10)" }),
  keepFor: () =>
    Option.String("--keep-for", {
      description: "AGE on a file's next change, also delete versions replaced more than AGE ago (default: off)",
    }),
};

export interface RetentionFlags {
  readonly tombstoneGrace: string | undefined;
  readonly orphanAge: string | undefined;
  readonly keepVersions: string | undefined;
  readonly keepFor: string | undefined;
}

/** Value of --keep-for: versions are never deleted because of their age. */
const NO_AGE_LIMIT = "off";

/** @throws QdfsError BAD_USAGE */
export function retentionOf({ tombstoneGrace, orphanAge, keepVersions, keepFor }: RetentionFlags): Retention {
  return {
    tombstoneGraceMs: tombstoneGrace === undefined ? undefined : parseAge(tombstoneGrace, "--tombstone-grace"),
    orphanAgeMs: orphanAge === undefined ? undefined : parseAge(orphanAge, "--orphan-age"),
    keepVersions: keepVersions === undefined ? undefined : parseCount(keepVersions, "--keep-versions", 0, KEEP_VERSIONS_MAX),
    keepForMs: keepFor === undefined ? undefined : keepFor === NO_AGE_LIMIT ? 0 : parseAge(keepFor, "--keep-for"),
  };
}

function parseAge(text: string, flag: string): number {
  const ageMs = parseDuration(text);
  if (ageMs < 1) throw new QdfsError("BAD_USAGE", `${flag} takes a duration, as in 7d, of at least 1ms`);
  return ageMs;
}
