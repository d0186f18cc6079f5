/**
 * Simulates a disk that silently loses rows: an accepted value (then the previous one shows, or none), the inline bytes of a
 * version, or a chunk's row. The protocol does not expect this, so only losses that can be repaired are simulated:
 *
 * - Only one disk ever loses anything, and only what all other replicas still have. For an accepted value this means the same
 *   value or a newer one. If there are at least W other replicas, they form a write quorum, and any R answers, any scan and any
 *   phase 1 include one of them. If W = N, or if this disk alone holds the value, an acknowledged write would be lost, and
 *   nothing could repair that.
 * - The process is dead meanwhile. A row also keeps the replica from accepting anything below its ballot. After a restart the
 *   ceiling does that, too, because it is above all that was ever promised or accepted (P3). So the disk accepts nothing that it
 *   had refused before (I2).
 * - Sequences continue as before (P19), and no partition is joint, because a rescan relies on what was scanned.
 */
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { chunkPartitionOf, configurationOf, partitionOf, replicasOf } from "../../core/cluster/map/map.ts";
import { compareBallots } from "../../core/register/ballot.ts";
import { isInline } from "../../core/register/head.ts";
import { readableHead } from "../../core/wire/codec.ts";
import type { Head } from "../../core/wire/generated/messages.ts";
import type { Disk } from "./disk.ts";
import type { DiskView } from "./invariants/disk-view.ts";

interface Loss {
  readonly what: string;
  /** The path or chunk. */
  readonly of: string;
  readonly lose: () => void;
}

/** All rows that a disk may lose while its process is dead. */
export function possibleLosses(disk: Disk, view: DiskView): readonly Loss[] {
  const { store } = disk;
  const files = store.rows.paths().flatMap((path) => lossesOf(path, disk, othersOf(partitionOf(view.map, path), disk, view)));
  const chunks = store.chunksAfter("", Number.MAX_SAFE_INTEGER).flatMap(({ chunk }): Loss[] => {
    const others = othersOf(chunkPartitionOf(view.map, chunk), disk, view);
    const owners = store.rowsOfChunk(chunk).map(({ owner }) => owner);
    const hasAll = (other: Disk): boolean => {
      const rows = other.store.rowsOfChunk(chunk);
      return owners.every((owner) => rows.some((row) => row.owner === owner));
    };
    if (!others?.every(hasAll)) return [];
    return [{ what: `chunk ${chunk}`, of: chunk, lose: () => store.loseChunk(chunk) }];
  });
  return [...files, ...chunks];
}

/** The files whose heads may be damaged on this disk. The same budget applies as for losing them. */
export function damageableHeads(disk: Disk, view: DiskView): readonly Path[] {
  if (disk.store.isFlushing) return [];
  return disk.store.rows.paths().filter((path) => redundantHead(path, disk, othersOf(partitionOf(view.map, path), disk, view)));
}

/** The file's intact head on this disk, if all others have the same value or a newer one. */
function redundantHead(path: Path, { store }: Disk, others: readonly Disk[] | undefined): Head | undefined {
  const held = store.register(path);
  if (held === undefined || others === undefined) return undefined;
  const isHeld = others.every(({ store: other }) => {
    const register = other.register(path);
    return register !== undefined && compareBallots(register.ballot, held.ballot) >= 0;
  });
  return isHeld ? readableHead(held.head) : undefined;
}

function lossesOf(path: Path, disk: Disk, others: readonly Disk[] | undefined): readonly Loss[] {
  const { store } = disk;
  const head = redundantHead(path, disk, others);
  if (head === undefined || others === undefined) return [];
  const { current, history } = head;
  const contents = [current, ...history].filter((version) => {
    const { random } = version.operation;
    return (
      isInline(version) && [store, ...others.map((other) => other.store)].every((one) => one.content(path, random) !== undefined)
    );
  });
  return [
    { what: `all of ${path}`, of: path, lose: () => store.rows.loseFile(path) },
    { what: `the accepted value of ${path}`, of: path, lose: () => loseAccepted(store, path) },
    ...contents.map(({ version, operation }) => ({
      what: `the content of ${path}@${version}`,
      of: path,
      lose: () => store.rows.loseContent(path, operation.random),
    })),
  ];
}

/** The row below may only hold bytes of an earlier version. It has no head then, and must not count as accepted. */
function loseAccepted(store: Disk["store"], path: Path): void {
  store.rows.loseAccepted(path);
  if (store.register(path)?.head.length === 0) store.rows.loseFile(path);
}

/** The disks of a partition's other replicas. Undefined if this disk must not lose its data of the partition. */
function othersOf(partition: number, disk: Disk, view: DiskView): readonly Disk[] | undefined {
  const configuration = configurationOf(view.map, partition);
  const [set, joint] = configuration.sets;
  if (set === undefined || joint !== undefined || set.nodes.length - 1 < set.w) return undefined;
  if (!set.nodes.includes(disk.number)) return undefined;
  const nodes = replicasOf(configuration).filter((node: NodeNumber) => node !== disk.number);
  const others = nodes.flatMap((node) => view.diskOfNode(node) ?? []);
  return others.length === nodes.length ? others : undefined;
}
