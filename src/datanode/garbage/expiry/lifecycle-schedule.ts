/**
 * Chooses the files that a round of lifecycle-collector.ts examines. A bucket with rules gets a *pass* over all its files after a
 * start, once a day, and when its settings or the replicas have changed. Other rounds take only the files that have changed, and
 * those that have fallen due. This decides when a file is looked at, never whether it is deleted.
 */
import { isDeepStrictEqual } from "node:util";
import type { Path } from "../../../core/base/ids.ts";
import { fileOf } from "../../../core/base/register-name.ts";
import { DAY_MS } from "../../../core/base/units.ts";
import { MIB, SCAN_PAGE_MAX } from "../../../core/limits.ts";
import { bucketOf, type Settings } from "../../coordinator/bucket-settings.ts";
import { pathPages } from "../../replica/store-pages.ts";
import type { ChunkCollectorParts } from "../chunks/chunk-collector.ts";

/** The beginnings of the names that rules apply to. */
const KINDS = ["/", "multipart /", "part /"];
/** The character after "/". Every name under DIR sorts before DIR plus this character. */
const AFTER_SLASH = "0";
/** The memory for the files that fall due within a day. A pass finds those that do not fit, as soon as the first is due. */
export const DUE_BYTES_MAX: number = 4 * MIB;
const DUE_ENTRY_BYTES = 96;

/** A bucket as of its last pass. */
interface Bucket {
  readonly settings: Settings;
  /** The number of the round that has made the pass, and of the last one that has met the bucket. */
  readonly passRound: number;
  metRound: number;
  fileCount: number;
  nextPassMs: number;
  /** Until this time, a version may fall due that waits for a `--keep` of hours. */
  awakeUntilMs?: number;
}

/** Its times are those of `ClusterTime.passedMs()`. */
export class LifecycleSchedule {
  readonly #parts: ChunkCollectorParts;
  readonly #isStopped: () => boolean;
  readonly #buckets = new Map<Path, Bucket>();
  readonly #dueMs = new Map<Path, number>();
  #dueBytes = 0;
  #round = 0;
  /** The changes up to this sequence have been examined. */
  #sequence = 0;
  /** What all passes depend on. */
  #conditions: unknown;
  /** Whether work is left that cannot wait for the daily maintenance: unread settings, or a period of hours. */
  hasWorkLeft = false;

  constructor(parts: ChunkCollectorParts, isStopped: () => boolean) {
    this.#parts = parts;
    this.#isStopped = isStopped;
  }

  /** The files and multipart uploads of the next round, each at most once. */
  async *round(): AsyncGenerator<Path, undefined> {
    const { clusterTime, store } = this.#parts;
    const { sequence } = store;
    this.#round += 1;
    this.hasWorkLeft = false;
    this.#forgetOutdatedPasses();
    const nowMs = clusterTime.passedMs();
    const due = new Set(this.#dueMs.entries().flatMap(([path, dueMs]) => (dueMs <= nowMs ? [path] : [])));
    for (const path of due) this.#unschedule(path);
    for (const kind of KINDS)
      for (let after: Path | undefined = kind; after !== undefined;) after = yield* this.#passes(kind, after);
    for (const [name, { metRound }] of this.#buckets) if (metRound < this.#round) this.#buckets.delete(name);
    for await (const path of this.#changedThrough(sequence)) {
      due.delete(path);
      yield path;
    }
    this.#sequence = sequence;
    yield* due.values().filter((path) => this.#isBetweenPasses(path));
  }

  /** Has the file examined again after this time, even if it does not change. */
  revisit(path: Path, afterMs: number): void {
    const dueMs = Math.min(this.#parts.clusterTime.passedMs() + afterMs, this.#dueMs.get(path) ?? Number.POSITIVE_INFINITY);
    if (afterMs > DAY_MS && !this.#dueMs.has(path)) {
      this.#passBy(path, dueMs);
      return;
    }
    if (!this.#dueMs.has(path)) this.#dueBytes += DUE_ENTRY_BYTES + path.length;
    this.#dueMs.set(path, dueMs);
    if (this.#dueBytes <= DUE_BYTES_MAX) return;
    for (const [later, laterMs] of [...this.#dueMs].sort(([, a], [, b]) => a - b).slice(this.#dueMs.size / 2)) {
      this.#unschedule(later);
      this.#passBy(later, laterMs);
    }
  }

  /** Keeps the rounds going for this long, even if the store is idle. */
  stayAwake(path: Path, forMs: number): void {
    const bucket = this.#bucketOf(path);
    if (bucket !== undefined)
      bucket.awakeUntilMs = Math.max(bucket.awakeUntilMs ?? 0, this.#parts.clusterTime.passedMs() + forMs);
    this.hasWorkLeft = true;
  }

  /** Forgets all passes, because a round has ended early. */
  reset(): void {
    this.#buckets.clear();
  }

  #unschedule(path: Path): void {
    if (this.#dueMs.delete(path)) this.#dueBytes -= DUE_ENTRY_BYTES + path.length;
  }

  #passBy(path: Path, dueMs: number): void {
    const bucket = this.#bucketOf(path);
    if (bucket !== undefined) bucket.nextPassMs = Math.min(bucket.nextPassMs, dueMs);
  }

  #bucketOf(path: Path): Bucket | undefined {
    return this.#buckets.get(bucketOf(fileOf(path)) ?? "");
  }

  #isBetweenPasses(path: Path): boolean {
    return (this.#bucketOf(path)?.passRound ?? this.#round) < this.#round;
  }

  #forgetOutdatedPasses(): void {
    const { clusterTime, maps, store, workers } = this.#parts;
    const conditions = [workers.maintenance.number, maps.map.policy, maps.map.partitions.map(({ number }) => number)];
    // The log also has the changes of all other buckets.
    const isLogLonger = store.sequence - this.#sequence > this.#buckets.values().reduce((sum, one) => sum + one.fileCount, 0);
    if (isLogLonger || !isDeepStrictEqual(conditions, this.#conditions)) this.#buckets.clear();
    this.#conditions = conditions;
    for (const [name, { nextPassMs }] of this.#buckets) if (nextPassMs <= clusterTime.passedMs()) this.#buckets.delete(name);
  }

  /**
   * Yields the names of one kind, up to the first bucket that needs no pass. Returns the name after which to continue, which
   * skips that bucket, or undefined at the end.
   */
  async *#passes(kind: string, after: Path): AsyncGenerator<Path, Path | undefined> {
    let [previous, bucket]: [Path?, Bucket?] = [];
    for await (const paths of pathPages(this.#parts, { prefix: kind, after, isStopped: this.#isStopped })) {
      for (const path of paths) {
        const name = bucketOf(fileOf(path));
        if (name === undefined) continue;
        if (name !== previous) [previous, bucket] = [name, await this.#meet(name, path)];
        if (bucket?.passRound !== this.#round) return `${kind.slice(0, -1)}${name}${AFTER_SLASH}`;
        bucket.fileCount += 1;
        yield path;
      }
    }
    return undefined;
  }

  /** Reads a bucket's settings once in a round, and begins a pass if they are new. Undefined if it has no rules. */
  async #meet(name: Path, path: Path): Promise<Bucket | undefined> {
    const known = this.#buckets.get(name);
    if (known?.metRound === this.#round) return known;
    const settings = this.#isStopped() ? undefined : await this.#parts.coordinator.buckets.of(fileOf(path));
    this.hasWorkLeft ||= settings === undefined || countsHours(settings);
    if (known !== undefined && (settings === undefined || isDeepStrictEqual(settings, known.settings))) {
      known.metRound = this.#round;
      this.hasWorkLeft ||= (known.awakeUntilMs ?? 0) > this.#parts.clusterTime.passedMs();
      return known;
    }
    if (settings === undefined || !(settings.rules.length > 0 || hasKeptVersions(settings) || settings.hasNoTrash))
      return undefined;
    const bucket = {
      settings,
      passRound: this.#round,
      metRound: this.#round,
      fileCount: 0,
      nextPassMs: Number.POSITIVE_INFINITY,
    };
    // If the settings have only just appeared, this round has already skipped the bucket's files.
    if (path !== fileOf(path)) bucket.nextPassMs = 0;
    this.#buckets.set(name, bucket);
    return bucket;
  }

  async *#changedThrough(last: number): AsyncGenerator<Path, undefined> {
    const { replica, store } = this.#parts;
    if (this.#buckets.values().every(({ passRound }) => passRound === this.#round)) return;
    for (let after = this.#sequence; after < last && !this.#isStopped();) {
      const { changes, through } = await replica.readBetweenCommits(() => store.changesAfter(after, SCAN_PAGE_MAX));
      for (const { path, sequence } of changes)
        if (sequence <= last && KINDS.some((kind) => path.startsWith(kind)) && this.#isBetweenPasses(path)) yield path;
      after = through;
    }
  }
}

/** Whether the bucket may have versions that only `--keep` has kept. */
export function hasKeptVersions({ keep, versioned }: Settings): boolean {
  return keep !== undefined && !versioned.some(({ fromMs, toMs }) => fromMs === 0 && toMs === undefined);
}

function countsHours({ rules }: Settings): boolean {
  const timesMs = rules.flatMap((rule) => [rule.expireAfterMs, rule.expireFromMs, rule.discardAfterMs, rule.abortAfterMs]);
  return timesMs.some((ms = 0) => ms % DAY_MS !== 0);
}
