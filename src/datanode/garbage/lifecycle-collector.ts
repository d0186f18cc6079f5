/**
 * Applies the lifecycle rules of buckets (cluster/lifecycle.ts) to the files whose home this DataNode is. No S3 gateway has to
 * run. A file is changed only if it still has the version that the rule was about. So nothing is lost that was written meanwhile.
 * It also discards what `--keep` has kept for long enough (cluster/retention/mirror-keep.ts).
 */

import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { fileOf, isMultipart } from "../../core/base/register-name.ts";
import { hasFeature } from "../../core/cluster/levels/features.ts";
import {
  DAY_MS,
  hasPassed,
  isExpired,
  isOldVersionExpired,
  type LifecycleRule,
  ruleApplies,
} from "../../core/cluster/retention/lifecycle.ts";
import { isLocked } from "../../core/cluster/retention/locks.ts";
import { isCovered, keptUntilMs, ownKeepMs } from "../../core/cluster/retention/mirror-keep.ts";
import { keptSinceMs, tombstoneGraceMs } from "../../core/cluster/retention/retention.ts";
import type { ClusterTime } from "../../core/cluster/time/cluster-time.ts";
import type { NodeStore } from "../../core/datanode-ports.ts";
import { GARBAGE_OWNERS_PER_SEC, OPERATION_BUDGET_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { archivedAt, archivedCount, newestArchived } from "../../core/register/archived.ts";
import { mustStay } from "../../core/register/history.ts";
import { readableHead } from "../../core/wire/codec.ts";
import type { Head, Version } from "../../core/wire/messages.ts";
import { RateLimit } from "../../core/workers/rate-limit.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";
import { bucketOf, type Settings } from "../coordinator/bucket-settings.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Replica } from "../replica/replica.ts";
import { pathPages } from "../replica/store-pages.ts";
import { roundIntervalMs } from "./scheduling.ts";

export interface LifecycleCollectorParts {
  readonly runtime: Runtime;
  readonly clusterTime: ClusterTime;
  readonly store: NodeStore;
  readonly maps: AdoptedMap;
  readonly replica: Replica;
  readonly coordinator: Coordinator;
  /** Called in each round for each bucket without a trash that has files here. */
  readonly onNoTrash: (bucket: Path) => void;
  readonly workers: Workers;
}

/** Selects old versions to discard. `next` has superseded the version, and `index` old versions are newer than it. */
interface Expiry {
  readonly isDue: (next: Version, index: number) => boolean;
  readonly applies: (version: Version, next: Version) => boolean;
}

/** Old versions of one file that are discarded in one round. That is more than a mirror adds to an unversioned file meanwhile. */
const DISCARDED_MAX = 4_000;
/** A round that still discards versions after this time is limited by the DataNode's rate, and counts as a backlog. */
const LONG_ROUND_MS = 3_600_000;
/** The character after "/". Every name under DIR sorts before DIR plus this character. */
const AFTER_SLASH = "0";

export class LifecycleCollector {
  readonly #parts: LifecycleCollectorParts;
  readonly worker: Worker;
  readonly #rate: RateLimit;
  /** The bucket of the previous file in this round. */
  #reported: Path | undefined;
  #roundBeganMs = 0;
  /** Whether the last round has left work that cannot wait for the daily maintenance: unread settings, or a period of hours. */
  #hasWorkLeft = false;
  /** The files that had more expired versions than one round discards, in the last round and so far in this one. */
  #backlog = { last: 0, now: 0, isRoundLong: false };

  constructor(parts: LifecycleCollectorParts) {
    this.#parts = parts;
    this.worker = parts.workers.add({
      name: "lifecycle",
      unit: "files",
      step: async () => {
        if (this.#hasWorkLeft || parts.workers.maintenance.allowsRoundAfter(this.#roundBeganMs)) await this.round();
      },
      intervalMs: () => roundIntervalMs(DAY_MS),
      remaining: () => Math.max(this.#backlog.last, this.#backlog.now, Number(this.#backlog.isRoundLong)),
    });
    this.#rate = new RateLimit(this.worker, GARBAGE_OWNERS_PER_SEC);
  }

  /** Goes through all files of buckets that have rules, and through all multipart uploads. */
  async round(): Promise<void> {
    const { maps } = this.#parts;
    if (!hasFeature(maps.map, "versioning")) return;
    this.#reported = undefined;
    this.#hasWorkLeft = false;
    this.#roundBeganMs = this.#parts.runtime.clock.monotonicMs();
    for (const from of ["/", "multipart /", "part /"]) {
      for (let after: Path | undefined = from; after !== undefined && !this.worker.isStopped; )
        after = await this.#scan(from, after);
    }
    this.#backlog = { last: this.#backlog.now, now: 0, isRoundLong: false };
  }

  /**
   * Applies the rules to the names that begin with `from`, up to the first bucket without rules. Returns the name after which to
   * continue, which skips that bucket, or undefined at the end.
   */
  async #scan(from: string, after: Path): Promise<Path | undefined> {
    const { coordinator } = this.#parts;
    for await (const paths of pathPages(this.#parts, { prefix: from, after, isStopped: () => this.worker.isStopped })) {
      for (const path of paths) {
        if (this.worker.isStopped) return undefined;
        const bucket = bucketOf(fileOf(path));
        const settings = await coordinator.buckets.of(fileOf(path));
        if (bucket !== undefined && settings?.hasNoTrash && from === "/" && bucket !== this.#reported)
          this.#parts.onNoTrash(bucket);
        this.#reported = bucket;
        if (bucket === undefined) continue;
        this.#hasWorkLeft ||= settings === undefined;
        if (settings === undefined || (settings.rules.length === 0 && !hasKeptVersions(settings)))
          return `${from.slice(0, -1)}${bucket}${AFTER_SLASH}`;
        await this.#apply(path, fileOf(path).slice(bucket.length + 1), settings);
      }
    }
    return undefined;
  }

  async #apply(path: Path, key: string, settings: Settings): Promise<void> {
    const { maps, runtime } = this.#parts;
    if (key === "" || !maps.isHome(path)) return;
    this.worker.advance();
    try {
      const head = this.#head(path);
      // A left-out object may still lack its newer versions. If an older one expired, they would never be fetched.
      if (head === undefined || head.leftOut) return;
      for (const rule of settings.rules) {
        const timesMs = [rule.expireAfterMs, rule.expireFromMs, rule.discardAfterMs, rule.abortAfterMs];
        this.#hasWorkLeft ||= timesMs.some((ms = 0) => ms % DAY_MS !== 0);
        if (isMultipart(path)) await this.#abort(path, key, head.current, rule);
        else await this.#applyRule(path, key, head, rule, settings);
      }
      if (!isMultipart(path) && hasKeptVersions(settings)) await this.#expireKept(path, head, settings);
    } catch (error) {
      this.worker.recordOrThrow(error);
      runtime.log.debug("a lifecycle rule is not applied yet", { path, why: messageOf(error) });
    }
  }

  #head(path: Path): Head | undefined {
    return readableHead(this.#parts.store.register(path)?.head ?? new Uint8Array(0));
  }

  async #abort(upload: Path, key: string, current: Version, { prefix, abortAfterMs }: LifecycleRule): Promise<void> {
    if (current.tombstone || abortAfterMs === undefined || !key.startsWith(prefix)) return;
    if (!hasPassed(abortAfterMs, current.writtenAtMs, this.#parts.clusterTime.passedMs(current.writtenAtMs))) return;
    await this.#rate.spend(1);
    await this.#parts.coordinator.remove(upload, OPERATION_BUDGET_MS, current);
  }

  async #applyRule(path: Path, key: string, head: Head, rule: LifecycleRule, settings: Settings): Promise<void> {
    const { coordinator, clusterTime } = this.#parts;
    const { current } = head;
    const step = nextStep(rule, key, head, clusterTime.passedMs);
    if (step !== "keep") await this.#rate.spend(1);
    if (step === "expire") await coordinator.remove(path, OPERATION_BUDGET_MS, current);
    if (step === "discard-marker") await coordinator.discard(path, current, OPERATION_BUDGET_MS, current);
    if (rule.discardAfterMs === undefined) return;
    await this.#discardOld(path, head, settings, {
      isDue: (next, index) => isOldVersionExpired(rule, next.writtenAtMs, index, clusterTime.passedMs(next.writtenAtMs)),
      applies: (version) => ruleApplies(rule, key, version),
    });
  }

  /**
   * Discards the versions that only `--keep` has kept, once their time is over. In a mirror's copy, the cluster's retention then
   * applies. A bucket's own `--keep` replaces that retention, because automatic purging could never free what it leaves.
   */
  async #expireKept(path: Path, head: Head, settings: Settings): Promise<void> {
    const { coordinator, clusterTime, maps } = this.#parts;
    const { keep, versioned } = settings;
    if (keep === undefined) return;
    const { policy } = maps.map;
    const { current } = head;
    const hasLeftTrash = current.tombstone && current.writtenAtMs <= clusterTime.agoMs(tombstoneGraceMs(policy));
    const keptCount = hasLeftTrash || ownKeepMs(keep) !== undefined ? 0 : Math.min(policy.keepVersions, head.history.length);
    const sinceMs = keptSinceMs(policy, clusterTime.agoMs);
    const applies = (version: Version, next: Version): boolean =>
      isCovered(keep, version) && !mustStay(versioned, { ...version, headers: {} }, next.writtenAtMs);
    const versionedFromMs = versioned.find(({ toMs }) => toMs === undefined)?.fromMs ?? Number.POSITIVE_INFINITY;
    await this.#discardOld(path, head, settings, {
      isDue: (next, index) =>
        next.writtenAtMs < versionedFromMs && (index >= keptCount || (index > 0 && next.writtenAtMs < sinceMs)),
      applies,
    });
    if (!hasLeftTrash || !hasOneVersion(this.#head(path) ?? head) || !applies(current, current)) return;
    await this.#rate.spend(1);
    await coordinator.discard(path, current, OPERATION_BUDGET_MS, current);
  }

  /** Old versions were superseded in order. So the search ends at the first one that is too young. */
  async #discardOld(path: Path, head: Head, settings: Settings, { isDue, applies }: Expiry): Promise<void> {
    const { coordinator, clusterTime } = this.#parts;
    const count = head.history.length + archivedCount(head);
    /** The old version at this index, counting from the newest. */
    const at = async (index: number): Promise<Version | undefined> =>
      index < 0
        ? head.current
        : (head.history[index] ??
          (await coordinator.archive.attributesOf(path, archivedAt(head, index - head.history.length) ?? 0)));
    let version = await at(count - 1);
    for (let index = count - 1; index >= Math.max(0, count - DISCARDED_MAX) && !this.worker.isStopped; index -= 1) {
      const next = await at(index - 1);
      if (next !== undefined && !isDue(next, index)) return;
      if (
        version !== undefined &&
        next !== undefined &&
        applies(version, next) &&
        !isLocked(version.headers, clusterTime.lockTimeMs(version), false)
      ) {
        const untilMs = keptUntilMs(settings.keep, version, next);
        const keepMs = settings.keep?.forMs ?? 0;
        this.#hasWorkLeft ||= keepMs % DAY_MS !== 0;
        if (clusterTime.passedMs(untilMs - keepMs) < untilMs) return;
        await this.#rate.spend(1);
        // Meanwhile, the settings may have changed, or newer versions were discarded and this one is current again.
        const isUnchanged = isDeepStrictEqual(await coordinator.buckets.of(path), settings);
        const current = this.#head(path)?.current;
        if (!isUnchanged || !current || current.version <= version.version) return;
        await coordinator.discard(path, version, OPERATION_BUDGET_MS, current);
        this.#noteDiscard({ isAtLimit: index > 0 && index === count - DISCARDED_MAX });
      }
      version = next;
    }
  }

  #noteDiscard({ isAtLimit }: { readonly isAtLimit: boolean }): void {
    if (isAtLimit) this.#backlog.now += 1;
    this.#backlog.isRoundLong = this.#parts.runtime.clock.monotonicMs() - this.#roundBeganMs > LONG_ROUND_MS;
  }
}

/** What a rule does with the current version of a file. */
function nextStep(
  rule: LifecycleRule,
  key: string,
  head: Head,
  passedMs: ClusterTime["passedMs"],
): "keep" | "expire" | "discard-marker" {
  const { current } = head;
  const isDue = ruleApplies(rule, key, current) && isExpired(rule, current, passedMs);
  if (!current.tombstone) return isDue ? "expire" : "keep";
  // Without its delete marker, an older version would become current again.
  if (!hasOneVersion(head)) return "keep";
  return isDue || (rule.expireMarkers && key.startsWith(rule.prefix)) ? "discard-marker" : "keep";
}

function hasOneVersion(head: Head): boolean {
  return head.current.version > 0 && head.history.length === 0 && newestArchived(head) === 0;
}

/** Whether the bucket may have versions that only `--keep` has kept. */
function hasKeptVersions({ keep, versioned }: Settings): boolean {
  return keep !== undefined && !versioned.some(({ fromMs, toMs }) => fromMs === 0 && toMs === undefined);
}
