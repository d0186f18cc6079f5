/**
 * The objects of one bucket whose notification a target has refused. They are set aside, so that other objects do not wait for
 * them, and are retried until the target accepts them. Later changes of such an object wait behind the refused one, which keeps
 * the order for each key.
 *
 * No notification is stored. For each object, this is only the range of versions that are still to be sent; the versions
 * themselves are read from the cluster. A deletion at either end of the range is sent even if its file has been erased, as
 * happens at once in a bucket without a trash. Otherwise the receiver would believe for ever that the object exists.
 */

import type { FileVersion, WatchedVersion } from "../../../client/types.ts";
import type { Mark, RefusedObject } from "../../../core/bucket-settings/webhook-progress.ts";
import type { Refusal } from "./senders/sender.ts";

/** Beyond this number of objects, the bucket's notifications wait, as they do while the target is down. */
export const REFUSED_MAX = 1_000;
/** The number of versions of one object that a retry holds in memory. */
const VERSIONS_MAX = 1_000;
/** The reasons are stored in the target's register, which is small. */
const REASON_LENGTH_MAX = 100;

/** A change as the cluster keeps it, or only the mark of a deletion whose file has been erased. */
export type KeptChange = FileVersion | Mark;

export interface RetryPorts {
  /** The kept versions of the object, newest first. `below`: only those with a lower number. */
  versions(key: string, below?: number): AsyncIterable<FileVersion>;
  /** Resolves with undefined if the target has accepted the notification. */
  send(key: string, change: KeptChange): Promise<Refusal | undefined>;
  /** A version was discarded before the target accepted it. */
  missed(key: string): void;
}

function compare(a: Mark, b: Mark): number {
  return a.writtenAtMs - b.writtenAtMs || a.version - b.version;
}

function markOf(change: KeptChange | WatchedVersion): Mark {
  if (!("by" in change)) return change;
  const { writtenAtMs, version, by } = change;
  const isDeletion = "deleted" in change ? change.deleted : change.tombstone;
  return { writtenAtMs, version, ...(isDeletion && { deletedBy: by }) };
}

function storedFormOf({ status, reason }: Refusal): Pick<RefusedObject, "status" | "reason"> {
  return status === undefined ? { status: 0, reason: reason.slice(0, REASON_LENGTH_MAX) } : { status };
}

export class RefusedObjects {
  readonly #objects: Map<string, RefusedObject>;

  constructor(stored: readonly RefusedObject[] = []) {
    this.#objects = new Map(stored.map((object) => [object.key, { ...object }]));
  }

  get size(): number {
    return this.#objects.size;
  }

  /** The time of the oldest change that waits here. */
  get oldestMs(): number | undefined {
    return this.size === 0 ? undefined : Math.min(...this.#objects.values().map(({ first }) => first.writtenAtMs));
  }

  /** A copy, in the order of the refusals. */
  list(): RefusedObject[] {
    return [...this.#objects.values()].map((object) => ({ ...object }));
  }

  /** Sets the object aside. Returns false if there is no room. */
  add(key: string, change: WatchedVersion, refusal: Refusal): boolean {
    if (this.size >= REFUSED_MAX) return false;
    this.#objects.set(key, { key, ...storedFormOf(refusal), first: markOf(change), last: markOf(change) });
    return true;
  }

  /** If the object is set aside, the change waits behind its refused one. Returns whether it does. */
  holdsBack(key: string, change: WatchedVersion): boolean {
    const object = this.#objects.get(key);
    if (object !== undefined && compare(change, object.last) > 0) object.last = markOf(change);
    return object !== undefined;
  }

  /** Sends the waiting changes of one object in order, until one is refused again. Rejects as the ports do. */
  async retry(key: string, ports: RetryPorts): Promise<void> {
    const object = this.#objects.get(key);
    if (object === undefined) return;
    const isAccepted = async (version: KeptChange): Promise<boolean> => {
      object.first = markOf(version);
      const refusal = await ports.send(key, version);
      if (refusal !== undefined) Object.assign(object, storedFormOf(refusal));
      return refusal === undefined;
    };
    // Usually the first change is refused again, so the others are not read yet.
    let done = object.first;
    const first = (await versionAt(ports, key, done)) ?? (done.deletedBy === undefined ? undefined : done);
    if (first === undefined) ports.missed(key);
    else if (!(await isAccepted(first))) return;
    // `holdsBack` can move `last` during each await.
    while (compare(done, object.last) < 0) {
      const { last } = object;
      const kept = await versionsBetween(ports, key, done, last);
      const versions = kept.length === 0 && last.deletedBy !== undefined ? [last] : kept;
      for (const version of versions) {
        if (version.version > done.version + 1) ports.missed(key);
        if (!(await isAccepted(version))) return;
        done = version;
      }
      if (versions.length > 0) continue;
      ports.missed(key);
      done = last;
    }
    this.#objects.delete(key);
  }
}

/** Undefined: the version is no longer kept. */
async function versionAt(ports: RetryPorts, key: string, mark: Mark): Promise<FileVersion | undefined> {
  for await (const version of ports.versions(key, mark.version + 1)) return compare(version, mark) === 0 ? version : undefined;
  return undefined;
}

/** The oldest kept versions after `after` and up to `last`, oldest first. */
async function versionsBetween(ports: RetryPorts, key: string, after: Mark, last: Mark): Promise<readonly FileVersion[]> {
  const found: FileVersion[] = [];
  for await (const version of ports.versions(key)) {
    if (compare(version, after) <= 0) break;
    if (compare(version, last) <= 0) found.unshift(version);
    if (found.length > VERSIONS_MAX) found.pop();
  }
  return found;
}
