/**
 * Searches this DataNode's heads for some uploads, on behalf of a collector (P66). It reads the records in the order of the disk,
 * so it needs no seek and no round trip for each file, and a damaged index of paths cannot hide one. A file that changes moves to
 * the end of that order, and is examined again there.
 */
import { codeOf, messageOf, QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { partitionOf } from "../../../core/cluster/map/map.ts";
import type { NodeStore } from "../../../core/datanode-ports.ts";
import { CHUNKS_MAX, CONTROL_CALL_MS, SCAN_PAGE_MAX } from "../../../core/limits.ts";
import { versionsOf } from "../../../core/register/holdings.ts";
import { isFullPage } from "../../../core/store-page.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import type { Scan, Scanned } from "../../../core/wire/generated/messages.ts";
import { requireUndamaged } from "../../health/database-damage.ts";
import type { ChunkCollectorParts } from "./chunk-collector.ts";

/** A position in the log begins with this. No path does. */
const POSITION = "#";
const ANSWER = { msMax: CONTROL_CALL_MS / 10, pathsMax: 256 };

/**
 * The next files whose heads name one of the uploads, or cannot be read. `partitions` returns those that count, and throws if
 * their configurations have changed. @throws QdfsError BAD_REQUEST; CORRUPT if the database is damaged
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
    requireUndamaged(store);
    const rows = store.headsAfter(position, SCAN_PAGE_MAX);
    for (const { path, head, sequence } of rows) {
      if (paths.length >= ANSWER.pathsMax) return false;
      if (mayName(head, uploads) && wanted.has(partitionOf(maps.map, path)) && isNewest(store, path, sequence)) paths.push(path);
      position = sequence;
    }
    requireUndamaged(store); // reading the page may have revealed damage
    return !isFullPage(rows, SCAN_PAGE_MAX);
  };
  do {
    if (await replica.readBetweenCommits(searchPage).catch(asDamage)) return { paths, chunks: [], next: "" };
  } while (paths.length < ANSWER.pathsMax && runtime.clock.monotonicMs() < untilMs);
  return { paths, chunks: [], next: `${POSITION}${position}` };
}

/** False if a later record has replaced this one. If the index of paths leads to neither, that is reported as damage. */
function isNewest(store: NodeStore, path: Path, sequence: number): boolean {
  const newest = store.register(path)?.sequence ?? 0;
  if (newest < sequence) store.reportDamage("paths", `the index of paths lacks the record of ${path}`);
  return newest === sequence;
}

/** The collector must be able to tell a database that cannot be read from a DataNode that is away. */
function asDamage(error: unknown): never {
  throw codeOf(error) === "DATA_DIR_UNUSABLE" ? new QdfsError("CORRUPT", messageOf(error)) : error;
}

function mayName(bytes: Uint8Array, uploads: ReadonlySet<string>): boolean {
  const head = readableHead(bytes);
  return head === undefined || versionsOf(head).some(({ extents }) => extents.some(({ upload }) => uploads.has(upload)));
}
