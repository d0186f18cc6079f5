/** What Prometheus learns about webhooks and queues. The label `webhook` is the ID of either. */
import { durations, metric } from "../../../core/base/metrics/exposition.ts";
import type { Notifier } from "./notifier.ts";

/** `wallMs`: the current time. */
export function webhookMetrics(
  notifiers: readonly Pick<Notifier, "target" | "oldestMs" | "refusedCount">[],
  wallMs: number,
): string {
  if (notifiers.length === 0) return "";
  const times = notifiers.flatMap(({ target: { id, times } }) =>
    Object.entries(times).map(([outcome, one]) => [`webhook="${id}",outcome="${outcome}"`, one] as const),
  );
  const label = ({ target }: Pick<Notifier, "target">) => `{webhook="${target.id}"}`;
  return [
    durations(
      "qdfs_webhook_request_duration_seconds",
      "How long webhooks and queues took to accept a notification, or to fail.",
      times,
    ),
    metric(
      "qdfs_webhook_delay_seconds",
      "Age of the oldest change not yet delivered to the webhook or queue, or 0 if there is none or another gateway delivers them.",
      notifiers.map((one) => [label(one), one.oldestMs === undefined ? 0 : Math.max(0, wallMs - one.oldestMs) / 1_000]),
    ),
    metric(
      "qdfs_webhook_refused_objects",
      "Objects whose notifications the webhook or queue refuses. They are retried, and `qdfs doctor` names them.",
      notifiers.map((one) => [label(one), one.refusedCount]),
    ),
    metric(
      "qdfs_webhook_gaps_total",
      "How often the webhook or queue may have missed changes, because they were not kept for long enough.",
      notifiers.map((one) => [label(one), one.target.gaps]),
    ),
  ].join("");
}
