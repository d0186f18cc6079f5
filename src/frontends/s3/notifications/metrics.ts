/** What Prometheus learns about webhooks. */
import { durations, metric } from "../../../core/base/metrics/exposition.ts";
import type { Notifier } from "./notifier.ts";

/** `wallMs`: the current time. */
export function webhookMetrics(
  notifiers: readonly Pick<Notifier, "webhook" | "oldestMs" | "refusedCount">[],
  wallMs: number,
): string {
  if (notifiers.length === 0) return "";
  const times = notifiers.flatMap(({ webhook: { name, times } }) =>
    Object.entries(times).map(([outcome, one]) => [`webhook="${name}",outcome="${outcome}"`, one] as const),
  );
  const label = ({ webhook }: Pick<Notifier, "webhook">) => `{webhook="${webhook.name}"}`;
  return [
    durations("qdfs_webhook_request_duration_seconds", "How long webhooks took to accept a notification, or to fail.", times),
    metric(
      "qdfs_webhook_delay_seconds",
      "Age of the oldest change not yet delivered to the webhook, or 0 if there is none or another gateway delivers them.",
      notifiers.map((one) => [label(one), one.oldestMs === undefined ? 0 : Math.max(0, wallMs - one.oldestMs) / 1_000]),
    ),
    metric(
      "qdfs_webhook_refused_objects",
      "Objects whose notifications the webhook refuses. They are retried, and `qdfs doctor` names them.",
      notifiers.map((one) => [label(one), one.refusedCount]),
    ),
    metric(
      "qdfs_webhook_gaps_total",
      "How often the webhook may have missed changes, because they were not kept for long enough.",
      notifiers.map((one) => [label(one), one.webhook.gaps]),
    ),
  ].join("");
}
