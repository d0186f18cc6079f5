/**
 * Makes the messages for each target. A queue gets MinIO's records, and a `--webhook` gets Amazon's. The webhooks of MinIO's
 * variables get MinIO's, unless the cluster has stored another choice.
 */

import * as v from "valibot";
import type { Client } from "../../../client/client.ts";
import { WEBHOOK_FORMAT } from "../../../core/base/register-name.ts";
import { targetNameOf } from "../../../core/bucket-settings/notification-rules.ts";
import { json, StoredValue } from "../../buckets/stored-value.ts";
import { awsRecordOf } from "./aws-record.ts";
import { readLease } from "./lease.ts";
import { type Deployment, minioRecordOf } from "./minio-record.ts";
import type { ObjectChange } from "./notification.ts";
import type { Message } from "./senders/sender.ts";
import type { RecordFormat, TargetOptions } from "./target.ts";

const Choice = v.looseObject({ format: v.picklist(["minio", "aws"]) });
type Choice = v.InferOutput<typeof Choice>;

interface Surroundings extends Omit<Deployment, "client"> {
  readonly region: string;
}

export class TargetFormats {
  readonly #client: Client;
  readonly #ofMinio: readonly TargetOptions[];
  readonly #surroundings: Surroundings;
  #chosen: Promise<RecordFormat> | undefined;

  constructor(client: Client, targets: readonly TargetOptions[], surroundings: Surroundings) {
    this.#client = client;
    this.#ofMinio = targets.filter(({ format }) => format !== undefined);
    this.#surroundings = surroundings;
  }

  /** This must succeed before the webhook's lease is taken, because a lease without a choice stands for Amazon's format. */
  async formatOf(target: string): Promise<RecordFormat> {
    if (targetNameOf(target).kind !== "webhook") return "minio";
    if (!this.#ofMinio.some(({ name }) => name === target)) return "aws";
    this.#chosen ??= this.#choose().catch((error: unknown) => {
      this.#chosen = undefined;
      throw error;
    });
    return await this.#chosen;
  }

  /** `target` is the ID of the target, and `rule` that of the rule that asks for the message. */
  async messageOf(target: string, change: ObjectChange, eventName: string, rule: string): Promise<Message> {
    const { region, configuredRegion, keys } = this.#surroundings;
    const record =
      (await this.formatOf(target)) === "aws"
        ? awsRecordOf(change, eventName, rule, region)
        : minioRecordOf(change, eventName, "target", { client: this.#client, configuredRegion, keys });
    const [EventName, Key] = [`s3:${eventName}`, `${change.bucket}/${change.key}`];
    const body = JSON.stringify({ EventName, Key, Records: [record] });
    return { bucket: change.bucket, key: Key, eventName: EventName, record, body };
  }

  async #choose(): Promise<RecordFormat> {
    const asked = this.#ofMinio[0]?.format ?? "stored";
    const { format } = await choiceRegister(this.#client).update(async (stored): Promise<Choice> => {
      if (asked !== "stored") return stored?.format === asked ? stored : { ...stored, format: asked };
      if (stored !== undefined) return stored;
      const leases = await Promise.all(this.#ofMinio.map(({ name }) => readLease(this.#client, name)));
      return { format: leases.some((lease) => lease !== undefined) ? "aws" : "minio" };
    });
    return format;
  }
}

/** Returns undefined if no server has had a webhook from MinIO's variables. */
export async function storedWebhookFormat(client: Client): Promise<RecordFormat | undefined> {
  return (await choiceRegister(client).read())?.value.format;
}

function choiceRegister(client: Client): StoredValue<Choice> {
  return new StoredValue(client, WEBHOOK_FORMAT, json(Choice, "the format of the webhooks"));
}
