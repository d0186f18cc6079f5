/** Reads the audit webhooks that MINIO_AUDIT_WEBHOOK_ENABLE, MINIO_AUDIT_WEBHOOK_ENDPOINT and the related variables define. */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { unescape as percentDecoded } from "node:querystring";
import { QdfsError, systemCode } from "../../core/base/errors.ts";
import { stripQuotes } from "../../core/base/text.ts";
import { DAY_MS, parseSeconds } from "../../core/base/units.ts";
import { AUDIT_WEBHOOK_DEFAULTS, type AuditWebhookOptions } from "../../frontends/s3/log/audit-webhook/options.ts";
import type { Environment } from "../../host/local/small-file.ts";
import { DEFAULT_TARGET, isSwitchedOff, isSwitchedOn } from "../../host/minio/setting-words.ts";

const PREFIX = "MINIO_AUDIT_WEBHOOK_";
const ENABLE = /^MINIO_AUDIT_WEBHOOK_ENABLE(_.+)?$/;

export interface MinioAudit {
  /** Use them only if there are no problems. */
  readonly webhooks: readonly AuditWebhookOptions[];
  /** Each begins with the name of a variable. None shows a value, because URLs often contain secrets. */
  readonly problems: readonly string[];
}

/** As in MinIO, a webhook whose ENABLE is not on has no effect. `onRead` gets the name of each variable that is understood. */
export function minioAuditOf(env: Environment, onRead?: (variable: string) => void): MinioAudit {
  const problems: string[] = [];
  const read = (variable: string): string => {
    onRead?.(variable);
    return stripQuotes(env[variable] ?? "").trim();
  };
  const webhooks = Object.keys(env)
    .filter((variable) => ENABLE.test(variable))
    .sort()
    .flatMap((enable) => {
      const suffix = enable.slice(`${PREFIX}ENABLE`.length);
      const text = (setting: string): string => read(PREFIX + setting + suffix);
      const refuse = (setting: string, why: string): void => void problems.push(`${PREFIX}${setting}${suffix} ${why}`);
      if (isSwitchedOn(text("ENABLE"))) return webhookOf(suffix.slice(1) || DEFAULT_TARGET, { text, refuse });
      if (text("ENABLE") !== "" && !isSwitchedOff(text("ENABLE"))) refuse("ENABLE", "must be on or off");
      return [];
    });
  return { webhooks, problems };
}

/** The settings of one webhook, by names such as ENDPOINT. */
interface Reader {
  text(setting: string): string;
  refuse(setting: string, why: string): void;
}

function webhookOf(name: string, reader: Reader): AuditWebhookOptions {
  const { text, refuse } = reader;
  if (!/^[\w-]{1,64}$/.test(name)) refuse("ENABLE", 'must end in a name of at most 64 letters, digits, "-" and "_"');
  const count = (setting: string, min: number, otherwise: number): number => {
    if (text(setting) === "") return otherwise;
    if (!/^\d{1,12}$/.test(text(setting)) || Number(text(setting)) < min) refuse(setting, `must be a number of at least ${min}`);
    return Number(text(setting));
  };
  const duration = (setting: string, otherwiseMs: number): number => {
    const durationMs = text(setting) === "" ? otherwiseMs : durationIn(text(setting));
    if (!(durationMs >= 1 && durationMs <= DAY_MS)) refuse(setting, "must be a duration such as 3s, of at most a day");
    return durationMs;
  };
  text("COMMENT");
  const defaults = AUDIT_WEBHOOK_DEFAULTS;
  return {
    name,
    ...endpointOf(reader),
    batchSize: count("BATCH_SIZE", 1, defaults.batchSize),
    queueSize: count("QUEUE_SIZE", 1, defaults.queueSize),
    queueDirectory: text("QUEUE_DIR") === "" ? undefined : resolve(text("QUEUE_DIR")),
    attemptsMax: count("MAX_RETRY", 0, defaults.attemptsMax),
    retryMs: duration("RETRY_INTERVAL", defaults.retryMs),
    timeoutMs: duration("HTTP_TIMEOUT", defaults.timeoutMs),
    certificate: certificateOf(reader),
  };
}

/** As in MinIO, the token is the whole header, and takes precedence over a password in the URL. */
function endpointOf({ text, refuse }: Reader): Pick<AuditWebhookOptions, "url" | "authorization"> {
  const [url, token] = [URL.parse(text("ENDPOINT")), text("AUTH_TOKEN")];
  if (/[^\t -~]/.test(token)) refuse("AUTH_TOKEN", "must be one line of ASCII characters");
  if (url === null || !["http:", "https:"].includes(url.protocol)) {
    refuse("ENDPOINT", "must be an http or https URL, because this audit webhook is on");
    return { url: "" };
  }
  const { username, password } = url;
  const basic = `Basic ${Buffer.from(percentDecoded(`${username}:${password}`)).toString("base64")}`;
  url.username = "";
  url.password = "";
  return { url: url.href, authorization: token || (username + password === "" ? undefined : basic) };
}

function certificateOf({ text, refuse }: Reader): AuditWebhookOptions["certificate"] {
  if (text("CLIENT_CERT") === "" && text("CLIENT_KEY") === "") return undefined;
  const path = (setting: string, pem: string): string => {
    try {
      if (text(setting) === "") refuse(setting, "must be set, because a client certificate needs both files");
      else if (!readFileSync(text(setting), "latin1").includes(`${pem}-----`)) refuse(setting, `must name a ${pem} in PEM`);
    } catch (error) {
      refuse(setting, `names a file that cannot be read (${systemCode(error)})`);
    }
    return resolve(text(setting));
  };
  return { cert: path("CLIENT_CERT", "CERTIFICATE"), key: path("CLIENT_KEY", "PRIVATE KEY") };
}

function durationIn(text: string): number {
  try {
    return parseSeconds(text);
  } catch (error) {
    if (error instanceof QdfsError) return Number.NaN;
    throw error;
  }
}
