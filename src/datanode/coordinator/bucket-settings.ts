/**
 * What DataNodes need from a bucket's settings: when it had versioning (cluster/retention/versioning.ts), whether it has a trash,
 * and its lifecycle rules. A coordinator reads them before a head drops a version, and then caches them briefly. Whoever changes
 * the settings waits that long before answering, or has the cache dropped (P64).
 */

import { NO_BYTES } from "../../core/base/bytes.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { bucketName, checkedName, markerOf } from "../../core/base/register-name.ts";
import {
  decodeSettings,
  isBeingDeleted,
  type NotificationRule,
  rulesInForce,
  type BucketSettings as StoredSettings,
} from "../../core/bucket-settings/settings.ts";
import { shownRules } from "../../core/bucket-settings/shown-rules.ts";
import { configurationOf, partitionOf } from "../../core/cluster/map/map.ts";
import type { LifecycleRule } from "../../core/cluster/retention/lifecycle.ts";
import { type Keep, keptPeriods } from "../../core/cluster/retention/mirror-keep.ts";
import type { Periods } from "../../core/cluster/retention/versioning.ts";
import { OPERATION_BUDGET_MS, QUORUM_TIMEOUT_MS, SETTINGS_KNOWN_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { isInline, isLive } from "../../core/register/head.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { ContentSource } from "./content-source.ts";
import { SettingsReaders } from "./settings-readers.ts";
import type { Settler } from "./settler.ts";

const BUCKETS_KNOWN_MAX = 10_000;
/** The timeout for reading a bucket's settings while a change waits for them. */
const TIMEOUT_MS = 250;
/** When a change has assumed that a bucket has a trash, the settings are read after this delay to verify that. */
const CHECK_MS = 10_000;
/** How often the settings are read if the cache is dropped during each read. */
const LOOKS_MAX = 10;

export interface Settings {
  /** When every version is kept, either by versioning or by `--keep`. */
  readonly periods: Periods;
  readonly versioned: Periods;
  readonly keep?: Keep | undefined;
  readonly rules: readonly LifecycleRule[];
  /** Whether the bucket keeps neither deleted files nor old versions. */
  readonly hasNoTrash: boolean;
  readonly notifications: readonly NotificationRule[];
}

const NONE: Settings = { periods: [], versioned: [], rules: [], hasNoTrash: false, notifications: [] };

interface Known {
  /** The cached settings. Undefined if the last attempt to read them failed. */
  readonly settings: Settings | undefined;
  readonly untilMs: number;
}

export class BucketSettings {
  readonly readers: SettingsReaders;
  readonly #settler: Settler;
  readonly #maps: AdoptedMap;
  readonly #contents: ContentSource;
  readonly #runtime: Runtime;
  readonly #passedMs: (sinceMs?: number) => number;
  readonly #known = new BoundedCache<Path, Known>(BUCKETS_KNOWN_MAX);
  readonly #reading = new Map<Path, Promise<void>>();
  /** Buckets that had no trash when their settings were last read. */
  readonly #withoutTrash = new Set<Path>();
  /** Buckets for which a background check of the settings is scheduled. */
  readonly #unchecked = new Set<Path>();
  /** Counts the calls of `uncache`. */
  #generation = 0;
  #onUnchecked: (delayMs: number, check: () => Promise<void>) => void = () => undefined;
  #onNoTrash: (bucket: Path) => void = () => undefined;

  constructor(
    settler: Settler,
    maps: AdoptedMap,
    contents: ContentSource,
    runtime: Runtime,
    passedMs: (sinceMs?: number) => number,
  ) {
    this.#settler = settler;
    this.#maps = maps;
    this.#contents = contents;
    this.#runtime = runtime;
    this.#passedMs = passedMs;
    this.readers = new SettingsReaders(runtime.clock);
    // Other DataNodes have caches and readers of their own.
    maps.watch((_, before) => {
      if (before.nodes.length > 1) this.readers.note();
    });
  }

  /** Drops the cache, including reads in flight. Returns true if nobody outside `group` can have cached settings (P64). */
  uncache(group: string): boolean {
    this.#generation += 1;
    this.#known.clear();
    return this.#maps.map.nodes.length === 1 && this.readers.areAllOf(group);
  }

  /** The cached settings of the file's bucket. Undefined if they are not cached, so that the caller must read them with `of`. */
  known(path: Path): Settings | undefined {
    const bucket = bucketOf(path);
    return bucket === undefined ? NONE : this.#fresh(bucket)?.settings;
  }

  /**
   * Sets two callbacks: `later` schedules a background check, and `onNoTrash` is called when a bucket turns out to have no trash.
   */
  watch(later: (delayMs: number, check: () => Promise<void>) => void, onNoTrash: (bucket: Path) => void): void {
    this.#onUnchecked = later;
    this.#onNoTrash = onNoTrash;
  }

  /**
   * Whether a change may assume that the file's bucket has a trash, and keep a version without reading the settings, which would
   * cost a round trip. If the assumption is wrong, a background check soon finds out, and the kept versions are purged.
   */
  probablyHasTrash(path: Path): boolean {
    const bucket = bucketOf(path);
    if (bucket === undefined) return true;
    if (this.#withoutTrash.has(bucket)) return false;
    if (this.#unchecked.has(bucket)) return true;
    if (this.#unchecked.size >= BUCKETS_KNOWN_MAX) this.#unchecked.clear();
    this.#unchecked.add(bucket);
    this.#onUnchecked(CHECK_MS, async () => {
      this.#unchecked.delete(bucket);
      await this.of(path);
    });
    return true;
  }

  /** The settings of the file's bucket. Undefined if they cannot be read now; the caller must then keep every version. */
  async of(path: Path): Promise<Settings | undefined> {
    const bucket = bucketOf(path);
    if (bucket === undefined) return NONE;
    const known = this.#fresh(bucket);
    if (known !== undefined) return known.settings;
    let reading = this.#reading.get(bucket);
    if (reading === undefined) {
      reading = this.#look(bucket).finally(() => this.#reading.delete(bucket));
      this.#reading.set(bucket, reading);
    }
    await withTimeout(this.#runtime.timers, TIMEOUT_MS, reading);
    return this.#fresh(bucket)?.settings;
  }

  /**
   * Reads a bucket's settings for background work, which can wait longer than a client's change.
   * @throws QdfsError QUORUM_UNAVAILABLE, CORRUPT …
   */
  async require(bucket: Path): Promise<Settings> {
    this.readers.note(); // a purge goes on with what it has read
    return (await this.of(markerOf(bucket))) ?? (await this.#read(bucketName(bucket), OPERATION_BUDGET_MS));
  }

  /** Reads the rules on writes for a client, which caches them itself. @throws QdfsError BAD_PATH, and as `require` */
  async shownRules(bucket: Path): Promise<Uint8Array> {
    this.readers.note();
    const settings = await this.#stored(checkedName(bucketName(bucket)), QUORUM_TIMEOUT_MS);
    return Buffer.from(JSON.stringify(settings === undefined ? {} : shownRules(settings)));
  }

  #fresh(bucket: Path): Known | undefined {
    const known = this.#known.get(bucket);
    return known !== undefined && this.#runtime.clock.monotonicMs() < known.untilMs ? known : undefined;
  }

  async #look(bucket: Path, triesLeft = LOOKS_MAX): Promise<void> {
    const { clock, log } = this.#runtime;
    const [beganMs, generation] = [clock.monotonicMs(), this.#generation];
    let [settings, sinceMs]: [Settings | undefined, number] = [undefined, beganMs];
    try {
      settings = await this.#read(bucketName(bucket), QUORUM_TIMEOUT_MS);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      log.debug("the settings of a bucket cannot be read now", { bucket, why: messageOf(error) });
      sinceMs = clock.monotonicMs();
    }
    if (generation !== this.#generation) return triesLeft > 1 ? await this.#look(bucket, triesLeft - 1) : undefined;
    this.#known.set(bucket, { settings, untilMs: sinceMs + SETTINGS_KNOWN_MS });
    if (settings?.hasNoTrash === false) this.#withoutTrash.delete(bucket);
    if (settings?.hasNoTrash !== true || this.#withoutTrash.has(bucket)) return;
    if (this.#withoutTrash.size >= BUCKETS_KNOWN_MAX) this.#withoutTrash.clear();
    this.#withoutTrash.add(bucket);
    this.#onNoTrash(bucket);
  }

  async #stored(register: Path, timeoutMs: number): Promise<StoredSettings | undefined> {
    const head = await this.#settler.settledHead(register, "settle", timeoutMs);
    if (!isLive(head)) return undefined;
    const { map } = this.#maps;
    const configuration = configurationOf(map, partitionOf(map, register));
    const { current } = head;
    const bytes = isInline(current) ? await this.#contents.inlineBytes(register, configuration, current) : NO_BYTES;
    return decodeSettings(bytes);
  }

  async #read(register: Path, timeoutMs: number): Promise<Settings> {
    const settings = await this.#stored(register, timeoutMs);
    if (settings === undefined) return NONE;
    const { versioned, keep, notifications } = settings;
    const periods = keep === undefined ? versioned : keptPeriods(versioned, keep, this.#passedMs(keep.endedAtMs));
    // This entry may outlive the bucket, and must not delete anything in a new bucket of the same name.
    if (isBeingDeleted(settings, this.#runtime.clock.wallMs())) return { ...NONE, periods, versioned, keep, notifications };
    // Old settings can have `keep` although the trash is turned off.
    const hasNoTrash = settings.hasNoTrash === true && periods.length === 0;
    return { periods, versioned, keep, rules: rulesInForce(settings), hasNoTrash, notifications };
  }
}

/** The bucket of a file, which is its top-level directory. Undefined for a file in the root directory. */
export function bucketOf(path: Path): Path | undefined {
  const end = path.startsWith("/") ? path.indexOf("/", 1) : -1;
  return end > 1 ? path.slice(0, end) : undefined;
}
