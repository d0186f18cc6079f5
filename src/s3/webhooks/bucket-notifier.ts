/**
 * Notifies one webhook of what happens in one bucket, until it is ended. The cluster has the list of changes, so nothing is kept
 * here: if the receiver is away for a day, the gateway waits, and then resumes at the same position. Each change is sent at least
 * once, and the changes of one object are sent in order.
 */
import { backoffMs } from "../../base/backoff.ts";
import { LineLimit } from "../../base/line-limit.ts";
import { pause, sleep } from "../../base/sleep.ts";
import type { Buckets } from "../../buckets/buckets.ts";
import { keptVersions } from "../../buckets/versions.ts";
import type { Client } from "../../client/client.ts";
import type { FileVersion, WatchEvent } from "../../client/types.ts";
import type { Runtime } from "../../ports.ts";
import { InOrder } from "./in-order.ts";
import { eventNameOf, notificationOf } from "./notification.ts";
import { isAboutEvent, isAboutKey, rulesFor } from "./rules.ts";
import type { Webhook } from "./webhook.ts";

export interface NotifierParts {
  readonly client: Client;
  readonly buckets: Buckets;
  readonly runtime: Runtime;
  readonly region: string;
  readonly webhook: Webhook;
}

/** The pause before the next try grows from RETRY_MS to RETRY_MS_MAX. */
const RETRY_MS = 250;
const RETRY_MS_MAX = 30_000;
/** When the notifier ends, notifications in flight have this long to be answered. Otherwise they are sent again. */
const ENDING_MS = 1_000;

/** The same warning is logged only once in this period, because retries continue indefinitely. */
export const WARNED_MS = 600_000;

type Change = WatchEvent & { readonly kind: "version" };

export class BucketNotifier {
  readonly #parts: NotifierParts;
  readonly #bucket: string;
  readonly #ended = new AbortController();
  readonly #events: InOrder;
  readonly #waits = new LineLimit(1, WARNED_MS);
  readonly #gaps = new LineLimit(1, WARNED_MS);

  /** `position`: all changes after it are sent. */
  constructor(parts: NotifierParts, bucket: string, position: string) {
    this.#parts = parts;
    this.#bucket = bucket;
    this.#events = new InOrder(position, this.#ended.signal);
    void this.#run();
  }

  /** The webhook knows everything before this position. */
  get position(): string {
    return this.#events.position;
  }

  /** The time of the oldest change that the webhook does not know yet. */
  get oldestMs(): number | undefined {
    return this.#events.oldestMs;
  }

  async end(): Promise<void> {
    this.#ended.abort();
    await Promise.race([this.#events.settled(), sleep(this.#parts.runtime.timers, ENDING_MS)]);
  }

  async #run(): Promise<void> {
    const { client, runtime } = this.#parts;
    const { signal } = this.#ended;
    for (let tries = 0; !signal.aborted; tries += 1) {
      try {
        for await (const event of client.watch(`/${this.#bucket}`, { after: this.position, signal })) {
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
    if (event.kind === "gap") {
      this.#parts.webhook.gaps += 1;
      this.#warn(this.#gaps, "a webhook may have missed changes", { why: event.gap });
    }
    await this.#events.add(event.position);
  }

  /** Tries until the webhook has accepted the notification, if it wants one. Returns false if the notifier ended first. */
  async #notify(change: Change): Promise<boolean> {
    const { webhook, runtime } = this.#parts;
    const { signal } = this.#ended;
    for (let tries = 0; !signal.aborted; tries += 1) {
      try {
        const notification = await this.#notificationOf(change);
        if (notification !== undefined) await webhook.notify(notification);
        return true;
      } catch (error) {
        // Retry after any error, even a bug: nothing may be lost.
        this.#warn(this.#waits, "notifications are waiting", { error });
      }
      await pause(runtime.timers, backoffMs(runtime.random, RETRY_MS, tries, RETRY_MS_MAX), signal);
    }
    return false;
  }

  /** Undefined: no rule asks for a notification. */
  async #notificationOf(change: Change): Promise<string | undefined> {
    const { buckets, webhook, region } = this.#parts;
    const bucket = this.#bucket;
    const { notifications, versioned = [] } = (await buckets.settings(bucket)) ?? {};
    const key = change.path.slice(bucket.length + 2);
    const rules = rulesFor(webhook.name, notifications).filter((rule) => isAboutKey(rule, key));
    if (rules.length === 0) return undefined;
    const about = { bucket, key, watched: change, stored: await this.#stored(change), versioned };
    const eventName = eventNameOf(about);
    const rule = rules.find((one) => isAboutEvent(one, eventName));
    return rule && notificationOf(about, eventName, rule.id, region);
  }

  /** Undefined: the version is no longer kept. */
  async #stored({ path, version, writtenAtMs }: Change): Promise<FileVersion | undefined> {
    const [found] = await keptVersions(this.#parts, path, { below: version + 1, limit: 1 });
    return found?.version === version && found.writtenAtMs === writtenAtMs ? found : undefined;
  }

  #warn(limit: LineLimit, message: string, why: Readonly<Record<string, unknown>>): void {
    const { webhook, runtime } = this.#parts;
    if (this.#ended.signal.aborted) return;
    const more = limit.next(runtime.clock.monotonicMs());
    if (more !== undefined) runtime.log.warn(message, { webhook: webhook.name, bucket: this.#bucket, ...why, ...more });
  }
}
