/** The SuperNode's stores in memory, for tests and the simulator. */

import { sha256 } from "../../../core/base/checksum.ts";
import type { Path } from "../../../core/base/ids.ts";
import { isAtOrBelow, isInternalName, isMarker, markerOf, unmarked } from "../../../core/base/register-name.ts";
import { addSavings, type Savings } from "../../../core/base/savings.ts";
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import { NO_VOTE } from "../../../core/cluster/map/votes.ts";
import { EVENTS_KEPT_MAX } from "../../../core/limits.ts";
import { compareBallots, formatBallot } from "../../../core/register/ballot.ts";
import type {
  CatalogueFile,
  CatalogueLog,
  CataloguePage,
  CatalogueQuery,
  CatalogueStore,
  CatalogueTotals,
  CatalogueUsage,
  CatalogueWrites,
  EventStore,
  FoundNames,
  HeardCommits,
  ListedChange,
  MapStore,
  NamesQuery,
} from "../../../core/supernode-ports.ts";
import type { ClusterEvent, EventsRequest, NameEntry, StoredVote } from "../../../core/wire/generated/messages.ts";
import { type ClusterMap, Kind, type ListEntry, ListKind } from "../../../core/wire/generated/messages.ts";
import { isOnlyOldName } from "../../../core/wire/rename-record.ts";
import { firstAfter, type LogDraft, type LoggedFile, noteErased, noteListed, type Steps, sequenceOf } from "../catalogue-log.ts";
import { DirectoryChanges } from "../directory-times.ts";
import { deletedSince, groupEntry, namePage, nameRange } from "../name-page.ts";

export class MemoryMapStore implements MapStore {
  /** The content of the simulated disk. */
  map: ClusterMap | undefined;
  vote = NO_VOTE;
  isBackup = false;

  load(): ClusterMap | undefined {
    return this.map;
  }

  async save(map: ClusterMap): Promise<void> {
    this.map = structuredClone(map);
    this.isBackup = false;
  }

  loadVote(): StoredVote {
    return this.isBackup ? NO_VOTE : this.vote;
  }

  async saveVote(vote: StoredVote): Promise<void> {
    this.vote = structuredClone(vote);
  }

  close(): void {}
}

export class MemoryEventStore implements EventStore {
  #events: readonly ClusterEvent[] = [];

  async add(event: Omit<ClusterEvent, "serial">): Promise<void> {
    this.replace([{ serial: this.last + 1, ...event }]);
  }

  replace(events: readonly ClusterEvent[]): void {
    const [first] = events;
    if (first === undefined) return;
    this.#events = [...this.#events.filter(({ serial }) => serial < first.serial), ...events].slice(-EVENTS_KEPT_MAX);
  }

  get last(): number {
    return this.#events.at(-1)?.serial ?? 0;
  }

  find({ after, sinceMs, limit }: EventsRequest): readonly ClusterEvent[] {
    return this.#events.filter(({ serial, atMs }) => serial > after && atMs >= sinceMs).slice(-limit);
  }

  close(): void {}
}

export class MemoryCatalogueStore implements CatalogueStore {
  readonly #files = new Map<Path, CatalogueFile>();
  readonly #soleOperations = new WeakMap<CatalogueFile, string>();
  readonly #steps = new Map<Path, Steps>();
  readonly #cursors = new Map<string, number>();
  readonly #heard = new Map<string, HeardCommits>();
  readonly #wholeSince = new Map<string, number>();
  readonly #changedAtUs = new Map<Path, number>();
  /** The markers of the directories that exist. */
  readonly #directories = new Set<Path>();
  #log: LogDraft;

  /** `logId`: hex digits. The catalogues of one cluster need different ones, as real ones have. */
  constructor(logId = "0") {
    this.#log = { id: logId, sequence: 1, erased: new Map() };
  }

  /** A snapshot of this catalogue, which later changes do not affect. */
  copy(): MemoryCatalogueStore {
    const copy = new MemoryCatalogueStore();
    for (const [path, file] of this.#files) {
      copy.#files.set(path, file);
      const soleOperation = this.#soleOperations.get(file);
      if (soleOperation !== undefined) copy.#soleOperations.set(file, soleOperation);
    }
    for (const [path, steps] of this.#steps) copy.#steps.set(path, structuredClone(steps));
    for (const [diskId, sequence] of this.#cursors) copy.#cursors.set(diskId, sequence);
    for (const [diskId, heard] of this.#heard) copy.#heard.set(diskId, heard);
    for (const [marker, atUs] of this.#changedAtUs) copy.#changedAtUs.set(marker, atUs);
    for (const [top, atMs] of this.#wholeSince) copy.#wholeSince.set(top, atMs);
    for (const marker of this.#directories) copy.#directories.add(marker);
    copy.#log = structuredClone(this.#log);
    return copy;
  }

  apply({ files, erased, cursors, heard, wholeSince }: CatalogueWrites): void {
    const changes = new DirectoryChanges();
    for (const listed of files) {
      const { last: _last, kept: _kept, replacing: _replacing, soleOperation, ...file } = listed;
      const before = this.#logged(file.path);
      if (before !== undefined && compareBallots(file.ballot, before.file.ballot) <= 0) continue;
      const steps = noteListed(this.#log, before, listed);
      changes.listed(before?.file, listed);
      this.#files.set(file.path, file);
      if (steps !== undefined) this.#steps.set(file.path, steps);
      if (steps !== undefined && soleOperation) this.#soleOperations.set(file, soleOperation);
    }
    for (const gone of erased ?? []) {
      const before = this.#logged(gone.path);
      if (before === undefined || compareBallots(before.file.ballot, gone.ballot) > 0) continue;
      noteErased(this.#log, before, gone);
      changes.erased(before.file, gone);
      this.#files.delete(gone.path);
      this.#steps.delete(gone.path);
    }
    this.#followDirectories(changes);
    for (const { diskId, sequence } of cursors ?? []) this.#cursors.set(diskId, sequence);
    for (const [diskId, said] of heard ?? []) this.#heard.set(diskId, said);
    for (const [top, atMs] of wholeSince ?? []) this.#wholeSince.set(top, atMs);
  }

  wholeSince(): ReadonlyMap<string, number> {
    return this.#wholeSince;
  }

  #followDirectories(changes: DirectoryChanges): void {
    for (const marker of changes.affected) {
      const exists = this.#files.values().some(({ path, tombstone }) => !tombstone && path.startsWith(marker));
      if (exists !== this.#directories.has(marker)) changes.appearedOrVanished(marker);
      if (exists) this.#directories.add(marker);
      else this.#directories.delete(marker);
    }
    for (const [marker, atUs] of changes.times((one) => this.changedAtUs(one))) this.#changedAtUs.set(marker, atUs);
  }

  subdirectories(marker: Path, limit: number): readonly NameEntry[] {
    const isIn = (one: Path): boolean => one.startsWith(marker) && one.indexOf("/", marker.length) === one.length - 1;
    return [...this.#directories].filter(isIn).slice(0, limit).map(groupEntry);
  }

  changedAtUs(marker: Path): number {
    return this.#changedAtUs.get(marker) ?? 0;
  }

  #logged(path: Path): LoggedFile | undefined {
    const file = this.#files.get(path);
    return file && { file, steps: this.#steps.get(path) };
  }

  get log(): CatalogueLog {
    return { ...this.#log };
  }

  changes(after: number, base: number, limit: number): readonly ListedChange[] {
    const found = [...this.#steps].flatMap(([path, steps]) => {
      const [file, sequence] = [this.#files.get(path), sequenceOf(steps)];
      return file !== undefined && sequence > after ? [{ sequence, file, first: firstAfter(steps, base) }] : [];
    });
    return found.sort((a, b) => a.sequence - b.sequence).slice(0, limit);
  }

  entry(path: Path): CatalogueFile | undefined {
    return this.#files.get(path);
  }

  list(query: CatalogueQuery): CataloguePage {
    const all = this.#entries(query).filter(({ path }) => compareUtf8(path, query.after) > 0);
    all.sort((a, b) => compareUtf8(a.path, b.path) || Number(a.directory) - Number(b.directory));
    const pair = all[query.limit - 1]?.path === all[query.limit]?.path;
    const entries = all.slice(0, pair ? query.limit + 1 : query.limit);
    return { entries, more: entries.length < all.length };
  }

  names(query: NamesQuery): FoundNames {
    const { from, end } = nameRange(query);
    const files = [...this.#files.values()].filter(
      ({ path, tombstone, writtenAtMs }) =>
        (!tombstone || (query.deleted && writtenAtMs >= deletedSince(query))) &&
        compareUtf8(path, from) >= 0 &&
        compareUtf8(path, end) < 0,
    );
    const entryOf = (file: CatalogueFile): NameEntry => {
      const soleOperation = query.soleOperations && this.#soleOperations.get(file);
      const stamp = query.stamps && query.delimiter === "" && formatBallot(file.ballot);
      return { ...nameEntry(file), ...(soleOperation && { soleOperation }), ...(stamp && { stamp }) };
    };
    return namePage(query, files.map(entryOf), (below) => this.names(below));
  }

  usage(prefix: Path): CatalogueUsage {
    const files = this.#live().filter(({ path }) => !isMarker(path) && isAtOrBelow(path, prefix));
    return { ...sum(files), oldVersions: files.reduce((total, { oldVersions }) => total + oldVersions, 0) };
  }

  trashUsage(prefix: Path, beforeMs = Number.MAX_SAFE_INTEGER): CatalogueTotals {
    const trash = [...this.#files.values()].filter(({ tombstone, writtenAtMs }) => tombstone && writtenAtMs < beforeMs);
    return sum(trash.filter(({ path }) => path !== markerOf(prefix) && isAtOrBelow(path, prefix)));
  }

  movedUsage(prefix: Path): CatalogueTotals {
    return sum(
      [...this.#files.values()].filter(({ path, moved }) => moved && path !== markerOf(prefix) && isAtOrBelow(path, prefix)),
    );
  }

  totals(): ReadonlyMap<number, CatalogueTotals> {
    const partitions = new Map<number, CatalogueFile[]>();
    for (const file of this.#live().filter(({ path }) => !isInternalName(path)))
      partitions.set(file.partition, [...(partitions.get(file.partition) ?? []), file]);
    return new Map([...partitions].map(([partition, files]) => [partition, sum(files)]));
  }

  heard(diskId: string): HeardCommits | undefined {
    return this.#heard.get(diskId);
  }

  cursor(diskId: string): number {
    return this.#cursors.get(diskId) ?? 0;
  }

  clear(): void {
    this.#files.clear();
    this.#steps.clear();
    this.#cursors.clear();
    this.#changedAtUs.clear();
    this.#wholeSince.clear();
    this.#directories.clear();
    this.#log = { id: sha256(Buffer.from(this.#log.id)).slice(-16), sequence: 1, erased: new Map() };
  }

  maintain(): void {}

  close(): void {}

  #live(): CatalogueFile[] {
    return [...this.#files.values()].filter(({ tombstone }) => !tombstone);
  }

  /** The entries that match the query, in no particular order. */
  #entries({ prefix, recursive, kind, restorable, withoutMoved, partitions }: CatalogueQuery): ListEntry[] {
    const below = markerOf(prefix);
    const found = new Map<string, ListEntry>();
    for (const file of this.#files.values()) {
      if (!file.path.startsWith(below) || file.path === below || file.tombstone !== (kind === ListKind.TRASH)) continue;
      if (partitions !== undefined && !partitions.has(file.partition)) continue;
      const end = recursive ? -1 : file.path.indexOf("/", below.length);
      if (restorable && end === -1 && file.oldVersions === 0) continue;
      if (withoutMoved && end === -1 && isOnlyOldName(file)) continue;
      const path = end === -1 ? file.path : unmarked(file.path.slice(0, end + 1));
      found.set(`${path}${end === -1 ? "" : "/"}`, end === -1 ? fileEntry(file) : directoryEntry(path));
    }
    return [...found.values()];
  }
}

function sum(all: readonly CatalogueFile[]): CatalogueTotals {
  const files = all.filter(({ path, tombstone }) => tombstone || !isMarker(path));
  return {
    files: files.length,
    sizeBytes: files.reduce((total, { sizeBytes }) => total + sizeBytes, 0),
    storedBytes: files.reduce((total, { storedBytes }) => total + storedBytes, 0),
    ...files.reduce<Savings>((total, file) => addSavings(total, file), {}),
  };
}

function fileEntry({ path, sizeBytes, version, modifiedAtMs, writtenAtMs, by, checksum, kind, moved }: CatalogueFile): ListEntry {
  const [directory, link] = [isMarker(path), kind === Kind.LINK];
  return { path, directory, sizeBytes, version, modifiedAtMs, writtenAtMs, by, checksum, link, ...(moved && { moved }) };
}

function nameEntry({ path: name, tombstone: deleted, ...file }: CatalogueFile): NameEntry {
  const { sizeBytes, version, writtenAtMs, modifiedAtMs, checksum, etag, labels } = file;
  return {
    name,
    group: false,
    deleted,
    sizeBytes,
    version,
    writtenAtMs,
    modifiedAtMs,
    checksum,
    etag,
    ...(labels && { labels }),
  };
}

function directoryEntry(path: string): ListEntry {
  return { path, directory: true, sizeBytes: 0, version: 0, modifiedAtMs: 0, writtenAtMs: 0, by: "", checksum: "", link: false };
}
