/** `--webhook` of `qdfs s3` and `qdfs up`: where buckets may send notifications. */

import { Option } from "clipanion";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { redactedUrl } from "../../core/base/redact.ts";
import {
  BACKUP_COUNTERS,
  BACKUP_RUNS,
  BACKUP_SCHEDULE,
  PROVISIONED,
  RESTORES,
  SIGN_INS,
  WEBHOOK_FORMAT,
  webhookName,
} from "../../core/base/register-name.ts";
import { DAY_MS, parseSeconds } from "../../core/base/units.ts";
import type { WebhookOptions } from "../../frontends/s3/notifications/webhook.ts";
import { type Environment, secretOfVariable } from "../../host/local/small-file.ts";

export function webhookOption() {
  return Option.Array("--webhook", [], {
    description:
      "NAME=URL buckets may notify this web server of changes (see docs/guides/buckets.md#notifications); may be repeated",
  });
}

function tokenVariableOf(name: string): string {
  return `QDFS_WEBHOOK_TOKEN_${name.toUpperCase().replaceAll("-", "_")}`;
}

/** Undefined: the default. @throws QdfsError BAD_USAGE */
export function webhookTimeoutMs(env: Environment): number | undefined {
  const text = env.QDFS_WEBHOOK_TIMEOUT?.trim();
  if (!text) return undefined;
  let timeoutMs: number;
  try {
    timeoutMs = parseSeconds(text);
  } catch (error) {
    throw new QdfsError("BAD_USAGE", `QDFS_WEBHOOK_TIMEOUT: ${messageOf(error)}`);
  }
  if (timeoutMs >= 1_000 && timeoutMs <= DAY_MS) return timeoutMs;
  throw new QdfsError("BAD_USAGE", `QDFS_WEBHOOK_TIMEOUT must be between 1s and 1d, not ${JSON.stringify(text)}`);
}

/** Keeps the last webhook of each name. @throws QdfsError BAD_USAGE if two would store their progress in the same register */
export function distinctWebhooks(all: readonly WebhookOptions[]): readonly WebhookOptions[] {
  const webhooks = [...new Map(all.map((webhook) => [webhook.name, webhook])).values()];
  const reserved = webhooks.find(({ name }) =>
    [BACKUP_COUNTERS, BACKUP_RUNS, BACKUP_SCHEDULE, PROVISIONED, RESTORES, SIGN_INS, WEBHOOK_FORMAT].includes(webhookName(name)),
  );
  if (reserved !== undefined)
    throw new QdfsError("BAD_USAGE", `the name ${reserved.name} is reserved, so no webhook can have it`);
  if (new Set(webhooks.map(({ name }) => webhookName(name))).size === webhooks.length) return webhooks;
  throw new QdfsError("BAD_USAGE", 'the names of webhooks must differ in more than "-" and "_"');
}

/**
 * The token of a webhook is in the environment, because other users of the machine can see arguments.
 * @throws QdfsError BAD_USAGE
 */
export function webhooksOf(typed: readonly string[]): readonly WebhookOptions[] {
  const webhooks = typed.map((text) => {
    const [, name = "", url = ""] = /^([\w-]{1,32})=(.+)$/.exec(text) ?? [];
    const parsed = URL.parse(url);
    if (name === "" || !parsed || !["http:", "https:"].includes(parsed.protocol))
      throw new QdfsError(
        "BAD_USAGE",
        `--webhook takes NAME=URL, as in index=http://10.0.0.8:8080/changed, not ${JSON.stringify(redactedUrl(text))}. A name has letters, digits, "-" and "_"`,
      );
    const variable = tokenVariableOf(name);
    if (parsed.username !== "" || parsed.password !== "")
      throw new QdfsError("BAD_USAGE", `others can see the password in --webhook. Put a token into ${variable} instead`);
    const token = secretOfVariable(variable)?.trim();
    // Validate the token here. Otherwise `fetch` would refuse every request, and put the token in its error message.
    if (/[^\t -~]/.test(token ?? "")) throw new QdfsError("BAD_USAGE", `${variable} must be one line of ASCII characters`);
    return { name, url, token, timeoutMs: webhookTimeoutMs(process.env) };
  });
  // Names that differ only in case, or in "-" and "_", would share a token.
  if (new Set(webhooks.map(({ name }) => tokenVariableOf(name))).size === webhooks.length) return webhooks;
  throw new QdfsError("BAD_USAGE", "each --webhook needs a name of its own");
}
