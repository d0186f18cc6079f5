/** Notifies webhooks of the reads that this gateway answers. The cluster does not log reads, so each is sent at most once. */

import { watchedVersionOf } from "../../../client/files/watch.ts";
import { messageOf } from "../../../core/base/errors.ts";
import { LineLimit } from "../../../core/base/line-limit.ts";
import { isAboutEvent, isAboutKey, rulesFor } from "../../../core/bucket-settings/notification-rules.ts";
import type { BucketSettings } from "../../../core/bucket-settings/settings.ts";
import type { Runtime } from "../../../core/ports.ts";
import { WARNED_MS } from "./bucket-notifier.ts";
import type { EventSource } from "./event-sources.ts";
import type { WebhookFormats } from "./formats.ts";
import type { ObjectRead } from "./notification.ts";
import { Webhook, type WebhookOptions } from "./webhook.ts";

/** The limit for each webhook. Further notifications are dropped. */
const PENDING_MAX = 5_000;

interface Target {
  readonly webhook: Webhook;
  readonly pending: Set<Promise<void>>;
  readonly warnings: LineLimit;
}

export class ReadNotifier {
  readonly #targets: readonly Target[];
  readonly #runtime: Runtime;
  readonly #formats: WebhookFormats;

  constructor(webhooks: readonly WebhookOptions[], runtime: Runtime, formats: WebhookFormats) {
    // These have their own limits on concurrent requests, so reads never delay the notifications of changes.
    this.#targets = webhooks.map((options) => ({
      webhook: new Webhook(options, runtime),
      pending: new Set(),
      warnings: new LineLimit(1, WARNED_MS),
    }));
    this.#runtime = runtime;
    this.#formats = formats;
  }

  /** Does not wait for the webhooks. */
  notify(bucket: string, { notifications, versioned }: BucketSettings, read: ObjectRead, source: EventSource): void {
    const { path, stored, how } = read;
    const key = path.slice(bucket.length + 2);
    const eventName = `ObjectAccessed:${how}`;
    for (const target of this.#targets) {
      const rule = rulesFor(target.webhook.name, notifications).find(
        (one) => isAboutKey(one, key) && isAboutEvent(one, eventName),
      );
      if (rule === undefined) continue;
      const change = { bucket, key, watched: watchedVersionOf(path, stored), stored, versioned, read, source };
      if (target.pending.size >= PENDING_MAX) this.#warn(target, "too many notifications are waiting");
      else this.#send(target, this.#formats.notificationOf(target.webhook.name, change, eventName, rule.id));
    }
  }

  /** Waits for the pending notifications. */
  async flush(): Promise<void> {
    await Promise.all(this.#targets.flatMap(({ pending }) => [...pending]));
  }

  #send(target: Target, notification: Promise<string>): void {
    const sent: Promise<void> = notification
      .then((body) => target.webhook.notify(body))
      .then((status) => (status === undefined ? undefined : `the webhook answered with status ${status}`), messageOf)
      .then((failure) => {
        target.pending.delete(sent);
        if (failure !== undefined) this.#warn(target, failure);
      });
    target.pending.add(sent);
  }

  #warn({ webhook, warnings }: Target, why: string): void {
    const { clock, log } = this.#runtime;
    const more = warnings.next(clock.monotonicMs());
    if (more !== undefined) log.warn("a webhook has missed the notification of a read", { webhook: webhook.name, why, ...more });
  }
}
