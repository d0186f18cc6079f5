/** Reads the webhooks and queues that MINIO_NOTIFY_* defines. */
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { stripQuotes } from "../../core/base/text.ts";
import { TARGET_NAME, TARGET_NAME_RULE } from "../../core/bucket-settings/notification-rules.ts";
import { KINDS } from "../../frontends/s3/notifications/senders/kinds.ts";
import { readSettings } from "../../frontends/s3/notifications/senders/setting-reader.ts";
import type { TargetOptions } from "../../frontends/s3/notifications/target.ts";
import type { Environment } from "../../host/local/small-file.ts";
import { DEFAULT_TARGET, isSwitchedOff, isSwitchedOn } from "../../host/minio/setting-words.ts";
import { nameProblemsOf, webhookTimeoutMs } from "../flags/target-flags.ts";

const ENABLE = /^MINIO_NOTIFY_([A-Z]+)_ENABLE(_.+)?$/;

export interface MinioTargets {
  /** The enabled targets that have no problem. */
  readonly targets: readonly TargetOptions[];
  /** Everything that prevents a start, each as a sentence. None shows a value, because URLs often contain secrets. */
  readonly problems: readonly string[];
}

/** `onRead` gets the name of each variable that belongs to an enabled target, and of each that enables or disables one. */
export function minioTargetsOf(env: Environment, onRead?: (variable: string) => void): MinioTargets {
  const read = (variable: string): string => {
    onRead?.(variable);
    return stripQuotes(env[variable] ?? "").trim();
  };
  const enabled = Object.keys(env).filter((variable) => {
    const [, minioName] = ENABLE.exec(variable) ?? [];
    if (minioName === undefined) return false;
    const text = stripQuotes(env[variable] ?? "").trim();
    const isDisabled = text === "" || isSwitchedOff(text);
    // As in MinIO, any other word enables nothing. It stays unread, so that the start names it.
    if (!isDisabled && !isSwitchedOn(text) && KINDS.some((kind) => kind.minioName === minioName)) return false;
    onRead?.(variable);
    return !isDisabled;
  });
  if (enabled.length === 0) return { targets: [], problems: [] };
  const all = enabled.sort().map((variable) => targetOf(variable, read));
  const targets = all.flatMap((one) => one.targets);
  const problems = [...all.flatMap((one) => one.problems), ...nameProblemsOf(targets)];
  try {
    const timeoutMs = webhookTimeoutMs(env);
    return { targets: targets.map((target) => ({ ...target, timeoutMs })), problems };
  } catch (error) {
    if (!(error instanceof QdfsError)) throw error;
    return { targets, problems: [...problems, messageOf(error)] };
  }
}

/** Applies the value of --webhook-format. @throws QdfsError BAD_USAGE */
export function withFormat(targets: readonly TargetOptions[], format: string | undefined): readonly TargetOptions[] {
  if (format !== undefined && format !== "minio" && format !== "aws")
    throw new QdfsError("BAD_USAGE", `--webhook-format takes minio or aws, not ${JSON.stringify(format)}`);
  if (format !== undefined && !targets.some(({ kind }) => kind === "webhook"))
    throw new QdfsError(
      "BAD_USAGE",
      "--webhook-format applies only to the webhooks of MINIO_NOTIFY_WEBHOOK_*, and none is enabled",
    );
  return targets.map((target) => (target.kind === "webhook" ? { ...target, format: format ?? "stored" } : target));
}

function targetOf(enable: string, read: (variable: string) => string): MinioTargets {
  const [, minioName, suffix = ""] = ENABLE.exec(enable) ?? [];
  const variable = (setting: string): string => `MINIO_NOTIFY_${minioName}_${setting}${suffix}`;
  const kind = KINDS.find((one) => one.minioName === minioName);
  if (kind === undefined) {
    const why = `qdfs notifies only these kinds of targets: ${KINDS.map(({ name }) => name).join(", ")}`;
    return { targets: [], problems: [`${enable} cannot be honoured: ${why}. Unset it to start without`] };
  }
  const name = suffix.slice(1) || DEFAULT_TARGET;
  const { settings, secrets, ignored, problems } = readSettings(kind, (setting) => read(variable(setting)));
  for (const setting of ignored) read(variable(setting));
  const sentences = problems.map(({ setting, why }) => `${variable(setting)} ${why}`);
  if (!TARGET_NAME.test(name)) sentences.unshift(`${enable} cannot be honoured: ${TARGET_NAME_RULE}`);
  return { targets: sentences.length === 0 ? [{ name, kind: kind.name, settings, secrets }] : [], problems: sentences };
}
