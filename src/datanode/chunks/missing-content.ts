/**
 * Finds the files whose chunks are missing because a backup copied `chunks/` and the database at different times.
 * No file is changed, since the restore may only be unfinished: a chunk that is copied in later is used again.
 */
import type { Path } from "../../core/base/ids.ts";
import { fileOf, isUpload } from "../../core/base/register-name.ts";
import { ownedIn } from "../../core/register/holdings.ts";
import { headCodec } from "../../core/wire/codec.ts";
import { chunkPages } from "../replica/store-pages.ts";
import type { ChunkStore, ChunkStoreParts } from "./chunk-store.ts";

/** Logs each such file, and raises an alarm for its chunks. This DataNode must be the only one, so that it has all heads. */
export async function reportMissingContent(parts: ChunkStoreParts & { readonly chunks: ChunkStore }): Promise<void> {
  const { store, files, chunks, runtime } = parts;
  const named = new Set<Path>();
  for await (const rows of chunkPages(parts)) {
    for (const row of rows) {
      if (files.blob(row.chunk) !== undefined || !chunks.hasCopy(row.chunk)) continue;
      const register = store.register(row.owner);
      if (register === undefined || !ownedIn(row.owner, headCodec.decode(register.head))(row.chunk)) continue;
      await chunks.readCopy(row); // this tells a missing file from an unreadable one, and raises the alarm
      if (!isUpload(row.owner)) named.add(fileOf(row.owner));
    }
  }
  for (const name of named) runtime.log.warn(`this copy of the store lacks content of ${JSON.stringify(name)}`);
  if (named.size > 0)
    runtime.log.warn("if the restore is unfinished, copy the rest of chunks/ into place. Otherwise run `qdfs doctor`");
}
