/**
 * Searches this DataNode's heads for some uploads, on behalf of a stray collector. It reads the change log, which is in the order
 * of the disk, so it needs no seek and no round trip for each file. A file that changes moves to the end of the log, and is
 * examined again there.
 */
import { QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { partitionOf } from "../../core/cluster/map/map.ts";
import { CHUNKS_MAX, CONTROL_CALL_MS, SCAN_PAGE_MAX } from "../../core/limits.ts";
import { versionsOf } from "../../core/register/holdings.ts";
import { readableHead } from "../../core/wire/codec.ts";
import type { Scan, Scanned } from "../../core/wire/messages.ts";
import type { ChunkCollectorParts } from "./chunk-collector.ts";

/** A position in the log begins with this. It sorts before every path, so an older release would begin again at the start. */
const POSITION = "#";
const ANSWER = { msMax: CONTROL_CALL_MS / 10, pathsMax: 256 };

/**
 * The next files whose heads name one of the uploads, or cannot be read. `partitions` returns those that count, and throws if
 * their configurations have changed. @throws QdfsError BAD_REQUEST, and if the database cannot be read
 */
export async function searchHeads(
  { maps, replica, runtime, store }: Pick<ChunkCollectorParts, "maps" | "replica" | "runtime" | "store">,
  { after, naming = [] }: Scan,
  partitions: () => ReadonlySet<number>,
): Promise<Scanned> {
  if (naming.length > CHUNKS_MAX)
    throw new QdfsError("BAD_REQUEST", `a scan names ${naming.length} uploads, but at most ${CHUNKS_MAX} are allowed`);
  const uploads = new Set(naming);
  const untilMs = runtime.clock.monotonicMs() + ANSWER.msMax;
  const paths: Path[] = [];
  let position = /^#\d{1,15}$/.test(after) ? Number(after.slice(POSITION.length)) : 0;
  /** Returns true at the end of the log. */
  const searchPage = (): boolean => {
    const wanted = partitions();
    const { changes, through } = store.changesAfter(position, SCAN_PAGE_MAX);
    for (const { path, head, erased, sequence } of changes) {
      if (paths.length >= ANSWER.pathsMax) return false;
      if (!erased && mayName(head, uploads) && wanted.has(partitionOf(maps.map, path))) paths.push(path);
      position = sequence;
    }
    position = through;
    return through >= store.sequence;
  };
  do {
    if (await replica.readBetweenCommits(searchPage)) return { paths, chunks: [], next: "" };
  } while (paths.length < ANSWER.pathsMax && runtime.clock.monotonicMs() < untilMs);
  return { paths, chunks: [], next: `${POSITION}${position}` };
}

function mayName(bytes: Uint8Array, uploads: ReadonlySet<string>): boolean {
  const head = readableHead(bytes);
  return head === undefined || versionsOf(head).some(({ extents }) => extents.some(({ upload }) => uploads.has(upload)));
}
