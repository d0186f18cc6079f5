/** `--webhook` and `--queue` of the commands that run a gateway: where buckets may send notifications. */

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
import { TARGET_NAME, TARGET_NAME_RULE, targetId } from "../../core/bucket-settings/notification-rules.ts";
import { KINDS } from "../../frontends/s3/notifications/senders/kinds.ts";
import type { TargetKind } from "../../frontends/s3/notifications/senders/sender.ts";
import { readSettings } from "../../frontends/s3/notifications/senders/setting-reader.ts";
import { WEBHOOK } from "../../frontends/s3/notifications/senders/webhook.ts";
import type { TargetOptions } from "../../frontends/s3/notifications/target.ts";
import { type Environment, secretOfVariable } from "../../host/local/small-file.ts";

interface TargetFlag {
  readonly name: string;
  readonly kinds: readonly TargetKind[];
  readonly example: string;
  /** The secret of a target is in the environment, because other users of the machine can see arguments. */
  readonly secretPrefix: string;
}

const WEBHOOK_FLAG: TargetFlag = {
  name: "--webhook",
  kinds: [WEBHOOK],
  example: "index=http://10.0.0.8:8080/changed",
  secretPrefix: "QDFS_WEBHOOK_TOKEN_",
};
const QUEUE_FLAG: TargetFlag = {
  name: "--queue",
  kinds: KINDS.filter((kind) => kind !== WEBHOOK),
  example: "index=kafka://10.0.0.8:9092/events",
  secretPrefix: "QDFS_QUEUE_SECRET_",
};
const RESERVED: readonly string[] = [
  BACKUP_COUNTERS,
  BACKUP_RUNS,
  BACKUP_SCHEDULE,
  PROVISIONED,
  RESTORES,
  SIGN_INS,
  WEBHOOK_FORMAT,
];

export function webhookOption() {
  return Option.Array("--webhook", [], {
    description:
      "NAME=URL buckets may notify this web server of changes (see docs/guides/buckets.md#notifications); may be repeated",
  });
}

export function queueOption() {
  return Option.Array("--queue", [], {
    description:
      "NAME=URL buckets may notify this Kafka, AMQP, NATS, MQTT, Redis or PostgreSQL server (see docs/reference/notifications.md); may be repeated",
  });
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

/** Why these targets cannot each store their progress in a register of its own. */
export function nameProblemsOf(targets: readonly TargetOptions[]): readonly string[] {
  return [...Map.groupBy(targets.map(targetId), webhookName)].flatMap(([register, ids]) => {
    if (RESERVED.includes(register)) return [`the name ${ids[0]} is reserved, so no webhook can have it`];
    return ids.length === 1 ? [] : [`the names of the targets ${ids.join(" and ")} must differ in more than "-" and "_"`];
  });
}

/** Keeps the last target of each name and kind. @throws QdfsError BAD_USAGE */
export function distinctTargets(all: readonly TargetOptions[]): readonly TargetOptions[] {
  const targets = [...new Map(all.map((target) => [targetId(target), target])).values()];
  const [problem] = nameProblemsOf(targets);
  if (problem !== undefined) throw new QdfsError("BAD_USAGE", problem);
  return targets;
}

/** @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function targetsOf(
  { webhook = [], queue = [] }: Readonly<Partial<Record<"webhook" | "queue", readonly string[]>>>,
  env: Environment = process.env,
): readonly TargetOptions[] {
  return distinctTargets([...targetsOfFlag(WEBHOOK_FLAG, webhook, env), ...targetsOfFlag(QUEUE_FLAG, queue, env)]);
}

function targetsOfFlag(flag: TargetFlag, typed: readonly string[], env: Environment): readonly TargetOptions[] {
  const targets = typed.map((text) => ({ ...targetOf(flag, text, env), timeoutMs: webhookTimeoutMs(env) }));
  // Names that differ only in case, or in "-" and "_", would share a secret.
  if (new Set(targets.map(({ name }) => secretVariableOf(flag, name))).size === targets.length) return targets;
  throw new QdfsError("BAD_USAGE", `each ${flag.name} needs a name of its own`);
}

function secretVariableOf({ secretPrefix }: TargetFlag, name: string): string {
  return secretPrefix + name.toUpperCase().replaceAll("-", "_");
}

function targetOf(flag: TargetFlag, text: string, env: Environment): TargetOptions {
  const [, name = "", address = ""] = /^([^=]*)=(.+)$/.exec(text) ?? [];
  const url = URL.parse(address);
  const kind = flag.kinds.find(({ schemes }) => schemes.includes(url?.protocol.slice(0, -1) ?? ""));
  if (!TARGET_NAME.test(name) || url === null || kind === undefined) {
    const rules = `The URL's scheme is one of ${flag.kinds.flatMap(({ schemes }) => schemes).join(", ")}, and ${TARGET_NAME_RULE}`;
    const shown = JSON.stringify(redactedUrl(text));
    throw new QdfsError("BAD_USAGE", `${flag.name} takes NAME=URL, as in ${flag.example}, not ${shown}. ${rules}`);
  }
  if (kind !== WEBHOOK && address.includes("#"))
    throw new QdfsError("BAD_USAGE", `${flag.name} ${name}: a "#" would end the URL. Write it as %23`);
  const variable = secretVariableOf(flag, name);
  // The query of a webhook's URL belongs to the web server. Each parameter of a queue's URL is a setting.
  const parameters = new Map(kind === WEBHOOK ? [] : [...url.searchParams].map(([key, value]) => [key.toUpperCase(), value]));
  if (kind !== WEBHOOK) url.search = "";
  if (url.password !== "" || (kind === WEBHOOK && url.username !== "") || kind.secrets.some((one) => parameters.has(one)))
    throw new QdfsError("BAD_USAGE", `others can see the password in ${flag.name}. Put the secret into ${variable} instead`);
  const secret = secretOfVariable(variable, env)?.trim() ?? "";
  const ofUrl = new Map(Object.entries(settingsInUrl(kind, url, secret, `${flag.name} ${name}`)));
  const { settings, secrets, used, problems } = readSettings(
    kind,
    (setting) => parameters.get(setting) ?? ofUrl.get(setting) ?? "",
  );
  const unknown = [...parameters.keys()].filter((setting) => !used.has(setting));
  const subjectOf = (setting: string): string =>
    secret !== "" && kind.secrets.includes(setting) && ofUrl.get(setting)?.endsWith(secret) ? variable : setting.toLowerCase();
  const sentences = [...problems, ...unknown.map((setting) => ({ setting, why: `is not a setting of ${kind.name}` }))].map(
    ({ setting, why }) => `${subjectOf(setting)} ${why}`,
  );
  if (sentences.length > 0) throw new QdfsError("BAD_USAGE", `${flag.name} ${name}: ${sentences.join("; ")}`);
  return { name, kind: kind.name, settings, secrets };
}

function settingsInUrl(kind: TargetKind, url: URL, secret: string, what: string): Readonly<Record<string, string>> {
  try {
    return kind.fromUrl(url, secret);
  } catch (error) {
    if (!(error instanceof URIError)) throw error;
    throw new QdfsError("BAD_USAGE", `${what}: the URL has a "%" that begins no escape. Write it as %25`);
  }
}
