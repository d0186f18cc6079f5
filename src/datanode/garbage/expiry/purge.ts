/**
 * One purge on one DataNode: it deletes now what retention would delete later. It brings no rule of its own. Heads lose versions
 * like in any other change, chunks go by P22 and tombstones by P14. Every step can be interrupted and repeated.
 *
 * 1. HEADS: the home of each file drops its old versions, or all versions if it is deleted, and aborts its uploads.
 * 2. OLD_NAMES: if a deleted file may have come from outside the prefix, the homes drop the versions at its old names.
 * 3. CHUNKS: each store collects the chunks that no version names. Most have gone by then (chunk-release.ts).
 * 4. TOMBSTONES: the home erases them. This comes last, because collecting a chunk settles its owner, even an erased one.
 * 5. WIPE: each store overwrites what is left in its database (wiper.ts).
 */

import { inParallel } from "../../../core/base/concurrency/parallel.ts";
import { sleep } from "../../../core/base/concurrency/sleep.ts";
import { assert, codeOf, isOperatingFailure, messageOf } from "../../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../../core/base/ids.ts";
import { fileOf, isAtOrBelow, isInternalName, isMarker, isUpload, uploadOfPart } from "../../../core/base/register-name.ts";
import { inlineBytesPerReplica } from "../../../core/cluster/capacity/thin-rows.ts";
import { replicasOf } from "../../../core/cluster/map/map.ts";
import { isLocked } from "../../../core/cluster/retention/locks.ts";
import { orphanAgeMs } from "../../../core/cluster/retention/retention.ts";
import { OPERATION_BUDGET_MS } from "../../../core/limits.ts";
import { archivedAt, archivedCount, hasStayedOld, isArchived, newestArchived } from "../../../core/register/archived.ts";
import { deletedBeforeMove, endAfterArrival } from "../../../core/register/deleted-file.ts";
import { isLive } from "../../../core/register/head.ts";
import { inlineBytesOf } from "../../../core/register/part.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import type { Head, Version } from "../../../core/wire/generated/messages.ts";
import { NOTHING_PURGED, type PurgeCounts, type PurgeScope } from "../../../core/wire/purge.ts";
import { isOldName, MOVES_MAX, moveOf } from "../../../core/wire/rename-record.ts";
import { TimeSlice } from "../../../core/workers/time-slice.ts";
import { bucketOf } from "../../coordinator/bucket-settings.ts";
import { pathPages } from "../../replica/store-pages.ts";
import { bytesIn, type ChunkCollector, type ChunkCollectorParts, type Group, groupsOf } from "../chunks/chunk-collector.ts";
import type { ChunkRelease } from "../chunks/chunk-release.ts";
import { FILES_AT_ONCE, headBytesOf, ownerBytesOf } from "../chunks/file-window.ts";
import { type OwnedRows, uploadOf } from "../chunks/owned-rows.ts";
import { ACCEPT_MS, type RecentPut } from "../chunks/recent-puts.ts";
import type { UnreleasedRows } from "../chunks/unreleased-rows.ts";
import { purgeCandidates } from "./purge-scan.ts";
import type { TombstoneCollector } from "./tombstone-collector.ts";

export interface PurgeParts extends ChunkCollectorParts {
  readonly orphans: ChunkCollector;
  readonly release: ChunkRelease;
  readonly tombstones: TombstoneCollector;
}

const CAUSES_MAX = 5;
/** How many skipped buckets a reply names. Tests lower it. */
export const SKIPPED_BUCKETS: { countMax: number } = { countMax: 1_000 };
/** Waits before a tombstone is offered again to replicas that were behind. */
const ERASE_PAUSES_MS = [50, 250, 1_000];

export class Purge {
  readonly #parts: PurgeParts;
  readonly #scope: PurgeScope;
  /** The purge is that of a bucket without a trash. Nobody has asked for it, so it stops if the bucket gets one. */
  readonly #isAutomatic: boolean;
  /** The prefix is a file, and nothing below it is purged. */
  readonly #isOneFile: boolean;
  readonly #slice: TimeSlice;
  readonly #isStopped: () => boolean;
  readonly counts: { -readonly [Name in keyof PurgeCounts]: number } = { ...NOTHING_PURGED };
  readonly skipped = new Set<Path>();
  hasMoreSkipped = false;
  mayHaveOldNames = false;
  readonly causes: string[] = [];

  constructor(parts: PurgeParts, scope: PurgeScope, isStopped: () => boolean, { isAutomatic = false, isOneFile = false } = {}) {
    this.#parts = parts;
    this.#scope = scope;
    this.#isAutomatic = isAutomatic;
    this.#isOneFile = isOneFile;
    this.#slice = new TimeSlice(parts.runtime);
    this.#isStopped = isStopped;
  }

  // ------------------------------------------------------------------------------------------------------------ heads

  /** `absent`: see PurgeRequest. */
  async heads(absent: readonly NodeNumber[]): Promise<void> {
    const { trash, versions, uploads } = this.#scope;
    if (trash || versions) await this.#eachHead(this.#files(absent), absent, (path, head) => this.#purgeFile(path, head));
    if (uploads) await this.#eachHead(this.#internal(["upload", "multipart"]), absent, (name, head) => this.#abort(name, head));
    if (!this.#isAutomatic) await this.#eachHead(this.#internal(["part"]), absent, (name, head) => this.#purgePart(name, head));
    if (!this.#isOneFile) await this.#parts.replica.flush(); // the inline bytes of dropped versions go with the next commit (P23)
  }

  /** An old name does not know whether its file is deleted, and a file does not know its old names. So this reads all heads. */
  async oldNames(absent: readonly NodeNumber[]): Promise<void> {
    const { prefix } = this.#scope;
    await this.#eachHead(this.#files(absent, "/"), absent, async (path, head) => {
      const deleted = isAtOrBelow(path, prefix) ? undefined : await this.#deletedName(head);
      if (deleted !== undefined && isAtOrBelow(deleted, prefix)) await this.#purgeFile(path, head);
    });
    await this.#parts.replica.flush();
  }

  async #purgeFile(path: Path, head: Head): Promise<void> {
    const { coordinator, release } = this.#parts;
    const { counts } = this;
    // Outside its path, a purge takes only what a moved file has left, and no other deleted file of that name.
    const scope = isAtOrBelow(path, this.#scope.prefix) ? this.#scope : { ...this.#scope, trash: false };
    const followsFile = !covers(scope, head) && (await this.#deletedName(head)) !== undefined;
    const scopeFor = ({ current }: Head): PurgeScope =>
      followsFile && current.operation.random === head.current.operation.random ? { ...scope, versions: true } : scope;
    const isCovered = (newest: Head): boolean => covers(scopeFor(newest), newest) || coversEarlierFile(scope, newest);
    if (!isCovered(head) || (await this.#skips(path, head))) return;
    let locked = 0;
    const earlier = earlierDeletion(head);
    const isInTrash = hasTrash(scope, head);
    this.mayHaveOldNames ||= isInTrash && mayHaveMoved(head);
    const moved = isMovedAway(head) ? head.history.find(({ tombstone }) => !tombstone) : undefined;
    const count = (dropped: readonly Version[]): void => {
      for (const { version, sizeBytes, tombstone } of dropped) {
        const isTrash = isInTrash && version <= (earlier?.version ?? version);
        const kind = isTrash ? "trashBytes" : version === moved?.version ? "movedBytes" : "oldVersionBytes";
        counts[kind] += sizeBytes;
        if (kind === "oldVersionBytes" && !tombstone && !isMarker(path)) counts.oldVersions += 1;
      }
    };
    let isWhole = true;
    // A file that has been written again has left the trash, but its old versions are still old.
    const isDue = (newest: Head): boolean => this.#scope.versions || isCovered(newest);
    const discard = async (version: Version): Promise<void> => {
      const mayGo = (newest: Head): boolean => hasStayedOld(version, head, newest) && isDue(newest);
      const result = this.#scope.dryRun ? "discarded" : await this.#discard(path, version, mayGo);
      if (result === "discarded") count([version]);
      else if (result === "locked") locked += 1;
      else if (result !== "gone") isWhole = false;
    };
    // The archive is older than the head, so it belongs to the earlier file if there is one.
    for await (const version of earlier && !isInTrash ? [] : this.#dueInArchive(path, head)) {
      if (this.#isLocked(version)) locked += 1;
      else await discard(version);
    }
    // The coordinator asks again with the newest head, in which a version may be locked, or current again.
    const choose = (newest: Head) => dueIn(scopeFor(newest), newest).filter((version) => !this.#isLocked(version));
    let dropped: readonly Version[] = choose(head);
    locked += dueIn(scopeFor(head), head).length - dropped.length;
    if (dropped.length > 0 && !this.#scope.dryRun) {
      const due = dropped;
      let latest = head;
      const chooseAgain = (newest: Head): readonly Version[] => {
        latest = newest;
        return choose(newest);
      };
      dropped = await coordinator.dropVersions(path, chooseAgain, OPERATION_BUDGET_MS);
      release.announce(path, dropped, this.#isAutomatic ? "replaced" : "purged");
      // Writers may have pushed versions from the head into the archive meanwhile.
      for (const version of due.toReversed()) if (isArchived(latest, version.version)) await discard(version);
    }
    count(dropped);
    counts.lockedVersions += locked;
    if (isInTrash && isWhole && locked === 0 && !isMarker(path)) counts.trashFiles += 1;
  }

  /** A refused version counts as a failure, and does not keep the file's other versions. */
  #discard(path: Path, version: Version, isDue: (newest: Head) => boolean): Promise<string> {
    return this.#parts.coordinator.discardOld(path, version, OPERATION_BUDGET_MS, isDue).catch((error: unknown) => {
      if (codeOf(error) !== "WRONG_STATE") throw error;
      this.counts.failures += 1;
      this.#explain(messageOf(error));
      return "refused";
    });
  }

  /**
   * If the purge empties the trash, and this is the old name of a file that has been deleted since, returns its last name.
   * The old name would keep the deleted file's content on disk. @throws QdfsError if a later name cannot be read
   */
  async #deletedName(head: Head): Promise<Path | undefined> {
    const { trash, beforeMs } = this.#scope;
    if (!trash || !isMovedAway(head) || head.current.writtenAtMs > beforeMs) return undefined;
    let move = [head.current, ...head.history].map(moveOf).find((one) => one !== undefined);
    const source = head.history.find(({ tombstone }) => !tombstone);
    for (let moves = 0; move !== undefined && moves < MOVES_MAX; moves += 1) {
      const { to, version: arrival } = move;
      const { current, history } = await this.#parts.coordinator.settledHead(to, "settle");
      const end = endAfterArrival([current, ...history], arrival, source);
      move = end && moveOf(end);
      if (move !== undefined) continue;
      // The trash has the newest deleted file of a name, with all that came before it.
      const deletion = moveOf(current) === undefined ? current : end;
      return deletion?.tombstone && deletion.writtenAtMs <= beforeMs ? to : undefined;
    }
    return undefined;
  }

  /** As `dueIn`, the oldest first. Versions were replaced in order, so the search ends at the first that is too young. */
  async *#dueInArchive(path: Path, head: Head): AsyncGenerator<Version, undefined> {
    let older: Version | undefined;
    for (let index = archivedCount(head) - 1; index >= -1 && !this.#isStopped(); index -= 1) {
      const version =
        index < 0
          ? (head.history.at(-1) ?? head.current)
          : await this.#parts.coordinator.archive.attributesOf(path, archivedAt(head, index) ?? 0);
      if (version === undefined) continue;
      if (version.writtenAtMs > this.#scope.beforeMs) return;
      if (older !== undefined) yield older;
      older = version;
    }
  }

  #isLocked(version: Version): boolean {
    return isLocked(version.headers, this.#parts.clusterTime.lockTimeMs(version), false);
  }

  /** Whether the file is in a bucket with versioning that the purge does not name. @throws QdfsError QUORUM_UNAVAILABLE */
  async #skips(path: Path, head: Head): Promise<boolean> {
    const bucket = bucketOf(path);
    if (bucket === undefined || this.#scope.versioned.includes(bucket)) return false;
    const settings = await this.#parts.coordinator.buckets.require(bucket);
    if (this.#isAutomatic && !settings.hasNoTrash) return true;
    if (settings.periods.length === 0 && newestArchived(head) === 0) return false;
    if (this.skipped.size < SKIPPED_BUCKETS.countMax) this.skipped.add(bucket);
    this.hasMoreSkipped ||= !this.skipped.has(bucket);
    return true;
  }

  async #abort(upload: Path, head: Head): Promise<void> {
    if (!aborts(this.#scope, head)) return;
    if (this.#scope.dryRun || (await this.#parts.coordinator.remove(upload, OPERATION_BUDGET_MS, head.current)))
      this.counts.abortedUploads += 1;
  }

  /** A part stays as long as its upload does. Like chunks, its inline bytes are counted or collected by every purge. */
  async #purgePart(part: Path, head: Head): Promise<void> {
    const { coordinator, maps } = this.#parts;
    const { uploads, dryRun } = this.#scope;
    const inlineBytes = inlineBytesOf(head);
    if (!isLive(head) || (!uploads && inlineBytes === 0)) return;
    const upload = await coordinator.settledHead(uploadOfPart(part), "settle");
    if (isLive(upload)) {
      if (!(dryRun && aborts(this.#scope, upload)))
        this.counts.unfinishedBytes +=
          inlineBytesPerReplica(maps.map, inlineBytes) * replicasOf(maps.configurationOf(part)).length;
    } else if (!dryRun) await coordinator.remove(part, OPERATION_BUDGET_MS, head.current);
  }

  // ----------------------------------------------------------------------------------------------------------- chunks

  async chunks(): Promise<void> {
    const { orphans } = this.#parts;
    const forEach = (
      groups: Iterable<OwnedRows> | AsyncIterable<OwnedRows>,
      work: (group: OwnedRows) => Promise<void>,
    ): Promise<void> =>
      this.#each(
        groups,
        ({ owner }) => owner,
        work,
        (group) => ownerBytesOf(this.#parts, group),
      );
    const batch = orphans.newBatch({
      collect: (groups) => forEach(groups, (group) => orphans.collect(group)),
      onKept: (error) => {
        this.counts.failures += 1;
        this.#explain(`some unreferenced chunks are kept, because a file might still need them: ${messageOf(error)}`);
      },
    });
    // A dry run only counts unfinished uploads here, so it need not read the heads of all large files.
    const { dryRun } = this.#scope;
    const groups = orphans.suspects(
      (owner, row) => (!dryRun || orphans.mayBeUnfinished(row)) && isAtOrBelow(fileOf(owner), this.#scope.prefix),
    );
    await forEach(groups, (group) => this.#collect(group, batch, { whileProposing: "wait" }));
    if (!this.#isStopped()) await batch.flush();
  }

  async #collect(
    group: OwnedRows,
    batch: UnreleasedRows,
    { whileProposing }: { readonly whileProposing: "wait" | "skip" },
  ): Promise<void> {
    const { orphans, maps, release, runtime } = this.#parts;
    const { dryRun } = this.#scope;
    const { owner } = group;
    const { head, rows } = await orphans.unnamedIn(group);
    if (isUpload(owner) && isLive(head) && !(dryRun && aborts(this.#scope, head)))
      this.counts.unfinishedBytes += bytesIn(group.rows);
    const times = { nowMs: runtime.clock.wallMs(), abandonedAfterMs: orphanAgeMs(maps.map.policy) };
    const [due, proposed]: [Group[], Group[]] = [[], []];
    let waitMs = 0;
    for (const upload of groupsOf({ owner, rows })) {
      const put = isUpload(owner) ? undefined : orphans.recentPuts.of(upload.key);
      if (put && isSpared(put, this.#scope, times)) this.counts.unfinishedBytes += bytesIn(upload.rows);
      else if (put?.stage !== "proposing") due.push(upload);
      else {
        proposed.push(upload);
        waitMs = Math.max(waitMs, ACCEPT_MS + 1 - put.quietMs);
      }
    }
    if (dryRun) return;
    const { released = [], others = [] } = Object.groupBy(
      due.flatMap((upload) => upload.rows),
      (row) => (release.isScheduled(fileOf(owner), uploadOf(row)) && !orphans.needsSearch(row) ? "released" : "others"),
    );
    await orphans.collect({ owner, rows: released });
    await orphans.collectOrDefer({ owner, rows: others }, head, batch);
    if (proposed.length === 0 || whileProposing === "skip") return;
    await sleep(runtime.timers, waitMs);
    await this.#collect({ owner, rows: proposed.flatMap((upload) => upload.rows) }, batch, { whileProposing: "skip" });
  }

  // ------------------------------------------------------------------------------------------------------- tombstones

  async tombstones(absent: readonly NodeNumber[]): Promise<void> {
    if (this.#scope.dryRun) return;
    await this.#eachHead(this.#files(absent), absent, (name, head) => this.#erase(name, head, absent));
    if (!this.#isOneFile) await this.internalTombstones(absent);
  }

  async internalTombstones(absent: readonly NodeNumber[]): Promise<void> {
    const names = this.#internal(["upload", "multipart", "part", "version"]);
    await this.#eachHead(names, absent, (name, head) => this.#erase(name, head, absent));
  }

  async #erase(name: Path, seen: Head, absent: readonly NodeNumber[]): Promise<void> {
    const { maps, runtime, tombstones } = this.#parts;
    assert(!this.#scope.dryRun, "a dry run erases no tombstone");
    const isFile = isRestorable(name, seen);
    const isDue = (head: Head): boolean => isErasable(this.#scope, name, head);
    if (!isDue(seen) || (isFile && (await this.#skips(name, seen)))) return;
    if (replicasOf(maps.configurationOf(name)).some((node) => absent.includes(node))) {
      if (isFile) this.counts.waitingTombstones += 1;
      return;
    }
    let waitsFor = await tombstones.eraseNow(name, isDue);
    for (const pauseMs of ERASE_PAUSES_MS) {
      if (waitsFor === undefined) return;
      await sleep(runtime.timers, pauseMs);
      waitsFor = await tombstones.eraseNow(name, isDue);
    }
    if (waitsFor === undefined || !isFile) return;
    this.counts.waitingTombstones += 1;
    this.#explain(waitsFor);
  }

  // ------------------------------------------------------------------------------------------------------------ scans

  /** The files that this node works on, without most of those that have nothing to purge. */
  async *#files(absent: readonly NodeNumber[], prefix: Path = this.#scope.prefix): AsyncGenerator<Path, undefined> {
    const { store, replica } = this.#parts;
    const isOurs = (name: Path): boolean => this.#isOurs(name, absent);
    if (this.#isOneFile) yield this.#scope.prefix;
    else yield* purgeCandidates({ store, replica, slice: this.#slice, isOurs, isStopped: this.#isStopped }, prefix);
  }

  /** Whether this node is the first replica of the register that takes part. */
  #isOurs(name: Path, absent: readonly NodeNumber[]): boolean {
    const { maps } = this.#parts;
    if (maps.numberOf(name) === undefined) return false;
    return replicasOf(maps.configurationOf(name)).find((node) => !absent.includes(node)) === maps.self;
  }

  /** The registers of these kinds that belong to the files (base/register-name.ts). */
  async *#internal(kinds: readonly string[]): AsyncGenerator<Path, undefined> {
    const { prefix } = this.#scope;
    for (const kind of kinds) {
      for await (const name of this.#namesAfter(kind === "upload" ? "upload " : `${kind} ${prefix}`))
        if (isAtOrBelow(fileOf(name), prefix)) yield name;
    }
  }

  /** The registers here whose names begin with `start`, and are longer. */
  async *#namesAfter(start: string): AsyncGenerator<Path, undefined> {
    for await (const names of pathPages(this.#parts, { prefix: start, isStopped: this.#isStopped })) yield* names;
  }

  /** Works on the registers for which this node is the first replica that takes part, with the head that it holds. */
  async #eachHead(
    names: AsyncIterable<Path>,
    absent: readonly NodeNumber[],
    work: (name: Path, head: Head) => Promise<void>,
  ): Promise<void> {
    const { store } = this.#parts;
    const withHead = async (name: Path): Promise<void> => {
      if (!this.#isOurs(name, absent)) return;
      const stored = store.register(name);
      if (stored === undefined) return;
      await work(name, readableHead(stored.head) ?? (await this.#parts.coordinator.settledHead(name, "settle")));
    };
    await this.#each(
      names,
      (name) => name,
      withHead,
      (name) => (this.#isOurs(name, absent) ? headBytesOf(store, name) : 0),
    );
  }

  /** A failure is counted, and does not stop the rest. */
  async #each<Item>(
    items: Iterable<Item> | AsyncIterable<Item>,
    nameOf: (item: Item) => Path,
    work: (item: Item) => Promise<void>,
    bytesOf: (item: Item) => number,
  ): Promise<void> {
    const attempt = async (item: Item): Promise<void> => {
      try {
        await work(item);
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        this.counts.failures += 1;
        this.#explain(`${fileOf(nameOf(item))}: ${messageOf(error)}`);
      }
    };
    await inParallel(this.#untilStopped(items), FILES_AT_ONCE, bytesOf, attempt);
  }

  async *#untilStopped<Item>(items: Iterable<Item> | AsyncIterable<Item>): AsyncGenerator<Item, undefined> {
    for await (const item of items) {
      await this.#slice.yieldIfDue();
      if (this.#isStopped()) return;
      yield item;
    }
  }

  #explain(cause: string): void {
    if (this.causes.length < CAUSES_MAX) this.causes.push(cause);
  }
}

/** Whether the purge is about this file. What a moved file has left at its old name goes with the old versions. */
function covers(scope: PurgeScope, head: Head): boolean {
  const { trash, versions, beforeMs } = scope;
  const hasVersions = head.history.length > 0 || newestArchived(head) > 0;
  if (!head.current.tombstone) return versions && hasVersions;
  const isChosen = isMovedAway(head) ? versions || (trash && !hasVersions) : trash;
  return isChosen && head.current.version > 0 && head.current.writtenAtMs <= beforeMs;
}

function isMovedAway({ current, history }: Head): boolean {
  return isOldName([current, ...history], (version) => moveOf(version) !== undefined);
}

/** The deletion of an earlier file, if this is the old name of a later one. That file is in the trash. */
function earlierDeletion(head: Head): Version | undefined {
  return isMovedAway(head) ? deletedBeforeMove([head.current, ...head.history])?.deletion : undefined;
}

function coversEarlierFile({ trash, beforeMs }: PurgeScope, head: Head): boolean {
  const deletion = trash ? earlierDeletion(head) : undefined;
  return deletion !== undefined && deletion.writtenAtMs <= beforeMs;
}

/** Whether the purge finds a deleted file at this name. */
function hasTrash(scope: PurgeScope, head: Head): boolean {
  return isMovedAway(head) ? coversEarlierFile(scope, head) : !isLive(head);
}

/** A moved version has a file ID. So may those that are archived, or that an interrupted purge has dropped. */
function mayHaveMoved(head: Head): boolean {
  return head.history.length === 0 || newestArchived(head) > 0 || head.history.some(({ fileId }) => fileId);
}

/** The old versions in the head that the purge takes. Those of an earlier deleted file go only with the trash. */
function dueIn(scope: PurgeScope, head: Head): readonly Version[] {
  const due = replacedInTime(scope, head);
  const deletion = earlierDeletion(head);
  if (deletion === undefined) return due;
  if (!coversEarlierFile(scope, head)) return due.filter(({ version }) => version > deletion.version);
  return covers(scope, head) ? due : head.history.filter(({ version }) => version < deletion.version);
}

function replacedInTime(scope: PurgeScope, head: Head): readonly Version[] {
  const { current, history } = head;
  if (!covers(scope, head)) return [];
  return history.filter((_, at) => (history[at - 1] ?? current).writtenAtMs <= scope.beforeMs);
}

function aborts({ uploads, beforeMs }: PurgeScope, upload: Head): boolean {
  return uploads && isLive(upload) && upload.current.writtenAtMs <= beforeMs;
}

/** Whether a put may still be uploading its chunks, and the purge does not abort it. */
function isSpared(
  { stage, quietMs }: RecentPut,
  { uploads, beforeMs }: PurgeScope,
  { nowMs, abandonedAfterMs }: { readonly nowMs: number; readonly abandonedAfterMs: number },
): boolean {
  const isAborted = uploads && nowMs - quietMs <= beforeMs;
  return stage === "uploading" && quietMs < abandonedAfterMs && !isAborted;
}

/** Nobody can restore an internal register, or a file that never had a version. */
function isRestorable(name: Path, head: Head): boolean {
  return !isInternalName(name) && head.current.version > 0;
}

function isErasable(scope: PurgeScope, name: Path, head: Head): boolean {
  if (!head.current.tombstone) return false;
  if (!isRestorable(name, head)) return true;
  return covers(scope, head) && head.history.length === 0 && newestArchived(head) === 0;
}
