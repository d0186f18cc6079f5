/** Sends one target the events of all buckets that subscribe to it, while this gateway holds the target's lease (lease.ts). */

import { inParallel } from "../../../core/base/concurrency/parallel.ts";
import { routinePause } from "../../../core/base/concurrency/rest.ts";
import { pause } from "../../../core/base/concurrency/sleep.ts";
import { isOperatingFailure } from "../../../core/base/errors.ts";
import { LineLimit } from "../../../core/base/line-limit.ts";
import { ROOT } from "../../../core/base/path.ts";
import { rulesFor } from "../../../core/bucket-settings/notification-rules.ts";
import { continuedProgress, type Progress, type ProgressByBucket } from "../../../core/bucket-settings/webhook-progress.ts";
import { LEASE_RENEW_MS } from "../../buckets/lease.ts";
import { BucketNotifier, type NotifierParts, WARNED_MS } from "./bucket-notifier.ts";
import { WebhookLease } from "./lease.ts";
import type { Target } from "./target.ts";

/** The buckets' positions, about 150 bytes each, must fit into a register without chunks. Gateways may not store chunks. */
const BUCKETS_MAX = 400;
const READS = { count: 16, weight: Number.POSITIVE_INFINITY };
/** In a cluster with very many buckets, reading their rules takes no more than this share of the time. */
const READING_SHARE = 0.05;
const UNREADABLE = "the rules for a target cannot be read because of a bug";

export class Notifier {
  readonly target: Target;
  readonly #parts: NotifierParts;
  readonly #lease: WebhookLease;
  readonly #stopped = new AbortController();
  readonly #running: Promise<void>;
  #buckets: BucketNotifiers | undefined;

  constructor(parts: NotifierParts) {
    this.target = parts.target;
    this.#parts = parts;
    this.#lease = new WebhookLease(parts.client, parts.runtime, parts.target.id);
    this.#running = this.#run();
  }

  /** The time of the oldest change that the target does not know yet. Undefined: none, or another gateway notifies it. */
  get oldestMs(): number | undefined {
    return this.#buckets?.oldestMs;
  }

  /** The number of objects whose notifications the target refuses. 0 also if another gateway notifies it. */
  get refusedCount(): number {
    return this.#buckets?.refusedCount ?? 0;
  }

  /** Follows the new rules of a bucket now. Otherwise that happens when all rules are read again, every few seconds. */
  readRulesOf(bucket: string): void {
    const { runtime } = this.#parts;
    this.#buckets?.readRulesOf(bucket).catch((error: unknown) => runtime.log.warn(UNREADABLE, { target: this.target.id, error }));
  }

  /** Stops sending and releases the lease, so that another gateway can take over. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#running;
    this.target.close();
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopped;
    const { timers, log } = this.#parts.runtime;
    while (!signal.aborted) {
      try {
        const cursors = await this.#lease.take(signal, () => this.#parts.formats.formatOf(this.target.id));
        if (cursors !== undefined) await this.#notify(cursors);
      } catch (error) {
        log.warn("notifications have stopped for a moment because of a bug", { target: this.target.id, error });
        await pause(timers, LEASE_RENEW_MS, signal);
      }
    }
  }

  /** Sends notifications until this gateway loses the lease or stops. */
  async #notify(cursors: ProgressByBucket): Promise<void> {
    const buckets = new BucketNotifiers(this.#parts, cursors);
    const work = async (lost: AbortSignal): Promise<void> => {
      const ended = AbortSignal.any([this.#stopped.signal, lost]);
      this.#buckets = buckets;
      while (!ended.aborted) {
        void buckets.readRules();
        await routinePause(this.#parts.runtime, LEASE_RENEW_MS, ended);
      }
      this.#buckets = undefined;
      await buckets.end();
      // The next holder of the lease sends newer events, which an old one must not overwrite.
      this.target.disconnect();
    };
    await this.#lease.whileHeld(work, () => buckets.cursors);
  }
}

class BucketNotifiers {
  readonly #parts: NotifierParts;
  /** For each bucket, the stored progress from which its notifier started. */
  readonly #cursors: Map<string, Progress>;
  readonly #notifiers = new Map<string, BucketNotifier>();
  /** Limits the warning that there is no room for more buckets. Each waiting bucket is tried again every few seconds. */
  readonly #full = new LineLimit(1, WARNED_MS);
  #isEnded = false;
  #isReading = false;
  #nextMs = 0;

  constructor(parts: NotifierParts, cursors: ProgressByBucket) {
    this.#parts = parts;
    this.#cursors = new Map(Object.entries(cursors));
  }

  get cursors(): ProgressByBucket {
    const present = ([bucket, { since, ...stored }]: [string, Progress]) =>
      [bucket, { since, ...(this.#notifiers.get(bucket)?.progress ?? stored) }] as const;
    return Object.fromEntries([...this.#cursors].map(present));
  }

  get refusedCount(): number {
    return [...this.#notifiers.values()].reduce((sum, { refusedCount }) => sum + refusedCount, 0);
  }

  get oldestMs(): number | undefined {
    const all = [...this.#notifiers.values()].flatMap(({ oldestMs }) => oldestMs ?? []);
    return all.length === 0 ? undefined : Math.min(...all);
  }

  async end(): Promise<void> {
    this.#isEnded = true;
    await Promise.all([...this.#notifiers.values()].map((notifier) => notifier.end()));
  }

  /** Starts and stops the notifications of each bucket, as its rules say. */
  async readRules(): Promise<void> {
    const { clock, log } = this.#parts.runtime;
    const beganMs = clock.monotonicMs();
    if (this.#isReading || beganMs < this.#nextMs) return;
    this.#isReading = true;
    try {
      await inParallel(
        await this.#names(),
        READS,
        () => 1,
        (bucket) => this.readRulesOf(bucket),
      );
    } catch (error) {
      log.warn(UNREADABLE, { target: this.#parts.target.id, error });
    }
    this.#isReading = false;
    const nowMs = clock.monotonicMs();
    this.#nextMs = nowMs + (nowMs - beganMs) / READING_SHARE;
  }

  /** The buckets to check for rules. The listing may be stale, so buckets that are already being notified are always included. */
  async #names(): Promise<ReadonlySet<string>> {
    const names = new Set(this.#cursors.keys());
    try {
      const all = this.#parts.client.list(ROOT, { eventual: true });
      for await (const { path, directory } of all) if (directory && !path.includes("/", 1)) names.add(path.slice(1));
    } catch (error) {
      if (!isOperatingFailure(error)) throw error; // while no SuperNode runs, new buckets wait
    }
    return names;
  }

  async readRulesOf(bucket: string): Promise<void> {
    const { buckets, target, runtime } = this.#parts;
    const settings = await buckets.settings(bucket).catch((error: unknown) => {
      if (!isOperatingFailure(error)) throw error;
      return "unknown" as const;
    });
    if (settings === "unknown" || this.#isEnded) return;
    const since = rulesFor(target.id, settings?.notifications)[0]?.since;
    const continued = since === undefined ? undefined : continuedProgress(this.#cursors.get(bucket), since);
    if (continued !== undefined && this.#notifiers.has(bucket)) return;
    void this.#notifiers.get(bucket)?.end();
    this.#notifiers.delete(bucket);
    this.#cursors.delete(bucket);
    if (since === undefined) return;
    if (this.#cursors.size >= BUCKETS_MAX) {
      const more = this.#full.next(runtime.clock.monotonicMs());
      const message = `a target can be notified of at most ${BUCKETS_MAX} buckets, so this one waits`;
      if (more !== undefined) runtime.log.warn(message, { target: target.id, bucket, ...more });
      return;
    }
    const progress = continued ?? { since, position: since };
    this.#cursors.set(bucket, progress);
    this.#notifiers.set(bucket, new BucketNotifier(this.#parts, bucket, progress));
  }
}
