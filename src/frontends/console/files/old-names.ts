/** Finds the names that deleted files had before they were moved. Such a name keeps the file's content as an old version. */

import type { Client } from "../../../client/client.ts";
import type { FileVersion } from "../../../client/types.ts";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { ROOT } from "../../../core/base/path.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import { moveOf } from "../../../core/wire/rename-record.ts";
import { forListing, keptVersions, storedVersions } from "../../buckets/versions.ts";

export interface OldName {
  readonly path: string;
  /** What the name has of the file, newest first. */
  readonly versions: readonly FileVersion[];
}

/** One search serves a whole batch of files. */
export class OldNames {
  /** The tombstones that moves have left, by the ID of the moved file. */
  #moves: Promise<ReadonlyMap<string, readonly { path: string; version: number }[]>> | undefined;

  /** `ownIds` are the IDs of the deleted file. What it has replaced at an old name may have come from further names. */
  async of(client: Client, ownIds: ReadonlySet<string>): Promise<readonly OldName[]> {
    const found: OldName[] = [];
    const fileIds = new Set(ownIds);
    for (const fileId of fileIds) {
      this.#moves ??= movesIn(client);
      for (const { path, version: below } of (await this.#moves).get(fileId) ?? []) {
        const left: FileVersion[] = [];
        for await (const version of storedVersions({ client }, path, below)) {
          if (version.tombstone && !fileIds.has(moveOf(version)?.fileId ?? "")) break; // an earlier file of this name
          if (version.tombstone) continue;
          left.push(version);
          if (version.fileId) fileIds.add(version.fileId);
        }
        found.push({ path, versions: left });
      }
    }
    return found;
  }
}

/** @throws QdfsError LISTING_INCOMPLETE */
async function movesIn(client: Client): Promise<ReadonlyMap<string, readonly { path: string; version: number }[]>> {
  const moves: { fileId: string; path: string; version: number }[] = [];
  for (const prefix of client.grant?.prefixes ?? [ROOT]) {
    const paths: string[] = [];
    for await (const { path, moved } of client.trash(prefix, { withMoved: true })) if (moved) paths.push(path);
    await forEachConcurrently(paths, FILES_IN_FLIGHT, async (path) => {
      const [end] = await keptVersions(forListing({ client }), path, { limit: 1 });
      const move = end && moveOf(end);
      if (end && move) moves.push({ fileId: move.fileId, path, version: end.version });
    });
  }
  return Map.groupBy(moves, ({ fileId }) => fileId);
}
