/** Searches the rows of one chunk without loading them all. Every copy of an object adds a row, so there may be thousands. */
import type { ChunkId, Path } from "../../core/base/ids.ts";
import { markerOf } from "../../core/base/register-name.ts";
import type { ChunkRow, NodeStore } from "../../core/datanode-ports.ts";
import type { OwnedChunk } from "../../core/wire/owned-chunk.ts";

type Index = Pick<NodeStore, "rowsOfChunk">;

/** This many rows are read one by one. Unlike a seek, that also finds a row next to one whose owner is damaged. */
const FIRST_ROWS = 4;

export function rowOfOwner(store: Index, { chunk, owner }: OwnedChunk): ChunkRow | undefined {
  const isWanted = (row: ChunkRow): boolean => row.owner === owner;
  const first = store.rowsOfChunk(chunk, FIRST_ROWS);
  return first.find(isWanted) ?? (first.length < FIRST_ROWS ? undefined : store.rowsOfChunk(chunk, 1, owner).find(isWanted));
}

/** The first wanted row. The cost grows with the number of rows before it. */
export function findRow(store: Index, chunk: ChunkId, isWanted: (row: ChunkRow) => boolean): ChunkRow | undefined {
  for (let limit = FIRST_ROWS; ; limit *= 8) {
    const rows = store.rowsOfChunk(chunk, limit);
    const found = rows.find(isWanted);
    if (found !== undefined || rows.length < limit) return found;
  }
}

/** Any wanted owner. The files and archived versions at or below the `likely` paths are tried first. */
export function findOwner(
  store: Index,
  chunk: ChunkId,
  isWanted: (owner: Path) => boolean,
  likely: readonly Path[],
): Path | undefined {
  const isMatch = ({ owner }: ChunkRow): boolean => isWanted(owner);
  for (const from of likely.flatMap((path) => [markerOf(path), path, `version ${markerOf(path)}`, `version ${path} `])) {
    const found = store.rowsOfChunk(chunk, 1, from).find(isMatch);
    if (found !== undefined) return found.owner;
  }
  return findRow(store, chunk, isMatch)?.owner;
}
