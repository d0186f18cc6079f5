/** Which changes a target, which is a webhook or a queue, is notified of. Each bucket's rules are in its settings. */
import type { NotificationRule } from "./settings.ts";

/** The same names as in MinIO, so that its tools can be used. The region between the colons means nothing. */
const ARN = /^arn:minio:sqs:[\w-]*:([\w-]{1,32}):([a-z]{1,16})$/;
export const TARGET_NAME: RegExp = /^[\w-]{1,32}$/;
export const TARGET_NAME_RULE = 'the name of a webhook or a queue has at most 32 letters, digits, "-" and "_"';

/** What happens to objects, in the words of S3. */
const CREATED = ["Put", "Post", "Copy", "CompleteMultipartUpload"].map((how) => `ObjectCreated:${how}`);
const REMOVED = ["Delete", "DeleteMarkerCreated"].map((how) => `ObjectRemoved:${how}`);
export const READ_EVENTS: readonly string[] = ["Get", "Head", "*"].map((how) => `s3:ObjectAccessed:${how}`);
/** What rules can ask for. */
export const EVENTS: readonly string[] = [...CREATED, ...REMOVED, "ObjectCreated:*", "ObjectRemoved:*"]
  .map((name) => `s3:${name}`)
  .concat(READ_EVENTS);
export const EVENTS_ADVICE = " Use s3:ObjectCreated:*, s3:ObjectRemoved:* or s3:ObjectAccessed:*.";

export interface TargetName {
  readonly name: string;
  /** As in `webhook` or `kafka`. */
  readonly kind: string;
}

/** Identifies a target in registers, logs and metrics: `index` for a webhook, and `index:kafka` for any other kind. */
export function targetId({ name, kind }: TargetName): string {
  return kind === "webhook" ? name : `${name}:${kind}`;
}

export function targetNameOf(id: string): TargetName {
  const [name = "", kind = "webhook"] = id.split(":");
  return { name, kind };
}

/** As in "the webhook index" or "the queue index:kafka". */
export function targetPhrase(id: string): string {
  return `the ${targetNameOf(id).kind === "webhook" ? "webhook" : "queue"} ${id}`;
}

/** The ID of the target. Undefined: this is not the ARN of a target. */
export function targetIn(arn: string): string | undefined {
  const [, name, kind] = ARN.exec(arn) ?? [];
  return name === undefined || kind === undefined ? undefined : targetId({ name, kind });
}

export function arnOf(id: string): string {
  const { name, kind } = targetNameOf(id);
  return `arn:minio:sqs::${name}:${kind}`;
}

/** The rules for the target with this ID. All of them have the same `since`. */
export function rulesFor(id: string, rules: readonly NotificationRule[] = []): readonly NotificationRule[] {
  return rules.filter(({ arn }) => targetIn(arn) === id);
}

export function isAboutKey({ prefix, suffix }: Pick<NotificationRule, "prefix" | "suffix">, key: string): boolean {
  return key.startsWith(prefix) && key.endsWith(suffix);
}

/** `name`: as in `ObjectCreated:Put`. */
export function isAboutEvent({ events }: Pick<NotificationRule, "events">, name: string): boolean {
  return events.includes(`s3:${name}`) || events.includes(`s3:${name.replace(/:.*/, ":*")}`);
}
