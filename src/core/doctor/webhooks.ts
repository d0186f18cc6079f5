/** Findings about webhooks that refuse the notifications of some objects. */
import { formatMany } from "../base/units.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

export function webhookFindings({ refusals = [] }: Observations): readonly DoctorFinding[] {
  return refusals.map(({ webhook, bucket, count, objects }) => {
    const what = `the webhook ${webhook} refuses the notifications of ${formatMany(count, "object")} in the bucket ${bucket}`;
    const advice =
      "The gateway retries them. Let the web server accept them, or change the bucket's rules so that they do not match";
    const examples = objects.map(({ key, status }) => `${bucket}/${key}: HTTP status ${status}`);
    return finding("webhook-refuses", "warning", `${what}. ${advice}`, { count, examples });
  });
}
