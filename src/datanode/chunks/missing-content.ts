/**
 * Finds the files whose chunks are missing because a backup copied `chunks/` and the database at different times.
 * No file is changed, since the restore may only be unfinished: a chunk that is copied in later is used again.
 */

import type { Path } from "../../core/base/ids.ts";
import { fileOf, isUpload } from "../../core/base/register-name.ts";
import type { ChunkRow } from "../../core/datanode-ports.ts";
import { hasManyChunks, ownedIn, versionsOf } from "../../core/register/holdings.ts";
import { readableHead } from "../../core/wire/codec.ts";
import { chunksOf } from "../../core/wire/extents.ts";
import { TimeSlice } from "../../core/workers/time-slice.ts";
import { chunkPages } from "../replica/store-pages.ts";
import { rowOfOwner } from "./chunk-owners.ts";
import type { ChunkStore, ChunkStoreParts } from "./chunk-store.ts";

/** Logs each such file, and raises an alarm for its chunks. This DataNode must be the only one, so that it has all heads. */
export async function reportMissingContent(parts: ChunkStoreParts & { readonly chunks: ChunkStore }): Promise<void> {
  const { store, files, chunks, runtime } = parts;
  const named = new Set<Path>();
  const slice = new TimeSlice(runtime);
  /** Files with many chunks are checked as a whole when the first missing one is found. */
  const checked = new Set<Path>();
  const isMissing = ({ chunk }: ChunkRow): boolean => files.blob(chunk) === undefined && chunks.hasCopy(chunk);
  const report = async (row: ChunkRow | undefined): Promise<void> => {
    if (row === undefined || !isMissing(row)) return;
    await chunks.readCopy(row); // this tells a missing file from an unreadable one, and raises the alarm
    if (!isUpload(row.owner)) named.add(fileOf(row.owner));
  };
  const check = async (row: ChunkRow): Promise<void> => {
    const { owner } = row;
    const register = store.register(owner);
    const head = register && readableHead(register.head);
    if (head === undefined) return; // the scrub reports a damaged record
    if (!isUpload(owner) && hasManyChunks(head)) {
      checked.add(owner);
      for (const { chunk } of versionsOf(head).values().flatMap(chunksOf))
        await slice.run(() => report(rowOfOwner(store, { chunk, owner })));
    } else if (ownedIn(owner, head)(row.chunk)) await report(row);
  };
  for await (const rows of chunkPages(parts)) {
    for (const row of rows) if (!checked.has(row.owner) && isMissing(row)) await slice.run(() => check(row));
  }
  for (const name of named) runtime.log.warn(`this copy of the store lacks content of ${JSON.stringify(name)}`);
  if (named.size > 0)
    runtime.log.warn("if the restore is unfinished, copy the rest of chunks/ into place. Otherwise run `qdfs doctor`");
}
