/**
 * Turns the reports from the DataNodes' change logs into what listings show (P20).
 *
 * A change is listed when W replicas of each set have reported its ballot, or when a replica that holds it knows that it
 * is chosen. Its head comes with the log of its coordinator, or is requested. A change that stays short of that is
 * settled (catalogue-settler.ts). Listings only move forward in ballot order; the store enforces this. The stored cursor
 * of a log never passes an entry that is not yet listed, superseded or settled, and is written in the same transaction as
 * the entries. So a restart loses nothing (I11).
 */

import { codeOf } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { isInternalName, isMultipart, isRegisterName } from "../../core/base/register-name.ts";
import { savingsOf } from "../../core/base/savings.ts";
import { configurationOf, isReplica, partitionOf } from "../../core/cluster/map/map.ts";
import { deadOf } from "../../core/cluster/map/standing.ts";
import { hasSeveral } from "../../core/cluster/map/supernodes.ts";
import { CATALOGUE_BEHIND_MS, CHANGES_MAX, ERASED_KEPT_MAX } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { compareBallots, formatBallot, isAbsent } from "../../core/register/ballot.ts";
import { headAlone, NO_VERSION } from "../../core/register/head.ts";
import { newestIn } from "../../core/register/newest.ts";
import type { CatalogueStore, CatalogueWrites, HeardCommits, ListedFile } from "../../core/supernode-ports.ts";
import { headCodec } from "../../core/wire/codec.ts";
import {
  type Ballot,
  type Change,
  type ChangeBatch,
  type ClusterMap,
  type Held,
  Kind,
} from "../../core/wire/generated/messages.ts";
import { type HeadSummary, summarizeHead } from "../../core/wire/head-summary.ts";
import { FollowedLog } from "./followed-log.ts";
import { PendingFile } from "./pending-file.ts";
import { Revisions } from "./revisions.ts";
import { watchedPauseMs } from "./watched-pause.ts";
import { WholePast } from "./whole-past.ts";

/** Pause between two commits of the catalogue while no listing waits and nobody watches. */
const CATALOGUE_COMMIT_MS = 400;
/** Changes of one DataNode that were read but not listed, about 300 bytes each. At this limit, reading its log pauses. */
const PENDING_CHANGES_MAX = 32_768;
/** Listed files whose ballot is cached, so that a late replica's report needs no look-up. About 200 bytes each. */
const RECENT_LISTED_MAX = 32_768;

export class Catalogue {
  readonly revisions: Revisions;
  readonly past: WholePast;
  readonly #runtime: Runtime;
  readonly #store: CatalogueStore;
  readonly #map: () => ClusterMap;
  readonly #logs = new Map<string, FollowedLog>();
  /** Files with reports above the listed ballot, the one that has waited longest first. */
  readonly #pending = new Map<Path, PendingFile>();
  /** Pending files that could not be settled, because too few replicas were left (P73). */
  readonly #inDoubt = new Set<PendingFile>();
  /** Pending files that can be listed now. */
  readonly #ready = new Set<PendingFile>();
  /** Erased tombstones whose entries are removed with the next commit (P14, P19). */
  readonly #erased = new Map<Path, Ballot>();
  /** Ballots of recently listed files. Most reports of the slowest replica need no more than this. */
  readonly #recent = new BoundedCache<Path, Ballot>(RECENT_LISTED_MAX);
  /** Logs whose `resolved` is ahead of the stored cursor. */
  readonly #moved = new Set<FollowedLog>();
  /** What disks have reported about themselves since the last transaction. */
  readonly #heard = new Map<string, HeardCommits>();
  readonly #watchers = new Set<() => void>();
  #onWaiting: () => void = () => undefined;
  #committedMs: number;
  /** When the next commit is due if somebody watches, monotonic. */
  #watchedDueMs = Number.NEGATIVE_INFINITY;
  /** The last map that `followMap` has seen. */
  #followed: ClusterMap;
  /** The reason why the next commit must rebuild the catalogue from scratch; empty if no rebuild is needed. */
  #outdated = "";
  /** True if the catalogue was empty when this process started, or has been emptied since. */
  beganEmpty: boolean;

  constructor(runtime: Runtime, store: CatalogueStore, map: () => ClusterMap) {
    this.#runtime = runtime;
    this.revisions = new Revisions(runtime.random);
    this.past = new WholePast(store, runtime.clock);
    this.#committedMs = runtime.clock.monotonicMs();
    this.#store = store;
    this.#map = map;
    this.#followed = map();
    this.beganEmpty = store.totals().size === 0 && map().nodes.every(({ diskId }) => store.cursor(diskId) === 0);
  }

  /** The catalogue's ID, which changes whenever the catalogue is rebuilt from scratch. */
  get id(): string {
    return this.#store.log.id;
  }

  /**
   * Called with each new map. The change log of a removed DataNode is lost, perhaps with erasures that this SuperNode has not
   * read, so the catalogue is outdated. The exception is a DataNode that this SuperNode saw being drained or declared dead (P30).
   */
  followMap(): void {
    const [before, map] = [this.#followed, this.#map()];
    this.#followed = map;
    const wasLeaving = (number: NodeNumber): boolean =>
      before.nodes.some((node) => node.number === number) &&
      (deadOf(before).has(number) || !before.partitions.some((configuration) => isReplica(configuration, number)));
    if ((map.gone ?? []).slice(before.gone?.length).every(({ number }) => wasLeaving(number))) return;
    this.#outdate("DataNodes were removed while this SuperNode was away");
  }

  /** Schedules a rebuild, as the catalogue may show erased files. A sole SuperNode skips it: no other could list meanwhile. */
  #outdate(why: string): void {
    this.past.beginAnew();
    if (hasSeveral(this.#map())) this.#outdated = why;
  }

  /** @throws QdfsError like `commit` */
  #beginAnew(): void {
    this.#store.clear();
    this.revisions.clear();
    this.past.beginAnew();
    this.#runtime.log.warn("this SuperNode makes a new list of all files", { why: this.#outdated });
    for (const held of [this.#logs, this.#pending, this.#inDoubt, this.#ready, this.#erased, this.#recent, this.#moved])
      held.clear();
    this.#outdated = "";
    this.beganEmpty = true;
  }

  /** The state of a disk's log. On first use it begins at the stored cursor. */
  log(diskId: string): FollowedLog {
    let log = this.#logs.get(diskId);
    if (log === undefined) {
      log = new FollowedLog(diskId, this.#store.cursor(diskId));
      this.#logs.set(diskId, log);
    }
    return log;
  }

  /** True if too many changes of this log are pending. Reading pauses until some are listed, which bounds memory use. */
  isFull(diskId: string): boolean {
    const log = this.log(diskId);
    // A file in doubt holds back the cursor for as long as its replicas are away, but must not stop the listing of other files.
    if (log.waiting >= PENDING_CHANGES_MAX && this.#inDoubt.size > 0) log.dropResolved(this.#isResolved);
    return log.waiting >= PENDING_CHANGES_MAX;
  }

  /** Adds one batch from a DataNode's change log. The next commit lists the changes that are ready. */
  take(node: NodeNumber, batch: ChangeBatch): void {
    const log = this.log(batch.diskId);
    const before = log.through;
    const wasAway = this.#runtime.clock.monotonicMs() - (log.coveredAtMs ?? -Infinity) > CATALOGUE_BEHIND_MS;
    this.#hear(batch);
    for (const change of batch.changes) {
      if (change.sequence <= before) continue; // already read
      if (change.erased) log.erasures += 1;
      if (isInternalName(change.path) && !isMultipart(change.path)) continue;
      if (!isRegisterName(change.path)) {
        this.#runtime.log.warn("ignored a change with an invalid path", { node, path: change.path });
        continue;
      }
      const { ballot } = change;
      if (change.erased) this.#takeErasure(change, wasAway);
      else if (this.#report(change.path, node, ballot, change.chosen, change.head))
        log.push(change.sequence, change.path, ballot);
    }
    // If all erasures that the log retains were new to us, the log may have dropped others that we never saw. That does not
    // matter when an empty catalogue reads the log for the first time.
    const isFirst = this.beganEmpty && log.coveredAtMs === undefined;
    if (log.erasures >= ERASED_KEPT_MAX && !isFirst) this.#outdate("more files were erased than the change logs remember");
    const complete = batch.changes.length < CHANGES_MAX;
    log.readThrough(batch.through, batch.current, complete, this.#runtime.clock.monotonicMs());
    if (this.hasReady) this.#onWaiting();
  }

  /** An erasure has no time if its head had no version, or if the DataNode has forgotten the time. */
  #takeErasure({ path, ballot, deletedAtMs }: Change, wasAway: boolean): void {
    if (deletedAtMs) this.past.noteErased(path, deletedAtMs);
    else if (wasAway && this.#isUnseen(path, ballot)) this.past.noteErased(path);
    this.erase(path, ballot);
  }

  /** Whether nothing is known of an erased file. It may have been written, deleted and erased while no log was read. */
  #isUnseen(path: Path, ballot: Ballot): boolean {
    const known = this.#recent.get(path);
    const isNew = known === undefined || compareBallots(known, ballot) < 0;
    return isNew && this.unlessDamaged(() => this.#store.entry(path)) === undefined;
  }

  /** `newest`: what this transaction lists of the file. It may already be that of a new file with the same name. */
  #noteErased(path: Path, ballot: Ballot, newest: ListedFile | undefined): void {
    const last = [newest, this.#store.entry(path)].find((file) => file && compareBallots(file.ballot, ballot) <= 0);
    if (last !== undefined) this.past.noteErased(path, last.tombstone ? last.writtenAtMs : undefined);
  }

  /**
   * The commit count is stored with the first entries that are listed from this batch. So no listing has shown a write that the
   * disk could forget unnoticed (P34). An incarnation that the map does not name may be that of a copy, so it is not believed.
   */
  #hear({ diskId, run = "", commits = 0, changes }: ChangeBatch): void {
    if (changes.length > 0 && this.#map().nodes.some((node) => node.diskId === diskId && node.run?.id === run))
      this.#heard.set(diskId, { run, commits });
  }

  /** Records what one replica has answered to a read of its head. @throws QdfsError like `commit` */
  recordHeld(path: Path, node: NodeNumber, { ballot, chosen, head }: Pick<Held, "ballot" | "chosen" | "head">): void {
    if (isAbsent(ballot)) return;
    this.#report(path, node, ballot, chosen, head);
    this.commit();
  }

  /** Records the result of a settle, which is a chosen value. @throws QdfsError like `commit` */
  recordSettled(path: Path, { ballot, head }: Pick<Held, "ballot" | "head">): void {
    if (isAbsent(ballot)) return;
    this.#report(path, undefined, ballot, true, head);
    this.commit();
  }

  /** Records the answers of the replicas that are left, which are too few to settle the file. @throws QdfsError like `commit` */
  recordInDoubt(pending: PendingFile, answers: ReadonlyMap<NodeNumber, Held>): void {
    const { path } = pending;
    for (const [node, { ballot, chosen, head }] of answers) if (!isAbsent(ballot)) this.#report(path, node, ballot, chosen, head);
    if (this.#pending.get(path) === pending) {
      pending.leaveInDoubt(newestIn(answers, (held) => held).ballot, [...answers.keys()]);
      this.#inDoubt.add(pending);
    }
    this.commit();
  }

  /** The values that listings show in place of the stored entries, although they may never become chosen (P73). */
  get doubtful(): readonly ListedFile[] {
    return [...this.#inDoubt].flatMap((pending) => pending.doubtful ?? []);
  }

  /**
   * Lists a chosen change whose head no replica can read, because it would otherwise keep listings incomplete for ever. The file
   * must look neither deleted nor empty, or a program that copies the store would destroy its own good copy.
   * @throws QdfsError like `commit`
   */
  recordDamaged(pending: PendingFile, ballot: Ballot): void {
    const { path, partition } = pending;
    if (this.#pending.get(path) !== pending) return;
    const before = this.#store.entry(path);
    const atMs = Math.round(this.#runtime.clock.wallMs());
    const unknown = {
      version: (before?.version ?? 0) + 1,
      tombstone: false,
      sizeBytes: 1,
      writtenAtMs: atMs,
      modifiedAtMs: atMs,
    };
    const placeholder = summarizeHead(headCodec.encode(headAlone({ ...NO_VERSION, ...unknown })));
    const file = before?.tombstone === false ? { ...before, ballot } : listedFile(path, partition, ballot, placeholder);
    const report = { ballot, node: undefined, chosen: true, file };
    if (pending.add(report, configurationOf(this.#map(), partition))) this.#ready.add(pending);
    this.commit();
  }

  /** Records that the tombstone with this ballot was erased. Reports up to this ballot are superseded and no longer pending. */
  erase(path: Path, ballot: Ballot): void {
    const before = this.#erased.get(path);
    if (before === undefined || compareBallots(before, ballot) < 0) this.#erased.set(path, ballot);
    this.#onWaiting();
  }

  /** Adds a report. Returns false if the file is known to be listed at this ballot or above. */
  #report(path: Path, node: NodeNumber | undefined, ballot: Ballot, chosen: boolean, head: Uint8Array): boolean {
    const recent = this.#recent.get(path);
    if (recent !== undefined && compareBallots(ballot, recent) <= 0) return false;
    let pending = this.#pending.get(path);
    if (pending === undefined) {
      pending = new PendingFile(path, partitionOf(this.#map(), path), this.#runtime.clock.monotonicMs());
      this.#pending.set(path, pending);
      this.#onWaiting();
    }
    const { partition } = pending;
    const file = head.length === 0 ? undefined : this.#summary(path, partition, ballot, head);
    if (pending.add({ ballot, node, chosen, file }, configurationOf(this.#map(), partition))) this.#ready.add(pending);
    return true;
  }

  #summary(path: Path, partition: number, ballot: Ballot, head: Uint8Array): ListedFile | undefined {
    try {
      return listedFile(path, partition, ballot, summarizeHead(head));
    } catch (error) {
      if (codeOf(error) !== "CORRUPT") throw error;
      this.#runtime.log.warn("ignored the unreadable head of a change", { path, ballot: formatBallot(ballot), error });
      return undefined;
    }
  }

  /** Commits unless the last commit was very recent. Large transactions are cheaper, and skip early versions of a hot file. */
  commitWhenDue(isWatched = false): void {
    if (this.dueInMs(isWatched) <= 0) this.commit();
  }

  /** The time until `commitWhenDue` commits. */
  dueInMs(isWatched: boolean): number {
    const isAwaited = isWatched && this.hasReady;
    const dueMs = Math.min(this.#committedMs + CATALOGUE_COMMIT_MS, isAwaited ? this.#watchedDueMs : Number.POSITIVE_INFINITY);
    return dueMs - this.#runtime.clock.monotonicMs();
  }

  /** True if changes can be listed now. */
  get hasReady(): boolean {
    return this.#ready.size > 0;
  }

  /**
   * Lists everything that can be listed. The cursors that this moves are stored with the next entries, or by `storeCursors`.
   * @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE: nothing is lost, the next commit tries again
   */
  commit(): void {
    this.#committedMs = this.#runtime.clock.monotonicMs();
    if (this.hasReady) this.#watchedDueMs = Number.POSITIVE_INFINITY; // a commit that fails is not repeated early
    this.#outdated = this.#store.damage ?? this.#outdated;
    if (this.#outdated !== "") this.#beginAnew();
    if (this.#ready.size + this.#erased.size > 0) {
      const listed = [...this.#ready].flatMap((pending) => pending.listable ?? []);
      // Version 0 means that the file was never written. Such a head only holds recorded refusals (P13).
      const files = listed.filter((file) => file.version > 0);
      const erased = [
        ...listed.filter((file) => file.version === 0),
        ...[...this.#erased].map(([path, ballot]) => ({ path, ballot, wasDeleted: true })),
      ];
      const newest = new Map(this.#erased.size === 0 ? [] : files.map((file) => [file.path, file]));
      for (const [path, ballot] of this.#erased) this.#noteErased(path, ballot, newest.get(path));
      // A file whose last version was discarded leaves no entry either.
      for (const { path, version, last } of listed) if (version === 0 && last) this.past.noteErased(path);
      const atMs = Math.round(this.#runtime.clock.wallMs());
      this.#apply({ files, erased: erased.map((one) => ({ ...one, atMs })) });
      this.revisions.note([...files, ...erased]);
      this.#watchedDueMs = this.#committedMs + watchedPauseMs(this.#ready.size);
      this.#ready.clear();
      for (const { path, ballot } of [...listed, ...erased]) this.#settledThrough(path, ballot);
      this.#erased.clear();
    }
    for (const log of this.#logs.values()) {
      if (log.advance(this.#isResolved)) this.#moved.add(log);
    }
    for (const watch of [...this.#watchers]) watch();
  }

  readonly #isResolved = (path: Path, ballot: Ballot): boolean => this.#pending.get(path)?.hasSettled(ballot) ?? true;

  /** Stores the cursors, which record how far each change log is included in the catalogue. @throws QdfsError like `commit` */
  storeCursors(): void {
    if (this.#moved.size > 0) this.#apply({ files: [] });
  }

  #apply(writes: CatalogueWrites): void {
    const cursors = [...this.#moved].map((log) => ({ diskId: log.diskId, sequence: log.resolved }));
    this.#store.apply({ ...writes, cursors, heard: this.#heard, wholeSince: this.past.unstored });
    this.past.unstored.clear();
    this.#heard.clear();
    this.#moved.clear();
  }

  #settledThrough(path: Path, ballot: Ballot): void {
    const recent = this.#recent.get(path);
    if (recent === undefined || compareBallots(ballot, recent) > 0) this.#recent.set(path, ballot);
    const pending = this.#pending.get(path);
    if (pending === undefined) return;
    const done = pending.settledThrough(ballot, this.#runtime.clock.monotonicMs());
    this.#pending.delete(path);
    if (done) this.#inDoubt.delete(pending);
    else this.#pending.set(path, pending); // at the end of the queue
  }

  /** Files that have waited for at least `forMs`, the longest first. */
  *waitingFor(forMs: number): Generator<PendingFile> {
    const beforeMs = this.#runtime.clock.monotonicMs() - forMs;
    for (const pending of this.#pending.values()) {
      if (pending.sinceMs > beforeMs) return;
      yield pending;
    }
  }

  /** True if the catalogue already has the pending change, as when a slow replica reports a change that was listed long ago. */
  isListed(pending: PendingFile): boolean {
    const entry = pending.lookedUp ? undefined : this.unlessDamaged(() => this.#store.entry(pending.path));
    pending.lookedUp = true;
    if (entry !== undefined) this.#settledThrough(pending.path, entry.ballot);
    return !this.#pending.has(pending.path);
  }

  /** Returns the result of a read of the store, or undefined if that is damaged. The next commit then begins a rebuild. */
  unlessDamaged<T>(read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      if (this.#store.damage === undefined) throw error;
      return undefined;
    }
  }

  /** True if changes or erasures wait to be listed. */
  get hasWaiting(): boolean {
    return this.#pending.size + this.#erased.size > 0;
  }

  /** `run` is called when a change or an erasure begins to wait, and when changes can be listed. */
  onWaiting(run: () => void): void {
    this.#onWaiting = run;
  }

  /** Whether listings show all entries of a log up to `sequence` whose paths matter. They must have been read. */
  hasResolved(diskId: string, sequence: number, matters: (path: Path) => boolean): boolean {
    if (this.#outdated !== "" || [...this.#erased.keys()].some(matters)) return false;
    const isOpen = (path: Path, ballot: Ballot): boolean => this.#pending.get(path)?.shows(ballot) === false && matters(path);
    return !this.log(diskId).hasWaiting(sequence, isOpen);
  }

  /** True if a change or an erasure of this file waits to be listed. */
  isWaiting(path: Path): boolean {
    return this.#pending.has(path) || this.#erased.has(path);
  }

  get pendingFiles(): number {
    return this.#pending.size;
  }

  /** Paths of pending files, the one that has waited longest first. */
  pendingPaths(limit: number): readonly Path[] {
    return [...this.#pending.keys()].slice(0, limit);
  }

  /** When the oldest pending change that listings do not show began to wait, monotonic. */
  get pendingSinceMs(): number | undefined {
    for (const pending of this.#pending.values()) if (pending.doubtedBy.length === 0) return pending.sinceMs;
    return undefined;
  }

  /** Calls `watcher` after every commit, until the returned function is called. */
  watch(watcher: () => void): () => void {
    this.#watchers.add(watcher);
    return () => void this.#watchers.delete(watcher);
  }
}

/** The entry of a file. For a tombstone, it shows the deleted content, and who deleted it and when. */
function listedFile(path: Path, partition: number, ballot: Ballot, head: HeadSummary): ListedFile {
  const { current, previous, storedBytes, oldVersions, last, kept, replacing, movedBytes } = head;
  const content = current.tombstone && previous !== undefined ? previous : current;
  return {
    path,
    ballot,
    partition,
    version: current.version,
    tombstone: current.tombstone,
    ...(movedBytes !== undefined && { moved: true }),
    sizeBytes: movedBytes ?? content.sizeBytes,
    storedBytes,
    ...savingsOf((movedBytes === undefined ? content.savedBytes : head.movedSavedBytes) ?? 0, head.allSavedBytes ?? 0),
    oldVersions,
    modifiedAtMs: content.modifiedAtMs,
    writtenAtMs: current.writtenAtMs,
    by: current.by,
    checksum: content.checksum,
    kind: content.kind,
    etag: content.etag,
    ...(content.labels > 0 && content.kind === Kind.FILE && { labels: content.labels }),
    last,
    kept,
    replacing,
    soleOperation: content.etag === "" ? undefined : head.soleOperation,
  };
}
