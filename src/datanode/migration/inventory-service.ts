/**
 * Lists what this node holds of some partitions (P16), page by page. It answers only for the configurations that it has adopted.
 * So everything that it accepted or confirmed in an older configuration came before the answer and is in it. This is true for
 * every page. Data that arrives after the adoption counts in the new configuration, and need not be listed.
 */
import { QdfsError } from "../../core/base/errors.ts";
import { chunkPartitionOf, configurationOf, partitionOf } from "../../core/cluster/map/map.ts";
import type { NodeStore } from "../../core/datanode-ports.ts";
import { BATCH_BYTES_MAX, PARTITIONS, SCAN_PAGE_MAX } from "../../core/limits.ts";
import { failureAnswer } from "../../core/wire/failure.ts";
import type { AnswerBody, Memory, Moving, Scan } from "../../core/wire/generated/messages.ts";
import { rowName } from "../../core/wire/owned-chunk.ts";
import { requireUndamaged } from "../health/database-damage.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Reply } from "../replica/commit-batch.ts";
import type { Replica } from "../replica/replica.ts";

export class InventoryService {
  readonly #store: NodeStore;
  readonly #maps: AdoptedMap;
  readonly #replica: Replica;
  readonly #onFatal: (error: unknown) => void;

  constructor(store: NodeStore, maps: AdoptedMap, replica: Replica, onFatal: (error: unknown) => void) {
    this.#store = store;
    this.#maps = maps;
    this.#replica = replica;
    this.#onFatal = onFatal;
  }

  answer(scan: Scan, reply: Reply): void {
    this.#replica
      .readBetweenCommits(() => this.#page(scan))
      .catch((error) => {
        if (!(error instanceof QdfsError)) throw error;
        return failureAnswer(error);
      })
      .then(reply, this.#onFatal);
  }

  #page({ of, chunks, after, limit }: Scan): AnswerBody {
    const wanted = this.checked(of);
    const most = Math.min(limit || SCAN_PAGE_MAX, SCAN_PAGE_MAX);
    const { map } = this.#maps;
    if (chunks) {
      const rows = this.#store.chunksAfter(after, most);
      requireUndamaged(this.#store, "chunks"); // a move would leave the unlisted chunks behind (P66)
      const here = rows.filter(({ chunk }) => wanted.has(chunkPartitionOf(map, chunk)));
      const last = rows.at(-1);
      const [some, next] = fitting(here, last === undefined ? "" : rowName(last), (row) => [rowName(row), rowName(row).length]);
      return {
        scanned: {
          paths: [],
          chunks: some.map(({ chunk, owner, checksum }) => ({ chunk, owner, checksum })),
          next,
          memories: [],
        },
      };
    }
    // If one replica's list is enough for a move, a file that it lacks would be left behind.
    const isOnlyList = of.some(({ partition }) => configurationOf(map, partition).sets.some(({ r }) => r === 1));
    const rows = this.#store.pathsAfter(after, most, isOnlyList);
    if (this.#store.damage().some(({ hidesFiles }) => hidesFiles)) requireUndamaged(this.#store, "records");
    const here = rows.filter((path) => wanted.has(partitionOf(map, path)));
    const [paths, next] = fitting(here, rows.at(-1) ?? "", (path) => [path, path.length]);
    // Send `forgotten` with the last page. Then it covers everything that was erased during the scan (P14).
    return { scanned: { paths, chunks: [], next, memories: next === "" ? this.#memories(wanted) : [] } };
  }

  #memories(partitions: ReadonlySet<number>): Memory[] {
    return [...partitions].flatMap((partition) => {
      const { forgotten } = this.#replica.erasureOf(partition);
      return forgotten === 0 ? [] : [{ partition, forgotten }];
    });
  }

  /**
   * Checks that these are the adopted configurations, and returns their partitions. @throws QdfsError CONFIGURATION_STALE,
   * BAD_REQUEST
   */
  checked(of: readonly Moving[]): ReadonlySet<number> {
    if (of.length > PARTITIONS)
      throw new QdfsError("BAD_REQUEST", `a scan names ${of.length} partitions, at most ${PARTITIONS} are allowed`);
    for (const { partition, number } of of) this.#maps.checkPartition(partition, number);
    return new Set(of.map(({ partition }) => partition));
  }
}

/** As many items as fit into a batch, and the name after which the next page begins. This is `last` if all items fit. */
function fitting<T>(
  all: readonly T[],
  last: string,
  of: (one: T) => readonly [name: string, chars: number],
): [readonly T[], string] {
  let bytes = 0;
  for (const [at, one] of all.entries()) {
    bytes += 64 + 3 * of(one)[1];
    if (bytes <= BATCH_BYTES_MAX || at === 0) continue;
    const before = all[at - 1];
    return [all.slice(0, at), before === undefined ? "" : of(before)[0]];
  }
  return [all, last];
}
