/**
 * Leases (P50 to P53): the entries in a file's head through which mounts hold `flock` and `fcntl` locks. Each mount has at most
 * one lease for a file. The functions here are pure. Coordinators use them to decide changes, and mounts to see who blocks them.
 */
import type { ErrorCode } from "../base/errors.ts";
import type { Path } from "../base/ids.ts";
import { LEASE_MS, LEASED_LOCKS_MAX, LEASES_MAX } from "../limits.ts";
import type { Head, Lease, Mutate, SetLease } from "../wire/generated/messages.ts";
import { fileIdOf } from "./file-id.ts";

/** A lock as leases and mounts describe it. `last` is the last byte that it covers. */
export interface LockRange {
  readonly flock: boolean;
  readonly exclusive: boolean;
  readonly first: number | bigint;
  readonly last: number | bigint;
}

/** The part of a lease that decides whom it blocks. */
export type LeaseHold = Pick<Lease, "sole" | "mapped" | "locks">;

/** As in Linux, `flock` locks and `fcntl` locks do not affect each other. */
export function overlap(a: Omit<LockRange, "exclusive">, b: Omit<LockRange, "exclusive">): boolean {
  return a.flock === b.flock && a.first <= b.last && b.first <= a.last;
}

export function locksConflict(a: LockRange, b: LockRange): boolean {
  return (a.exclusive || b.exclusive) && overlap(a, b);
}

export function holdsAnything({ sole, locks }: LeaseHold): boolean {
  return sole || locks.length > 0;
}

export function holdingsConflict(a: LeaseHold, b: LeaseHold): boolean {
  if (a.sole || b.sole) return holdsAnything(a) && holdsAnything(b);
  return a.locks.some((lock) => b.locks.some((other) => locksConflict(lock, other)));
}

/** The leases of other mounts for the same file. A file that has replaced another under its name is a different one. */
export function rivalsIn(leases: readonly Lease[], { id, fileId }: Pick<Lease, "id" | "fileId">): readonly Lease[] {
  return leases.filter((lease) => lease.id !== id && lease.fileId === fileId && !lease.movedTo);
}

/** P51: whether the head still has every lease on which the change depends. */
export function passesFence({ leases = [] }: Head, { fence = [] }: Mutate): boolean {
  return fence.every((id) => leases.some((lease) => lease.id === id));
}

/**
 * Why a lease change is refused, if it is. WRONG_STATE: the lease is gone, or its file has moved. CONFLICT: another lease blocks
 * it. BAD_USAGE: the head has no room.
 */
export function leaseRefusal(base: Head, change: SetLease, nowMs: number): ErrorCode | undefined {
  const { lease, release } = change;
  const own = base.leases?.find(({ id }) => id === lease.id);
  if (own?.movedTo) return "WRONG_STATE";
  if (release) return undefined;
  // Only the first change creates a lease, so one that was taken over never comes back.
  if (own === undefined ? lease.serial > 1 : own.serial >= lease.serial) return own === undefined ? "WRONG_STATE" : "CONFLICT";
  if (own === undefined && hasMovedAway(base, change)) return "WRONG_STATE";
  const leases = leasesAfterChange(base, change, nowMs);
  const rivals = rivalsIn(leases, lease);
  if (rivals.some((rival) => holdingsConflict(rival, lease))) return "CONFLICT";
  // While other mounts use the file, only a memory mapping justifies a new sole lease.
  if (lease.sole && !lease.mapped && !own?.sole && rivals.length > 0) return "CONFLICT";
  const locks = leases.reduce((sum, one) => sum + one.locks.length, 0);
  return leases.length > LEASES_MAX || locks > LEASED_LOCKS_MAX ? "BAD_USAGE" : undefined;
}

/** P53: a mount that still knows the file by its old name must ask for a lease where the other leases are now. */
function hasMovedAway({ current, leases = [] }: Head, { lease, evicted }: SetLease): boolean {
  if (!current.tombstone && fileIdOf(current) === lease.fileId) return false;
  return leases.some((one) => one.fileId === lease.fileId && one.movedTo && !evicted.some(({ id }) => id === one.id));
}

/**
 * Returns the leases after a lease change. Also drops expired leases that nobody would take over: those without locks, and those
 * of files that no longer have this name.
 */
export function leasesAfterChange({ current, leases = [] }: Head, change: SetLease, nowMs: number): readonly Lease[] {
  const { lease, release, evicted } = change;
  const isEvicted = (one: Lease): boolean => evicted.some(({ id, serial }) => id === one.id && serial === one.serial);
  const matters = (one: Lease): boolean =>
    holdsAnything(one) && !one.movedTo && (one.fileId === lease.fileId || one.fileId === fileIdOf(current));
  const others = leases.filter((one) => one.id !== lease.id && !isEvicted(one) && (matters(one) || nowMs - one.atMs < LEASE_MS));
  return release ? others : [...others, { ...lease, atMs: Math.round(nowMs) }];
}

/** The leases that go along when the current version is moved (P53). */
export function leasesOfCurrent({ current, leases = [] }: Head): readonly Lease[] {
  return rivalsIn(leases, { id: "", fileId: fileIdOf(current) });
}

/** The leases after a change that makes a version. They stay as they are, unless the change is a step of a move (P53). */
export function leasesAfterVersion(base: Head, { copy, put, remove }: Mutate): readonly Lease[] | undefined {
  const arriving = copy?.move?.leases ?? [];
  if (arriving.length > 0) {
    const staying = (base.leases ?? []).filter(({ fileId }) => fileId !== arriving[0]?.fileId);
    return [...staying.slice(Math.max(0, staying.length + arriving.length - LEASES_MAX)), ...arriving];
  }
  // The file is back under an earlier name. What stayed behind then must not pass the fence of a lease that has ended since.
  if (copy?.move && put) return base.leases?.filter(({ fileId, movedTo }) => !movedTo || fileId !== put.version.fileId);
  const movedTo: Path | undefined = remove?.moved?.to;
  if (!movedTo) return base.leases;
  const leaving = leasesOfCurrent(base);
  return base.leases?.map((lease) => (leaving.includes(lease) ? { ...lease, locks: [], movedTo } : lease));
}
