import { nodeName, type Path } from "../../../core/base/ids.ts";
import { chunkPartitionOf, configurationOf, partitionOf, replicasOf } from "../../../core/cluster/map/map.ts";
import { joiningIn } from "../../../core/cluster/map/rebalance-plan.ts";
import type { AcceptWrite, NodeWrites } from "../../../core/datanode-ports.ts";
import { compareBallots, formatBallot, highestBallot } from "../../../core/register/ballot.ts";
import { absentHead } from "../../../core/register/head.ts";
import { namedIn, roleForChunk } from "../../../core/register/holdings.ts";
import type { Ballot, ClusterMap, Head, OperationId } from "../../../core/wire/generated/messages.ts";
import type { OwnedChunk } from "../../../core/wire/owned-chunk.ts";
import { rowName } from "../../../core/wire/owned-chunk.ts";
import type { Disk } from "../disk.ts";
import type { Violations } from "../violation.ts";
import { agreedHead } from "./convergence.ts";
import type { DiskView } from "./disk-view.ts";

interface Chosen {
  readonly ballot: Ballot;
  readonly head: Head;
}

export class GarbageInvariants {
  readonly #violations: Violations;
  /** The highest ballot that was erased, by disk and file, and by file. */
  readonly #erased = new Map<string, Ballot>();

  /** Names of rows (wire/owned-chunk.ts). */
  readonly #deleted = new Set<string>();

  constructor(violations: Violations) {
    this.#violations = violations;
  }

  erased({ key: disk }: Disk, { erased = [] }: NodeWrites): void {
    for (const { path, ballot } of erased) {
      for (const key of [`${disk} ${path}`, path]) {
        const before = this.#erased.get(key);
        this.#erased.set(key, before === undefined ? ballot : highestBallot(before, ballot));
      }
    }
  }

  /** True if some store has collected this row. */
  wasDeleted(row: OwnedChunk): boolean {
    return this.#deleted.has(rowName(row));
  }

  /** A disk that has erased the file may have held any operation that it has forgotten. */
  forgot({ key, store }: Disk, path: Path, partition: number, { stamp }: OperationId): boolean {
    return this.#erased.has(`${key} ${path}`) && (store.erasures().get(partition)?.forgotten ?? 0) >= stamp;
  }

  /** I9 */
  accepted({ key }: Disk, { path, ballot }: AcceptWrite): void {
    const erased = this.#erased.get(`${key} ${path}`);
    this.#violations.check(
      erased === undefined || compareBallots(ballot, erased) > 0,
      "I9",
      () => `${key} took ${path} at ${formatBallot(ballot)} after it had erased ${formatBallot(erased ?? ballot)}`,
    );
  }

  /**
   * I7. `map` is the map that the disk uses. Chunks that are dropped while a new map is adopted were not counted before.
   * `heldByOthers` says whether W stores hold the chunk without this one. A store does not confirm a copy that it has marked for
   * deletion (P21). So a head may name the chunk because W others confirmed it. Then this copy may be deleted, because no copy
   * that counts is lost. It is fetched again later.
   */
  deleted(
    { diskId, number }: Disk,
    { droppedChunks, map: adopts }: NodeWrites,
    map: ClusterMap,
    newest: Iterable<readonly [Path, Head]>,
    heldByOthers: (row: OwnedChunk) => boolean,
  ): void {
    if (droppedChunks.length === 0 || adopts !== undefined) return;
    const here = droppedChunks.filter(({ chunk }) => roleForChunk(map, number, chunk) !== "none");
    if (here.length === 0) return;
    for (const row of here) this.#deleted.add(rowName(row));
    for (const [path, head] of newest) {
      const named = namedIn(head);
      const row = here.find((one) => one.owner === path && named(one.chunk) !== undefined && !heldByOthers(one));
      if (row !== undefined)
        this.#violations.found(
          "I7",
          `${diskId} deleted ${row.chunk}, which a version of ${path} names and fewer than W others hold`,
        );
    }
  }

  /** I3: after a tombstone was erased, and only then, versions may begin at 1 again. */
  mayBeginAnew(path: Path, older: Chosen, newer: Chosen): boolean {
    const erased = this.#erased.get(path);
    const over = older.head.current.tombstone && erased !== undefined && compareBallots(older.ballot, erased) <= 0;
    return over && newer.head.current.version <= 1 + (newer.head.combined ?? 0);
  }
}

/**
 * Describes what still has to be erased or collected. Undefined if there is nothing. If the disk of a replica is gone, that
 * blocks erasing for ever. A change towards such a replica copies the partition's chunks again and again, including orphaned ones
 * that some stores have already collected.
 */
export function uncollected(view: DiskView, paths: readonly Path[]): string | undefined {
  const { map } = view;
  for (const path of paths) {
    const configuration = configurationOf(map, partitionOf(map, path));
    if (!replicasOf(configuration).every((node) => view.diskOfNode(node) !== undefined)) continue;
    const head = agreedHead(view, path);
    if (head?.current.tombstone) return `${path} is still deleted, not erased`;
  }
  const named = new Map(paths.map((path) => [path, namedIn(agreedHead(view, path) ?? absentHead(0))]));
  for (const { number } of map.nodes) {
    const store = view.diskOfNode(number)?.store;
    if (store?.isFlushing) return `${nodeName(number)} is writing`;
    for (const { chunk, owner } of store?.chunksAfter("", Number.MAX_SAFE_INTEGER) ?? []) {
      if (roleForChunk(map, number, chunk) === "none") continue; // it has left the partition and will drop the chunk soon
      const stores = configurationOf(map, chunkPartitionOf(map, chunk));
      const holdUp = [...replicasOf(configurationOf(map, partitionOf(map, owner))), ...joiningIn(stores)];
      const gone = holdUp.some((node) => view.diskOfNode(node) === undefined);
      if (!gone && named.get(owner)?.(chunk) === undefined) return `${nodeName(number)} still holds ${chunk} of ${owner}`;
    }
  }
  return undefined;
}
