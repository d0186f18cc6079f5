/** Reads the webhook targets that MINIO_NOTIFY_WEBHOOK_* defines. */
import { unescape as percentDecoded } from "node:querystring";
import { QdfsError } from "../../core/base/errors.ts";
import { stripQuotes } from "../../core/base/text.ts";
import { arnOf, webhookIn } from "../../core/bucket-settings/notification-rules.ts";
import type { WebhookOptions } from "../../frontends/s3/notifications/webhook.ts";
import type { Environment } from "../../host/local/small-file.ts";
import { webhookTimeoutMs } from "../flags/webhook-flag.ts";

const ENABLE = /^MINIO_NOTIFY_WEBHOOK_ENABLE(_.+)?$/;
const ON = /^(on|true|t|1|enabled)$/i;
/** MinIO's name for the target whose variables have no suffix. */
const DEFAULT_TARGET = "_";

/** `onRead` gets the name of each variable that has an effect. @throws QdfsError BAD_USAGE */
export function minioWebhooksOf(env: Environment, onRead?: (variable: string) => void): readonly WebhookOptions[] {
  const read = (variable: string): string => {
    onRead?.(variable);
    return stripQuotes(env[variable] ?? "").trim();
  };
  const enabled = Object.keys(env).filter((variable) => ENABLE.test(variable) && ON.test(read(variable)));
  return enabled.sort().map((variable) => ({ ...targetOf(variable, read), timeoutMs: webhookTimeoutMs(env) }));
}

/** Applies the value of --webhook-format. @throws QdfsError BAD_USAGE */
export function withFormat(webhooks: readonly WebhookOptions[], format: string | undefined): readonly WebhookOptions[] {
  if (format !== undefined && format !== "minio" && format !== "aws")
    throw new QdfsError("BAD_USAGE", `--webhook-format takes minio or aws, not ${JSON.stringify(format)}`);
  if (format !== undefined && webhooks.length === 0)
    throw new QdfsError(
      "BAD_USAGE",
      "--webhook-format applies only to the webhooks of MINIO_NOTIFY_WEBHOOK_*, and none is enabled",
    );
  return webhooks.map((webhook) => ({ ...webhook, format: format ?? "stored" }));
}

/** Errors never show a value, because URLs often contain secrets. */
function targetOf(enable: string, read: (variable: string) => string): WebhookOptions {
  const variable = (setting: string): string => enable.replace("ENABLE", setting);
  const refused = (setting: string, why: string): QdfsError => new QdfsError("BAD_USAGE", `${variable(setting)} ${why}`);
  const name = ENABLE.exec(enable)?.[1]?.slice(1) ?? DEFAULT_TARGET;
  if (webhookIn(arnOf(name)) !== name)
    throw refused("ENABLE", 'cannot be honoured: the name of a webhook has at most 32 letters, digits, "-" and "_"');
  for (const setting of ["CLIENT_CERT", "CLIENT_KEY"])
    if (read(variable(setting))) throw refused(setting, "cannot be honoured: qdfs sends webhooks a token, but no certificate");
  const url = URL.parse(read(variable("ENDPOINT")));
  if (url === null || !["http:", "https:"].includes(url.protocol))
    throw refused("ENDPOINT", `must be an http or https URL, because ${enable} is on`);
  const token = read(variable("AUTH_TOKEN"));
  if (/[^\t -~]/.test(token)) throw refused("AUTH_TOKEN", "must be one line of ASCII characters");
  const credentials = credentialsOf(token, url);
  url.username = "";
  url.password = "";
  return { name, url: url.href, ...credentials };
}

/** As in MinIO, a token of two words brings its own scheme, and a token takes precedence over a password in the URL. */
function credentialsOf(text: string, { username, password }: URL): Pick<WebhookOptions, "scheme" | "token"> {
  const [, scheme, token] = /^(?:(\S+)\s+)?(.+)$/.exec(text) ?? [];
  if (token !== undefined || username + password === "") return { scheme, token };
  return { scheme: "Basic", token: Buffer.from(percentDecoded(`${username}:${password}`)).toString("base64") };
}
