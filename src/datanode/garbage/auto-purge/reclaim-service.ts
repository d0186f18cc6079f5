/** Answers the requests of a DataNode whose disk is low (P60). That may be this DataNode itself. */

import { assert, ignoreFailure, QdfsError } from "../../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../../core/base/ids.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { replicasOf } from "../../../core/cluster/map/map.ts";
import { orphanAgeMs } from "../../../core/cluster/retention/retention.ts";
import { CONTROL_CALL_MS, MIB, QUORUM_TIMEOUT_MS } from "../../../core/limits.ts";
import { historyBytes } from "../../../core/register/history-room.ts";
import { confirmsOf } from "../../../core/register/holdings.ts";
import { plainExtents } from "../../../core/wire/extents.ts";
import type { Head, OldVersion, Reclaim, Reclaimed, Version } from "../../../core/wire/generated/messages.ts";
import { TimeSlice } from "../../../core/workers/time-slice.ts";
import { downloadGraceMs } from "../chunks/chunk-release.ts";
import type { NoTrashCollector } from "../expiry/no-trash-collector.ts";
import type { PurgeParts } from "../expiry/purge.ts";
import { type ExemptBuckets, purgeableVersions } from "./exemptions.ts";
import { ReadTimes } from "./read-times.ts";
import type { TrashIndex } from "./trash-index.ts";

/** The memory for dropped versions, and what each takes besides its chunk list. dropped-chunks.ts finds those that do not fit. */
const DROPPED_BYTES_MAX = 4 * MIB;
const DROPPED_ENTRY_BYTES = 512;
/** The dropped versions that one request releases. */
const RELEASED_MAX = 256;
const READS_KNOWN_MAX = 16_384;
/** A purge begins again if the cached settings of its bucket expire before the head is read. */
const PURGE_TRIES_MAX = 2;

const NOTHING: Reclaimed = { count: 0, afterMs: 0, owners: [] };

export interface ReclaimParts extends PurgeParts {
  readonly exemptBuckets: ExemptBuckets;
  readonly noTrash: NoTrashCollector;
  readonly trashIndex: TrashIndex;
}

interface DroppedVersion {
  readonly path: Path;
  readonly version: Version;
  /** Monotonic. */
  readonly atMs: number;
}

export class ReclaimService {
  readonly #parts: ReclaimParts;
  /** The versions that this coordinator has dropped by retention, and whose chunks wait for the orphan age. Oldest first. */
  readonly #dropped = new Set<DroppedVersion>();
  #droppedBytes = 0;
  /** When a client last began to download a version by its number, on the wall clock. */
  readonly #reads = new BoundedCache<string, number>(READS_KNOWN_MAX);
  readonly #readTimes: ReadTimes;
  readonly #slice: TimeSlice;

  constructor(parts: ReclaimParts) {
    this.#parts = parts;
    this.#slice = new TimeSlice(parts.runtime);
    this.#readTimes = new ReadTimes(parts.runtime.clock, parts.maps.map);
  }

  /** Called with each periodic check of the disk. */
  tick(): void {
    this.#readTimes.follow(this.#parts.maps.map);
  }

  /** Remembers versions that a chosen head has dropped, until a disk runs low or the regular rounds collect their chunks. */
  noteDropped(path: Path, versions: readonly Version[]): void {
    const { maps, runtime } = this.#parts;
    const atMs = runtime.clock.monotonicMs();
    for (const version of versions.filter(({ extents }) => extents.length > 0)) {
      const extents = plainExtents(version.extents);
      const dropped = { path, version: { ...version, extents, metadata: {}, headers: {} }, atMs };
      this.#dropped.add(dropped);
      this.#droppedBytes += memoryOf(dropped);
    }
    for (const oldest of this.#dropped) {
      if (this.#droppedBytes <= DROPPED_BYTES_MAX && atMs - oldest.atMs < 2 * orphanAgeMs(maps.map.policy)) return;
      this.#forget(oldest);
    }
  }

  /** A client has asked this replica for the content of a version. 0 stands for the current one. */
  noteRead(path: Path, version: number): void {
    const { maps, runtime } = this.#parts;
    this.#readTimes.note(path);
    if (version > 0 && maps.map.policy.autoPurge) this.#reads.set(`${version} ${path}`, runtime.clock.wallMs());
  }

  /** @throws QdfsError WRONG_STATE: automatic purging is off; and as a settle does */
  async answer({ droppedAt, purge, readsOf, replacedAfter, ownersOf = [] }: Reclaim): Promise<Reclaimed> {
    const { maps, store } = this.#parts;
    // A scrub's report asks for owners, too.
    if (ownersOf.length > 0) return { ...NOTHING, owners: ownersOf.flatMap((chunk) => store.rowsOfChunk(chunk)) };
    if (!maps.map.policy.autoPurge) throw new QdfsError("WRONG_STATE", "automatic purging is off");
    if (droppedAt) return { ...NOTHING, count: await this.#releaseDropped(droppedAt) };
    if (purge) return await this.#purge(purge);
    if (replacedAfter) return { ...NOTHING, replaced: await this.#parts.trashIndex.page("chunked", replacedAfter) };
    return readsOf ? this.#readsOf(readsOf) : { ...NOTHING, owners: [] };
  }

  #readsOf({ path, version }: OldVersion): Reclaimed {
    const { map } = this.#parts.maps;
    this.#readTimes.follow(map);
    // The margin is for clocks that differ, and for downloads of an earlier version that has the same chunks.
    const afterMs = Math.max(this.#readTimes.lastMs(path) + orphanAgeMs(map.policy), this.#readTimes.completeSinceMs);
    return { ...NOTHING, readAtMs: this.#reads.get(`${version} ${path}`) ?? 0, unreadAfterMs: Math.ceil(afterMs) };
  }

  #forget(dropped: DroppedVersion): void {
    this.#dropped.delete(dropped);
    this.#droppedBytes -= memoryOf(dropped);
  }

  /** Releases the dropped versions that take space on a DataNode. Returns how many of them need not wait for downloads. */
  async #releaseDropped(node: NodeNumber): Promise<number> {
    const { maps, release, runtime } = this.#parts;
    // With an erasure code, any DataNode may hold shards.
    const isThere = ({ path, version }: DroppedVersion): boolean =>
      Boolean(maps.map.storage) || confirmsOf(maps.map, path, version).some((store) => store.node === node);
    // Versions can share chunks, and stores collect them by upload. So the latest end of a grace holds for the whole upload.
    const endsMs = new Map<string, number>();
    for (const { version, atMs } of this.#dropped) {
      const endMs = atMs + downloadGraceMs(version.sizeBytes);
      for (const { upload } of version.extents) endsMs.set(upload, Math.max(endMs, endsMs.get(upload) ?? 0));
    }
    const nowMs = runtime.clock.monotonicMs();
    let [count, released] = [0, 0];
    for (const dropped of [...this.#dropped]) {
      if (released >= RELEASED_MAX) break;
      while (this.#slice.isOver()) await this.#slice.yieldIfDue();
      if (!this.#dropped.has(dropped) || !isThere(dropped)) continue;
      released += 1;
      const { path, version } = dropped;
      const leftMs = version.extents.reduce((ms, { upload }) => Math.max(ms, (endsMs.get(upload) ?? 0) - nowMs), 0);
      release.announceAfter(path, [version], leftMs);
      this.#forget(dropped);
      if (leftMs === 0) count += 1;
    }
    return count;
  }

  /**
   * Drops an old version and the unlisted ones before it. If these stayed, a restore would bring back outdated content.
   * @throws QdfsError QUORUM_UNAVAILABLE without valid settings, because a count of 0 would get a newer version purged instead
   */
  async #purge(target: OldVersion, triesLeft = PURGE_TRIES_MAX): Promise<Reclaimed> {
    const { path, version: number, random } = target;
    const { coordinator, exemptBuckets, noTrash, release } = this.#parts;
    if ((await exemptBuckets.periodsOf(path)) === undefined) return NOTHING;
    let versions: readonly Version[] = [];
    let isEmptied = false;
    let lacksSettings = false;
    const choose = (head: Head): readonly Version[] => {
      const periods = exemptBuckets.knownPeriodsOf(path);
      lacksSettings = periods === undefined;
      const purgeable = purgeableVersions(path, head, periods);
      const at = purgeable.findIndex(({ version, operation }) => version === number && operation.random === random);
      if (at === -1) return [];
      versions = [head.current, ...head.history];
      // In a bucket that has had versioning, the tombstone may be a delete marker, which S3 lists.
      isEmptied = at === 0 && head.current.tombstone && periods?.length === 0;
      assert(!purgeable.includes(head.current), "the current version is never purged");
      return purgeable.slice(at);
    };
    const dropped = await coordinator.dropVersions(path, choose, CONTROL_CALL_MS);
    if (lacksSettings && dropped.length === 0) {
      if (triesLeft > 1) return await this.#purge(target, triesLeft - 1);
      throw new QdfsError("QUORUM_UNAVAILABLE", `the settings of the bucket of ${path} cannot be read in time`);
    }
    const successorOf = (one: Version): Version => versions.findLast(({ version }) => version > one.version) ?? one;
    const delaysMs = await Promise.all(dropped.map((one) => this.#graceLeftMs(path, one, successorOf(one))));
    const afterMs = Math.ceil(Math.max(0, ...delaysMs)); // the versions may share chunks
    release.announceAfter(path, dropped, afterMs);
    if (isEmptied && dropped.length > 0) noTrash.deleted(path);
    return { ...NOTHING, count: dropped.length, afterMs };
  }

  /**
   * How long the chunks of a version that was just dropped must stay. The grace began when the version was replaced. But if a
   * client has recently asked for it as an old version, the grace begins now. If all replicas know that nobody has read it,
   * its size adds nothing to the grace.
   */
  async #graceLeftMs(path: Path, version: Version, { writtenAtMs: replacedAtMs }: Version): Promise<number> {
    const { clusterTime, maps, peers } = this.#parts;
    if (version.extents.length === 0) return 0;
    const reclaim = { readsOf: { path, version: version.version, random: version.operation.random } };
    const all = replicasOf(maps.configurationOf(path));
    const replicas = all.filter((node) => !peers.doubtful(node));
    const answers = await Promise.all(
      replicas.map((node) => peers.call(node, 0, { reclaim }, QUORUM_TIMEOUT_MS).catch(ignoreFailure)),
    );
    const nowMs = clusterTime.passedMs(replacedAtMs);
    const writtenAtMs = Math.min(version.writtenAtMs, replacedAtMs, nowMs);
    const unread = answers.filter((answer) => writtenAtMs > (answer?.reclaimed?.unreadAfterMs || Number.POSITIVE_INFINITY));
    const graceMs = downloadGraceMs(unread.length === all.length ? 0 : version.sizeBytes);
    const sinceMs = Math.max(replacedAtMs, nowMs - orphanAgeMs(maps.map.policy));
    const mayBeRead = answers.some((answer) => !answer?.reclaimed || (answer.reclaimed.readAtMs ?? 0) > sinceMs);
    return mayBeRead ? graceMs : Math.max(0, graceMs - Math.max(0, nowMs - replacedAtMs));
  }
}

function memoryOf({ path, version }: DroppedVersion): number {
  return DROPPED_ENTRY_BYTES + path.length + historyBytes(version);
}
