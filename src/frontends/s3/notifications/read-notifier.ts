/** Notifies targets of the reads that this gateway answers. The cluster does not log reads, so each is sent at most once. */

import { watchedVersionOf } from "../../../client/files/watch.ts";
import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import { messageOf } from "../../../core/base/errors.ts";
import { LineLimit } from "../../../core/base/line-limit.ts";
import { isAboutEvent, isAboutKey, rulesFor } from "../../../core/bucket-settings/notification-rules.ts";
import type { BucketSettings } from "../../../core/bucket-settings/settings.ts";
import type { Runtime } from "../../../core/ports.ts";
import { WARNED_MS } from "./bucket-notifier.ts";
import type { EventSource } from "./event-sources.ts";
import type { TargetFormats } from "./formats.ts";
import type { ObjectRead } from "./notification.ts";
import type { Message } from "./senders/sender.ts";
import { Target, type TargetOptions } from "./target.ts";

/** The limit for each target. Further notifications are dropped. */
const PENDING_MAX = 5_000;
/** A target that does not answer must leave a stopping gateway the time to write its logs. */
const FLUSH_MS = 2_000;

interface Receiver {
  readonly target: Target;
  readonly pending: Set<Promise<void>>;
  readonly warnings: LineLimit;
}

export class ReadNotifier {
  readonly #receivers: readonly Receiver[];
  readonly #runtime: Runtime;
  readonly #formats: TargetFormats;

  constructor(targets: readonly TargetOptions[], runtime: Runtime, formats: TargetFormats) {
    // These have their own connections and limits, so reads never delay the notifications of changes.
    this.#receivers = targets.map((options) => ({
      target: new Target(options, runtime),
      pending: new Set(),
      warnings: new LineLimit(1, WARNED_MS),
    }));
    this.#runtime = runtime;
    this.#formats = formats;
  }

  /** Does not wait for the targets. */
  notify(bucket: string, { notifications, versioned }: BucketSettings, read: ObjectRead, source: EventSource): void {
    const { path, stored, how } = read;
    const key = path.slice(bucket.length + 2);
    const eventName = `ObjectAccessed:${how}`;
    for (const receiver of this.#receivers) {
      const rule = rulesFor(receiver.target.id, notifications).find(
        (one) => isAboutKey(one, key) && isAboutEvent(one, eventName),
      );
      if (rule === undefined) continue;
      const change = { bucket, key, watched: watchedVersionOf(path, stored), stored, versioned, read, source };
      if (receiver.pending.size >= PENDING_MAX) this.#warn(receiver, "too many notifications are waiting");
      else this.#send(receiver, this.#formats.messageOf(receiver.target.id, change, eventName, rule.id));
    }
  }

  /** Waits a moment for the pending notifications. */
  async flush(): Promise<void> {
    await withTimeout(this.#runtime.timers, FLUSH_MS, Promise.all(this.#receivers.flatMap(({ pending }) => [...pending])));
  }

  close(): void {
    for (const { target } of this.#receivers) target.close();
  }

  #send(receiver: Receiver, notification: Promise<Message>): void {
    const sent: Promise<void> = notification
      .then((message) => receiver.target.notify(message))
      .then((refusal) => refusal?.reason, messageOf)
      .then((failure) => {
        receiver.pending.delete(sent);
        if (failure !== undefined) this.#warn(receiver, failure);
      });
    receiver.pending.add(sent);
  }

  #warn({ target, warnings }: Receiver, why: string): void {
    const { clock, log } = this.#runtime;
    const more = warnings.next(clock.monotonicMs());
    if (more !== undefined) log.warn("a target has missed the notification of a read", { target: target.id, why, ...more });
  }
}
