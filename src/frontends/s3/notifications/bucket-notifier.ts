/**
 * Notifies one target of what happens in one bucket, until it is ended. The cluster has the list of changes, so nothing is kept
 * here: if the receiver is away for a day, the gateway waits, and then resumes at the same position. Each change is sent at least
 * once, and the changes of one object are sent in order. An object whose notification is refused is set aside (refused.ts).
 */

import type { Client } from "../../../client/client.ts";
import { watchedVersionOf } from "../../../client/files/watch.ts";
import type { FileVersion, WatchEvent, WatchedVersion } from "../../../client/types.ts";
import { backoffMs } from "../../../core/base/concurrency/backoff.ts";
import { routinePause } from "../../../core/base/concurrency/rest.ts";
import { again, backoff, NEVER_GIVE_UP, retry } from "../../../core/base/concurrency/retry.ts";
import { pause } from "../../../core/base/concurrency/sleep.ts";
import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import { LineLimit } from "../../../core/base/line-limit.ts";
import { isAboutEvent, isAboutKey, rulesFor } from "../../../core/bucket-settings/notification-rules.ts";
import { type Mark, type Progress, resumePoint } from "../../../core/bucket-settings/webhook-progress.ts";
import { redirectAdvice } from "../../../core/doctor/webhooks.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { Buckets } from "../../buckets/buckets.ts";
import { storedVersions } from "../../buckets/versions.ts";
import type { EventSources } from "./event-sources.ts";
import type { TargetFormats } from "./formats.ts";
import { InOrder } from "./in-order.ts";
import { eventNameOf, isFetchedFromMinio, storedVersionOf } from "./notification.ts";
import { RefusedObjects, type RetryPorts } from "./refused.ts";
import type { Refusal } from "./senders/sender.ts";
import type { Target } from "./target.ts";

export interface NotifierParts {
  readonly client: Client;
  readonly buckets: Buckets;
  readonly runtime: Runtime;
  readonly formats: TargetFormats;
  readonly target: Target;
  readonly sources?: EventSources | undefined;
}

/** The pause before the next try grows from RETRY_MS to RETRY_MS_MAX. */
const RETRY_MS = 250;
const RETRY_MS_MAX = 30_000;
/** An object is set aside when its notification has been refused this often. */
const REFUSALS_MAX = 3;
/** The pause between two rounds of retries for such objects grows from this to RETRY_MS_MAX. */
const FIRST_ROUND_MS = 2_000;
/** When the notifier ends, notifications in flight have this long to be answered. Otherwise they are sent again. */
const ENDING_MS = 1_000;

/** The same warning is logged only once in this period, because retries continue indefinitely. */
export const WARNED_MS = 600_000;

export class BucketNotifier {
  readonly #parts: NotifierParts;
  readonly #bucket: string;
  readonly #ended = new AbortController();
  readonly #events: InOrder;
  readonly #waits = new LineLimit(1, WARNED_MS);
  readonly #gaps = new LineLimit(1, WARNED_MS);
  readonly #refusals = new LineLimit(10, WARNED_MS);
  readonly #refused: RefusedObjects;
  /** While objects are set aside: a position before the oldest of their changes. */
  #beforeRefused: string;

  /** Sends all changes that `progress` does not cover. */
  constructor(parts: NotifierParts, bucket: string, { position, refused }: Omit<Progress, "since">) {
    this.#parts = parts;
    this.#bucket = bucket;
    const resumed = resumePoint({ position, refused });
    this.#events = new InOrder(resumed.position, this.#ended.signal, parts.target.inFlightMax);
    this.#refused = new RefusedObjects(resumed.objects);
    this.#beforeRefused = position;
    void this.#run();
    void this.#retryRefused();
  }

  get progress(): Omit<Progress, "since"> {
    const { position, oldestMs: waitingSinceMs } = this.#events;
    const count = this.#refused.size;
    return count === 0
      ? { position, waitingSinceMs }
      : { position: this.#beforeRefused, waitingSinceMs, refused: { position, count, objects: this.#refused.list() } };
  }

  get refusedCount(): number {
    return this.#refused.size;
  }

  /** The time of the oldest change that the target has not accepted yet. */
  get oldestMs(): number | undefined {
    const times = [this.#events.oldestMs, this.#refused.oldestMs].filter((ms) => ms !== undefined);
    return times.length === 0 ? undefined : Math.min(...times);
  }

  async end(): Promise<void> {
    this.#ended.abort();
    await withTimeout(this.#parts.runtime.timers, ENDING_MS, this.#events.settled());
  }

  async #run(): Promise<void> {
    const { client, runtime } = this.#parts;
    const { signal } = this.#ended;
    for (let tries = 0; !signal.aborted; tries += 1) {
      try {
        for await (const event of client.watch(`/${this.#bucket}`, { after: this.#events.position, signal })) {
          tries = 0;
          await this.#take(event);
        }
      } catch (error) {
        this.#warn(this.#waits, "notifications are waiting", { error });
      }
      // The next watch begins at the oldest event that is not done.
      await this.#events.settled();
      await pause(runtime.timers, backoffMs(runtime.random, RETRY_MS, tries, RETRY_MS_MAX), signal);
    }
  }

  async #take(event: WatchEvent): Promise<void> {
    if (event.kind === "version")
      return await this.#events.add(event.position, event.path, event.writtenAtMs, () => this.#notify(event));
    if (event.kind === "gap") this.#noteGap(event.gap);
    await this.#events.add(event.position);
  }

  #noteGap(why: string): void {
    this.#parts.target.gaps += 1;
    this.#warn(this.#gaps, "a target may have missed changes", { why });
  }

  /** Retries until the target has accepted the change, or its object is set aside. Returns false if the notifier ended first. */
  async #notify(change: WatchedVersion): Promise<boolean> {
    const { signal } = this.#ended;
    const key = change.path.slice(this.#bucket.length + 2);
    if (this.#refused.holdsBack(key, change)) return true;
    let refusals = 0;
    let stored: FileVersion | undefined;
    // Read it only once, so that the retries of an outage put no load on the cluster.
    const readStored = async () => (stored ??= await storedVersionOf(this.#parts, change));
    const { runtime, target } = this.#parts;
    const between = (tries: number): Promise<void> =>
      backoff(runtime, RETRY_MS, RETRY_MS_MAX, AbortSignal.any([signal, target.recovery]))(tries);
    return await retry({ limit: NEVER_GIVE_UP, between }, async () => {
      if (signal.aborted) return false;
      try {
        const refusal = await this.#send(key, change, readStored);
        if (refusal === undefined) return true;
        refusals += 1;
        if (refusals >= REFUSALS_MAX && this.#setAside(key, change, refusal)) return true;
      } catch (error) {
        // Retry after any error, even a bug: nothing may be lost.
        this.#warn(this.#waits, "notifications are waiting", { key, error });
      }
      return again();
    });
  }

  /** Returns false if too many objects are set aside already. */
  #setAside(key: string, change: WatchedVersion, refusal: Refusal): boolean {
    if (this.#refused.size === 0) this.#beforeRefused = this.#events.position;
    const hasRoom = this.#refused.add(key, change, refusal);
    const advice = redirectAdvice(refusal.status ?? 0);
    if (hasRoom)
      this.#warn(this.#refusals, "a target refuses a notification; it is retried, and those of other objects are still sent", {
        key,
        ...refusal,
        ...(advice !== undefined && { advice }),
      });
    else this.#warn(this.#waits, "notifications are waiting, because a target refuses too many objects", { key, ...refusal });
    return hasRoom;
  }

  async #retryRefused(): Promise<void> {
    const { random, timers } = this.#parts.runtime;
    const { signal } = this.#ended;
    const pathOf = (key: string): string => `/${this.#bucket}/${key}`;
    const ports: RetryPorts = {
      versions: (key, below) => storedVersions(this.#parts, pathOf(key), below),
      send: async (key, change) => {
        signal.throwIfAborted();
        if ("by" in change) return await this.#send(key, watchedVersionOf(pathOf(key), change), () => Promise.resolve(change));
        return await this.#send(key, erasedDeletion(pathOf(key), change), () => Promise.resolve(undefined));
      },
      missed: (key) => this.#noteGap(`a version of ${pathOf(key)} was discarded while the target refused the object`),
    };
    for (let rounds = 0; !signal.aborted; rounds = this.#refused.size === 0 ? 0 : rounds + 1) {
      const pauseMs = backoffMs(random, FIRST_ROUND_MS, rounds, RETRY_MS_MAX);
      await (this.#refused.size === 0 ? routinePause(this.#parts.runtime, pauseMs, signal) : pause(timers, pauseMs, signal));
      for (const { key } of this.#refused.list()) {
        if (signal.aborted) return;
        await this.#refused
          .retry(key, ports)
          .catch((error: unknown) => this.#warn(this.#waits, "notifications are waiting", { key, error }));
      }
    }
  }

  /** Undefined: the target has accepted the change, or no rule asks for it. */
  async #send(
    key: string,
    watched: WatchedVersion,
    stored: () => Promise<FileVersion | undefined>,
  ): Promise<Refusal | undefined> {
    const { buckets, target, formats } = this.#parts;
    const bucket = this.#bucket;
    const settings = await buckets.settings(bucket);
    const { notifications, versioned = [] } = settings ?? {};
    const rules = rulesFor(target.id, notifications).filter((rule) => isAboutKey(rule, key));
    if (rules.length === 0) return undefined;
    const change = { bucket, key, watched, stored: await stored(), versioned };
    if (isFetchedFromMinio(change.stored, settings)) return undefined;
    const eventName = eventNameOf(change);
    const rule = rules.find((one) => isAboutEvent(one, eventName));
    if (rule === undefined) return undefined;
    const source = change.stored && this.#parts.sources?.of(change.stored.operation.random);
    const message = await formats.messageOf(target.id, { ...change, source }, eventName, rule.id);
    return await target.notify(message, this.#ended.signal);
  }

  #warn(limit: LineLimit, message: string, why: Readonly<Record<string, unknown>>): void {
    const { target, runtime } = this.#parts;
    if (this.#ended.signal.aborted) return;
    const more = limit.next(runtime.clock.monotonicMs());
    if (more !== undefined) runtime.log.warn(message, { target: target.id, bucket: this.#bucket, ...why, ...more });
  }
}

function erasedDeletion(path: string, { version, writtenAtMs, deletedBy: by = "" }: Mark): WatchedVersion {
  return { path, version, deleted: true, sizeBytes: 0, modifiedAtMs: writtenAtMs, writtenAtMs, by, checksum: "", link: false };
}
