/** Finds the `QDFS_` variables that mean nothing to qdfs, so that a misspelled one does not leave a server unprotected. */
import { QdfsError } from "../../core/base/errors.ts";
import { stripQuotes } from "../../core/base/text.ts";
import type { Environment } from "../../host/local/small-file.ts";
import { nearestOf } from "../parsing/nearest.ts";

const PREFIX = "QDFS_";

/** The variables that belong to no flag of a server, without their prefix. A test compares this list with the repository. */
const OTHERS: ReadonlySet<string> = new Set(
  `ADMIN_TOKEN AUDIT_WEBHOOK_TOKEN AUDIT_WEBHOOK_TOKEN_FILE
  BACKUP_CRON BACKUP_HEARTBEAT CHAOS_MOVED CHECK_ETAGS CHILD_OF_BENCH CLUSTER_SECRET CONSOLE_LINK DEBUG HELM_RELEASE
  JOIN_TOKEN METRICS_TOKEN METRICS_TOKEN_FILE MOUNT_LOG OWNER_ONLY OWN_CLUSTER PARENT PARENT_ANCHOR PARENT_SECRET PROVISION_TEXT
  S3_ACCESS_KEY S3_SECRET_KEY SERVER_DIR SYSTEMD_UNIT WEBHOOK_TIMEOUT IMAGE`.split(/\s+/),
);
/** The secrets of webhooks and queues, and what builds and tests pass on to their servers. */
const FAMILIES =
  /^(WEBHOOK_TOKEN_.*|QUEUE_SECRET_.*|BIN|COMMIT|LONG|PLANT|QUICK_BUILD|RELEASE|SEARCH|SOURCE|(\w+_)?SEEDS?|(FUZZ|SHOW|SOAK|BENCH|TEST)_\w+)$/;
/** Kubernetes sets these, and `…_PORT=tcp://…`, for each Service whose name begins with qdfs. */
const SERVICE_LINK = /(^|_)(SERVICE_(HOST|PORT)|PORT_\d+_(TCP|UDP|SCTP))/;

/** Without one of these settings, a server is more open or keeps less than its owner believes. */
const PROTECTIVE =
  /^(encrypt|key_file|secure|tls_.*|certs_dir|config|host|(console_)?address|no_(console|s3)|audit.*|backup_(to|key_file)|s3_\w+_key)$/;
/** Names that people guess for such settings. */
const GUESSES: readonly (readonly [RegExp, string])[] = [
  [/^(ENABLE_|USE_)?ENCRYPT\w*_KEY/, "KEY_FILE"],
  [/^(ENABLE_|USE_)?ENCRYPT/, "ENCRYPT"],
  [/^(ENABLE_|USE_)?(SECURITY|SECURED?|AUTH)(_ENABLED?)?$/, "SECURE"],
  [/^(ENABLE_|USE_)?(TLS|SSL|HTTPS)(_|$)/, "TLS_CERT"],
  [/^(BIND|LISTEN)(_ADDRESS|_ADDR|_HOST)?$/, "HOST"],
  [/^CONFIG_(FILE|PATH)$/, "CONFIG"],
];

/**
 * Returns a notice about the unknown variables, if there are any. `ofFlags` yields the variables of one server after another, and
 * is read only as far as necessary.
 * @throws QdfsError BAD_USAGE: one of them seems to ask for protection
 */
export async function checkVariables(env: Environment, ofFlags: AsyncIterable<readonly string[]>): Promise<string | undefined> {
  const textOf = (name: string): string => stripQuotes(env[PREFIX + name] ?? "");
  const withoutPrefix = (variable: string): string => variable.slice(PREFIX.length);
  let unknown = Object.keys(env)
    .filter((variable) => variable.startsWith(PREFIX))
    .map(withoutPrefix)
    .filter((name) => !OTHERS.has(name) && !FAMILIES.test(name) && !SERVICE_LINK.test(name))
    .filter((name) => !/^($|(tcp|udp|sctp):\/\/)/.test(textOf(name)));
  const known = [...OTHERS];
  for await (const variables of ofFlags) {
    known.push(...variables.map(withoutPrefix));
    unknown = unknown.filter((name) => !known.includes(name));
    if (unknown.length === 0) return undefined;
  }
  const candidates = known.map((name) => name.toLowerCase());
  for (const name of unknown.filter((one) => !/^(false|0|off|no)$/i.test(textOf(one)))) {
    const meant = nearestOf(name, candidates) ?? GUESSES.find(([names]) => names.test(name))?.[1].toLowerCase();
    if (meant === undefined || !PROTECTIVE.test(meant)) continue;
    throw new QdfsError("BAD_USAGE", `there is no setting ${PREFIX}${name}. Did you mean ${PREFIX}${meant.toUpperCase()}?`, {
      hint: "if the variable is meant for another program, unset it for this server",
    });
  }
  return `these variables are not settings of qdfs: ${unknown
    .sort()
    .map((name) => PREFIX + name)
    .join(", ")}`;
}
