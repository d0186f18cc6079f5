/**
 * Applies the lifecycle rules of buckets (cluster/lifecycle.ts) to the files whose home this DataNode is. No S3 gateway has to
 * run. A file is changed only if it still has the version that the rule was about. So nothing is lost that was written meanwhile.
 */

import { isDeepStrictEqual } from "node:util";
import { codeOf, messageOf } from "../../base/errors.ts";
import type { Path } from "../../base/ids.ts";
import { fileOf, isMultipart } from "../../base/register-name.ts";
import { hasFeature } from "../../cluster/features.ts";
import { DAY_MS, hasPassed, isExpired, isOldVersionExpired, type LifecycleRule, ruleApplies } from "../../cluster/lifecycle.ts";
import { isLocked } from "../../cluster/locks.ts";
import type { ClusterTime } from "../../cluster/time/cluster-time.ts";
import type { NodeStore } from "../../datanode-ports.ts";
import { GARBAGE_OWNERS_PER_SEC, OPERATION_BUDGET_MS } from "../../limits.ts";
import type { Runtime } from "../../ports.ts";
import { archivedAt, archivedCount, newestArchived } from "../../register/archived.ts";
import { readableHead } from "../../wire/codec.ts";
import type { Head, Version } from "../../wire/messages.ts";
import { RateLimit } from "../../workers/rate-limit.ts";
import type { Worker } from "../../workers/worker.ts";
import type { Workers } from "../../workers/workers.ts";
import { bucketOf } from "../coordinator/bucket-settings.ts";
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

/** Old versions of one file that are discarded in one round. */
const DISCARDED_MAX = 1_000;
/** The character after "/". Every name under DIR sorts before DIR plus this character. */
const AFTER_SLASH = "0";

export class LifecycleCollector {
  readonly #parts: LifecycleCollectorParts;
  readonly worker: Worker;
  readonly #rate: RateLimit;
  /** The bucket of the previous file in this round. */
  #reported: Path | undefined;

  constructor(parts: LifecycleCollectorParts) {
    this.#parts = parts;
    this.worker = parts.workers.add({
      name: "lifecycle",
      unit: "files",
      step: () => this.round(),
      intervalMs: () => roundIntervalMs(DAY_MS),
    });
    this.#rate = new RateLimit(this.worker, GARBAGE_OWNERS_PER_SEC);
  }

  /** Goes through all files of buckets that have rules, and through all multipart uploads. */
  async round(): Promise<void> {
    const { maps } = this.#parts;
    if (!hasFeature(maps.map, "versioning")) return;
    this.#reported = undefined;
    for (const from of ["/", "multipart /", "part /"]) {
      for (let after: Path | undefined = from; after !== undefined && !this.worker.isStopped; )
        after = await this.#scan(from, after);
    }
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
        const { rules = [], hasNoTrash = false } = (await coordinator.buckets.of(fileOf(path))) ?? {};
        if (bucket !== undefined && hasNoTrash && from === "/" && bucket !== this.#reported) this.#parts.onNoTrash(bucket);
        this.#reported = bucket;
        if (bucket !== undefined && rules.length === 0) return `${from.slice(0, -1)}${bucket}${AFTER_SLASH}`;
        if (bucket !== undefined) await this.#apply(path, fileOf(path).slice(bucket.length + 1), rules);
      }
    }
    return undefined;
  }

  async #apply(path: Path, key: string, rules: readonly LifecycleRule[]): Promise<void> {
    const { maps, runtime } = this.#parts;
    if (key === "" || !maps.isHome(path)) return;
    this.worker.advance();
    try {
      const head = this.#head(path);
      if (head === undefined) return;
      for (const rule of rules) {
        if (isMultipart(path)) await this.#abort(path, key, head.current, rule);
        else await this.#applyOne(path, key, head, rule);
      }
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      runtime.log.debug("a lifecycle rule is not applied yet", { path, why: messageOf(error) });
    }
  }

  #head(path: Path): Head | undefined {
    return readableHead(this.#parts.store.register(path)?.head ?? new Uint8Array(0));
  }

  async #abort(upload: Path, key: string, current: Version, { prefix, abortAfterMs }: LifecycleRule): Promise<void> {
    if (current.tombstone || abortAfterMs === undefined || !key.startsWith(prefix)) return;
    if (!hasPassed(abortAfterMs, current.writtenAtMs, this.#parts.clusterTime.passedMs())) return;
    await this.#rate.spend(1);
    await this.#parts.coordinator.remove(upload, OPERATION_BUDGET_MS, current);
  }

  async #applyOne(path: Path, key: string, head: Head, rule: LifecycleRule): Promise<void> {
    const { coordinator, clusterTime } = this.#parts;
    const { current } = head;
    const isLast = current.version > 0 && head.history.length === 0 && newestArchived(head) === 0;
    const isDue = ruleApplies(rule, key, current) && isExpired(rule, current, clusterTime.passedMs());
    if (!current.tombstone && isDue) {
      await this.#rate.spend(1);
      await coordinator.remove(path, OPERATION_BUDGET_MS, current);
    } else if (current.tombstone && isLast && (isDue || (rule.expireMarkers && key.startsWith(rule.prefix)))) {
      await this.#rate.spend(1);
      await coordinator.discard(path, current, OPERATION_BUDGET_MS, current);
    }
    await this.#discardOld(path, key, head, rule);
  }

  /** Old versions were superseded in order. So the search ends at the first one that is too young. */
  async #discardOld(path: Path, key: string, head: Head, rule: LifecycleRule): Promise<void> {
    const { coordinator, clusterTime } = this.#parts;
    if (rule.discardAfterMs === undefined) return;
    const nowMs = clusterTime.passedMs();
    const count = head.history.length + archivedCount(head);
    /** The old version at this index, counting from the newest. */
    const at = async (index: number): Promise<Version | undefined> =>
      index < 0
        ? head.current
        : (head.history[index] ??
          (await coordinator.archive.attributesOf(path, archivedAt(head, index - head.history.length) ?? 0)));
    const mayGo = (old: Version) => ruleApplies(rule, key, old) && !isLocked(old.headers, nowMs, false);
    let version = await at(count - 1);
    for (let index = count - 1; index >= Math.max(0, count - DISCARDED_MAX) && !this.worker.isStopped; index -= 1) {
      const next = await at(index - 1);
      if (next !== undefined && !isOldVersionExpired(rule, next.writtenAtMs, index, nowMs)) return;
      if (version !== undefined && next !== undefined && mayGo(version)) {
        await this.#rate.spend(1);
        // This takes a while. The rule may be gone, or this version may be current again, because newer ones were discarded.
        const rules = (await coordinator.buckets.of(path))?.rules ?? [];
        const current = this.#head(path)?.current;
        if (!rules.some((one) => isDeepStrictEqual(one, rule)) || !current || current.version <= version.version) return;
        await coordinator.discard(path, version, OPERATION_BUDGET_MS, current);
      }
      version = next;
    }
  }
}
