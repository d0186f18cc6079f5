/** Findings about webhooks and queues. */
import { formatDuration, formatMany } from "../base/units.ts";
import { targetPhrase } from "../bucket-settings/notification-rules.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

/** The step that helps if a webhook answers with this status. Undefined unless it is a redirect. */
export function redirectAdvice(status: number): string | undefined {
  return status >= 300 && status < 400
    ? "Set the webhook's URL to the target of its redirect. The gateway follows only a few redirects with 307 or 308, to the same scheme, host and port"
    : undefined;
}

export function webhookFindings({ refusals = [] }: Observations): readonly DoctorFinding[] {
  return refusals.map(({ webhook, bucket, count, objects }) => {
    const what = `${targetPhrase(webhook)} refuses the notifications of ${formatMany(count, "object")} in the bucket ${bucket}`;
    const advice =
      objects.map(({ status }) => redirectAdvice(status)).find(Boolean) ??
      "The gateway retries them. Let the receiver accept them, or change the bucket's rules so that they do not match";
    const examples = objects.map(({ key, status, reason }) => `${bucket}/${key}: ${reason ?? `HTTP status ${status}`}`);
    return finding("webhook-refuses", "warning", `${what}. ${advice}`, { count, examples });
  });
}

/** A restart of a web server or of a gateway delays notifications for less than this. */
const OVERDUE_MS = 3_600_000;

export function overdueWebhookFindings({ webhookDelays = [] }: Observations): readonly DoctorFinding[] {
  const overdue = webhookDelays.filter(({ delayMs }) => delayMs >= OVERDUE_MS);
  return overdue.map(({ webhook, bucket, delayMs, isServed }) => {
    const what = `notifications of the bucket ${bucket} have waited for ${targetPhrase(webhook)} for ${formatDuration(delayMs)}`;
    const risk = "They are lost when the versions that they report expire";
    const advice = isServed ? "Check its server and the gateway's log" : "Start a gateway that has this target";
    return finding("webhook-overdue", "warning", `${what}. ${risk}. ${advice}, or remove the bucket's rules for it`);
  });
}
