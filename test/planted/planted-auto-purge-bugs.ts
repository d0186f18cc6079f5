/** Mistakes of automatic purging: it takes something that is exempt, or does not make room in time. */
import type { Edit, PlantedBug } from "./planted-bug.ts";

function edit(file: string, find: string, replace: string): Edit {
  return { file: `src/datanode/garbage/${file}.ts`, find, replace };
}

function bug(name: string, wrong: string, seed: number, ...edits: Edit[]): PlantedBug {
  return { name, wrong: `${wrong} (P60)`, edits, recipe: "low-disks", seed };
}

export const AUTO_PURGE_BUGS: readonly PlantedBug[] = [
  bug(
    "current-version-purged",
    "a current version is purged like an old one",
    1,
    edit("auto-purge/file-candidates", "of head.history.values()", "of versionsOf(head).values()"),
    edit("auto-purge/file-candidates", "|| inCurrent(chunk) !== undefined", ""),
    edit("auto-purge/file-candidates", "if (version === head.current) return undefined;", ""),
    edit("auto-purge/file-candidates", "purgeable.includes(one)", "purgeable.includes(one) || one === head.current"),
    edit(
      "auto-purge/reclaim-service",
      "let isEmptied = false;",
      `let isEmptied = false;
      const { current } = await coordinator.settledHead(path, "settle");
      if (current.version === number) await coordinator.discard(path, current, CONTROL_CALL_MS, current);`,
    ),
  ),
  bug(
    "listed-version-purged",
    "versions from a period of versioning are purged like hidden ones",
    1,
    edit("auto-purge/exemptions", "(version) => !isKept(", "(version) => version.version > 0 || !isKept("),
    edit("auto-purge/trash-index", "version.tombstone || isKept(versioned, version.writtenAtMs)", "version.tombstone"),
    edit("auto-purge/trash-index", "else if (!isKept(periods, version.writtenAtMs))", "else"),
  ),
  bug(
    "locked-version-purged",
    "locks are ignored",
    1,
    edit("auto-purge/exemptions", "return hasLock || isInternalName", "return isInternalName"),
  ),
  bug(
    "copy-of-a-mirror-purged",
    "the copy of a mirror is purged like any bucket",
    1,
    edit("auto-purge/exemptions", "if (await this.#hadMirror(bucket)) return undefined;", ""),
  ),
  bug(
    "unfinished-put-purged",
    "the chunks of a slow put are taken for those of a dropped version",
    3,
    edit("auto-purge/dropped-chunks", 'put.stage === "finished"', "put.quietMs >= 3_000"),
  ),
  bug(
    "keep-alive-ignored",
    "a stalled put counts as failed although its writer is alive",
    1,
    edit("chunks/chunk-release", "for (const upload of running)", "for (const upload of running.slice(0, 0))"),
  ),
  bug(
    "undelivered-change-purged",
    "changes after a webhook's position count as delivered",
    1,
    edit("auto-purge/undelivered", "backlog.set(path, first);", "continue;"),
  ),
  bug(
    "refused-change-purged",
    "changes that a webhook refuses count as delivered",
    1,
    edit("auto-purge/undelivered", "for (const { key } of objects)", "for (const { key } of objects.slice(0, 0))"),
  ),
  bug(
    "deleted-download-cut-off",
    "a file that was just deleted gets no grace for downloads",
    1,
    edit("auto-purge/file-candidates", "isInline(version) ? 0 :", "version ? 0 :"),
    edit("auto-purge/reclaim-service", "return mayBeRead ? graceMs : Math.max(", "return mayBeRead ? graceMs : 0 * Math.max("),
  ),
  bug(
    "old-download-cut-off",
    "the download of an old version gets no grace",
    1,
    edit("auto-purge/reclaim-service", "return mayBeRead ? graceMs :", "return mayBeRead ? 0 :"),
  ),
  bug(
    "dropped-download-cut-off",
    "a version that retention has dropped gets no grace for downloads",
    1,
    edit(
      "auto-purge/reclaim-service",
      "release.announceAfter(path, [version], leftMs);",
      "release.announceAfter(path, [version], 0);",
    ),
  ),
  bug(
    "purged-without-relief",
    "a deleted file is purged although a current version shares its chunks",
    1,
    edit(
      "auto-purge/file-candidates",
      "if (target === undefined) stored.targets = undefined;",
      "if (target === undefined) continue;",
    ),
  ),
  bug(
    "writer-does-not-wait",
    "a write fails while space is being freed",
    1,
    edit("auto-purge/admission", "{ isFreeing: true }", "{}"),
  ),
];
