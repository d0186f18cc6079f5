/** Which files of a listing a DataNode holds, for `ls --node`. */
import { type FileAccess, type FileListing, isDirect } from "../../client/file-access.ts";
import type { NodeCopies, NodeEntry } from "../../client/files/node-copies.ts";
import { nodeName, parseNodeName } from "../../core/base/ids.ts";

export type Copies = AsyncIterable<NodeEntry> & Pick<NodeCopies, "node" | "counts" | "cause">;

/** The direct client asks the DataNode about the `entries`. Over gRPC, the server has done that for the whole listing. */
export function copiesOn(files: FileAccess, node: string, listing: FileListing, entries: AsyncIterable<NodeEntry>): Copies {
  if (isDirect(files)) return files.copiesOn(node, entries);
  const counts = { current: 0, behind: 0, absent: 0, unknown: 0 };
  const number = parseNodeName(node);
  return {
    node: number === undefined ? node : nodeName(number),
    counts,
    get cause(): string {
      return listing.unconfirmed ?? "";
    },
    async *[Symbol.asyncIterator](): AsyncGenerator<NodeEntry> {
      for await (const entry of entries) {
        const copy = entry.directory ? undefined : (entry.copy ?? "unknown");
        if (copy !== undefined) counts[copy] += 1;
        yield { ...entry, copy };
      }
    },
  };
}
