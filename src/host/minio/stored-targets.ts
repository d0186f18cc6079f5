/** Checks the targets for notifications and for the audit log that MinIO has from `mc admin config set`. */
import { shellQuote } from "../../core/base/shell.ts";
import { andList } from "../../core/base/text.ts";
import { KINDS } from "../../frontends/s3/notifications/senders/kinds.ts";
import { type ServerSetup, type StoredSettings, variableOf } from "./server-setup.ts";
import { isSwitchedOff } from "./setting-words.ts";

const AUDIT_WEBHOOK = "audit_webhook";
/** These have no effect on any kind of notification target. The variables of the last three have other names. */
const IGNORED = ["queue_dir", "queue_limit", "publisher_confirms", "compression_codec", "compression_level"];
/** MinIO stores its defaults, too. The others are "", "off" and "0". */
const DEFAULTS: ReadonlyMap<string, string> = new Map([
  ["format", "namespace"],
  ["sasl_mechanism", "plain"],
  ["batch_size", "1"],
  ["queue_size", "100000"],
  ["retry_interval", "3s"],
  ["http_timeout", "5s"],
]);
/** Only these values are printed. Any other may be a secret, and so may a URL. */
const PUBLIC = new Set(
  `address brokers topic subject key table format qos exchange exchange_type routing_key delivery_mode user username sasl_username
  sasl_mechanism client_cert client_key client_tls_cert client_tls_key cert_authority user_credentials batch_size queue_size
  queue_dir max_retry retry_interval http_timeout`.split(/\s+/),
);
const SWITCHES = new Set(
  "tls tls_skip_verify sasl jetstream streaming durable auto_deleted internal mandatory immediate".split(" "),
);

/** Why the target is an obstacle. Undefined: it is off, or the server has it. */
export function checkStoredTarget(
  subsystem: string,
  target: string,
  settings: StoredSettings,
  { variables = {}, targets = [], problemsOf }: ServerSetup,
): string | undefined {
  const variable = (key: string): string => variableOf(subsystem, target, key);
  const enable = variable("enable");
  const kind = KINDS.find(({ minioName }) => subsystem === `notify_${minioName.toLowerCase()}`);
  const ignored = ["enable", "comment", ...(kind ? [...IGNORED, ...kind.ignored.map((key) => key.toLowerCase())] : [])];
  const chosen = [...settings].filter(([key, value]) => !ignored.includes(key) && !isDefault(key, value));
  if (chosen.length === 0 || isSwitchedOff(variables[enable] || settings.get("enable"))) return undefined;
  const drop = `To do without it, set ${shellQuote(enable)}=off`;
  if (kind === undefined && subsystem !== AUDIT_WEBHOOK)
    return `qdfs has no such target (docs/reference/migration.md#stored-settings). ${drop}`;
  const hasFlag = targets.some((one) => one.name === target && one.kind === kind?.name);
  if (hasFlag && !variables[enable]) return undefined;

  // A target that lacks only one setting, such as its format, would work, but differently.
  const unset = chosen.filter(([key]) => variables[variable(key)] === undefined);
  const missing = variables[enable] ? unset : [["enable", "on"] as const, ...unset];
  if (missing.length === 0) return undefined;
  const shown = missing.filter(([key, value]) => isPublic(key, value));
  const hidden = missing.filter(([key, value]) => !isPublic(key, value)).map(([key]) => variable(key));
  const steps = [
    shown.map(([key, value]) => `${shellQuote(variable(key))}=${shellQuote(value)}`).join(" "),
    hidden.length > 0 && `${andList(hidden)} as \`mc admin config export\` shows`,
  ];
  const advice = `qdfs takes targets from its environment. To keep this one, set ${steps.filter(Boolean).join(", and ")}. ${drop}`;
  // If the target is enabled already, the server reports the problems of its variables itself.
  const all = chosen.map(([key, value]) => [variable(key), variables[variable(key)] ?? value]);
  const problems = variables[enable] ? [] : (problemsOf?.({ [enable]: "on", ...Object.fromEntries(all) }) ?? []);
  return problems.length === 0 ? advice : `${advice}. qdfs would refuse it as it is: ${problems.join("; ")}`;
}

function isDefault(key: string, value: string): boolean {
  return ["", "off", "0", DEFAULTS.get(key)].includes(value) || (SWITCHES.has(key) && isSwitchedOff(value));
}

/** An address may have a password before an "@". */
function isPublic(key: string, value: string): boolean {
  return key === "enable" || SWITCHES.has(key) || (PUBLIC.has(key) && !value.includes("@"));
}
