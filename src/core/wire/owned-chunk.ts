/**
 * Names of rows in the chunk index. A row is a chunk and one of its owners, and its name is `CHUNK OWNER`. Scans and comparisons
 * go through the rows in the order of these names. A chunk alone is a place after all rows of the chunk.
 */
import type { ChunkId, Path } from "../base/ids.ts";

/** A chunk and a file that owns it. The chunk's bytes are stored once, whoever owns them. */
export interface OwnedChunk {
  readonly chunk: ChunkId;
  readonly owner: Path;
}

/** Sorts after every path. */
const LAST_OWNER = "\u{10ffff}";

export function rowName({ chunk, owner }: OwnedChunk): string {
  return `${chunk} ${owner}`;
}

/** The chunk and the owner after which a scan continues. "" is the place before all rows. */
export function parseRowName(name: string): OwnedChunk {
  const space = name.indexOf(" ");
  if (space < 0) return { chunk: name, owner: name === "" ? "" : LAST_OWNER };
  return { chunk: name.slice(0, space), owner: name.slice(space + 1) };
}
