/** Reads what stopped SuperNodes know about a disk. Their databases may be damaged, too, and are not changed. */
import { isOperatingFailure } from "../../../core/base/errors.ts";
import { isRegisterName } from "../../../core/base/register-name.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import type { DataDir } from "../data-dir.ts";
import { isDamage, SMALL_PAGE_BYTES } from "../sqlite/sqlite.ts";
import { storedMap } from "../stored-values.ts";
import { DamagedDatabase, rowsOf } from "./damaged-database.ts";
import { shapeOf } from "./row-copier.ts";
import type { Workbench } from "./workbench.ts";

export const CATALOGUE = "catalogue.db";
/** A salvage renames the catalogue, so that it is rebuilt. The salvage of a further disk still needs its names. */
export const OLD_CATALOGUE = "catalogue-before-salvage.db";

export function readableMap(bytes: unknown, clusterId: string): ClusterMap | undefined {
  try {
    const map = storedMap(bytes, "");
    return map.clusterId === clusterId ? map : undefined;
  } catch (error) {
    if (!isOperatingFailure(error) || !isDamage(error)) throw error;
    return undefined;
  }
}

export function newestMapOf(superNodes: readonly DataDir[]): ClusterMap | undefined {
  const maps = superNodes.flatMap((directory) => {
    using database = new DamagedDatabase(directory.file("map.db"), directory.key, SMALL_PAGE_BYTES);
    return readableMap(rowsOf(database.pages, "state").next().value?.[1], directory.identity.clusterId) ?? [];
  });
  return maps.sort((a, b) => b.generation - a.generation || b.version - a.version)[0];
}

/** How far a catalogue has followed a disk. */
export interface Followed {
  sequence: number;
  commits: number;
}

const LIST = `INSERT INTO listed VALUES (?, ?, ?, ?, ?) ON CONFLICT DO UPDATE
  SET (configuration, counter, node, deleted) = (excluded.configuration, excluded.counter, excluded.node, excluded.deleted)
  WHERE (excluded.configuration, excluded.counter) > (configuration, counter)`;

/** Copies the files that the disk should hold into `listed`, yields after each, and raises `followed`. */
export function* readCatalogue(
  superNode: DataDir,
  disk: { readonly diskId: string; readonly holds: (path: string) => boolean; readonly followed: Followed },
  bench: Workbench,
): Generator<void, undefined> {
  const { diskId, holds, followed } = disk;
  for (const name of [CATALOGUE, OLD_CATALOGUE, `${CATALOGUE}-damaged`]) {
    using database = new DamagedDatabase(superNode.file(name), superNode.key, SMALL_PAGE_BYTES);
    const countIn = (table: string): number =>
      Number(
        rowsOf(database.pages, table)
          .find(([id]) => id === diskId)
          ?.at(-1),
      ) || 0;
    if (countIn("cursors") === 0) continue;
    followed.sequence = Math.max(followed.sequence, countIn("cursors"));
    followed.commits = Math.max(followed.commits, countIn("heard"));
    for (const values of rowsOf(database.pages, "files")) {
      const path = String(values[1]);
      if (shapeOf(values).startsWith("itiiii") && isRegisterName(path) && holds(path))
        bench.run(LIST, path, ...values.slice(3, 6), Number(values[0]));
      yield;
    }
    return;
  }
}
