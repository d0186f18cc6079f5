/** Reads, for `qdfs doctor`, which notifications the webhooks of a cluster refuse. */

import type { Client } from "../../client/client.ts";
import { isExpected } from "../../core/base/errors.ts";
import { targetIn } from "../../core/bucket-settings/notification-rules.ts";
import type { RefusedObject } from "../../core/bucket-settings/webhook-progress.ts";
import type { Runtime } from "../../core/ports.ts";
import { type BucketLister, Buckets } from "../buckets/buckets.ts";
import { readLease } from "../s3/notifications/lease.ts";

export interface Refusals {
  readonly webhook: string;
  readonly bucket: string;
  readonly count: number;
  /** All of them, or some examples. */
  readonly objects: readonly RefusedObject[];
}

/** Undefined: the caller may not read the state of webhooks, or the cluster is unavailable. */
export async function webhookRefusals(
  client: Client,
  runtime: Runtime,
  lister: BucketLister = new Buckets(client, runtime),
): Promise<readonly Refusals[] | undefined> {
  try {
    const buckets = await lister.list();
    const rules = buckets.flatMap(({ name, notifications }) => notifications.map(({ arn }) => ({ arn, bucket: name })));
    const ofWebhooks = [...Map.groupBy(rules, ({ arn }) => targetIn(arn) ?? "")].map(async ([webhook, own]) => {
      const { places = {} } = (await readLease(client, webhook)) ?? {};
      const withRules = new Set(own.map(({ bucket }) => bucket));
      // The register can still have a bucket whose rules were removed while no gateway ran.
      const notified = Object.entries(places).filter(([bucket]) => withRules.has(bucket));
      return notified.flatMap(([bucket, { refused }]) => (refused === undefined ? [] : [{ webhook, bucket, ...refused }]));
    });
    return (await Promise.all(ofWebhooks)).flat();
  } catch (error) {
    if (!isExpected(error)) throw error;
    return undefined;
  }
}
