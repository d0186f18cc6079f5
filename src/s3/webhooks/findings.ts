/** What `qdfs doctor` reports about webhooks: the objects whose notifications they refuse. */
import { codeOf } from "../../base/errors.ts";
import { formatMany } from "../../base/units.ts";
import { BucketError } from "../../buckets/bucket-error.ts";
import { Buckets } from "../../buckets/buckets.ts";
import type { Client } from "../../client/client.ts";
import { type DoctorFinding, finding } from "../../doctor/finding.ts";
import type { Runtime } from "../../ports.ts";
import { webhookIn } from "./rules.ts";
import { readTurn } from "./turn.ts";

/** Empty if the caller may not read the state of webhooks, or if the cluster is unavailable, which other findings report. */
export async function webhookFindings(client: Client, runtime: Runtime): Promise<readonly DoctorFinding[]> {
  try {
    const buckets = await new Buckets(client, runtime).list();
    const rules = buckets.flatMap(({ name, notifications }) =>
      notifications.map(({ arn }) => [webhookIn(arn) ?? "", name] as const),
    );
    const byWebhook = Map.groupBy(rules, ([webhook]) => webhook);
    const findings = [...byWebhook].map(([webhook, own]) => refusals(client, webhook, new Set(own.map(([, bucket]) => bucket))));
    return (await Promise.all(findings)).flat();
  } catch (error) {
    if (codeOf(error) === undefined && !(error instanceof BucketError)) throw error;
    return [];
  }
}

async function refusals(client: Client, webhook: string, buckets: ReadonlySet<string>): Promise<readonly DoctorFinding[]> {
  const { places = {} } = (await readTurn(client, webhook)) ?? {};
  return Object.entries(places).flatMap(([bucket, { refused }]) => {
    if (refused === undefined || !buckets.has(bucket)) return [];
    const what = `the webhook ${webhook} refuses the notifications of ${formatMany(refused.count, "object")} in the bucket ${bucket}`;
    const advice =
      "The gateway retries them. Let the web server accept them, or change the bucket's rules so that they do not match";
    const examples = refused.objects.map(({ key, status }) => `${bucket}/${key}: HTTP status ${status}`);
    return [finding("webhook-refuses", "warning", `${what}. ${advice}`, { count: refused.count, examples })];
  });
}
