/** The locks that the programs of one mount hold on one file, with the rules of Linux for splitting and merging ranges. */
import { locksConflict, overlap } from "../../../core/register/leases.ts";
import type { LeasedLock } from "../../../core/wire/generated/messages.ts";
import { type FileLock, LAST_BYTE, type OwnedRange } from "./types.ts";

/** The highest offset that a lease can express. Across mounts, all locks above it are treated as locks on this byte. */
export const LAST_LEASED_BYTE = Number.MAX_SAFE_INTEGER;

export class LockTable {
  #locks: readonly FileLock[] = [];

  get all(): readonly FileLock[] {
    return this.#locks;
  }

  get isEmpty(): boolean {
    return this.#locks.length === 0;
  }

  /** A lock of another owner that conflicts with this one. */
  blockerOf(lock: FileLock): FileLock | undefined {
    return this.#locks.find((held) => held.owner !== lock.owner && locksConflict(held, lock));
  }

  /** The owner's locks that overlap the range. */
  heldIn(range: OwnedRange): readonly FileLock[] {
    return this.#locks.filter((held) => isOwnIn(held, range));
  }

  heldThrough(handle: number): readonly FileLock[] {
    return this.#locks.filter((held) => held.handle === handle);
  }

  /** Whether one exclusive `fcntl` lock covers these bytes, and leaves others of the file to other programs. */
  hasRangeLock(first: number, last: number): boolean {
    const isPartial = (held: FileLock): boolean => held.first > 0n || held.last < LAST_BYTE;
    return this.#locks.some((held) => held.exclusive && isPartial(held) && held.first <= first && last <= held.last);
  }

  /** Replaces what the owner holds in the lock's range. Adjacent locks of the same type become one. */
  set(lock: FileLock): void {
    let { first, last } = lock;
    this.remove(lock);
    const others = this.#locks.filter((held) => {
      const isAlike = held.owner === lock.owner && held.flock === lock.flock && held.exclusive === lock.exclusive;
      if (isAlike && held.last + 1n === lock.first) first = held.first;
      else if (isAlike && held.first - 1n === lock.last) last = held.last;
      else return true;
      return false;
    });
    this.#locks = [...others, { ...lock, first, last }];
  }

  remove(range: OwnedRange): void {
    const left: FileLock[] = [];
    for (const held of this.#locks) {
      const isCut = isOwnIn(held, range);
      if (!isCut) left.push(held);
      if (isCut && held.first < range.first) left.push({ ...held, last: range.first - 1n });
      if (isCut && held.last > range.last) left.push({ ...held, first: range.last + 1n });
    }
    this.#locks = left;
  }
}

function isOwnIn(held: FileLock, range: OwnedRange): boolean {
  return held.owner === range.owner && overlap(held, range);
}

/** The locks as a lease lists them: without owners, in order, and merged where they touch. */
export function leasedLocks(locks: readonly FileLock[]): readonly LeasedLock[] {
  const offset = (byte: bigint): number => Math.min(Number(byte), LAST_LEASED_BYTE);
  const type = ({ flock, exclusive }: LeasedLock): number => 2 * Number(flock) + Number(exclusive);
  const sorted = locks
    .map(({ flock, exclusive, first, last }) => ({ flock, exclusive, first: offset(first), last: offset(last) }))
    .sort((a, b) => type(a) - type(b) || a.first - b.first);
  const merged: LeasedLock[] = [];
  for (const lock of sorted) {
    const before = merged.at(-1);
    if (before === undefined || type(before) !== type(lock) || lock.first - 1 > before.last) merged.push(lock);
    else merged[merged.length - 1] = { ...before, last: Math.max(before.last, lock.last) };
  }
  return merged;
}
