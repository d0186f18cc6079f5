/** Translates MinIO's arguments, variables and directories for `qdfs server`. */

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { andList, stripQuotes } from "../../core/base/text.ts";
import { isVolumeEntry } from "../../core/base/volume-entries.ts";
import { arnOf, targetId } from "../../core/bucket-settings/notification-rules.ts";
import { isWildcard } from "../../core/cluster/map/hosts.ts";
import { isBucketName } from "../../frontends/buckets/bucket-name.ts";
import type { LdapConfig } from "../../frontends/iam/ldap/config.ts";
import type { ProviderConfig } from "../../frontends/iam/oidc/config.ts";
import { kindOf, type TargetOptions } from "../../frontends/s3/notifications/target.ts";
import { isMissing } from "../../host/local/local-failure.ts";
import { type Environment, secretOfVariable } from "../../host/local/small-file.ts";
import { COMPRESSION_VARIABLES } from "../../host/minio/compression-setting.ts";
import { isSwitchedOff, isSwitchedOn } from "../../host/minio/setting-words.ts";
import { asDataDirFailure, isMachineDirectory, isServerDirectory } from "../../host/supervisor/up-directory.ts";
import { parseBucket } from "../flags/bucket-flag.ts";
import { PORT_MAX } from "../flags/options.ts";
import { minioAuditOf } from "./minio-audit.ts";
import { KMS_VARIABLES, type MinioKms, minioKmsOf } from "./minio-encryption.ts";
import { minioLdapOf } from "./minio-ldap.ts";
import { minioProvidersOf } from "./minio-openid.ts";
import { parseMinioOptions } from "./minio-options.ts";
import { attempt, type OnProblem, throwProblem } from "./minio-problems.ts";
import { parseParity, STORAGE_CLASS_VARIABLE } from "./minio-storage-class.ts";
import { minioTargetsOf } from "./minio-targets.ts";
import { MINIO_KEY_VARIABLES, requireRootAccess, withoutImageDefaults } from "./s3-access.ts";

/** MinIO variables that prevent a start, because ignoring them would leave data unprotected, or programs waiting. */
const REFUSED: readonly (readonly [RegExp, string])[] = [
  [
    /^MINIO_(KMS|SSE)_/,
    "qdfs has no key service. MINIO_KMS_SECRET_KEY or --encrypt encrypts its data (see docs/operations/security.md#encryption-at-rest)",
  ],
  [/^MINIO_IDENTITY_OPENID_/, "OpenID Connect has no such setting (see docs/guides/single-sign-on.md)"],
  [/^MINIO_IDENTITY_LDAP_/, "LDAP has no such setting (see docs/reference/ldap.md#minios-variables)"],
  [
    // MinIO has no settings named MINIO_IDENTITY_STS_*, and ignores them.
    /^MINIO_IDENTITY_(?!STS_)|^MINIO_POLICY_/,
    "qdfs has its own users, OpenID Connect and LDAP, but no other identity providers or plugins (see docs/guides/users.md)",
  ],
  [/^MINIO_WORM$/, "qdfs protects objects from changes with object lock, for each bucket (see docs/guides/buckets.md)"],
  [/^MINIO_AUDIT_(?!WEBHOOK_)/, "qdfs sends audit entries only to webhooks (see docs/reference/audit-webhook.md)"],
  [/^MINIO_(DISTRIBUTED|ETCD)_/, "give the URLs of all directories in MINIO_VOLUMES instead (see docs/start/cluster.md)"],
  [/^MINIO_INTERFACE$/, "qdfs binds to an address, not to a device. Give that in MINIO_ADDRESS"],
  [/^MINIO_BROWSER_HSTS_SECONDS$/, "the web console sends no Strict-Transport-Security header, but a proxy can add one"],
  [/^MINIO_CONFIG$/, "qdfs does not read MinIO's YAML file. Set the variables instead, or use QDFS_CONFIG"],
];

/** Kubernetes sets these for a Service whose name begins with minio. */
const SERVICE_LINK = /_SERVICE_(HOST|PORT)|_PORT(_\d+_TCP.*)?$/;

/** Maps the bucket policies of Bitnami's image to the suffixes of --bucket. */
const POLICIES: ReadonlyMap<string, string> = new Map([
  ["download", "public"],
  ["none", "private"],
]);

/** Flags of `qdfs up`, as people type them. */
export interface MinioSettings {
  readonly volumes: readonly string[] | undefined;
  /** The directory that Bitnami's image would use. */
  readonly dataDir: readonly string[] | undefined;
  /** The directories in which an old store may be. See `VolumeSources.former`. */
  readonly formerVolumes: readonly string[] | undefined;
  readonly address: string | undefined;
  readonly consoleAddress: string | undefined;
  /** Bitnami's settings for TLS. */
  readonly scheme: "http" | "https" | undefined;
  /** Why MINIO_SCHEME is set, but names no scheme. */
  readonly schemeProblem?: string;
  readonly certsDir: string | undefined;
  /** The directory for certificates that MINIO_OPTS names. */
  readonly optionsCertsDir?: string | undefined;
  readonly noConsole: boolean;
  readonly publicEndpoint: string | undefined;
  readonly consoleUrl: string | false | undefined;
  readonly region: string | undefined;
  readonly domain: string | undefined;
  readonly publicMetrics: boolean;
  readonly corsOrigin: string;
  readonly buckets: readonly string[];
  readonly targets: readonly TargetOptions[];
  readonly providers: readonly ProviderConfig[];
  readonly ldap: LdapConfig | undefined;
  readonly kms: MinioKms | undefined;
  /** The number of disks whose loss a new store should survive, if that is more than the default. */
  readonly parity: number | undefined;
  /** Notices about MinIO settings that have a different effect in qdfs, or none. */
  readonly notices: readonly string[];
}

/** `onProblem` learns of each variable that is malformed, or asks for something that qdfs cannot do. */
export function minioSettingsOf(all: Environment, onProblem: OnProblem = throwProblem): MinioSettings {
  const env = withoutImageDefaults(all);
  const unread = new Set(Object.keys(env).filter((name) => name.startsWith("MINIO_") && env[name] && !SERVICE_LINK.test(name)));
  const read = (...names: readonly string[]): string | undefined => {
    for (const name of names) unread.delete(name);
    return names.map((name) => stripQuotes(env[name] ?? "")).find(Boolean);
  };
  read(...KMS_VARIABLES, "MINIO_CONFIG_ENV_FILE", "MINIO_SCHEME", "MINIO_SCHEME_FILE");
  const openId = minioProvidersOf(env, read, onProblem);
  const ldap = minioLdapOf(env, read, onProblem);
  for (const text of minioAuditOf(env, read).problems) onProblem(new QdfsError("BAD_USAGE", text));
  const notify = minioTargetsOf(env, read);
  for (const text of notify.problems) onProblem(new QdfsError("BAD_USAGE", text));
  for (const name of Object.values(COMPRESSION_VARIABLES).flat()) {
    const value = read(name) ?? "off";
    if (!isSwitchedOn(value) && !isSwitchedOff(value)) onProblem(new QdfsError("BAD_USAGE", `${name} must be on or off`));
  }
  attempt(onProblem, () => requireRootAccess(env));
  read("MINIO_API_ROOT_ACCESS", ...MINIO_KEY_VARIABLES.flat().flatMap((name) => [name, `${name}_FILE`]));
  read("MINIO_OPTS");
  const options = attempt(onProblem, () => parseMinioOptions(env.MINIO_OPTS));
  const address = (option: string | undefined, name: string, portName: string) => {
    const [port, whole] = [read(portName), read(name)];
    return option ?? whole ?? (port && `:${port}`);
  };
  const buckets = (read("MINIO_DEFAULT_BUCKETS") ?? "").split(/[\s,;]+/).filter(Boolean);
  const malformed: string[] = [];
  const url = (name: string, mayHavePath: boolean): URL | undefined => {
    const text = read(name);
    const parsed = URL.parse(text ?? "");
    if (parsed !== null && /^https?:$/.test(parsed.protocol) && (mayHavePath || parsed.pathname === "/")) return parsed;
    if (text !== undefined) malformed.push(`${name} is ignored, because it is not a URL such as https://store.example.com`);
    return undefined;
  };
  const parity = parseParity(env[STORAGE_CLASS_VARIABLE]);
  if (parity !== undefined) read(STORAGE_CLASS_VARIABLE);
  const settings = {
    volumes: read("MINIO_ARGS", "MINIO_VOLUMES", "MINIO_ENDPOINTS")?.match(/\S+/g) ?? undefined,
    dataDir: read("MINIO_DATA_DIR")?.match(/\S+/g) ?? undefined,
    formerVolumes: read("MINIO_VOLUMES", "MINIO_DATA_DIR")?.match(/\S+/g) ?? undefined,
    address: address(options?.address, "MINIO_ADDRESS", "MINIO_API_PORT_NUMBER"),
    consoleAddress: address(options?.consoleAddress, "MINIO_CONSOLE_ADDRESS", "MINIO_CONSOLE_PORT_NUMBER"),
    ...readScheme(env),
    certsDir: read("MINIO_CERTS_DIR"),
    optionsCertsDir: options?.certsDir,
    noConsole: isSwitchedOff(read("MINIO_BROWSER")),
    publicEndpoint: url("MINIO_SERVER_URL", false)?.origin,
    consoleUrl: !isSwitchedOff(read("MINIO_BROWSER_REDIRECT")) && url("MINIO_BROWSER_REDIRECT_URL", true)?.href,
    region: read("MINIO_SITE_REGION", "MINIO_REGION", "MINIO_REGION_NAME"),
    domain: domainsOf(read("MINIO_DOMAIN"), env),
    publicMetrics: read("MINIO_PROMETHEUS_AUTH_TYPE")?.toLowerCase() === "public",
    corsOrigin: read("MINIO_API_CORS_ALLOW_ORIGIN") ?? "*",
    buckets: buckets.flatMap((text) => attempt(onProblem, () => asBucketFlag(text)) ?? []),
    targets: notify.targets,
    providers: openId.providers,
    ldap,
    kms: attempt(onProblem, () => minioKmsOf(env)),
    parity,
  };
  const ignored = refuseUnknown([...unread].sort(), env, onProblem);
  const notices = [
    ...malformed,
    ...openId.notices,
    ...(ignored.length > 0 ? [`these variables have no effect on qdfs: ${ignored.join(", ")}`] : []),
    ...settings.targets.map(
      (target) => `buckets can notify ${kindOf(target).describe(target.settings)} as ${arnOf(targetId(target))}`,
    ),
    ...buckets
      .filter((bucket) => bucket.endsWith(":public"))
      .map(
        (bucket) => `MINIO_DEFAULT_BUCKETS has ${bucket}: in qdfs, even a public bucket needs the key for listing and writing`,
      ),
  ];
  return { ...settings, notices };
}

/** Reports one problem for each feature that qdfs lacks. Returns the other variables, which are harmless. */
function refuseUnknown(unread: readonly string[], env: Environment, onProblem: OnProblem): readonly string[] {
  const byReason = Map.groupBy(unread, (name) =>
    isSwitchedOff(env[name]) ? undefined : REFUSED.find(([names]) => names.test(name))?.[1],
  );
  for (const [why, names] of byReason) {
    const advice = `Unset ${names.length === 1 ? "it" : "them"} to start without`;
    if (why !== undefined) onProblem(new QdfsError("BAD_USAGE", `${andList(names)} cannot be honoured: ${why}. ${advice}`));
  }
  return byReason.get(undefined) ?? [];
}

function readScheme(env: Environment): Pick<MinioSettings, "scheme" | "schemeProblem"> {
  try {
    const text = secretOfVariable("MINIO_SCHEME", env) ?? "";
    // Applications that share their variables with the server may write `https://`.
    const scheme = stripQuotes(text).toLowerCase().replace(/:\/*$/, "");
    if (scheme === "" || scheme === "http" || scheme === "https") return { scheme: scheme || undefined };
    return { scheme: undefined, schemeProblem: `MINIO_SCHEME takes http or https, not ${JSON.stringify(text.slice(0, 40))}` };
  } catch (error) {
    return { scheme: undefined, schemeProblem: `MINIO_SCHEME_FILE cannot be used: ${messageOf(error)}` };
  }
}

/** In Kubernetes, `minio.DOMAIN` is the name of the Service. As a domain of its own, it is not taken for a bucket. */
function domainsOf(list: string | undefined, env: Environment): string | undefined {
  if (list === undefined || !env.KUBERNETES_SERVICE_HOST) return list;
  return list
    .split(",")
    .flatMap((domain) => [domain.trim(), `minio.${domain.trim()}`])
    .join(",");
}

/** @throws QdfsError BAD_USAGE */
function asBucketFlag(text: string): string {
  const flag = text.replace(/(?<=:).*/, (policy) => POLICIES.get(policy) ?? policy);
  parseBucket(flag, "MINIO_DEFAULT_BUCKETS");
  return flag;
}

export interface ListenAddress {
  readonly host?: string | undefined;
  readonly port?: string;
}

/** `[HOST]:PORT`. The host may be missing. @throws QdfsError BAD_USAGE */
export function parseListenAddress(text: string | undefined, flag: string): ListenAddress {
  if (text === undefined) return {};
  const [, bracketed, plain, port] = /^(?:\[([\da-f:.]+)\]|([\w.-]*)):(\d{1,5})$/i.exec(stripQuotes(text)) ?? [];
  if (port !== undefined && Number(port) <= PORT_MAX) return { host: bracketed ?? (plain || undefined), port };
  throw new QdfsError("BAD_USAGE", `${flag} takes :PORT or HOST:PORT, as in :9000, not ${JSON.stringify(text)}`);
}

/**
 * The address of a flag, or else of MinIO's variables. A variable may restrict the address, but a wildcard in it does not undo
 * `host`, the value of --host.
 * @throws QdfsError BAD_USAGE
 */
export function chooseListenAddress(
  flag: string,
  typed: string | undefined,
  ofVariables: string | undefined,
  host: string | undefined,
): ListenAddress {
  const address = parseListenAddress(typed ?? ofVariables, typed === undefined ? variableOfFlag(flag) : flag);
  return typed === undefined && host !== undefined && isWildcard(address.host ?? host)
    ? { ...address, host: undefined }
    : address;
}

function variableOfFlag(flag: string): string {
  return `MINIO_${flag.slice(2).toUpperCase().replaceAll("-", "_")} (or ${flag} in MINIO_OPTS)`;
}

/** Whether the arguments name several directories or machines, or one directory of a cluster that has several. */
export function isDirectoryList([first, ...more]: readonly string[]): boolean {
  if (first === undefined) return false;
  return more.length > 0 || /\{\w+\.{2,3}\w+\}|^https?:\/\//i.test(first) || isMachineDirectory(first);
}

/**
 * People make MinIO's buckets with mkdir before it starts. `empty`: such directories. `filled`: those with files, which qdfs does
 * not serve.
 * @throws QdfsError LOCAL_FILE
 */
export function bucketDirectories(dataDir: string): Record<"empty" | "filled", readonly string[]> {
  try {
    const names = readdirSync(dataDir, { withFileTypes: true })
      .filter((entry) => entry.isDirectory() && isBucketName(entry.name) && !isServerDirectory(entry.name))
      .map(({ name }) => name);
    const empty = names.filter((name) => readdirSync(join(dataDir, name)).every(isVolumeEntry));
    return { empty, filled: names.filter((name) => !empty.includes(name)) };
  } catch (error) {
    if (isMissing(error)) return { empty: [], filled: [] };
    throw asDataDirFailure(error, dataDir);
  }
}
