/** `--audit-webhook`, of every command that runs an S3 gateway. */

import { Option } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import { AUDIT_WEBHOOK_DEFAULTS, type AuditWebhookOptions } from "../../frontends/s3/log/audit-webhook/options.ts";
import { type Environment, secretOfVariable } from "../../host/local/small-file.ts";
import { minioAuditOf } from "./minio-audit.ts";

const TOKEN_VARIABLE = "QDFS_AUDIT_WEBHOOK_TOKEN";
/** How logs, metrics and `qdfs doctor` name the webhook of the flag. */
const NAME = "qdfs";
const BATCH_SIZE = 100;

export function auditWebhookOption() {
  return Option.String("--audit-webhook", {
    description: `URL send an audit entry for each request to this collector, with the token in ${TOKEN_VARIABLE} (see docs/operations/monitoring.md#the-audit-webhook)`,
  });
}

/** The webhook of the flag, and those of MinIO's variables. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function auditWebhooksOf(typed: string | undefined, env: Environment): readonly AuditWebhookOptions[] {
  const { webhooks, problems } = minioAuditOf(env);
  if (problems.length > 0) throw new QdfsError("BAD_USAGE", problems.join("; "));
  const token = secretOfVariable(TOKEN_VARIABLE, env)?.trim();
  if (typed === undefined) {
    if (token) throw new QdfsError("BAD_USAGE", `${TOKEN_VARIABLE} needs --audit-webhook URL`);
    return webhooks;
  }
  const url = URL.parse(typed);
  if (url === null || !["http:", "https:"].includes(url.protocol))
    throw new QdfsError("BAD_USAGE", "--audit-webhook takes an http or https URL, as in http://10.0.0.8:8080/audit");
  if (url.username !== "" || url.password !== "")
    throw new QdfsError(
      "BAD_USAGE",
      `others can see the password in --audit-webhook. Put a token into ${TOKEN_VARIABLE} instead`,
    );
  if (/[^\t -~]/.test(token ?? "")) throw new QdfsError("BAD_USAGE", `${TOKEN_VARIABLE} must be one line of ASCII characters`);
  if (webhooks.some(({ name }) => name === NAME))
    throw new QdfsError("BAD_USAGE", `--audit-webhook has the name ${NAME}, so MINIO_AUDIT_WEBHOOK_ENABLE_${NAME} needs another`);
  // A token of two words brings its own scheme, as in `Splunk TOKEN`.
  const authorization = token ? token.replace(/^\S+$/, "Bearer $&") : undefined;
  return [...webhooks, { ...AUDIT_WEBHOOK_DEFAULTS, name: NAME, url: url.href, authorization, batchSize: BATCH_SIZE }];
}
