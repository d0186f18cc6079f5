/** Which changes a webhook is notified of. Each bucket's rules are in its settings. */
import type { NotificationRule } from "./settings.ts";

/** The same names as in MinIO, so that its tools can be used. The region between the colons means nothing. */
const ARN = /^arn:minio:sqs:[\w-]*:([\w-]{1,32}):webhook$/;

/** What happens to objects, in the words of S3. */
const CREATED = ["Put", "Post", "Copy", "CompleteMultipartUpload"].map((how) => `ObjectCreated:${how}`);
const REMOVED = ["Delete", "DeleteMarkerCreated"].map((how) => `ObjectRemoved:${how}`);
export const READ_EVENTS: readonly string[] = ["Get", "Head", "*"].map((how) => `s3:ObjectAccessed:${how}`);
/** What rules can ask for. */
export const EVENTS: readonly string[] = [...CREATED, ...REMOVED, "ObjectCreated:*", "ObjectRemoved:*"]
  .map((name) => `s3:${name}`)
  .concat(READ_EVENTS);
export const EVENTS_ADVICE = " Use s3:ObjectCreated:*, s3:ObjectRemoved:* or s3:ObjectAccessed:*.";

/** The name of the webhook. Undefined: this is not the ARN of a webhook. */
export function webhookIn(arn: string): string | undefined {
  return ARN.exec(arn)?.[1];
}

export function arnOf(webhook: string): string {
  return `arn:minio:sqs::${webhook}:webhook`;
}

/** The rules for a webhook. All of them have the same `since`. */
export function rulesFor(webhook: string, rules: readonly NotificationRule[] = []): readonly NotificationRule[] {
  return rules.filter(({ arn }) => webhookIn(arn) === webhook);
}

export function isAboutKey({ prefix, suffix }: Pick<NotificationRule, "prefix" | "suffix">, key: string): boolean {
  return key.startsWith(prefix) && key.endsWith(suffix);
}

/** `name`: as in `ObjectCreated:Put`. */
export function isAboutEvent({ events }: Pick<NotificationRule, "events">, name: string): boolean {
  return events.includes(`s3:${name}`) || events.includes(`s3:${name.replace(/:.*/, ":*")}`);
}
